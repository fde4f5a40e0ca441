// The arguments of `raw` and `txn`.
#include <CLI/CLI.hpp>

#include "client/ctl/data/commands.h"
#include "client/ctl/main/arguments.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// The verbs of `raw` or of `txn`.  Their callbacks keep it alive.
class DataVerbs : public std::enable_shared_from_this<DataVerbs> {
 public:
  DataVerbs(CLI::App* parent, bool raw, Common* common, absl::Status* result)
      : parent_(parent), raw_(raw), common_(common), result_(result) {}

  void AddAll() {
    parent_->require_subcommand(1);
    if (raw_)
      parent_->add_option("--cf", raw_options_.column_family,
                          "Column family: default, lock or write");
    if (raw_) AddShared(parent_);  // They may also stand before the verb.
    AddGet();
    AddPut();
    AddCas();
    AddDelete();
    AddScan();
    AddRange(Verb("count", "Count the keys of a range", RunCount));
    AddExport();
    AddImport();
  }

 private:
  using Runner = absl::Status (*)(KeyStore*, const DataCommand&);

  CLI::App* Verb(const char* name, const char* help, Runner run) {
    CLI::App* cmd = parent_->add_subcommand(name, help)->footer(kCommonFooter);
    AddShared(cmd);
    return cmd->callback([self = shared_from_this(), cmd, run] {
      if (const char* missing = self->MissingArgument(*cmd)) {
        cmd->exit(CLI::RequiredError(missing));
        std::quick_exit(kUsageExit);
      }
      *self->result_ = self->Run(run);
    });
  }

  void AddShared(CLI::App* cmd) {
    AddSpellingFlags(cmd, &c_);
    CLI::Option* keyspace = cmd->add_option("--keyspace", keyspace_, kKeyspaceHelp);
    if (raw_) keyspace->check(NotEmpty);
  }

  // The parser cannot require an argument that an option may replace.  Null if none is missing.
  const char* MissingArgument(const CLI::App& cmd) const {
    if (cmd.get_name() == "delete" && c_.words.empty() && c_.prefix.empty())
      return raw_ ? "key" : "keys";
    const CLI::Option* value = cmd.get_option_no_throw("value");
    if (value != nullptr && value->empty() && c_.value_file.empty()) return "value";
    if (!raw_ && cmd.get_name() == "cas" && cmd.count("--expect") + cmd.count("--absent") == 0)
      return "--expect or --absent";
    return nullptr;
  }

  absl::Status Run(Runner run) {
    c_.json = common_->json();
    c_.raw = raw_;
    if (c_.dry_run) return run(nullptr, c_);
    ASSIGN_OR_RETURN(const std::unique_ptr<KeyStore> store,
                     raw_ ? OpenRawKeys(*common_, keyspace_, raw_options_)
                          : OpenTxnKeys(*common_, keyspace_, at_));
    return run(store.get(), c_);
  }

  CLI::Option* AddWord(CLI::App* cmd, const char* name) {
    return cmd->add_option_function<std::string>(
        name, [this](const std::string& word) { c_.words.push_back(word); });
  }

  // Any number of arguments, taken literally.  An ordinary list option would split "[a,b]" in two.
  CLI::Option* AddWords(CLI::App* cmd, const char* name, const char* help) {
    constexpr int kUnbounded = CLI::detail::expected_max_vector_size;
    return cmd->add_option(name, c_.words, help)
        ->take_all()
        ->expected(kUnbounded, kUnbounded)
        ->allow_extra_args(false);
  }

  void AddReadTime(CLI::App* cmd) {
    if (raw_) return;
    const auto parse = [this](const std::string& text) {
      const absl::StatusOr<ReadTime> time = ReadTime::Parse(text);
      if (!time.ok()) return std::string(Message(time.status()));
      at_ = *time;
      return std::string();
    };
    cmd->add_option("--at")
        ->description(
            "Read the past: a timestamp, an age such as 10m, or a time such as "
            "2026-01-02T15:04:05Z")
        ->type_name("TEXT")
        ->check(parse);
  }

  void AddTtl(CLI::App* cmd) {
    if (!raw_) return;
    const auto set = [this](int64_t seconds) { raw_options_.ttl = std::chrono::seconds(seconds); };
    cmd->add_option_function<int64_t>("--ttl", set, "Time to live in seconds; 0: no expiry")
        ->check(CLI::Range(int64_t{0}, int64_t{1} << 40));
  }

  CLI::Option* AddPrefix(CLI::App* cmd) {
    return cmd->add_option("--prefix", c_.prefix, "The keys that begin with this")->check(NotEmpty);
  }

  void AddRange(CLI::App* cmd, const char* start = "start", const char* end = "end") {
    cmd->add_option(start, c_.start, "Start key; empty: from the first key");
    cmd->add_option(end, c_.end, "End key, exclusive; empty: to the last key");
    AddPrefix(cmd);
    AddReadTime(cmd);
  }

  void AddPairs(CLI::App* cmd, bool many) {
    (many ? AddWords(cmd, "pairs", "KEY VALUE [KEY VALUE ...]") : AddWord(cmd, "key"))->required();
    if (!many) AddWord(cmd, "value");
    cmd->add_option("--value-file", c_.value_file,
                    "Take the value's exact bytes from this file; - is standard input")
        ->check(NotEmpty);
    AddTtl(cmd);
  }

  void AddFormat(CLI::App* cmd) {
    cmd->add_option("--format", c_.format, "Default: csv for a file named *.csv, else jsonl")
        ->check(CLI::IsMember({"jsonl", "csv"}));
  }

