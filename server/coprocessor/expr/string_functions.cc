// String functions.  The signatures named UTF8 count characters; their twins count bytes.
#include <algorithm>

#include "lib/base/bytes.h"
#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/expr/from_binary.h"
#include "server/coprocessor/types/charset.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace string_functions {
namespace {

using View = std::string_view;
using MaybeText = std::optional<std::string_view>;
using MaybeInt = std::optional<int64_t>;

// Allocates a result and has `write` fill it in.
template <class Writer>
MaybeText Build(const Call& call, size_t size, Writer write) {
  if (!call.context().Fits(size)) return std::nullopt;
  char* out = call.context().Allocate(size);
  write(out);
  return View(out, size);
}

char* Put(View text, char* out) { return out + text.copy(out, text.size()); }

std::nullopt_t PacketOverflow(const Call& call, View function) {
  static constexpr char kMessage[] =
      "Result of {}() was larger than max_allowed_packet ({}) - truncated";
  constexpr ErrorCode kCode = ErrorCode::kAllowedPacketOverflowed;
  EvalContext& context = call.context();
  const size_t limit = context.session().max_allowed_packet;
  return context.session().has_flag(Session::kIgnoreTruncate | Session::kTruncateAsWarning)
             ? context.Warn(kCode, kMessage, function, limit)
             : context.Fail(kCode, kMessage, function, limit);
}

// A function that cuts text into characters returns U+FFFD for each invalid byte.
MaybeText Repaired(const Call& call, View text) {
  if (utf8::IsValid(text)) return text;
  if (!call.context().Fits(6 * text.size())) return std::nullopt;
  return call.context().Keep(utf8::Repair(text));
}

MaybeInt Length(const Call&, View text) { return text.size(); }
MaybeInt BitLength(const Call&, View text) { return 8 * text.size(); }
MaybeInt CharLength(const Call&, View text) { return utf8::CountCharacters(text); }
MaybeInt Ascii(const Call&, View text) { return text.empty() ? 0 : static_cast<uint8_t>(text[0]); }

MaybeInt Strcmp(const Call& call, View a, View b) {
  return std::clamp(call.collation().Compare(a, b), -1, 1);
}

MaybeText Concat(const Call& call, ArgValues args) {
  size_t size = 0;
  for (size_t i = 0; i < args.size(); ++i) {
    if (args.null(i)) return std::nullopt;
    size += args.get<View>(i).size();
    if (size > call.context().session().max_allowed_packet) return PacketOverflow(call, "concat");
  }
  return Build(call, size, [&](char* out) {
    for (size_t i = 0; i < args.size(); ++i) out = Put(args.get<View>(i), out);
  });
}

MaybeText ConcatWithSeparator(const Call& call, ArgValues args) {
  if (args.null(0)) return std::nullopt;
  const auto for_each_piece = [&](auto use) {
    View separator;
    for (size_t i = 1; i < args.size(); ++i) {
      if (args.null(i)) continue;
      use(std::exchange(separator, args.get<View>(0)));
      use(args.get<View>(i));
    }
  };
  size_t size = 0;
  for_each_piece([&](View piece) { size += piece.size(); });
  if (size > call.context().session().max_allowed_packet) return PacketOverflow(call, "concat_ws");
  return Build(call, size,
               [&](char* out) { for_each_piece([&](View piece) { out = Put(piece, out); }); });
}

// Like TiDB, evaluates a string for the whole batch if any row picks it, and otherwise not at all.
class Elt final : public Call {
 public:
  using Call::Call;

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& numbers = arg(0).Eval(batch, rows);
    Column& result = ResultFor(batch);
    choices_.assign(arg_count(), nullptr);
    for (const uint16_t row : rows) {
      result.SetNull(row);
      const uint64_t number = numbers.null(row) ? 0 : numbers.get<int64_t>(row);
      if (number == 0 || number >= arg_count()) continue;
      const Column*& choice = choices_[number];
      if (choice == nullptr) choice = &arg(number).Eval(batch, rows);
      if (!choice->null(row)) result.Set(row, choice->get<View>(row));
    }
    return result;
  }

 private:
  std::vector<const Column*> choices_;
};

template <class T>
MaybeInt Field(const Call& call, ArgValues args) {
  for (size_t i = 1; i < args.size() && !args.null(0); ++i) {
    if (args.null(i)) continue;
    if constexpr (std::is_same_v<T, View>) {
      if (call.collation().Compare(args.get<T>(0), args.get<T>(i)) == 0) return i;
    } else {
      if (args.get<T>(0) == args.get<T>(i)) return i;
    }
  }
  return 0;
}

