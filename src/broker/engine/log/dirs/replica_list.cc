#include "broker/engine/log/dirs/replica_list.h"

#include <fmt/format.h>

#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

namespace {

constexpr std::string_view epoch_key = "broker.epoch";
constexpr std::string_view removed_prefix = "removed ";
constexpr std::string_view journaled_key = "journaled";
constexpr std::string_view stop_key = "stopped";
constexpr std::string_view resume_key = "resume";
constexpr std::string_view restored_suffix = " restored";

std::optional<TopicPartition> parse_partition_id(std::string_view text) {
  const auto name = parse_partition_directory(text);
  const auto id = name.has_value() ? Uuid::from_text(name->topic) : std::nullopt;
  return id.has_value() ? std::optional(TopicPartition{*id, name->index}) : std::nullopt;
}

void read_resume_line(std::string_view value, ResumeNotes& notes) {
  const bool is_restored = value.ends_with(restored_suffix);
  if (is_restored) value.remove_suffix(restored_suffix.size());
  const std::size_t blank = value.find(' ');
  const auto partition = parse_partition_id(value.substr(0, blank));
  if (!partition.has_value()) return;
  if (blank == std::string_view::npos) {
    notes.erase(*partition);
  } else {
    notes[*partition] = {whole_number<Offset>(value.substr(blank + 1)).value_or(0), is_restored};
  }
}

std::optional<FinalCheckpoints> parse_stop(std::string_view value) {
  const std::size_t blank = value.find(' ');
  if (blank == std::string_view::npos) return std::nullopt;
  const auto recovery_points = whole_number<std::uint32_t>(value.substr(0, blank));
  const auto high_watermarks = whole_number<std::uint32_t>(value.substr(blank + 1));
  if (!recovery_points.has_value() || !high_watermarks.has_value()) return std::nullopt;
  return FinalCheckpoints{*recovery_points, *high_watermarks};
}

}  // namespace

std::optional<Uuid> ReplicaList::find(const std::string& topic, std::int32_t index) const {
  const auto found = topic_ids.find({topic, index});
  return found == topic_ids.end() || found->second.is_zero() ? std::nullopt : std::optional(found->second);
}

// The name stays with an id of zero, because the checkpoints keep their entry until they are written again.
void ReplicaList::remove(const std::string& topic, std::int32_t index, const Uuid& topic_id) {
  if (find(topic, index).value_or(topic_id) == topic_id) topic_ids[{topic, index}] = Uuid{};
  journaled.erase({topic_id, index});
  resume_notes.erase({topic_id, index});
}

bool is_same_topic(const Uuid& one, const Uuid& other) {
  const std::string first = one.to_text();
  const std::string second = other.to_text();
  std::size_t differences = 0;
  for (std::size_t i = 0; i < first.size(); ++i) differences += first[i] != second[i] ? 1u : 0u;
  return differences <= 1;
}

std::string replica_list_line(std::string_view topic, std::int32_t index, const Uuid& topic_id) {
  return fmt::format("{} {}\n", topic_id.to_text(), partition_directory_name(topic, index));
}

std::string removed_replica_line(std::string_view topic, std::int32_t index, const Uuid& topic_id) {
  return std::string(removed_prefix) + replica_list_line(topic, index, topic_id);
}

std::string journaled_replica_line(const TopicPartition& partition) {
  return fmt::format("{} {}\n", journaled_key, partition_directory_name(partition.topic_id.to_text(), partition.index));
}

std::string resume_line(const TopicPartition& partition, const std::optional<ResumeNote>& note) {
  const std::string name = partition_directory_name(partition.topic_id.to_text(), partition.index);
  if (!note.has_value()) return fmt::format("{} {}\n", resume_key, name);
  return fmt::format("{} {} {}{}\n", resume_key, name, note->next_offset,
                     note->is_metadata_restored ? restored_suffix : "");
}

std::string stop_line(const std::optional<FinalCheckpoints>& stop) {
  if (!stop.has_value()) return fmt::format("{} void\n", stop_key);
  return fmt::format("{} {} {}\n", stop_key, stop->recovery_points, stop->high_watermarks);
}

std::string block_checksum_line(std::string_view lines) {
  return fmt::format("{}{:08x}\n", block_checksum_prefix, crypto::crc32c(as_bytes(lines)));
}

io::Task<io::IoStatus> append_to_replica_list(io::FileSystem& files, std::string root, std::string lines) {
  lines += block_checksum_line(lines);
  auto file = co_await files.open(join_path(root, replica_list_name), io::OpenMode::create);
  if (!file.has_value()) co_return std::unexpected(file.error());
  const auto size = co_await (*file)->size();
  if (!size.has_value()) co_return std::unexpected(size.error());
  if (*size + lines.size() >= replica_list_bytes_max) co_return std::unexpected(io::IoError::no_space);
  if (*size > 0) {
    // A crash or a full disk may have left a part of a line.
    const auto last = co_await (*file)->read(*size - 1, 1);
    if (!last.has_value() || as_text(last->view()) != "\n") lines.insert(0, "\n");
  }
  std::vector<Slice> slices(1, Slice::copy_of(as_bytes(lines)));
  auto done = co_await (*file)->write(*size, std::move(slices));
  if (done.has_value()) done = co_await (*file)->sync(io::SyncKind::data);
  // A part of a block would spoil the checksum of the next.
  if (!done.has_value()) (void)co_await (*file)->truncate(*size);
  if (done.has_value() && *size == 0) done = co_await files.sync_directory(std::move(root));
  co_return done;
}

std::string replica_list_text(const ReplicaList& list) {
  std::string text = fmt::format("{} {}\n", epoch_key, list.broker_epoch.value_or(-1));
  for (const auto& [name, topic_id] : list.topic_ids)
    text += (topic_id.is_zero() ? removed_replica_line : replica_list_line)(name.first, name.second, topic_id);
  for (const auto& [partition, note] : list.resume_notes) text += resume_line(partition, note);
  return text;
}

ReplicaList parse_replica_list(std::string_view text) {
  ReplicaList list;
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end + 1);
    const bool is_removal = line.starts_with(removed_prefix);
    if (is_removal) line.remove_prefix(removed_prefix.size());
    const std::size_t blank = line.find(' ');
    if (blank == std::string_view::npos) continue;
    const std::string_view key = line.substr(0, blank);
    const std::string_view value = line.substr(blank + 1);
    if (key == epoch_key) {
      list.broker_epoch = whole_number<BrokerEpoch>(value);
      continue;
    }
    if (key == stop_key) {
      list.stop = parse_stop(value);
      continue;
    }
    if (key == resume_key) read_resume_line(value, list.resume_notes);
    if (key == journaled_key)
      if (const auto partition = parse_partition_id(value)) list.journaled.insert(*partition);
    const auto topic_id = Uuid::from_text(key);
    auto name = topic_id.has_value() ? parse_partition_directory(value) : std::nullopt;
    if (!name.has_value()) continue;
    if (is_removal) {
      list.remove(name->topic, name->index, *topic_id);
    } else {
      list.topic_ids.insert_or_assign(list.topic_ids.end(), {std::move(name->topic), name->index}, *topic_id);
    }
  }
  return list;
}

}  // namespace highwater::engine
