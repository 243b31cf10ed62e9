#include "broker/engine/remote/tiering/resume_attempt.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/remote/tiering/segment_upload.h"
#include "broker/machines/controller/random_id.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/machines/restore/resumption.h"
#include "broker/recovery/bucket/fillers.h"
#include "broker/recovery/bucket/outdated_topic.h"
#include "broker/recovery/bucket/stored_log.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"

namespace highwater::engine {

namespace {

using restore::Resumption;

constexpr std::size_t segments_per_write = 64;
constexpr Duration epoch_request_time_max = Duration::from_seconds(10);

// The replica may be closed or lose its election at any suspension, so it is looked up again after each.
class ResumeAttempt {
 public:
  ResumeAttempt(TieringShared& shared, const HostedPartition& hosted, std::set<Uuid>& unreadable)
      : shared_(shared),
        name_{hosted.assignment.topic, hosted.assignment.partition},
        epoch_(hosted.partition->leader_epoch()),
        is_mirror_(!hosted.settings.mirror.empty()),
        unreadable_(unreadable),
        stored_(shared.reactor, shared.storage, shared.settings.format.key_prefix, name_) {
    shared_.metadata.track(name_.id);
  }
  ResumeAttempt(const ResumeAttempt&) = delete;
  ResumeAttempt& operator=(const ResumeAttempt&) = delete;
  ~ResumeAttempt() { shared_.metadata.untrack(name_.id); }

  bool needs_operator() const { return needs_operator_; }

  io::Task<Result<void>> run() {
    auto bucket = co_await read_bucket();
    if (!bucket) co_return std::unexpected(bucket.error());
    const auto decided = co_await decide(std::move(*bucket));
    if (!decided) co_return std::unexpected(decided.error());
    if (decided->action == Resumption::Action::wait)
      co_return wait_for_operator(
          fmt::format("the bucket has segments of this log up to offset {} that are missing from {}. If this node runs "
                      "on an older copy of its data and the original is gone, run `highwater tiered restore "
                      "--take-over`. If a copy of this cluster has written the segments, move them out of the bucket",
                      decided->plan.end - 1, tiering::metadata_topic));
    Result<void> done;
    // A mirror copies what no segment has from its source again.
    if (decided->action == Resumption::Action::adopt && !(is_mirror_ && decided->adopted.empty()))
      done = co_await adopt(*decided);
    if (done) done = co_await check_settings();
    if (!done) co_return done;
    HostedPartition* const hosted = current();
    if (hosted == nullptr) co_return changed();
    hosted->partition->compared_remote_end = recorded_end_;
    pass_end_check(*hosted, decided->plan.next_offset);
    co_return done;
  }

 private:
  HostedPartition* current() const {
    HostedPartition* const hosted = find_elected(shared_, name_.id);
    return hosted != nullptr && hosted->partition->leader_epoch() == epoch_ ? hosted : nullptr;
  }
  static std::unexpected<Failure> changed() { return failure("its leader epoch has changed"); }
  std::unexpected<Failure> wait_for_operator(std::string text) {
    needs_operator_ = true;
    return failure(std::move(text));
  }
  RemoteSegmentKey key(const tiering::RemoteSegment& segment) const { return key_of(name_, segment); }

  // The replica expires and saves nothing meanwhile, so the newer state stays for `tiered restore`.
  io::Task<Result<void>> check_settings() {
    if (current() == nullptr) co_return changed();
    if (!current()->partition->has_restored_metadata()) co_return Result<void>();
    const auto saved = co_await stored_.read_saved();
    if (!saved) co_return std::unexpected(saved.error());
    const metadata::TopicImage* const topic = shared_.barrier.image->find_topic(name_.id.topic_id);
    if (current() == nullptr || topic == nullptr) co_return changed();
    const configs::TopicSettings& settings = current()->settings;
    const bool has_more_partitions = std::cmp_greater(saved->partitions, topic->partitions.size());
    const bool expires_early =
        settings.cleanup_delete && (retains_more(*saved, "retention.ms", settings.retention_ms) ||
                                    retains_more(*saved, "retention.bytes", settings.retention_bytes));
    if (!has_more_partitions && !expires_early) co_return Result<void>();
    co_return wait_for_operator(fmt::format(
        "this node was restored from a backup, but remote storage shows that the topic got {} after that backup was "
        "made. To apply the newer topic settings from remote storage, run `highwater tiered restore --take-over`",
        has_more_partitions ? "more partitions" : "a longer retention"));
  }

