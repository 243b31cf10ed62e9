// What the charts take from the nodes' /metrics. A sum of which a part is missing is unknown, never a smaller number.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater::console {

// One scrape of one node.
class NodeFigures {
 public:
  enum Figure : std::uint8_t {
    records_in,
    bytes_in,
    bytes_out,
    produce_seconds,
    produces,
    lag,
    unknown_lags,
    group_partitions,
    loaded_group_partitions,
    count
  };

  void add_line(std::string_view line);
  // Nothing if the node has no such series.
  std::optional<double> operator[](Figure figure) const { return values_[figure]; }
  bool is_broker() const { return values_[records_in].has_value(); }

 private:
  std::array<std::optional<double>, count> values_;
};

using Scrapes = std::map<std::string, NodeFigures>;  // by URL

enum class Coverage : std::uint8_t { all_running_brokers, partial };

// A point of the charts, without its time. Unknown figures are null.
Json traffic_point(const Scrapes& previous, const Scrapes& current, double seconds, Coverage coverage);

}  // namespace highwater::console
