// Routing and retries, shared by all admin calls. A call supplies a request and a function that parses the response.
// Internal to client/admin. Kafka: KafkaAdminClient.Call, AdminApiDriver.
#pragma once

#include <memory>
#include <set>
#include <type_traits>
#include <utility>

#include "client/admin/client.h"
#include "common/foundation/base/retry.h"
#include "common/link/call.h"

namespace highwater::client::admin {

struct Target {
  enum class Kind : std::uint8_t { node, controller, group, transaction };
  Kind kind = Kind::node;
  NodeId id = no_node;
  std::string key;

  static Target any_broker() { return {}; }
  static Target node(NodeId node_id) { return {.id = node_id}; }
  static Target controller() { return {.kind = Kind::controller}; }
  static Target group_coordinator(std::string group) { return {.kind = Kind::group, .key = std::move(group)}; }
  static Target transaction_coordinator(std::string name) {
    return {.kind = Kind::transaction, .key = std::move(name)};
  }
};

struct Route {
  std::shared_ptr<link::Channel> channel;
  NodeId node = no_node;
};
io::Task<Result<Route>> find_route(Client client, Target target);
io::Task<Status> refresh_nodes(Client client);

struct Leaders {
  std::map<NodeId, Partitions> by_node;
  std::map<Partition, Error> failed;
};
// From fresh metadata.
io::Task<Result<Leaders>> find_leaders(Client client, Partitions partitions, Leaderless leaderless);

// The retry budget of one call.
class CallRetry {
 public:
  CallRetry(Client client, api::ApiKey key);

  bool is_retriable(const Error& error) const;
  // Backs off. Returns false at once if the error is final or the budget is spent.
  io::Task<bool> wait(Error error);

