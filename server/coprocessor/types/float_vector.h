// FloatVector: a value of TiDB's VECTOR type.
#pragma once

#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace tikv::copr {

// A view of a 32-bit count followed by that many floats, little endian and not aligned.  Trivially
// copyable; the default is empty.
class FloatVector {
 public:
  FloatVector() = default;
  // Reads one from the front of `in` and shortens it.  nullopt if it is cut off.
  static std::optional<FloatVector> Decode(std::string_view* in);
  // REQUIRES: `bytes` are those of another FloatVector.
  static FloatVector FromValid(std::string_view bytes) { return FloatVector(bytes); }

  // As stored in rows and sent in replies.
  std::string_view bytes() const { return bytes_; }
  size_t size() const { return bytes_.size() / sizeof(float) - 1; }
  // REQUIRES: i < size().
  float operator[](size_t i) const {
    float element;
    std::memcpy(&element, bytes_.data() + sizeof element * (i + 1), sizeof element);
    return element;
  }
  // Element by element, then by length: negative, zero or positive.
  int Compare(FloatVector other) const;
  std::string ToString() const;

 private:
  explicit FloatVector(std::string_view bytes) : bytes_(bytes) {}

  std::string_view bytes_{"\0\0\0\0", 4};
};

}  // namespace tikv::copr
