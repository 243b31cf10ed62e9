#include "broker/recovery/backup/root_files.h"

#include <algorithm>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::node::backup {

namespace {

bool has_checksum(std::string_view checkpoint) {
  return checkpoint == engine::protected_starts_name || checkpoint == engine::protected_compacted_name;
}

}  // namespace

// A start ignores a checkpoint that cannot be parsed.
Result<void> RootFiles::read_checkpoint(std::string_view name) {
  checkpoints_.erase(name);
  // A backup has these copies in files of their own, which every release reads.
  if (has_checksum(name)) {
    HW_ASSIGN(const auto manifest, host_.read_file(engine::join_path(source_, engine::replica_list_name)));
    engine::OffsetCopies copies = engine::parse_directory_manifest(manifest.value_or("")).copies;
    if (auto& copy = name == engine::protected_starts_name ? copies.log_starts : copies.compacted; copy.has_value()) {
      checkpoints_[name] = std::move(*copy);
      return {};
    }
  }
  HW_ASSIGN(const auto text, host_.read_file(engine::join_path(source_, name)));
  if (!text.has_value()) return {};
  auto offsets =
      has_checksum(name) ? engine::parse_protected_checkpoint(*text) : engine::parse_offset_checkpoint(*text);
  if (offsets.has_value()) checkpoints_[name] = std::move(*offsets);
  return {};
}

Result<void> RootFiles::read_before_logs() {
  // A later one may have passed a segment that was copied before it had its indexes.
  HW_TRY(read_checkpoint(engine::recovery_point_checkpoint_name));
  HW_TRY(read_checkpoint(engine::compacted_checkpoint_name));
  return read_checkpoint(engine::protected_compacted_name);
}

Result<void> RootFiles::read_after_logs() {
  for (const std::string_view name :
       {engine::high_watermark_checkpoint_name, engine::protected_starts_name, engine::log_start_checkpoint_name})
    HW_TRY(read_checkpoint(name));
  HW_ASSIGN(const auto list, host_.read_file(engine::join_path(source_, engine::replica_list_name)));
  engine::DirectoryManifest manifest = engine::parse_directory_manifest(list.value_or(""));
  replicas_ = std::move(manifest.replicas);
  damaged_ = std::move(manifest.damaged);
  return {};
}

void RootFiles::note_log(const LogName& log, const Uuid& topic_id) {
  // If they differ in one character, a start takes the list's id for the right one.
  const auto listed = replicas_.find(log.first, log.second);
  if (!listed.has_value() || !engine::is_same_topic(*listed, topic_id)) replicas_.topic_ids[log] = topic_id;
}

void RootFiles::note_cut(const LogName& log, Offset segment, Offset end) {
  for (auto& [name, offsets] : checkpoints_) {
    const auto entry = offsets.find(log);
    if (entry == offsets.end() || name == engine::protected_starts_name || name == engine::log_start_checkpoint_name)
      continue;
    entry->second = std::min(entry->second, name == engine::high_watermark_checkpoint_name ? end : segment);
  }
}

void RootFiles::note_new(const LogName& log) {
  for (auto& [name, offsets] : checkpoints_) offsets.erase(log);
  damaged_.erase(log);
}

Result<void> RootFiles::write(const std::string& target, std::size_t directory, std::vector<StoredFile>& files) const {
  std::map<std::string_view, std::string> contents;
  for (const std::string_view name :
       {meta_properties_name, std::string_view("bootstrap.checkpoint"), engine::starting_note_name}) {
    HW_ASSIGN(auto content, host_.read_file(engine::join_path(source_, name)));
    if (content.has_value()) contents[name] = std::move(*content);
  }
  for (const auto& [name, offsets] : checkpoints_)
    contents[name] =
        has_checksum(name) ? engine::protected_checkpoint_text(offsets) : engine::offset_checkpoint_text(offsets);
  if (replicas_.broker_epoch.has_value() || !replicas_.topic_ids.empty())
    contents[engine::replica_list_name] = engine::replica_list_text(replicas_);
  for (const TopicPartition& lost : replicas_.journaled)
    contents[engine::replica_list_name] += engine::journaled_replica_line(lost);
  if (!damaged_.empty())
    contents[engine::replica_list_name] = engine::directory_manifest_text(replicas_, {}, {}, damaged_);
  for (const auto& [name, content] : contents) {
    HW_TRY(host_.write_file(engine::join_path(target, name), content));
    files.push_back({directory, std::string(name), content.size(), crypto::crc32c(as_bytes(content)), -1});
  }
  return {};
}

}  // namespace highwater::node::backup
