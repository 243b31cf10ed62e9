// The output of one scrape. Knows how the two common jmx_exporter configurations name Kafka's meters, and derives
// Kafka's rates and quantiles from cumulative values, so that the cores keep no time windows.
#pragma once

#include <map>
#include <string>

#include "common/foundation/metrics/text_writer.h"

namespace highwater::node::monitoring {

enum class Dialect : std::uint8_t { strimzi, confluent };

// A cumulative value as of an earlier scrape: between 30 seconds and about a minute ago, if scrapes are that frequent.
template <class Value>
class Baseline {
 public:
  struct Sample {
    Duration uptime;
    Value value{};
  };
  const Sample& update(Duration uptime, const Value& value) {
    if (uptime - newer_.uptime >= Duration::from_seconds(30)) {
      older_ = newer_;
      newer_ = {uptime, value};
    }
    return older_;
  }

 private:
  Sample older_;
  Sample newer_;
};

// By series. Only for metrics with a fixed set of labels, because nothing is removed.
struct Baselines {
  std::map<std::string, Baseline<double>> counters;
  std::map<std::string, Baseline<metrics::Histogram>> histograms;
};

class Report : public metrics::TextWriter {
 public:
  Report(Dialect dialect, Baselines& baselines, Duration uptime)
      : dialect_(dialect), baselines_(baselines), uptime_(uptime) {}

  std::string name(std::string_view strimzi, std::string_view confluent) const {
    return std::string(dialect_ == Dialect::strimzi ? strimzi : confluent);
  }
  // For a JMX name that ends in PerSec. Both dialects report the count.
  metrics::Family& meter(const std::string& stem, std::string_view help) {
    return counter(stem + name("_total", "persec"), help);
  }

  double recent_rate(const std::string& series, double total);
  metrics::Histogram recent(const std::string& series, const metrics::Histogram& total);
  void add_rate(const std::string& metric, std::string_view help, const metrics::Labels& labels, double total);
  // In milliseconds; NaN without recent observations.
  void add_quantiles(const std::string& metric, std::string_view help, const metrics::Labels& labels,
                     const metrics::Histogram& total);

 private:
  Dialect dialect_;
  Baselines& baselines_;
  Duration uptime_;
};

}  // namespace highwater::node::monitoring