  // The marker shows that this is the cluster's store, and not an empty mount point.
  io::Task<Result<restore::Copy>> read_bucket() {
    Result<void> done = co_await shared_.metadata.load(name_.id);
    if (done) done = co_await shared_.claims.require_marker();
    if (!done) co_return std::unexpected(done.error());
    auto listing = co_await stored_.list(0);
    if (!listing) co_return std::unexpected(listing.error());
    const tiering::SegmentIndex* const index = shared_.metadata.find_index(name_.id);
    if (index == nullptr) co_return failure("its metadata is being loaded again");
    const Offset deleted_end = index->deleted_end();
    take_recorded(*index, *listing);
    auto others = co_await stored_.describe(*listing);
    if (!others) co_return std::unexpected(others.error());
    segments_.insert(segments_.end(), others->begin(), others->end());
    auto copy = co_await stored_.read_copy(segments_);
    if (copy) copy->known_end = std::max({copy->known_end, recorded_end_, deleted_end});
    if (copy && segments_.empty()) copy->log_start = std::max(copy->log_start, deleted_end);
    co_return copy;
  }

  // Leaves in the listing the segments that only their manifests describe.
  void take_recorded(const tiering::SegmentIndex& index, StoredLog::Listing& listing) {
    for (const tiering::RemoteSegment* segment : index.finished()) {
      recorded_end_ = segment->last_offset + 1;
      recorded_epochs_.insert(recorded_epochs_.end(), segment->epochs.begin(), segment->epochs.end());
      const auto listed = listing.find(segment->id);
      const bool is_there = !shared_.storage.is_listable(key(*segment)) ||
                            (listed != listing.end() && listed->second.objects == all_segment_objects);
      if (is_there && !segment->may_vanish() && !unreadable_.contains(segment->id)) segments_.push_back(*segment);
    }
    recorded_ = segments_.size();
    std::erase_if(listing, [&](const auto& entry) {
      const tiering::RemoteSegment* known = index.find(entry.first);
      if (unreadable_.contains(entry.first)) return true;
      if (known != nullptr) return known->state != tiering::SegmentState::copy_started || known->may_vanish();
      return !is_foreign(entry.first, entry.second.key.start_offset, index);
    });
    // This cluster has begun these uploads, and a backup or a crash has come before their end.
    for (const auto& entry : listing)
      if (index.find(entry.first) != nullptr) begun_.insert(entry.first);
  }

  io::Task<Result<Resumption>> decide(restore::Copy bucket) {
    const HostedPartition* const hosted = current();
    if (hosted == nullptr) co_return changed();
    const Partition& partition = *hosted->partition;
    const LogStore& store = partition.store();
    local_ = {store.local_start(), store.end()};
    restore::ResumptionEvidence evidence{{"the replica",
                                          "",
                                          name_.id.topic_id,
                                          store.start(),
                                          partition.next_offset(),
                                          store.admission().epochs(),
                                          {local_}},
                                         store.end(),
                                         std::move(bucket)};
    for (std::size_t i = 0; i < segments_.size(); ++i)
      evidence.is_recorded.push_back(i < recorded_ || begun_.contains(segments_[i].id));
    evidence.is_recovery = partition.has_resume_note();
    const auto differs = co_await has_other_last_batch();
    if (!differs) co_return std::unexpected(differs.error());
    evidence.has_other_records = *differs;
    co_return restore::decide_resumption(std::move(evidence));
  }

