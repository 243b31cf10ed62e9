// remote.log.manager.fetch.max.bytes.per.second. One per node, shared by its cores. Kafka: RLMQuotaManager.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>

#include "broker/machines/quota/sampled_rate.h"

namespace highwater::engine {

class RemoteFetchQuota {
 public:
  // Forgets what was recorded.
  void set_window(quota::Window window) {
    const std::scoped_lock lock(mutex_);
    rate_ = quota::SampledRate(window);
  }
  void record(std::size_t bytes, Instant now) {
    const std::scoped_lock lock(mutex_);
    rate_.record(static_cast<double>(bytes), now);
  }
  bool exceeds(std::int64_t bytes_per_second, Instant now) {
    if (bytes_per_second == INT64_MAX) return false;
    const std::scoped_lock lock(mutex_);
    return rate_.per_second(now) > static_cast<double>(bytes_per_second);
  }

 private:
  std::mutex mutex_;
  quota::SampledRate rate_;
};

}  // namespace highwater::engine
