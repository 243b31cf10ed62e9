#include "console/input.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/http/server/json_body.h"
#include "common/http/server/options.h"
#include "common/http/url.h"

namespace highwater::console {

std::unexpected<http::Response> refuse(int status, std::string_view message) {
  return std::unexpected(http::json_error(status, message));
}

std::vector<std::string> path_segments(std::string_view target) {
  std::vector<std::string> segments;
  for (const std::string_view segment : http::split_list(target.substr(0, target.find('?')), '/'))
    segments.push_back(http::unescape(segment).value_or(std::string(segment)));
  return segments;
}

const Json& Input::body() {
  if (body_) return *body_;
  auto parsed = http::parse_json_body(request_, {.max_depth = 16, .max_values = 500'000});
  if (!parsed && !failed()) {
    const http::Rejection& refusal = parsed.error();
    status_ = refusal.status;
    error_ = status_ == 400 ? "The request body is not valid JSON: " + refusal.message : refusal.message;
  }
  body_ = parsed ? std::move(*parsed) : Json();
  if (!body_->is_object()) reject("The request body must be a JSON object.");
  return *body_;
}

std::string Input::text(const Json& object, std::string_view key) {
  std::string value = optional_text(object, key).value_or("");
  if (value.empty()) reject(fmt::format("\"{}\" is required.", key));
  return value;
}

std::string Input::new_name(const Json& object, std::string_view key) {
  std::string name = text(object, key);
  if (name.starts_with(' ') || name.ends_with(' '))
    reject(fmt::format("\"{}\" must not start or end with a space.", key));
  if (std::ranges::any_of(name, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }))
    reject(fmt::format("\"{}\" must not have a control character.", key));
  return name;
}

std::optional<std::string> Input::optional_text(const Json& object, std::string_view key) {
  return as_text(object[key], key);
}

std::optional<std::string> Input::as_text(const Json& value, std::string_view key) {
  if (value.is_string() && value.text().size() <= name_bytes_max) return value.text();
  if (!value.is_null()) reject(fmt::format("\"{}\" must be a string of at most {} bytes.", key, name_bytes_max));
  return std::nullopt;
}

std::int64_t Input::integer(const Json& object, std::string_view key, Range range) {
  return in_range(object[key].as_int(), key, range).value_or(range.min);
}

std::optional<std::int64_t> Input::optional_integer(const Json& object, std::string_view key, Range range) {
  return object[key].is_null() ? std::nullopt : in_range(object[key].as_int(), key, range);
}

std::span<const Json> Input::list(const Json& object, std::string_view key) {
  const Json& value = object[key];
  if (!value.is_null() && !value.is_array()) reject(fmt::format("\"{}\" must be an array.", key));
  return value.items();
}

std::span<const Json::Member> Input::members(const Json& object, std::string_view key) {
  const Json& value = object[key];
  if (!value.is_null() && !value.is_object()) reject(fmt::format("\"{}\" must be an object.", key));
  if (std::ranges::all_of(value.members(), [](const auto& member) { return member.key.size() <= name_bytes_max; }))
    return value.members();
  reject(fmt::format("A key of \"{}\" is longer than {} bytes.", key, name_bytes_max));
  return {};
}

std::vector<std::int32_t> Input::ids(const Json& object, std::string_view key) {
  std::vector<std::int32_t> numbers;
  for (const Json& item : list(object, key))
    numbers.push_back(static_cast<std::int32_t>(in_range(item.as_int(), key, {}).value_or(0)));
  return numbers;
}

std::string Input::required_query(std::string_view name) {
  if (!request_.query(name)) reject(fmt::format("The query parameter \"{}\" is required.", name));
  return query(name);
}

std::optional<std::int64_t> Input::query_integer(std::string_view name, Range range) {
  const std::string value = query(name);
  return value.empty() ? std::nullopt : in_range(whole_number<std::int64_t>(value), name, range);
}

std::string_view Input::query_choice(std::string_view name, std::initializer_list<std::string_view> choices) {
  const std::string value = query(name);
  if (const auto* found = std::ranges::find(choices, value); found != choices.end()) return *found;
  if (!value.empty()) reject(fmt::format("\"{}\" must be one of {}.", name, fmt::join(choices, ", ")));
  return *choices.begin();
}

void Input::reject(std::string message) {
  if (error_.empty()) error_ = std::move(message);
}

std::unexpected<http::Response> Input::error() const { return refuse(status_, error_); }

std::optional<std::int64_t> Input::in_range(std::optional<std::int64_t> value, std::string_view key, Range range) {
  if (value && *value >= range.min && *value <= range.max) return value;
  reject(fmt::format("\"{}\" must be a whole number from {} to {}.", key, range.min, range.max));
  return std::nullopt;
}

}  // namespace highwater::console
