#include "server/coprocessor/types/json_builder.h"

#include <algorithm>
#include <limits>

#include "lib/base/bytes.h"

namespace tikv::copr {
namespace {

// Fills the body of an array or an object: all keys first, then all values.
class JsonContainerWriter {
 public:
  // `body` has `size` bytes, of which the header and the entries take `entries_end`.
  JsonContainerWriter(char* body, size_t count, size_t entries_end, size_t size)
      : body_(body), entry_(body), used_(entries_end) {
    Put<uint32_t>(count);
    Put<uint32_t>(size);
  }

  // The bytes that a value takes besides its entry.
  static size_t BytesOf(JsonValue value) {
    return value.type() == JsonType::kLiteral ? 0 : value.body().size();
  }
  void AddKey(std::string_view key) {
    Put<uint32_t>(Append(key));
    Put<uint16_t>(key.size());
  }
  void AddValue(JsonValue value) {
    Put<uint8_t>(static_cast<size_t>(value.type()));
    Put<uint32_t>(value.type() == JsonType::kLiteral ? value.body()[0] : Append(value.body()));
  }

 private:
  template <class T>
  void Put(size_t number) {
    const auto field = static_cast<T>(number);
    std::memcpy(entry_, &field, sizeof field);
    entry_ += sizeof field;
  }
  size_t Append(std::string_view bytes) {
    bytes.copy(body_ + used_, bytes.size());
    return std::exchange(used_, used_ + bytes.size());
  }

  char* const body_;
  char* entry_;
  size_t used_;
};

std::span<JsonMember> SortAndKeepLast(std::span<JsonMember> members) {
  const auto less = [](const JsonMember& a, const JsonMember& b) { return a.key < b.key; };
  if (!std::is_sorted(members.begin(), members.end(), less)) {
    std::stable_sort(members.begin(), members.end(), less);
  }
  size_t kept = 0;
  for (const JsonMember& member : members) {
    if (kept > 0 && members[kept - 1].key == member.key) --kept;
    members[kept++] = member;
  }
  return members.first(kept);
}

}  // namespace

bool JsonBuilder::Fits(size_t bytes) const {
  return !context_.failed() && context_.Fits(arena_.capacity() + bytes);
}

char* JsonBuilder::Allocate(size_t bytes) {
  if (bytes > std::numeric_limits<uint32_t>::max()) {
    context_.Fail(ErrorCode::kOutOfResources, "a JSON value cannot be larger than 4GiB");
  }
  if (bytes <= sizeof inline_ - inline_used_ && !context_.failed()) {
    return inline_ + std::exchange(inline_used_, inline_used_ + bytes);
  }
  return Fits(bytes) ? arena_.Allocate(bytes) : nullptr;
}

JsonValue JsonBuilder::Copy(JsonType type, const void* body, size_t size) {
  char* const copy = Allocate(size);
  if (copy == nullptr) return {};
  std::memcpy(copy, body, size);
  return {type, {copy, size}};
}

JsonValue JsonBuilder::Int(int64_t value) { return Copy(JsonType::kInt, &value, sizeof value); }

JsonValue JsonBuilder::Uint(uint64_t value) { return Copy(JsonType::kUint, &value, sizeof value); }

JsonValue JsonBuilder::Double(double value) {
  return Copy(JsonType::kDouble, &value, sizeof value);
}

JsonValue JsonBuilder::WithLength(JsonType type, std::string prefix, std::string_view bytes,
                                  size_t length) {
  PutVarint(&prefix, length);
  const size_t size = prefix.size() + length;
  char* const body = Allocate(size);
  if (body == nullptr) return {};
  char* const content = body + prefix.copy(body, prefix.size());
  std::fill(content + bytes.copy(content, length), body + size, '\0');
  return {type, {body, size}};
}

JsonValue JsonBuilder::String(std::string_view text) {
  return WithLength(JsonType::kString, "", text, text.size());
}

JsonValue JsonBuilder::Opaque(SqlType type, std::string_view bytes, size_t length) {
  return WithLength(JsonType::kOpaque, std::string(1, static_cast<char>(type)), bytes, length);
}

JsonValue JsonBuilder::Time(DateTime time) {
  const JsonType type = time.type() == SqlType::kDateTime    ? JsonType::kDateTime
                        : time.type() == SqlType::kTimestamp ? JsonType::kTimestamp
                                                             : JsonType::kDate;
  const uint64_t fields = time.order() << 4;
  return Copy(type, &fields, sizeof fields);
}

JsonValue JsonBuilder::Duration(SqlDuration duration) {
  std::string body;
  PutLittle64(&body, static_cast<uint64_t>(duration.nanos));
  PutLittle32(&body, kMaxFsp);
  return Copy(JsonType::kDuration, body.data(), body.size());
}

JsonValue JsonBuilder::Array(std::span<const JsonValue> elements) {
  const size_t entries_end =
      JsonValue::kHeaderBytes + elements.size() * JsonValue::kValueEntryBytes;
  size_t size = entries_end;
  for (const JsonValue& element : elements) size += JsonContainerWriter::BytesOf(element);
  char* const body = Allocate(size);
  if (body == nullptr) return {};
  JsonContainerWriter writer(body, elements.size(), entries_end, size);
  for (const JsonValue& element : elements) writer.AddValue(element);
  return {JsonType::kArray, {body, size}};
}

JsonValue JsonBuilder::Object(std::span<JsonMember> members) {
  members = SortAndKeepLast(members);
  const size_t entries_end =
      JsonValue::kHeaderBytes +
      members.size() * (JsonValue::kKeyEntryBytes + JsonValue::kValueEntryBytes);
  size_t size = entries_end;
  for (const JsonMember& member : members) {
    if (member.key.size() > std::numeric_limits<uint16_t>::max()) {
      context_.Fail(ErrorCode::kJsonKeyTooLong,
                    "TiDB does not yet support JSON objects with the key length >= 65536");
    }
    size += member.key.size() + JsonContainerWriter::BytesOf(member.value);
  }
  char* const body = Allocate(size);
  if (body == nullptr) return {};
  JsonContainerWriter writer(body, members.size(), entries_end, size);
  for (const JsonMember& member : members) writer.AddKey(member.key);
  for (const JsonMember& member : members) writer.AddValue(member.value);
  return {JsonType::kObject, {body, size}};
}

JsonValue JsonBuilder::LimitDepth(JsonValue root, int max_depth) {
  if (root.Depth() <= max_depth) return root;
  FailJsonTooDeep(context_);
  return {};
}

std::optional<Json> JsonBuilder::Finish(JsonValue root) {
  const std::string_view body = root.body();
  if (!Fits(1 + body.size())) return std::nullopt;
  char* const document = context_.Allocate(1 + body.size());
  document[0] = static_cast<char>(root.type());
  body.copy(document + 1, body.size());
  return Json::FromValid({document, 1 + body.size()});
}

std::nullopt_t FailJsonTooDeep(EvalContext& context) {
  return context.Fail(ErrorCode::kJsonTooDeep, "The JSON document exceeds the maximum depth.");
}

}  // namespace tikv::copr
