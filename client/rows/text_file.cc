#include "client/rows/text_file.h"

#include <google/protobuf/stubs/common.h>

#include <algorithm>
#include <cerrno>

#include "lib/base/status.h"

namespace tikv::client {

bool IsUtf8(std::string_view text) {
  return google::protobuf::internal::IsStructurallyValidUTF8(text.data(),
                                                             static_cast<int>(text.size()));
}

TextFile::~TextFile() {
  if (converter_ != nullptr) iconv_close(converter_);
}

absl::StatusOr<std::string_view> TextFile::NextLine() {
  ++line_;
  refused_line_ = {};
  std::string_view line;
  size_t size = 0;
  for (;;) {
    line = std::string_view(text_).substr(next_);
    while (size < line.size() && line[size] != '\n' && line[size] != '\r') ++size;
    // A CR at the end may be half of a CRLF.
    if (ended_ || size + 1 < line.size() || line.substr(size) == "\n") break;
    if (size > kMaxLineBytes)
      return InvalidArgument("the line is longer than {} MiB", kMaxLineBytes >> 20);
    RETURN_IF_ERROR(ReadMore());
  }
  line = line.substr(0, size + (line.substr(size, 2) == "\r\n" ? 2 : 1));
  next_ += line.size();
  if (!line.empty()) ++passed_;
  if (line_ == 1 && line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
  if (IsUtf8(line) && line.find('\0') == line.npos) return line;
  refused_line_ = line;
  return WrongEncoding();
}

absl::Status TextFile::ReadMore() {
  constexpr size_t kChunkBytes = 256 << 10;
  text_.erase(0, std::exchange(next_, 0));
  const size_t kept = undecoded_.size();
  undecoded_.resize(kept + kChunkBytes);
  undecoded_.resize(kept + std::fread(undecoded_.data() + kept, 1, kChunkBytes, file_));
  if (std::ferror(file_) != 0) return ErrnoStatus(errno, "cannot read");
  if (!std::exchange(begun_, true)) RETURN_IF_ERROR(ChooseEncoding());
  ended_ = undecoded_.empty();
  if (converter_ != nullptr && !ended_) return Convert();
  text_ += undecoded_;
  undecoded_.clear();
  return absl::OkStatus();
}

absl::Status TextFile::ChooseEncoding() {
  if (undecoded_.starts_with("\x1F\x8B"))
    return InvalidArgument("the file is compressed; pipe it through gunzip");
  if (undecoded_.starts_with("PK\3\4"))
    return InvalidArgument("the file is a workbook or a ZIP archive; save it as CSV");
  if (encoding_.empty() &&
      (undecoded_.starts_with("\xFF\xFE") || undecoded_.starts_with("\xFE\xFF")))
    encoding_ = "UTF-16";
  if (encoding_.empty()) return absl::OkStatus();
  iconv_t opened = iconv_open("UTF-8", encoding_.c_str());
  if (reinterpret_cast<intptr_t>(opened) == -1)
    return InvalidArgument("there is no encoding {}; `iconv -l` lists them", encoding_);
  converter_ = opened;
  return absl::OkStatus();
}

// A fault is reported only once the lines before it have been taken.
absl::Status TextFile::Convert() {
  size_t unread = undecoded_.size(), room = 4 * unread;
  text_.resize(text_.size() + room);
  char* in = undecoded_.data();
  char* out = text_.data() + text_.size() - room;
  iconv(converter_, &in, &unread, &out, &room);
  text_.resize(text_.size() - room);
  if (unread == undecoded_.size()) return WrongEncoding();
  undecoded_.erase(0, undecoded_.size() - unread);
  return absl::OkStatus();
}

absl::Status TextFile::WrongEncoding() const {
  return InvalidArgument(
      "this is not {} text; name the file's encoding, such as --encoding windows-1252 or "
      "--encoding utf-16le",
      encoding_.empty() ? "UTF-8" : encoding_);
}

}  // namespace tikv::client
