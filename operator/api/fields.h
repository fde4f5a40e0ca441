// A struct names its JSON members once, for reading and for writing:
//
//   struct Storage {
//     std::string size = "10Gi";
//     template <class F> void Fields(F& f) { f("size", size); }
//   };
//
// Members may be texts, numbers, booleans, times, durations, such structs, and lists, maps and
// optionals of them.  What is empty (a text, a list, a map, a struct, a time that is not set) is
// not written, so that a document says what there is to say.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <concepts>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

namespace tikv_operator::api {

using Json = nlohmann::json;

// The member at `path` ("metadata", "name") of an object that may be anything; null: none.
const Json* Find(const Json& object, std::initializer_list<const char*> path);
// The same, but a JSON null when there is none.
const Json& At(const Json& object, std::initializer_list<const char*> path);
// "" or nullopt when it is missing or of another type.
std::string TextAt(const Json& object, std::initializer_list<const char*> path);
std::optional<int64_t> IntegerAt(const Json& object, std::initializer_list<const char*> path);

// As the API server takes it; text that is no UTF-8 is mended rather than refused.
std::string ToText(const Json& json);

// JSON whose form is not ours to know, such as a patch for pods: its text, which takes a tenth of
// a tree's memory.
struct RawJson {
  std::string text;
  friend bool operator==(const RawJson&, const RawJson&) = default;
};

// A time that has not been set.
constexpr absl::Time kNever = absl::InfinitePast();

// Kubernetes' form of a time, in whole seconds, "2026-08-11T09:30:00Z".
std::string FormatTime(absl::Time time);

class Writer;
template <class T>
concept HasFields = requires(T value, Writer& writer) {
  value.Fields(writer);
};

// Fills a struct from JSON.  Members that are missing or null keep their values, unknown ones are
// ignored; the first of a wrong type becomes `status`, with its path.
class Reader {
 public:
  // `json` and `status` must outlive the reader.
  Reader(const Json& json, std::string path, absl::Status* status)
      : json_(json), path_(std::move(path)), status_(status) {}

  // The whole of it.
  template <class T>
  T As() const {
    T value{};
    Read(json_, path_, value);
    return value;
  }

  template <class T>
  void operator()(const char* name, T& value) const {
    if (const Json* member = Member(name)) Read(*member, path_ + "." + name, value);
  }

  // For documents of which only a few members matter: `answer["header"].Get<uint64_t>("id")`.
  // What is missing or null reads as T(), as an empty object or as an empty list.
  template <class T = std::string>
  T Get(const char* name) const {
    T value{};
    (*this)(name, value);
    return value;
  }
  Reader operator[](const char* name) const;
  std::vector<Reader> Items(const char* name) const;
  std::vector<Reader> Items() const;  // Of a bare list.
  bool Has(const char* name) const { return Member(name) != nullptr; }

 private:
  // Null if it is missing or null.
  const Json* Member(const char* name) const;

  void Read(const Json& json, const std::string& path, std::string& value) const;
  void Read(const Json& json, const std::string& path, int64_t& value) const;
  void Read(const Json& json, const std::string& path, uint64_t& value) const;
  void Read(const Json& json, const std::string& path, double& value) const;
  void Read(const Json& json, const std::string& path, bool& value) const;
  void Read(const Json& json, const std::string& path, absl::Time& value) const;
  void Read(const Json& json, const std::string& path, absl::Duration& value) const;
  void Read(const Json& json, const std::string& path, RawJson& value) const;

  template <HasFields T>
  void Read(const Json& json, const std::string& path, T& value) const {
    const Reader inner(json, path, status_);
    value.Fields(inner);
  }
  template <class T>
  void Read(const Json& json, const std::string& path, std::vector<T>& value) const {
    if (!json.is_array()) return Fail(path, "a list");
    value.clear();
    for (const Json& item : json) {
      const std::string at = path + "[" + std::to_string(value.size()) + "]";
      Read(item, at, value.emplace_back());
    }
  }
  template <class T>
  void Read(const Json& json, const std::string& path, std::map<std::string, T>& value) const {
    if (!json.is_object()) return Fail(path, "an object");
    value.clear();
    for (const auto& [name, item] : json.items()) Read(item, path + "." + name, value[name]);
  }
  template <class T>
  void Read(const Json& json, const std::string& path, std::optional<T>& value) const {
    Read(json, path, value.emplace());
  }

  void Fail(const std::string& path, const char* wanted) const;

  const Json& json_;
  const std::string path_;
  absl::Status* const status_;
};

// Turns a struct back into JSON.
class Writer {
 public:
  template <class T>
  void operator()(const char* name, const T& value) {
    if (std::optional<Json> json = Write(value)) json_[name] = *std::move(json);
  }
  Json Take() { return std::move(json_); }

 private:
  static std::optional<Json> Write(const std::string& value);
  static std::optional<Json> Write(int64_t value) { return value; }
  static std::optional<Json> Write(uint64_t value) { return value; }
  static std::optional<Json> Write(double value) { return value; }
  static std::optional<Json> Write(bool value) { return value; }
  static std::optional<Json> Write(absl::Time value);
  static std::optional<Json> Write(absl::Duration value);
  static std::optional<Json> Write(const RawJson& value);

  template <HasFields T>
  static std::optional<Json> Write(const T& value) {
    Writer inner;
    const_cast<T&>(value).Fields(inner);  // Fields is not const since readers store through it.
    return inner.json_.empty() ? std::nullopt : std::optional<Json>(inner.Take());
  }
  template <class T>
  static std::optional<Json> Write(const std::vector<T>& value) {
    if (value.empty()) return std::nullopt;
    Json list = Json::array();
    for (const T& item : value) list.push_back(WriteItem(item));
    return list;
  }
  template <class T>
  static std::optional<Json> Write(const std::map<std::string, T>& value) {
    if (value.empty()) return std::nullopt;
    Json out = Json::object();
    for (const auto& [name, item] : value) out[name] = WriteItem(item);
    return out;
  }
  template <class T>
  static std::optional<Json> Write(const std::optional<T>& value) {
    return value ? Write(*value) : std::nullopt;
  }
  // Items are written though they be empty.
  static Json WriteItem(const std::string& value) { return value; }
  template <class T>
  static Json WriteItem(const T& value) {
    return Write(value).value_or(Json::object());
  }

  Json json_ = Json::object();
};

// A struct as JSON; an empty object when there is nothing to say.
template <class T>
Json ToJson(const T& value) {
  Writer writer;
  const_cast<T&>(value).Fields(writer);
  return writer.Take();
}

// InvalidArgument: "spec.pd.replicas: expected a number".  `path` is how messages call `json`.
template <class T>
absl::StatusOr<T> FromJson(const Json& json, const std::string& path) {
  absl::Status status;
  T value = Reader(json, path, &status).As<T>();
  if (!status.ok()) return status;
  return value;
}

}  // namespace tikv_operator::api
