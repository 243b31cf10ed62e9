#include "cli/debug/archive.h"

#include <fmt/format.h>

#include <string_view>

#include "common/foundation/base/check.h"
#include "common/foundation/compress/compressor.h"

namespace highwater::tools {
namespace {

constexpr std::size_t tar_block_bytes = 512;

std::string tar_header(const std::string& folder, const std::string& path, std::size_t bytes, WallTime modified) {
  enum Field : std::uint16_t {
    name = 0,
    mode = 100,
    owner = 108,
    group = 116,
    size = 124,
    time = 136,
    checksum = 148,
    type = 156,
    magic = 257,
    version = 263,
    prefix = 345
  };
  HW_CHECK(path.size() < mode && folder.size() < mode);
  std::string header(tar_block_bytes, '\0');
  const auto put = [&](Field field, std::string_view text) { header.replace(field, text.size(), text); };
  put(prefix, folder);
  put(name, path);
  put(mode, "0000600");
  put(owner, "0000000");
  put(group, "0000000");
  put(size, fmt::format("{:011o}", bytes));
  put(time, fmt::format("{:011o}", modified.ms / 1000));
  put(type, "0");
  put(magic, "ustar");
  put(version, "00");
  put(checksum, "        ");
  unsigned sum = 0;
  for (const char byte : header) sum += static_cast<unsigned char>(byte);
  put(checksum, fmt::format("{:06o}{}", sum, '\0'));
  return header;
}

}  // namespace

std::vector<std::uint8_t> tar_gz_of(const std::string& folder, const std::map<std::string, std::string>& files,
                                    WallTime modified) {
  std::vector<std::uint8_t> archive;
  const auto gzip = compress::make_compressor(compress::Codec::gzip, {}, archive);
  const std::string end_blocks(2 * tar_block_bytes, '\0');
  for (const auto& [path, content] : files) {
    std::string entry = tar_header(folder, path, content.size(), modified) + content;
    entry.resize((entry.size() + tar_block_bytes - 1) / tar_block_bytes * tar_block_bytes);
    gzip->write(as_bytes(entry));
  }
  gzip->write(as_bytes(end_blocks));
  gzip->finish();
  return archive;
}

}  // namespace highwater::tools