 private:
  Client client_;
  api::ApiKey key_;
  Retry retry_;
  std::optional<Instant> unreachable_since_;
  Instant attempt_start_;
};

std::unexpected<Error> fail(api::ErrorCode code);
std::unexpected<Error> malformed();
// Converts the error fields of a response.
Status status_of(std::int16_t code, const std::optional<wire::Text>& message = {});
template <class Entry>
  requires std::is_class_v<Entry>
Status status_of(const Entry& entry) {
  if constexpr (requires { entry.error_message; }) {
    return status_of(entry.error_code, entry.error_message);
  } else {
    return status_of(entry.error_code);
  }
}
// The value, unless the response or its entry has an error.
template <class T>
Result<T> unless_failed(const auto& entry, T value) {
  if (const Status status = status_of(entry); !status) return std::unexpected(status.error());
  return value;
}
Status status_of_single(const auto& entries) { return entries.size() == 1 ? status_of(entries[0]) : malformed(); }

std::optional<std::string> from_wire(const std::optional<wire::Text>& text);
std::optional<wire::Text> to_wire(const std::optional<std::string>& text);

// The entry of a topic in a request that is filled in topic order.
template <class Entry>
Entry& topic_entry(std::vector<Entry>& entries, const std::string& topic) {
  const auto name = [](auto& entry) -> wire::Text& {
    if constexpr (requires { entry.name; }) {
      return entry.name;
    } else {
      return entry.topic;
    }
  };
  if (entries.empty() || name(entries.back()).view() != topic) name(entries.emplace_back()) = topic;
  return entries.back();
}

template <class Key, class Value>
std::set<Key> keys_of(const std::map<Key, Value>& items) {
  std::set<Key> keys;
  for (const auto& [key, value] : items) keys.insert(keys.end(), key);
  return keys;
}

struct Received {
  Slice frame;  // holds the data that the response borrows
  NodeId node = no_node;
};
// Sets `*timeout_ms`, the field of a request that has one, before it sends. The messages must outlive the task.
io::Task<Result<Received>> send_into(const Client& client, const Target& target, wire::RequestRef request,
                                     std::int32_t* timeout_ms, wire::ResponseRef response);

// One attempt. `parse(response, node)` returns a Result<T>.
template <class Response, class T, class Request, class Parse>
io::Task<Result<T>> send(Client client, Target target, Request request, Parse parse) {
  std::int32_t* timeout_ms = nullptr;
  if constexpr (requires { request.timeout_ms; }) timeout_ms = &request.timeout_ms;
  Response response;
  const Result<Received> received =
      co_await send_into(client, target, wire::RequestRef(request), timeout_ms, wire::ResponseRef(response));
  if (!received) co_return std::unexpected(received.error());
  Result<T> result = parse(std::as_const(response), received->node);
  if (!result) result.error().node = received->node;
  co_return result;
}

// Repeats `attempt()`, which returns a Task<Result<T>>.
template <class T, class Attempt>
io::Task<Result<T>> with_retries(Client client, api::ApiKey key, Attempt attempt) {
  for (CallRetry retry(client, key);;) {
    Result<T> result = co_await attempt();
    if (result) co_return result;
    const bool again = co_await retry.wait(result.error());
    if (!again) co_return result;
  }
}

// Repeats `attempt(pending keys)`, which returns a Task<Result<Results<Key, Value>>>.
template <class Value, class Key, class Attempt>
io::Task<Results<Key, Value>> with_item_retries(Client client, api::ApiKey key, std::set<Key> pending,
                                                Attempt attempt) {
  Results<Key, Value> results;
  for (CallRetry retry(client, key); !pending.empty();) {
    Result<Results<Key, Value>> round = co_await attempt(pending);
    for (const Key& item : std::exchange(pending, {})) {
      Result<Value> result = round ? malformed() : std::unexpected(round.error());
      if (round && round->contains(item)) result = std::move(round->at(item));
      if (!result && retry.is_retriable(result.error())) pending.insert(item);
      results.insert_or_assign(item, std::move(result));
    }
    if (pending.empty()) break;
    const bool again = co_await retry.wait(results.at(*pending.begin()).error());
    if (!again) break;
  }
  co_return results;
}

template <class Response, class T = void, class Request, class Parse>
io::Task<Result<T>> call(Client client, Target target, Request request, Parse parse) {
  return with_retries<T>(client, static_cast<api::ApiKey>(Request::message_key),
                         [=] { return send<Response, T>(client, target, request, parse); });
}

// For a response that holds nothing but its error.
template <class Response, class Request>
io::Task<Status> call(Client client, Target target, Request request) {
  return call<Response>(client, std::move(target), std::move(request),
                        [](const Response& response, NodeId) { return status_of(response); });
}

// `build(keys)` returns the request for the keys that are still pending.
template <class Response, class Value = void, class Key, class Build, class Parse>
io::Task<Results<Key, Value>> call_batch(Client client, Target target, std::set<Key> keys, Build build, Parse parse) {
  return with_item_retries<Value>(client, static_cast<api::ApiKey>(Response::message_key), std::move(keys),
                                  [=](const std::set<Key>& pending) {
                                    return send<Response, Results<Key, Value>>(client, target, build(pending), parse);
                                  });
}

template <class Response, class Value, class Build, class Parse>
io::Task<Result<Results<Partition, Value>>> send_to_leaders(Client client, Partitions partitions, Leaderless leaderless,
                                                            Build build, Parse parse) {
  const Result<Leaders> leaders = co_await find_leaders(client, std::move(partitions), leaderless);
  if (!leaders) co_return std::unexpected(leaders.error());
  Results<Partition, Value> results;
  for (const auto& [partition, error] : leaders->failed) results.emplace(partition, std::unexpected(error));
  for (const auto& [node, led] : leaders->by_node) {
    auto part = co_await send<Response, Results<Partition, Value>>(client, Target::node(node), build(led), parse);
    if (part) {
      results.merge(*part);
    } else {
      for (const Partition& partition : led) results.emplace(partition, std::unexpected(part.error()));
    }
  }
  co_return results;
}

// Like call_batch(), with one request per leader.
template <class Response, class Value = void, class Build, class Parse>
io::Task<Results<Partition, Value>> call_leaders(Client client, Partitions partitions, Leaderless leaderless,
                                                 Build build, Parse parse) {
  return with_item_retries<Value>(client, static_cast<api::ApiKey>(Response::message_key), std::move(partitions),
                                  [=](const Partitions& pending) {
                                    return send_to_leaders<Response, Value>(client, pending, leaderless, build, parse);
                                  });
}

template <class Response, class Item, class Request, class Parse>
io::Task<Result<std::vector<Item>>> send_to_all(Client client, Request request, Parse parse) {
  const Status refreshed = co_await refresh_nodes(client);
  if (!refreshed) co_return std::unexpected(refreshed.error());
  std::vector<Item> items;
  for (const NodeId node : keys_of(client.cluster->brokers())) {
    auto part = co_await send<Response, std::vector<Item>>(client, Target::node(node), request, parse);
    if (!part) co_return part;
    items.insert(items.end(), part->begin(), part->end());
  }
  co_return items;
}

// Concatenates the lists of all live brokers. A retry starts over, because a failed broker's items move to others.
template <class Response, class Item, class Request, class Parse>
io::Task<Result<std::vector<Item>>> call_all_brokers(Client client, Request request, Parse parse) {
  return with_retries<std::vector<Item>>(client, static_cast<api::ApiKey>(Request::message_key),
                                         [=] { return send_to_all<Response, Item>(client, request, parse); });
}

}  // namespace highwater::client::admin
