// Calls about many groups, with requests per coordinator instead of per group. Internal to client/admin.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "client/admin/call.h"

namespace highwater::client::admin {

using GroupIds = std::set<std::string>;

inline constexpr std::size_t groups_per_request = 1000;

// One attempt.
io::Task<Result<Results<std::string, NodeId>>> find_coordinators(Client client, GroupIds groups);

template <class Value, class Ask>
io::Task<Result<Results<std::string, Value>>> send_to_coordinators(Client client, GroupIds groups, Ask ask) {
  Results<std::string, Value> results;
  while (!groups.empty()) {
    GroupIds part;
    while (!groups.empty() && part.size() < groups_per_request) part.insert(groups.extract(groups.begin()));
    const auto coordinators = co_await find_coordinators(client, part);
    if (!coordinators) co_return std::unexpected(coordinators.error());
    std::map<NodeId, GroupIds> by_node;
    for (const auto& [id, node] : *coordinators) {
      if (node) {
        by_node[*node].insert(id);
      } else {
        results[id] = std::unexpected(node.error());
      }
    }
    for (const auto& [node, served] : by_node) {
      auto answered = co_await ask(client, node, served);
      results.merge(answered);
    }
  }
  co_return results;
}

// `ask(client, node, groups)` makes one attempt, and returns a Task<Results<std::string, Value>>.
template <class Value, class Ask>
io::Task<Results<std::string, Value>> call_coordinators(Client client, api::ApiKey key, GroupIds groups, Ask ask) {
  return with_item_retries<Value>(client, key, std::move(groups), [=](const GroupIds& pending) {
    return send_to_coordinators<Value>(client, pending, ask);
  });
}

}  // namespace highwater::client::admin
