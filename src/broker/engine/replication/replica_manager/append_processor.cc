#include "broker/engine/replication/replica_manager/append_processor.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

namespace {

// An append that completes a Reply. It deletes itself on completion or when the replica manager is destroyed.
class RepliedAppend final : private AppendWaiter {
 public:
  using Outcomes = std::vector<AppendOutcome>;
  RepliedAppend(std::vector<AppendPart> what, AppendOptions how, Reply<Outcomes> caller) : reply_(std::move(caller)) {
    call.options = how;
    call.parts.reserve(what.size());
    for (AppendPart& part : what)
      call.parts.push_back({.id = part.partition, .records = std::move(part.records), .right = part.right});
  }

  AppendCall call{*this};

 private:
  ~RepliedAppend() = default;

  void on_appended() override {
    Outcomes outcomes;
    outcomes.reserve(call.parts.size());
    for (AppendCall::Part& part : call.parts) outcomes.push_back(std::move(part.outcome));
    Reply<Outcomes> reply = std::move(reply_);
    delete this;
    reply.complete(std::move(outcomes));
  }
  void on_given_up() override { delete this; }

  Reply<Outcomes> reply_;
};

}  // namespace

AppendProcessor::AppendProcessor(io::Reactor& reactor, HostedPartitions& partitions, Deadlines& deadlines)
    : reactor_(reactor), partitions_(partitions), deadlines_(deadlines), tasks_(reactor.ready()) {}

void AppendProcessor::append(std::vector<AppendPart> parts, AppendOptions options,
                             Reply<std::vector<AppendOutcome>> reply) {
  const auto is_blocked = [&](const AppendPart& part) { return blocked_.contains(part.partition); };
  if (std::ranges::any_of(parts, is_blocked)) {
    for (const AppendPart& part : parts) blocked_.insert(part.partition);
    return held_.push_back({std::move(parts), options, std::move(reply)});
  }
  const bool is_early = std::ranges::any_of(
      parts, [&](const AppendPart& part) { return partitions_.find_new(part.partition) != nullptr; });
  if (is_early) return tasks_.spawn(append_when_created(std::move(parts), options, std::move(reply)));
  append_now(std::move(parts), options, std::move(reply));
}

void AppendProcessor::pause(const TopicPartition& partition) {
  paused_.insert(partition);
  blocked_.insert(partition);
}

void AppendProcessor::resume(const TopicPartition& partition) {
  if (paused_.erase(partition) == 0) return;
  blocked_ = paused_;
  for (HeldAppend& held : std::exchange(held_, {})) append(std::move(held.parts), held.options, std::move(held.reply));
}

// A client may learn of a new topic before its log exists. Rejecting the first batch could reorder it behind later
// ones.
io::Task<void> AppendProcessor::append_when_created(std::vector<AppendPart> parts, AppendOptions options,
                                                    AppendReply reply) {
  for (const AppendPart& part : parts) co_await partitions_.wait_until_created(reactor_, part.partition);
  append_now(std::move(parts), options, std::move(reply));
}

void AppendProcessor::begin_transactions(std::vector<TransactionQuery> queries,
                                         Reply<std::vector<TransactionResult>> reply) {
  tasks_.spawn(begin_all(std::move(queries), std::move(reply)));
}

io::Task<void> AppendProcessor::begin_all(std::vector<TransactionQuery> queries,
                                          Reply<std::vector<TransactionResult>> reply) {
  std::vector<TransactionResult> results(queries.size());
  for (std::size_t i = 0; i < queries.size(); ++i) {
    co_await partitions_.wait_until_created(reactor_, queries[i].partition);
    const auto serving = partitions_.serving(queries[i].partition);
    if (serving.has_value()) {
      results[i] = (*serving)->partition->begin_transaction(queries[i]);
    } else {
      results[i].error = serving.error();
    }
  }
  reply.complete(std::move(results));
}