  // Leader epochs do not tell two clusters apart that began from one copy.
  io::Task<Result<bool>> has_other_last_batch() {
    const Offset last = local_.end - 1;
    std::optional<BatchIdentity> own;
    for (std::size_t i = recorded_; i < segments_.size() && local_.begin < local_.end; ++i) {
      const tiering::RemoteSegment& segment = segments_[i];
      if (segment.last_offset < last || segment.base_offset > last) continue;
      if (!own.has_value()) own = co_await identify_local_batch(last);
      const auto size = static_cast<std::uint64_t>(segment.size_bytes);
      const auto stored = co_await find_stored_batch(shared_.storage, key(segment), size, last);
      if (!stored && !is_lost(stored.error())) co_return failure(stored.error().text);
      if (own.has_value() && stored && stored->has_value() && are_rival_batches(*own, **stored, last)) co_return true;
    }
    co_return false;
  }

  static auto keep_open(HostedPartition& hosted) {
    hosted.users.begin();
    const auto end_use = [](HostedPartition* used) { used->users.end(); };
    return std::unique_ptr<HostedPartition, decltype(end_use)>(&hosted);
  }

  io::Task<std::optional<BatchIdentity>> identify_local_batch(Offset offset) {
    if (current() == nullptr) co_return std::nullopt;
    const auto hosted = keep_open(*current());
    const ReadLimits limits{.from = offset,
                            .upper = offset + 1,
                            .max_bytes = 1,
                            .first = ReadLimits::FirstBatch::whole,
                            .is_checked = true};
    const auto read = co_await hosted->partition->store().read(limits);
    if (!read.has_value() || read->slices.empty()) co_return std::nullopt;
    co_return identify_batch(read->slices.front().view());
  }

  io::Task<Result<void>> adopt(const Resumption& resumption) {
    Result<void> done = co_await check_overlaps();
    const Epoch last_epoch = std::max(resumption.plan.last_epoch, 0);
    if (done && last_epoch >= epoch_) done = co_await raise_epoch(last_epoch + 1);
    if (done) done = co_await read_back(resumption);
    if (!done) co_return done;
    if (current() == nullptr) co_return changed();
    current()->partition->begin_resuming();
    auto links = co_await link_segments(resumption);
    if (!links) co_return std::unexpected(links.error());
    const SegmentChain chain = chain_segments(std::move(*links));
    done = co_await record_adopted(resumption);
    if (!done) co_return done;
    const restore::Copy& bucket = resumption.copies[Resumption::from_bucket];
    if (bucket.known_end > bucket.log_start) uploaded_end_ = bucket.known_end;
    auto history = co_await fill(resumption.plan, chain);
    if (!history) co_return std::unexpected(history.error());
    if (current() == nullptr) co_return changed();
    current()->partition->begin_resuming();  // it may have begun to serve reads meanwhile
    auto restarted = shared_.cores.call<ErrorCode>(shared_.self, shared_.self, [&](Reply<ErrorCode> reply) {
      shared_.replicas.restart(name_.id, *history, std::move(reply));
    });
    const ErrorCode error = co_await std::move(restarted);
    if (error != ErrorCode::none) co_return failure(fmt::format("its log cannot be reset: {}", api::error_name(error)));
    const std::vector<std::string> lines = restore::describe(resumption.plan, resumption.copies);
    shared_.logger.warn(
        "{}-{} ended at offset {} locally, but remote storage has later records, so the log now continues after those "
        "records: {}",
        name_.topic, name_.id.index, local_.end, fmt::join(lines, "; "));
    co_return done;
  }

  io::Task<Result<void>> check_overlaps() {
    const auto overlaps = find_overlaps(segments_, recorded_);
    for (const auto& [one, other] : overlaps) {
      const auto differ = co_await have_other_records(shared_.storage, name_, segments_[one], segments_[other]);
      if (!differ) co_return std::unexpected(differ.error());
      if (*differ)
        co_return wait_for_operator(
            fmt::format("{} and {} have different records at the same offsets, so two clusters have written under this "
                        "prefix. Move the segments of one of them out of the store",
                        shared_.storage.object_name(key(segments_[one]), SegmentObject::log),
                        shared_.storage.object_name(key(segments_[other]), SegmentObject::log)));
    }
    co_return Result<void>();
  }

