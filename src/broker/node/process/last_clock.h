// Compares the wall clock with what the node's last run has recorded in the manifests of its log directories
// (docs/dev/decisions/0010). Without a record, as on a node that is no broker, the clock is believed.
#pragma once

#include <cstdint>

#include "broker/machines/recovery/clock_record.h"
#include "common/foundation/base/log.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

struct StartClock {
  recovery::ClockRecord record;  // for NodeDeps
  std::int64_t doubted_ms = 0;   // for LinuxOptions
};

// Blocks while it reads. Warns if the clock is doubted.
StartClock check_clock(const configs::BrokerSettings& settings, const Logger& log);

}  // namespace highwater::node
