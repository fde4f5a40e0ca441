// A pd-server as a child process.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

namespace tikv::bench {

// One member on free ports of 127.0.0.1, with its data in a temporary folder that it removes.
// Every failure stops the benchmark, and the server dies with it.
class PdProcess {
 public:
  // Starts the server.  `config`: the text of its configuration file.
  PdProcess(std::string program, const std::string& config);
  ~PdProcess();
  PdProcess(const PdProcess&) = delete;
  PdProcess& operator=(const PdProcess&) = delete;

  void Kill();
  // REQUIRES: it has been killed.
  void Start();

  const std::string& address() const { return address_; }
  double CpuSeconds() const;
  double ResidentBytes() const { return StatusBytes("VmRSS:"); }
  double PeakBytes() const { return StatusBytes("VmHWM:"); }

 private:
  double StatusBytes(std::string_view field) const;

  const std::string program_;
  std::string folder_, address_, peer_address_;
  pid_t pid_ = 0;
};

}  // namespace tikv::bench
