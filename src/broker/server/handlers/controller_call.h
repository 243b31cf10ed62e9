// How a request is handed on to the controller: who asks, and until when a response is of use.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/machines/controller/refusals.h"
#include "broker/server/handlers/metadata_growth.h"
#include "broker/server/network/request_context.h"
#include "common/protocol/api/error_code.h"

namespace highwater::server {

// Of a request that names no time limit.
inline engine::ControllerCaller controller_caller(const RequestContext& context) {
  return {context.peer.principal.text(),
          std::string(context.client_id()),
          Instant::never(),
          context.frame.size(),
          context.peer.address,
          context.peer.principal.token_authenticated,
          context.peer.principal.groups};
}

inline engine::ControllerCaller controller_caller(const RequestContext& context, std::int32_t timeout_ms) {
  engine::ControllerCaller caller = controller_caller(context);
  // No time at all is REQUEST_TIMED_OUT before anything is done, as in Kafka.
  const Duration timeout = Duration::from_ms(timeout_ms);
  caller.deadline = context.received + (timeout_ms > 0 ? timeout : timeout - Duration{1});
  return caller;
}

// What a request leaves for the controller to do. Where that is nothing, Kafka looks at no time limit.
enum class Work : std::uint8_t { none, some };

inline engine::ControllerCaller controller_caller(const RequestContext& context, std::int32_t timeout_ms, Work work) {
  return work == Work::none ? controller_caller(context) : controller_caller(context, timeout_ms);
}

// What is named twice is refused without the controller.
template <class Name>
bool any_stands_once(std::vector<Name> names) {
  std::ranges::sort(names);
  for (std::size_t i = 0; i < names.size(); ++i) {
    const bool before = i > 0 && names[i - 1] == names[i];
    const bool behind = i + 1 < names.size() && names[i + 1] == names[i];
    if (!before && !behind) return true;
  }
  return false;
}

// A long list is not searched: it is taken to name something once.
template <class Request>
Work work_on_topics(const Request& request, const RequestContext& context) {
  if (context.held) return Work::some;
  std::vector<std::string_view> names;
  for (const auto& topic : request.topics) names.push_back(topic.name.view());
  return any_stands_once(std::move(names)) ? Work::some : Work::none;
}

template <class Request>
std::optional<controller::Refusal> memory_refusal(const Request& request, const RequestContext& context) {
  if constexpr (requires { refused_from(request, *context.image); }) {
    const MemoryPressure pressure = context.doors.memory->pressure();
    if (pressure < MemoryPressure::refuse_new) return std::nullopt;
    if (const MemoryPressure limit = refused_from(request, *context.image);
        limit != MemoryPressure::none && pressure >= limit)
      return controller::Refusal{api::ErrorCode::throttling_quota_exceeded,
                                 "The node is short of memory. Delete what is unused, or raise its memory limit."};
  }
  return std::nullopt;
}

// `request` is what this context is about, as it came.
template <class Response, class Request>
io::Future<Response> ask_controller(const Request& request, const RequestContext& context,
                                    engine::ControllerCaller caller) {
  if (const auto refusal = memory_refusal(request, context))
    return io::Future<Response>::ready(controller::refused<Response>(request, *refusal));
  engine::ControllerChannel& door = *context.doors.controller;
  if (!context.held) return door.ask<Response>(request, std::move(caller));
  return door.ask<Response>(std::shared_ptr<const Request>(context.held, &request), std::move(caller));
}

// Returns the controller's response as it is.
template <class Response, class Request>
io::Task<Response> hand_on(const Request& request, RequestContext& context, engine::ControllerCaller caller) {
  auto asked = ask_controller<Response>(request, context, std::move(caller));
  auto response = co_await std::move(asked);
  co_return response;
}

}  // namespace highwater::server
