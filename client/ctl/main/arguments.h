// The groups of tikv-ctl's commands, which main.cc puts together.
#pragma once

#include <CLI/CLI.hpp>

#include "client/ctl/command_line.h"

namespace tikv::client {

inline constexpr int kUsageExit = 2;

inline constexpr const char* kCommonFooter =
    "--pd, -o json, --timeout and the other global options are accepted here too; see\ntikv-ctl "
    "--help.";
inline constexpr const char* kKeyspaceHelp = "Name of a keyspace; implies API version 2";

// An unset shell variable must not select the latest backup, all keys, or no encryption.
inline std::string NotEmpty(const std::string& text) { return text.empty() ? "it is empty" : ""; }

// --hex, --escaped and --literal.
void AddSpellingFlags(CLI::App* cmd, DataFormat* format);

// Each adds commands to `app`.  The one that runs leaves its outcome in `result`.
void AddRaw(CLI::App& app, Common* common, absl::Status* result);
void AddTxn(CLI::App& app, Common* common, absl::Status* result);
void AddMvccAndLocks(CLI::App& app, Common* common, absl::Status* result);
void AddWatch(CLI::App& app, Common* common, absl::Status* result);
void AddAccess(CLI::App& app, Common* common, absl::Status* result);
void AddKeyspace(CLI::App& app, Common* common, absl::Status* result);
void AddGc(CLI::App& app, Common* common, absl::Status* result);
void AddRegion(CLI::App& app, Common* common, absl::Status* result);
void AddStore(CLI::App& app, Common* common, absl::Status* result);
void AddCheck(CLI::App& app, Common* common, absl::Status* result);
void AddFormat(CLI::App& app, Common* common, absl::Status* result);
void AddPd(CLI::App& app, Common* common, absl::Status* result);
void AddBackup(CLI::App& app, Common* common, absl::Status* result);
void AddRecovery(CLI::App& app, Common* common, absl::Status* result);

}  // namespace tikv::client
