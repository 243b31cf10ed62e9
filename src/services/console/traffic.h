// The last hour of the cluster's traffic, for the charts. It comes from the nodes' /metrics. Without them, only the
// record rate is known, from the high watermarks. sample() is for one task; the rest is thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "services/console/api.h"

namespace highwater::console {

class Traffic {
 public:
  Traffic(services::Context& context, AdminPool& clients);

  Duration interval() const { return interval_; }
  void sample();
  void cancel() { http_.cancel(); }
  // The points after a time.
  Json history(std::int64_t after_ms);

 private:
  enum Figure : std::uint8_t { records_in, bytes_in, bytes_out, produce_seconds, produces, lag, figure_count };
  using Figures = std::array<double, figure_count>;

  static void add_line(std::string_view line, Figures& figures);
  Result<Figures> scrape(const std::string& url) const;
  Result<Json> sample_metrics(double seconds);
  Json sample_offsets(double seconds);

  services::Context& context_;
  AdminPool& clients_;
  std::vector<std::string> urls_;
  Duration interval_;
  http::Client http_;

  Instant sampled_at_;
  std::map<std::string, Figures> figures_;  // of the previous sample, by URL
  kafka::Offsets high_watermarks_;
  std::atomic<Instant> viewed_until_;

  std::mutex mutex_;
  std::deque<Json> points_;
  std::string problem_;
};

}  // namespace highwater::console
