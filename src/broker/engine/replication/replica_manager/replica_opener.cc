#include "broker/engine/replication/replica_manager/replica_opener.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/engine/replication/partition/remote_copies.h"
#include "common/foundation/base/retry.h"

namespace highwater::engine {

using State = HostedPartition::State;

namespace {

// Starting to open a log takes 10 to 30 microseconds; a loop iteration may take 500 (rule L1).
constexpr std::size_t begun_per_turn = 16;
// A log that is being opened holds descriptors that cannot be closed for others.
constexpr std::size_t files_per_opening = 4;
// Enough to share syncs and to keep the disk busy. With more, their state no longer fits the processor's cache.
constexpr std::size_t openings_max = 512;

// Before the replica leads or follows. After a failure the log is fenced, and a crash leaves it empty or complete.
io::Task<void> begin_behind_restored(Partition& partition, const RemoteCopies& copies) {
  std::optional<RemoteHistory> history = copies.restored_history(partition.identity().id);
  if (!history.has_value() || partition.store().end() >= history->end) co_return;
  const Offset end = history->end;
  const auto restarted = co_await partition.store().restart_at(std::move(*history));
  if (restarted.has_value()) partition.begin_at(end);
}

}  // namespace

ReplicaOpener::ReplicaOpener(io::Reactor& reactor, HostedPartitions& partitions, const LogDirHealth& health,
                             LogOpener& log_opener, ReadProcessor& reads, ReplicaRemover& remover,
                             std::size_t open_files)
    : reactor_(reactor),
      partitions_(partitions),
      health_(health),
      log_opener_(log_opener),
      reads_(reads),
      remover_(remover),
      suspects_(reactor, log_opener.logger(), partitions, [this](const TopicPartition& id) { reopen(id); }),
      running_max_(std::clamp<std::size_t>(open_files / files_per_opening, 1, openings_max)),
      tasks_(reactor.ready()) {}

void ReplicaOpener::begin(HostedPartition& hosted) {
  hosted.state = State::opening;
  partitions_.operations().begin();
  begin_now_or_later(hosted.assignment.partition);
}

void ReplicaOpener::reopen(const TopicPartition& id) {
  HostedPartition* hosted = partitions_.find(id);
  if (hosted == nullptr || hosted->state != State::failed || partitions_.is_stopping()) return;
  hosted->state = State::opening;
  partitions_.operations().begin();
  begin_now_or_later(id);
}

void ReplicaOpener::begin_now_or_later(TopicPartition id) {
  if (std::exchange(turn_, reactor_.now()) != reactor_.now()) begun_ = 0;
  if (due_.empty() && begun_ < begun_per_turn && running_ < running_max_) {
    ++begun_;
    ++running_;
    return tasks_.spawn(open_in_turn(id));
  }
  due_.push_back(id);
  resume();
}

void ReplicaOpener::resume() {
  if (!due_.empty() && running_ < running_max_ && !std::exchange(is_draining_, true)) tasks_.spawn(begin_later());
}

io::Task<void> ReplicaOpener::begin_later() {
  while (!due_.empty() && running_ < running_max_) {
    co_await reactor_.sleep_until(reactor_.now());
    for (std::size_t begun = 0; begun < begun_per_turn && !due_.empty() && running_ < running_max_; ++begun) {
      const TopicPartition id = due_.front();
      due_.pop_front();
      ++running_;
      tasks_.spawn(open_in_turn(id));
    }
  }
  is_draining_ = false;
}

io::Task<void> ReplicaOpener::open_in_turn(TopicPartition id) {
  co_await open(id);
  --running_;
  resume();
}

io::Task<void> ReplicaOpener::open(TopicPartition id) {
  HostedPartition& hosted = partitions_.at(id);
  const bool is_first = hosted.partition == nullptr;
  // Removed while queued. A folder of its name may belong to a newer topic, so it is left alone.
  if (is_first && hosted.state == State::cancelled && !hosted.has_files()) {
    notify_waiters(hosted);
    co_return remover_.end(id);
  }
  if (!is_first) {
    co_await hosted.users.wait(reactor_);
    reads_.release(*hosted.partition);
  }
  const State state = co_await open_log(hosted);
  if (state == State::open && hosted.settings.remote_storage && partitions_.remote_copies() != nullptr)
    co_await begin_behind_restored(*hosted.partition, *partitions_.remote_copies());
  end(hosted, state);
}

void ReplicaOpener::notify_waiters(HostedPartition& hosted) {
  for (io::Promise<io::Done>& waiter : std::exchange(hosted.waiters, {})) waiter.complete({});
}

void ReplicaOpener::end(HostedPartition& hosted, State state) {
  const bool is_cancelled = hosted.state == State::cancelled;
  hosted.state = state;
  hosted.closed.reset();
  partitions_.note_logs_changed();
  if (hosted.is_online()) {
    hosted.partition->configure(hosted.settings);
    hosted.partition->assign(hosted.assignment);
    // No leader has had this epoch, so it comes from a damaged batch. It would keep the replica from following.
    LogStore& store = hosted.partition->store();
    if (const auto latest = store.admission().epochs().latest();
        latest && latest->epoch > hosted.assignment.leader_epoch)
      partitions_.report_suspect(hosted.assignment.partition, store.segment_base_of(latest->start_offset));
    for (const Offset base : store.editor().contradicted())
      partitions_.report_suspect(hosted.assignment.partition, base);
    for (const Offset base : hosted.partition->integrity.noted)
      partitions_.report_suspect(hosted.assignment.partition, base);
    // It may stand for a first segment that was missing.
    if (store.segments().count() > 1 && store.segments().bytes_of(store.first_segment_base()) == 0 &&
        !hosted.settings.cleanup_compact)
      partitions_.report_suspect(hosted.assignment.partition, store.first_segment_base());
    const std::size_t directory = hosted.partition->identity().directory;
    if (health_.directory(directory).id != hosted.assignment.directory && !hosted.is_suspect())
      misplaced_.push_back({hosted.assignment.partition, directory});
  }
  if (!is_cancelled) suspects_.on_opened(hosted);
  notify_waiters(hosted);
  if (state == State::failed && hosted.partition->integrity.failed_to_open)
    partitions_.report_suspect(hosted.assignment.partition, no_offset);
  if (state == State::no_space && !is_cancelled && !retrying_) {
    retrying_ = true;
    tasks_.spawn(retry());
  }
  if (is_cancelled) remover_.begin(hosted);
  partitions_.operations().end();
}

std::vector<MisplacedLog> ReplicaOpener::take_misplaced() {
  suspects_.add_reports(misplaced_);
  return std::exchange(misplaced_, {});
}

namespace {

constexpr Duration first_pause = Duration::from_seconds(1);
constexpr Duration longest_pause = Duration::from_seconds(10);

}  // namespace

// Retries one log at a time, so that they do not compete for the remaining space.
io::Task<void> ReplicaOpener::retry() {
  for (Retry attempts({first_pause, longest_pause});;) {
    co_await reactor_.sleep_until(reactor_.now() + attempts.next_delay());
    std::vector<TopicPartition> due;
    for (const auto& [id, hosted] : partitions_.all())
      if (hosted.state == State::no_space) due.push_back(id);
    if (due.empty() || partitions_.is_stopping()) break;
    for (const TopicPartition& id : due) {
      if (partitions_.operations().is_awaited()) break;  // shutdown does not wait for disk space
      HostedPartition* hosted = partitions_.find(id);
      if (hosted == nullptr || hosted->state != State::no_space) continue;
      hosted->state = State::opening;
      partitions_.operations().begin();
      co_await open(id);
    }
  }
  retrying_ = false;
}

}  // namespace highwater::engine
