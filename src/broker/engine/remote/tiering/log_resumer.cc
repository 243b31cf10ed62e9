#include "broker/engine/remote/tiering/log_resumer.h"

#include <algorithm>
#include <utility>

#include "broker/engine/remote/restore/stored_log.h"
#include "broker/engine/remote/tiering/resume_attempt.h"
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

struct Look {
  io::Promise<Result<Offset>> promise;

  void end(Result<Offset> found) {
    if (promise.pending()) promise.complete(std::move(found));
  }
  io::Task<void> ask(StoredLog& stored, Offset from) {
    auto found = co_await stored.find_end(from);
    end(std::move(found));
  }
  io::Task<void> time_out(io::Reactor& reactor) {
    co_await reactor.sleep_until(reactor.now() + look_time_max);
    end(failure("the store does not answer"));
  }
};

bool awaits_check(const HostedPartition* hosted) {
  return hosted != nullptr && hosted->partition->end_check() != EndCheck::done &&
         hosted->partition->end_check() != EndCheck::due;
}

}  // namespace

LogResumer::LogResumer(TieringShared& shared)
    : shared_(shared), slots_(shared.reactor), tasks_(shared.reactor.ready()) {
  slots_.set_count(resumptions_at_once);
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
  for (std::int32_t failures = 0; awaits_check(find_elected(shared_, id));) {
    HostedPartition* hosted = find_elected(shared_, id);
    if (!hosted->partition->store().is_tiered()) {
      pass_end_check(*hosted, 0);
      continue;
    }
    if (hosted->partition->end_check() == EndCheck::running) {
      co_await look_ahead(id);
      continue;
    }
    WorkSlots::Slot slot = co_await slots_.take();
    const Result<void, ResumeFailure> done = co_await attempt_resumption(shared_, id, unreadable);
    slot.reset();
    hosted = find_elected(shared_, id);
    if (done.has_value() || !awaits_check(hosted)) continue;
    if (done.error().needs_operator || reactor.now() - began >= leaderless_time_max) {
      hosted->partition->block_appends();
      hosted->partition->assign(hosted->assignment);
      if (reactor.now() >= next_error) {
        next_error = reactor.now() + resume_warning_interval;
        shared_.logger.error("{}-{} takes no records, because remote storage may have its next offsets: {}",
                             hosted->assignment.topic, id.index, done.error().text);
      }
    }
    failures = std::min(failures + 1, 64);
    const Duration longest = std::min(longest_resume_pause, shared_.settings.task_interval * 10);
    co_await reactor.sleep_until(reactor.now() +
                                 exponential_backoff(std::min(first_resume_pause, longest), longest, failures));
  }
  running_.erase(id);
}

io::Task<void> LogResumer::look_ahead(TopicPartition id) {
  const HostedPartition* const before = find_elected(shared_, id);
  const tiering::NamedPartition name{before->assignment.topic, id};
  const Epoch epoch = before->partition->leader_epoch();
  StoredLog stored(shared_.reactor, shared_.storage, shared_.settings.format.key_prefix, name);
  auto [promise, future] = shared_.reactor.make_future<Result<Offset>>();
  Look look{std::move(promise)};
  io::TaskGroup race(shared_.reactor.ready());
  race.spawn(look.ask(stored, before->partition->store().first_segment_base()));
  race.spawn(look.time_out(shared_.reactor));
  const Result<Offset> found = co_await std::move(future);

  HostedPartition* const hosted = find_elected(shared_, id);
  if (hosted == nullptr || hosted->partition->leader_epoch() != epoch ||
      hosted->partition->end_check() != EndCheck::running)
    co_return;
  Offset end = found.value_or(0);
  if (const tiering::SegmentIndex* index = shared_.metadata.find_index(id); index && !index->finished().empty())
    end = std::max(end, (*index->finished().rbegin())->last_offset + 1);
  if (end > std::max(hosted->partition->store().end(), hosted->partition->compared_remote_end))
    co_return hosted->partition->begin_resuming();
  if (!found.has_value() && shared_.reactor.now() >= next_warning_) {
    next_warning_ = shared_.reactor.now() + resume_warning_interval;
    shared_.logger.warn("{}-{} takes records although its end could not be compared with remote storage: {}",
                        name.topic, id.index, found.error().text);
  }
  pass_end_check(*hosted, 0);
}

}  // namespace highwater::engine
