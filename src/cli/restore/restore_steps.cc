#include "cli/restore/restore_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <utility>

#include "broker/recovery/backup/stored_backup.h"
#include "cli/restore/group_offsets.h"
#include "cli/restore/live_partition.h"
#include "cli/restore/record_selection.h"
#include "cli/restore/target_topic.h"
#include "cli/tiered/commands.h"
#include "cli/tiered/expiry.h"
#include "cli/tiered/service_groups.h"
#include "client/admin/configs.h"
#include "client/admin/copies.h"
#include "client/admin/offsets.h"
#include "client/admin/share_groups.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/mirror.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::topic_restore {
namespace {

constexpr std::int32_t partitions_max = 100'000;
constexpr std::size_t undecided_notes_max = 10;
constexpr std::string_view new_name_advice = "Restore it under another name with --to";

struct PartitionWork {
  PartitionName name;  // in the cluster
  bool is_selected;
  PartitionHistory history;
  Findings findings;
  RecordSelection selection = RecordSelection();
  Offset live_start = 0;
  Offset live_end = 0;
  bool is_written = true;

  // The restored offsets.
  Offset end() const { return is_selected ? std::min(history.plan().end, selection.end()) : 0; }
  Offset start() const { return is_selected ? history.plan().first_held() : history.plan().next_offset; }
};

class TopicCopy {
 public:
  TopicCopy(const Sources& sources, const TopicOptions& options)
      : sources_(sources), session_(sources.session), options_(options), progress_(sources.session.reactor()) {}

  Result<TopicReport> run() {
    HW_ASSIGN(existing_, find_existing(session_, options_.target));
    HW_TRY(find_topic());
    HW_TRY(choose_mode());
    HW_TRY(read_copies());
    if (mode_ == Mode::resume && existing_->mirror != lock_)
      return failure(
          "its restore was interrupted, and the options or the backups have changed since. Use the same options and "
          "backups as before, or delete the topic and run the command again");
    if (existing_.has_value()) HW_TRY(compare_with_existing());
    if (mode_ == Mode::create || mode_ == Mode::resume) HW_TRY(plan_groups());
    if (mode_ == Mode::create || mode_ == Mode::resume) plan_lineage();
    refuse_losses();
    HW_TRY(refuse_expiry());
    if (!refusal_.has_value()) HW_TRY(write());
    return report();
  }

 private:
  enum class Mode : std::uint8_t {
    create,
    resume,   // an interrupted restore has created the topic
    extend,   // the topic is the original, and may lack the ends of partitions
    compare,  // it is another one, which a finished restore may have made
  };

  Result<void> find_topic() {
    std::optional<Uuid> id = options_.topic_id;
    if (!id.has_value() && existing_.has_value()) id = original_in_lock(existing_->mirror);
    HW_ASSIGN(original_, find_original(sources_, options_.topic, id));
    if (original_.partitions > partitions_max)
      return failure(
          fmt::format("it has {} partitions, and at most {} can be restored", original_.partitions, partitions_max));
    if (!options_.partitions.empty() && *options_.partitions.rbegin() >= original_.partitions)
      return failure(
          fmt::format("--partition is out of range: the topic's last partition is {}", original_.partitions - 1));
    return {};
  }

  std::string name_is_taken() const {
    return fmt::format(
        "the cluster has another topic '{}', which has the same name but is not the topic to restore; a client may "
        "have created it. Stop its clients and delete it, or restore under another name with --to",
        options_.target);
  }

  Result<void> choose_mode() {
    if (api::is_internal_topic(options_.target))
      return failure(fmt::format("an internal topic cannot be written. {}", new_name_advice));
    if (!existing_.has_value()) return {};
    const bool is_locked = original_in_lock(existing_->mirror) == original_.id;
    if (!is_locked && !existing_->mirror.empty())
      return failure(fmt::format("a mirror or another restore writes the topic '{}' ({}={}). {}", options_.target,
                                 api::mirror_topic_key, existing_->mirror, new_name_advice));
    mode_ = existing_->id == original_.id ? Mode::extend : is_locked ? Mode::resume : Mode::compare;
    if (existing_->partitions < original_.partitions) return failure(name_is_taken());
    if (mode_ == Mode::extend && (options_.replication_factor.has_value() || !options_.settings.empty()))
      return failure(
          "the topic already exists, and a restore does not change its settings. Leave out --replication-factor and "
          "--set, or restore under another name with --to");
    return {};
  }

