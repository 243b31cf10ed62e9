#include "broker/node/process/last_clock.h"

#include <optional>
#include <string>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/replica_list.h"
#include "common/foundation/base/expiry_clock.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/paths.h"

namespace highwater::node {

// The latest record counts, since a directory may have been offline.
StartClock check_clock(const configs::BrokerSettings& settings, const Logger& log) {
  std::optional<recovery::ClockRecord> last;
  for (const std::string& directory : settings.log_dirs) {
    if (!settings.is_broker) break;
    const auto manifest =
        io::paths::read_file(directory + "/" + std::string(engine::replica_list_name), engine::replica_list_bytes_max);
    if (!manifest.has_value()) continue;
    const auto record = recovery::parse_clock_record(engine::clock_of_manifest(as_text(manifest->view())));
    if (record.has_value() && (!last.has_value() || record->believed.ms > last->believed.ms)) last = record;
  }
  const WallTime wall = io::read_wall();
  const recovery::ClockRecord record = recovery::begin_run(last, wall);
  const std::int64_t doubted_ms = wall.ms - record.believed.ms;
  if (doubted_ms > 0)
    log.warn(
        "The wall clock is {} hours ahead of this node's last run. If the clock is wrong, correct it. If the node was "
        "stopped that long, no action is needed: the expiry of records, committed offsets, producer ids and "
        "transactional ids ignores the difference for {} minutes",
        doubted_ms / 3'600'000, ExpiryClock::trial.ms() / 60'000);
  return {record, doubted_ms};
}

}  // namespace highwater::node
