#include "rest/request_fields.h"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <cmath>

#include "common/foundation/base/whole_number.h"
#include "common/http/server/json_body.h"

namespace highwater::rest {

namespace {

// In seconds, a current time in milliseconds is beyond it.
constexpr double year_10000_ms = 253'402'300'800'000;

Outcome<Json> document_of(Result<Json, http::Rejection> parsed) {
  if (parsed) return std::move(*parsed);
  if (parsed.error().status != 400) return refuse(parsed.error());
  return refuse(Code::bad_request, "The body is not JSON: " + parsed.error().message);
}

}  // namespace

Outcome<Json> parse_body(const http::Request& request) {
  return request.body.empty() ? Json::object() : document_of(http::parse_json_body(request));
}

Outcome<Json> parse_part(std::string_view text, http::Reservation& memory) {
  return document_of(http::parse_json(text, memory));
}

Fields::Fields(const Json& object, Code code) : object_(object), code_(code) {
  if (!object.is_object()) error_ = ApiError{code, "expected a JSON object"};
}

void Fields::reject(std::string_view name, std::string_view reason) {
  if (!error_) error_ = ApiError{code_, fmt::format("'{}' {}", name, reason)};
}

void Fields::require(std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names)
    if (!has(name)) reject(name, "is missing");
}

std::optional<std::string> Fields::text(std::string_view name) {
  if (object_[name].is_string()) return object_[name].text();
  if (has(name)) reject(name, "must be a string");
  return std::nullopt;
}

std::optional<std::int64_t> Fields::integer(std::string_view name, std::int64_t min, std::int64_t max) {
  if (!has(name)) return std::nullopt;
  const auto number = whole_number<std::int64_t>(object_[name].text());
  if (number && *number >= min && *number <= max) return number;
  reject(name, fmt::format("must be an integer from {} to {}", min, max));
  return std::nullopt;
}

std::optional<std::int32_t> Fields::int32(std::string_view name, std::int32_t min) {
  const auto number = integer(name, min, INT32_MAX);
  return number ? std::optional(static_cast<std::int32_t>(*number)) : std::nullopt;
}

std::optional<bool> Fields::flag(std::string_view name) {
  const std::string& word = object_[name].text();
  if (word == "true" || word == "false") return word == "true";
  if (has(name)) reject(name, "must be true or false");
  return std::nullopt;
}

std::optional<std::int64_t> Fields::time(std::string_view name, TimeUnit unit) {
  if (!has(name)) return std::nullopt;
  const bool in_seconds = unit == TimeUnit::seconds;
  if (const auto number = whole_number<double>(object_[name].text())) {
    const double ms = std::round(in_seconds ? *number * 1000 : *number);
    if (ms >= 0 && ms < year_10000_ms) return static_cast<std::int64_t>(ms);
    reject(name, fmt::format("is not a Unix timestamp in {} between the years 1970 and 9999",
                             in_seconds ? "seconds" : "milliseconds"));
    return std::nullopt;
  }
  absl::Time time;
  if (absl::ParseTime(absl::RFC3339_full, object_[name].text(), &time, nullptr) && time >= absl::UnixEpoch() &&
      time != absl::InfiniteFuture())
    return absl::ToUnixMillis(time);
  reject(name, "must be a time after 1970, such as 2025-01-31T12:00:00Z");
  return std::nullopt;
}

std::span<const Json> Fields::array(std::string_view name) {
  if (has(name) && !object_[name].is_array()) reject(name, "must be an array");
  return object_[name].items();
}

}  // namespace highwater::rest
