#include "serde/json_schema/formats.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "common/foundation/base/whole_number.h"
#include "serde/json_schema/pattern_syntax.h"

namespace highwater::serde::json_schema {
namespace {

constexpr auto npos = std::string_view::npos;

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_letter(char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; }
bool is_hex_digit(char c) { return is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f'); }
bool is_beyond_ascii(char c) { return static_cast<unsigned char>(c) >= 0x80; }

// Letters, digits, characters beyond ASCII and `others`.
bool has_only(std::string_view text, std::string_view others) {
  return std::ranges::all_of(
      text, [&](char c) { return is_letter(c) || is_digit(c) || is_beyond_ascii(c) || others.contains(c); });
}

template <class Accepts>
bool all_parts(std::string_view text, char separator, const Accepts& accepts) {
  for (std::size_t end = 0; (end = text.find(separator)) != npos; text.remove_prefix(end + 1))
    if (!accepts(text.substr(0, end))) return false;
  return accepts(text);
}

// In `shape`, 0 stands for a digit.
bool has_shape(std::string_view text, std::string_view shape) {
  return std::ranges::equal(text, shape, [](char c, char wanted) { return wanted == '0' ? is_digit(c) : c == wanted; });
}

unsigned number_at(std::string_view text, std::size_t at, std::size_t digits = 2) {
  return whole_number<unsigned>(text.substr(at, digits)).value_or(0);
}

// RFC 3339

bool is_date(std::string_view text) {
  using namespace std::chrono;
  return has_shape(text, "0000-00-00") &&
         (year(static_cast<int>(number_at(text, 0, 4))) / month(number_at(text, 5)) / day(number_at(text, 8))).ok();
}

bool is_time(std::string_view text) {
  if (!has_shape(text.substr(0, 8), "00:00:00") || number_at(text, 0) > 23 || number_at(text, 3) > 59 ||
      number_at(text, 6) > 60)
    return false;
  std::string_view zone = text.substr(8);
  if (zone.starts_with('.')) {
    const std::size_t end = zone.find_first_not_of("0123456789", 1);
    if (end == 1 || end == npos) return false;
    zone.remove_prefix(end);
  }
  if (zone == "Z" || zone == "z") return true;
  return (has_shape(zone, "+00:00") || has_shape(zone, "-00:00")) && number_at(zone, 1) < 24 && number_at(zone, 4) < 60;
}

bool is_date_time(std::string_view text) {
  return text.size() > 10 && is_date(text.substr(0, 10)) && (text[10] == 'T' || text[10] == 't') &&
         is_time(text.substr(11));
}

// Addresses

bool is_address(int family, std::string_view text) {
  in6_addr address{};
  return !text.contains('\0') && inet_pton(family, std::string(text).c_str(), &address) == 1;
}

bool is_ipv4(std::string_view text) { return is_address(AF_INET, text); }
bool is_ipv6(std::string_view text) { return is_address(AF_INET6, text); }

bool is_hostname(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  return text.size() <= 253 && all_parts(text, '.', [](std::string_view label) {
           return !label.empty() && label.size() <= 63 && has_only(label, "-") && !label.starts_with('-') &&
                  !label.ends_with('-');
         });
}

bool is_email(std::string_view text) {
  const std::size_t at = text.rfind('@');
  if (at == npos) return false;
  const std::string_view user = text.substr(0, at), host = text.substr(at + 1);
  const bool is_quoted = user.size() >= 2 && user.starts_with('"') && user.ends_with('"');
  const auto is_atom = [](std::string_view atom) { return !atom.empty() && has_only(atom, "!#$%&'*+-/=?^_`{|}~"); };
  if (!is_quoted && !all_parts(user, '.', is_atom)) return false;
  if (!host.starts_with('[') || !host.ends_with(']')) return is_hostname(host) && !host.ends_with('.');
  const std::string_view address = host.substr(1, host.size() - 2);
  return is_ipv4(address) || is_ipv6(address.substr(address.starts_with("IPv6:") ? 5 : 0));
}

// RFC 3986. Like java.net.URI, these allow characters beyond ASCII.

bool is_scheme(std::string_view text) {
  return !text.empty() && is_letter(text[0]) && has_only(text, "+-.") && std::ranges::none_of(text, is_beyond_ascii);
}

bool is_uri_reference(std::string_view text) {
  if (!has_only(text, "-._~:/?#[]@!$&'()*+,;=%") || text.find('#') != text.rfind('#')) return false;
  for (std::size_t at = 0; (at = text.find('%', at)) != npos; ++at)
    if (text.size() < at + 3 || !is_hex_digit(text[at + 1]) || !is_hex_digit(text[at + 2])) return false;
  const std::size_t end = text.find_first_of(":/?#");
  return end == npos || text[end] != ':' || is_scheme(text.substr(0, end));
}

bool is_uri(std::string_view text) {
  return is_uri_reference(text) && text.contains(':') && is_scheme(text.substr(0, text.find(':')));
}

// Draft 6 in Confluent's validator.
bool is_uri_or_network_path(std::string_view text) {
  return text.starts_with("//") ? is_uri_reference(text) : is_uri(text);
}

bool is_uri_template(std::string_view text) {
  for (std::size_t open = 0; (open = text.find_first_of("{}")) != npos;) {
    const std::size_t close = text.find('}', open + 1);
    if (text[open] == '}' || close == npos || close == open + 1 ||
        !has_only(text.substr(open + 1, close - open - 1), "+#./;?&=,!@|_%:*-"))
      return false;
    text.remove_prefix(close + 1);
  }
  return true;
}

// RFC 6901

bool is_json_pointer(std::string_view text) {
  for (std::size_t at = 0; (at = text.find('~', at)) != npos; ++at)
    if (text.substr(at, 2) != "~0" && text.substr(at, 2) != "~1") return false;
  return text.empty() || text.starts_with('/');
}

bool is_relative_json_pointer(std::string_view text) {
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0 || (digits > 1 && text[0] == '0')) return false;
  return text.substr(digits) == "#" || is_json_pointer(text.substr(digits));
}

constexpr StringFormat string_formats[] = {
    {"date-time", Draft::v4, Draft::v7, is_date_time, "2024-03-04T12:30:00Z"},
    {"date", Draft::v7, Draft::v7, is_date, "2024-03-04"},
    {"time", Draft::v7, Draft::v7, is_time, "12:30:00Z"},
    {"email", Draft::v4, Draft::v7, is_email, "name@example.com"},
    {"hostname", Draft::v4, Draft::v7, is_hostname, "example.com"},
    {"ipv4", Draft::v4, Draft::v7, is_ipv4, "192.0.2.1"},
    {"ipv6", Draft::v4, Draft::v7, is_ipv6, "2001:db8::1"},
    {"uri", Draft::v4, Draft::v4, is_uri_reference, "https://example.com/a"},
    {"uri", Draft::v6, Draft::v6, is_uri_or_network_path, "https://example.com/a"},
    {"uri", Draft::v7, Draft::v7, is_uri, "https://example.com/a"},
    {"uri-reference", Draft::v6, Draft::v7, is_uri_reference, "../a"},
    {"uri-template", Draft::v6, Draft::v7, is_uri_template, "/orders/{id}"},
    {"json-pointer", Draft::v6, Draft::v7, is_json_pointer, "/a/0"},
    {"relative-json-pointer", Draft::v7, Draft::v7, is_relative_json_pointer, "1/a"},
    {"regex", Draft::v7, Draft::v7, is_balanced_pattern, "^[a-z]+$"}};

}  // namespace

const StringFormat* find_format(std::string_view name, Draft draft) {
  for (const StringFormat& format : string_formats)
    if (format.name == name && format.first <= draft && draft <= format.last) return &format;
  return nullptr;
}

}  // namespace highwater::serde::json_schema
