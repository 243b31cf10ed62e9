// Creates a topic from the objects of its original (docs/dev/formats/tiered-recovery.md).
//
//   plan ─► create it with the keys of a restore ─► write manifests and markers ─► record the segments
//        ─► wait for all replicas ─► read a sample ─► commit the groups' offsets ─► remove the keys
//
// The brokers neither upload nor delete while the topic has those keys, and every step can be repeated.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/restore/history_plan.h"
#include "broker/recovery/bucket/fillers.h"
#include "broker/recovery/bucket/stored_log.h"
#include "cli/tiered/expiry.h"
#include "cli/tiered/foreign_claims.h"
#include "cli/tiered/found_segments.h"
#include "cli/tiered/recorded_segments.h"
#include "cli/tiered/restore_steps.h"
#include "cli/tiered/service_groups.h"
#include "client/admin/configs.h"
#include "client/admin/copies.h"
#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "client/admin/validation.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::tools::tiered {
namespace {

using engine::Filler;
using engine::SegmentChain;
using engine::SegmentObject;

// Clients remember numbers that the original gave out after its last upload. These are what `accept-loss` skips.
constexpr Epoch skipped_epochs = 1'000'000;
constexpr ProducerId skipped_producer_ids = 1'000'000'000;
// A topic is created by at most 10,000 metadata records, and a restored partition takes two.
constexpr std::int32_t restored_partitions_max = 4'900;

struct PartitionPlan {
  tiering::NamedPartition original;
  restore::HistoryPlan history = {};
  SegmentChain log = {};
  std::vector<Filler> fillers = {};  // the gaps, then the end of the log; none if it stays empty
  RestoredPartition report = {};

  Offset local_start() const { return fillers.empty() ? log.end : fillers.back().end; }
};

// Aiven's plug-in looks for a manifest only in the topic's own folder.
io::Task<Result<void>> link_segment(Bucket& bucket, std::string source_key, engine::RemoteSegmentKey key,
                                    const tiering::RemoteSegment& segment) {
  auto manifest = co_await engine::read_manifest(bucket.store(), std::move(source_key));
  if (!manifest) co_return failure(manifest.error().text);
  manifest->original = bucket.location_of(key);
  manifest->description = {segment.last_offset, segment.max_timestamp_ms, {}};
  for (const log::EpochEntry& entry : segment.epochs)
    manifest->description->epochs.emplace_back(entry.epoch, entry.start_offset);
  std::string own_key = bucket.prefix() + engine::main_path(key) + std::string(object_suffix(SegmentObject::manifest));
  std::string text = engine::encode_manifest(*manifest);
  const auto written = co_await engine::write_whole_object(bucket.store(), std::move(own_key), std::move(text));
  if (!written) co_return failure(written.error().text);
  co_return Result<void>();
}

class TopicRestore {
 public:
  TopicRestore(const Command& command, const RestoreOptions& options, const SavedTopic& original)
      : session_(command.session), bucket_(command.bucket), options_(options), original_(original) {}

  Result<void> begin(const SavedGroupOffsets& groups, const LiveTopic* unfinished) {
    HW_TRY(plan());
    HW_TRY(plan_offsets(groups));
    if (producers_.has_transactions && !options_.accepts_partial_transactions)
      return failure(
          "it has transactions. Partitions are uploaded separately, so the last transactions may be restored in only "
          "some of their partitions, or without the input records whose offsets they committed. To accept that, add "
          "--accept-partial-transactions");
    HW_TRY(refuse_expiry(unfinished));
    plan_lineage();
    return unfinished != nullptr ? resume(*unfinished) : create();
  }

  // `store` tells whether the brokers have the command's store.
  Result<RestoredPartitions> finish(const Result<void>& store) {
    if (const auto done = options_.is_dry_run || !store ? store : fill(); !done)
      return failure(done.error().text + ". The topic exists but is not complete; run the command again to continue");
    RestoredPartitions restored{id_, {}, {}};
    for (PartitionPlan& partition : partitions_) {
      for (const tiering::RemoteSegment& segment : partition.log.segments)
        note_original(bucket_, partition.original, segment, restored.originals);
      restored.originals[{options_.prefix, original_.id}][partition.original.id.index] = partition.log.end;
      restored.partitions.push_back(std::move(partition.report));
    }
    return restored;
  }

