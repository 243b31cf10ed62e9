#include "cli/restore/group_offsets.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/log/batch_facts.h"
#include "cli/restore/batch_records.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/legacy_offset_commit_key.h"
#include "common/protocol/messages/legacy_offset_commit_value.h"
#include "common/protocol/messages/offset_commit_key.h"
#include "common/protocol/messages/offset_commit_value.h"
#include "common/protocol/messages/share_snapshot_key.h"
#include "common/protocol/messages/share_snapshot_value.h"
#include "common/protocol/messages/share_update_key.h"
#include "common/protocol/messages/share_update_value.h"

namespace highwater::tools::topic_restore {
namespace {

using SavedEntry = tiered::SavedGroupOffsets::Entry;

void keep_later(SavedEntry& known, const SavedEntry& other) {
  if (known.saved_ms <= other.saved_ms) known = other;
}

// Replays one partition of `__consumer_offsets`, for one topic.
class OffsetsReplay {
 public:
  explicit OffsetsReplay(const OriginalTopic& original) : original_(original) {}

  void add(const records::RawBatch& batch) {
    const log::BatchFacts facts = log::facts_of(batch);
    if (facts.marker.has_value()) return end_transaction(facts.producer_id, facts.marker->outcome);
    if (facts.kind != log::BatchKind::data) return;
    Commits& commits = facts.scope == log::BatchScope::transactional ? pending_[facts.producer_id] : committed_;
    for_each_record(batch, [&](const records::Record& record) { add_record(record, commits); });
  }
  void forget_transactions() { pending_.clear(); }

  void add_to(FoundOffsets& found) const {
    for (const auto& [place, commit] : committed_)
      if (commit.entry.has_value()) keep_later(found[place.first][place.second], *commit.entry);
  }

 private:
  struct Commit {
    Offset written_at = 0;
    std::optional<SavedEntry> entry;  // nothing: deleted, or of another topic with that name
  };
  using Commits = std::map<std::pair<std::string, std::int32_t>, Commit>;

  void add_record(const records::Record& record, Commits& commits) const {
    const std::int16_t type = coordination::record_type(record.key.bytes);
    const bool is_legacy = type == messages::LegacyOffsetCommitKey::message_key;
    messages::OffsetCommitKey key;  // the legacy one has the same fields
    if (!is_legacy && type != messages::OffsetCommitKey::message_key) return;
    if (!coordination::decode_key(record.key.bytes, key) || key.topic.view() != original_.name) return;
    std::optional<SavedEntry> entry;
    if (messages::LegacyOffsetCommitValue old; is_legacy && coordination::decode_value(record.value.bytes, old))
      entry = SavedEntry{old.offset, old.metadata.str(), old.commit_timestamp};
    if (messages::OffsetCommitValue value; !is_legacy && coordination::decode_value(record.value.bytes, value) &&
                                           (value.topic_id.is_zero() || value.topic_id == original_.id))
      entry = SavedEntry{value.offset, value.metadata.str(), value.commit_timestamp};
    commits[{key.group.str(), key.partition}] = {record.offset, std::move(entry)};
  }

  // A plain commit may have come later: the order of the records counts, not the marker.
  void end_transaction(ProducerId producer, log::TxnOutcome outcome) {
    auto ended = pending_.extract(producer);
    if (ended.empty() || outcome == log::TxnOutcome::abort) return;
    for (auto& [place, commit] : ended.mapped())
      if (Commit& known = committed_[place]; known.written_at <= commit.written_at) known = std::move(commit);
  }

  const OriginalTopic& original_;
  Commits committed_;
  std::map<ProducerId, Commits> pending_;
};

// Replays one partition of `__share_group_state`, which has no transactions, for one topic.
class ShareStartsReplay {
 public:
  explicit ShareStartsReplay(const OriginalTopic& original) : original_(original) {}

  void add(const records::RawBatch& batch) {
    const log::BatchFacts facts = log::facts_of(batch);
    if (facts.kind != log::BatchKind::data) return;
    for_each_record(batch, [&](const records::Record& record) { add_record(record, facts.max_timestamp); });
  }
  void forget_transactions() {}

  void add_to(FoundOffsets& found) const {
    for (const auto& [place, entry] : starts_) keep_later(found[place.first][place.second], entry);
  }

