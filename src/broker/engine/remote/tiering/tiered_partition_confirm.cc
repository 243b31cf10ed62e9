// A TieredPartition looks for the copies of the local segments that retention is about to remove.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/engine/remote/tiering/tiered_partition.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// So that a full disk gets space soon.
constexpr std::size_t segments_per_confirmation = 64;
constexpr std::uint64_t bytes_per_confirmation = 256 << 20;

}  // namespace

// While the store fails or has a finding, retention is not kept waiting: poll() repeats the attempt.
io::Future<Offset> TieredPartition::confirm_copies(Offset end) {
  const bool rests =
      findings_.keeps_segments && (confirmation_->size() > 0 || shared_.reactor.now() < next_confirmation_);
  if (findings_.failed_confirmations > 0 || rests || !is_loaded()) return io::Future<Offset>::ready(no_offset);
  const bool leads = role_.kind == TieringRole::Kind::leader;
  if (leads ? HW_PLANTED("leader_removes_unseen") : HW_PLANTED("follower_removes_unseen"))
    return io::Future<Offset>::ready(end);
  confirmation_.emplace(shared_.reactor.ready());
  answer_retention(no_offset);
  auto [promise, future] = shared_.reactor.make_future<Offset>();
  retention_ = std::move(promise);
  wanted_end_ = end;
  confirmation_->spawn(confirm());
  return std::move(future);
}

void TieredPartition::answer_retention(Offset confirmed) {
  if (retention_.pending()) retention_.complete(confirmed);
}

io::Task<void> TieredPartition::confirm() {
  const Result<Offset> confirmed = co_await find_confirmed_end();
  const std::int64_t period = confirmed.has_value() && findings_.keeps_segments ? finding_period : 1;
  next_confirmation_ = shared_.reactor.now() + shared_.settings.task_interval * period;
  if (confirmed.has_value()) {
    findings_.failed_confirmations = 0;
  } else if (++findings_.failed_confirmations == Findings::failures_per_fault) {
    shared_.logger.error("{} keeps its local segments, because their remote copies cannot be checked: {}", label_,
                         confirmed.error().text);
  }
  answer_retention(confirmed.value_or(no_offset));
}

// The first segment between the local start and wanted_end_ that is not in `seen` or may vanish, and where it is
// needed.
TieredPartition::Unconfirmed TieredPartition::first_unconfirmed(const std::set<Uuid>& seen, Offset from) const {
  const std::optional<tiering::LeaderLog> log = replica_log();
  if (!log.has_value()) return {};
  Offset at = std::max(log->local_start, from);
  while (at < wanted_end_) {
    const std::optional<tiering::Located> located = index().find(at, log->history);
    if (!located.has_value()) break;
    if (!seen.contains(located->segment->id) || located->segment->may_vanish()) return {at, *located->segment};
    at = located->end;
  }
  return {std::min(at, wanted_end_), std::nullopt};
}

// A local segment may span any number of remote ones.
bool TieredPartition::covers_local_segment(Offset end) const {
  if (!replica_log().has_value()) return false;
  const LogStore& store = shared_.replicas.hosted().at(name_.id).partition->store();
  return end > store.local_start() && store.segment_base_of(end) > store.local_start();
}

// The uploader keeps its copy until it has read the content, whoever leads. So the other followers need not.
bool TieredPartition::reads_content(const tiering::RemoteSegment& segment) const {
  if (HW_PLANTED("content_unchecked")) return false;
  const auto& replicas = shared_.replicas.hosted().at(name_.id).assignment.replicas;
  return role_.kind == TieringRole::Kind::leader || segment.broker == shared_.barrier.broker ||
         segment.standing != tiering::Standing::sound || std::ranges::count(replicas, segment.broker) == 0;
}

io::Task<Result<TieredPartition::Inspection>> TieredPartition::inspect() {
  const std::uint64_t hung_checks = shared_.hung_checks;
  const WorkSlots::Slot slot = co_await shared_.checks.take();
  if (shared_.hung_checks != hung_checks) co_return failure("the store does not respond");
  Inspection inspection;
  std::uint64_t read_bytes = 0;
  for (Unconfirmed next;;) {
    next = first_unconfirmed(inspection.seen, next.offset);
    if (!next.segment.has_value() || next.segment->may_vanish()) break;
    const bool is_enough = inspection.seen.size() >= segments_per_confirmation || read_bytes >= bytes_per_confirmation;
    if (is_enough && covers_local_segment(next.offset)) break;
    const tiering::RemoteSegment& segment = *next.segment;
    const Instant began = shared_.reactor.now();
    const auto size = static_cast<std::uint64_t>(segment.size_bytes);
    const bool reads = reads_content(segment);
    auto check = reads ? shared_.storage.check_content(key_of(segment), size, segment.last_offset)
                       : shared_.storage.check(key_of(segment), size);
    const auto checked = co_await std::move(check);
    if (checked.has_value()) {
      inspection.seen.insert(segment.id);
      read_bytes += reads ? size : 0;
      continue;
    }
    if (is_lost(checked.error()) || is_inaccessible(checked.error())) {
      inspection.failed.emplace(segment.id, checked.error());
      break;
    }
    if (shared_.reactor.now() - began >= shared_.settings.store.call_timeout) ++shared_.hung_checks;
    if (covers_local_segment(next.offset)) break;
    co_return failure(checked.error().text);
  }
  co_return inspection;
}