  // Always fails: the next attempt has the new epoch.
  io::Task<Result<void>> raise_epoch(Epoch wanted) {
    if (current() == nullptr) co_return changed();
    const Assignment& assignment = current()->assignment;
    messages::AlterPartitionRequest request;
    request.broker_id = shared_.barrier.broker;
    request.broker_epoch = shared_.barrier.broker_epoch;
    request.topics.emplace_back().topic_id = name_.id.topic_id;
    auto& proposal = request.topics.back().partitions.emplace_back();
    proposal.partition_index = name_.id.index;
    proposal.leader_epoch = assignment.leader_epoch;
    proposal.partition_epoch = assignment.partition_epoch;
    proposal.raised_leader_epoch = wanted;
    for (const NodeId node : assignment.in_sync) proposal.new_isr_with_epochs.push_back({node, -1});
    ControllerCaller caller;
    caller.deadline = shared_.reactor.now() + epoch_request_time_max;
    (void)co_await shared_.barrier.controller.ask<messages::AlterPartitionResponse>(request, std::move(caller));
    co_return failure(
        fmt::format("its remote records have leader epoch {}, and the controller has not raised the current epoch, {}, "
                    "above it, which new records require. Apache Kafka's controller raises the epoch only in leader "
                    "elections, so with that controller, trigger elections for this partition",
                    wanted - 1, epoch_));
  }

  // The restart removes the local records.
  io::Task<Result<void>> read_back(const Resumption& resumption) {
    for (const restore::Piece& piece : resumption.adopted) {
      if (piece.copy != Resumption::from_bucket ||
          std::max(piece.begin, local_.begin) >= std::min(piece.end, local_.end))
        continue;
      const tiering::RemoteSegment& segment = segments_[piece.extent];
      const auto size = static_cast<std::uint64_t>(segment.size_bytes);
      const auto checked = co_await shared_.storage.check_content(key(segment), size, segment.last_offset);
      if (checked) continue;
      if (is_lost(checked.error())) unreadable_.insert(segment.id);
      co_return failure(checked.error().text);
    }
    co_return Result<void>();
  }

  // Uploads the local segments whose records the bucket lacks.
  io::Task<Result<std::vector<ChainLink>>> link_segments(const Resumption& resumption) {
    std::vector<ChainLink> links;
    std::optional<tiering::RemoteSegment> uploaded;
    for (const restore::Piece& piece : resumption.adopted) {
      if (piece.copy == Resumption::from_bucket) {
        links.push_back({segments_[piece.extent], piece.begin, piece.end});
        continue;
      }
      for (Offset at = piece.begin; at < piece.end; at = links.back().end) {
        if (!uploaded.has_value() || uploaded->last_offset < at) {
          auto segment = co_await upload_local(at);
          if (!segment) co_return std::unexpected(segment.error());
          uploaded = std::move(*segment);
        }
        links.push_back({*uploaded, at, std::min(piece.end, uploaded->last_offset + 1)});
      }
    }
    co_return links;
  }

  io::Task<Result<tiering::RemoteSegment>> upload_local(Offset offset) {
    if (current() == nullptr) co_return changed();
    {
      const auto hosted = keep_open(*current());
      const bool has_rolled = co_await hosted->partition->store().roll_at(local_.end);
      if (!has_rolled) co_return failure("its last segment cannot be closed");
    }
    const Result<UploadSource> source = co_await shared_.sources.prepare(name_.id, offset);
    if (!source) co_return std::unexpected(source.error());
    auto uploaded = co_await upload(segment_of(*source), objects_of(RemoteSegmentKey(), *source));
    co_return uploaded;
  }

