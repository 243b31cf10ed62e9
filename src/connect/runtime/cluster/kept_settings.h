// Keeps the former defaults of a connector that is older than a change of the defaults. docs/dev/formats/connect.md
// says how they are stored.
#pragma once

#include <string>

#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/config_state.h"
#include "connect/runtime/storage/offset_store.h"

namespace highwater::connect {

// Of the connector's class, converters and transforms, without the keys that `config` has.
Properties former_defaults(const Properties& config, const WorkerConfig& worker);

// Adds to a new configuration the former defaults that it omits and that were `kept` so far. Returns what is kept from
// now on: a key with another value is the user's.
KeptKeys keep_settings(Properties& config, const Properties& kept, const WorkerConfig& worker);

// A standalone worker creates its connectors anew at each start, so its offset file has their kept settings. A
// connector with offsets that the file does not list has run under an earlier release.
Result<Properties> read_standalone_settings(OffsetStore& offsets, const std::string& name, const Properties& config,
                                            const WorkerConfig& worker);
Result<void> write_standalone_settings(OffsetStore& offsets, const std::string& name, const Properties& kept);

}  // namespace highwater::connect