 private:
  // Unless losses are accepted, the first one ends the restore of this topic.
  Result<void> note_loss(RestoredPartition& report, const std::string& loss) const {
    report.notes.push_back(loss);
    if (options_.accepts_loss) return {};
    return failure(fmt::format("{}: {}. Restore the objects, or add --accept-loss to continue without them",
                               report.name.text(), loss));
  }

  Result<void> plan() {
    if (original_.partitions > restored_partitions_max)
      return failure(fmt::format("it has {} partitions, and at most {} can be restored", original_.partitions,
                                 restored_partitions_max));
    HW_TRY(bucket_.sizes_at({options_.prefix, engine::partition_folder(original_.name, {original_.id, 0})}));
    if (!original_.description.has_value() && !options_.accepts_loss)
      return failure(
          fmt::format("{}. The topic may have been deleted, or written by Apache Kafka or an earlier Highwater "
                      "release. To restore it from the available segments, add --accept-loss",
                      original_.damage.empty() ? "the store has no settings for this topic" : original_.damage));
    for (std::int32_t index = 0; index < original_.partitions; ++index) {
      PartitionPlan& partition =
          partitions_.emplace_back(tiering::NamedPartition{original_.name, {original_.id, index}});
      partition.report = {{original_.name, index}, "restored"};
      HW_TRY(plan_partition(partition));
    }
    if (!original_.description.has_value())
      partitions_.front().report.notes.emplace_back(
          "the store has no settings for this topic, so it gets no retention limit and default values for other "
          "settings. Its last partition is the last one that has segments in the store");
    if (last_epoch_ >= configs::restored_epoch_max - skipped_epochs ||
        producers_.next_id >= configs::restored_number_max - skipped_producer_ids)
      return failure(
          "its leader epochs or producer ids are too close to the maximum for the restored topic to use higher ones");
    std::uint32_t checksum = 0;
    for (PartitionPlan& partition : partitions_) {
      const SegmentChain& log = partition.log;
      log::EpochCache& epochs = partition.history.epochs;
      epochs.truncate_from_start(log.start);
      if (!partition.fillers.empty()) epochs.assign(last_epoch_ + skipped_epochs, log.end);
      configs::RestoredLog restored{log.start, partition.local_start(), {}};
      for (const log::EpochEntry& entry : epochs.entries())
        restored.epochs.emplace_back(entry.epoch, entry.start_offset);
      if (restored.end > 0) configs::add_restored_log(partition.original.id.index, restored, keys_);
      for (const tiering::RemoteSegment& segment : log.segments) checksum = crypto::crc32c(segment.id.bytes, checksum);
    }
    for (const auto& [key, value] : keys_) checksum = crypto::crc32c(as_bytes(key + value), checksum);
    for (const auto& [key, value] : options_.settings) checksum = crypto::crc32c(as_bytes(key + value), checksum);
    checksum += static_cast<std::uint32_t>(options_.replication_factor.value_or(0));
    topic_ = {original_.id, checksum, last_epoch_ + skipped_epochs + 1, producers_.next_id + skipped_producer_ids};
    configs::add_restored_topic(topic_, keys_);
    return {};
  }

  Result<void> plan_partition(PartitionPlan& partition) {
    const tiering::NamedPartition& name = partition.original;
    HW_ASSIGN(const FoundSegments found, describe_partition(bucket_, options_.prefix, name));
    producers_.has_transactions = producers_.has_transactions || found.has_transactions;
    HW_ASSIGN(const engine::SavedPartition saved, read_saved(partition));
    producers_.next_id = std::max(producers_.next_id, saved.next_producer_id);
    HW_ASSIGN(const restore::Copy copy,
              session_.wait(engine::read_bucket_copy(bucket_.storage(), name, found.usable, saved)));
    HW_ASSIGN(partition.history, restore::plan_history({&copy, 1}));
    const restore::HistoryPlan& history = partition.history;
    last_epoch_ = std::max(last_epoch_, history.last_epoch);
    std::vector<engine::ChainLink> links;
    for (const restore::Piece& piece : history.pieces)
      links.push_back({found.usable[piece.extent], piece.begin, piece.end});
    partition.log =
        links.empty() ? SegmentChain{history.start, history.start} : engine::chain_segments(std::move(links));
    HW_TRY(report_plan(partition, found));
    HW_TRY(check_ends(partition));
    HW_TRY(plan_fillers(partition));
    partition.report.plan = restore::describe(history, {&copy, 1});
    return {};
  }

