#include "client/consumer/consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace highwater::client {
namespace {

constexpr std::size_t queued_errors_max = 16;

io::Future<io::Done> next_turn(io::Reactor& reactor) {
  auto [promise, future] = reactor.make_future<io::Done>();
  reactor.post([done = std::move(promise)]() mutable { done.complete({}); });
  return std::move(future);
}

}  // namespace

Consumer::Consumer(Cluster& cluster, ConsumerOptions options)
    : reactor_(&cluster.reactor()),
      cluster_(&cluster),
      options_(std::move(options)),
      auto_create_(options_.allow_auto_create ? cluster.options().auto_create : ClusterOptions::Creation::forbidden),
      fetcher_(cluster, options_.fetch),
      ready_(*reactor_),
      changed_(*reactor_),
      tasks_(reactor_->ready()) {
  cluster.set_auto_create(auto_create_);
  if (options_.group) {
    coordinator_ = std::make_unique<GroupCoordinator>(cluster, options_.group->group);
    commits_ =
        std::make_unique<CommitQueue>(*coordinator_, static_cast<CommitQueue::Owner&>(*this), options_.fetch.backoff);
    if (options_.auto_commit) tasks_.spawn(auto_commit_loop());
  }
  tasks_.spawn(position_loop());
  tasks_.spawn(fetch_loop());
}

Consumer::PollScope::PollScope(Consumer& consumer) : polls_(&consumer.polls_) {
  ++*polls_;
  consumer.buffer_.mark_processed();
}

io::Task<ConsumerEvent> Consumer::poll(RecordSink& sink, Instant deadline) {
  acknowledge_event();
  const PollScope scope(*this);
  // An application that always finds records must not starve heartbeats and fetches.
  co_await next_turn(*reactor_);
  for (;;) {
    const FetchBuffer::Drained drained = buffer_.drain(sink, options_.poll_records_max);
    if (drained.made_room) resume_fetching();
    if (drained.advanced) break;
    if (drained.has_event) {
      ConsumerEvent event = co_await take_event();
      co_return event;
    }
    if (now() >= deadline) break;
    co_await ready_.wait(deadline);
  }
  co_return ConsumerEvent{};
}

io::Task<ConsumerEvent> Consumer::take_event() {
  using Kind = ConsumerEvent::Kind;
  if (!rebalances_.empty() && rebalances_.front().kind == Kind::revoked) {
    const ConsumerResult<void> result = co_await auto_commit();
    if (!result) transient_errors_[Activity::commit] = result.error();
  }
  ConsumerEvent event;
  if (!rebalances_.empty()) {
    event = std::move(rebalances_.front());
    rebalances_.pop_front();
    if (event.kind == Kind::assigned) add_partitions(event.partitions);
    std::erase_if(event.partitions, [this](const GroupPartition& each) { return !buffer_.contains(each); });
    if (event.partitions.empty()) event.kind = Kind::none;
    unacknowledged_ = event;
  } else if (fatal_error_) {
    event = {.kind = Kind::error, .error = *fatal_error_};
  } else if (!errors_.empty()) {
    event = {.kind = Kind::error, .error = std::move(errors_.front())};
    errors_.pop_front();
  } else if (auto reached = buffer_.reached_error()) {
    // The position stays, so the error recurs until its cause is gone or the application seeks.
    rewind(reached->first);
    event = {.kind = Kind::error, .partitions = {reached->first}, .error = std::move(reached->second)};
  }
  publish();
  co_return event;
}

void Consumer::acknowledge_event() {
  if (!unacknowledged_) return;
  if (unacknowledged_->kind != ConsumerEvent::Kind::assigned) remove_partitions(unacknowledged_->partitions);
  // The member rejoins now. Under its new identity these commits would overwrite those of later owners.
  if (unacknowledged_->kind == ConsumerEvent::Kind::lost)
    commits_->fail_pending(ClientError::of(api::ErrorCode::unknown_member_id));
  unacknowledged_.reset();
  changed_.notify();
  publish();
}

void Consumer::publish() {
  if (!rebalances_.empty() || unacknowledged_ || !errors_.empty() || fatal_error_) {
    buffer_.block();
  } else {
    buffer_.unblock();
  }
  ready_.notify();
  if (on_ready_) on_ready_();
}

void Consumer::report(Activity activity, ErrorAction action, ConsumerError error) {
  transient_errors_[activity] = error;
  if (is_retriable(action) || errors_.size() == queued_errors_max) return;
  if (std::ranges::count(errors_, error.text, &ConsumerError::text) == 0) errors_.push_back(std::move(error));
  publish();
}

