// Request counts and latencies. They are labelled by route pattern, so clients cannot create series. Thread-safe.
#pragma once

#include <map>

#include "common/foundation/base/mutex.h"
#include "common/foundation/metrics/text_writer.h"
#include "common/http/server/router.h"

namespace highwater::services {

class RequestMetrics {
 public:
  void record(const http::Route* route, int status, Duration elapsed);
  void write(metrics::TextWriter& out) const;

 private:
  struct Series {
    std::map<int, std::uint64_t> by_status;
    metrics::Histogram latency;
  };

  mutable Mutex mutex_;
  std::map<const http::Route*, Series> routes_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::services
