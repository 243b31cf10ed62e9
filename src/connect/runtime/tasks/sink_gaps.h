// The gaps of a sink's tables, among the sources' offsets, where they outlast its tasks; see
// docs/dev/formats/origins.md. The calls may block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/offset_store.h"
#include "serde/cdc/gap.h"

namespace highwater::connect {

class SinkGaps {
 public:
  static constexpr std::size_t max_gaps = 1000;  // further ones are left out

  // A table has one gap for each cause. Its time is when it last arose.
  struct Gap : cdc::Gap {
    int task = 0;

    bool operator==(const Gap&) const = default;
  };

  struct Stored {
    std::vector<Gap> gaps;
    std::int64_t repair_until_ms = 0;  // on the wall clock; until then, a repair needs the sink to write

    bool is_under_repair() const { return wall_clock_ms() < repair_until_ms; }
  };

  SinkGaps(OffsetStore& store, const ConnectorConfig& config)
      : store_(store), name_("highwater.gaps:" + config.group()) {}

  Result<Stored> read_all();
  Result<std::vector<Gap>> read();
  // 0 ends the repair. It expires so that the sink stops again if the repair's worker dies.
  Result<void> set_repair(std::int64_t until_ms);
  // An empty reason removes it.
  Result<void> set(const Gap& gap);
  // An adopted_gap leaves an entry without a reason, and set() ignores it from then on.
  Result<void> remove_if(const std::function<bool(const Gap&)>& matches);

 private:
  OffsetStore& store_;
  std::string name_;
};

}  // namespace highwater::connect
