// `meta.properties`, in the root of every log directory: cluster id, node id, the directory's own id.
// Java properties text; version 1 (KRaft) is written, versions 0 and 1 are read, unknown keys are kept.
// Kafka: org.apache.kafka.metadata.properties.MetaProperties.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/properties.h"
#include "common/foundation/base/random.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/uuid.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::io {
class Reactor;
}

namespace highwater::engine {

// Returns a random directory id that is not reserved and cannot be mistaken for a command-line option.
Uuid new_directory_id(Random& random);

struct MetaProperties {
  int version = 1;
  std::optional<std::string> cluster_id;
  std::optional<NodeId> node_id;
  std::optional<Uuid> directory_id;
  Properties others;

  // Version 0 is ZooKeeper's: broker.id instead of node.id, and anything may be missing.
  bool version_is_current() const { return version != 0; }
  bool operator==(const MetaProperties&) const = default;
};

Result<MetaProperties> parse_meta_properties(std::string_view text);
std::string print_meta_properties(const MetaProperties& properties);

enum class DirectoryState : std::uint8_t { formatted, empty, unreadable };

struct LogDirectory {
  std::string path;
  DirectoryState state = DirectoryState::empty;
  MetaProperties properties;  // of a formatted one
  bool holds_metadata_log = false;
  std::string problem;  // if unreadable: a sentence that names the file and the fix
};

// One entry per path, in the order given. Opens nothing but meta.properties and looks for the metadata log.
io::Task<std::vector<LogDirectory>> read_log_directories(io::FileSystem& files, std::vector<std::string> paths);

struct NodeIdentity {
  std::string cluster_id;
  NodeId node_id = no_node;
};

// Directories from before Kafka 3.7 have no directory.id: they get one, in the file and in `directories`.
io::Task<Result<void>> give_directory_ids(io::Reactor& reactor, std::vector<LogDirectory>& directories);

// Checks that all directories are formatted, have the same cluster id, the configured node id and distinct directory
// ids, and do not belong to a ZooKeeper broker. Version 0 is accepted next to a metadata log, as Kafka's migration
// leaves it. A failure is one sentence that names the file and the fix. Writes nothing.
Result<NodeIdentity> check_identity(const std::vector<LogDirectory>& directories, NodeId configured_node);

}  // namespace highwater::engine
