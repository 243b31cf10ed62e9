// Reads the JSON body and the query of a request. A getter that finds a bad value returns a harmless one and records
// the first error, so a handler reads all fields and then checks once.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "common/http/server/request.h"

namespace highwater::console {

// The longest string of Kafka's protocol.
inline constexpr std::size_t name_bytes_max = INT16_MAX;

struct Range {
  std::int64_t min = 0;
  std::int64_t max = INT32_MAX;
};
inline constexpr Range non_negative{0, INT64_MAX};

class Input {
 public:
  explicit Input(const http::Request& request) : request_(request) {}

  // Parses on first use. The body must be an object.
  const Json& body();

  std::string text(const Json& object, std::string_view key);
  // For a name that is about to be stored. With a blank around it or a control character, it would match nobody.
  std::string new_name(const Json& object, std::string_view key);
  std::optional<std::string> optional_text(const Json& object, std::string_view key);
  std::optional<std::string> optional_text(const Json::Member& member) { return as_text(member.value, member.key); }
  std::int64_t integer(const Json& object, std::string_view key, Range range = {});
  std::optional<std::int64_t> optional_integer(const Json& object, std::string_view key, Range range = {});
  // Missing ones are empty.
  std::span<const Json> list(const Json& object, std::string_view key);
  std::span<const Json::Member> members(const Json& object, std::string_view key);
  std::vector<std::int32_t> ids(const Json& object, std::string_view key);

  std::string query(std::string_view name) const { return std::string(request_.query(name).value_or("")); }
  std::string required_query(std::string_view name);
  std::optional<std::int64_t> query_integer(std::string_view name, Range range = {});
  // The first choice is the default.
  std::string_view query_choice(std::string_view name, std::initializer_list<std::string_view> choices);

  void reject(std::string message);
  bool failed() const { return !error_.empty(); }
  std::unexpected<http::Response> error() const;

 private:
  std::optional<std::string> as_text(const Json& value, std::string_view key);
  std::optional<std::int64_t> in_range(std::optional<std::int64_t> value, std::string_view key, Range range);

  const http::Request& request_;
  std::optional<Json> body_;
  std::string error_;
  int status_ = 400;  // of error_
};

std::unexpected<http::Response> refuse(int status, std::string_view message);

// Decoded, and without the empty ones, as a server's router sees them. The target may have a query.
std::vector<std::string> path_segments(std::string_view target);

}  // namespace highwater::console
