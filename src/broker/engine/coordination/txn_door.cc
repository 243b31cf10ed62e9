#include "broker/engine/coordination/txn_door.h"

#include "broker/engine/coordination/coordination_host.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

using api::ErrorCode;

std::optional<StateHome> TxnDoor::home(std::string_view transactional_id) const {
  return home_of(deps_.cores, *deps_.image, api::transaction_state_topic, transactional_id);
}

std::vector<StateHome> TxnDoor::homes() const {
  return all_homes(deps_.cores, *deps_.image, api::transaction_state_topic);
}

void TxnDoor::look(CoordinationHost& host, const TopicPartition& partition, Look<txn::TxnMachine> look,
                   Release refuse) {
  host.requests().run(partition, [&host, partition, look = std::move(look), refuse = std::move(refuse)]() mutable {
    TxnCoordinator* const coordinator = host.find_transactions(partition);
    if (coordinator == nullptr) return refuse(ErrorCode::not_coordinator);
    coordinator->look(std::move(look), std::move(refuse));
  });
}

io::Future<Coordinated<txn::Answer>> TxnDoor::ask(std::string_view transactional_id, txn::Request request) {
  using Outcome = Coordinated<txn::Answer>;
  const std::optional<StateHome> home = this->home(transactional_id);
  if (!home.has_value()) return io::Future<Outcome>::ready(std::unexpected(ErrorCode::not_coordinator));
  return deps_.cores.call<Outcome>(
      deps_.self, home->core,
      [host = deps_.hosts[home->core], partition = home->partition, id = std::string(transactional_id),
       request = std::move(request)](Reply<Outcome> reply) mutable {
        host->requests().run(partition, [host, partition, id = std::move(id), request = std::move(request),
                                         reply = std::move(reply)]() mutable {
          TxnCoordinator* const coordinator = host->find_transactions(partition);
          if (coordinator == nullptr) return reply.complete(std::unexpected(ErrorCode::not_coordinator));
          coordinator->ask(std::move(id), std::move(request),
                           [reply = std::move(reply)](Outcome outcome) mutable { reply.complete(std::move(outcome)); });
        });
      });
}

namespace {

// The transaction.version that a broker speaks for its client when it adds partitions (KIP-890).
constexpr std::int16_t version_with_joins = 2;

}  // namespace

io::Task<JoinAnswer> TxnDoor::join_here(JoinQuery query) {
  if (query.transactional_id.empty()) co_return JoinAnswer{ErrorCode::invalid_request, {}};
  JoinAnswer joined;
  if (query.adds) {
    auto asked = ask(query.transactional_id,
                     txn::AddPartitions{query.producer, std::move(query.partitions), version_with_joins});
    const Coordinated<txn::Answer> added = co_await std::move(asked);
    joined.error = added.has_value() ? added->error : added.error();
    co_return joined;
  }
  using Verified = txn::TxnMachine::Verified;
  const std::optional<StateHome> home = this->home(query.transactional_id);
  if (!home.has_value()) co_return JoinAnswer{ErrorCode::not_coordinator, {}};
  auto verify = [host = deps_.hosts[home->core], partition = home->partition,
                 query = std::move(query)](const txn::TxnMachine& machine) {
    Verified result = machine.verify(query.transactional_id, query.producer, query.partitions);
    const bool is_refused = result.error != ErrorCode::none || !result.missing.empty();
    // A refusal ends the client's transaction, which may be known to a successor only.
    if (is_refused && host->find_transactions(partition)->may_be_stale()) result = {ErrorCode::not_coordinator, {}};
    return result;
  };
  auto asked = query_at<Verified, txn::TxnMachine>(view(), home, look, std::move(verify));
  Coordinated<Verified> verified = co_await std::move(asked);
  if (!verified.has_value()) {
    joined.error = verified.error();
  } else {
    joined.error = verified->error;
    joined.missing = std::move(verified->missing);
  }
  co_return joined;
}

io::Task<JoinAnswer> TxnDoor::join(JoinQuery query) {
  const std::optional<StateHome> home = this->home(query.transactional_id);
  if (!home.has_value() || home->leader == no_node) co_return JoinAnswer{ErrorCode::coordinator_not_available, {}};
  if (home->leader == deps_.node_id) {
    auto joined = co_await join_here(std::move(query));
    co_return joined;
  }
  auto asked = deps_.peers.join(home->leader, std::move(query));
  auto joined = co_await std::move(asked);
  co_return joined;
}

}  // namespace highwater::engine
