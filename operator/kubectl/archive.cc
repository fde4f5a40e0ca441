#include "operator/kubectl/archive.h"

#include <zlib.h>

#include "lib/base/status.h"

namespace tikv_operator::kubectl {
namespace {

constexpr size_t kTarBlock = 512, kTarNameBytes = 100;
constexpr char kTarFile = '0', kTarLongName = 'L';

// In GNU tar's format.
void AppendEntry(const std::string& name, char type, const std::string& data, absl::Time modified,
                 std::string* tar) {
  constexpr size_t kMode = 100, kUid = 108, kGid = 116, kSize = 124, kTime = 136, kChecksum = 148,
                   kType = 156, kMagic = 257;
  std::string header(kTarBlock, '\0');
  const auto put = [&](size_t at, const std::string& text) {
    header.replace(at, text.size(), text);
  };
  put(0, name.substr(0, kTarNameBytes));
  put(kMode, "0000644");
  put(kUid, "0000000");
  put(kGid, "0000000");
  put(kSize, fmt::format("{:011o}", data.size()));
  put(kTime, fmt::format("{:011o}", absl::ToUnixSeconds(modified)));
  put(kChecksum, std::string(8, ' '));
  header[kType] = type;
  put(kMagic, "ustar  ");
  unsigned sum = 0;
  for (const char c : header) sum += static_cast<unsigned char>(c);
  put(kChecksum, fmt::format("{:06o}", sum) + '\0');
  tar->append(header).append(data).append((kTarBlock - data.size() % kTarBlock) % kTarBlock, '\0');
}

absl::StatusOr<std::string> Gzip(std::string data) {
  constexpr int kGzipFraming = 16, kMemoryLevel = 8;
  z_stream stream{};
  if (deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + kGzipFraming,
                   kMemoryLevel, Z_DEFAULT_STRATEGY) != Z_OK)
    return tikv::ResourceExhausted("no memory to compress the archive");
  std::string out(deflateBound(&stream, data.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(data.data());
  stream.avail_in = static_cast<uInt>(data.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  const int result = deflate(&stream, Z_FINISH);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  if (result != Z_STREAM_END)
    return tikv::Internal("cannot compress the archive: {}", zError(result));
  return out;
}

}  // namespace

absl::StatusOr<std::string> TarGzip(const std::string& folder, const Files& files,
                                    absl::Time modified) {
  std::string tar;
  for (const auto& [path, data] : files) {
    const std::string name = fmt::format("{}/{}", folder, path);
    if (name.size() > kTarNameBytes)
      AppendEntry("././@LongLink", kTarLongName, name + '\0', modified, &tar);
    AppendEntry(name, kTarFile, data, modified, &tar);
  }
  tar.append(2 * kTarBlock, '\0');
  return Gzip(std::move(tar));
}

}  // namespace tikv_operator::kubectl