  Result<void> read_copies() {
    std::set<TransactionId> cut_short;
    for (std::int32_t index = 0; index < original_.partitions; ++index) {
      const bool is_selected = options_.partitions.empty() || options_.partitions.contains(index);
      if (!is_selected && mode_ != Mode::create && mode_ != Mode::resume) continue;
      Findings findings;
      HW_ASSIGN(PartitionHistory history, find_history(sources_, original_, index, findings));
      partitions_.push_back({{options_.target, index}, is_selected, std::move(history), std::move(findings)});
      if (!is_selected) continue;
      HW_TRY(select_records(partitions_.back()));
      cut_short.merge(partitions_.back().selection.finish());
    }
    for (PartitionWork& partition : partitions_) partition.selection.settle(cut_short);
    lock_ = mode_ == Mode::extend && !existing_->mirror.empty() ? existing_->mirror
                                                                : lock_text(original_.id, checksum_of_request());
    return {};
  }

  Result<void> select_records(PartitionWork& partition) {
    RecordSelection& selection = partition.selection;
    const std::string activity = fmt::format("Checking {}-{}, offset", original_.name, partition.name.index);
    const auto add = [&](const records::RawBatch& batch) -> Result<bool> {
      tell(activity, batch, partition);
      return selection.add(batch);
    };
    for (bool is_whole = false; !is_whole;) {
      selection = RecordSelection(options_.until_ms);
      HW_ASSIGN(is_whole,
                partition.history.read(0, add, [&selection](Interruption kind) { selection.interrupt(kind); }));
    }
    const auto& pieces = partition.history.plan().pieces;
    const auto change = std::ranges::adjacent_find(pieces, std::ranges::not_equal_to(), &restore::Piece::copy);
    if (original_.compaction() == Compaction::possible && change != pieces.end())
      partition.findings.losses.emplace_back(
          "deleted keys may come back, because the records come from several sources, and an older source may have "
          "records whose tombstones were compacted away in a newer one. To avoid that, restore from only one source");
    return partition.history.compare_copies();
  }

  void tell(std::string_view activity, const records::RawBatch& batch, const PartitionWork& partition) {
    progress_.tell(activity, static_cast<std::uint64_t>(batch.first_field()),
                   static_cast<std::uint64_t>(partition.history.plan().end));
  }

  // The bucket is left out: it may grow while a restore is interrupted.
  std::uint32_t checksum_of_request() const {
    std::string text = fmt::format("{} {} {} {} {}", options_.partitions, options_.until_ms, options_.skipped_offsets,
                                   options_.replication_factor.value_or(0), options_.settings);
    for (const Backup* backup : original_.backups)
      text += fmt::format(" {} {}", backup->stored->manifest().node_id, backup->stored->manifest().time.ms);
    return crypto::crc32c(as_bytes(text));
  }

  // Passes the restored batches that end in [from, until).
  template <class Visit>
  Result<void> for_each_restored(PartitionWork& partition, Offset from, Offset until, std::string_view verb,
                                 const Visit& visit) {
    until = std::min(until, partition.end());
    if (from >= until) return {};
    const std::string activity = fmt::format("{} {}, offset", verb, partition.name.text());
    std::vector<std::uint8_t> scratch;
    const auto pass = [&](const records::RawBatch& batch) -> Result<bool> {
      if (batch.is_current() && batch.first_field() >= until) return false;
      tell(activity, batch, partition);
      const auto selected = records::BatchScanner(partition.selection.select(batch, scratch)).next();
      if (selected.has_value()) {
        HW_ASSIGN(const bool wants_more, visit(*selected));
        if (!wants_more) return false;
      }
      return log::facts_of(batch).last_offset + 1 < until;
    };
    HW_ASSIGN(const bool is_whole, partition.history.read(from, pass, [](Interruption) {}));
    if (is_whole) return {};
    return failure(fmt::format("a backup or remote segment of {}-{} was changed or removed while the command ran",
                               original_.name, partition.name.index));
  }

  LivePartition live(const PartitionWork& partition) const { return {session_, partition.name, existing_->id}; }