  io::Task<Result<tiering::RemoteSegment>> upload(tiering::RemoteSegment segment, SegmentUpload objects) {
    segment.id = controller::random_id(shared_.reactor.random());
    objects.segment = key(segment);
    Result<void> recorded = co_await record(started(segment));
    if (!recorded) co_return std::unexpected(recorded.error());
    const auto stored = co_await shared_.storage.upload(std::move(objects));
    if (!stored) co_return failure(stored.error().text);
    if (!stored->custom_metadata.empty()) segment.custom_metadata = stored->custom_metadata;
    recorded = co_await record(finished(segment));
    if (!recorded) co_return std::unexpected(recorded.error());
    co_return segment;
  }

  io::Task<Result<void>> record(tiering::SegmentChange change) {
    return shared_.metadata.write(name_, {std::move(change)});
  }
  tiering::SegmentChange started(tiering::RemoteSegment segment) const {
    segment.state = tiering::SegmentState::copy_started;
    segment.broker = shared_.barrier.broker;
    segment.event_timestamp_ms = shared_.reactor.wall_now().ms;
    segment.custom_metadata.reset();
    return segment;
  }
  tiering::SegmentChange finished(const tiering::RemoteSegment& segment) const {
    return tiering::SegmentUpdate{segment.id, tiering::SegmentState::copy_finished, shared_.barrier.broker,
                                  shared_.reactor.wall_now().ms, segment.custom_metadata};
  }

  // After a recovery also the segments that others cover: they would pass for those of a second writer.
  io::Task<Result<void>> record_adopted(const Resumption& resumption) {
    if (current() == nullptr) co_return changed();
    const bool takes_all = current()->partition->has_resume_note();
    std::vector<tiering::SegmentChange> changes;
    for (std::size_t i = recorded_; i < segments_.size(); ++i) {
      const tiering::RemoteSegment& segment = segments_[i];
      if (takes_all && !begun_.contains(segment.id)) changes.push_back(started(segment));
      if (takes_all || begun_.contains(segment.id)) changes.push_back(finished(segment));
      if (changes.empty() || (changes.size() < 2 * segments_per_write && i + 1 < segments_.size())) continue;
      const Result<void> written = co_await shared_.metadata.write(name_, changes);
      changes.clear();
      if (!written) co_return written;
    }
    recorded_end_ = std::max(recorded_end_, resumption.plan.end);
    co_return Result<void>();
  }

  // Lost objects may still be put back, so their offsets stay a gap that `status` reports.
  io::Task<Result<RemoteHistory>> fill(const restore::HistoryPlan& plan, const SegmentChain& chain) {
    RemoteHistory history{plan.start, std::max(plan.start, chain.end), plan.epochs};
    std::vector<Filler> fillers;
    SeenProducers at_gaps;
    FillerPlanner gap_planner(shared_.storage, name_, at_gaps);
    for (const SegmentChain::Gap& gap : chain.gaps) {
      const auto is_lost_there = [&gap](const restore::Gap& one) {
        return one.cause == restore::Gap::Cause::lost && one.begin < gap.end && gap.begin < one.end;
      };
      if (std::ranges::any_of(plan.gaps, is_lost_there)) continue;
      auto filler = co_await gap_planner.fill_gap(chain, gap);
      if (!filler) co_return std::unexpected(filler.error());
      fillers.push_back(std::move(*filler));
    }
    if (chain.segments.empty()) {
      fillers.push_back(skip_missing_objects(history, shared_.reactor.wall_now().ms));
    } else {
      const auto ended = co_await end_producers(chain.segments.back(), history, fillers);
      if (!ended) co_return std::unexpected(ended.error());
    }
    for (const Filler& filler : fillers) {
      FillerObjects made = make_filler(name_, filler, history.epochs);
      const auto uploaded = co_await upload(std::move(made.segment), std::move(made.upload));
      if (!uploaded) co_return std::unexpected(uploaded.error());
      for (const auto& [producer, entry] : filler.aborted)
        shared_.logger.warn(
            "The transaction of producer {} in {}-{} from offset {} on is aborted, because neither the local log nor "
            "remote storage has its commit or abort marker",
            producer, name_.topic, name_.id.index, entry.txn_first_offset);
    }
    co_return history;
  }

