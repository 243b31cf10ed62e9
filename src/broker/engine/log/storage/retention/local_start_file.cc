#include "broker/engine/log/storage/retention/local_start_file.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

using records::load_be;
using records::store_be;

namespace {

constexpr std::size_t local_start_checksum_at = 2;
constexpr std::size_t local_start_offsets_at = 6;
constexpr std::size_t local_start_epochs_at = 22;
constexpr std::size_t epoch_entry_bytes = 12;

}  // namespace

Slice encode_local_start(const LocalStart& content) {
  std::vector<std::uint8_t> bytes(local_start_epochs_at + content.epochs.entries().size() * epoch_entry_bytes);
  store_be(bytes.data() + local_start_offsets_at, content.log_start);
  store_be(bytes.data() + local_start_offsets_at + 8, content.local_start);
  std::uint8_t* out = bytes.data() + local_start_epochs_at;
  for (const log::EpochEntry& entry : content.epochs.entries()) {
    store_be(out, entry.epoch);
    store_be(out + 4, entry.start_offset);
    out += epoch_entry_bytes;
  }
  store_be(bytes.data() + local_start_checksum_at, crypto::crc32c(ByteView(bytes).subspan(local_start_offsets_at)));
  return Slice::copy_of(bytes);
}

std::optional<LocalStart> decode_local_start(ByteView file) {
  if (file.size() < local_start_epochs_at || (file.size() - local_start_epochs_at) % epoch_entry_bytes != 0)
    return std::nullopt;
  const auto checksum = load_be<std::uint32_t>(file.data() + local_start_checksum_at);
  if (load_be<std::int16_t>(file.data()) != 0 || checksum != crypto::crc32c(file.subspan(local_start_offsets_at)))
    return std::nullopt;
  LocalStart content{load_be<std::int64_t>(file.data() + local_start_offsets_at),
                     load_be<std::int64_t>(file.data() + local_start_offsets_at + 8)};
  if (content.log_start < 0 || content.local_start < content.log_start) return std::nullopt;
  for (std::size_t at = local_start_epochs_at; at < file.size(); at += epoch_entry_bytes) {
    const log::EpochEntry entry{load_be<std::int32_t>(file.data() + at), load_be<std::int64_t>(file.data() + at + 4)};
    if (entry.epoch < 0 || entry.start_offset < 0) return std::nullopt;
    content.epochs.assign(entry.epoch, entry.start_offset);
  }
  return content;
}

io::NewFile local_start_file(LogState& state) {
  state.has_local_start_file = true;
  LocalStart content{state.start(), state.local_start(), state.admission.epochs()};
  content.epochs.truncate_from_end(content.local_start);
  return {join_path(state.directory, local_start_name), encode_local_start(content)};
}

// Calls on one path keep their order, so the newest content wins.
io::Task<io::IoStatus> save_local_start(LogState& state) {
  io::NewFile next = local_start_file(state);
  const auto saved =
      co_await state.shared.files.file_system().replace_file(std::move(next.path), std::move(next.content));
  co_return saved;
}

io::Task<io::IoStatus> remove_local_start_file(LogState& state) {
  if (!state.has_local_start_file) co_return io::IoStatus{};
  auto done = co_await state.shared.files.file_system().remove(join_path(state.directory, local_start_name));
  if (done.has_value()) done = co_await state.shared.files.sync_directory(state.directory);
  co_return done.has_value() || done.error() != io::IoError::not_found ? done : io::IoStatus{};
}

io::Task<void> record_local_start(LogState& state) {
  if (state.ready()) (void)co_await save_local_start(state);
}

}  // namespace highwater::engine
