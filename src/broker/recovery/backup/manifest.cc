#include "broker/recovery/backup/manifest.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <iterator>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::node::backup {

namespace {

constexpr int manifest_version = 1;
constexpr std::size_t log_dirs_max = 4096;
constexpr std::int64_t time_ms_max = 253'402'300'799'999;  // the end of the year 9999
constexpr std::string_view linked_word = "linked";
constexpr std::string_view end_note_prefix = "highwater-end-";
constexpr std::string_view end_note_suffix = ".deleted";  // so whatever loads the log removes it

std::string checksum_line(std::string_view body) { return fmt::format("crc {}\n", crypto::crc32c(as_bytes(body))); }

// Removes the text before `separator`, and that.
std::string_view take_until(std::string_view& text, char separator) {
  const std::size_t end = std::min(text.find(separator), text.size());
  const std::string_view taken = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return taken;
}

template <class Number>
bool take_field(std::string_view& text, std::string_view key, Number& value) {
  std::string_view line = take_until(text, '\n');
  if (take_until(line, ' ') != key) return false;
  const auto number = whole_number<Number>(line);
  if (number.has_value()) value = *number;
  return number.has_value();
}

bool is_plain_name(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && !name.contains('/') && !name.contains('\0');
}

std::optional<StoredFile> parse_file_line(std::string_view line, const Layout& layout) {
  if (take_until(line, ' ') != "file") return std::nullopt;
  const auto size = whole_number<std::uint64_t>(take_until(line, ' '));
  const std::string_view crc_word = take_until(line, ' ');
  const auto crc = whole_number<std::uint32_t>(crc_word);
  const auto modified = whole_number<std::int64_t>(take_until(line, ' '));
  const auto directory = whole_number<std::size_t>(take_until(line, ' '));
  const std::size_t slash = line.find('/');
  const bool stays_inside = is_plain_name(line.substr(0, slash)) &&
                            (slash == std::string_view::npos || is_plain_name(line.substr(slash + 1)));
  if (!size || (!crc && crc_word != linked_word) || !modified || !directory || *directory >= layout.count() ||
      !stays_inside)
    return std::nullopt;
  return StoredFile{*directory, std::string(line), *size, crc, *modified};
}

}  // namespace

std::string directory_name(std::size_t number) { return fmt::format("dir-{}", number); }

std::string end_note_name(Offset end) { return fmt::format("{}{}{}", end_note_prefix, end, end_note_suffix); }

std::optional<Offset> parse_end_note_name(std::string_view name) {
  if (!name.starts_with(end_note_prefix) || !name.ends_with(end_note_suffix)) return std::nullopt;
  name.remove_prefix(end_note_prefix.size());
  name.remove_suffix(end_note_suffix.size());
  const auto end = whole_number<Offset>(name);
  if (!end || *end < 0 || *end > INT64_MAX / 2) return std::nullopt;
  return *end;
}

std::string manifest_text(const Manifest& manifest) {
  std::string text = fmt::format("version {}\nnode.id {}\ntime.ms {}\nowner {}\nlog.dirs {}\nmetadata.dir {}\n",
                                 manifest_version, manifest.node_id, manifest.time.ms, manifest.owner,
                                 manifest.layout.log_dirs, manifest.layout.metadata_dir);
  for (const StoredFile& file : manifest.files)
    fmt::format_to(std::back_inserter(text), "file {} {} {} {} {}\n", file.size,
                   file.crc.has_value() ? std::to_string(*file.crc) : std::string(linked_word), file.modified_ns,
                   file.directory, file.path);
  return text + checksum_line(text);
}

Result<Manifest> parse_manifest(std::string_view text) {
  const std::size_t last_line = text.rfind("\ncrc ");
  if (last_line == std::string_view::npos || text.substr(last_line + 1) != checksum_line(text.substr(0, last_line + 1)))
    return failure("its checksum is wrong or missing");
  text = text.substr(0, last_line + 1);
  int version = 0;
  if (!take_field(text, "version", version) || version != manifest_version)
    return failure(fmt::format("it has version {}, and this release reads version {}", version, manifest_version));
  Manifest manifest;
  Layout& layout = manifest.layout;
  const bool has_header = take_field(text, "node.id", manifest.node_id) &&
                          take_field(text, "time.ms", manifest.time.ms) && take_field(text, "owner", manifest.owner) &&
                          take_field(text, "log.dirs", layout.log_dirs) &&
                          take_field(text, "metadata.dir", layout.metadata_dir);
  if (!has_header || layout.log_dirs > log_dirs_max || layout.metadata_dir > layout.log_dirs || manifest.time.ms < 0 ||
      manifest.time.ms > time_ms_max)
    return failure("its first lines are invalid");
  while (!text.empty()) {
    auto file = parse_file_line(take_until(text, '\n'), layout);
    if (!file.has_value()) return failure(fmt::format("its entry {} is invalid", manifest.files.size() + 1));
    manifest.files.push_back(std::move(*file));
  }
  return manifest;
}

std::string describe(const Manifest& manifest) {
  const std::time_t seconds = manifest.time.ms / 1'000;
  return fmt::format("the backup of node {} from {:%F %T} UTC", manifest.node_id, fmt::gmtime(seconds));
}

}  // namespace highwater::node::backup
