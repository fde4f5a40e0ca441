// Collation: how strings compare.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tikv::copr {

// TiDB holds the text of every character set as UTF-8, except binary.
enum class Charset : uint8_t { kBinary, kAscii, kLatin1, kUtf8, kUtf8mb4, kGbk, kGb18030 };

// What LIKE compares, and so what its `_` stands for.
enum class LikeUnit : uint8_t { kByte, kCodePoint, kWeight };

// Immutable, thread-safe, and alive for the whole process.  Accepts any bytes, even invalid UTF-8.
class Collation {
 public:
  // Takes an id as it appears in a plan.  Negative ids are TiDB's "new collations".  The others
  // come from clusters that were bootstrapped without them, and compare bytes without padding.
  // Returns null for an unknown negative id.
  static const Collation* Find(int32_t id);
  static const Collation& Binary();

  virtual Charset charset() const = 0;
  // Negative, zero or positive.  As in TiDB, the case-insensitive collations stop at an invalid
  // byte and call the strings equal.  That is not a strict weak order: use std::sort on sort keys
  // only.
  virtual int Compare(std::string_view a, std::string_view b) const = 0;
  // Bytes that order as `text` does; the same as in TiDB's index keys.  The result is a view of
  // `text` or of `buffer`, which may be overwritten.
  virtual std::string_view SortKey(std::string_view text, std::string* buffer) const = 0;

  // TiDB's IsBinCollation: the sort key is the text, perhaps without its trailing spaces.
  virtual bool is_bin() const { return false; }

  virtual LikeUnit like_unit() const = 0;
  // Whether LIKE takes two characters for the same.
  virtual bool SameCharacter(char32_t a, char32_t b) const { return a == b; }
  bool ignores_case() const { return like_unit() == LikeUnit::kWeight; }

 protected:
  ~Collation() = default;
};

}  // namespace tikv::copr
