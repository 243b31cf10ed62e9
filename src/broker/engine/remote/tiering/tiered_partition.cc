#include "broker/engine/remote/tiering/tiered_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/tiering/fences.h"
#include "common/foundation/base/backoff.h"

namespace highwater::engine {

namespace {

using Kind = TieringRole::Kind;

constexpr std::size_t segments_per_restore = 64;
constexpr Duration warning_interval = Duration::from_seconds(60);

Partition* find_online(ReplicaManager& replicas, const TopicPartition& id) {
  HostedPartition* hosted = replicas.hosted().serving(id).value_or(nullptr);
  return hosted != nullptr && hosted->is_online() ? hosted->partition.get() : nullptr;
}

Duration retry_pause(const configs::TieringSettings& settings, std::int32_t failures, Random& random) {
  const Duration pause = exponential_backoff(settings.retry_backoff, settings.retry_backoff_max, failures);
  const auto jitter = static_cast<std::int64_t>(settings.retry_jitter * 100);
  return {pause.nanoseconds / 100 * random.between(100 - jitter, 100 + jitter)};
}

}  // namespace

TieredPartition::TieredPartition(TieringShared& shared, tiering::NamedPartition name)
    : shared_(shared),
      name_(std::move(name)),
      label_(fmt::format("{}-{}", name_.topic, name_.id.index)),
      metadata_(shared.metadata.state_of(name_.id)),
      task_(std::in_place, shared.reactor.ready()),
      confirmation_(std::in_place, shared.reactor.ready()),
      audit_(std::in_place, shared.reactor.ready()) {
  shared_.metadata.track(name_.id);
  shared_.claims.start();
}

TieredPartition::~TieredPartition() {
  task_.reset();
  confirmation_.reset();
  audit_.reset();
  answer_retention(no_offset);
  shared_.metadata.untrack(name_.id);
}

void TieredPartition::assume(TieringRole role) {
  if (std::exchange(role_, role) != role) {
    task_.emplace(shared_.reactor.ready());
    confirmation_.emplace(shared_.reactor.ready());
    audit_.emplace(shared_.reactor.ready());
    answer_retention(no_offset);
    is_caught_up_ = role.kind == Kind::follower && metadata_.is_loaded(name_.id);
    is_collected_ = has_more_ = has_removed_settings_ = false;
    saved_start_ = 0;
    findings_ = {};
    next_audit_ = locked_until_ = {};
    recent_from_.reset();
    replaced_.clear();
    abandoned_ = {};
    waiting_ = {};
    uploaded_.reset();
    stats_.copy_lag_bytes = stats_.copy_lag_segments = stats_.delete_lag_bytes = stats_.delete_lag_segments = 0;
    stats_.has_gap = false;
    stats_.failing_since.reset();
    stats_.last_error.clear();
  }
  poll();
}

TieredPartitionStats TieredPartition::stats() const {
  TieredPartitionStats stats = stats_;
  stats.leads = role_.kind != Kind::follower;
  if (stats.leads && !stats.failing_since.has_value()) stats.failing_since = shared_.claims.unclaimed_since();
  stats.missing_segments = findings_.missing_segments + findings_.inaccessible_segments;
  stats.foreign_segments = findings_.foreign_segments;
  stats.sees_no_segment = findings_.sees_no_segment;
  stats.keeps_segments = findings_.keeps_segments || shared_.claims.has_finding() ||
                         findings_.failed_confirmations >= Findings::failures_per_fault;
  if (const tiering::SegmentIndex* segments = shared_.metadata.find_index(name_.id)) {
    stats.is_loaded = true;
    stats.remote_bytes = segments->finished_bytes();
    stats.remote_segments = segments->finished().size();
  }
  return stats;
}

api::ReplicaFault TieredPartition::fault() const {
  using Fault = api::ReplicaFault;
  if (role_.kind == Kind::leader) {
    if (stats_.has_gap || findings_.is_unreadable || findings_.lacks_uploaded) return Fault::remote_unreadable;
    if (findings_.is_inaccessible) return Fault::remote_read_fails;
  }
  if (shared_.claims.has_second_writer()) return Fault::second_writer;
  // Beside the cluster's marker, an empty folder shows a deletion and not another store.
  if (shared_.claims.lacks_marker()) return Fault::other_store;
  if (findings_.missing_segments > 0 || (findings_.keeps_segments && !findings_.keeps_inaccessible))
    return Fault::objects_missing;
  if (findings_.inaccessible_segments > 0 || findings_.keeps_segments) return Fault::objects_inaccessible;
  if (findings_.foreign_segments > 0) return Fault::second_writer;
  const Instant now = shared_.reactor.now();
  const bool is_failing =
      now - stats_.failing_since.value_or(now) >= tiering_failure_tolerance ||
      (role_.kind != Kind::follower && shared_.claims.unclaimed_since().has_value()) ||
      std::max(findings_.failed_audits, findings_.failed_confirmations) >= Findings::failures_per_fault;
  if (is_failing) return Fault::store_failing;
  // Until the metadata is loaded, closed segments are neither uploaded nor, if they are remote, read.
  const bool lacks_index = role_.kind == Kind::leader && shared_.metadata.find_index(name_.id) == nullptr;
  const Partition* partition = lacks_index ? find_online(shared_.replicas, name_.id) : nullptr;
  if (partition == nullptr) return Fault::none;
  const LogStore& store = partition->store();
  const bool depends_on_it =
      store.start() < store.local_start() || store.segments().closed_at(store.local_start()).has_value();
  return depends_on_it ? Fault::unchecked : Fault::none;
}

std::optional<tiering::LeaderLog> TieredPartition::replica_log() const {
  const bool is_replica = role_.kind == Kind::leader || role_.kind == Kind::follower;
  const Partition* partition = is_replica && is_loaded() ? find_online(shared_.replicas, name_.id) : nullptr;
  if (partition == nullptr) return std::nullopt;
  const LogStore& store = partition->store();
  if (!store.is_tiered()) return std::nullopt;
  return tiering::LeaderLog{
      {store.admission().epochs(), store.end()}, store.start(), store.local_start(), partition->high_watermark()};
}

std::optional<TieredPartition::Leading> TieredPartition::leading() const {
  Partition* partition = role_.kind == Kind::leader && is_loaded() ? find_online(shared_.replicas, name_.id) : nullptr;
  if (partition == nullptr || partition->check_leader(role_.leader_epoch) != ErrorCode::none) return std::nullopt;
  if (partition->end_check() == Partition::EndCheck::blocked) return std::nullopt;  // its retention may be outdated
  const LogStore& store = partition->store();
  if (!store.is_tiered() || store.tiered().lacks_remote_epochs()) return std::nullopt;
  const tiering::History history{store.admission().epochs(), store.end()};
  return Leading{*partition, index(), {history, store.start(), store.local_start(), partition->high_watermark()}};
}

void TieredPartition::poll() {
  start_work();
  if (!replica_log().has_value()) return;
  const Instant now = shared_.reactor.now();
  const bool is_unsettled = findings_.keeps_segments || findings_.failed_confirmations > 0;
  if (is_unsettled && confirmation_->size() == 0 && now >= next_confirmation_) confirmation_->spawn(confirm());
  const bool may_find = !index().finished().empty() || findings_.has_any() || findings_.failed_audits > 0;
  if (may_find && audit_->size() == 0 && now >= next_audit_) audit_->spawn(audit());
}

io::Task<Result<void>> TieredPartition::read_metadata_to_end() {
  auto loaded = co_await shared_.metadata.load(name_.id);
  if (loaded.has_value() && !is_loaded()) co_return failure("its metadata is being loaded again");
  co_return loaded;
}

void TieredPartition::start_work() {
  if (role_.kind == Kind::follower) update_follower();
  if (const std::optional<Leading> leader = leading()) update_leader(*leader);
  if (task_->size() == 0 && has_work()) task_->spawn(run());
}

void TieredPartition::lower_uploaded_end() {
  Partition* partition = find_online(shared_.replicas, name_.id);
  const tiering::SegmentIndex* segments = shared_.metadata.find_index(name_.id);
  if (partition == nullptr || segments == nullptr) return;
  LogStore& store = partition->store();
  using Cover = tiering::SegmentIndex::Cover;
  const Offset covered = segments->covered_end(store.local_start(), {store.admission().epochs(), store.end()},
                                               role_.kind == Kind::leader ? Cover::whole_segments : Cover::any_segment);
  if (store.tiered().uploaded_end() > covered) store.tiered().set_uploaded_end(covered);
}

// A segment that an unclean election has cut counts here: an Apache leader does not upload its records again.
void TieredPartition::update_follower() {
  Partition* partition = is_loaded() ? find_online(shared_.replicas, name_.id) : nullptr;
  if (partition == nullptr || !partition->store().is_tiered()) return;
  LogStore& store = partition->store();
  store.tiered().set_uploaded_end(index().covered_end(store.local_start(), {store.admission().epochs(), store.end()}));
}

void TieredPartition::update_leader(const Leading& leader) {
  LogStore& store = leader.partition.store();
  const Offset uploaded = upload_position(leader.index, leader.log);
  store.tiered().set_uploaded_end(uploaded);
  warn_about_unused_lag(leader);
  const bool is_intended = store.settings().remote_copy_disabled || copy_time(leader) == tiering::CopyTime::later;
  const SegmentView::Backlog lag = is_intended ? SegmentView::Backlog() : store.segments().backlog_from(uploaded);
  stats_.copy_lag_bytes = lag.closed_bytes;
  stats_.copy_lag_segments = lag.closed_segments;
  const tiering::Due due = find_due(leader, 0, tiering::Count::all);
  stats_.delete_lag_bytes = due.bytes;
  stats_.delete_lag_segments = due.segments;

  note_unlogged(leader);
  std::optional<tiering::Gap> gap = find_gap(leader.index, leader.log);
  if (gap.has_value() && retained_start(leader) >= gap->end) gap.reset();
  if (!std::exchange(stats_.has_gap, gap.has_value()) && gap.has_value())
    shared_.logger.error(
        "Offsets {} to {} of {} are neither local nor in a remote segment recorded in {}, so they cannot be read. "
        "`highwater tiered restore` records them again if their objects exist. Only if the objects are lost too, use "
        "DeleteRecords up to offset {}, which discards the records permanently",
        gap->begin, gap->end - 1, label_, tiering::metadata_topic, gap->end);
}

// A later leader's segments show only that this one has been replaced. A branch that an unclean election has removed
// counts until the log has passed it, unless the log has begun again.
void TieredPartition::note_unlogged(const Leading& leader) {
  using recovery::Access;
  const tiering::LeaderLog& log = leader.log;
  recovery::CheckedLog checked{
      .start = log.start, .end = log.history.log_end, .pieces = {{log.start, log.history.log_end}}};
  const tiering::SegmentIndex::Segments& finished = leader.index.finished();
  if (!finished.empty()) {
    const tiering::RemoteSegment& last = **finished.rbegin();
    if (!last.may_vanish() && last.epochs.back().epoch <= role_.leader_epoch)
      checked.pieces.push_back({last.base_offset, last.last_offset + 1});
    const auto earliest = log.history.epochs.earliest();
    if (log.start == 0 && earliest.has_value() && earliest->start_offset == 0 &&
        leader.index.count_before(earliest->epoch) > 0) {
      // Segments of the current log may sort before those of the earlier one.
      const auto earlier = std::ranges::find_if(finished, [&](const tiering::RemoteSegment* segment) {
        return !segment->may_vanish() && segment->epochs.back().epoch < earliest->epoch;
      });
      if (earlier != finished.end())
        checked.pieces.push_back({(*earlier)->base_offset, (*earlier)->last_offset + 1, Access::not_in_log});
    }
  }
  const std::vector<recovery::LogPiece> found = find_unreadable(checked);
  if (std::exchange(findings_.lacks_uploaded, !found.empty()) || found.empty()) return;
  shared_.logger.warn(
      "The remote store has records of {} from offset {} to {} that are not in this leader's log, which ends at {}, so "
      "consumers do not get them. A disk was lost, or an election was unclean. If this persists, recover the records "
      "into a new topic: copy their objects to another prefix, and run `highwater topic restore` with --from-prefix "
      "and --to",
      label_, found.front().begin, found.back().end - 1, log.history.log_end);
}

bool TieredPartition::has_work() {
  if (!is_loaded() || metadata_.has_lost_records(name_.id)) return true;
  if (role_.kind == Kind::follower) return false;
  if (role_.kind == Kind::leader) {
    const std::optional<Leading> leader = leading();
    const bool deletes = may_begin_deletion() && (stats_.delete_lag_segments > 0 || !replaced_.empty());
    return leader.has_value() &&
           (deletes || copy_time(*leader).value_or(tiering::CopyTime::later) != tiering::CopyTime::later ||
            retained_start(*leader) > leader->log.start || !due_abandoned().empty());
  }
  return role_.kind == Kind::disabling ? !index().empty() : !is_collected_;
}

io::Task<void> TieredPartition::run() {
  for (std::int32_t failures = 1;; failures = std::min(failures + 1, 64)) {
    const Result<void> done = co_await run_once();
    if (done.has_value()) break;
    note_failure(done.error().text);
    if (std::exchange(has_more_, false)) continue;
    const Duration pause = retry_pause(shared_.settings, failures, shared_.reactor.random());
    co_await shared_.reactor.sleep_until(shared_.reactor.now() + pause);
  }
  note_success();
  // The first audit does not wait for the next task interval.
  if (next_audit_ == Instant() && audit_->size() == 0 && replica_log().has_value() && !index().finished().empty())
    audit_->spawn(audit());
}

void TieredPartition::note_success() {
  if (stats_.failing_since.has_value()) shared_.logger.info("Tiered storage of {} works again", label_);
  stats_.failing_since.reset();
  stats_.last_error.clear();
}

void TieredPartition::note_failure(const std::string& text) {
  const Instant now = shared_.reactor.now();
  if (!stats_.failing_since.has_value() || now - warned_at_ >= warning_interval) {
    warned_at_ = now;
    shared_.logger.error("Tiered storage of {} is delayed, and its local segments are kept in the meantime: {}", label_,
                         text);
  }
  stats_.failing_since = stats_.failing_since.value_or(now);
  stats_.last_error = text;
}

io::Task<Result<void>> TieredPartition::run_once() {
  Result<void> done;
  do {
    if (!is_loaded()) done = co_await shared_.metadata.load(name_.id);
    if (!done.has_value()) break;
    is_caught_up_ = true;
    const Result<bool> restored = co_await restore_records();
    if (!restored.has_value()) co_return std::unexpected(restored.error());
    if (*restored) continue;
    if (role_.kind == Kind::follower) update_follower();
    if (role_.kind == Kind::leader) done = co_await lead();
    if (role_.kind != Kind::follower && role_.kind != Kind::leader) done = co_await delete_all();
  } while (done.has_value() && (!is_loaded() || metadata_.has_lost_records(name_.id)));
  if (role_.kind == Kind::follower) update_follower();
  co_return done;
}

// The steps take turns. One that fails is left out for a task interval, and does not hold up the others.
io::Task<Result<void>> TieredPartition::lead() {
  std::vector<Step (TieredPartition::*)()> steps{&TieredPartition::raise_start, &TieredPartition::delete_due,
                                                 &TieredPartition::settle_abandoned, &TieredPartition::upload_next};
  Result<void> outcome;
  Instant end = Instant::never();
  for (bool has_progress = true; has_progress && shared_.reactor.now() < end;) {
    has_progress = false;
    for (auto& step : steps) {
      if (step == nullptr) continue;
      const Result<bool> done = co_await (this->*step)();
      has_progress = has_progress || done.value_or(false);
      if (done.has_value()) continue;
      step = nullptr;
      const std::string earlier = outcome.has_value() ? "" : outcome.error().text + "; ";
      outcome = failure(earlier + done.error().text);
      end = std::min(end, shared_.reactor.now() + shared_.settings.task_interval);
    }
    if (has_progress && outcome.has_value()) note_success();
    has_more_ = has_progress && !outcome.has_value() && shared_.reactor.now() >= end;
  }
  if (const std::optional<Leading> leader = leading()) update_leader(*leader);
  co_return outcome;
}

TieredPartition::Step TieredPartition::restore_records() {
  if (!metadata_.has_lost_records(name_.id)) co_return false;
  const WorkSlots::Slot slot = co_await shared_.deletions.take();
  const std::uint64_t restarts = metadata_.restarts();
  const std::vector<tiering::SegmentChange> changes = metadata_.lost_records(name_.id, segments_per_restore);
  if (changes.empty()) co_return false;
  const Result<void> written = co_await shared_.metadata.write(name_, changes);
  if (!written.has_value()) co_return std::unexpected(written.error());
  if (metadata_.restarts() == restarts) shared_.counters.restored_segments += metadata_.on_restored(name_.id, changes);
  co_return metadata_.has_lost_records(name_.id);
}

RemoteSegmentKey TieredPartition::key_of(const tiering::RemoteSegment& segment) const {
  return {name_.topic, name_.id, segment.base_offset, segment.id, segment.custom_metadata.value_or("")};
}

tiering::SegmentUpdate TieredPartition::update_of(const tiering::RemoteSegment& segment,
                                                  tiering::SegmentState state) const {
  return {segment.id, state, shared_.barrier.broker, shared_.reactor.wall_now().ms, segment.custom_metadata};
}

io::Task<Result<void>> TieredPartition::record(tiering::SegmentChange change) {
  return shared_.metadata.write(name_, {std::move(change)});
}

// When it succeeds, the index has the fences.
io::Task<Result<void>> TieredPartition::fence(std::vector<Uuid> ids, tiering::Standing standing) {
  for (std::size_t next = 0; next < ids.size();) {
    std::vector<const tiering::RemoteSegment*> segments;
    for (; next < ids.size() && segments.size() < tiering::fenced_segments_max; ++next)
      if (const tiering::RemoteSegment* segment = index().find(ids[next]); segment && segment->standing < standing)
        segments.push_back(segment);
    if (segments.empty()) break;
    auto written = co_await shared_.metadata.write(name_, fence_records(segments, standing));
    if (!written.has_value()) co_return written;
  }
  if (!is_loaded()) co_return failure("its metadata is being loaded again");
  co_return Result<void>();
}

}  // namespace highwater::engine
