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

// One attempt, with a result for each of `groups`. `parse(entry, node)` reads one of the response's groups.
template <class Response, class Value, class Request, class Parse>
io::Task<Results<std::string, Value>> ask_coordinator(Client client, NodeId node, GroupIds groups, Request request,
                                                      Parse parse) {
  using Values = Results<std::string, Value>;
  const auto parse_all = [parse](const Response& response, NodeId from) {
    Values parsed;
    for (const auto& group : response.groups) parsed[group.group_id.str()] = parse(group, from);
    return parsed;
  };
  auto parsed = co_await send<Response, Values>(client, Target::node(node), std::move(request), parse_all);
  Values results;
  for (const std::string& group : groups) {
    Result<Value> result = parsed ? malformed() : std::unexpected(parsed.error());
    if (parsed && parsed->contains(group)) result = std::move(parsed->at(group));
    if (!result) result.error().node = node;
    results.emplace(group, std::move(result));
  }
  co_return results;
}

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
