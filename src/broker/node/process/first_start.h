// The first start of a node whose log directories nobody has formatted.
#pragma once

#include <optional>
#include <string>

#include "broker/machines/raft/voters.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/task.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::io {
class Reactor;
}

namespace highwater::node {

// Whether the settings name no controller but this node. Any other node belongs to a cluster that has an ID already.
bool is_whole_cluster(const configs::BrokerSettings& settings);

// What the directories are formatted for.
struct FirstStart {
  std::string cluster_id;  // empty: a new one
  // Of the metadata log. Absent: this node alone. Empty: whoever votes in that cluster already.
  std::optional<raft::Voters> voters;
  std::optional<Uuid> directory_id;  // of the metadata log's directory; absent: a new one
};

// Formats the directories when all of them are empty.
io::Task<Result<void>> format_when_empty(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                         FirstStart first, Logger log);

// For `server --format-empty`: formats as above, unless the service has run on one of these directories before. Then
// empty means lost or not mounted, and the start fails. The directories are recorded in `state_directory` (systemd's
// StateDirectory); without one, a warning is all that can be given.
io::Task<Result<void>> format_on_first_start(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                             std::string state_directory, Logger log);

}  // namespace highwater::node
