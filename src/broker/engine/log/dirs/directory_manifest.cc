#include "broker/engine/log/dirs/directory_manifest.h"

#include <fmt/format.h>

#include <iterator>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::engine {

namespace {

constexpr std::string_view closed_key = "closed";
constexpr std::string_view unopened_key = "unopened";
constexpr std::string_view clock_key = "clock";
constexpr std::string_view damaged_key = "damaged";
constexpr std::string_view removed_key = "removed";
constexpr std::string_view every_folder = "*";

std::string_view key_of(OffsetCopy copy) { return copy == OffsetCopy::log_starts ? "start" : "compacted"; }

std::string_view take_word(std::string_view& line) {
  const std::size_t blank = line.find(' ');
  const std::string_view word = line.substr(0, blank);
  line.remove_prefix(blank == std::string_view::npos ? line.size() : blank + 1);
  return word;
}

void read_offset_line(std::string_view line, std::optional<OffsetsByName>& offsets) {
  const std::string_view folder = take_word(line);
  if (folder == every_folder) offsets.emplace();
  auto name = parse_partition_directory(folder);
  if (!offsets.has_value() || !name.has_value()) return;
  std::pair key(std::move(name->topic), name->index);
  if (const auto offset = whole_number<Offset>(line)) {
    offsets->insert_or_assign(offsets->end(), std::move(key), *offset);
  } else {
    offsets->erase(key);
  }
}

void read_closed_line(std::string_view line, ClosedLogs& closed) {
  const std::string_view folder = take_word(line);
  const auto last_segment = whole_number<Offset>(take_word(line));
  const auto last_segment_bytes = whole_number<std::uint64_t>(take_word(line));
  const auto bytes = whole_number<std::uint64_t>(take_word(line));
  const auto stable_end = whole_number<Offset>(take_word(line));
  if (last_segment.value_or(-1) >= 0 && last_segment_bytes.has_value() && bytes.has_value() && stable_end.has_value())
    closed.insert_or_assign(std::string(folder), ClosedLog{*last_segment, *last_segment_bytes, *bytes, *stable_end});
}

void read_damaged_line(std::string_view line, DamagedSegments& damaged) {
  auto name = parse_partition_directory(take_word(line));
  if (!name.has_value()) return;
  const std::pair key(std::move(name->topic), name->index);
  damaged.erase(key);
  while (const auto base = whole_number<Offset>(take_word(line))) damaged[key].push_back(*base);
}

// Every line of `block` is complete.
void read_block(std::string_view block, DirectoryManifest& manifest) {
  while (!block.empty()) {
    std::string_view line = block.substr(0, block.find('\n'));
    block.remove_prefix(line.size() + 1);
    const std::string_view key = take_word(line);
    if (key == closed_key) read_closed_line(line, manifest.closed);
    if (key == damaged_key) read_damaged_line(line, manifest.damaged);
    if (key == removed_key) read_damaged_line(line.substr(line.find(' ') + 1), manifest.damaged);
    if (key == unopened_key) manifest.unopened.emplace(line);
    if (key == key_of(OffsetCopy::log_starts)) read_offset_line(line, manifest.copies.log_starts);
    if (key == key_of(OffsetCopy::compacted)) read_offset_line(line, manifest.copies.compacted);
  }
}

}  // namespace

DirectoryManifest parse_directory_manifest(std::string_view text) {
  DirectoryManifest manifest{.replicas = parse_replica_list(text)};
  if (manifest.replicas.stop.has_value()) manifest.closed.reserve(manifest.replicas.topic_ids.size());
  std::size_t block = 0;
  for (std::size_t at = 0, end = text.find('\n'); end != std::string_view::npos; end = text.find('\n', at)) {
    const std::string_view lines = text.substr(block, at - block);
    const std::string_view line = text.substr(at, end + 1 - at);
    at = end + 1;
    if (!line.starts_with(block_checksum_prefix)) continue;
    if (line != block_checksum_line(lines)) return {.replicas = std::move(manifest.replicas)};
    read_block(lines, manifest);
    block = at;
  }
  return manifest;
}

