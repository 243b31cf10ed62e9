#include "mirror/inventory/inventory.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <span>
#include <tuple>
#include <utility>

namespace highwater::connect::mirroring {
namespace {

using Stage = TopicEvidence::Stage;

constexpr std::array<std::string_view, 8> item_kind_names{"topic",     "setting", "group",          "group_setting",
                                                          "connector", "subject", "schema_setting", "acl"};
constexpr std::array<std::string_view, 8> item_kind_titles{
    "topics", "settings", "groups", "group settings", "connectors", "schemas", "schema settings", "acls"};
constexpr std::array<std::string_view, 4> item_state_names{"copied", "pending", "left_out", "conflict"};
constexpr char gone_copy[] = "gone";  // Item::version of a topic
constexpr std::size_t names_per_line = 10;

Item topic_item(const std::string& name, const TopicEvidence& topic) {
  switch (topic.stage) {
    case Stage::excluded:
      return {ItemState::left_out, "Excluded by topics.exclude", {name}};
    case Stage::deselected:
      return {ItemState::left_out, "The 'topics' setting no longer matches it, so its copy is not updated", {name}};
    case Stage::admitted:
      return {ItemState::pending, "Its copy is being created", {name}};
    case Stage::refused:
      return {ItemState::conflict, topic.trouble, {name}};
    case Stage::mirrored:
      if (!topic.trouble.empty()) return {ItemState::conflict, topic.trouble, {name}};
      break;
    case Stage::ended:
      if (topic.is_copy_gone)
        return {ItemState::conflict, "Its copy was deleted on the target, with all its records", {name}, gone_copy};
      break;
  }
  return {.topics = {name}};
}

Items topic_items(const Evidence& evidence, const Items& earlier) {
  Items items;
  for (const auto& [name, topic] : evidence.topics) items.emplace_hint(items.end(), name, topic_item(name, topic));
  for (const auto& [name, item] : earlier) {
    if (const auto topic = evidence.topics.find(name);
        item.version == gone_copy && topic != evidence.topics.end() && topic->second.stage == Stage::ended)
      items[name] = item;
    const bool is_known = item.state == ItemState::left_out ? evidence.knows_exclusions : evidence.knows_refusals;
    if (item.state != ItemState::copied && !is_known) items.emplace(name, item);
  }
  return items;
}

// "TOPIC" for those that are copied, and "TOPIC KEY" for each of the others.
Items setting_items(const Evidence& evidence, const Items& earlier) {
  Items items;
  if (!evidence.follows_settings)
    items[all_items] = {ItemState::left_out, "Changes are not copied, because sync.topic.configs.enabled=false"};
  for (const auto& [name, topic] : evidence.topics) {
    if (topic.stage < Stage::mirrored) continue;
    items[name].topics = {name};
    const std::string prefix = name + ' ';
    if (topic.skipped_settings) {
      items[name].reason = topic.different_defaults;
      for (const auto& [key, reason] : *topic.skipped_settings)
        items[prefix + key] = {ItemState::left_out, reason, {name}};
      continue;
    }
    if (const Item* known = find_item(earlier, name)) items[name].reason = known->reason;
    for (auto item = earlier.lower_bound(prefix); item != earlier.end() && item->first.starts_with(prefix); ++item)
      items.insert(*item);
  }
  return items;
}

// A topic that is admitted again was in use on the target, or was deleted there, so what was copied may be gone.
Items carried_over(ItemKind kind, const Evidence& evidence, const Inventory& earlier) {
  Items items = items_of(earlier, kind);
  if (kind != ItemKind::group && kind != ItemKind::connector) return items;
  TopicNames again;
  for (const auto& [name, topic] : evidence.topics) {
    const Item* known = find_item(items_of(earlier, ItemKind::topic), name);
    if (topic.stage == Stage::admitted && known != nullptr && known->state == ItemState::copied) again.insert(name);
  }
  for (auto& [name, item] : items) {
    if (again.empty() || item.state != ItemState::copied || !item.concerns(again)) continue;
    item.state = ItemState::pending;
    item.reason = "Its offsets have not been copied since the mirror was restarted";
  }
  return items;
}

std::string line_text(ItemKind kind, ItemState state, const std::string& key, const std::string& reason,
                      const std::vector<std::string>& names) {
  if (!key.empty()) return fmt::format("{}: the setting {} is not copied: {}", listed_names(names), key, reason);
  const std::string_view title = item_kind_titles.at(std::to_underlying(kind));
  if (names.size() == 1 && names.front() == all_items) return fmt::format("{}: {}", title, reason);
  if (state == ItemState::copied) return fmt::format("{}: {}: {}", title, listed_names(names), reason);
  return fmt::format("{}: {} {} {}: {}", title, listed_names(names), names.size() == 1 ? "is" : "are",
                     state == ItemState::conflict ? "in conflict" : "not copied", reason);
}

}  // namespace

bool Item::concerns(const TopicNames& selection) const {
  return selection.empty() || topics.empty() ||
         std::ranges::any_of(topics, [&](const std::string& topic) { return selection.contains(topic); });
}

Json Item::to_json() const {
  Json json = Json::object({{"state", item_state_names.at(std::to_underlying(state))}});
  if (!reason.empty()) json.add("reason", reason);
  if (!topics.empty()) json.add("topics", fmt::format("{}", fmt::join(topics, ",")));
  if (!version.empty()) json.add("version", version);
  if (count != 1) json.add("count", count);
  if (!saved.empty()) json.add("saved", saved);
  return json;
}

Item Item::from_json(const Json& json) {
  const auto* const name = std::ranges::find(item_state_names, std::string_view(json["state"].text()));
  Item item{
      name == item_state_names.end() ? ItemState::conflict : static_cast<ItemState>(name - item_state_names.begin()),
      json["reason"].text(),
      {},
      json["version"].text(),
      std::clamp<std::int64_t>(json["count"].as_int().value_or(1), 0, INT32_MAX),
      json["saved"].text()};
  for (std::string_view rest = json["topics"].text(); !rest.empty();) {
    const std::size_t end = std::min(rest.find(','), rest.size());
    item.topics.emplace(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return item;
}

std::string_view kind_name(ItemKind kind) { return item_kind_names.at(std::to_underlying(kind)); }

std::optional<ItemKind> kind_named(std::string_view name) {
  const auto* const found = std::ranges::find(item_kind_names, name);
  if (found == item_kind_names.end()) return std::nullopt;
  return static_cast<ItemKind>(found - item_kind_names.begin());
}

const Items& items_of(const Inventory& inventory, ItemKind kind) {
  static const Items none;
  const auto found = inventory.find(kind);
  return found == inventory.end() ? none : found->second;
}

const Item* find_item(const Items& items, const std::string& name) {
  const auto found = items.find(name);
  return found == items.end() ? nullptr : &found->second;
}

Inventory read_inventory(const Json& list) {
  Inventory inventory;
  for (const Json& entry : list.items())
    if (const auto kind = kind_named(entry["kind"].text()))
      inventory[*kind][entry["name"].text()] = Item::from_json(entry);
  return inventory;
}

Inventory take_inventory(Evidence evidence, const Inventory& earlier) {
  Inventory inventory{{ItemKind::topic, topic_items(evidence, items_of(earlier, ItemKind::topic))},
                      {ItemKind::setting, setting_items(evidence, items_of(earlier, ItemKind::setting))}};
  for (auto& [kind, planned] : evidence.plans) {
    if (planned) {
      inventory[kind] = std::move(*planned);
    } else if (evidence.is_new) {
      inventory[kind][all_items] = {ItemState::pending, "These items have not been read from the source yet"};
    } else {
      inventory[kind] = carried_over(kind, evidence, earlier);
    }
  }
  std::erase_if(inventory, [](const auto& entry) { return entry.second.empty(); });
  return inventory;
}

std::string listed_names(const std::vector<std::string>& names) {
  const std::size_t shown = std::min(names.size(), names_per_line);
  std::string text = fmt::format("{}", fmt::join(std::span(names).first(shown), ", "));
  return shown == names.size() ? text : fmt::format("{} and {} more", text, names.size() - shown);
}

std::vector<InventoryLine> describe_inventory(const Inventory& inventory, const TopicNames& selection) {
  std::vector<InventoryLine> lines;
  for (const auto& [kind, items] : inventory) {
    std::map<std::tuple<ItemState, std::string, std::string>, std::vector<std::string>> alike;
    for (const auto& [name, item] : items) {
      if ((item.state == ItemState::copied && item.reason.empty()) || !item.concerns(selection)) continue;
      const std::size_t space = kind == ItemKind::setting ? name.find(' ') : std::string::npos;
      const std::string key = space == std::string::npos ? "" : name.substr(space + 1);
      alike[{item.state, key, item.reason}].push_back(name.substr(0, space));
    }
    for (const auto& [about, names] : alike) {
      const auto& [state, key, reason] = about;
      lines.push_back({kind, state, line_text(kind, state, key, reason, names)});
    }
  }
  return lines;
}

std::vector<std::string> promotion_conflicts(const Inventory& inventory, const TopicNames& selection) {
  std::vector<std::string> conflicts;
  for (InventoryLine& line : describe_inventory(inventory, selection))
    if (line.state == ItemState::conflict && line.kind != ItemKind::group && line.kind != ItemKind::acl)
      conflicts.push_back(std::move(line.text));
  return conflicts;
}

std::vector<std::string> promotion_waits(const Inventory& inventory, const TopicNames& selection) {
  std::vector<std::string> waits;
  for (const auto& [name, item] : items_of(inventory, ItemKind::group))
    if (item.state == ItemState::pending && item.version == awaits_members && item.concerns(selection))
      waits.push_back(fmt::format("Group {}: {}", name, item.reason));
  return waits;
}

}  // namespace highwater::connect::mirroring
