#include "server/control/saved_safe_points.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"

namespace tikv::server {
namespace {

TEST(SavedSafePoints, OutlastAPdThatHasForgottenThem) {
  const auto engine = engine::NewMemEngine(nullptr);
  const auto after_restart = [&](const SafePoints& of_pd) {
    SafePoints result;
    WithSavedSafePoints([&](auto done) { std::move(done)(of_pd); },
                        engine.get())([&](const auto& points) { result = points.value(); });
    return result;
  };
  after_restart({50, {{7, 90}}});
  EXPECT_EQ(after_restart({0, {{8, 20}}, 99}), (SafePoints{50, {{7, 90}, {8, 20}}, 99}));
  EXPECT_EQ(ReadSavedSafePoints(*engine).value(), (SafePoints{50, {{7, 90}, {8, 20}}}));
}

}  // namespace

}  // namespace tikv::server
