#include "broker/engine/log/storage/segments/segment_source.h"

#include <algorithm>

namespace highwater::engine {

namespace {

constexpr std::uint64_t block_bytes = 4096;
// A failing read may take seconds. After this many, the rest of a read counts as unreadable.
constexpr std::size_t failed_blocks_max = 64;

}  // namespace

io::Task<io::IoResult<PartlyRead>> read_around_errors(io::File& file, std::uint64_t position, std::size_t length) {
  auto whole = co_await file.read(position, length);
  if (whole.has_value()) co_return PartlyRead{std::move(*whole)};
  if (whole.error() != io::IoError::media) co_return std::unexpected(whole.error());
  PartlyRead result{Slice::allocate(length)};
  std::size_t done = 0;
  for (std::size_t failed = 0; done < length;) {
    const std::uint64_t at = position + done;
    const std::size_t wanted = std::min<std::size_t>(length - done, block_bytes - at % block_bytes);
    io::IoResult<Slice> block = std::unexpected(io::IoError::media);
    if (failed < failed_blocks_max) block = co_await file.read(at, wanted);
    std::uint8_t* out = result.bytes.writable().data() + done;
    if (block.has_value()) {
      std::ranges::copy(block->view(), out);
      done += block->size();
      if (block->size() < wanted) break;
      continue;
    }
    if (block.error() != io::IoError::media) co_return std::unexpected(block.error());
    // Negative as an offset, length or magic, and unlike the constant bytes that a value may consist of.
    for (std::size_t i = 0; i < wanted; ++i) out[i] = static_cast<std::uint8_t>(0x80 | ((at + i) * 37 % 127));
    if (failed++ == 0) result.first_unreadable = at;
    done += wanted;
  }
  result.bytes = result.bytes.part(0, done);
  co_return result;
}

io::Task<io::IoResult<std::uint64_t>> size_of(PooledFile& file, io::OpenMode mode) {
  HW_CO_ASSIGN(const auto use, co_await file.use(mode));
  co_return co_await use->size();
}

io::Task<io::IoResult<PartlyRead>> FileSource::read(std::uint64_t position, std::size_t length) {
  HW_CO_ASSIGN(const auto file, co_await file_.use());
  file_.note_disk_read();
  if (reader_ == Reader::checker) co_return co_await read_around_errors(*file, position, length);
  auto reading = reader_ == Reader::worker ? file->read_for_worker(position, length) : file->read(position, length);
  HW_CO_ASSIGN(Slice bytes, co_await std::move(reading));
  co_return PartlyRead{std::move(bytes)};
}

io::Task<io::IoResult<PartlyRead>> BlockingSource::read(std::uint64_t position, std::size_t length) {
  Slice buffer = Slice::allocate(length);
  const Result<ByteView> filled = bytes_.read(position, buffer.writable());
  if (filled.has_value()) co_return PartlyRead{buffer.part(0, filled->size())};
  failure_ = filled.error();
  co_return std::unexpected(io::IoError::other);
}

io::Task<io::IoResult<PartlyRead>> PlannedSource::read(std::uint64_t position, std::size_t length) {
  std::vector<std::uint8_t> bytes;
  for (const SegmentPart& part : parts_) {
    const std::uint64_t skipped = std::min(position, part.copied_bytes());
    const std::size_t count = std::min<std::uint64_t>(length - bytes.size(), part.copied_bytes() - skipped);
    position -= skipped;
    if (count == 0) continue;
    bytes.resize(bytes.size() + count);  // what the file lacks stays zero
    const auto file = co_await files_.open(part.path, io::OpenMode::read);
    if (!file.has_value()) continue;
    HW_CO_ASSIGN(const PartlyRead found, co_await read_around_errors(**file, part.begin + skipped, count));
    std::ranges::copy(found.bytes.view(), MutableBytes(bytes).last(count).begin());
  }
  co_return PartlyRead{Slice::copy_of(bytes)};
}

}  // namespace highwater::engine
