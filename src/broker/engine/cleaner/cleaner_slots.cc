#include "broker/engine/cleaner/cleaner_slots.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"

namespace highwater::engine {

void CleanerSlots::allow(std::size_t count) {
  allowed_ = std::max<std::size_t>(count, 1);
  grant();
}

void CleanerSlots::begin(double dirty_ratio, Reply<io::Done> reply) {
  waiters_.push_back({dirty_ratio, std::move(reply)});
  grant();
}

void CleanerSlots::end() {
  HW_CHECK(taken_ != 0);
  --taken_;
  grant();
}

void CleanerSlots::grant() {
  while (taken_ < allowed_ && !waiters_.empty()) {
    const auto dirtiest = std::ranges::max_element(waiters_, {}, &Waiter::dirty_ratio);
    Reply<io::Done> reply = std::move(dirtiest->reply);
    waiters_.erase(dirtiest);
    ++taken_;
    reply.complete({});
  }
}

}  // namespace highwater::engine
