// Records the segments of live topics again. A recorded segment lets replicas remove their own copy and is deleted by
// this cluster's retention, so one that a second cluster may have written is left alone. A leader whose log ends before
// a recorded segment continues behind it (broker/engine/remote/tiering/log_resumer.h).
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/restore/history_plan.h"
#include "broker/recovery/bucket/fillers.h"
#include "cli/tiered/found_segments.h"
#include "cli/tiered/recorded_segments.h"
#include "cli/tiered/restore_steps.h"
#include "client/admin/copies.h"
#include "common/foundation/base/try.h"

namespace highwater::tools::tiered {
namespace {

using engine::SegmentObject;

constexpr Duration resumption_time_max = Duration::from_seconds(60);

class PartitionRebuild {
 public:
  PartitionRebuild(const Command& command, tiering::NamedPartition name, const LiveLog& log, bool takes_over)
      : session_(command.session),
        bucket_(command.bucket),
        name_(std::move(name)),
        log_(log),
        takes_over_(takes_over) {}

  // The segments to record, oldest first.
  Result<std::vector<tiering::RemoteSegment>> find_lost(std::vector<ListedSegment> listed,
                                                        const RecordedSegments::Partition& recorded,
                                                        RestoredPartition& report) {
    std::erase_if(listed, [&](const ListedSegment& one) { return recorded.ever_recorded.contains(one.key.id); });
    HW_ASSIGN(FoundSegments found, describe_segments(bucket_, bucket_.prefix(), listed));
    for (const FoundSegments::Unusable& unusable : found.unusable)
      report.notes.push_back("a segment is not recorded in the remote log metadata: " + unusable.cause);
    if (found.usable.empty()) return found.usable;

    std::vector<tiering::RemoteSegment> all;
    for (const tiering::RemoteSegment* segment : recorded.index.finished()) all.push_back(*segment);
    const std::size_t trusted = all.size();
    all.insert(all.end(), found.usable.begin(), found.usable.end());
    HW_ASSIGN(const Conflicts conflicts, find_conflicts(bucket_, name_, all, trusted));
    std::set<std::size_t> doubtful;
    for (const auto& [one, other] : conflicts) doubtful.insert({one, other});
    std::vector<tiering::RemoteSegment> lost;
    bool has_rival = false;
    for (std::size_t i = trusted; i < all.size(); ++i) {
      HW_ASSIGN(const bool agrees, doubtful.contains(i) ? Result<bool>(false) : agrees_with_leader(all[i]));
      if (agrees) {
        lost.push_back(all[i]);
        continue;
      }
      has_rival = report.is_incomplete = true;
      report.notes.push_back(
          fmt::format("{} is not added to the remote log metadata, because {} has different records at the same "
                      "offsets. Either another cluster wrote the segment, or an unclean election removed its records; "
                      "move the objects that do not belong to this cluster out of the store",
                      bucket_.storage().object_name(key_of(name_, all[i]), SegmentObject::log),
                      doubtful.contains(i) ? "another segment" : "the leader"));
    }
    const auto is_ahead = [this](const tiering::RemoteSegment& one) { return continues_log(one); };
    if ((has_rival || !takes_over_) && std::erase_if(lost, is_ahead) > 0) {
      report.is_incomplete = true;
      report.notes.push_back(
          has_rival ? "the segments after the end of the log are not added to the remote log metadata either"
                    : fmt::format("the bucket has records after offset {}, where the log ends. If they belong to this "
                                  "cluster, and no copy of the cluster is running, add --take-over to restore them",
                                  log_.end));
    }
    // Apache Kafka's lookup misses offsets of a segment if one that it contains is recorded after it.
    std::ranges::sort(lost, {}, &tiering::RemoteSegment::last_offset);
    return lost;
  }

 private:
  bool continues_log(const tiering::RemoteSegment& segment) const {
    return segment.last_offset >= log_.end && !cut_.contains(segment.id);
  }

  // Compares the last batch that both have. A segment that an unclean election has cut is needed all the same if it
  // begins below the local start; the brokers read it only as far as their epochs agree.
  Result<bool> agrees_with_leader(const tiering::RemoteSegment& segment) {
    const Offset offset = std::min(segment.last_offset, log_.end - 1);
    if (offset < std::max(segment.base_offset, log_.local_start)) return true;
    const auto size = static_cast<std::uint64_t>(segment.size_bytes);
    const auto stored =
        session_.wait(engine::find_stored_batch(bucket_.storage(), key_of(name_, segment), size, offset));
    if (!stored) return failure(stored.error().text);
    if (!stored->has_value() || (*stored)->last_offset < log_.local_start) return true;
    auto fetch = admin::fetch_batches(session_.admin(), {name_.topic, name_.id.index}, name_.id.topic_id,
                                      std::min(offset, (*stored)->last_offset), 1);
    HW_ASSIGN(const Slice batches, as_result(session_.call("fetch", std::move(fetch), name_.topic)));
    const std::optional<engine::BatchIdentity> local = engine::identify_batch(batches.view());
    if (!local.has_value())
      return failure(fmt::format("the leader returned no record at offset {}; run the command again", offset));
    if (local == *stored) return true;
    cut_.insert(segment.id);
    return local->leader_epoch != (*stored)->leader_epoch && segment.base_offset < log_.local_start;
  }

