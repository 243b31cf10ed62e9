#include "broker/engine/quorum/metadata_log/damage_check.h"

#include <fmt/core.h>

#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/protocol/records/batch_check.h"

namespace highwater::engine {

namespace {

constexpr std::size_t window_bytes = std::size_t{512} << 10;
constexpr std::size_t window_bytes_max = std::size_t{16} << 20;  // Kafka's batches have at most 8 MiB
constexpr int read_attempts = 5;

const char* damage_of(const records::RawBatch& raw, const raft::LogEnd& end) {
  if (!raw.has_header()) return "its magic byte is not 2";
  const records::BatchView batch = raw.view();
  if (!has_valid_checksum(raw)) return "wrong checksum";
  if (batch.base_offset() < 0 || batch.base_offset() > end.offset || batch.last_offset() < end.offset)
    return "its offset is wrong";
  // Every epoch begins with a control batch.
  const bool may_begin_epoch = end.offset == 0 || (batch.is_control() && batch.leader_epoch() > end.epoch);
  return batch.leader_epoch() == end.epoch || may_begin_epoch ? nullptr : "its epoch is wrong";
}

io::Task<io::IoResult<Slice>> read_with_retries(io::File& file, std::uint64_t position, std::size_t length) {
  auto bytes = co_await file.read(position, length);
  for (int left = read_attempts - 1; left > 0 && !bytes.has_value(); --left)
    bytes = co_await file.read(position, length);
  co_return bytes;
}

}  // namespace

Result<void> check_batches(ByteView batches, raft::LogEnd& end) {
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    if (const char* why = damage_of(*batch, end))
      return failure(fmt::format("the batch at offset {} is damaged ({})", end.offset, why));
    end = {batch->view().last_offset() + 1, batch->view().leader_epoch()};
  }
  if (scanner.end() == records::ScanEnd::clean) return {};
  return failure(fmt::format("the batch at offset {} is incomplete", end.offset));
}

io::Task<Result<void>> check_snapshot(io::FileSystem& files, std::string path, SnapshotId id) {
  auto file = co_await files.open(std::move(path), io::OpenMode::read);
  if (!file.has_value()) co_return failure(io::io_error_text(file.error()));
  raft::LogEnd end{0, id.epoch};
  bool has_footer = false;
  std::uint64_t position = 0;
  for (std::size_t window = window_bytes;;) {
    auto bytes = co_await read_with_retries(**file, position, window);
    if (!bytes.has_value()) co_return failure(io::io_error_text(bytes.error()));
    if (bytes->empty()) break;
    records::BatchScanner scanner(bytes->view());
    while (const auto batch = scanner.next())
      has_footer = position + batch->position > 0 && batch->has_header() && batch->view().is_control();
    auto sound = check_batches(bytes->view().first(scanner.position()), end);
    if (!sound.has_value()) co_return sound;
    position += scanner.position();
    if (scanner.position() > 0) continue;
    if (bytes->size() < window || window >= window_bytes_max)
      co_return failure(fmt::format("it has no batch at byte {}", position));
    window *= 2;
  }
  if (!has_footer) co_return failure("it has no footer");
  co_return Result<void>{};
}

io::Task<std::optional<std::string>> find_unreadable_file(io::FileSystem& files, std::string directory) {
  auto entries = co_await files.list(directory);
  if (!entries.has_value()) co_return std::nullopt;
  for (const io::DirectoryEntry& entry : *entries) {
    if (entry.is_directory) continue;
    const std::string path = join_path(directory, entry.name);
    auto file = co_await files.open(path, io::OpenMode::read);
    for (std::uint64_t position = 0; file.has_value(); position += window_bytes) {
      auto bytes = co_await read_with_retries(**file, position, window_bytes);
      if (!bytes.has_value() && bytes.error() == io::IoError::media)
        co_return fmt::format("{} cannot be read from byte {} on ({})", path, position,
                              io::io_error_text(bytes.error()));
      if (!bytes.has_value() || bytes->size() < window_bytes) break;
    }
  }
  co_return std::nullopt;
}

}  // namespace highwater::engine
