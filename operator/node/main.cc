// tikv-operator.

#include <cstdio>

#include "lib/base/status.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "operator/node/check.h"
#include "operator/node/connection.h"
#include "operator/node/definitions.h"
#include "operator/node/operator.h"
#include "operator/node/options.h"

namespace tikv_operator::node {
namespace {

int ExitCode(const absl::StatusOr<int>& result) {
  if (result.ok()) return *result;
  const std::string_view text = tikv::Message(result.status());
  std::fprintf(stderr, "tikv-operator: %.*s\n", static_cast<int>(text.size()), text.data());
  return 1;
}

absl::StatusOr<int> RunCheck(const Options& options) {
  tikv::PosixFileSystem fs;
  tikv::PosixClock clock;
  tikv::metrics::Registry metrics;
  ASSIGN_OR_RETURN(const auto config, FindCluster(options, &fs));
  ASSIGN_OR_RETURN(const Connection connection,
                   Connect(config, std::chrono::seconds(10), &fs, &clock, &metrics));
  const std::vector<Finding> findings =
      Check(connection.client.get(), options.namespaces, config.ns);
  std::fputs(ToText(findings).c_str(), stdout);
  for (const Finding& finding : findings) {
    if (!finding.wrong.empty()) return 1;
  }
  return 0;
}

int Main(int argc, char** argv) {
  using Action = Options::Action;
  Options options = ParseOptions(argc, argv);
  switch (options.action) {
    case Action::kPrint:
      std::fputs(options.text.c_str(), stdout);
      return 0;
    case Action::kFail:
      std::fputs(options.text.c_str(), stderr);
      return 2;
    case Action::kCheck:
      return ExitCode(RunCheck(options));
    case Action::kDefinitions:
      std::fputs(Definitions(), stdout);
      return 0;
    case Action::kRun:
      break;
  }
  return ExitCode(RunOperator(std::move(options)));
}

}  // namespace
}  // namespace tikv_operator::node

int main(int argc, char** argv) { return tikv_operator::node::Main(argc, argv); }
