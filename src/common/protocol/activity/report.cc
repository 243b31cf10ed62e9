#include "common/protocol/activity/report.h"

#include <algorithm>
#include <functional>

namespace highwater::activity {
namespace {

template <class Map>
void add_entries(Map& sum, const Map& other) {
  for (const auto& [key, value] : other) sum[key] += value;
}

}  // namespace

Traffic& operator+=(Traffic& sum, const Traffic& other) {
  sum.records_in += other.records_in;
  sum.bytes_in += other.bytes_in;
  sum.bytes_out += other.bytes_out;
  sum.rejected_writes += other.rejected_writes;
  return sum;
}

Membership& operator+=(Membership& sum, const Membership& other) {
  sum.joins += other.joins;
  sum.leaves += other.leaves;
  return sum;
}

Rebalances& operator+=(Rebalances& sum, const Rebalances& other) {
  sum.completed += other.completed;
  sum.interrupted += other.interrupted;
  sum.oversized += other.oversized;
  return sum;
}

Counters& operator+=(Counters& sum, const Counters& other) {
  sum.requests += other.requests;
  sum.bytes_in += other.bytes_in;
  sum.bytes_out += other.bytes_out;
  sum.records_in += other.records_in;
  sum.rejected_writes += other.rejected_writes;
  sum.new_connections += other.new_connections;
  sum.new_producer_ids += other.new_producer_ids;
  sum.throttled_ms += other.throttled_ms;
  sum.slow_requests += other.slow_requests;
  return sum;
}

Client& operator+=(Client& sum, const Client& other) {
  if (!other.software.empty()) sum.software = other.software;
  sum.is_node |= other.is_node;
  sum.counters += other.counters;
  add_entries(sum.requests, other.requests);
  add_entries(sum.errors, other.errors);
  add_entries(sum.topics, other.topics);
  add_entries(sum.partitions, other.partitions);
  add_entries(sum.groups, other.groups);
  add_entries(sum.rebalances, other.rebalances);
  return sum;
}

Report& operator+=(Report& sum, const Report& other) {
  sum.window = std::max(sum.window, other.window);
  sum.throttled_brokers.insert(sum.throttled_brokers.end(), other.throttled_brokers.begin(),
                               other.throttled_brokers.end());
  add_entries(sum.clients, other.clients);
  add_entries(sum.partitions, other.partitions);
  sum.slow_requests.insert(sum.slow_requests.end(), other.slow_requests.begin(), other.slow_requests.end());
  std::ranges::sort(sum.slow_requests, std::greater<>(), &SlowRequest::time);
  sum.has_hidden_names |= other.has_hidden_names;
  return sum;
}

}  // namespace highwater::activity
