#include "server/service/status_service.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

TEST(CheckCertificate, OtherNamesMayOnlyReadWhatMonitoringNeeds) {
  const auto passes = [](const char* name, const char* method, const char* target) {
    return CheckCertificate({.method = method, .target = target, .certificate_name = name},
                            {.allowed_names = {"admin"}});
  };
  EXPECT_TRUE(passes("admin", "POST", "/config"));
  EXPECT_TRUE(passes("other", "GET", "/config?full=true"));
  EXPECT_TRUE(passes("", "GET", "/metrics"));
  EXPECT_FALSE(passes("other", "POST", "/config"));
  EXPECT_FALSE(passes("other", "GET", "/config/reload"));
  EXPECT_FALSE(passes("", "GET", "/debug/pprof/heap"));
}

}  // namespace
}  // namespace tikv::server