MaybeText HexOfInt(const Call& call, int64_t number) {
  char digits[16];
  return call.context().Keep(
      {digits, fmt::format_to(digits, "{:X}", static_cast<uint64_t>(number))});
}

MaybeText HexOfText(const Call& call, View text) {
  return Build(call, 2 * text.size(), [&](char* out) {
    constexpr char kDigits[] = "0123456789ABCDEF";
    for (const uint8_t byte : text) {
      *out++ = kDigits[byte >> 4];
      *out++ = kDigits[byte & 15];
    }
  });
}

MaybeText Unchanged(const Call&, View text) { return text; }
MaybeText RightTrim(const Call&, View text) { return utf8::TrimTrailingSpaces(text); }
MaybeText LeftTrim(const Call&, View text) {
  return text.substr(std::min(text.find_first_not_of(' '), text.size()));
}

template <LetterCase kTo>
MaybeText InCase(const Call& call, View text) {
  if (utf8::IsAscii(text)) {
    return Build(call, text.size(), [&](char* out) {
      constexpr char kFrom = kTo == LetterCase::kUpper ? 'a' : 'A';
      for (const char c : text) *out++ = static_cast<uint8_t>(c - kFrom) < 26 ? c ^ 0x20 : c;
    });
  }
  if (!call.context().Fits(6 * text.size())) return std::nullopt;
  std::string changed;
  ChangeCase(call.arg_type(0).charset, kTo, text, &changed);
  return call.context().Keep(changed);
}

// Compares bytes in every collation.
MaybeText Replace(const Call& call, View text, View from, View to) {
  if (from.empty()) return text;
  const auto for_each_piece = [&](auto use) {
    View rest = text;
    for (size_t found; (found = utf8::FindBytes(rest, from)) != View::npos;) {
      use(rest.substr(0, found));
      use(to);
      rest.remove_prefix(found + from.size());
    }
    use(rest);
  };
  size_t size = 0, pieces = 0;
  for_each_piece([&](View piece) { size += piece.size(), ++pieces; });
  if (pieces == 1) return text;
  return Build(call, size,
               [&](char* out) { for_each_piece([&](View piece) { out = Put(piece, out); }); });
}

MaybeText ReverseBytes(const Call& call, View text) {
  return Build(call, text.size(), [&](char* out) { std::ranges::reverse_copy(text, out); });
}

MaybeText ReverseCharacters(const Call& call, View text) {
  const MaybeText valid = Repaired(call, text);
  if (!valid) return std::nullopt;
  return Build(call, valid->size(), [&](char* out) {
    for (View rest = *valid; !rest.empty();) {
      const View character = utf8::TakeUnchecked(&rest);
      Put(character, out + rest.size());
    }
  });
}

MaybeText Space(const Call& call, int64_t count) {
  constexpr size_t kMaxBlobBytes = 1 << 24;
  const size_t size = std::max<int64_t>(count, 0);
  if (size > call.context().session().max_allowed_packet) return PacketOverflow(call, "space");
  if (size > kMaxBlobBytes) return std::nullopt;
  return Build(call, size, [&](char* out) { std::fill_n(out, size, ' '); });
}

// What RIGHT and SUBSTRING count.
struct Bytes {
  static int64_t Count(View text) { return text.size(); }
  static MaybeText Slice(const Call&, View text, int64_t, size_t start, size_t length) {
    return text.substr(start, length);
  }
};
struct Characters {
  static int64_t Count(View text) { return utf8::CountCharacters(text); }
  static MaybeText Slice(const Call& call, View text, size_t count, size_t start, size_t length) {
    if (count == text.size()) return Repaired(call, text.substr(start, length));
    text.remove_prefix(utf8::Prefix(text, start).size());
    return Repaired(call, utf8::Prefix(text, length));
  }
};

template <class Unit>
MaybeText Right(const Call& call, View text, int64_t length) {
  const int64_t count = Unit::Count(text);
  length = std::clamp<int64_t>(length, 0, count);
  return Unit::Slice(call, text, count, count - length, length);
}

// `position` counts from one, or from the end if it is negative.
template <class Unit>
MaybeText Substring(const Call& call, View text, int64_t position, int64_t length) {
  const int64_t count = Unit::Count(text);
  const int64_t start = position < 0 ? count + position : position - 1;
  // In TiDB, an end that overflows lies before the start.
  if (start < 0 || start > count || length < 0 || length > INT64_MAX - start) return View("");
  return Unit::Slice(call, text, count, start, length);
}

