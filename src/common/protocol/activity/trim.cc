#include "common/protocol/activity/trim.h"

#include <algorithm>
#include <array>
#include <utility>

namespace highwater::activity {
namespace {

// The entries with a weight of zero or more, without the `kept` heaviest.
template <class Map, class Weight>
std::vector<typename Map::iterator> lightest(Map& map, std::size_t kept, Weight weight) {
  if (map.size() <= kept) return {};
  std::vector<typename Map::iterator> entries, found;
  std::vector<std::pair<double, std::size_t>> ranks;
  for (auto entry = map.begin(); entry != map.end(); ++entry) {
    const auto value = static_cast<double>(weight(*entry));
    if (value < 0) continue;
    ranks.emplace_back(-value, entries.size());
    entries.push_back(entry);
  }
  std::ranges::sort(ranks);
  for (std::size_t i = kept; i < ranks.size(); ++i) found.push_back(entries[ranks[i].second]);
  return found;
}

template <class Key>
void keep_busiest(std::map<Key, Traffic>& map, std::size_t kept) {
  for (const auto entry : lightest(map, kept, [](const auto& each) { return weight_of(each.second); }))
    map.erase(entry);
}

using Measures = std::array<std::uint64_t, 10>;

Measures measures_of(const Client& client) {
  std::uint64_t errors = 0, member_changes = 0;
  for (const auto& [name, count] : client.errors) errors += count;
  for (const auto& [name, group] : client.groups) member_changes += group.joins + group.leaves;
  for (const auto& [name, group] : client.rebalances) member_changes += group.oversized;
  const Counters& all = client.counters;
  return {all.requests,        all.bytes_in,        all.bytes_out,
          all.rejected_writes, all.new_connections, all.new_producer_ids,
          all.throttled_ms,    all.slow_requests,   errors,
          member_changes};
}

double largest_share(const Client& client, const Measures& totals) {
  const Measures own = measures_of(client);
  double share = 0;
  for (std::size_t i = 0; i < own.size(); ++i)
    if (totals[i] > 0) share = std::max(share, static_cast<double>(own[i]) / static_cast<double>(totals[i]));
  return share;
}

void trim_clients(std::map<ClientKey, Client>& clients, std::size_t size) {
  Measures totals{};
  for (const auto& [key, client] : clients) {
    const Measures own = measures_of(client);
    for (std::size_t i = 0; i < own.size(); ++i) totals[i] += own[i];
  }
  const auto move_into = [&clients](const ClientKey& key, auto entry) {
    Client& sum = clients[key];
    sum += entry->second;
    sum.is_node = false;
    sum.software.clear();
    clients.erase(entry);
  };
  const auto of_named = [&](const auto& each) {
    return each.first.is_others ? -1 : largest_share(each.second, totals);
  };
  for (const auto entry : lightest(clients, size, of_named))
    move_into({entry->first.user, entry->first.address, "", true}, entry);
  const ClientKey rest{.is_others = true};
  const auto of_sums = [&](const auto& each) {
    return each.first.is_others && each.first != rest ? largest_share(each.second, totals) : -1;
  };
  for (const auto entry : lightest(clients, size / 4, of_sums)) move_into(rest, entry);
}

}  // namespace

void trim(Client& client) {
  keep_busiest(client.topics, topics_max);
  keep_busiest(client.partitions, partitions_max);
  const auto changes = [](const auto& each) { return each.second.joins + each.second.leaves; };
  for (const auto entry : lightest(client.groups, groups_max, changes)) client.groups.erase(entry);
  const auto failures = [](const auto& each) { return each.second.interrupted + each.second.oversized; };
  for (const auto entry : lightest(client.rebalances, groups_max, failures)) client.rebalances.erase(entry);
}

void trim(Report& report, std::size_t size) {
  trim_clients(report.clients, size);
  for (auto& [key, client] : report.clients) trim(client);
  keep_busiest(report.partitions, size);
  if (report.slow_requests.size() > size) report.slow_requests.resize(size);
}

}  // namespace highwater::activity