  Session& session_;
  Bucket& bucket_;
  tiering::NamedPartition name_;
  LiveLog log_;
  bool takes_over_;
  std::set<Uuid> cut_;  // by an unclean election
};

// Takes out the segments whose objects are gone. One that the listing lacks may have been uploaded since, so the store
// is asked until it has confirmed a loss.
Result<void> drop_absent(const Command& command, const tiering::NamedPartition& name, const LiveLog& log,
                         std::vector<tiering::RemoteSegment>& segments, RestoredPartition& report) {
  Bucket& bucket = command.bucket;
  std::vector<tiering::RemoteSegment> present;
  bool has_loss = false;
  for (tiering::RemoteSegment& segment : segments) {
    const engine::RemoteSegmentKey key = engine::key_of(name, segment);
    HW_ASSIGN(const ObjectSizes sizes, bucket.sizes_at(bucket.location_of(key)));
    const bool is_needed = segment.last_offset >= log.start && segment.base_offset < log.local_start;
    const bool is_doubtful = is_needed && !sizes.is_complete();
    if (is_doubtful && !has_loss) {
      const auto checked =
          command.session.wait(bucket.storage().check(key, static_cast<std::uint64_t>(segment.size_bytes)));
      if (!checked && !engine::is_lost(checked.error())) return failure(checked.error().text);
      has_loss = !checked;
      if (has_loss)
        report.notes.push_back(
            fmt::format("{}. If the topic was deleted after a backup that you have restored, its objects were deleted "
                        "too. Unless the bucket has older versions of them, delete the topic again; if a newer topic "
                        "of that name is in the bucket, you can then restore it",
                        checked.error().text));
    }
    if (!is_doubtful || !has_loss) present.push_back(std::move(segment));
  }
  segments = std::move(present);
  return {};
}

// The leader's epochs are not known here, so `segments` are those that agree with its log.
Result<void> report_plan(std::span<const tiering::RemoteSegment> segments, const LiveLog& log,
                         RestoredPartition& report) {
  std::array copies{restore::Copy{.name = "the leader", .log_start = log.start, .known_end = log.end},
                    restore::Copy{.name = "the bucket", .log_start = log.start}};
  copies[0].extents.push_back({log.local_start, log.end});
  report.start = report.end = log.start;
  for (const tiering::RemoteSegment& segment : segments) {
    copies[1].extents.push_back({segment.epochs.front().start_offset, segment.last_offset + 1});
    report.end = std::max(report.end, segment.last_offset + 1);
  }
  HW_ASSIGN(const restore::HistoryPlan plan, restore::plan_history(copies));
  report.plan = restore::describe(plan, copies);
  for (const restore::Gap& gap : plan.gaps) {
    if (gap.begin >= log.local_start) break;  // the leader decides these when it continues
    report.is_incomplete = true;
    report.notes.push_back(fmt::format(
        "offsets {} to {} are neither local nor in a usable segment. Restore their objects and run the command again, "
        "add --accept-loss so that consumers skip them, or delete all offsets below {} with kafka-delete-records",
        gap.begin, gap.end - 1, gap.end));
  }
  return {};
}

// --accept-loss: uploads a segment of markers for each gap between two remote segments, and returns those.
Result<std::vector<tiering::RemoteSegment>> fill_gaps(const Command& command, const tiering::NamedPartition& name,
                                                      std::span<const tiering::RemoteSegment> segments,
                                                      const LiveLog& log, RestoredPartition& report) {
  restore::Copy copy{.name = "the bucket", .log_start = log.start};
  for (const tiering::RemoteSegment& segment : segments)
    copy.extents.push_back({segment.epochs.front().start_offset, segment.last_offset + 1});
  HW_ASSIGN(const restore::HistoryPlan plan, restore::plan_history({&copy, 1}));
  std::vector<engine::ChainLink> links;
  for (const restore::Piece& piece : plan.pieces) links.push_back({segments[piece.extent], piece.begin, piece.end});
  const engine::SegmentChain chain = engine::chain_segments(std::move(links));
  engine::RemoteStorage& storage = command.bucket.storage();
  engine::SeenProducers seen;
  engine::FillerPlanner planner(storage, name, seen);
  std::vector<tiering::RemoteSegment> fillers;
  for (const engine::SegmentChain::Gap& gap : chain.gaps) {
    if (gap.end > log.local_start) break;
    HW_ASSIGN(const engine::Filler filler, command.session.wait(planner.fill_gap(chain, gap)));
    const engine::RemoteSegmentKey next = key_of(name, chain.segments[gap.after + 1]);
    HW_ASSIGN(const Slice text,
              command.session.wait(engine::read_stored_index(storage, next, engine::RemoteIndex::leader_epochs)));
    HW_ASSIGN(log::EpochCache epochs, log::EpochCache::from_checkpoint_text(as_text(text.view())));
    if (!epochs.epoch_at(gap.begin).has_value()) continue;
    engine::FillerObjects made = engine::make_filler(name, filler, std::move(epochs));
    const auto uploaded = command.session.wait(storage.upload(std::move(made.upload)));
    if (!uploaded) return failure(uploaded.error().text);
    if (!uploaded->custom_metadata.empty()) made.segment.custom_metadata = uploaded->custom_metadata;
    fillers.push_back(std::move(made.segment));
    report.notes.push_back(
        fmt::format("offsets {} to {} are lost, and consumers now skip them", gap.begin, gap.end - 1));
  }
  return fillers;
}

// Leaders look for recorded segments behind their logs once in a task interval.
void wait_for_leaders(const Command& command, std::vector<RestoredPartitions>& all) {
  Attempts attempts(command.session.reactor(), command.task_interval * 2 + resumption_time_max);
  for (RestoredPartitions& topic : all)
    for (RestoredPartition& report : topic.partitions) {
      if (report.segments == 0) continue;
      const auto has_resumed = [&] {
        const Result<LiveLog> log =
            find_live_logs(command.session, {report.name}, admin::Leaderless::fail).at(report.name);
        return log.has_value() && log->end >= report.end;
      };
      bool is_done = has_resumed();
      while (!is_done && attempts.again()) is_done = has_resumed();
      if (is_done) continue;
      report.is_incomplete = true;
      report.notes.push_back(
          fmt::format("the leader has not yet moved its log end offset past {}, the last offset in remote storage; see "
                      "the broker's log for the cause",
                      report.end - 1));
    }
}

}  // namespace

// Uploads and deletions go on. The metadata is read after the listing, so it knows what the brokers were writing.
Result<std::vector<RestoredPartitions>> rebuild_metadata(const Command& command, const RestoreOptions& options,
                                                         const LiveTopics& topics) {
  std::vector<RestoredPartitions> all;
  if (topics.empty()) return all;
  Bucket& bucket = command.bucket;
  RecordedSegments recorded(command.session);
  PartitionNames names;
  for (const auto& [topic, live] : topics) {
    HW_TRY(bucket.sizes_at({bucket.prefix(), engine::partition_folder(topic, {live.id, 0})}));
    for (std::int32_t index = 0; index < live.partitions; ++index) {
      recorded.track({live.id, index});
      names.insert({topic, index});
    }
  }
  const LiveLogs logs = find_live_logs(command.session, names, admin::Leaderless::wait);
  HW_TRY(recorded.wait_for_topic());
  HW_TRY(recorded.catch_up());
  const LiveLogs later = find_live_logs(command.session, names, admin::Leaderless::fail);
  const auto rebuild = [&](const tiering::NamedPartition& name, RestoredPartition& report,
                           Originals& originals) -> Result<void> {
    HW_ASSIGN(LiveLog log, Result<LiveLog>(logs.at(report.name)));
    if (const Result<LiveLog>& now = later.at(report.name)) log.start = now->start;
    HW_ASSIGN(auto listed, bucket.segments(bucket.prefix(), engine::partition_folder(name.topic, name.id)));
    HW_ASSIGN(auto segments, PartitionRebuild(command, name, log, options.takes_over)
                                 .find_lost(std::move(listed), recorded.at(name.id), report));
    if (!options.is_dry_run) HW_TRY(recorded.write(name, segments));
    report.segments = segments.size();
    report.result = segments.empty() ? "unchanged" : "rebuilt";
    for (const tiering::RemoteSegment* segment : recorded.at(name.id).index.finished()) segments.push_back(*segment);
    for (const tiering::RemoteSegment& segment : segments) note_original(bucket, name, segment, originals);
    if (options.accepts_loss && !options.is_dry_run && !report.is_incomplete) {
      HW_ASSIGN(const auto fillers, fill_gaps(command, name, segments, log, report));
      HW_TRY(recorded.write(name, fillers));
      segments.insert(segments.end(), fillers.begin(), fillers.end());
    }
    const std::size_t count = segments.size();
    HW_TRY(drop_absent(command, name, log, segments, report));
    HW_TRY(report_plan(segments, log, report));
    if (report.is_incomplete && segments.size() < count) report.result = "incomplete";
    return {};
  };
  for (const auto& [topic, live] : topics) {
    RestoredPartitions& restored = all.emplace_back(live.id);
    for (std::int32_t index = 0; index < live.partitions; ++index) {
      RestoredPartition& report = restored.partitions.emplace_back(PartitionName{topic, index}, "failed");
      if (const auto done = rebuild({topic, {live.id, index}}, report, restored.originals); !done) {
        report.is_incomplete = true;
        report.notes.push_back(done.error().text);
      }
    }
  }
  if (!options.is_dry_run) wait_for_leaders(command, all);
  return all;
}

}  // namespace highwater::tools::tiered