  Result<void> read_live_ends() {
    PartitionNames names;
    for (PartitionWork& partition : partitions_) {
      names.insert(partition.name);
      // An append of the interrupted run may not be committed yet.
      if (!existing_->mirror.empty()) HW_TRY(LogAppender(live(partition), existing_->mirror).open());
    }
    tiered::LiveLogs logs = tiered::find_live_logs(session_, names, admin::Leaderless::fail);
    const auto unknown = std::ranges::find_if(logs, [](const auto& entry) { return !entry.second.has_value(); });
    if (unknown != logs.end()) {
      complain("Waiting for a leader of {}.\n", unknown->first.text());
      logs = tiered::find_live_logs(session_, names, admin::Leaderless::wait);
    }
    for (PartitionWork& partition : partitions_) {
      const Result<tiered::LiveLog>& log = logs.at(partition.name);
      if (!log) return unreadable(fmt::format("{}: {}", partition.name.text(), log.error().text));
      partition.live_start = log->start;
      partition.live_end = log->end;
    }
    return {};
  }

  std::unexpected<Failure> unreadable(std::string_view cause) const {
    if (mode_ != Mode::extend) return failure(std::string(cause));
    if (cause.ends_with('.')) cause.remove_suffix(1);
    return failure(
        fmt::format("{}. If no replica is intact, stop a broker that hosts the partition, and run `highwater "
                    "accept-loss` with --backup. Alternatively, restore under another name with --to",
                    cause));
  }

  Result<void> compare_with_existing() {
    HW_TRY(read_live_ends());
    bool has_equal_records = false;
    bool is_empty = true;  // both are, and the offsets are those that a restore leaves
    for (PartitionWork& partition : partitions_) {
      const Offset wanted_end = existing_->mirror.empty() ? partition.selection.records_end() : next_offset(partition);
      if (mode_ != Mode::resume) partition.is_written = partition.live_end < wanted_end;
      if (mode_ == Mode::compare && partition.is_written) return failure(name_is_taken());
      LogComparison comparison(live(partition), partition.live_start, partition.live_end, original_.compaction());
      const auto add = [&](const records::RawBatch& batch) -> Result<bool> {
        const Result<bool> is_equal = comparison.add(batch);
        return is_equal ? is_equal : unreadable(is_equal.error().text);
      };
      HW_TRY(for_each_restored(partition, 0, partition.live_end, "Comparing", add));
      has_equal_records = has_equal_records || comparison.equal_records() > 0;
      is_empty = is_empty && partition.selection.records() == 0 && partition.live_end == next_offset(partition);
      HW_TRY(judge(partition, comparison));
    }
    if (mode_ == Mode::compare && !has_equal_records && !is_empty) return failure(name_is_taken());
    if (mode_ == Mode::extend && lacks_beginning_ && !writes_any() && !refusal_.has_value())
      refusal_ = fmt::format("the topic exists, and records cannot be inserted before its log start offset. {}",
                             new_name_advice);
    return {};
  }

  Result<void> judge(PartitionWork& partition, LogComparison& comparison) {
    const std::string name = partition.name.text();
    if (const std::optional<Offset> offset = comparison.difference()) {
      if (mode_ == Mode::compare) return failure(name_is_taken());
      if (mode_ == Mode::resume)
        return failure(
            fmt::format("its restore was interrupted, and the backups or the remote store now have different records "
                        "at offset {} of {}. Delete the topic, and run the command again",
                        *offset, name));
      refusal_ = fmt::format("{} differs from the backup or remote store at offset {}, and a restore only appends. {}",
                             name, *offset, new_name_advice);
      // A run was interrupted before it saw that a producer had come first.
      if (!existing_->mirror.empty() && !options_.is_dry_run) HW_TRY(set_lock(session_, options_.target, std::nullopt));
    }
    if (mode_ != Mode::extend || refusal_.has_value()) return {};
    if (comparison.absent_records() > 0)
      partition.findings.notes.push_back(fmt::format(
          "the log lacks {} of these records, which were compacted away or lost. They are not restored, because a "
          "restore only appends to an existing topic; to get them, restore under another name with --to",
          comparison.absent_records()));
    if (comparison.lacks_beginning()) {
      lacks_beginning_ = true;
      partition.findings.notes.push_back(
          fmt::format("the log starts at offset {}, so earlier records are not restored", partition.live_start));
    }
    if (!partition.is_written) return {};
    HW_ASSIGN(const bool is_open, comparison.has_open_transaction());
    if (is_open)
      refusal_ = fmt::format(
          "{} ends in an open transaction, which would hide the restored records from read_committed consumers. {}",
          name, new_name_advice);
    return {};
  }

