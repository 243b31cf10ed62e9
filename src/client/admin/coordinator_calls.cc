#include "client/admin/coordinator_calls.h"

#include "client/cluster/coordinator.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"

namespace highwater::client::admin {

io::Task<Result<Results<std::string, NodeId>>> find_coordinators(Client client, GroupIds groups) {
  using Coordinators = Results<std::string, NodeId>;
  if (groups.size() > 1) {
    messages::FindCoordinatorRequest request;
    request.key_type = std::to_underlying(CoordinatedKey::group);
    request.coordinator_keys.assign(groups.begin(), groups.end());
    const auto parse = [](const auto& response, NodeId) {
      Coordinators found;
      for (const auto& one : response.coordinators) found[one.key.str()] = unless_failed(one, one.node_id);
      return found;
    };
    auto found = co_await send<messages::FindCoordinatorResponse, Coordinators>(client, Target::any_broker(),
                                                                                std::move(request), parse);
    if (found || !found.error().is_unsupported()) co_return found;
  }
  // Brokers before Kafka 3.0 take one key per request.
  Coordinators found;
  for (const std::string& group : groups) {
    const auto node = co_await find_coordinator(*client.cluster, CoordinatedKey::group, group);
    if (node) {
      found[group] = node->id;
    } else {
      found[group] = std::unexpected(Error{.cause = node.error(), .request = api::ApiKey::find_coordinator});
    }
  }
  co_return found;
}

}  // namespace highwater::client::admin
