#include "server/coprocessor/types/collation.h"

#include <algorithm>

#include "server/coprocessor/types/code_table.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

// What the collations below have in common.
class BasicCollation : public Collation {
 public:
  enum Padding : bool { kNoPad, kPadSpace };

  constexpr BasicCollation(Charset charset, Padding padding, LikeUnit like_unit)
      : charset_(charset), padding_(padding), like_unit_(like_unit) {}

  Charset charset() const final { return charset_; }
  LikeUnit like_unit() const final { return like_unit_; }

 protected:
  ~BasicCollation() = default;
  bool pads() const { return padding_ == kPadSpace; }
  std::string_view Trim(std::string_view text) const {
    return pads() ? utf8::TrimTrailingSpaces(text) : text;
  }

 private:
  const Charset charset_;
  const Padding padding_;
  const LikeUnit like_unit_;
};

// Orders the stored bytes.
class BytewiseCollation final : public BasicCollation {
 public:
  constexpr BytewiseCollation(Charset charset, Padding padding,
                              LikeUnit like_unit = LikeUnit::kCodePoint)
      : BasicCollation(charset, padding, like_unit) {}

  int Compare(std::string_view a, std::string_view b) const override {
    return Trim(a).compare(Trim(b));
  }
  std::string_view SortKey(std::string_view text, std::string*) const override {
    return Trim(text);
  }
  bool is_bin() const override { return true; }
};

// gbk_bin and gb18030_bin: orders the bytes that the text has in that encoding.
class EncodedCollation final : public BasicCollation {
 public:
  constexpr EncodedCollation(Charset charset, CodeTableId codes, LikeUnit like_unit)
      : BasicCollation(charset, kPadSpace, like_unit), codes_(codes) {}

  int Compare(std::string_view a, std::string_view b) const override {
    std::string left, right;
    for (a = Trim(a), b = Trim(b); !a.empty() && !b.empty(); left.clear(), right.clear()) {
      Encode(utf8::TakeUnchecked(&a), &left);
      Encode(utf8::TakeUnchecked(&b), &right);
      if (const int order = left.compare(right); order != 0) return order;
    }
    return b.empty() - a.empty();
  }

  std::string_view SortKey(std::string_view text, std::string* buffer) const override {
    buffer->clear();
    for (text = Trim(text); !text.empty();) {
      const std::string_view character = utf8::TakeUnchecked(&text);
      Encode(character, buffer);
      if (charset() == Charset::kGb18030 && HasLongKey(utf8::Decode(character).code)) {
        buffer->push_back('\0');
      }
    }
    return *buffer;
  }

 private:
  // TiDB's index keys have an extra zero byte after the private-use characters that newer editions
  // of GB18030 moved from two bytes to four.
  static bool HasLongKey(char32_t code) {
    constexpr std::u32string_view kOthers =
        U"\uE7C7\uE81E\uE826\uE82B\uE82C\uE832\uE843\uE854\uE864";
    return code >= 0xE78D && (code <= 0xE796 || kOthers.find(code) != kOthers.npos);
  }

  // `bytes` is one character unless it is invalid.
  void Encode(std::string_view bytes, std::string* out) const {
    const CodeTable& codes = CodeTable::Get(codes_);
    while (!bytes.empty()) {
      const CodeValue code = codes[utf8::Take(&bytes).code];
      if (code.size == 0) return out->push_back('?');
      code.AppendTo(out);
    }
  }

  const CodeTableId codes_;
};

// A case-insensitive collation, whose sort key is the weights of the characters.
class WeightedCollation : public BasicCollation {
 public:
  constexpr WeightedCollation(Charset charset, CodeTableId weights, Padding padding = kPadSpace)
      : BasicCollation(charset, padding, LikeUnit::kWeight), weights_(weights) {}

  std::string_view SortKey(std::string_view text, std::string* buffer) const final {
    const CodeTable& table = weights();
    buffer->clear();
    for (text = Trim(text); !text.empty();) {
      const utf8::Character character = utf8::Take(&text);
      if (!character.valid()) break;
      table[character.code].AppendTo(buffer);
    }
    return *buffer;
  }

  bool SameCharacter(char32_t a, char32_t b) const override { return weights()[a] == weights()[b]; }

 protected:
  ~WeightedCollation() = default;
  CodeTableId table_id() const { return weights_; }
  const CodeTable& weights() const { return CodeTable::Get(weights_); }

 private:
  const CodeTableId weights_;
};

// general_ci and the Chinese collations: each character has one weight.
class SingleWeightCollation final : public WeightedCollation {
 public:
  using WeightedCollation::WeightedCollation;

  int Compare(std::string_view a, std::string_view b) const override {
    const CodeTable& table = weights();
    for (a = Trim(a), b = Trim(b); !a.empty() && !b.empty();) {
      const utf8::Character left = utf8::Take(&a), right = utf8::Take(&b);
      if (!left.valid() || !right.valid()) return 0;
      if (left.code == right.code) continue;
      const __uint128_t x = table[left.code].number, y = table[right.code].number;
      if (x != y) return x < y ? -1 : 1;
    }
    return b.empty() - a.empty();
  }
};

// The Unicode Collation Algorithm's primary level: a character has zero to eight 16-bit weights.
class UcaCollation final : public WeightedCollation {
 public:
  using WeightedCollation::WeightedCollation;