  // Members that read the original do not read a topic with another name.
  bool may_skip(const std::string& active_group) const {
    return options_.skips_active_groups || options_.target != options_.topic || streams_groups_.contains(active_group);
  }
  bool writes_any() const { return std::ranges::any_of(partitions_, &PartitionWork::is_written); }
  Offset next_offset(const PartitionWork& partition) const {
    return partition.history.plan().next_offset + options_.skipped_offsets;
  }

  // An offset outside the log would be reset, and with auto.offset.reset=latest the group would skip records.
  Result<void> plan_groups() {
    HW_ASSIGN(FoundGroups saved, find_group_offsets(sources_, original_, original_.findings));
    std::set<std::string> groups;
    for (const auto& entry : saved.committed) groups.insert(entry.first);
    for (const auto& entry : saved.share_starts)
      if (!groups.contains(entry.first)) share_groups_.insert(entry.first);
    HW_ASSIGN(std::set<std::string> active, find_active_groups(session_, std::move(groups), share_groups_));
    FoundOffsets& found = saved.committed;
    found.merge(saved.share_starts);
    for (const auto& [group, entries] : found)
      for (const auto& [index, entry] : entries)
        if (index >= 0 && index < original_.partitions)
          HW_TRY(partitions_[static_cast<std::size_t>(index)].history.extend_lost_end(entry.offset));
    for (const auto& [group, entries] : found)
      for (const auto& [index, entry] : entries) {
        if (index < 0 || index >= original_.partitions || entry.offset < 0) continue;
        PartitionWork& partition = partitions_[static_cast<std::size_t>(index)];
        if (!partition.is_selected) continue;
        const Offset end = std::max(partition.start(), partition.end());
        const Offset restored = std::clamp(entry.offset, partition.start(), end);
        // A group that has read everything must not show the unused offsets as its lag.
        const Offset offset = restored == end ? next_offset(partition) : restored;
        std::string note = fmt::format("group {} resumes at offset {}", group, offset);
        if (restored != entry.offset)
          note += fmt::format(" instead of {}, which is outside the restored offset range", entry.offset);
        if (active.contains(group)) {
          note = fmt::format("group {} has members, so its offset {} is not set", group, offset);
        } else {
          offsets_[group][partition.name] = {
              offset, tiered::restored_metadata(entry.metadata, entry.offset, partition.start(), end)};
        }
        if (tiered::is_of_streams(entry.metadata)) streams_groups_.insert(group);
        tiered::note_service_group(group, entry.metadata, original_.findings.notes);
        partition.findings.notes.push_back(std::move(note));
      }
    std::erase_if(active, [this](const std::string& group) { return may_skip(group); });
    if (!active.empty())
      refusal_ = fmt::format(
          "these groups have members, so their offsets cannot be restored, and the members would start according to "
          "their auto.offset.reset: {}. Stop them, or add "
          "--skip-active-groups to leave their offsets unset. Highwater's sink connectors may keep running, since they "
          "store their own positions",
          fmt::join(active, ", "));
    return {};
  }

  void plan_lineage() {
    api::Lineage::Original original{original_.id.to_text()};
    for (const PartitionWork& partition : partitions_)
      original.partitions.push_back({std::max(partition.start(), partition.end()), next_offset(partition)});
    finished_settings_.push_back(
        {std::string(api::lineage_key),
         tiered::lineage_after(std::move(original), original_.settings, original_.findings.notes)});
  }

  void refuse_losses() {
    if (options_.accepts_loss || refusal_.has_value() || !writes_any()) return;
    std::vector<std::string> losses = original_.findings.losses;
    for (const PartitionWork& partition : partitions_) {
      if (!partition.is_selected || !partition.is_written) continue;
      const std::string name = fmt::format("{}-{}", original_.name, partition.name.index);
      for (const std::string& loss : partition.findings.losses) losses.push_back(fmt::format("{}: {}", name, loss));
      for (const restore::Gap& gap : partition.history.plan().gaps)
        if (gap.cause == restore::Gap::Cause::lost && gap.end > partition.live_end &&
            gap.begin < partition.selection.end())
          losses.push_back(
              fmt::format("{}: no backup or remote segment has offsets {} to {}", name, gap.begin, gap.end - 1));
      if (const Offset torn = partition.selection.last_torn(); torn >= partition.live_end)
        losses.push_back(fmt::format(
            "{}: the marker of the transaction at offset {} may be missing from all backups and remote segments", name,
            torn));
    }
    if (!losses.empty())
      refusal_ =
          fmt::format("{}. Add other backups with --backup, or restore the rest with --accept-loss", losses.front());
  }

