#include "broker/engine/remote/tiering/log_resumer.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/foundation/base/backoff.h"

namespace highwater::engine {

namespace {

using EndCheck = Partition::EndCheck;

constexpr std::size_t resumptions_at_once = 16;
// Without a sign of a loss, a store that does not answer delays the first append for at most this long.
constexpr Duration look_time_max = Duration::from_seconds(5);
// Consumers that saw the short log would reset their positions, so they wait this long for a failing resumption.
constexpr Duration leaderless_time_max = Duration::from_seconds(15);
constexpr Duration first_resume_pause = Duration::from_ms(100);
constexpr Duration longest_resume_pause = Duration::from_seconds(10);
constexpr Duration resume_warning_interval = Duration::from_seconds(60);

constexpr Duration stall_tick = Duration::from_ms(250);
constexpr std::int64_t operator_period = 10;  // in task intervals: a listing and the manifests are billed

// Ends when `progress` has not changed for `limit`. A pause of the process counts as one tick.
io::Task<void> stalled(io::Reactor& reactor, const std::uint64_t& progress, Duration limit) {
  for (Duration idle; idle < limit;) {
    const std::uint64_t before = progress;
    co_await reactor.sleep_until(reactor.now() + stall_tick);
    idle = progress == before ? idle + stall_tick : Duration();
  }
}

io::Task<void> time_out_look(io::Reactor& reactor, const std::uint64_t& progress, io::Promise<Result<Offset>>& found) {
  co_await stalled(reactor, progress, look_time_max);
  if (found.pending()) found.complete(failure("the request to the store timed out"));
}

void lead_without_appends(HostedPartition& hosted) {
  hosted.partition->block_appends();
  hosted.partition->assign(hosted.assignment);
}

bool awaits_check(const HostedPartition* hosted) {
  return hosted != nullptr && hosted->partition->end_check() != EndCheck::done &&
         hosted->partition->end_check() != EndCheck::due;
}

}  // namespace

LogResumer::LogResumer(TieringShared& shared)
    : shared_(shared), slots_(shared.reactor), looks_(shared.reactor), tasks_(shared.reactor.ready()) {
  slots_.set_count(resumptions_at_once);
  looks_.set_count(resumptions_at_once);
  for (const auto& [id, hosted] : shared.replicas.hosted().all())
    if (hosted.partition != nullptr && hosted.partition->end_check() == EndCheck::resuming) start(id);
}

void LogResumer::start(const TopicPartition& id) {
  if (running_.insert(id).second) tasks_.spawn(run(id));
}

void LogResumer::poll(const TopicPartition& id) {
  HostedPartition* const hosted = find_elected(shared_, id);
  if (hosted == nullptr || running_.contains(id)) return;
  Partition& partition = *hosted->partition;
  const tiering::SegmentIndex* const index = shared_.metadata.find_index(id);
  if (index != nullptr && !index->finished().empty() && partition.store().is_tiered()) {
    const Offset recorded_end = (*index->finished().rbegin())->last_offset + 1;
    if (recorded_end > std::max(partition.store().end(), partition.compared_remote_end)) partition.begin_resuming();
  }
  if (awaits_check(hosted)) start(id);
}

bool LogResumer::is_behind(const TopicPartition& id) const {
  const HostedPartition* const hosted = running_.contains(id) ? find_elected(shared_, id) : nullptr;
  return awaits_check(hosted) && hosted->partition->end_check() != EndCheck::running;
}

io::Task<void> LogResumer::run(TopicPartition id) {
  io::Reactor& reactor = shared_.reactor;
  co_await reactor.sleep_until(reactor.now());
  const Instant began = reactor.now();
  Instant next_error;
  std::set<Uuid> unreadable;
  io::TaskGroup timer(reactor.ready());
  timer.spawn(lead_when_stuck(id));
  for (std::int32_t failures = 0; awaits_check(find_elected(shared_, id));) {
    HostedPartition* hosted = find_elected(shared_, id);
    const bool is_tiered = hosted->partition->store().is_tiered();
    if (is_tiered && hosted->partition->end_check() == EndCheck::running) {
      co_await look_ahead(id);
      continue;
    }
    Result<void, ResumeFailure> done;
    if (is_tiered) {
      const WorkSlots::Slot slot = co_await slots_.take();
      done = co_await attempt_resumption(shared_, id, unreadable);
    } else {
      done = co_await check_untiered(id);
    }
    if (done.has_value()) ++resumptions_;
    hosted = find_elected(shared_, id);
    if (done.has_value() || !awaits_check(hosted)) continue;
    if (done.error().needs_operator || reactor.now() - began >= leaderless_time_max) {
      lead_without_appends(*hosted);
      if (reactor.now() >= next_error) {
        next_error = reactor.now() + resume_warning_interval;
        shared_.logger.error("{}-{} rejects writes, because remote storage may have later records: {}",
                             hosted->assignment.topic, id.index, done.error().text);
      }
    }
    if (done.error().needs_operator) {
      co_await wait_for_operator(id);
      continue;
    }
    failures = std::min(failures + 1, 64);
    const Duration longest = std::min(longest_resume_pause, shared_.settings.task_interval * 10);
    co_await reactor.sleep_until(reactor.now() +
                                 exponential_backoff(std::min(first_resume_pause, longest), longest, failures));
  }
  running_.erase(id);
}

// Attempts may hang, or wait for those that do.
io::Task<void> LogResumer::lead_when_stuck(TopicPartition id) {
  co_await stalled(shared_.reactor, resumptions_, leaderless_time_max);
  HostedPartition* const hosted = find_elected(shared_, id);
  if (hosted != nullptr && hosted->partition->end_check() == EndCheck::resuming) lead_without_appends(*hosted);
}

// `tiered restore` records segments or changes the topic, which ends the wait early.
io::Task<void> LogResumer::wait_for_operator(TopicPartition id) {
  const auto facts = [this, id] {
    const HostedPartition* const hosted = find_elected(shared_, id);
    const bool is_blocked = hosted != nullptr && hosted->partition->end_check() == EndCheck::blocked;
    const configs::TopicSettings settings = is_blocked ? hosted->settings : configs::TopicSettings();
    const tiering::SegmentIndex* const index = shared_.metadata.find_index(id);
    const metadata::TopicImage* const topic = shared_.barrier.image->find_topic(id.topic_id);
    return std::tuple(is_blocked, settings.remote_storage, settings.retention_ms, settings.retention_bytes,
                      index != nullptr ? index->finished().size() : 0, topic != nullptr ? topic->partitions.size() : 0);
  };
  io::Reactor& reactor = shared_.reactor;
  const Duration interval = shared_.settings.task_interval;
  const Instant end = reactor.now() + interval * operator_period;
  const auto before = facts();
  do {
    co_await reactor.sleep_until(reactor.now() + std::min(interval, Duration::from_seconds(1)));
  } while (reactor.now() < end && facts() == before);
}

// A store that fails does not stop a topic that is not known to use it.
io::Task<Result<void, ResumeFailure>> LogResumer::check_untiered(TopicPartition id) {
  Result<Offset> found = 0;
  if (const HostedPartition* const asked = find_elected(shared_, id);
      asked != nullptr && asked->partition->has_restored_metadata()) {
    ++telling_looks_;
    found = co_await ask_end(*asked);
  }
  HostedPartition* const hosted = find_elected(shared_, id);
  if (!awaits_check(hosted) || hosted->partition->store().is_tiered()) co_return Result<void, ResumeFailure>();
  if (found.value_or(0) > hosted->partition->store().end())
    co_return std::unexpected(
        ResumeFailure{{"the topic became tiered after the backup that this node was restored from. To recover the "
                       "later records, run `highwater tiered restore --take-over`"},
                      true});
  pass_end_check(*hosted, 0);
  co_return Result<void, ResumeFailure>();
}

// It uses `hosted` only before it suspends.
io::Task<Result<Offset>> LogResumer::ask_end(const HostedPartition& hosted) {
  StoredLog stored(shared_.reactor, shared_.storage, shared_.settings.format.key_prefix,
                   {hosted.assignment.topic, hosted.assignment.partition});
  auto [promise, future] = shared_.reactor.make_future<Result<Offset>>();
  io::TaskGroup race(shared_.reactor.ready());
  race.spawn(find_end(stored, hosted.partition->store().first_segment_base(), promise));
  race.spawn(time_out_look(shared_.reactor, telling_looks_, promise));
  auto found = co_await std::move(future);
  co_return found;
}

io::Task<void> LogResumer::find_end(StoredLog& stored, Offset from, io::Promise<Result<Offset>>& found) {
  const WorkSlots::Slot slot = co_await looks_.take();
  auto end = co_await stored.find_end(from);
  if (end.has_value() && telling_looks_ > 0) ++telling_looks_;
  if (found.pending()) found.complete(std::move(end));
}

io::Task<void> LogResumer::look_ahead(TopicPartition id) {
  const HostedPartition* const before = find_elected(shared_, id);
  const tiering::NamedPartition name{before->assignment.topic, id};
  const Epoch epoch = before->partition->leader_epoch();
  const Result<Offset> found = co_await ask_end(*before);

  HostedPartition* const hosted = find_elected(shared_, id);
  if (hosted == nullptr || hosted->partition->leader_epoch() != epoch ||
      hosted->partition->end_check() != EndCheck::running)
    co_return;
  Offset end = found.value_or(0);
  if (const tiering::SegmentIndex* index = shared_.metadata.find_index(id); index && !index->finished().empty())
    end = std::max(end, (*index->finished().rbegin())->last_offset + 1);
  if (end > std::max(hosted->partition->store().end(), hosted->partition->compared_remote_end)) {
    ++telling_looks_;
    co_return hosted->partition->begin_resuming();
  }
  if (!found.has_value() && shared_.reactor.now() >= next_warning_) {
    next_warning_ = shared_.reactor.now() + resume_warning_interval;
    shared_.logger.warn(
        "{}-{} accepts writes although its log end offset could not be compared with remote storage: {}", name.topic,
        id.index, found.error().text);
  }
  pass_end_check(*hosted, 0);
}

}  // namespace highwater::engine
