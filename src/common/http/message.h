// Header fields and responses, shared by the HTTP server and the client (RFC 9110).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace highwater {
class Json;
}

namespace highwater::http {

struct Field {
  std::string name;
  std::string value;

  bool operator==(const Field&) const = default;
};
using Headers = std::vector<Field>;

bool equals_ignoring_case(std::string_view left, std::string_view right);
std::string to_lower(std::string_view text);
// The trimmed, non-empty elements of a list.
std::vector<std::string_view> split_list(std::string_view text, char separator = ',');

// The first field of that name, in any letter case.
std::optional<std::string_view> find_header(const Headers& headers, std::string_view name);
bool is_token(std::string_view text);
// False if the name is no token or the value has a control character.
bool is_valid_header(const Field& field);
bool is_valid_header_value(std::string_view value);

// "Application/JSON; charset=utf-8" becomes "application/json".
std::string media_type(std::string_view content_type);
// The offer that an Accept header prefers. Ties go to the earlier offer, and an empty header accepts everything.
std::optional<std::string_view> negotiate(std::string_view accept, std::span<const std::string_view> offers);
// The value of an Authorization header.
std::string basic_authorization(std::string_view user, std::string_view password);
std::string_view reason_phrase(int status);

struct Response {
  int status = 200;
  std::string content_type;
  std::string body;
  Headers headers;  // the server adds Content-Length and Date

  static Response json(int status, const Json& body, std::string_view content_type = "application/json");
  static Response text(int status, std::string body);

  bool ok() const { return status >= 200 && status < 300; }
  std::optional<std::string_view> header(std::string_view name) const { return find_header(headers, name); }
};

}  // namespace highwater::http
