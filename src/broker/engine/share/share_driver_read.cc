// How a ShareDriver reads the log and wakes waiting fetches. Kafka: DelayedShareFetch.
#include <algorithm>
#include <utility>

#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/share/fetched_batches.h"
#include "broker/engine/share/share_driver.h"

namespace highwater::engine {
namespace {

constexpr std::size_t share_read_bytes_min = 4 << 10;
// A parked read cannot be withdrawn cheaply, so it ends by itself and is repeated while fetches wait.
constexpr Duration log_wait_max = Duration::from_seconds(5);
constexpr Duration log_retry_pause = Duration::from_ms(50);

Isolation isolation_of(const share::GroupSettings& settings) {
  return settings.read_committed ? Isolation::read_committed : Isolation::read_uncommitted;
}

}  // namespace

// A step of one epoch leaves no room for another leader, so locks survive a reassignment.
Partition* ShareDriver::led_partition() {
  if (is_retired_) return nullptr;
  Partition* partition = deps_.replicas.find(key_.partition);
  if (partition != nullptr && partition->check_leader(no_epoch) == ErrorCode::none &&
      partition->leader_epoch() - seen_epoch_ <= 1) {
    seen_epoch_ = partition->leader_epoch();
    return partition;
  }
  retire();
  return nullptr;
}

bool ShareDriver::check_leadership() { return led_partition() != nullptr; }

Offset ShareDriver::readable_end(const Partition& partition) const {
  return settings_.read_committed ? partition.last_stable_offset() : partition.high_watermark();
}

io::Task<ShareFetchOutcome> ShareDriver::acquire(const ShareCaller& caller, ShareBudget budget) {
  ShareFetchOutcome outcome;
  if (load_error_) {
    outcome.error = *load_error_;
    retire();
  }
  outcome.awaits_load = !is_loaded();
  if (!is_loaded()) co_return outcome;
  // Two reads at once would begin at the same offset, and the second would find its records taken.
  co_await reading_.wait(deps_.reactor);
  const Partition* partition = led_partition();
  if (partition == nullptr) co_return outcome;
  state_->move_start(partition->store().start());
  const Offset end = readable_end(*partition);
  const Offset from = outcome.next_offset = state_->next_offset().value_or(no_offset);
  if (from == no_offset || from >= end || budget.is_spent()) co_return outcome;

  FetchedBatches fetched(from, budget);
  const Offset last = std::min(state_->last_wanted(budget.limits.max_records), end - 1);
  reading_.begin();
  const ErrorCode error = co_await read(fetched, last, budget.memory_bytes);
  reading_.end();
  if (fetched.batches().empty()) {
    // Out of range means that the log start has moved, which the next attempt handles.
    if (error != ErrorCode::offset_out_of_range) outcome.error = error;
    if (budget.is_untouched) outcome.needs_bytes = fetched.needs_bytes();
    if (error == ErrorCode::none && budget.is_untouched && outcome.needs_bytes == 0 && remote_read_from_ != from) {
      empty_read_from_ = from;
      empty_read_end_ = end;
    }
    co_return outcome;
  }
  if (!check_leadership() || caller.member->closed) co_return outcome;
  outcome.acquired =
      state_->acquire(holder_of(*caller.member), budget.limits, from, fetched.batches(), deps_.reactor.now());
  fetched.fill(outcome);
  after_change();
  co_return outcome;
}

// Consumers allow tens of megabytes and take a few hundred records, so the size of a read follows from the last one.
io::Task<ErrorCode> ShareDriver::read(FetchedBatches& fetched, Offset last, std::size_t memory_bytes) {
  const ReadOptions options{
      .isolation = isolation_of(settings_), .deadline = deps_.reactor.now(), .memory_bytes = memory_bytes};
  for (bool goes_on = true; goes_on && fetched.next_offset() <= last;) {
    const auto wanted = static_cast<std::size_t>(std::min<Offset>(last - fetched.next_offset() + 1, INT32_MAX));
    const std::size_t estimate = std::max(wanted * record_bytes_ + batch_bytes_, share_read_bytes_min);
    std::vector<ReadPart> parts{{.partition = key_.partition,
                                 .offset = fetched.next_offset(),
                                 .max_bytes = std::min(estimate, fetched.bytes_left())}};
    const auto outcomes = co_await deps_.partitions.read(std::move(parts), options);
    if (outcomes.front().error != ErrorCode::none) co_return outcomes.front().error;
    remote_read_from_ = outcomes.front().awaits_remote ? fetched.next_offset() : no_offset;
    goes_on = fetched.add(outcomes.front());
    if (fetched.batches().empty()) break;
    const auto offsets = static_cast<std::size_t>(fetched.next_offset() - fetched.batches().front().first);
    record_bytes_ = fetched.bytes() / std::max<std::size_t>(offsets, 1) + 1;
    batch_bytes_ = fetched.bytes() / fetched.batches().size();
  }
  co_return ErrorCode::none;
}

void ShareDriver::add_waiter(ShareWaiter& waiter) {
  waiters_.push_back(&waiter);
  wake_waiters();
}

void ShareDriver::remove_waiter(ShareWaiter& waiter) {
  std::erase(waiters_, &waiter);
  wake_waiters();
}

void ShareDriver::wake_waiters() {
  if (waiters_.empty() || is_loading_) return;
  const Partition* partition = led_partition();
  if (partition == nullptr || std::ranges::any_of(waiters_, &ShareWaiter::is_awake)) return;
  if (!state_) return waiters_.front()->wake();
  const std::optional<Offset> next = state_->next_offset();
  if (!next) return;
  if (*next == remote_read_from_) {
    if (!is_waiting_for_remote_) deps_.tasks.spawn(wait_for_remote(shared_from_this()));
    return;
  }
  const Offset end = readable_end(*partition);
  if (*next < end && (*next != empty_read_from_ || end != empty_read_end_)) return waiters_.front()->wake();
  if (!is_waiting_for_log_) deps_.tasks.spawn(wait_for_log(shared_from_this(), end));
}

io::Task<void> ShareDriver::wait_for_log([[maybe_unused]] std::shared_ptr<ShareDriver> self, Offset end) {
  is_waiting_for_log_ = true;
  const ReadOptions options{.isolation = isolation_of(settings_), .deadline = deps_.reactor.now() + log_wait_max};
  std::vector<ReadPart> parts{{.partition = key_.partition, .offset = end}};
  io::Future<std::vector<ReadOutcome>> growth = deps_.partitions.read(std::move(parts), options);
  // A log that is closing refuses at once, and would be asked again without end.
  if (growth.is_ready()) co_await deps_.reactor.sleep_until(deps_.reactor.now() + log_retry_pause);
  co_await std::move(growth);
  is_waiting_for_log_ = false;
  wake_waiters();
}

io::Task<void> ShareDriver::wait_for_remote([[maybe_unused]] std::shared_ptr<ShareDriver> self) {
  is_waiting_for_remote_ = true;
  const ReadOptions options{.isolation = isolation_of(settings_), .deadline = deps_.reactor.now() + log_wait_max};
  std::vector<ReadPart> parts{{.partition = key_.partition, .offset = remote_read_from_}};
  // Not within wake_waiters(), if the records have come meanwhile.
  co_await deps_.reactor.sleep_until(deps_.reactor.now());
  co_await deps_.partitions.read(std::move(parts), options);
  is_waiting_for_remote_ = false;
  remote_read_from_ = no_offset;
  wake_waiters();
}

}  // namespace highwater::engine