  // The last objects are missing. Their gap decides the open transactions when it is filled or put back.
  Filler skip_missing_objects(RemoteHistory& history, std::int64_t timestamp_ms) const {
    // Objects that are put back are read only where their epochs are those of the log.
    if (!history.epochs.latest().has_value()) history.epochs.assign(0, history.end);
    for (const log::EpochEntry& entry : recorded_epochs_)
      if (entry.epoch > history.epochs.latest().value_or(entry).epoch && entry.epoch < epoch_)
        history.epochs.assign(entry.epoch, std::max(entry.start_offset, history.end));
    history.producers = Slice::copy_of(log::encode_snapshot(log::ProducerTable()));
    history.epochs.assign(epoch_, uploaded_end_);
    history.end = uploaded_end_ + 1;
    return {uploaded_end_, history.end, timestamp_ms, {}, {}};
  }

  // No coordinator ends the transactions that are open there, and restored metadata may give the producers' ids out
  // again. A mirror has no offset to spare, and gets the markers from its source.
  io::Task<Result<void>> end_producers(const tiering::RemoteSegment& last, RemoteHistory& history,
                                       std::vector<Filler>& fillers) {
    if (is_mirror_) {
      auto snapshot = co_await read_stored_index(shared_.storage, key(last), RemoteIndex::producer_snapshot);
      if (!snapshot) co_return std::unexpected(snapshot.error());
      history.producers = Slice::copy_of(snapshot->view());
      co_return Result<void>();
    }
    if (uploaded_end_ > history.end) {
      fillers.push_back(skip_missing_objects(history, last.max_timestamp_ms));
      co_return Result<void>();
    }
    SeenProducers seen;
    FillerPlanner planner(shared_.storage, name_, seen);
    auto filler = co_await planner.fill_end(last);
    if (!filler) co_return std::unexpected(filler.error());
    history.producers = Slice::copy_of(log::encode_snapshot(log::ProducerTable()));
    if (seen.next_id == 0 && filler->aborted.empty()) co_return Result<void>();
    history.epochs.assign(epoch_, history.end);
    history.end = filler->end;
    fillers.push_back(std::move(*filler));
    co_return Result<void>();
  }

  TieringShared& shared_;
  const tiering::NamedPartition name_;
  const Epoch epoch_;
  const bool is_mirror_;
  std::set<Uuid>& unreadable_;
  StoredLog stored_;
  std::vector<tiering::RemoteSegment> segments_;  // the first `recorded_` are finished in the metadata
  std::size_t recorded_ = 0;
  std::vector<log::EpochEntry> recorded_epochs_;  // also of the segments whose objects are missing
  std::set<Uuid> begun_;
  Offset recorded_end_ = 0;
  Offset uploaded_end_ = 0;  // as the saved state or the metadata has it
  restore::Extent local_;
  bool needs_operator_ = false;
};

}  // namespace

HostedPartition* find_elected(TieringShared& shared, const TopicPartition& id) {
  HostedPartition* const hosted = shared.replicas.hosted().serving(id).value_or(nullptr);
  const bool is_elected = hosted != nullptr && hosted->is_online() && !hosted->is_suspect() &&
                          hosted->assignment.leader == shared.barrier.broker;
  return is_elected ? hosted : nullptr;
}

void pass_end_check(HostedPartition& hosted, Offset next_offset) {
  hosted.partition->pass_end_check(next_offset);
  if (!hosted.partition->leads()) hosted.partition->assign(hosted.assignment);
}

io::Task<Result<void, ResumeFailure>> attempt_resumption(TieringShared& shared, TopicPartition id,
                                                         std::set<Uuid>& unreadable) {
  const HostedPartition* const hosted = find_elected(shared, id);
  if (hosted == nullptr) co_return Result<void, ResumeFailure>();
  ResumeAttempt attempt(shared, *hosted, unreadable);
  const Result<void> done = co_await attempt.run();
  if (!done) co_return std::unexpected(ResumeFailure{done.error(), attempt.needs_operator()});
  co_return Result<void, ResumeFailure>();
}

}  // namespace highwater::engine
