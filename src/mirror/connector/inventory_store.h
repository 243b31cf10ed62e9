// Keeps a mirror's inventory among the connector's offsets, so that it outlasts the task and the source; see
// docs/dev/formats/mirror.md. No I/O.
#pragma once

#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/api/connector.h"
#include "mirror/inventory/inventory.h"

namespace highwater::connect::offset_mirror {

class InventoryStore {
 public:
  explicit InventoryStore(std::span<const SourceOffset> stored);

  // The reference stays valid.
  const mirroring::Inventory& inventory() const { return inventory_; }
  // Returns whether an item is new or has another state, which should be saved at once.
  bool update(mirroring::Inventory inventory);
  // Appends what has changed since the last call.
  void take_changes(std::vector<SourceOffset>& changes);

 private:
  mirroring::Inventory inventory_;
  std::map<std::pair<mirroring::ItemKind, std::string>, Json> changed_;  // null if it is gone
};

}  // namespace highwater::connect::offset_mirror
