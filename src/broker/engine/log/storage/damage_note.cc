#include "broker/engine/log/storage/damage_note.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/engine/log/storage/file_names.h"

namespace highwater::engine {

namespace {

constexpr std::size_t damage_note_bytes_max = std::size_t{16} << 20;

}  // namespace

io::Task<std::vector<Offset>> read_damage_note(io::FileSystem& files, std::string folder) {
  const auto content = co_await files.read_file(join_path(folder, damage_note_name), damage_note_bytes_max);
  std::vector<Offset> segments;
  for (std::string_view text = content.has_value() ? as_text(content->view()) : ""; !text.empty();) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (const auto name = parse_offset_file_name(line)) segments.push_back(name->offset);
  }
  co_return segments;
}

io::Task<io::IoStatus> write_damage_note(io::FileSystem& files, std::string folder, std::vector<Offset> segments) {
  std::string path = join_path(folder, damage_note_name);
  if (segments.empty()) {
    const auto removed = co_await files.remove(std::move(path));
    co_return !removed.has_value() && removed.error() == io::IoError::not_found ? io::IoStatus{} : removed;
  }
  std::string text;
  for (const Offset base : segments) text += offset_file_name(base, suffix::log) + "\n";
  Slice content = Slice::copy_of(as_bytes(text));
  const auto written = co_await files.replace_file(std::move(path), std::move(content));
  co_return written;
}

}  // namespace highwater::engine
