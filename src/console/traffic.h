// The last hour of the traffic of the cluster and of each topic, for the charts. It comes from the nodes' /metrics.
// Without them, only the record rate is known, from the high watermarks.
// sample() is for one task; the rest is thread-safe.
#pragma once

#include <atomic>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "console/api.h"
#include "console/lag_history.h"
#include "console/traffic_figures.h"

namespace highwater::console {

class Traffic {
 public:
  Traffic(services::Context& context, AdminPool& clients);

  Duration interval() const { return interval_; }
  void sample();
  void cancel() { http_.cancel(); }
  // The points after a time.
  Json history(std::int64_t after_ms);
  Json topic_history(const std::string& topic);
  LagHistory& lags() { return lags_; }

 private:
  Result<NodeFigures> scrape(const std::string& url) const;
  kafka::Result<AdminPtr> own_client();
  Coverage coverage_of(const Scrapes& scrapes);
  Result<Json> sample_metrics(double seconds, History::Round& topics);
  Json sample_offsets(double seconds, History::Round& topics);

  services::Context& context_;
  AdminPool& clients_;
  std::vector<std::string> urls_;
  Duration interval_;
  Duration length_;  // of the histories; at least interval_
  http::Client http_;

  Instant sampled_at_;
  Scrapes figures_;  // of the previous sample
  kafka::Offsets high_watermarks_;
  std::atomic<Instant> viewed_until_;
  LagHistory lags_;

  std::mutex mutex_;
  std::deque<Json> points_;
  History topics_;
  std::string problem_;
};

}  // namespace highwater::console
