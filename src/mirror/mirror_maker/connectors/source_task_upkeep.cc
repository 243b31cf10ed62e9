// What the task does beside copying: it audits tombstones, one partition at a time, and purges the copies of
// repartition topics.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "mirror/copier/purger.h"
#include "mirror/mirror_maker/connectors/source_task.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::int64_t shortest_audit_interval_ms = 30'000;
constexpr std::int64_t pause_per_audit_time = 20;

// The application's offsets on the source, and those that it has for the copy.
struct Purgers {
  mirror::Purger source, target;
};

Result<Purgers> find_purgers(mirroring::Clusters& clusters, const Stream& stream) {
  const kafka::AdminBody& source = kafka::AdminBody::of(clusters.source);
  const kafka::AdminBody& target = kafka::AdminBody::of(clusters.target);
  const auto original = source.wait(mirror::find_purger(*source.handle().cluster, stream.partition.topic));
  if (!original) return std::unexpected(original.error());
  if (original->group.empty()) return Purgers();
  const auto copied = target.wait(mirror::read_purger(*target.handle().cluster, stream.copy, original->group));
  if (!copied) return std::unexpected(copied.error());
  return Purgers{*original, *copied};
}

}  // namespace

// The partition that has been due for longest comes first, so that none waits for ever.
void MirrorSourceTask::begin_audit() {
  const auto due_ms = [](const Stream& stream) {
    const bool is_due = stream.is_assigned && stream.topic.compaction && stream.machine.is_audit_due();
    return is_due && stream.next() ? stream.audit_at_ms : INT64_MAX;
  };
  const auto stream = std::ranges::min_element(streams_, {}, due_ms);
  if (stream == streams_.end() || due_ms(*stream) > now_ms()) return;
  const auto index = static_cast<std::uint32_t>(stream - streams_.begin());
  auto opened = DeletionAudit::open(config_, context_, clusters_,
                                    {stream->partition,
                                     {stream->copy, stream->partition.index},
                                     *stream->topic.compaction,
                                     *stream->next(),
                                     stream->machine.state().audit_from});
  if (!opened) return fail_audit(index, opened.error());
  stream->machine.begin_audit();
  audit_ = std::make_unique<Audit>(std::move(*opened), index, now_ms());
}

void MirrorSourceTask::review_audit() {
  if (!audit_) begin_audit();
  const auto awaited = audit_ ? audit_->work.awaited_position() : std::nullopt;
  if (!awaited || streams_[audit_->index].next() < *awaited) return;
  mark_changed(audit_->index);
  context_.request_commit();
}

bool MirrorSourceTask::advance_audit() {
  const std::uint32_t index = audit_->index;
  // It would wait for a refused record, and the other partitions for it.
  if (!streams_[index].is_assigned || streams_[index].is_held) {
    streams_[index].audit_at_ms = now_ms() + retry_ms;
    audit_.reset();
    return false;
  }
  const auto progress = audit_->work.advance();
  if (progress && *progress != DeletionAudit::Progress::done) return *progress == DeletionAudit::Progress::busy;
  const std::unique_ptr<Audit> audit = std::move(audit_);
  review_at_ms_ = std::min(review_at_ms_, now_ms());
  if (progress) {
    end_audit(*audit);
  } else {
    fail_audit(index, progress.error());
  }
  return true;
}

void MirrorSourceTask::end_audit(const Audit& audit) {
  Stream& stream = streams_[audit.index];
  stream.audit_error.clear();
  stream.audit_at_ms =
      now_ms() + std::max(shortest_audit_interval_ms, pause_per_audit_time * (now_ms() - audit.begun_ms));
  const auto stale = audit.work.stale_offset();
  if (!stream.machine.on_audited(stale)) {
    const std::string fault = fmt::format(
        "The source removed tombstones of {} before they were copied: {}-{} still has the key at its offset {}, "
        "although that key is deleted on the source",
        stream.name(), stream.copy, stream.partition.index, *stale);
    if (!tolerate(stream, fault, audit.work.copy_end())) return;
  } else if (!stream.machine.state().needs_audit) {
    context_.log().info("The copy of {} has missed no tombstones", stream.name());
  }
  mark_changed(audit.index);
}

// Records go on, because nothing is known to be wrong.
void MirrorSourceTask::fail_audit(std::uint32_t index, const TaskError& error) {
  Stream& stream = streams_[index];
  stream.audit_at_ms = now_ms() + (error.is_retriable() ? retry_ms : reminder_ms);
  stream.audit_error =
      fmt::format("Cannot check whether the copy of {} has missed tombstones. {}", stream.name(), error.text);
  if (!is_tolerant_ || error.is_retriable()) return;
  stream.machine.stop({mirror::Fault::Kind::tombstones});
  tolerate(stream, std::exchange(stream.audit_error, {}));
  mark_changed(index);
}

// -- Repartition topics, which have no retention --

void MirrorSourceTask::review_purges() {
  if (now_ms() < purge_at_ms_) return;
  const TaskResult<> purged = purge_copies();
  purge_at_ms_ = now_ms() + (purged ? retry_ms : reminder_ms);
  const std::string error = purged ? "" : "The copies of repartition topics are not purged. " + purged.error().text;
  if (std::exchange(purge_error_, error) != error && !purged) context_.report_error(error);
}

TaskResult<> MirrorSourceTask::purge_copies() {
  kafka::Partitions partitions;
  for (const Stream& stream : streams_)
    if (stream.is_assigned && !stream.purge_points.empty()) partitions.insert(stream.partition);
  if (partitions.empty()) return {};
  std::map<std::string, Purgers> purgers;
  kafka::Offsets below;
  const auto starts = clusters_.source.with({.waits_for_leaders = false}).list_offsets(partitions, kafka::earliest);
  for (const auto& [partition, start] : starts) {
    const Stream& stream = streams_[indexes_.at(partition)];
    if (!start || stream.copy_offset_of(*start) == 0) continue;
    if (!purgers.contains(partition.topic)) {
      auto found = find_purgers(clusters_, stream);
      if (!found) return retriable(found.error().text);
      purgers[partition.topic] = std::move(*found);
    }
    const auto& [source, target] = purgers.at(partition.topic);
    std::int64_t offset =
        stream.copy_offset_of(stream.machine.purge_limit(*start, source.offset_of(partition.index), std::nullopt));
    if (target.offsets.contains(partition.index)) offset = std::min(offset, target.offset_of(partition.index));
    if (offset > 0) below[{stream.copy, partition.index}] = offset;
  }
  if (below.empty()) return {};
  const auto deleted = clusters_.target.with({.waits_for_leaders = false}).delete_records(below);
  if (!deleted) return mirroring::cluster_error(Side::target, deleted.error());
  for (const kafka::Partition& partition : partitions) {
    Stream& stream = streams_[indexes_.at(partition)];
    if (const auto end = below.find({stream.copy, partition.index}); end != below.end())
      std::erase_if(stream.purge_points, [&](const OffsetPair& point) { return point.downstream < end->second; });
  }
  return {};
}

}  // namespace highwater::connect::mirror_maker