  // After the segments, because a running original saves its log start before it deletes any.
  Result<engine::SavedPartition> read_saved(PartitionPlan& partition) const {
    if (!original_.description.has_value()) return engine::SavedPartition();
    auto saved = session_.wait(read_saved_partition(bucket_, options_.prefix, partition.original.id));
    if (saved && saved->has_value()) return std::move(**saved);
    if (!saved && !engine::is_lost(saved.error())) return failure(saved.error().text);
    const std::string name =
        bucket_.store().name_of(options_.prefix + engine::saved_partition_key(partition.original.id));
    HW_TRY(note_loss(partition.report, fmt::format("the partition's offset range is unknown, because {}",
                                                   saved ? name + " is missing" : saved.error().text)));
    return engine::SavedPartition{.next_producer_id = original_.description->next_producer_id};
  }

  Result<void> check_ends(PartitionPlan& partition) const {
    const SegmentChain& log = partition.log;
    const restore::HistoryPlan& history = partition.history;
    const auto lacking = [](Offset begin, Offset end) {
      return fmt::format("offsets {} to {} were uploaded, and are in no usable segment of the remote store", begin,
                         end - 1);
    };
    if (log.start > history.start)
      HW_TRY(note_loss(partition.report,
                       lacking(history.start, log.start) + ", although they are not known to have expired"));
    const auto lost_end = std::ranges::find_if(history.gaps, [&log](const restore::Gap& gap) {
      return gap.cause == restore::Gap::Cause::lost && gap.begin >= log.end;
    });
    if (lost_end == history.gaps.end()) return {};
    const tiering::NamedPartition& name = partition.original;
    HW_ASSIGN(const bool is_running,
              bucket_.has_new_segment(options_.prefix + engine::partition_folder(name.topic, name.id)));
    if (!is_running) return note_loss(partition.report, lacking(lost_end->begin, lost_end->end));
    partition.report.notes.emplace_back(
        "the original cluster is running, and has uploaded more records in the meantime");
    return {};
  }

  Result<void> report_plan(PartitionPlan& partition, const FoundSegments& found) const {
    const SegmentChain& log = partition.log;
    const restore::HistoryPlan& history = partition.history;
    RestoredPartition& report = partition.report;
    report.start = log.start;
    report.end = log.end;
    report.segments = log.segments.size();
    for (const SegmentChain::Gap& gap : log.gaps) {
      std::string loss = fmt::format("offsets {} to {} are in no usable segment", gap.begin, gap.end - 1);
      for (const FoundSegments::Unusable& one : found.unusable)
        if (gap.begin <= one.base_offset && one.base_offset < gap.end) loss += "; " + one.cause;
      HW_TRY(note_loss(report, loss));
    }
    for (const FoundSegments::Unusable& one : found.unusable)
      if (one.base_offset >= log.end)
        HW_TRY(note_loss(report, fmt::format("offsets from {} on are lost: {}", one.base_offset, one.cause)));
    const auto deleted = std::ranges::count_if(found.usable, [&history](const tiering::RemoteSegment& segment) {
      return segment.last_offset < history.start;
    });
    if (deleted > 0)
      report.notes.push_back(
          fmt::format("{} segments are left out, because the original partition's log started at offset {}", deleted,
                      history.start));
    if (!history.diverged.empty())
      report.notes.push_back(
          fmt::format("{} segments have records that a later leader did not have, as after an unclean election; those "
                      "records are left out",
                      history.diverged.size()));
    return {};
  }

