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
      check_wanted_(*reactor_),
      turn_changed_(*reactor_),
      tasks_(reactor_->ready()) {
  cluster.set_auto_create(auto_create_);
  if (options_.group) {
    coordinator_ = std::make_unique<GroupCoordinator>(cluster, options_.group->group);
    commits_ =
        std::make_unique<CommitQueue>(*coordinator_, static_cast<CommitQueue::Owner&>(*this), options_.fetch.backoff);
    if (options_.auto_commit) tasks_.spawn(auto_commit_loop());
  }
  if (options_.turn && service_gauge().limit() != 0) {
    turn_ = std::make_unique<ReadTurn>(*options_.turn);
    tasks_.spawn(turn_loop());
  }
  tasks_.spawn(position_loop());
  tasks_.spawn(fetch_loop());
}

Consumer::PollScope::PollScope(Consumer& consumer) : polls_(&consumer.polls_) {
  ++*polls_;
  consumer.buffer_.mark_processed();
}

void Consumer::end_idle() {
  polls_ += 2;  // the interval starts now
  is_idle_ = false;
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
  } else if (!notices_.empty()) {
    event = {.kind = Kind::topic, .topic = std::move(notices_.front())};
    notices_.erase(notices_.begin());
  } else if (auto change = buffer_.reached_event()) {
    event = begin_decision(std::move(*change));
  } else if (auto reached = buffer_.reached_error()) {
    // The position stays, so the error recurs until its cause is gone or the application seeks.
    rewind(reached->first);
    event = {.kind = Kind::error, .partitions = {reached->first}, .error = std::move(reached->second)};
  }
  publish();
  co_return event;
}

void Consumer::acknowledge_event() {
  if (deciding_) decide(Decision::proceed);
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
  if (!rebalances_.empty() || unacknowledged_ || !errors_.empty() || fatal_error_ || !notices_.empty()) {
    buffer_.block();
  } else {
    buffer_.unblock();
  }
  ready_.notify();
  std::optional<ConsumerError> error = transient_error();
  const bool has_changed = error != published_error_;
  published_error_ = std::move(error);
  if (on_ready_ && (has_changed || buffer_.has_work())) on_ready_();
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
    const bool waits = buffer_.is_full() || turn_state_ == ReadTurn::State::waiting;
    const auto work = waits ? Fetcher::Work::lookups_only : Fetcher::Work::all;
    fetcher_.set_total_bytes(response_bytes_max());
    FetchResult result = co_await fetcher_.poll_any(work);
    const bool is_outdated = !result.empty() || result.has_response;
    const bool had_error = is_outdated && transient_errors_.erase(Activity::fetch) > 0;
    if (result.empty() && !result.has_new_metadata && !had_error) continue;
    buffer_.push(std::move(result.fetched));
    for (const FetchProblem& problem : result.problems) handle_problem(problem);
    for (const PositionJump& jump : result.jumps) handle_jump(jump);
    if (result.has_new_metadata) check_topics();
    if (turn_) follow_turn();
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
      return report(Activity::fetch, ErrorAction::retry, error);
    case FetchProblem::Kind::failed:
      transient_errors_[Activity::fetch] = error;
      if (partition.topic.empty()) return report(Activity::fetch, ErrorAction::fail, error);
      return buffer_.push_error(partition, error);
    case FetchProblem::Kind::corrupt:
      return buffer_.push_error(partition, corrupt_batch_error(partition, problem.offset));
    case FetchProblem::Kind::reset:
    case FetchProblem::Kind::truncated:
      return;  // a PositionJump follows
  }
}

}  // namespace highwater::client
