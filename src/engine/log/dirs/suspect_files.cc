#include "engine/log/dirs/suspect_files.h"

#include <ranges>
#include <utility>

#include "engine/log/storage/file_names.h"

namespace highwater::engine {

io::NewFile suspect_marker(const std::string& folder, const std::string& reason) {
  return {join_path(folder, suspect_marker_name), Slice::copy_of(as_bytes(reason + "\n"))};
}

io::Task<io::IoStatus> write_suspect_marker(io::FileSystem& files, std::string folder, std::string reason) {
  io::NewFile marker = suspect_marker(folder, reason);
  auto written = co_await files.replace_file(std::move(marker.path), std::move(marker.content));
  co_return written;
}

io::Task<io::IoStatus> remove_suspect_marker(io::FileSystem& files, std::string folder) {
  std::string path = join_path(folder, suspect_marker_name);
  auto removed = co_await files.remove(std::move(path));
  if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return removed;
  auto synced = co_await files.sync_directory(std::move(folder));
  co_return synced;
}

// The newest first, so that a crash leaves no gap.
io::Task<io::IoStatus> set_segments_aside(io::Reactor& reactor, DiscardedSegments segments) {
  io::FileSystem& files = reactor.files();
  const std::string root = segments.folder.substr(0, segments.folder.rfind('/'));
  auto listed = co_await files.list(segments.folder);
  if (!listed.has_value()) co_return std::unexpected(listed.error());
  for (const io::DirectoryEntry& entry : std::views::reverse(*listed)) {
    const auto name = parse_offset_file_name(entry.name);
    if (!name.has_value() || name->suffix != suffix::log || name->offset < segments.from) continue;
    std::string from = join_path(segments.folder, entry.name);
    std::string to =
        join_path(root, set_aside_file_name(segments.topic, segments.index, name->offset, reactor.wall_now().ms));
    auto renamed = co_await files.rename(std::move(from), std::move(to));
    if (!renamed.has_value()) co_return renamed;
  }
  auto synced = co_await files.sync_directory(root);
  if (!synced.has_value()) co_return synced;
  std::string empty = join_path(segments.folder, offset_file_name(segments.from, suffix::log));
  auto created = co_await files.replace_file(std::move(empty), Slice());
  co_return created;
}

}  // namespace highwater::engine
