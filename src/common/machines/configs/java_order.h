// The order in which Java's HashMap yields its keys. Kafka keeps the keys of a request in such maps, and of several
// faults it tells the one that it meets first. Kafka: ConfigurationControlManager, LogConfig.validateNames,
// ClientQuotaControlManager; java.util.HashMap and String.hashCode of JDK 17.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/machines/configs/topic_settings.h"

namespace highwater::configs {

// What `new HashMap()` begins with; `new HashMap(n)` begins with the power of two that is not below n.
inline constexpr std::size_t java_capacity = 16;

// `names` are UTF-8, distinct, and come in the order in which they were put in; names of one bucket stay in it.
std::vector<std::string_view> java_order(std::vector<std::string_view> names,
                                         std::size_t first_capacity = java_capacity);

// The keys of a configuration. In which order they were put in is not known any more.
std::vector<std::string_view> java_order(const ConfigMap& configs);

std::uint64_t timeline_hash(std::string_view name);

// The order in which Kafka's coordinators list groups and members. Their tables take a name's slot from the highest
// bits of timeline_hash(), so this is their order at any capacity, except among the names of one slot. Kafka:
// BaseHashTable.
template <class Item, class NameOf>
void sort_in_timeline_order(std::vector<Item>& items, NameOf name_of) {
  std::vector<std::pair<std::uint64_t, std::size_t>> order;
  order.reserve(items.size());
  for (const Item& item : items) order.emplace_back(timeline_hash(name_of(item)), order.size());
  std::ranges::sort(order);
  std::vector<Item> sorted;
  sorted.reserve(items.size());
  for (const auto& [hash, index] : order) sorted.push_back(std::move(items[index]));
  items = std::move(sorted);
}

}  // namespace highwater::configs