  int Compare(std::string_view a, std::string_view b) const override {
    WeightReader left = {weights(), Trim(a)}, right = {weights(), Trim(b)};
    for (;;) {
      const int x = left.Next(), y = right.Next();
      if (x == WeightReader::kInvalid || y == WeightReader::kInvalid) return 0;
      if (x != y || x == WeightReader::kEnd) return x - y;
    }
  }

  bool SameCharacter(char32_t a, char32_t b) const override {
    // In unicode_ci, supplementary characters and those with over four weights match only
    // themselves.
    if (table_id() == CodeTableId::kUnicodeCi &&
        (std::max(a, b) > 0xFFFF || weights()[a].size > 8)) {
      return a == b;
    }
    return WeightedCollation::SameCharacter(a, b);
  }

 private:
  struct WeightReader {
    static constexpr int kEnd = 0;
    static constexpr int kInvalid = -1;

    int Next() {
      while (pending.size == 0) {
        if (text.empty()) return kEnd;
        const utf8::Character character = utf8::Take(&text);
        if (!character.valid()) return kInvalid;
        pending = table[character.code];
      }
      pending.size -= 2;
      return static_cast<uint16_t>(pending.number >> 8 * pending.size);
    }

    const CodeTable& table;
    std::string_view text;
    CodeValue pending = {};
  };
};

// For clusters without new collations, where an id only tells the character set.
const Collation* FindLegacyCollation(int32_t id) {
  constexpr auto kNoPad = BasicCollation::kNoPad;
  static constexpr BytewiseCollation kBinary(Charset::kBinary, kNoPad),
      kAscii(Charset::kAscii, kNoPad), kLatin1(Charset::kLatin1, kNoPad),
      kUtf8(Charset::kUtf8, kNoPad), kUtf8mb4(Charset::kUtf8mb4, kNoPad),
      kGbk(Charset::kGbk, kNoPad), kGb18030(Charset::kGb18030, kNoPad);
  const auto among = [id](std::initializer_list<int32_t> ids) {
    return std::ranges::find(ids, id) != ids.end();
  };
  if (id == 63) return &kBinary;
  if (among({11, 65})) return &kAscii;
  if (among({5, 8, 15, 31, 47, 48, 49, 94})) return &kLatin1;
  if (among({33, 76, 83, 223}) || (id >= 192 && id <= 215)) return &kUtf8;
  if (among({28, 87})) return &kGbk;
  if (among({248, 249, 250})) return &kGb18030;
  return &kUtf8mb4;
}

}  // namespace

const Collation& Collation::Binary() {
  static constexpr BytewiseCollation kBinary(Charset::kBinary, BasicCollation::kNoPad,
                                             LikeUnit::kByte);
  return kBinary;
}

const Collation* Collation::Find(int32_t id) {
  if (id >= 0) return FindLegacyCollation(id);
  using Table = CodeTableId;
  constexpr auto kNoPad = BasicCollation::kNoPad;
  constexpr auto kPadSpace = BasicCollation::kPadSpace;
  static constexpr BytewiseCollation kAsciiBin(Charset::kAscii, kPadSpace);
  static constexpr BytewiseCollation kLatin1Bin(Charset::kLatin1, kPadSpace);
  static constexpr BytewiseCollation kUtf8Bin(Charset::kUtf8, kPadSpace);
  static constexpr BytewiseCollation kUtf8mb4Bin(Charset::kUtf8mb4, kPadSpace);
  static constexpr BytewiseCollation k0900Bin(Charset::kUtf8mb4, kNoPad);
  static constexpr EncodedCollation kGbkBin(Charset::kGbk, Table::kGbkEncode, LikeUnit::kCodePoint);
  static constexpr EncodedCollation kGb18030Bin(Charset::kGb18030, Table::kGb18030Encode,
                                                LikeUnit::kByte);
  static constexpr SingleWeightCollation kUtf8General(Charset::kUtf8, Table::kGeneralCi);
  static constexpr SingleWeightCollation kUtf8mb4General(Charset::kUtf8mb4, Table::kGeneralCi);
  static constexpr SingleWeightCollation kGbkChinese(Charset::kGbk, Table::kGbkChineseCi);
  static constexpr SingleWeightCollation kGb18030Chinese(Charset::kGb18030,
                                                         Table::kGb18030ChineseCi);
  static constexpr UcaCollation kUtf8Unicode(Charset::kUtf8, Table::kUnicodeCi);
  static constexpr UcaCollation kUtf8mb4Unicode(Charset::kUtf8mb4, Table::kUnicodeCi);
  static constexpr UcaCollation k0900AiCi(Charset::kUtf8mb4, Table::kUca0900AiCi, kNoPad);
  const std::pair<int32_t, const Collation*> known[] = {
      {-63, &Binary()},        {-46, &kUtf8mb4Bin},  {-83, &kUtf8Bin},
      {-65, &kAsciiBin},       {-47, &kLatin1Bin},   {-309, &k0900Bin},
      {-45, &kUtf8mb4General}, {-33, &kUtf8General}, {-224, &kUtf8mb4Unicode},
      {-192, &kUtf8Unicode},   {-255, &k0900AiCi},   {-87, &kGbkBin},
      {-28, &kGbkChinese},     {-249, &kGb18030Bin}, {-248, &kGb18030Chinese},
  };
  for (const auto& [known_id, collation] : known) {
    if (known_id == id) return collation;
  }
  return nullptr;
}

}  // namespace tikv::copr