std::optional<ConsumerError> Consumer::transient_error() const {
  if (transient_errors_.empty()) return std::nullopt;
  return transient_errors_.begin()->second;
}

io::Task<void> Consumer::fetch_loop() {
  for (;;) {
    const auto work = buffer_.is_full() ? Fetcher::Work::lookups_only : Fetcher::Work::all;
    FetchResult result = co_await fetcher_.poll_any(work);
    if (result.fetched.empty() && result.moved.empty() && result.problems.empty()) continue;
    transient_errors_.erase(Activity::fetch);
    buffer_.push(std::move(result.fetched));
    for (const GroupPartition& partition : result.moved) buffer_.push_position(partition, fetcher_.position(partition));
    for (const FetchProblem& problem : result.problems) handle_problem(problem);
    publish();
  }
}

void Consumer::handle_problem(const FetchProblem& problem) {
  const GroupPartition& partition = problem.partition;
  std::string attempted = partition.topic.empty() ? "Fetching records" : "Fetching from " + to_text(partition);
  if (problem.offset != no_offset) attempted += fmt::format(" at offset {}", problem.offset);
  const ConsumerError error = ConsumerError::of(problem.error, std::move(attempted));
  switch (problem.kind) {
    case FetchProblem::Kind::retriable:
    case FetchProblem::Kind::reset:
      return report(Activity::fetch, ErrorAction::retry, error);
    case FetchProblem::Kind::failed:
      if (partition.topic.empty()) return report(Activity::fetch, ErrorAction::fail, error);
      return buffer_.push_error(partition, error);
    case FetchProblem::Kind::corrupt:
      return buffer_.push_error(partition, corrupt_batch_error(partition, problem.offset));
    case FetchProblem::Kind::truncated:
      if (options_.fetch.reset != FetchOptions::Reset::none) return;
      return buffer_.push_error(
          partition,
          {.kind = ConsumerError::Kind::truncated,
           .text = fmt::format(
               "The log of {} was truncated: it diverges at offset {} from what was read, and auto.offset.reset=none",
               to_text(partition), problem.offset),
           .cause = problem.error});
  }
}

void Consumer::assign(const GroupPartitions& partitions) { add_partitions(partitions); }

void Consumer::add_partitions(const GroupPartitions& partitions) {
  for (const GroupPartition& partition : partitions)
    if (!buffer_.contains(partition)) unpositioned_.insert(partition);
  buffer_.add(partitions);
  ++assignment_version_;
  changed_.notify();
}

void Consumer::remove_partitions(const GroupPartitions& partitions) {
  buffer_.remove(partitions);
  for (const GroupPartition& partition : partitions) {
    fetcher_.unassign(partition.topic, partition.index);
    paused_.erase(partition);
    unpositioned_.erase(partition);
  }
  transient_errors_.erase(Activity::fetch);
  resume_fetching();
}

void Consumer::fetch_from(const GroupPartition& partition, FetchPosition position) {
  unpositioned_.erase(partition);
  fetcher_.assign(partition.topic, partition.index, position.offset, position.epoch);
  if (paused_.contains(partition)) fetcher_.pause(partition.topic, partition.index);
}

void Consumer::rewind(const GroupPartition& partition) {
  const FetchPosition position = buffer_.discard(partition);
  if (!unpositioned_.contains(partition)) fetch_from(partition, position);
}

ConsumerResult<void> Consumer::check_assigned(const GroupPartitions& partitions) const {
  for (const GroupPartition& partition : partitions)
    if (!buffer_.contains(partition))
      return std::unexpected(ConsumerError::usage(to_text(partition) + " is not assigned to this consumer"));
  return {};
}

ConsumerResult<void> Consumer::seek(const GroupPartition& partition, Offset offset) {
  if (auto assigned = check_assigned({partition}); !assigned) return assigned;
  if (offset < 0) return std::unexpected(ConsumerError::usage(fmt::format("{} is not an offset", offset)));
  buffer_.seek(partition, {.offset = offset});
  fetch_from(partition, {.offset = offset});
  ready_.notify();
  return {};
}

ConsumerResult<void> Consumer::pause(const GroupPartitions& partitions) {
  if (auto assigned = check_assigned(partitions); !assigned) return assigned;
  // Its batches would otherwise fill the buffer and stall the other partitions.
  for (const GroupPartition& partition : partitions)
    if (paused_.insert(partition).second) rewind(partition);
  return {};
}

ConsumerResult<void> Consumer::resume(const GroupPartitions& partitions) {
  if (auto assigned = check_assigned(partitions); !assigned) return assigned;
  for (const GroupPartition& partition : partitions)
    if (paused_.erase(partition) > 0) fetcher_.resume(partition.topic, partition.index);
  return {};
}

}  // namespace highwater::client
