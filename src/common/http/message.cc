#include "common/http/message.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"

namespace highwater::http {
namespace {

std::string_view trim_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

// The quality and the specificity of the most specific range that covers the offer.
std::pair<double, int> preference(std::string_view accept, std::string_view offer) {
  std::pair<double, int> best{0, 0};
  for (const std::string_view element : split_list(accept)) {
    const std::string range = media_type(element);
    int specificity = range == "*/*" || range == "*" ? 1 : 0;
    if (range.ends_with("/*") && offer.starts_with(std::string_view(range).substr(0, range.size() - 1)))
      specificity = 2;
    if (equals_ignoring_case(range, offer)) specificity = 3;
    if (specificity <= best.second) continue;
    best = {1, specificity};
    for (const std::string_view parameter : split_list(element, ';'))
      if (parameter.starts_with("q=")) best.first = whole_number<double>(parameter.substr(2)).value_or(1);
  }
  return best;
}

}  // namespace

bool equals_ignoring_case(std::string_view left, std::string_view right) {
  return absl::EqualsIgnoreCase({left.data(), left.size()}, {right.data(), right.size()});
}

std::string to_lower(std::string_view text) { return absl::AsciiStrToLower({text.data(), text.size()}); }

std::vector<std::string_view> split_list(std::string_view text, char separator) {
  std::vector<std::string_view> elements;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find(separator, at), text.size());
    if (const auto element = trim_blanks(text.substr(at, end - at)); !element.empty()) elements.push_back(element);
    at = end + 1;
  }
  return elements;
}

std::optional<std::string_view> find_header(const Headers& headers, std::string_view name) {
  for (const Field& field : headers)
    if (field.name.size() == name.size() && equals_ignoring_case(field.name, name)) return field.value;
  return std::nullopt;
}

bool is_token(std::string_view text) {
  constexpr std::string_view delimiters = "\"(),/:;<=>?@[\\]{}";
  return !text.empty() &&
         std::ranges::all_of(text, [&](char c) { return c > ' ' && c <= '~' && !delimiters.contains(c); });
}

bool is_valid_header_value(std::string_view value) {
  return std::ranges::all_of(value, [](unsigned char c) { return (c >= ' ' && c != 0x7f) || c == '\t'; });
}

bool is_valid_header(const Field& field) { return is_token(field.name) && is_valid_header_value(field.value); }

std::string media_type(std::string_view content_type) {
  return to_lower(trim_blanks(content_type.substr(0, content_type.find(';'))));
}

std::optional<std::string_view> negotiate(std::string_view accept, std::span<const std::string_view> offers) {
  if (offers.empty()) return std::nullopt;
  if (accept.empty() || accept == "*/*" || accept == offers.front()) return offers.front();
  std::optional<std::string_view> chosen;
  std::pair<double, int> best{0, 0};
  for (const std::string_view offer : offers) {
    if (const auto rank = preference(accept, offer); rank.first > 0 && rank > best) {
      best = rank;
      chosen = offer;
    }
  }
  return chosen;
}

std::string basic_authorization(std::string_view user, std::string_view password) {
  return "Basic " + crypto::encode_base64(std::string(user).append(":").append(password));
}

std::string_view reason_phrase(int status) {
  static constexpr std::pair<int, std::string_view> phrases[] = {
      {200, "OK"},
      {201, "Created"},
      {202, "Accepted"},
      {204, "No Content"},
      {207, "Multi-Status"},
      {301, "Moved Permanently"},
      {302, "Found"},
      {303, "See Other"},
      {304, "Not Modified"},
      {307, "Temporary Redirect"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {406, "Not Acceptable"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {413, "Content Too Large"},
      {415, "Unsupported Media Type"},
      {422, "Unprocessable Entity"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {502, "Bad Gateway"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
  };
  for (const auto& [code, phrase] : phrases)
    if (code == status) return phrase;
  return "";
}

Response Response::json(int status, const Json& body, std::string_view content_type) {
  return {status, std::string(content_type), body.dump()};
}

Response Response::text(int status, std::string body) { return {status, "text/plain; charset=utf-8", std::move(body)}; }

}  // namespace highwater::http
