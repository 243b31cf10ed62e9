// The object store and the keys that a node's configuration names.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/node/process/run_node.h"
#include "common/foundation/base/result.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

// Empty for a node without tiered storage. Reads the key and credential files and opens a directory, but sends nothing.
// The failure names the setting.
Result<engine::RemoteStorageDeps> open_remote_store(const configs::ConfigMap& broker, std::size_t cores);

// For RemoteStorageDeps. Blocks, so call it before the node runs.
std::map<std::string, std::int64_t> read_creation_times(std::span<const std::string> directories);

// What `highwater dev --tiered` adds to the settings of each node. Creates the directory DATA-remote. Empty without the
// flag.
Result<configs::ConfigMap> dev_store_settings(const DevOptions& options);

}  // namespace highwater::node
