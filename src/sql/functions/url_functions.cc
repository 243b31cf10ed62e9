// URLs of any scheme, as java.net.URI reads them (RFC 2396).
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "common/http/url.h"
#include "sql/functions/java_text.h"
#include "sql/functions/scalar.h"

namespace highwater::sql {
namespace {

using UriPart = std::optional<std::string_view>;

struct Uri {
  UriPart scheme, host, port, path, query, fragment;
};

bool is_alphanumeric_or(std::string_view text, std::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || others.contains(c);
  });
}

// Removes the separator at `at` and what follows it from `text`, and returns the latter.
UriPart cut_suffix(std::string_view& text, std::size_t at) {
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view suffix = text.substr(at + 1);
  text = text.substr(0, at);
  return suffix;
}

void parse_authority(std::string_view authority, Uri& uri) {
  authority.remove_prefix(authority.find('@') + 1);
  const bool is_ipv6 = authority.starts_with('[');
  const UriPart port = cut_suffix(authority, authority.find(':', is_ipv6 ? authority.find(']') : 0));
  if (!is_alphanumeric_or(authority, is_ipv6 ? "[]:." : ".-")) return;
  if (port && port->find_first_not_of("0123456789") != std::string_view::npos) return;
  uri.host = authority;
  uri.port = port;
}

// An invalid URI has no parts.
Uri parse_uri(std::string_view text) {
  const auto is_illegal = [](char c) {
    return static_cast<unsigned char>(c) <= ' ' || std::string_view("\"<>\\^`{|}\x7f").contains(c);
  };
  if (std::ranges::any_of(text, is_illegal) || std::ranges::count(text, '#') > 1 || !http::unescape(text)) return {};
  Uri uri;
  uri.fragment = cut_suffix(text, text.find('#'));
  if (const std::size_t colon = text.find(':'); colon < text.find_first_of("/?")) {
    if (!is_alphanumeric_or(text.substr(0, colon), "+-.") || text[0] < 'A' || colon + 1 == text.size()) return {};
    uri.scheme = text.substr(0, colon);
    text.remove_prefix(colon + 1);
    if (!text.starts_with('/')) return uri;
  }
  uri.query = cut_suffix(text, text.find('?'));
  if (text.starts_with("//")) {
    const std::size_t end = std::min(text.find('/', 2), text.size());
    parse_authority(text.substr(2, end - 2), uri);
    text.remove_prefix(end);
  }
  uri.path = text;
  return uri;
}

Value percent_decoded(const UriPart& part) {
  const auto bytes = part.and_then(http::unescape);
  return bytes ? Value::string(repair_utf8(*bytes)) : Value();
}

template <UriPart Uri::* part>
Value extract_uri_part(const Call& call) {
  return percent_decoded(parse_uri(call.text(0)).*part);
}

Value extract_uri_port(const Call& call) {
  return parse_uri(call.text(0)).port.and_then(whole_number<std::int32_t>).transform(Value::int32).value_or(Value());
}

Value extract_uri_parameter(const Call& call) {
  for (std::string_view name : http::split_list(parse_uri(call.text(0)).query.value_or(""), '&')) {
    const UriPart value = cut_suffix(name, name.find('='));
    if (percent_decoded(name) == call[1]) return percent_decoded(value);
  }
  return {};
}

Value encode_form_value(const Call& call) {
  std::string out;
  for (const char& c : call.text(0)) {
    if (is_alphanumeric_or({&c, 1}, ".-*_ ")) {
      out += c == ' ' ? '+' : c;
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return Value::string(out);
}

Value decode_form_value(const Call& call) {
  std::string text(call.text(0));
  std::ranges::replace(text, '+', ' ');
  const Value decoded = percent_decoded(text);
  return decoded.is_null() ? call.fail("A '%' must be followed by two hexadecimal digits") : decoded;
}

constexpr auto url_table = std::to_array<ScalarFunction>({
    {"URL_DECODE_PARAM(STRING) STRING", decode_form_value},
    {"URL_ENCODE_PARAM(STRING) STRING", encode_form_value},
    {"URL_EXTRACT_FRAGMENT(STRING) STRING", extract_uri_part<&Uri::fragment>},
    {"URL_EXTRACT_HOST(STRING) STRING", extract_uri_part<&Uri::host>},
    {"URL_EXTRACT_PARAMETER(STRING, STRING) STRING", extract_uri_parameter},
    {"URL_EXTRACT_PATH(STRING) STRING", extract_uri_part<&Uri::path>},
    {"URL_EXTRACT_PORT(STRING) INTEGER", extract_uri_port},
    {"URL_EXTRACT_PROTOCOL(STRING) STRING", extract_uri_part<&Uri::scheme>},
    {"URL_EXTRACT_QUERY(STRING) STRING", extract_uri_part<&Uri::query>},
});

}  // namespace

ScalarFunctions url_functions() { return url_table; }

}  // namespace highwater::sql
