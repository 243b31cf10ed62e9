// What each throttle of a node has let pass. Its cores share the accounts, so that one partition can use a whole rate.
#pragma once

#include <memory>
#include <mutex>

#include "broker/machines/quota/replication_throttle.h"

namespace highwater::node {

class LockedThrottleAccount final : public quota::ThrottleAccount {
 public:
  void set_window(quota::Window window) override {
    const std::scoped_lock lock(mutex_);
    ThrottleAccount::set_window(window);
  }
  void record(std::size_t bytes, Instant now) override {
    const std::scoped_lock lock(mutex_);
    ThrottleAccount::record(bytes, now);
  }
  double per_second(Instant now) override {
    const std::scoped_lock lock(mutex_);
    return ThrottleAccount::per_second(now);
  }
  Duration above(double rate, Instant now) override {
    const std::scoped_lock lock(mutex_);
    return ThrottleAccount::above(rate, now);
  }

 private:
  std::mutex mutex_;
};

struct ThrottleAccounts {
  std::shared_ptr<quota::ThrottleAccount> leader = std::make_shared<LockedThrottleAccount>();
  std::shared_ptr<quota::ThrottleAccount> follower = std::make_shared<LockedThrottleAccount>();
  std::shared_ptr<quota::ThrottleAccount> moves = std::make_shared<LockedThrottleAccount>();
  std::shared_ptr<quota::ThrottleAccount> uploads = std::make_shared<LockedThrottleAccount>();
};

}  // namespace highwater::node
