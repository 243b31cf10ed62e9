#include "broker/engine/coordination/group_coordinator.h"

#include <utility>
#include <vector>

#include "broker/engine/coordination/share_persister.h"
#include "common/io/on_worker.h"

namespace highwater::engine {

using api::ErrorCode;

GroupCoordinator::GroupCoordinator(Deps deps, const GroupCoordination& settings, Shared& shared, Partition& partition)
    : Coordinator(std::move(deps), partition, "groups"), settings_(settings), shared_(shared) {
  begin_load();
}

GroupCoordinator::~GroupCoordinator() { GroupCoordinator::refuse_all(ErrorCode::not_coordinator); }

std::unique_ptr<coordination::Machine> GroupCoordinator::make_machine() {
  // Member ids are drawn from this stream, so each machine needs a stream of its own.
  return std::make_unique<group::GroupMachine>(settings_.groups, Random(reactor().random().next()), deps().logger);
}

void GroupCoordinator::on_log_open(StateLog& log) {
  groups().ask_before_writing([&log](const coordination::StateRecord& record) { return log.can_store(record); });
}

void GroupCoordinator::configure() {
  if (machine() != nullptr) groups().configure(settings_.groups);
}

void GroupCoordinator::ask(Ask ask, std::unique_ptr<GroupWaiter> waiter) {
  const ErrorCode error = why_not();
  if (error != ErrorCode::none) return waiter->refuse(error);
  const coordination::RequestId request = ++last_request_;
  waiters_.emplace(request, std::move(waiter));
  ask(groups(), request, now());
  after_step();
}

void GroupCoordinator::look(Look look, std::move_only_function<void(ErrorCode)> refuse) {
  const ErrorCode error = why_not();
  if (error != ErrorCode::none) return refuse(error);
  answer_when_committed([release = look(groups())](ErrorCode error) mutable { release(told_to_clients(error)); });
}

ErrorCode GroupCoordinator::check_write(const coordination::InTransaction& transaction) {
  if (const ErrorCode error = why_not(); error != ErrorCode::none) return error;
  if (transaction.producer_id < 0) return ErrorCode::invalid_producer_id_mapping;
  log().write_now();  // what is looked at is the log behind all that came before
  log::BatchFacts facts;
  facts.producer_id = transaction.producer_id;
  facts.producer_epoch = transaction.epoch;
  facts.scope = log::BatchScope::transactional;
  const log::WriteTerms terms{
      .origin = records::AppendOrigin::coordinator,
      .guard = transaction.guard.value_or(log::no_guard),
      .verification = transaction.guard ? log::Verification::required : log::Verification::disabled};
  const auto reject = partition().store().admission().producers().check(facts, terms);
  return reject ? log::kafka_error(*reject) : ErrorCode::none;
}

void GroupCoordinator::end_transaction(const Marker& marker, std::move_only_function<void(ErrorCode)> done) {
  if (const ErrorCode error = why_not(); error != ErrorCode::none) return done(error);
  const std::vector<std::uint8_t> batch = batch_of(marker, reactor().wall_now().ms);
  log().write_now();
  const log::BatchFacts facts = log::facts_of({.bytes = batch, .position = 0, .magic = records::current_magic});
  const log::WriteTerms terms{.origin = records::AppendOrigin::coordinator,
                              .transaction_version = marker.transaction_version,
                              .connection = marker.connection};
  if (const auto reject = partition().store().admission().producers().check(facts, terms))
    return done(log::kafka_error(*reject));
  partition().store().note_marker(marker.producer_id, marker.connection);
  groups().replay_marker(marker.producer_id, marker.end);
  log().add_marker(batch, marker.transaction_version, std::move(done));
  after_step();
}

void GroupCoordinator::take_answers(std::vector<Release>& releases) {
  for (group::Answered& answered : groups().take_answers()) {
    const auto found = waiters_.find(answered.request);
    if (found == waiters_.end()) continue;
    releases.push_back(
        [waiter = std::move(found->second), answer = std::move(answered.answer)](ErrorCode error) mutable {
          if (error == ErrorCode::none) {
            waiter->answer(std::move(answer));
          } else {
            waiter->refuse(told_to_clients(error));
          }
        });
    waiters_.erase(found);
  }
}

void GroupCoordinator::do_errands() {
  while (auto job = groups().take_pattern_job()) spawn(match_patterns(std::move(*job), life()));
  while (auto job = groups().take_share_state_job()) spawn(run_share_state_job(std::move(*job), life()));
  const group::Rebalances started = groups().take_rebalances();
  shared_.rebalances.share += started.share;
  shared_.rebalances.streams += started.streams;
  shared_.rebalances.consumer += started.consumer;
  shared_.rebalances.classic += started.classic;
}

// The record that announces the job is committed first, so that a successor knows of all state that may exist.
io::Task<void> GroupCoordinator::run_share_state_job(group::ShareStateJob job, std::uint64_t life) {
  constexpr std::size_t in_flight_max = 1000;
  auto committed = reactor().make_future<ErrorCode>();
  answer_when_committed(
      [promise = std::move(committed.first)](ErrorCode error) mutable { promise.complete(told_to_clients(error)); });
  const ErrorCode error = co_await std::move(committed.second);
  for (auto& call : job.calls) call.outcome.error = error;
  for (std::size_t next = 0; error == ErrorCode::none && next < job.calls.size() && is_active(life);) {
    std::vector<io::Future<share_state::Outcome>> calls;
    for (std::size_t i = next; i < job.calls.size() && calls.size() < in_flight_max; ++i)
      calls.push_back(shared_.persister->call({job.group, job.calls[i].partition}, job.calls[i].operation));
    for (io::Future<share_state::Outcome>& call : calls) {
      share_state::Outcome outcome = co_await std::move(call);
      job.calls[next++].outcome = std::move(outcome);
    }
  }
  if (!is_active(life)) co_return;
  groups().on_share_state_job_done(job, now());
  after_step();
}

namespace {

struct PatternWork {
  group::PatternJob job;
  group::PatternResult result;
  void run() { result = group::resolve(job); }
};

}  // namespace

io::Task<void> GroupCoordinator::match_patterns(group::PatternJob job, std::uint64_t life) {
  auto work = std::make_shared<PatternWork>();
  work->job = std::move(job);
  co_await io::on_worker(reactor(), work, &PatternWork::run);
  if (!is_active(life)) co_return;
  groups().on_patterns_resolved(std::move(work->result), now());
  after_step();
}

void GroupCoordinator::refuse_all(ErrorCode error) {
  for (auto& [request, waiter] : std::exchange(waiters_, {})) waiter->refuse(error);
}

}  // namespace highwater::engine
