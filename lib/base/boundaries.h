// Region boundaries where raw keys and the encoded keys of transactions share one key space, as
// under API V1.  A transactional client fails on a region unless it can decode both boundaries.
//
// Encoded keys are sparse: the ninth byte of each is a marker of 0xF7 or more.  So none lies
// between two raw keys that have the same first eight bytes and a lower ninth one.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace tikv {

// Whether `key` is a memcomparable key followed by exactly `suffix_bytes`.  Does not allocate.
bool IsEncodedKey(std::string_view key, size_t suffix_bytes);

// The smallest plain key whose encoding is not less than `bound`, which may be any bytes.  It
// divides the keys of transactions as `bound` divides their encodings.
std::string PlainBound(std::string_view bound);

// True for "", and for the encoding of any key but the empty one, which clients would take for the
// end of the key space.  Does not allocate.
bool IsDecodable(std::string_view boundary);

// These return a decodable key as it is.
// The next decodable key.
std::string DecodableAfter(std::string_view key);
// A decodable key so close before `key` that hardly any raw key lies between the two; "" if there
// is none.  All keys with the same DecodableAfter get the same.
std::string DecodableBefore(std::string_view key);
// What stands in for `key` as a boundary.  It is DecodableBefore unless that is "", so that the raw
// keys that begin with `key` stay on its right.
std::string RoundBoundary(std::string_view key);

// Where a split of the region [start, end) at `keys` lands; nowhere if no decodable key is near.
// `keys` are sorted and inside the region, after its start, and so is the result.
std::vector<std::string> RoundSplitKeys(std::string_view start, std::string_view end,
                                        const std::vector<std::string>& keys);

}  // namespace tikv
