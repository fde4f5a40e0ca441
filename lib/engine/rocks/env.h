// The files as RocksDB sees them.  Included by this folder only.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/options.h>

#include <memory>

namespace tikv::encryption {
class KeyRing;
}

namespace tikv::engine {

// With `keys`, which must outlive it, files have the format of encryption::EncryptedFiles.
// RocksDB's own encrypted file system cannot mix them with plain ones, nor bear a torn prefix.
std::unique_ptr<rocksdb::Env> NewEnv(encryption::KeyRing* keys);

inline rocksdb::Options OptionsWith(rocksdb::Env* env) {
  rocksdb::Options options;
  options.env = env;
  return options;
}

}  // namespace tikv::engine
