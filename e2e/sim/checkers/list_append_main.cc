// check-list-append < FILE: checks a history in the form of list_append_text.h.  Prints one line of
// counts as JSON, and then one line for each anomaly.  Exits with 0 if the history is valid, 1 if
// it is not, and 2 if the file cannot be read.
#include <iostream>
#include <string>

#include "e2e/sim/checkers/list_append.h"
#include "e2e/sim/checkers/list_append_text.h"

int main(int argc, char**) {
  if (argc != 1) {
    std::cerr << "usage: check-list-append < FILE\n";
    return 2;
  }
  std::ios::sync_with_stdio(false);
  tikv::sim::ListAppendChecker checker;
  std::string line;
  for (size_t number = 1; std::getline(std::cin, line); ++number) {
    const absl::StatusOr<tikv::sim::ListTxn> txn = tikv::sim::ParseListTxn(line);
    if (!txn.ok()) {
      std::cerr << "line " << number << ": " << txn.status().message() << "\n";
      return 2;
    }
    checker.Add(*txn);
  }
  if (!std::cin.eof()) {
    std::cerr << "cannot read the history\n";
    return 2;
  }
  const tikv::sim::ListAppendReport report = checker.Finish();
  std::cout << R"({"committed":)" << report.committed << R"(,"failed":)" << report.failed
            << R"(,"unknown":)" << report.unknown << R"(,"unknown_committed":)"
            << report.unknown_committed << R"(,"dependencies":)" << report.dependencies
            << R"(,"write_skews":)" << report.write_skews << "}\n";
  if (report.findings.empty()) return 0;
  std::cout << report.ToStatus().message() << "\n";
  return 1;
}
