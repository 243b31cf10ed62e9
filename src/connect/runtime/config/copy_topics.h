// The topics of a declared copy keep all their events, since a new reader needs them to have every row. Pure.
#pragma once

#include <string>

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect {

// False for a sink, and for a copy's heartbeats and transaction metadata.
bool holds_copied_rows(const Config& own, const std::string& topic);
// Unless its settings choose a retention or a cleanup policy.
void keep_all_events(kafka::NewTopic& topic);

}  // namespace highwater::connect
