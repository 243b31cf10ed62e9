#include "service/host/request_metrics.h"

namespace highwater::services {

void RequestMetrics::record(const http::Route* route, int status, Duration elapsed) {
  const MutexLock lock(mutex_);
  Series& series = routes_[route];
  ++series.by_status[status];
  series.latency.record(elapsed);
}

void RequestMetrics::write(metrics::TextWriter& out) const {
  MutexLock lock(mutex_);
  const auto routes = routes_;
  lock.unlock();
  metrics::Family& requests = out.counter("highwater_http_requests_total", "HTTP responses.");
  metrics::Family& latency = out.histogram("highwater_http_request_duration_seconds", "Time until a response begins.");
  for (const auto& [route, series] : routes) {
    const metrics::Labels labels = route != nullptr
                                       ? metrics::Labels{{"method", route->method}, {"route", route->pattern}}
                                       : metrics::Labels{{"method", "*"}, {"route", "unmatched"}};
    for (const auto& [status, count] : series.by_status)
      requests.add(labels.with("status", std::to_string(status)), count);
    latency.add(labels, series.latency);
  }
}

}  // namespace highwater::services