template <class Unit>
MaybeText SubstringToEnd(const Call& call, View text, int64_t position) {
  return Substring<Unit>(call, text, position, text.size());
}

MaybeText ToBinary(const Call& call, View text) {
  if (utf8::IsAscii(text)) return text;
  if (!call.context().Fits(4 * text.size())) return std::nullopt;
  const Charset charset = call.arg_type(0).charset;
  std::string bytes;
  const View foreign = EncodeCharset(charset, text, &bytes);
  if (foreign.empty()) return call.context().Keep(bytes);
  return call.context().Fail(ErrorCode::kInvalidCharacterString,
                             "Invalid {} character string: '{}'", CharsetName(charset),
                             Hex(foreign));
}

// The beginning of a binary string, for an error message.
std::string Excerpt(View bytes) {
  constexpr size_t kShown = 6;
  std::string text;
  for (const uint8_t byte : bytes.substr(0, kShown)) {
    if (byte == 0x7F) continue;
    text += byte >= ' ' && byte < 0x7F ? std::string(1, byte) : fmt::format("\\x{:02X}", byte);
  }
  return bytes.size() > kShown ? text + "..." : text;
}

class FromBinary final : public RowCall {
 public:
  using RowCall::RowCall;
  void set_lenient() { lenient_ = true; }

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    result.Set(row, args.null(0) ? std::nullopt : Decode(args.get<View>(0)));
  }

  MaybeText Decode(View bytes) const {
    if (utf8::IsAscii(bytes)) return bytes;
    if (!context().Fits(4 * bytes.size())) return std::nullopt;
    std::string text;
    if (DecodeCharset(type().charset, bytes, &text)) return context().Keep(text);
    static constexpr char kMessage[] = "Cannot convert string '{}' from binary to {}";
    constexpr ErrorCode kCode = ErrorCode::kCannotConvertString;
    if (!lenient_)
      return context().Fail(kCode, kMessage, Excerpt(bytes), CharsetName(type().charset));
    context().Warn(kCode, kMessage, Excerpt(bytes), CharsetName(type().charset));
    const bool strict =
        context().session().ModeDecides(Session::kStrictTransTables | Session::kStrictAllTables);
    return strict ? std::nullopt : MaybeText(bytes);
  }

  bool lenient_ = false;
};

Signatures List() {
  using enum EvalType;
  return {
      Scalar("Length", Length),
      Scalar("BitLength", BitLength),
      Scalar("CharLength", Length),
      Scalar("CharLengthUTF8", CharLength),
      Scalar("ASCII", Ascii),
      Scalar("Strcmp", Strcmp),
      Variadic("Concat", {{}, {kString}, 1}, Concat),
      Variadic("ConcatWS", {{kString}, {kString}, 1}, ConcatWithSeparator),
      Custom<Elt>("Elt", kString, {{kInt}, {kString}, 1}),
      Variadic("FieldInt", {{kInt}, {kInt}, 1}, Field<int64_t>),
      Variadic("FieldReal", {{kReal}, {kReal}, 1}, Field<double>),
      Variadic("FieldString", {{kString}, {kString}, 1}, Field<View>),
      Scalar("HexIntArg", HexOfInt),
      Scalar("HexStrArg", HexOfText),
      Scalar("LTrim", LeftTrim),
      Scalar("RTrim", RightTrim),
      Scalar("Lower", Unchanged),
      Scalar("Upper", Unchanged),
      Scalar("LowerUTF8", InCase<LetterCase::kLower>),
      Scalar("UpperUTF8", InCase<LetterCase::kUpper>),
      Scalar("Replace", Replace),
      Scalar("Reverse", ReverseBytes),
      Scalar("ReverseUTF8", ReverseCharacters),
      Scalar("Space", Space),
      Scalar("Right", Right<Bytes>),
      Scalar("RightUTF8", Right<Characters>),
      Scalar("Substring2Args", SubstringToEnd<Bytes>),
      Scalar("Substring2ArgsUTF8", SubstringToEnd<Characters>),
      Scalar("Substring3Args", Substring<Bytes>),
      Scalar("Substring3ArgsUTF8", Substring<Characters>),
      Scalar("ToBinary", ToBinary),
      Custom<FromBinary>("FromBinary", kString, {{kString}}),
  };
}

}  // namespace
}  // namespace string_functions

Signatures StringSignatures() { return string_functions::List(); }

void MarkAsCastOperand(Expression& operand) {
  if (auto* conversion = dynamic_cast<string_functions::FromBinary*>(&operand))
    conversion->set_lenient();
}

}  // namespace tikv::copr
