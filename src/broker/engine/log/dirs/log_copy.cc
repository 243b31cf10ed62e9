#include "broker/engine/log/dirs/log_copy.h"

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

using io::IoStatus;

bool should_copy(const io::DirectoryEntry& file) {
  // They are evidence, despite their names: without them, gaps would count as damage, and losses would not.
  if (file.name == extents_name || file.name == local_start_name) return !file.is_directory;
  return !file.is_directory && !file.name.ends_with(suffix::deleted) && !file.name.ends_with(".tmp");
}

io::Task<IoStatus> create_future_folder(io::FileSystem& files, std::string path, Uuid topic_id) {
  auto made = co_await files.make_directories(path);
  if (!made.has_value()) co_return made;
  std::string file = join_path(path, partition_metadata_name);
  Slice text = Slice::copy_of(as_bytes(partition_metadata_text(topic_id)));
  made = co_await files.replace_file(std::move(file), std::move(text));
  co_return made;
}

namespace {

// More at a time would keep the syncs of others waiting.
constexpr std::size_t copy_bytes = std::size_t{256} << 10;
constexpr std::uint64_t copy_sync_bytes = std::uint64_t{1} << 20;

}  // namespace

io::Task<IoStatus> copy_file(io::FileSystem& files, std::string from, std::string to, std::uint64_t& bytes,
                             CopyPacer pacer) {
  auto source = co_await files.open(std::move(from), io::OpenMode::read);
  if (!source.has_value()) co_return std::unexpected(source.error());
  auto target = co_await files.open(std::move(to), io::OpenMode::create_truncate);
  if (!target.has_value()) co_return std::unexpected(target.error());
  for (bytes = 0;;) {
    auto piece = co_await (*source)->read(bytes, copy_bytes);
    if (!piece.has_value()) co_return std::unexpected(piece.error());
    if (piece->empty()) break;
    const std::size_t size = piece->size();
    auto admitted = co_await pacer(size);
    if (!admitted.has_value()) co_return admitted;
    std::vector<Slice> slices;
    slices.push_back(std::move(*piece));
    auto written = co_await (*target)->write(bytes, std::move(slices));
    if (!written.has_value()) co_return written;
    bytes += size;
    if (bytes % copy_sync_bytes != 0) continue;
    auto synced = co_await (*target)->sync(io::SyncKind::data_in_background);
    if (!synced.has_value()) co_return synced;
  }
  if (HW_PLANTED("moved_before_durable")) co_return IoStatus{};
  auto synced = co_await (*target)->sync(io::SyncKind::data_and_metadata);
  co_return synced;
}

io::Task<IoStatus> copy_rest(io::FileSystem& files, std::string from, const LogStore& closed, FutureLog& future,
                             CopyPacer pacer) {
  auto listed = co_await files.list(from);
  if (!listed.has_value()) co_return std::unexpected(listed.error());
  std::map<std::string, std::uint64_t> gone = std::exchange(future.copied, {});
  std::set<Offset> whole;
  for (const auto& [file, bytes] : gone) {
    const auto name = parse_offset_file_name(file);
    if (name->suffix == suffix::log && closed.segments().bytes_of(name->offset) == bytes) whole.insert(name->offset);
  }
  for (const io::DirectoryEntry& file : *listed) {
    const bool is_there = gone.erase(file.name) != 0 && whole.contains(parse_offset_file_name(file.name)->offset);
    if (!should_copy(file) || is_there) continue;
    std::uint64_t bytes = 0;
    auto done = co_await copy_file(files, join_path(from, file.name), join_path(future.path, file.name), bytes, pacer);
    if (!done.has_value()) co_return done;
  }
  for (const auto& [name, bytes] : gone) {
    auto removed = co_await files.remove(join_path(future.path, name));
    if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return removed;
  }
  auto synced = co_await files.sync_directory(future.path);
  co_return synced;
}

}  // namespace highwater::engine