  configs::ConfigMap target_settings() const {
    configs::ConfigMap settings = original_.settings;
    for (const auto& [key, value] : options_.settings) settings[key] = value;
    return settings;
  }

  Result<void> refuse_expiry() {
    if (options_.accepts_expiry || refusal_.has_value() || !writes_any()) return {};
    std::vector<tiered::RestoredRecords> all;
    for (PartitionWork& partition : partitions_) {
      if (!partition.is_written) continue;
      tiered::RestoredRecords& restored = all.emplace_back(partition.name.index, -1, partition.selection.bytes());
      const auto take_first = [&restored](const records::RawBatch& batch) -> Result<bool> {
        restored.oldest_ms = log::facts_of(batch).max_timestamp;
        return false;
      };
      HW_TRY(for_each_restored(partition, partition.live_end, INT64_MAX, "Checking", take_first));
    }
    const configs::ConfigMap settings = target_settings();
    HW_ASSIGN(refusal_,
              tiered::find_expiry(session_, options_.target, existing_.has_value() ? nullptr : &settings, all));
    return {};
  }

  Result<void> write() {
    if (mode_ == Mode::create) {
      configs::ConfigMap settings = target_settings();
      settings[std::string(api::mirror_topic_key)] = lock_;
      const admin::NewTopic topic{options_.target, original_.partitions, original_.replication_factor};
      HW_ASSIGN(const Uuid id, tiered::create_restored_topic(session_, topic, settings, options_));
      existing_ = ExistingTopic{id, original_.partitions, lock_};
    }
    if (options_.is_dry_run || (!writes_any() && existing_->mirror.empty())) return {};
    if (existing_->mirror.empty()) HW_TRY(lock_existing());
    if (refusal_.has_value()) return {};
    if (const Result<void> filled = fill(); !filled) {
      std::string_view cause = filled.error().text;
      if (cause.ends_with('.')) cause.remove_suffix(1);
      return failure(
          fmt::format("{}. The topic is incomplete and read-only; run the command again to continue", cause));
    }
    is_written_ = true;
    return {};
  }

  Result<void> lock_existing() {
    HW_TRY(set_lock(session_, options_.target, lock_));
    for (const PartitionWork& partition : partitions_) {
      if (!partition.is_written) continue;
      const Result<Offset> end = LogAppender(live(partition), lock_).open();
      if (end == partition.live_end) continue;
      refusal_ = end ? fmt::format("a producer has written to {} meanwhile. {}", partition.name.text(), new_name_advice)
                     : end.error().text;
      return set_lock(session_, options_.target, std::nullopt);
    }
    return {};
  }

  Result<void> fill() {
    std::map<PartitionName, Offset> starts;
    for (PartitionWork& partition : partitions_) {
      if (!partition.is_written) continue;
      HW_TRY(fill_partition(partition));
      const Offset start = partition.start() < partition.end() ? partition.start() : next_offset(partition);
      const bool had_no_records = mode_ != Mode::extend || partition.live_start == partition.live_end;
      if (had_no_records && start > partition.live_start) starts[partition.name] = start;
    }
    if (!starts.empty())
      HW_TRY(tiered::as_result(session_.check(
          "deleteRecords", session_.wait(admin::delete_records(session_.admin(), starts, admin::Leaderless::wait)))));
    for (const auto& [group, committed] : offsets_) HW_TRY(commit(group, committed));
    HW_TRY(set_lock(session_, options_.target, std::nullopt, finished_settings_));
    // Producers do not retry the error of a leader that has not seen it yet. If a leader is away, the next one has.
    for (const PartitionWork& partition : partitions_)
      if (!LogAppender(live(partition), lock_).wait_until_unlocked()) break;
    return {};
  }

  Result<void> fill_partition(PartitionWork& partition) {
    LogAppender appender(live(partition), lock_);
    HW_ASSIGN(const Offset end, appender.open());
    const auto add = [&appender](const records::RawBatch& batch) -> Result<bool> {
      HW_TRY(appender.add(batch));
      return true;
    };
    HW_TRY(for_each_restored(partition, end, INT64_MAX, "Writing", add));
    return appender.finish(next_offset(partition));
  }

