// The output of one scrape. Knows how the two common jmx_exporter configurations name Kafka's meters, and derives
// Kafka's rates and quantiles from cumulative values, so that the cores keep no time windows.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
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

class TextSink {
 public:
  // Takes the next piece of a scrape. Returns false if its reader has gone.
  virtual bool write(std::string_view piece) = 0;

 protected:
  ~TextSink() = default;
};

// The samples of one metric, which leave in pieces while they are added.
class SampleStream {
 public:
  struct Metric {
    std::string name;
    std::string help;
    bool is_counter = false;
  };
  SampleStream(const Metric& metric, TextSink& sink) : metric_(metric), sink_(sink) { begin_piece(); }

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
  TextSink& sink_;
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

  // For a metric with a series for each partition, topic or group. send() calls `samples` with a SampleStream, so the
  // text of such metrics is never in memory whole.
  void stream_gauge(std::string metric, std::string help, auto samples) {
    add_source({std::move(metric), std::move(help), false}, std::move(samples));
  }
  void stream_meter(const std::string& stem, std::string help, auto samples) {
    add_source({stem + name("_total", "persec"), std::move(help), true}, std::move(samples));
  }
  // Does not use the baselines. Returns false if the reader has gone.
  bool send(TextSink& sink) const;

  double recent_rate(const std::string& series, double total);
  metrics::Histogram recent(const std::string& series, const metrics::Histogram& total);
  void add_rate(const std::string& metric, std::string_view help, const metrics::Labels& labels, double total);
  // In milliseconds; NaN without recent observations.
  void add_quantiles(const std::string& metric, std::string_view help, const metrics::Labels& labels,
                     const metrics::Histogram& total);

 private:
  struct Source {
    virtual ~Source() = default;
    virtual void add_to(SampleStream& stream) const = 0;
  };
  template <class Samples>
  struct SourceOf final : Source {
    explicit SourceOf(Samples from) : samples(std::move(from)) {}
    void add_to(SampleStream& stream) const override { samples(stream); }
    Samples samples;
  };
  template <class Samples>
  void add_source(SampleStream::Metric metric, Samples samples) {
    streams_.emplace_back(std::move(metric), std::make_unique<SourceOf<Samples>>(std::move(samples)));
  }

  Dialect dialect_;
  Baselines& baselines_;
  Duration uptime_;
  std::vector<std::pair<SampleStream::Metric, std::unique_ptr<const Source>>> streams_;
};

}  // namespace highwater::node::monitoring
