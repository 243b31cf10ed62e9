// The output of one scrape. Knows how the two common jmx_exporter configurations name Kafka's meters, and derives
// Kafka's rates and quantiles from cumulative values, so that the cores keep no time windows.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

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

// Takes the next piece of a scrape. Returns false if its reader has gone.
using TextSink = std::function<bool(std::string_view)>;

// The samples of one metric, which leave in pieces while they are added.
class SampleStream {
 public:
  struct Metric {
    std::string name;
    std::string help;
    bool is_counter = false;
  };
  SampleStream(const Metric& metric, const TextSink& sink) : metric_(metric), sink_(sink) { begin_piece(); }

  void add(const metrics::Labels& labels, auto value) {
    if (!is_wanted_) return;
    family_->add(labels, value);
    bytes_ += metric_.name.size() + labels.text().size();
    if (bytes_ >= piece_bytes) flush();
  }
  // Returns false if the reader has gone.
  bool flush();

 private:
  static constexpr std::size_t piece_bytes = 64 << 10;
  void begin_piece();

  const Metric& metric_;
  const TextSink& sink_;
  metrics::TextWriter piece_;
  metrics::Family* family_ = nullptr;  // of piece_
  std::size_t bytes_ = 0;              // likewise, without the values
  bool has_sent_header_ = false;
  bool is_wanted_ = true;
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

  // For a metric with a series for each partition, topic or group. `samples` runs in send(), so the text of such
  // metrics is never in memory whole.
  using Samples = std::function<void(SampleStream&)>;
  void stream_gauge(std::string metric, std::string help, Samples samples) {
    streams_.push_back({{std::move(metric), std::move(help), false}, std::move(samples)});
  }
  void stream_meter(const std::string& stem, std::string help, Samples samples) {
    streams_.push_back({{stem + name("_total", "persec"), std::move(help), true}, std::move(samples)});
  }
  // Does not use the baselines. Returns false if the reader has gone.
  bool send(const TextSink& sink) const;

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
  std::vector<std::pair<SampleStream::Metric, Samples>> streams_;
};

}  // namespace highwater::node::monitoring
