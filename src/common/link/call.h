// One request and its answer as messages: `auto answer = co_await call<ProduceResponse>(channel, std::move(request));`
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "common/foundation/wire/message_ref.h"
#include "common/foundation/wire/reader.h"
#include "common/link/channel.h"

namespace highwater::link {

// A decoded answer; its views lie in the frame.
template <class Response>
struct Answered {
  Slice frame;
  Response value;
  std::int16_t version = 0;
};

struct CallOptions {
  std::int16_t highest_version = INT16_MAX;
  Duration extra_time;  // on top of the channel's request timeout, for requests that the peer may park
};

// The highest version up to `highest` that both sides support, if it can represent the request.
std::optional<std::int16_t> choose_version(const Channel& channel, wire::RequestRef request, std::int16_t highest);

struct Received {
  Slice frame;  // holds the data that the response borrows
  std::int16_t version = 0;
};
// The channel and both messages must outlive the task.
io::Task<LinkResult<Received>> call_into(Channel& channel, wire::RequestRef request, wire::ResponseRef response,
                                         CallOptions options);

template <class Response, class Request>
io::Task<LinkResult<Answered<Response>>> call(std::shared_ptr<Channel> channel, Request request, CallOptions options) {
  LinkResult<Answered<Response>> answered;
  auto received = co_await call_into(*channel, wire::RequestRef(request), wire::ResponseRef(answered->value), options);
  if (!received.has_value()) co_return std::unexpected(received.error());
  answered->frame = std::move(received->frame);
  answered->version = received->version;
  co_return answered;
}

}  // namespace highwater::link