  void AddGet() {
    CLI::App* cmd = Verb("get", "Print the value of a key", RunGet);
    AddWord(cmd, "key")->required();
    cmd->add_flag("--exact", c_.exact, "Print the value's bytes, without escapes or a newline");
    AddReadTime(cmd);
  }

  void AddPut() {
    AddPairs(
        Verb("put", raw_ ? "Set a key to a value" : "Set keys to values, all in one transaction",
             RunPut),
        !raw_);
  }

  void AddCas() {
    CLI::App* cmd =
        Verb("cas", "Compare and swap: set a key only if it has the expected value", RunCas);
    AddPairs(cmd, /*many=*/false);
    CLI::Option* expected =
        cmd->add_option("--expect", c_.expected.emplace(), "Expected current value");
    cmd->add_flag_callback(
           "--absent", [this] { c_.expected.reset(); }, "Expect the key not to exist")
        ->excludes(expected);
  }

  void AddDelete() {
    CLI::App* cmd = Verb(
        "delete",
        raw_ ? "Delete a key, or a prefix" : "Delete keys in one transaction, or a prefix in many",
        RunDelete);
    CLI::Option* keys = raw_ ? AddWord(cmd, "key") : AddWords(cmd, "keys", "KEY [KEY ...]");
    CLI::Option* prefix = AddPrefix(cmd)->excludes(keys);
    cmd->add_flag("--yes", c_.yes, "Delete the prefix without asking")->needs(prefix);
  }

  void AddScan() {
    CLI::App* cmd = Verb("scan", "Print the keys and values of a range, in order", RunScan);
    AddRange(cmd);
    CLI::Option* limit =
        cmd->add_option("--limit", c_.limit, "Maximum number of keys (default: 100)")
            ->check(CLI::Range(int64_t{raw_ ? 0 : 1}, INT64_MAX).description(""));
    cmd->add_flag_callback(
           "--all", [this] { c_.limit = UINT64_MAX; }, "No limit")
        ->excludes(limit);
    cmd->add_flag("--reverse", c_.reverse, "Scan in descending order");
    cmd->add_flag("--keys-only", c_.key_only, "Print keys without values");
  }

  void AddExport() {
    CLI::App* cmd = Verb(
        "export", "Write the exact keys and values of a range as JSON Lines or CSV", RunExport);
    cmd->add_option("file", c_.file, "Default: standard output")->check(NotEmpty);
    AddRange(cmd, "--start", "--end");
    AddFormat(cmd);
  }

  void AddImport() {
    CLI::App* cmd = Verb("import", "Set keys to the values in a JSON Lines or CSV file", RunImport);
    cmd->add_option("file", c_.file, "- is standard input")->required();
    AddFormat(cmd);
    AddTtl(cmd);
    cmd->add_option("--key-column", c_.rows.key_column,
                    "The column or field with the keys (default: key)")
        ->check(NotEmpty);
    cmd->add_option("--value-column", c_.rows.value_column,
                    "That with the values (default: value); naming it leaves all others out")
        ->check(NotEmpty);
    cmd->add_flag("--no-header", c_.rows.no_header,
                  "The CSV file has just keys and values, from its first line")
        ->excludes("--key-column", "--value-column");
    const auto set_delimiter = [this](const std::string& name) {
      c_.rows.delimiter = name == "tab" ? '\t' : name[0];
    };
    cmd->add_option_function<std::string>("--delimiter", set_delimiter,
                                          "Of CSV (default: the header's, or a comma)")
        ->check(CLI::IsMember({",", ";", "|", "tab"}));
    cmd->add_option("--encoding", c_.encoding, "Such as windows-1252 (default: UTF-8 or UTF-16)");
    cmd->add_option("--from-line", c_.from_line, "Skip the rows before this line")
        ->check(CLI::Range(int64_t{1}, INT64_MAX).description(""));
    cmd->add_flag("--dry-run", c_.dry_run, "Only check the file's format");
  }

  CLI::App* const parent_;
  const bool raw_;
  Common* const common_;
  absl::Status* const result_;
  DataCommand c_;
  std::string keyspace_;
  RawOptions raw_options_;
  ReadTime at_;
};

}  // namespace

void AddSpellingFlags(CLI::App* cmd, DataFormat* format) {
  cmd->add_flag("--hex", format->hex, "Keys and values are given and printed in hex");
  cmd->add_flag_callback(
         "--escaped", [=] { format->escapes = Escapes::kDecoded; },
         R"(In keys and values, \xNN is a byte, as in the output)")
      ->excludes("--hex");
  cmd->add_flag_callback(
         "--literal", [=] { format->escapes = Escapes::kLiteral; }, R"(\xNN is four characters)")
      ->excludes("--hex", "--escaped");
}

void AddRaw(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* raw = app.add_subcommand("raw", "Read and write raw keys");
  std::make_shared<DataVerbs>(raw, /*raw=*/true, common, result)->AddAll();
  raw->footer(
      "Examples:\n"
      "  tikv-ctl raw put hello world\n"
      "  tikv-ctl raw put --ttl 60 hello world --api-version v1ttl\n"
      "  tikv-ctl raw get hello -o json\n"
      "  tikv-ctl raw scan a b --limit 10\n"
      "  tikv-ctl raw cas hello moon --expect world");
}

void AddTxn(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* txn = app.add_subcommand("txn", "Read and write transactional keys");
  std::make_shared<DataVerbs>(txn, /*raw=*/false, common, result)->AddAll();
  txn->footer(
      "Examples:\n"
      "  tikv-ctl txn put alice 90 bob 110\n"
      "  tikv-ctl txn get alice -o json\n"
      "  tikv-ctl txn scan a c --limit 10 --keyspace shop\n"
      "  tikv-ctl txn export users.csv --prefix user/");
}

}  // namespace tikv::client
