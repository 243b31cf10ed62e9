#include "common/http/url.h"

#include <arpa/inet.h>
#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::http {
namespace {

bool is_unreserved(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("-._~").contains(c);
}

std::uint16_t default_port(std::string_view scheme) { return scheme == "https" ? 443 : 80; }

std::string bracketed(const std::string& host) { return host.contains(':') ? "[" + host + "]" : host; }

Result<void> parse_host_and_port(std::string_view text, Url& url) {
  url.port = default_port(url.scheme);
  if (const std::size_t colon = text.rfind(':'); colon != std::string_view::npos && !text.ends_with(']')) {
    const auto port = whole_number<std::uint16_t>(text.substr(colon + 1));
    if (!port) return failure("the URL's port is not a number up to 65535");
    url.port = *port;
    text = text.substr(0, colon);
  }
  const bool has_brackets = text.starts_with('[') && text.ends_with(']');
  url.host = to_lower(has_brackets ? text.substr(1, text.size() - 2) : text);
  if (has_brackets ? url.has_numeric_host() : std::ranges::all_of(url.host, is_unreserved)) return {};
  return failure("the URL's host is neither a name nor an IP address");
}

}  // namespace

std::string escape(std::string_view text) {
  const bool is_dot_segment = text == "." || text == "..";
  std::string escaped;
  for (const char c : text) {
    if (is_unreserved(c) && !is_dot_segment) {
      escaped += c;
    } else {
      escaped += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return escaped;
}

std::optional<std::string> unescape(std::string_view text) {
  std::string decoded;
  for (std::size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%')) {
    unsigned char byte = 0;
    const char* digits = text.data() + at + 1;
    if (text.size() - at < 3 || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    decoded.append(text.substr(0, at)).push_back(static_cast<char>(byte));
    text.remove_prefix(at + 3);
  }
  decoded += text;
  return decoded;
}

Result<Url> Url::parse(std::string_view text) {
  if (std::ranges::any_of(text, [](unsigned char c) { return c <= ' ' || c == 0x7f || c == '\\'; }))
    return failure("the URL contains a space, a backslash or a control character");
  const std::size_t scheme_end = text.find("://");
  Url url{.scheme = to_lower(text.substr(0, scheme_end))};
  if (scheme_end == std::string_view::npos || (url.scheme != "http" && url.scheme != "https"))
    return failure("the URL must start with http:// or https://");
  text = text.substr(0, text.find('#')).substr(scheme_end + 3);
  std::string_view authority = text.substr(0, text.find_first_of("/?"));
  url.target = text.substr(authority.size());
  if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos) {
    auto user_info = unescape(authority.substr(0, at));
    if (!user_info) return failure("a % in the URL's user or password must be written as %25");
    url.user_info = std::move(*user_info);
    authority.remove_prefix(at + 1);
  }
  if (const auto parsed = parse_host_and_port(authority, url); !parsed) return std::unexpected(parsed.error());
  return url;
}

std::string Url::authority() const {
  return port == default_port(scheme) ? bracketed(host) : fmt::format("{}:{}", bracketed(host), port);
}

std::string Url::origin() const { return fmt::format("{}://{}:{}", scheme, bracketed(host), port); }

bool Url::is_loopback() const {
  return host == "localhost" || host.ends_with(".localhost") || host == "::1" || host == "0:0:0:0:0:0:0:1" ||
         (host.starts_with("127.") && has_numeric_host());
}

bool Url::has_numeric_host() const {
  in6_addr address{};
  return inet_pton(host.contains(':') ? AF_INET6 : AF_INET, host.c_str(), &address) == 1;
}

}  // namespace highwater::http
