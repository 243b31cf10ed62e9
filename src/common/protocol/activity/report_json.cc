#include "common/protocol/activity/report_json.h"

#include <algorithm>
#include <concepts>
#include <type_traits>
#include <utility>

namespace highwater::activity {
namespace {

template <class T, class Struct>
concept Is = std::same_as<std::remove_const_t<T>, Struct>;

// Each struct lists its members once, for both directions.
void each_member(Is<ClientKey> auto& key, auto visit) {
  visit("user", key.user);
  visit("address", key.address);
  visit("client_id", key.client_id);
  visit("is_others", key.is_others);
}

void each_member(Is<PartitionKey> auto& key, auto visit) {
  visit("topic", key.topic);
  visit("partition", key.index);
}

void each_member(Is<Traffic> auto& traffic, auto visit) {
  visit("records_in", traffic.records_in);
  visit("bytes_in", traffic.bytes_in);
  visit("bytes_out", traffic.bytes_out);
  visit("rejected_writes", traffic.rejected_writes);
}

void each_member(Is<Membership> auto& group, auto visit) {
  visit("joins", group.joins);
  visit("leaves", group.leaves);
}

void each_member(Is<Rebalances> auto& rebalances, auto visit) {
  visit("completed", rebalances.completed);
  visit("interrupted", rebalances.interrupted);
  visit("oversized", rebalances.oversized);
}

void each_member(Is<Client> auto& client, auto visit) {
  visit("software", client.software);
  visit("is_node", client.is_node);
  visit("requests", client.counters.requests);
  visit("bytes_in", client.counters.bytes_in);
  visit("bytes_out", client.counters.bytes_out);
  visit("records_in", client.counters.records_in);
  visit("rejected_writes", client.counters.rejected_writes);
  visit("new_connections", client.counters.new_connections);
  visit("new_producer_ids", client.counters.new_producer_ids);
  visit("throttled_ms", client.counters.throttled_ms);
  visit("slow_requests", client.counters.slow_requests);
  visit("apis", client.requests);
  visit("errors", client.errors);
  visit("topics", client.topics);
  visit("partitions", client.partitions);
  visit("groups", client.groups);
  visit("rebalances", client.rebalances);
}

void each_member(Is<SlowRequest> auto& request, auto visit) {
  visit("node", request.node);
  visit("time_ms", request.time.ms);
  each_member(request.client, visit);
  visit("api", request.api);
  each_member(request.partition, visit);
  visit("total_ms", request.total);
  visit("queue_ms", request.queue);
  visit("disk_ms", request.disk);
  visit("replication_ms", request.replication);
  visit("follower", request.follower);
  visit("processing_ms", request.processing);
  visit("network_ms", request.network);
}

void each_member(Is<ThrottledBroker> auto& broker, auto visit) {
  visit("node", broker.node);
  visit("percent", broker.percent);
}

void each_member(Is<Report> auto& report, auto visit) {
  visit("window_ms", report.window);
  visit("throttled_brokers", report.throttled_brokers);
  visit("clients", report.clients);
  visit("partitions", report.partitions);
  visit("slow_requests", report.slow_requests);
  visit("has_hidden_names", report.has_hidden_names);
}

template <class T>
concept MapByName = std::same_as<typename T::key_type, std::string>;

// A struct's members are added to `out`. A map with other keys than names becomes an array of objects that have the
// members of both key and value.
template <class T>
void write_value(const T& value, Json& out) {
  if constexpr (std::integral<T> || Is<T, std::string>) {
    out = value;
  } else if constexpr (Is<T, Duration>) {
    out = value.ms();
  } else if constexpr (MapByName<T>) {
    out = Json::object();
    for (const auto& [name, each] : value) write_value(each, out.add(name, nullptr));
  } else if constexpr (requires { value.begin(); }) {
    out = Json::array();
    for (const auto& each : value) write_value(each, out.push(nullptr));
  } else if constexpr (requires { value.first; }) {
    write_value(value.first, out);
    write_value(value.second, out);
  } else {
    each_member(value, [&out](const char* name, const auto& member) { write_value(member, out.add(name, nullptr)); });
  }
}

template <class T>
void read_value(const Json& json, T& value) {
  if constexpr (Is<T, bool>) {
    value = json.as_bool().value_or(false);
  } else if constexpr (std::integral<T>) {
    if (const auto number = json.as_int(); number && std::in_range<T>(*number)) value = static_cast<T>(*number);
  } else if constexpr (Is<T, std::string>) {
    value = json.as_string().value_or("");
  } else if constexpr (Is<T, Duration>) {
    value = Duration::from_ms(std::clamp<std::int64_t>(json.as_int().value_or(0), 0, INT32_MAX));
  } else if constexpr (MapByName<T>) {
    for (const Json::Member& member : json.members()) read_value(member.value, value[member.key]);
  } else if constexpr (requires { typename T::key_type; }) {
    for (const Json& item : json.items()) {
      std::pair<typename T::key_type, typename T::mapped_type> entry;
      read_value(item, entry.first);
      read_value(item, entry.second);
      value[entry.first] += entry.second;  // ids that are not UTF-8 may have become equal
    }
  } else if constexpr (requires { value.begin(); }) {
    for (const Json& item : json.items()) read_value(item, value.emplace_back());
  } else {
    each_member(value, [&json](const char* name, auto& member) { read_value(json[name], member); });
  }
}

}  // namespace

Json to_json(const Report& report) {
  Json json;
  write_value(report, json);
  return json;
}

Report report_from_json(const Json& json) {
  Report report;
  read_value(json, report);
  return report;
}

}  // namespace highwater::activity
