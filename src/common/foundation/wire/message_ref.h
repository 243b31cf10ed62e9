// References to protocol messages of any type, through a table of functions. Code that only moves messages takes these,
// so that it is compiled once and not once per message type. They do not own the message.
#pragma once

#include <cstdint>
#include <optional>

#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::wire {

struct RequestType {
  std::int16_t key;
  std::int16_t lowest_version;
  std::int16_t highest_stable_version;
  bool (*representable)(const void* request, std::int16_t version);
  void (*encode)(Writer& writer, const void* request, std::int16_t version);
};

struct ResponseType {
  bool (*decode)(Reader& reader, std::int16_t version, void* response);
  std::optional<std::int32_t> (*throttle_time_ms)(const void* response);
  std::int16_t (*error_code)(const void* response);
};

template <class Request>
inline constexpr RequestType request_type{Request::message_key, Request::lowest_version,
                                          Request::highest_version - (Request::latest_unstable ? 1 : 0),
                                          [](const void* request, std::int16_t version) {
                                            return representable(*static_cast<const Request*>(request), version);
                                          },
                                          [](Writer& writer, const void* request, std::int16_t version) {
                                            encode(writer, *static_cast<const Request*>(request), version);
                                          }};

template <class Response>
inline constexpr ResponseType response_type{[](Reader& reader, std::int16_t version, void* response) {
                                              return decode(reader, version, *static_cast<Response*>(response));
                                            },
                                            []([[maybe_unused]] const void* response) -> std::optional<std::int32_t> {
                                              if constexpr (requires { &Response::throttle_time_ms; })
                                                return static_cast<const Response*>(response)->throttle_time_ms;
                                              return std::nullopt;
                                            },
                                            []([[maybe_unused]] const void* response) -> std::int16_t {
                                              if constexpr (requires { &Response::error_code; })
                                                return static_cast<const Response*>(response)->error_code;
                                              return 0;
                                            }};

class RequestRef {
 public:
  template <class Request>
    requires requires { Request::message_key; }
  explicit RequestRef(const Request& request) : request_(&request), type_(&request_type<Request>) {}

  const RequestType& type() const { return *type_; }
  bool representable(std::int16_t version) const { return type_->representable(request_, version); }
  void encode(Writer& writer, std::int16_t version) const { type_->encode(writer, request_, version); }

 private:
  const void* request_;
  const RequestType* type_;
};

class ResponseRef {
 public:
  template <class Response>
    requires requires { Response::message_key; }
  explicit ResponseRef(Response& response) : response_(&response), type_(&response_type<Response>) {}

  // The response must still have its default values.
  bool decode(Reader& reader, std::int16_t version) const { return type_->decode(reader, version, response_); }
  std::optional<std::int32_t> throttle_time_ms() const { return type_->throttle_time_ms(response_); }
  // 0 if the response has no top-level error code.
  std::int16_t error_code() const { return type_->error_code(response_); }

 private:
  void* response_;
  const ResponseType* type_;
};

}  // namespace highwater::wire
