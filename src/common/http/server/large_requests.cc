#include "common/http/server/large_requests.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::http {
namespace {

constexpr std::size_t small_message_bytes = 64 << 10;
// Of the process's limit. A handler needs several times the size of its body and response.
constexpr std::size_t running_parts = 128;

}  // namespace

std::size_t LargeRequests::expected_bytes(Stream& stream, std::size_t body_bytes_max) const {
  const Stream::Progress& progress = stream.progress();
  const std::size_t index = progress.route->index;
  const std::size_t response = index < response_bytes_.size() ? response_bytes_[index] : 0;
  if (progress.has_whole_body) return response;
  const auto length = whole_number<std::size_t>(stream.request().header("Content-Length").value_or(""));
  return response + length.value_or(progress.body_bytes > small_message_bytes ? body_bytes_max : 0);
}

bool LargeRequests::take_turn(const StreamPtr& stream, std::size_t body_bytes_max) {
  using enum Stream::Turn;
  Stream::Progress& progress = stream->progress();
  if (progress.turn == none && service_gauge().has_reached(MemoryPressure::throttle)) {
    const std::size_t bytes = expected_bytes(*stream, body_bytes_max);
    if (bytes <= small_message_bytes) return true;
    progress.turn = waiting;
    progress.turn_bytes = bytes;
    waiting_.push_back(stream);
    stream->on_close([this, closed = stream.get()] { end_turn(*closed); });
  }
  if (progress.turn == waiting) start_turns();
  return progress.turn != waiting;
}

void LargeRequests::on_response(Stream& stream, const Stream::Status& status) {
  // A streamed response follows its client's pace. A complete one keeps the turn until it is sent.
  if (status.is_streamed) return end_turn(stream);
  // Handlers on threads of their own may wait for long, as for records.
  const Route* const route = stream.progress().route;
  if (route == nullptr || route->options.run != Run::pool) return;
  if (route->index >= response_bytes_.size()) response_bytes_.resize(route->index + 1);
  std::size_t& recent = response_bytes_[route->index];
  recent = std::max(status.queued, recent / 2);
}

void LargeRequests::end_turn(Stream& stream) {
  using enum Stream::Turn;
  Stream::Progress& progress = stream.progress();
  const Stream::Turn turn = std::exchange(progress.turn, none);
  if (turn == running) running_bytes_ -= progress.turn_bytes;
  if (turn == waiting) std::erase_if(waiting_, [&](const StreamPtr& each) { return each.get() == &stream; });
  start_turns();
}

void LargeRequests::start_turns() {
  const MemoryGauge& gauge = service_gauge();
  while (!waiting_.empty()) {
    Stream::Progress& next = waiting_.front()->progress();
    const bool fits = running_bytes_ + next.turn_bytes <= static_cast<std::size_t>(gauge.limit()) / running_parts;
    if (running_bytes_ > 0 && !fits && gauge.has_reached(MemoryPressure::throttle)) return;
    next.turn = Stream::Turn::running;
    running_bytes_ += next.turn_bytes;
    waiting_.front()->wake_listener();
    waiting_.pop_front();
  }
}

}  // namespace highwater::http
