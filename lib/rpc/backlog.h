// How long what is read from a socket had waited there.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace tikv::rpc {

// What lies in a socket when it is looked at will have waited since then when it is read at last.
class Backlog {
 public:
  // `bytes` have been read at `now_ns`, `unread` are left.
  void OnRead(size_t bytes, size_t unread, int64_t now_ns) {
    if (unread == 0 || (seen_ns_ == 0 && bytes + unread <= kLeastBytes)) {
      *this = {};
    } else if (seen_ns_ == 0 || bytes >= ahead_) {
      longest_ns_ = LongestNs(now_ns);
      seen_ns_ = now_ns;
      ahead_ = unread;
    } else {
      ahead_ -= bytes;
    }
  }

  // The longest wait since the socket was last empty; 0 when it is.  Until then the peer may have
  // more to send than the socket holds, and that waits as well.
  int64_t LongestNs(int64_t now_ns) const {
    return seen_ns_ == 0 ? 0 : std::max(longest_ns_, now_ns - seen_ns_);
  }

 private:
  // Less is no backlog: it takes several reads only because TLS returns one record at a time.
  static constexpr size_t kLeastBytes = 1 << 10;

  int64_t seen_ns_ = 0;  // When the bytes `ahead_` were there.  0: there were none.
  size_t ahead_ = 0;     // Of these, what is still to be read.
  int64_t longest_ns_ = 0;
};

}  // namespace tikv::rpc