  tools::Outcome<void> start_share_group(const std::string& group, const client::OffsetsToCommit& offsets) {
    std::map<admin::Partition, Offset> starts;
    for (const auto& [partition, committed] : offsets) starts[partition] = committed.offset;
    HW_ASSIGN(const auto results, session_.call("alterShareGroupOffsets",
                                                admin::alter_share_group_offsets(session_.admin(), group, starts)));
    return session_.check("alterShareGroupOffsets", results);
  }

  Result<void> commit(const std::string& group, const client::OffsetsToCommit& offsets) {
    for (Attempts attempts = session_.attempts();;) {
      const auto done =
          share_groups_.contains(group)
              ? start_share_group(group, offsets)
              : session_.call("offsetCommit", admin::commit_group_offsets(session_.admin(), group, offsets));
      if (done) return {};
      // The coordinator may not know the topic yet.
      const api::ErrorCode code = done.error().code;
      const bool is_early =
          code == api::ErrorCode::unknown_topic_or_partition || code == api::ErrorCode::unknown_topic_id;
      if (is_early && attempts.again()) continue;
      const bool has_members = code == api::ErrorCode::unknown_member_id || code == api::ErrorCode::non_empty_group;
      if (has_members && may_skip(group)) {
        original_.findings.notes.push_back(fmt::format("group {} has members, so its offsets are not set", group));
        return {};
      }
      return failure(fmt::format("the offsets of group {} cannot be set{}: {}", group,
                                 has_members ? " while it has members; stop them, or add --skip-active-groups" : "",
                                 tiered::failure_of(done.error()).text));
    }
  }

  PartitionReport report_of(const PartitionWork& partition) const {
    const RecordSelection& selection = partition.selection;
    const char* result = !partition.is_selected ? "empty" : partition.is_written ? "restored" : "unchanged";
    PartitionReport report{partition.name.index, refusal_.has_value() ? "not restored" : result,
                           partition.start(),    partition.end(),
                           selection.records(),  {}};
    if (!partition.is_selected) return report;
    std::vector<std::string>& notes = report.notes;
    restore::HistoryPlan plan = partition.history.plan();
    plan.next_offset = partition.is_written ? next_offset(partition) : partition.live_end;
    notes = restore::describe(plan, partition.history.copies());
    if (selection.end() != INT64_MAX)
      notes.push_back(fmt::format("offsets from {} on are left out because of --until", selection.end()));
    if (mode_ == Mode::extend && partition.is_written)
      notes.push_back(fmt::format("the existing records below offset {} are kept", partition.live_end));
    for (const std::vector<std::string>* lines :
         {&partition.history.damage(), &partition.findings.losses, &partition.findings.notes})
      notes.insert(notes.end(), lines->begin(), lines->end());
    for (const std::string& segment : partition.history.doubtful_segments())
      notes.push_back(node::backup::wrong_offsets_note(segment));
    const std::span undecided(selection.undecided());
    for (const auto& transaction : undecided.first(std::min(undecided.size(), undecided_notes_max)))
      notes.push_back(
          fmt::format("the transaction of producer {} from offset {} on, with {} records, is left out: no backup or "
                      "remote segment has its commit or abort marker",
                      transaction.id.first, transaction.first, transaction.records));
    if (undecided.size() > undecided_notes_max)
      notes.push_back(
          fmt::format("{} more transactions are left out for the same reason", undecided.size() - undecided_notes_max));
    return report;
  }

  TopicReport report() const {
    TopicReport report{{}, original_.findings.losses, refusal_, is_written_};
    report.notes.insert(report.notes.end(), original_.findings.notes.begin(), original_.findings.notes.end());
    for (const PartitionWork& partition : partitions_) report.partitions.push_back(report_of(partition));
    return report;
  }

  const Sources& sources_;
  Session& session_;
  const TopicOptions& options_;
  tiered::Progress progress_;
  std::optional<ExistingTopic> existing_;
  OriginalTopic original_;
  Mode mode_ = Mode::create;
  std::deque<PartitionWork> partitions_;  // by index if the restore creates the topic
  std::string lock_;
  std::map<std::string, client::OffsetsToCommit> offsets_;  // by group
  std::set<std::string> share_groups_;
  std::set<std::string> streams_groups_;  // their members know their positions
  std::vector<admin::ConfigChange> finished_settings_;
  std::optional<std::string> refusal_;
  bool lacks_beginning_ = false;
  bool is_written_ = false;
};

}  // namespace

Result<TopicReport> restore_topic(const Sources& sources, const TopicOptions& options) {
  return TopicCopy(sources, options).run();
}

}  // namespace highwater::tools::topic_restore
