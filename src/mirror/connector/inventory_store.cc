#include "mirror/connector/inventory_store.h"

namespace highwater::connect::offset_mirror {

InventoryStore::InventoryStore(std::span<const SourceOffset> stored) {
  for (const auto& [key, value] : stored)
    if (const auto kind = mirroring::kind_named(key["inventory"].text()))
      inventory_[*kind][key["name"].text()] = mirroring::Item::from_json(value);
}

bool InventoryStore::update(mirroring::Inventory inventory) {
  bool is_urgent = false;
  for (const auto& [kind, items] : inventory_)
    for (const auto& [name, item] : items) {
      if (items_of(inventory, kind).contains(name)) continue;
      changed_[{kind, name}] = Json();
      is_urgent |= item.state != mirroring::ItemState::copied;
    }
  for (const auto& [kind, items] : inventory)
    for (const auto& [name, item] : items) {
      const mirroring::Item* known = find_item(items_of(inventory_, kind), name);
      if (known == nullptr || *known != item) changed_[{kind, name}] = item.to_json();
      is_urgent |= known == nullptr || known->state != item.state;
    }
  inventory_ = std::move(inventory);
  return is_urgent;
}

void InventoryStore::take_changes(std::vector<SourceOffset>& changes) {
  for (auto& [key, value] : std::exchange(changed_, {}))
    changes.push_back({Json::object({{"inventory", kind_name(key.first)}, {"name", key.second}}), std::move(value)});
}

}  // namespace highwater::connect::offset_mirror