// The claims and the metadata are read after the objects were seen. So every fence that preceded the request counts,
// and a segment that retention has deleted meanwhile is no finding.
io::Task<Result<Offset>> TieredPartition::find_confirmed_end() {
  if (shared_.claims.has_finding()) co_return no_offset;
  const Result<Inspection> inspection = co_await inspect();
  if (!inspection.has_value()) co_return std::unexpected(inspection.error());
  const std::set<Uuid>& seen = inspection->seen;
  const auto& failed = inspection->failed;
  const Result<void> looked = co_await shared_.claims.look();
  if (!looked.has_value()) co_return std::unexpected(looked.error());
  if (shared_.claims.has_finding()) co_return no_offset;
  const Result<void> loaded = co_await read_metadata_to_end();
  if (!loaded.has_value()) co_return std::unexpected(loaded.error());
  if (metadata_.has_lost_records(name_.id)) co_return no_offset;

  const Unconfirmed first = first_unconfirmed(seen);
  std::string problem;
  bool is_refused = false;
  if (first.segment.has_value() && first.segment->may_vanish()) {
    // The leader uploads in order, so it is still at work unless the last segment is sound.
    if (!(*index().finished().rbegin())->may_vanish())
      problem = fmt::format(
          "{} is not a reliable copy (its upload did not finish, or tiering was disabled with deletion), so the "
          "cluster may delete it at any time, and the leader has not uploaded the segment again",
          shared_.storage.object_name(key_of(*first.segment), SegmentObject::log));
  } else if (first.segment.has_value() && failed.has_value() && failed->first == first.segment->id) {
    problem = failed->second.text;
    is_refused = is_inaccessible(failed->second);
  }
  // Another upload would be archived too, or replace the one that the other brokers can decrypt.
  if (problem.empty() || is_refused || role_.kind == TieringRole::Kind::follower) {
    findings_.keeps_inaccessible = is_refused;
    note_kept(first.offset, problem);
    co_return first.offset;
  }
  std::vector<Uuid> ids{first.segment->id};
  const Result<void> fenced = co_await upload_again(std::move(ids), problem);
  if (!fenced.has_value()) co_return std::unexpected(fenced.error());
  co_return first_unconfirmed(seen).offset;
}

void TieredPartition::note_kept(Offset from, const std::string& problem) {
  const bool is_new = !std::exchange(findings_.keeps_segments, !problem.empty());
  if (problem.empty()) {
    if (!is_new) shared_.logger.info("The remote copies of the local segments of {} are in the store again", label_);
    return;
  }
  if (is_new) next_audit_ = {};  // it tells whether the whole store is another one
  if (is_new || shared_.reactor.now() >= next_reminder_) {
    next_reminder_ = shared_.reactor.now() + reminder_interval;
    if (findings_.keeps_inaccessible)
      return shared_.logger.error(
          "{} keeps its local records from offset {} on, because it cannot read their remote copy: {}", label_, from,
          problem);
    shared_.logger.error(
        "{} keeps its local records from offset {} on, which may be their last copy: {}. Check that all brokers use "
        "the same store. If objects are lost, restore them, or make this broker the leader, which uploads them again",
        label_, from, problem);
  }
}

io::Task<Result<void>> TieredPartition::upload_again(std::vector<Uuid> ids, std::string why) {
  std::erase_if(ids, [this](const Uuid& id) {
    const tiering::RemoteSegment* segment = index().find(id);
    return segment == nullptr || segment->standing != tiering::Standing::sound;
  });
  if (ids.empty()) co_return Result<void>();
  // In another store, every segment is missing.
  const Result<void> looked = co_await shared_.claims.look();
  if (!looked.has_value() || shared_.claims.lacks_marker()) co_return looked;
  const std::size_t count = ids.size();
  auto fenced = co_await fence(std::move(ids), tiering::Standing::incomplete);
  if (!fenced.has_value()) co_return fenced;
  shared_.counters.replaced_segments += count;
  findings_.awaits_replacement = true;
  audit_soon();
  shared_.logger.warn(
      "{} remote segment(s) of {} are incomplete, and their records are uploaded again where a local copy exists: {}",
      count, label_, why);
  start_work();
  co_return fenced;
}

}  // namespace highwater::engine