  Result<void> plan_fillers(PartitionPlan& partition) {
    const SegmentChain& log = partition.log;
    engine::FillerPlanner planner(bucket_.storage(), partition.original, producers_);
    for (const SegmentChain::Gap& gap : log.gaps) {
      HW_ASSIGN(Filler filler, session_.wait(planner.fill_gap(log, gap)));
      add_filler(partition, std::move(filler));
    }
    Filler last{log.end, log.end, bucket_.now().ms, {}, {}};
    if (!log.segments.empty()) {
      HW_ASSIGN(last, session_.wait(planner.fill_end(log.segments.back())));
    }
    Offset& next_offset = partition.history.next_offset;
    next_offset = last.end = std::max({last.end, next_offset, log.end + options_.skipped_offsets});
    if (last.end - last.begin > INT32_MAX)
      return failure(
          fmt::format("{}: the gap in the offsets that starts at {} is too large (more than 2147483647 offsets). To "
                      "restore the other segments, move the segments that precede the gap out of the store",
                      partition.report.name.text(), last.begin));
    if (last.begin < last.end) add_filler(partition, std::move(last));
    return {};
  }

  static void add_filler(PartitionPlan& partition, Filler filler) {
    for (const auto& [producer, entry] : filler.aborted)
      partition.report.notes.push_back(
          fmt::format("the transaction of producer {} from offset {} on is aborted, because the store lacks its commit "
                      "or abort marker",
                      producer, entry.txn_first_offset));
    partition.fillers.push_back(std::move(filler));
  }

  Result<void> check_groups(const SavedGroupOffsets& groups) {
    const engine::SavedPartition saved = original_.description.value_or(engine::SavedPartition());
    for (TopicPartition offsets{saved.offsets_topic, 0}; offsets.index < saved.offsets_partitions; ++offsets.index) {
      const auto found = groups.objects.find(offsets);
      if (found != groups.objects.end() && !found->second.has_value()) continue;
      const std::string missing =
          bucket_.store().name_of(options_.prefix + engine::saved_groups_key(offsets)) + " is missing";
      return note_loss(partitions_.front().report, "the offsets of groups may be incomplete: " +
                                                       (found != groups.objects.end() ? *found->second : missing));
    }
    return {};
  }

  // An offset outside the log would be reset, and with auto.offset.reset=latest the group would skip records.
  Result<void> plan_offsets(const SavedGroupOffsets& groups) {
    HW_TRY(check_groups(groups));
    const auto saved = groups.by_topic.find(original_.id);
    if (saved == groups.by_topic.end()) {
      partitions_.front().report.notes.emplace_back(
          "the store has no group offsets for this topic, so consumers start according to their auto.offset.reset");
      return {};
    }
    for (const auto& [group, entries] : saved->second)
      for (const auto& [index, entry] : entries) {
        if (index >= original_.partitions) continue;
        PartitionPlan& partition = partitions_[static_cast<std::size_t>(index)];
        RestoredPartition& report = partition.report;
        const Offset restored = std::clamp(entry.offset, report.start, report.end);
        // A group that has read everything must not show the unused offsets as its lag.
        const Offset offset = restored == report.end ? partition.local_start() : restored;
        offsets_[group][report.name] = {offset,
                                        restored_metadata(entry.metadata, entry.offset, report.start, report.end)};
        note_service_group(group, entry.metadata, partitions_.front().report.notes);
        report.notes.push_back(
            fmt::format("group {} resumes at offset {}{}", group, offset,
                        restored == entry.offset
                            ? ""
                            : fmt::format(" instead of {}, which is outside the restored offset range", entry.offset)));
      }
    return {};
  }

  configs::ConfigMap topic_settings() const {
    configs::ConfigMap settings{{"retention.ms", "-1"}, {"retention.bytes", "-1"}};
    if (original_.description.has_value()) settings = original_.description->settings;
    for (const auto& [key, value] : options_.settings) settings[key] = value;
    settings["remote.storage.enable"] = "true";
    return settings;
  }

  void plan_lineage() {
    api::Lineage::Original original{original_.id.to_text()};
    for (const PartitionPlan& partition : partitions_)
      original.partitions.push_back({partition.report.end, partition.local_start()});
    lineage_ = lineage_after(std::move(original), topic_settings(), partitions_.front().report.notes);
  }

  Result<void> refuse_expiry(const LiveTopic* unfinished) const {
    if (options_.accepts_expiry) return {};
    std::vector<RestoredRecords> all;
    for (const PartitionPlan& partition : partitions_) {
      const auto& segments = partition.log.segments;
      if (segments.empty()) continue;
      // The first segment goes only if the others reach the limit without it.
      RestoredRecords& records = all.emplace_back(partition.original.id.index, segments.front().max_timestamp_ms);
      for (std::size_t i = 1; i < segments.size(); ++i) records.bytes += segments[i].size_bytes;
    }
    const configs::ConfigMap settings = topic_settings();
    HW_ASSIGN(auto reason, find_expiry(session_, original_.name, unfinished == nullptr ? &settings : nullptr, all));
    return reason.has_value() ? failure(std::move(*reason)) : Result<void>();
  }

