#include "console/traffic_figures.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace highwater::console {
namespace {

using Sum = std::optional<double>;

// Of a counter, over all brokers. It has no earlier value after a failed scrape, and starts at zero after a restart.
Sum total_increase(const Scrapes& previous, const Scrapes& current, NodeFigures::Figure figure) {
  Sum sum;
  for (const auto& [url, now] : current) {
    if (!now.is_broker() || !now[figure]) continue;
    const auto before = previous.find(url);
    if (before == previous.end()) return std::nullopt;
    const double increase = now[figure].value_or(0) - before->second[figure].value_or(0);
    if (increase < 0) return std::nullopt;
    sum = sum.value_or(0) + increase;
  }
  return sum;
}

// A broker without the count of unknown lags, such as Apache's, reports no lag at all.
Sum total_lag(const Scrapes& current) {
  Sum sum;
  double partitions = 0, loaded = 0;
  for (const auto& [url, now] : current) {
    if (!now.is_broker()) continue;
    if (now[NodeFigures::unknown_lags] != 0.0) return std::nullopt;
    sum = sum.value_or(0) + now[NodeFigures::lag].value_or(0);
    partitions = std::max(partitions, now[NodeFigures::group_partitions].value_or(0));
    loaded += now[NodeFigures::loaded_group_partitions].value_or(0);
  }
  // With fewer, some groups have no coordinator. With more, some were counted twice while they moved.
  return loaded == partitions ? sum : std::nullopt;
}

Json quotient(Sum dividend, Sum divisor) {
  return dividend && divisor && *divisor > 0 ? Json(*dividend / *divisor) : Json();
}

}  // namespace

void NodeFigures::add_line(std::string_view line) {
  // The series without labels are the sums over all topics.
  constexpr std::pair<std::string_view, Figure> series[] = {
      {"kafka_server_brokertopicmetrics_messagesin_total ", records_in},
      {"kafka_server_brokertopicmetrics_bytesin_total ", bytes_in},
      {"kafka_server_brokertopicmetrics_bytesout_total ", bytes_out},
      {"highwater_request_duration_seconds_sum{request=\"Produce\"}", produce_seconds},
      {"highwater_request_duration_seconds_count{request=\"Produce\"}", produces},
      {"kafka_consumergroup_lag_sum{", lag},
      {"highwater_consumergroup_unknown_lags ", unknown_lags},
      {"highwater_consumergroups_omitted ", unknown_lags},
      {"highwater_group_partitions ", group_partitions},
      {"highwater_group_partitions_loaded ", loaded_group_partitions}};
  for (const auto& [prefix, figure] : series)
    if (line.starts_with(prefix))
      values_[figure] =
          values_[figure].value_or(0) + std::strtod(std::string(line.substr(line.rfind(' ') + 1)).c_str(), nullptr);
}

Json traffic_point(const Scrapes& previous, const Scrapes& current, double seconds, Coverage coverage) {
  const bool is_complete = coverage == Coverage::all_running_brokers;
  const auto increase = [&](NodeFigures::Figure figure) {
    return is_complete ? total_increase(previous, current, figure) : std::nullopt;
  };
  const Sum produce_seconds = increase(NodeFigures::produce_seconds);
  const Sum lag = is_complete ? total_lag(current) : std::nullopt;
  return Json::object(
      {{"records_in", quotient(increase(NodeFigures::records_in), seconds)},
       {"bytes_in", quotient(increase(NodeFigures::bytes_in), seconds)},
       {"bytes_out", quotient(increase(NodeFigures::bytes_out), seconds)},
       {"produce_ms", produce_seconds ? quotient(1000 * *produce_seconds, increase(NodeFigures::produces)) : Json()},
       {"lag", lag ? Json(*lag) : Json()}});
}

}  // namespace highwater::console
