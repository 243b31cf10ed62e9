// What the worker tells about a source of change events from its configuration as it is stored, so that no value of a
// config provider is shown. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "connect/api/config.h"

namespace highwater::connect {

// The views are into the configuration.
struct ReplicationSlot {
  std::string_view host, port, name;

  bool operator==(const ReplicationSlot&) const = default;
};

// Nothing for a connector that reads none.
std::optional<ReplicationSlot> slot_of(const Properties& config);
// What stays in the database when the connector is deleted, and how to remove it. Empty if nothing does.
// `others` are the slots of the other connectors.
std::string deletion_note(const Properties& config, std::span<const ReplicationSlot> others);
// How to send the signal close-gaps for the table, or the setting that this needs. It continues a sentence.
std::string how_to_close_gaps(const Properties& config, std::string_view table);

}  // namespace highwater::connect