  Result<void> create() {
    const std::optional<engine::SavedPartition>& saved = original_.description;
    configs::ConfigMap settings = topic_settings();
    settings.insert(keys_.begin(), keys_.end());
    admin::NewTopic topic{original_.name, original_.partitions};
    if (saved.has_value()) topic.replication_factor = saved->replication_factor;
    HW_ASSIGN(id_, create_restored_topic(session_, topic, settings, options_));
    return {};
  }

  Result<void> resume(const LiveTopic& unfinished) {
    id_ = unfinished.id;
    if (unfinished.restoring->plan_checksum == topic_.plan_checksum && unfinished.partitions == original_.partitions)
      return {};
    return failure(
        "its restore was interrupted, and the options or the original topic's objects have changed since. Use the same "
        "options as before, or delete the topic and run the command again; deleting it does not delete those objects");
  }

  Result<void> fill() {
    RecordedSegments recorded(session_);
    for (std::int32_t index = 0; index < original_.partitions; ++index) recorded.track({id_, index});
    HW_TRY(recorded.wait_for_topic());
    HW_TRY(recorded.catch_up());
    for (const PartitionPlan& partition : partitions_) HW_TRY(fill_partition(partition, recorded));
    HW_TRY(wait_for_replicas());
    HW_TRY(read_sample());
    for (const auto& [group, committed] : offsets_) {
      const auto done = session_.call("offsetCommit", admin::commit_group_offsets(session_.admin(), group, committed));
      if (done) continue;
      return failure(fmt::format("The offsets of group {} cannot be set{}: {}", group,
                                 done.error().code == api::ErrorCode::unknown_member_id ? " while it has members" : "",
                                 failure_of(done.error()).text));
    }
    std::vector<admin::ConfigChange> changes{{std::string(api::lineage_key), lineage_}};
    for (const auto& entry : keys_) changes.push_back({entry.first, std::nullopt});
    const admin::ConfigResource resource{admin::ConfigKind::topic, original_.name};
    return as_result(session_.call("incrementalAlterConfigs", admin::alter_config(session_.admin(), resource, changes),
                                   resource.name));
  }

  Result<void> fill_partition(const PartitionPlan& partition, RecordedSegments& recorded) {
    const tiering::NamedPartition name{original_.name, {id_, partition.original.id.index}};
    const std::set<Uuid>& known = recorded.at(name.id).ever_recorded;
    std::vector<tiering::RemoteSegment> segments;
    std::vector<std::string> manifests;
    for (tiering::RemoteSegment segment : partition.log.segments) {
      if (known.contains(segment.id)) continue;
      const engine::RemoteSegmentKey key = key_of(partition.original, segment);
      const Bucket::Location location = bucket_.location_of(key);
      manifests.push_back(options_.prefix + engine::main_path(key) +
                          std::string(object_suffix(SegmentObject::manifest)));
      segment.custom_metadata = engine::encode_custom_metadata({std::nullopt, location.prefix, location.path});
      segments.push_back(std::move(segment));
    }
    HW_TRY(bucket_.for_each(
        segments.size(), "Writing manifests of " + partition.report.name.text(),
        [&](std::size_t i) { return link_segment(bucket_, manifests[i], key_of(name, segments[i]), segments[i]); }));
    for (const Filler& filler : partition.fillers) {
      engine::FillerObjects made = engine::make_filler(name, filler, partition.history.epochs);
      if (known.contains(made.segment.id)) continue;
      const auto uploaded = session_.wait(bucket_.storage().upload(std::move(made.upload)));
      if (!uploaded) return failure(uploaded.error().text);
      if (!uploaded->custom_metadata.empty()) made.segment.custom_metadata = uploaded->custom_metadata;
      segments.push_back(std::move(made.segment));
    }
    return recorded.write(name, segments);
  }

