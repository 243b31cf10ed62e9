#include "broker/node/monitoring/core_caller.h"

#include <chrono>

namespace highwater::node::monitoring {

bool CoreCaller::call(io::Reactor& reactor, std::move_only_function<void()> work) {
  const auto is_pending = std::make_shared<bool>(true);
  reactor.post([state = state_, is_pending, &work] {
    {
      const std::lock_guard lock(state->mutex);
      if (state->closed || !std::exchange(*is_pending, false)) return;
      work();
    }
    state->changed.notify_all();
  });
  std::unique_lock lock(state_->mutex);
  state_->changed.wait_for(lock, std::chrono::seconds(5), [&] { return state_->closed || !*is_pending; });
  return !std::exchange(*is_pending, false);
}

bool CoreCaller::repeat(io::Reactor& reactor, std::move_only_function<bool()> slice) {
  for (bool has_more = true; has_more;)
    if (!call(reactor, [&] { has_more = slice(); })) return false;
  return true;
}

void CoreCaller::close() {
  const std::lock_guard lock(state_->mutex);
  state_->closed = true;
  state_->changed.notify_all();
}

}  // namespace highwater::node::monitoring
