// Reads the members of a JSON object in a request. A getter that finds a wrong type returns nothing and records the
// error. A member that is null counts as missing.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/http/server/request.h"
#include "rest/api_error.h"

namespace highwater::rest {

// Malformed JSON is a 400. An empty body is an empty object.
Outcome<Json> parse_body(const http::Request& request);
// One of several documents of a body. Resizes `memory` for it.
Outcome<Json> parse_part(std::string_view text, http::Reservation& memory);

enum class TimeUnit : std::uint8_t { seconds, milliseconds };

class Fields {
 public:
  // `object` must outlive this.
  explicit Fields(const Json& object, Code code = Code::invalid_body);

  const Json& operator[](std::string_view name) const { return object_[name]; }
  bool has(std::string_view name) const { return !object_[name].is_null(); }
  void require(std::initializer_list<std::string_view> names);
  std::optional<std::string> text(std::string_view name);
  // These also accept strings, as Confluent's proxy does.
  std::optional<std::int64_t> integer(std::string_view name, std::int64_t min, std::int64_t max);
  std::optional<std::int32_t> int32(std::string_view name, std::int32_t min = 0);
  std::optional<bool> flag(std::string_view name);
  // Milliseconds since 1970, from RFC 3339 or from a number in `unit`. Confluent's proxy takes numbers for seconds.
  std::optional<std::int64_t> time(std::string_view name, TimeUnit unit);
  std::span<const Json> array(std::string_view name);

  void reject(std::string_view name, std::string_view reason);
  // The first one.
  const std::optional<ApiError>& error() const { return error_; }

 private:
  const Json& object_;
  Code code_;
  std::optional<ApiError> error_;
};

}  // namespace highwater::rest
