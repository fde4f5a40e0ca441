// Collation: how strings compare.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tikv::copr {

// TiDB holds the text of every character set as UTF-8, except binary.
enum class Charset : uint8_t { kBinary, kAscii, kLatin1, kUtf8, kUtf8mb4, kGbk, kGb18030 };

// Immutable, thread-safe, and alive for the whole process.  Accepts any bytes, even invalid UTF-8.
class Collation {
 public:
  // Takes an id as it appears in a plan.  Negative ids are TiDB's "new collations".  The others
  // come from clusters that were bootstrapped without them, and compare bytes without padding.
  // Returns null for an unknown negative id.
  static const Collation* Find(int32_t id);
  static const Collation& Binary();

  virtual Charset charset() const = 0;
  // Negative, zero or positive.
  virtual int Compare(std::string_view a, std::string_view b) const = 0;
  // Bytes that order as `text` does; the same as in TiDB's index keys.  The result is a view of
  // `text` or of `buffer`, which may be overwritten.
  virtual std::string_view SortKey(std::string_view text, std::string* buffer) const = 0;

 protected:
  ~Collation() = default;
};

}  // namespace tikv::copr
