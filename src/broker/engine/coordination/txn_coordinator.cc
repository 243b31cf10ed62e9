#include "broker/engine/coordination/txn_coordinator.h"

#include <algorithm>
#include <utility>

#include "broker/engine/coordination/markers.h"
#include "broker/engine/quorum/membership/producer_ids.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "common/foundation/base/retry.h"

namespace highwater::engine {

using api::ErrorCode;

namespace {

constexpr Duration first_pause = Duration::from_ms(5);
constexpr Duration longest_pause = Duration::from_ms(500);

}  // namespace

TxnCoordinator::TxnCoordinator(Deps deps, const TxnCoordination& settings, Help help, Partition& partition)
    : Coordinator(std::move(deps), partition, "transactions"), settings_(settings), help_(help) {
  begin_load();
}

TxnCoordinator::~TxnCoordinator() { TxnCoordinator::refuse_all(ErrorCode::not_coordinator); }

std::unique_ptr<coordination::Machine> TxnCoordinator::make_machine() {
  return std::make_unique<txn::TxnMachine>(settings_.transactions, deps().logger);
}

void TxnCoordinator::configure() {
  if (machine() != nullptr) transactions().configure(settings_.transactions);
}

void TxnCoordinator::ask(std::string transactional_id, txn::Request request, Answered answered) {
  if (const ErrorCode error = why_not(); error != ErrorCode::none) return answered(std::unexpected(error));
  if (deps().host.memory().has_reached(MemoryPressure::refuse_new) &&
      std::holds_alternative<txn::InitProducer>(request) && transactions().find(transactional_id) == nullptr)
    return answered(std::unexpected(ErrorCode::coordinator_load_in_progress));
  const coordination::RequestId number = ++last_request_;
  waiting_.emplace(number, std::move(answered));
  transactions().on_request(number, std::move(transactional_id), std::move(request), now());
  after_step();
}

void TxnCoordinator::look(Look look, std::move_only_function<void(ErrorCode)> refuse) {
  if (const ErrorCode error = why_not(); error != ErrorCode::none) return refuse(error);
  answer_when_committed([release = look(transactions())](ErrorCode error) mutable { release(told_to_clients(error)); });
}

bool TxnCoordinator::may_be_stale() { return partition().may_be_replaced() && !deps().host.lease().is_held(); }

// A refusal writes no record, so nothing else shows that a successor has newer state. Clients take most for fatal.
void TxnCoordinator::take_answers(std::vector<Release>& releases) {
  for (txn::Answered& answered : transactions().take_answers()) {
    const auto found = waiting_.find(answered.request);
    if (found == waiting_.end()) continue;
    if (answered.answer.error != ErrorCode::none && may_be_stale()) answered.answer.error = ErrorCode::not_coordinator;
    releases.push_back([answer = answered.answer, told = std::move(found->second)](ErrorCode error) mutable {
      if (error == ErrorCode::none) {
        told(answer);
      } else {
        told(std::unexpected(told_to_clients(error)));
      }
    });
    waiting_.erase(found);
  }
  for (txn::Ending& ending : transactions().take_endings()) end_when_committed(std::move(ending), releases);
}

// A marker must not go out before the decision is committed: the next coordinator might decide otherwise.
void TxnCoordinator::end_when_committed(txn::Ending ending, std::vector<Release>& releases) {
  releases.push_back([this, life = life(), ending = std::move(ending)](ErrorCode error) mutable {
    if (error == ErrorCode::none) return spawn(end(std::move(ending), life));
    // Clients do not wait for ever; the markers do.
    if (error != ErrorCode::request_timed_out) return;
    std::vector<Release> again;
    end_when_committed(std::move(ending), again);
    log().add({}, std::move(again));
  });
}

io::Task<void> TxnCoordinator::end(txn::Ending ending, std::uint64_t life) {
  // The log is in the middle of its own work.
  co_await reactor().sleep_until(reactor().now());
  txn::Partitions left = ending.partitions;
  for (Retry retry({first_pause, longest_pause}); is_active(life) && !left.empty();) {
    const Marker marker{.producer_id = ending.producer.id,
                        .producer_epoch = ending.producer.epoch,
                        .coordinator_epoch = partition().leader_epoch(),
                        .end = ending.end,
                        .transaction_version = ending.version};
    MarkerTask task{marker, std::move(left)};
    left = co_await help_.markers->write_everywhere(std::move(task));
    if (!left.empty()) co_await reactor().sleep_until(reactor().now() + retry.next_delay());
  }
  if (!is_active(life)) co_return;
  transactions().on_markers_written(ending.transactional_id, ending.producer, now());
  after_step();
}

void TxnCoordinator::do_errands() {
  if (!transactions().needs_producer_id() || bringing_ids_to_ == life()) return;
  bringing_ids_to_ = life();
  spawn(bring_producer_ids(life()));
}

io::Task<void> TxnCoordinator::bring_producer_ids(std::uint64_t life) {
  while (is_active(life) && transactions().needs_producer_id()) {
    auto id = co_await help_.producer_ids->next();
    if (!is_active(life)) break;
    if (id.has_value()) {
      transactions().on_producer_id(*id, now());
    } else {
      transactions().on_no_producer_id();
    }
    after_step();
  }
  if (bringing_ids_to_ == life) bringing_ids_to_ = 0;
}

void TxnCoordinator::refuse_all(ErrorCode error) {
  for (auto& [request, told] : std::exchange(waiting_, {})) told(std::unexpected(error));
}

}  // namespace highwater::engine
