// Admin clients by user. A request has a client to itself, so that a slow call delays no other request. Thread-safe.
#pragma once

#include <highwater/admin.h>
#include <highwater/runtime.h>

#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "common/foundation/base/time.h"

namespace highwater::console {

using AdminPtr = std::shared_ptr<kafka::Admin>;

class AdminPool {
 public:
  explicit AdminPool(kafka::Runtime runtime) : runtime_(std::move(runtime)) {}

  // The client returns to the pool when it is released, which must be before the pool is destroyed.
  kafka::Result<AdminPtr> acquire(const std::string& user_id, const kafka::Config& config);
  // Those that have been idle for long, or are too many.
  void close_idle();
  void close_unused();

 private:
  struct Idle {
    std::string user_id;
    std::unique_ptr<kafka::Admin> client;
    Instant since;
  };

  std::unique_ptr<kafka::Admin> take(const std::string& user_id);
  void release(Idle idle);

  kafka::Runtime runtime_;
  std::mutex mutex_;
  std::list<Idle> idle_;  // the most recent first
};

}  // namespace highwater::console