void AppendProcessor::append_now(std::vector<AppendPart> parts, AppendOptions options, AppendReply reply) {
  AppendCall& call = (new RepliedAppend(std::move(parts), options, std::move(reply)))->call;
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    AppendCall::Part& part = call.parts[i];
    const auto serving = partitions_.serving(part.id);
    if (serving.has_value() && i < request_parts_max) {
      part.partition = (*serving)->partition.get();
    } else {
      part.outcome.error = ErrorCode::not_leader_or_follower;
      part.open = false;
    }
  }
  start(call);
}

bool AppendProcessor::append_here(AppendCall& call) {
  if (call.parts.size() > request_parts_max) return false;
  for (AppendCall::Part& part : call.parts) {
    const auto serving = partitions_.serving(part.id);
    if (!serving.has_value() || blocked_.contains(part.id)) return false;
    part.partition = (*serving)->partition.get();
  }
  start(call);
  return true;
}

void AppendProcessor::start(AppendCall& call) {
  if (calls_.full()) {
    for (AppendCall::Part& part : call.parts) part.outcome.error = ErrorCode::request_timed_out;
    return call.waiter().on_appended();
  }
  calls_.add(call);
  // The extra count keeps the call alive during the loop, because a part may complete synchronously.
  call.open_parts = 1;
  for (const AppendCall::Part& part : call.parts) call.open_parts += part.open ? 1 : 0;
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    AppendCall::Part& part = call.parts[i];
    if (part.open) part.partition->append({std::move(part.records), call.options, call.ticket(i), part.right});
  }
  if (call.open_parts > 1) {
    deadlines_.set(call.options.deadline, call);
    call.started = reactor_.now();
    if (!std::exchange(is_sampling_, true)) tasks_.spawn(sample_waits());
  }
  --call.open_parts;
  finish_if_done(call);
}

io::Task<void> AppendProcessor::sample_waits() {
  constexpr std::size_t slots_per_sample = 4096;  // rule L1
  for (std::size_t next = 0; !calls_.empty();) {
    co_await reactor_.sleep_until(reactor_.now() + AppendWaits::sample_interval);
    const Instant now = reactor_.now();
    const std::size_t end = std::min(next + slots_per_sample, calls_.slot_count());
    for (; next < end; ++next)
      if (const AppendCall* call = calls_.in_slot(next)) waits_.sample(*call, now);
    if (next == calls_.slot_count()) next = 0;
  }
  is_sampling_ = false;
}

void AppendProcessor::close_part(AppendCall& call, std::size_t part) {
  call.parts[part].open = false;
  --call.open_parts;
  finish_if_done(call);
}

void AppendProcessor::finish_if_done(AppendCall& call) {
  if (call.open_parts != 0) return;
  calls_.remove(call);
  call.waiter().on_appended();
}

void AppendProcessor::on_admitted(replica::TicketId ticket, AppendOutcome&& outcome) {
  AppendCall* const call = calls_.find(ticket);
  if (call == nullptr || !call->parts[part_of(ticket)].open) return;
  const bool refused = outcome.error != ErrorCode::none;
  call->parts[part_of(ticket)].outcome = std::move(outcome);
  if (refused) close_part(*call, part_of(ticket));
}

void AppendProcessor::on_completed(replica::TicketId ticket, ErrorCode error) {
  AppendCall* const call = calls_.find(ticket);
  if (call == nullptr || !call->parts[part_of(ticket)].open) return;
  AppendOutcome& outcome = call->parts[part_of(ticket)].outcome;
  outcome.error = error;
  if (error != ErrorCode::none) outcome.base_offset = no_offset;
  close_part(*call, part_of(ticket));
}

// As DelayedProduce.onExpiration: what is not acknowledged by now is REQUEST_TIMED_OUT, and may be in the log.
void AppendProcessor::on_append_expired(AppendCall& call) {
  ++timeouts_;
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    AppendCall::Part& part = call.parts[i];
    if (!part.open) continue;
    part.partition->forget(call.ticket(i));
    part.outcome.error = ErrorCode::request_timed_out;
    part.open = false;
    --call.open_parts;
  }
  finish_if_done(call);
}

}  // namespace highwater::engine
