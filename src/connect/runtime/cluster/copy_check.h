// What would keep the truncate events of a declared copy from their topics. Only the worker sees transforms.
#pragma once

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect {

// Extends the message of highwater.copy. They are no errors, since a copy works until its first truncate event.
void add_copy_risks(ConnectorConfig& parsed);

}  // namespace highwater::connect
