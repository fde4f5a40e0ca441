// The engines that the conformance suite holds to one behaviour.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/env/posix/file_system.h"

namespace tikv::engine {

// An engine in a fresh folder, removed afterwards.
class Body {
 public:
  // "mem" (outlives nothing), "files" (the same, in a folder), "rocks".
  // `small_files`: RocksDB writes many small files, of which few are open and few blocks cached.
  explicit Body(std::string kind, bool small_files = false);
  ~Body();
  Body(const Body&) = delete;
  Body& operator=(const Body&) = delete;

  KvEngine* engine() const { return engine_.get(); }
  // As a process that ends and begins again.  REQUIRES: not "mem".
  void Reopen();
  std::string FilePath(const std::string& name) const { return JoinPath(dir_, name); }
  PosixFileSystem* fs() { return &fs_; }

 private:
  const std::string kind_;
  const bool small_files_;
  PosixFileSystem fs_;
  std::string dir_;
  std::unique_ptr<KvEngine> engine_;
};

// What is in a family, in order, as "key=value" items joined by spaces.
std::string Contents(const Reader& reader, Cf cf, const IteratorOptions& options = {});
std::string ContentsReversed(const Reader& reader, Cf cf, const IteratorOptions& options = {});

}  // namespace tikv::engine
