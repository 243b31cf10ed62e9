// Several fetches in flight on a long link (docs/dev/decisions/0040).
#include <algorithm>
#include <memory>
#include <utility>

#include "broker/engine/replication/fetcher/leader_loop.h"

namespace highwater::engine {

// Each fetch ends the wait of the one before, which would defeat replica.fetch.min.bytes.
bool LeaderLoop::may_pipeline() const {
  return leader_pipelines_ && pipeline_.is_link_long() && session_.is_established() && shared_.options.min_bytes <= 1;
}

void LeaderLoop::limit_window(messages::FetchRequest& request) const {
  request.max_bytes = std::min(request.max_bytes, pipeline_.window());
  // The leader sends a batch beyond any window, unless it believes that others are in flight.
  if (pipeline_.is_probing()) request.received_bytes = request.max_bytes = 0;
}

// Until the session has to begin anew. settle() runs between any two responses: if a log has not taken all of the
// first, it restarts that partition, and the second is then ignored for it.
io::Task<void> LeaderLoop::fetch_pipelined() {
  logger_.debug("Fetches from node {} are pipelined", leader_);
  session_.begin_pipelining();
  std::deque<Exchange> in_flight;
  io::TaskGroup calls(reactor_.ready());  // after `in_flight`, to which its frames refer
  while (may_pipeline() && channel_->usable()) {
    end_rests();
    take_commits();
    co_await settle();
    if (session_.empty()) break;
    const replica::FetchPipeline::News news = session_.news();
    const Instant due = pacer_.is_full() ? Instant::never() : pipeline_.next_fetch(in_flight.size(), news);
    if (due <= reactor_.now()) {
      pipeline_.on_request(reactor_.now(), news);
      calls.spawn(call_and_wake(in_flight.emplace_back()));
    } else if (!in_flight.empty() && in_flight.front().answer.has_value()) {
      co_await receive(in_flight.front());
      in_flight.pop_front();
      // Responses that have queued up get a turn each (rule L1).
      if (!is_idle_ && !in_flight.empty() && in_flight.front().answer.has_value())
        co_await reactor_.sleep_until(reactor_.now());
    } else {
      const Instant next = std::min(due, first_rest_end());
      co_await sleep_until(next);
    }
  }
  session_.restart();
}

io::Task<void> LeaderLoop::call_and_wake(Exchange& exchange) {
  co_await call(exchange);
  wake();
}

}  // namespace highwater::engine
