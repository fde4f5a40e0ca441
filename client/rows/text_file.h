// TextFile: the lines of a file, in whatever encoding it was saved.
#pragma once

#include <absl/status/statusor.h>
#include <iconv.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace tikv::client {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

bool IsUtf8(std::string_view text);

// Reads in bounded memory, also from a pipe.  Not thread-safe.
class TextFile {
 public:
  static constexpr size_t kMaxLineBytes = 96 << 20;  // Room for the largest value, escaped.

  // `encoding` is a name that iconv knows.  Without one, it is UTF-8, or UTF-16 after a byte order
  // mark.  `file` must outlive this object.
  TextFile(std::FILE* file, std::string encoding) : file_(file), encoding_(std::move(encoding)) {}
  ~TextFile();
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;

  // The next line in UTF-8 with its LF, CRLF or CR, valid until the next call.  Empty at the end.
  absl::StatusOr<std::string_view> NextLine();
  // Of the line that was last asked for, from 1.
  uint64_t line() const { return line_; }
  // The bytes of that line, if NextLine has refused them as no text, and else nothing.
  std::string_view refused_line() const { return refused_line_; }
  // Whether that line was read to its end, even if it was no text, and comes before `line`.
  bool IsBefore(uint64_t line) const { return passed_ == line_ && line_ < line; }

 private:
  absl::Status ReadMore();
  absl::Status ChooseEncoding();
  absl::Status Convert();
  absl::Status WrongEncoding() const;

  std::FILE* const file_;
  std::string encoding_;
  iconv_t converter_ = nullptr;  // Null for UTF-8.
  bool begun_ = false;
  bool ended_ = false;
  std::string undecoded_;
  std::string text_;
  std::string_view refused_line_;
  size_t next_ = 0;  // In `text_`.
  uint64_t line_ = 0;
  uint64_t passed_ = 0;  // Lines that were read to their ends.
};

}  // namespace tikv::client