std::string directory_manifest_text(const ReplicaList& replicas, const OffsetCopies& copies, std::string_view clock,
                                    const DamagedSegments& damaged) {
  std::string text = replica_list_text(replicas);
  if (!clock.empty()) text += clock_line(clock);
  for (const TopicPartition& partition : replicas.journaled) text += journaled_replica_line(partition);
  if (copies.log_starts.has_value()) text += copy_lines(OffsetCopy::log_starts, *copies.log_starts);
  if (copies.compacted.has_value()) text += copy_lines(OffsetCopy::compacted, *copies.compacted);
  for (const auto& [name, segments] : damaged)
    if (!segments.empty() && replicas.find(name.first, name.second).has_value())
      text += damaged_line(name.first, name.second, segments);
  text += block_checksum_line(text);
  return text;
}

// The first line of a manifest is the broker's epoch, so a line break precedes the others.
std::string clock_of_manifest(std::string_view text) {
  constexpr std::size_t none = std::string_view::npos;
  const std::string clock_start = fmt::format("\n{} ", clock_key);
  const std::string checksum_start = fmt::format("\n{}", block_checksum_prefix);
  for (std::size_t at = text.rfind(clock_start); at != none; at = text.rfind(clock_start)) {
    const std::size_t before = text.substr(0, at).rfind(checksum_start);
    const std::size_t begin = before == none ? 0 : text.find('\n', before + 1) + 1;
    const std::size_t end = text.find(checksum_start, at);
    if (end != none && text.substr(end + 1).starts_with(block_checksum_line(text.substr(begin, end + 1 - begin)))) {
      const std::string_view rest = text.substr(at + clock_start.size());
      return std::string(rest.substr(0, rest.find('\n')));
    }
    text = text.substr(0, begin);
  }
  return "";
}

std::string clock_line(std::string_view clock) { return fmt::format("{} {}\n", clock_key, clock); }

std::string copy_lines(OffsetCopy copy, const OffsetsByName& offsets) {
  return fmt::format("{} {}\n{}", key_of(copy), every_folder, change_lines(copy, {}, offsets));
}

std::string change_lines(OffsetCopy copy, const OffsetsByName& before, const OffsetsByName& after) {
  std::string lines;
  const auto out = std::back_inserter(lines);
  auto old = before.begin();
  const auto remove_old = [&] { fmt::format_to(out, "{} {}-{}\n", key_of(copy), old->first.first, old->first.second); };
  for (const auto& [name, offset] : after) {
    for (; old != before.end() && old->first < name; ++old) remove_old();
    const bool is_known = old != before.end() && old->first == name;
    if (!is_known || old->second != offset)
      fmt::format_to(out, "{} {}-{} {}\n", key_of(copy), name.first, name.second, offset);
    if (is_known) ++old;
  }
  for (; old != before.end(); ++old) remove_old();
  return lines;
}

void add_closed_line(std::string& lines, std::string_view topic, std::int32_t index, const ClosedLog& log) {
  fmt::format_to(std::back_inserter(lines), "{} {}-{} {} {} {} {}\n", closed_key, topic, index, log.last_segment,
                 log.last_segment_bytes, log.bytes, log.stable_end);
}

std::string damaged_line(std::string_view topic, std::int32_t index, const std::vector<Offset>& segments) {
  std::string line = fmt::format("{} {}-{}", damaged_key, topic, index);
  for (const Offset base : segments) fmt::format_to(std::back_inserter(line), " {}", base);
  return line + "\n";
}

std::string unopened_line(std::string_view topic, std::int32_t index) {
  return fmt::format("{} {}-{}\n", unopened_key, topic, index);
}

}  // namespace highwater::engine
