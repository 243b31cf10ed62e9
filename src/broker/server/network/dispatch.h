// The table of handlers and the framing of responses. pipeline.h takes a request from its frame to its response.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "broker/server/network/answer.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/protocol/api/api_table.h"

namespace highwater::server {

// The handlers by key; made once, shared by all cores. An API may have one for brokers and another for controllers.
class HandlerTable {
 public:
  explicit HandlerTable(std::span<const Handler> handlers);

  // Null when nobody serves that version of that API on such a listener.
  const Handler* find(const RequestHeader& header, ListenerKind listener) const;
  // Null when that API is not served on such a listener.
  const Handler* find_key(api::ApiKey key, ListenerKind listener) const {
    return by_listener_[static_cast<std::size_t>(listener)][static_cast<std::size_t>(key)];
  }
  std::span<const Handler> all() const { return handlers_; }

 private:
  static constexpr std::size_t key_count = 128;
  std::span<const Handler> handlers_;
  std::array<std::array<const Handler*, key_count>, 2> by_listener_{};
};

// Steps of the pipeline that do not know the message.
namespace pipeline {

Answer refuse(const RequestContext& context, std::string_view why);
// Room for the size and the response header, filled in by end_answer. The place of the answer in the writer.
std::size_t begin_answer(wire::Writer& writer, const RequestHeader& header);
void end_answer(wire::Writer& writer, std::size_t begun);
// Ends the one answer that the writer holds, and takes it.
Answer take_answer(wire::Writer& writer);

}  // namespace pipeline

// A forwarded response keeps the controller's pause if that is the longer one.
template <class Response>
void report_throttle(Response& response, RequestContext& context) {
  if constexpr (requires { response.throttle_time_ms; }) {
    if (response.throttle_time_ms > 0) context.throttle_for(Duration::from_ms(response.throttle_time_ms));
    response.throttle_time_ms = static_cast<std::int32_t>(context.throttle.ms());
  }
}

// Behind what `writer` holds already, which must be without slices.
template <class Response>
void write_answer(wire::Writer& writer, Response& response, RequestContext& context) {
  report_throttle(response, context);
  const std::size_t begun = pipeline::begin_answer(writer, context.header);
  encode(writer, response, context.version());
  pipeline::end_answer(writer, begun);
}

template <class Response>
Answer encoded(Response& response, RequestContext& context) {
  wire::Writer writer;
  write_answer(writer, response, context);
  return {AnswerKind::send, writer.take_pieces(), {}};
}

// ApiVersions in a version that nobody here knows: answered in version 0 with UNSUPPORTED_VERSION and the range of
// ApiVersions alone, so that the client can fall back (KIP-511).
Answer unsupported_api_versions(std::int32_t correlation_id, const Handler& api_versions);

}  // namespace highwater::server
