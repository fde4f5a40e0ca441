#include "e2e/bench/pd/pd_process.h"

#include <fmt/core.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/testing_ports.h"

namespace tikv::bench {

PdProcess::PdProcess(std::string program, const std::string& config)
    : program_(std::move(program)),
      folder_(std::filesystem::temp_directory_path() / "pd-size-XXXXXX") {
  CHECK(mkdtemp(folder_.data()) != nullptr) << "cannot create " << folder_;
  std::ofstream(folder_ + "/pd.toml") << config << "[log]\nlevel = \"error\"\n";
  address_ = ReserveTestAddress();
  peer_address_ = ReserveTestAddress();
  Start();
}

PdProcess::~PdProcess() {
  Kill();
  std::filesystem::remove_all(folder_);
}

void PdProcess::Kill() {
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
  pid_ = 0;
}

void PdProcess::Start() {
  CHECK_EQ(pid_, 0);
  std::vector<std::string> words = {program_,
                                    "--name=" + std::filesystem::path(folder_).filename().string(),
                                    "--config=" + folder_ + "/pd.toml",
                                    "--data-dir=" + folder_ + "/data",
                                    "--client-urls=http://" + address_,
                                    "--peer-urls=http://" + peer_address_};
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  pid_ = fork();
  CHECK_GE(pid_, 0);
  if (pid_ != 0) return;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  execv(argv[0], argv.data());
  _exit(127);
}

double PdProcess::CpuSeconds() const {
  clockid_t clock{};
  timespec used{};
  CHECK(clock_getcpuclockid(pid_, &clock) == 0 && clock_gettime(clock, &used) == 0);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

double PdProcess::StatusBytes(std::string_view field) const {
  std::ifstream status(fmt::format("/proc/{}/status", pid_));
  std::string word;
  while (status >> word && word != field) continue;
  double kib = 0;
  CHECK(status >> kib) << "pd-server has exited";
  return kib * 1024;
}

}  // namespace tikv::bench
