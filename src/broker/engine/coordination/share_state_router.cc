#include "broker/engine/coordination/share_state_router.h"

#include "broker/engine/coordination/coordination_host.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

std::optional<StateHome> ShareStateRouter::home(const share_state::Key& key) const {
  return home_of(cores_, *image_, api::share_group_state_topic, share_state::coordinator_key(key));
}

io::Future<share_state::Outcome> ShareStateRouter::call(share_state::Key key, share_state::Operation operation) {
  using share_state::Outcome;
  const std::optional<StateHome> home = this->home(key);
  if (!home.has_value()) return io::Future<Outcome>::ready(failed_outcome(api::ErrorCode::not_coordinator));
  return cores_.call<Outcome>(
      self_, home->core,
      [host = hosts_[home->core], partition = home->partition, key = std::move(key),
       operation = std::move(operation)](Reply<Outcome> reply) mutable {
        host->requests().run(partition, [host, partition, key = std::move(key), operation = std::move(operation),
                                         reply = std::move(reply)]() mutable {
          ShareCoordinator* const coordinator = host->find_shares(partition);
          if (coordinator == nullptr) return reply.complete(failed_outcome(api::ErrorCode::not_coordinator));
          coordinator->apply(key, operation, [reply = std::move(reply)](Outcome outcome) mutable {
            reply.complete(std::move(outcome));
          });
        });
      });
}

}  // namespace highwater::engine
