// What the command lines of tikv-server and pd-server have in common.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace tikv::config {

// Why a program ends before it starts: it was asked for a text, or the arguments are wrong.
struct CommandLineEnd {
  bool asked = false;
  std::string text;
};

// Whether `argument` is one of the long flags with a single dash, "-force-new-cluster".
inline bool LacksADash(const CLI::App& app, const std::string& argument) {
  const std::string name = argument.substr(0, argument.find('='));
  return name.size() > 2 && name[0] == '-' && name[1] != '-' &&
         app.get_option_no_throw("-" + name) != nullptr;
}

// The arguments as CLI11 takes them: the last one first, and without the forms that it misreads.
// It would take the argument after "--flag=" for that flag's value, "-L=warn" for the level
// "=warn", and "-force-new-cluster" for "-f orce-new-cluster".
inline std::vector<std::string> Arguments(const CLI::App& app, int argc, char** argv) {
  std::vector<std::string> arguments;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = (LacksADash(app, argv[i]) ? "-" : "") + std::string(argv[i]);
    const size_t equals = argument.find('=');
    const bool split = argument.starts_with("--") ? equals == argument.size() - 1
                                                  : argument[0] == '-' && equals == 2;
    arguments.push_back(split ? argument.substr(0, equals) : argument);
    if (split) arguments.push_back(argument.substr(equals + 1));
  }
  std::reverse(arguments.begin(), arguments.end());
  return arguments;
}

// Parses the arguments into what `app` binds; nullopt when they are good.
inline std::optional<CommandLineEnd> Parse(CLI::App* app, int argc, char** argv) {
  try {
    app->parse(Arguments(*app, argc, argv));
  } catch (const CLI::ParseError& error) {
    std::ostringstream text;
    const int code = app->exit(error, text, text);
    return CommandLineEnd{code == 0, text.str()};
  }
  return std::nullopt;
}

// Flags that both servers have.  One that was not given leaves the configuration alone.
struct CommonFlags {
  std::optional<std::string> config, log_level, log_file;
  bool config_check = false;
  bool require_encryption = false;
  bool version = false;
};

inline void Declare(CLI::App* app, CommonFlags* flags) {
  app->set_help_flag("-h,--help", "Print this text and exit");
  app->add_flag("-V,--version", flags->version, "Print the version and exit");
  app->add_option("-C,--config", flags->config, "TOML configuration file");
  app->add_flag("--config-check", flags->config_check,
                "Check the configuration file, unknown keys included, and exit");
  app->add_flag("--require-encryption", flags->require_encryption,
                "Refuse to start unless the configuration turns on encryption at rest");
  app->add_option("-L,--log-level,--log", flags->log_level, "debug, info, warn, error or fatal");
  app->add_option("-f,--log-file", flags->log_file, "Log file [standard error]");
}

inline void Take(const std::optional<std::string>& flag, std::string* field) {
  if (flag.has_value()) *field = *flag;
}

// C has a section `log` as both servers' configurations do.
template <class C>
void Apply(const CommonFlags& flags, C* config) {
  Take(flags.log_level, &config->log.level);
  Take(flags.log_file, &config->log.file.filename);
}

}  // namespace tikv::config
