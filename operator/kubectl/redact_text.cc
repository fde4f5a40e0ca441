#include <re2/re2.h>

#include <deque>
#include <optional>

#include "operator/kube/object.h"
#include "operator/kubectl/redact.h"

namespace tikv_operator::kubectl {
namespace {

// How the name of a credential ends.
constexpr char kCredentialName[] =
    "(?i:password|passwd|passphrase|token|secret|credentials?|authorization|signature|"
    "(?:access|secret|private|account|api)[-_]?key(?:[-_]?id)?)";

// Replaces what `pattern` matches, except for its first two groups, which stand before and after.
struct RedactionRule {
  RedactionRule(const std::string& before, const std::string& hidden, const std::string& after = "")
      : pattern("(?s)(" + before + ")(?:" + hidden + ")(" + after + ")", RE2::Latin1) {}
  const RE2 pattern;
};

void AddKeyRules(std::deque<RedactionRule>* rules) {
  // The table of recover-quorum.
  rules->emplace_back("^", ".*",
                      " (?:writes that did not reach store|all data: no replica is left)");
  rules->emplace_back("CHECK failed: ", ".*");
  // Not "master-key", nor the secret "key".
  const std::string noun =
      R"((?:^|[^-"a-zA-Z])(?i:keys?|prefix|primary|primary_lock|secondaries)\b)";
  // Quotes within a key are not escaped, and messages may be cut short.
  rules->emplace_back(noun + R"((?:[^"]*?[ :=(\[])?)", R"(\\*".*)");
  rules->emplace_back(noun + "(?:[ :=]|must ascend)+", R"((?:[0-9a-fA-F]{2})+\b.*)");
  rules->emplace_back(R"(\branges? )", R"([\[{].*)");
  rules->emplace_back(R"("(?:start|end|[\w-]*[kK]ey)\\*": ?)", ".*");
  rules->emplace_back("", "‹.*");
  // RocksDB's messages have stored keys, which start with "z".
  rules->emplace_back(R"(\b)", R"(7A[0-9A-F]{2,}\b)");
}

void AddCredentialRules(std::deque<RedactionRule>* rules) {
  rules->emplace_back(R"(://[^\s?]*\?)", R"([^\s@]+)", R"(\s|$)");
  rules->emplace_back("://", R"([^\s?]*\?\S*@\S*)");  // Either sign may be part of a password.
  rules->emplace_back("://", R"(\S+)", "@");
  rules->emplace_back(std::string(kCredentialName) + R"([\\"']*\s*[=:]\s*)", ".+");
  rules->emplace_back(R"(\bBearer )", R"(\S+)");
  rules->emplace_back("", "-----BEGIN .*");
  rules->emplace_back(R"(\b)", R"(A[KS]IA[0-9A-Z]{16}\b)");
  // The API server quotes what it refuses, and the kubelet the command of a hook.
  rules->emplace_back("Invalid value: |lifecycle hook ", ".*");
}

// The operator quotes the end of a failed container's output, which may start in mid-line and be
// any program's.  That of a preflight is only the verdict on a configuration.
void CutLastWords(std::string* text) {
  static const LazyRE2 kExit = {R"(container (\S+) exited with code -?\d+ \(\w*\): )", RE2::Latin1};
  re2::StringPiece rest(*text);
  for (std::string container; RE2::FindAndConsume(&rest, *kExit, &container);) {
    if (container == api::kPreflight) continue;
    text->replace(text->size() - rest.size(), rest.size(), kRedacted);
    return;
  }
}

// `value` is bare, or a JSON string.
std::string RedactLogField(const std::string& name, const std::string& value) {
  // The operator's "key" is a cluster's namespace and name; a store's is in hex.
  const bool is_key = name == "key" ? value.find('/') == std::string::npos : name.ends_with("_key");
  if (is_key || NamesCredential(name)) return kube::ToText(kRedacted);
  if (!value.starts_with('"')) return RedactText(value);
  const api::Json text = api::Json::parse(value, nullptr, false);
  return kube::ToText(text.is_string() ? RedactText(text.get<std::string>()) : kRedacted);
}

// Nothing unless the whole line consists of fields.
std::optional<std::string> RedactLogFields(const std::string& line) {
  static const LazyRE2 kText = {R"re((\[(?:([\w.-]+)=)?)("(?:[^"\\]|\\.)*"|[^\]"]*)(\] ?))re",
                                RE2::Latin1};
  static const LazyRE2 kJson = {R"re(([{,]"([\w.-]+)":)("(?:[^"\\]|\\.)*"|[\w.+-]+)(\}?))re",
                                RE2::Latin1};
  const RE2& field = line.starts_with('{') ? *kJson : *kText;
  re2::StringPiece rest(line);
  std::string out, before, name, value, after;
  while (RE2::Consume(&rest, field, &before, &name, &value, &after))
    out.append(before).append(RedactLogField(name, value)).append(after);
  return rest.empty() ? std::optional(out) : std::nullopt;
}

}  // namespace

bool NamesCredential(const std::string& name) {
  static const auto* const kName = new RE2(std::string(kCredentialName) + "$", RE2::Latin1);
  return RE2::PartialMatch(name, *kName);
}

std::string RedactText(std::string text) {
  static const auto* const kRules = [] {
    auto* rules = new std::deque<RedactionRule>;
    AddKeyRules(rules);
    AddCredentialRules(rules);
    return rules;
  }();
  const std::string rewrite = std::string("\\1") + kRedacted + "\\2";
  CutLastWords(&text);
  for (const RedactionRule& rule : *kRules) RE2::GlobalReplace(&text, rule.pattern, rewrite);
  return text;
}

std::string RedactLog(std::string_view log) {
  std::string out;
  bool in_raw_bytes = false;  // A failed CHECK prints its operands as they are, newlines too.
  for (size_t end = 0; (end = log.find('\n')) != log.npos; log.remove_prefix(end + 1)) {
    const std::string line(log.substr(0, end));
    if (const std::optional<std::string> fields = RedactLogFields(line)) {
      out += *fields;
    } else {
      out += in_raw_bytes ? kRedacted : RedactText(line);
      in_raw_bytes |= line.find("CHECK failed: ") != line.npos;
    }
    out += '\n';
  }
  return out;
}

}  // namespace tikv_operator::kubectl