 private:
  void add_record(const records::Record& record, std::int64_t written_ms) {
    const std::int16_t type = coordination::record_type(record.key.bytes);
    const bool is_update = type == messages::ShareUpdateKey::message_key;
    messages::ShareSnapshotKey key;  // that of an update has the same fields
    if (!is_update && type != messages::ShareSnapshotKey::message_key) return;
    if (!coordination::decode_key(record.key.bytes, key) || key.topic_id != original_.id) return;
    Offset start = no_offset;
    if (messages::ShareUpdateValue value; is_update && coordination::decode_value(record.value.bytes, value))
      start = value.start_offset;
    if (messages::ShareSnapshotValue value; !is_update && coordination::decode_value(record.value.bytes, value))
      start = value.start_offset;
    const std::pair place(key.group_id.str(), key.partition);
    if (start >= 0) {
      starts_[place] = SavedEntry{start, "", written_ms};
    } else if (!is_update) {
      starts_.erase(place);
    }
  }

  const OriginalTopic& original_;
  std::map<std::pair<std::string, std::int32_t>, SavedEntry> starts_;
};

// False if the backup lacks all or a part of the partition.
template <class Replay>
Result<bool> replay_offsets(const OriginalTopic& original, const Backup* backup,
                            const tiering::NamedPartition& partition, FoundOffsets& found) {
  PartitionHistory history(Compaction::possible);
  Findings findings;
  if (add_backup_copies({&backup, 1}, partition, history, findings).empty()) return false;
  HW_TRY(history.make_plan());
  for (;;) {
    Replay replay(original);
    const auto add = [&replay](const records::RawBatch& batch) -> Result<bool> {
      replay.add(batch);
      return true;
    };
    HW_ASSIGN(const bool is_whole, history.read(0, add, [&replay](Interruption) { replay.forget_transactions(); }));
    if (!is_whole) continue;
    replay.add_to(found);
    return findings.losses.empty() && !history.plan().has_loss();
  }
}

template <class Replay>
Result<FoundOffsets> replay_topic(const OriginalTopic& original, std::string_view name, Findings& findings) {
  FoundOffsets found;
  const metadata::TopicImage* topic =
      original.backups.empty() ? nullptr : original.backups.front()->image->find_topic(name);
  if (topic == nullptr) return found;
  std::size_t lacking = 0;
  for (const auto& [index, partition] : topic->partitions) {
    // One by one, from the oldest on: a group that was deleted or has expired since then comes back too.
    bool is_in_any = false;
    for (auto backup = original.backups.rbegin(); backup != original.backups.rend(); ++backup) {
      HW_ASSIGN(const bool is_complete,
                replay_offsets<Replay>(original, *backup, {topic->name, {topic->id, index}}, found));
      is_in_any = is_in_any || is_complete;
    }
    if (!is_in_any) ++lacking;
  }
  if (lacking > 0)
    findings.notes.push_back(fmt::format(
        "offsets of groups may be missing or outdated: the backups lack records of {} of the {} partitions of {}",
        lacking, topic->partitions.size(), name));
  return found;
}

}  // namespace

Result<FoundGroups> find_group_offsets(const Sources& sources, const OriginalTopic& original, Findings& findings) {
  HW_ASSIGN(FoundOffsets found, replay_topic<OffsetsReplay>(original, api::group_offsets_topic, findings));
  HW_ASSIGN(FoundOffsets starts, replay_topic<ShareStartsReplay>(original, api::share_group_state_topic, findings));
  if (original.backups.empty())
    findings.notes.emplace_back(
        "share group offsets are stored only in backups, so share groups start according to their "
        "share.auto.offset.reset");
  if (original.in_bucket.has_value()) {
    HW_ASSIGN(tiered::SavedGroupOffsets saved, tiered::find_saved_offsets(*sources.bucket, sources.prefix));
    for (const auto& [object, damage] : saved.objects)
      if (damage.has_value()) findings.notes.push_back("offsets of groups may be missing or outdated: " + *damage);
    for (const auto& [group, entries] : saved.by_topic[original.id])
      for (const auto& [index, entry] : entries) keep_later(found[group][index], entry);
  }
  if (found.empty() && starts.empty())
    findings.notes.emplace_back(
        "no backup or remote store has group offsets, so consumers start according to their auto.offset.reset");
  return FoundGroups{std::move(found), std::move(starts)};
}

}  // namespace highwater::tools::topic_restore
