#include "broker/engine/log/dirs/suspect_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <ranges>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"

namespace highwater::engine {

namespace {

constexpr std::string_view next_offset_key = "next.offset ";
constexpr std::string_view origin_note_prefix = "highwater-origin-";
// Without it, the name would pass for that of a partition's folder.
constexpr std::string_view origin_note_suffix = ".note";
constexpr std::string_view origin_closed_word = " closed";
constexpr std::size_t origin_note_bytes_max = 4096;

std::string origin_note_path(const std::string& root, const TopicPartition& partition) {
  const std::string name = partition_directory_name(partition.topic_id.to_text(), partition.index);
  return join_path(root, std::string(origin_note_prefix).append(name).append(origin_note_suffix));
}

}  // namespace

std::string next_offset_line(Offset next_offset) { return fmt::format("{}{}", next_offset_key, next_offset); }

Offset parse_next_offset(std::string_view text) {
  const std::size_t at = text.rfind(next_offset_key);
  if (at == std::string_view::npos || (at > 0 && text[at - 1] != '\n')) return 0;
  text.remove_prefix(at + next_offset_key.size());
  Offset next_offset = 0;
  std::from_chars(text.data(), text.data() + text.size(), next_offset);
  return std::max<Offset>(next_offset, 0);
}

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

std::optional<TopicPartition> parse_origin_note_name(std::string_view name) {
  if (!name.starts_with(origin_note_prefix) || !name.ends_with(origin_note_suffix)) return std::nullopt;
  name.remove_suffix(origin_note_suffix.size());
  const auto parsed = parse_partition_directory(name.substr(origin_note_prefix.size()));
  if (!parsed.has_value()) return std::nullopt;
  const auto topic_id = Uuid::from_text(parsed->topic);
  if (!topic_id.has_value()) return std::nullopt;
  return TopicPartition{*topic_id, parsed->index};
}

// A damaged note counts, without its content.
io::Task<io::IoResult<std::optional<OriginNote>>> read_origin_note(io::FileSystem& files, std::string root,
                                                                   TopicPartition partition) {
  const auto content = co_await files.read_file(origin_note_path(root, partition), origin_note_bytes_max);
  if (!content.has_value() && content.error() == io::IoError::not_found) co_return std::optional<OriginNote>{};
  if (!content.has_value() && content.error() == io::IoError::too_many_files)
    co_return std::unexpected(content.error());
  const std::string_view text = content.has_value() ? as_text(content->view()) : "";
  const auto directory = Uuid::from_text(text.substr(0, text.find_first_of(" \n")));
  co_return std::optional(OriginNote{directory.value_or(Uuid{}), text.contains(origin_closed_word)});
}

io::Task<io::IoStatus> write_origin_note(io::FileSystem& files, std::string root, TopicPartition partition,
                                         OriginNote note) {
  const std::string text = note.directory.to_text().append(note.looked_closed ? origin_closed_word : "") + "\n";
  Slice content = Slice::copy_of(as_bytes(text));
  auto written = co_await files.replace_file(origin_note_path(root, partition), std::move(content));
  co_return written;
}

io::Task<io::IoResult<bool>> remove_origin_note(io::FileSystem& files, std::string root, TopicPartition partition) {
  auto done = co_await files.remove(origin_note_path(root, partition));
  if (!done.has_value() && done.error() == io::IoError::not_found) co_return false;
  if (done.has_value()) done = co_await files.sync_directory(std::move(root));
  if (!done.has_value()) co_return std::unexpected(done.error());
  co_return true;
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
