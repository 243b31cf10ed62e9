#include "broker/node/monitoring/report.h"

#include <cmath>
#include <utility>

namespace highwater::node::monitoring {

void SampleStream::begin_piece() {
  piece_ = {};
  family_ =
      metric_.is_counter ? &piece_.counter(metric_.name, metric_.help) : &piece_.gauge(metric_.name, metric_.help);
  bytes_ = 0;
}

bool SampleStream::flush() {
  if (bytes_ == 0) return is_wanted_;
  const std::string text = piece_.text();
  // The header has two lines, HELP and TYPE.
  const std::size_t header_bytes = text.find('\n', text.find('\n') + 1) + 1;
  is_wanted_ = sink_.write(std::string_view(text).substr(std::exchange(has_sent_header_, true) ? header_bytes : 0));
  begin_piece();
  return is_wanted_;
}

bool Report::send(TextSink& sink) const {
  if (!sink.write(text())) return false;
  for (const auto& [metric, source] : streams_) {
    SampleStream stream(metric, sink);
    source->add_to(stream);
    if (!stream.flush()) return false;
  }
  return true;
}

double Report::recent_rate(const std::string& series, double total) {
  const auto& base = baselines_.counters[series].update(uptime_, total);
  return (total - base.value) * 1e9 / static_cast<double>((uptime_ - base.uptime).nanoseconds);
}

metrics::Histogram Report::recent(const std::string& series, const metrics::Histogram& total) {
  return total.since(baselines_.histograms[series].update(uptime_, total).value);
}

void Report::add_rate(const std::string& metric, std::string_view help, const metrics::Labels& labels, double total) {
  gauge(metric, help).add(labels, recent_rate(metric + labels.text(), total));
}

void Report::add_quantiles(const std::string& metric, std::string_view help, const metrics::Labels& labels,
                           const metrics::Histogram& total) {
  constexpr std::pair<std::string_view, double> quantiles[] = {{"0.50", 0.5},  {"0.75", 0.75}, {"0.95", 0.95},
                                                               {"0.98", 0.98}, {"0.99", 0.99}, {"0.999", 0.999}};
  const metrics::Histogram window = recent(metric + labels.text(), total);
  metrics::Family& values = gauge(metric, help);
  for (const auto& [label, quantile] : quantiles)
    values.add(labels.with("quantile", label), 1000 * window.quantile_seconds(quantile).value_or(std::nan("")));
}

}  // namespace highwater::node::monitoring
