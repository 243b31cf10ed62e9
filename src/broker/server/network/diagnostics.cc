#include "broker/server/network/diagnostics.h"

#include <utility>

#include "broker/server/network/core_activity.h"

namespace highwater::server {

io::Task<ActivityParts> Diagnostics::read_activity(engine::CoreIndex self, ListenerKind listeners, Duration window) {
  struct Step {
    std::size_t unflushed = 0;
    ActivityParts parts;
  };
  io::Reactor& reactor = cores_.reactor(self);
  ActivityParts all;
  for (engine::CoreIndex core = 0; core < cores_.count(); ++core) {
    for (std::size_t end = SIZE_MAX; end > 0;) {
      auto called = cores_.call<Step>(self, core, [=, this](engine::Reply<Step> reply) {
        CoreActivity* const source = slot(core, listeners);
        if (source == nullptr) return reply.complete({});
        const std::size_t unflushed = source->flush_some(end);
        reply.complete({unflushed, unflushed == 0 ? source->read(window) : ActivityParts()});
      });
      const Step step = co_await std::move(called);
      end = step.unflushed;
      all.insert(all.end(), step.parts.begin(), step.parts.end());
      if (core == self) co_await reactor.sleep_until(reactor.now());
    }
  }
  co_return all;
}

}  // namespace highwater::server