  // A replica that made its log after the keys are gone would be in sync, and begin at offset 0.
  Result<void> wait_for_replicas() {
    for (Attempts attempts = session_.attempts();;) {
      HW_ASSIGN(const admin::Metadata metadata,
                as_result(session_.call("describeTopics",
                                        admin::fetch_metadata(session_.admin(), admin::TopicNames{original_.name}))));
      const auto& topic = metadata.topics.at(original_.name);
      std::string missing = "The topic is not in the brokers' metadata";
      if (topic && topic->id == id_ && topic->partitions.size() == partitions_.size())
        missing = find_missing_log(*topic);
      if (missing.empty()) return {};
      if (!attempts.again()) return failure(missing);
    }
  }

  // The brokers may lack a key pair or a permission that this command has.
  Result<void> read_sample() {
    const auto partition =
        std::ranges::max_element(partitions_, {}, [](const PartitionPlan& one) { return one.log.segments.size(); });
    if (partition->log.segments.empty()) return {};
    for (const Offset offset : {partition->log.start, partition->log.end - 1, partition->local_start() - 1}) {
      HW_ASSIGN(const auto error, find_read_error(session_, partition->report.name, id_, offset));
      if (!error.has_value()) continue;
      const std::string loss =
          fmt::format("the brokers cannot read offset {} ({}); the leader's log says why", offset, *error);
      partition->report.notes.push_back(loss);
      if (options_.accepts_loss) continue;
      return failure(
          fmt::format("{}: {}. The brokers need the original cluster's encryption key pairs and permission to read its "
                      "objects. If an object is damaged, restore it or add --accept-loss",
                      partition->report.name.text(), loss));
    }
    return {};
  }

  std::string find_missing_log(const admin::TopicDescription& topic) {
    std::map<NodeId, PartitionNames> replicas;
    for (const admin::PartitionDescription& partition : topic.partitions)
      for (const NodeId broker : partition.replicas) replicas[broker].insert({topic.name, partition.index});
    admin::LogEnds ends = session_.wait(admin::list_log_ends(session_.admin(), replicas));
    for (const auto& [broker, names] : replicas)
      for (const PartitionName& name : names) {
        const Offset wanted = partitions_[static_cast<std::size_t>(name.index)].local_start();
        if (const auto end = ends[broker].find(name); end == ends[broker].end() || end->second < wanted)
          return fmt::format(
              "Broker {} has no log of {}, or its log ends before offset {}; check that the broker runs this release "
              "of Highwater, because other brokers may not support the restore",
              broker, name.text(), wanted);
      }
    return {};
  }

  Session& session_;
  Bucket& bucket_;
  const RestoreOptions& options_;
  const SavedTopic& original_;
  std::vector<PartitionPlan> partitions_;
  Epoch last_epoch_ = 0;  // of all segments
  engine::SeenProducers producers_;
  std::map<std::string, client::OffsetsToCommit> offsets_;  // by group
  configs::RestoredTopic topic_;
  configs::ConfigMap keys_;
  std::optional<std::string> lineage_;
  Uuid id_;
};

}  // namespace

// All are created before any is finished, so that the next run finds every topic of an interrupted one.
Result<std::vector<Result<RestoredPartitions>>> create_topics(const Command& command, const RestoreOptions& options,
                                                              std::span<const SavedTopic* const> originals,
                                                              const LiveTopics& live) {
  std::vector<Result<RestoredPartitions>> results;
  if (originals.empty()) return results;
  HW_ASSIGN(const SavedGroupOffsets groups, find_saved_offsets(command.bucket, options.prefix));
  std::deque<TopicRestore> restores;
  for (const SavedTopic* original : originals) {
    const auto unfinished = live.find(original->name);
    const Result<void> begun = restores.emplace_back(command, options, *original)
                                   .begin(groups, unfinished != live.end() ? &unfinished->second : nullptr);
    results.emplace_back();
    if (!begun) results.back() = std::unexpected(begun.error());
  }
  Result<void> store;
  if (!options.is_dry_run && std::ranges::any_of(results, [](const auto& result) { return result.has_value(); }))
    store = wait_for_marker(command.session, command.bucket);
  for (std::size_t i = 0; i < results.size(); ++i, restores.pop_front())
    if (results[i].has_value()) results[i] = restores.front().finish(store);
  return results;
}

}  // namespace highwater::tools::tiered
