#include "common/foundation/base/secret_text.h"

#include <algorithm>

#include "common/foundation/base/text.h"

namespace highwater {
namespace {

constexpr std::string_view scheme_letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+";

// The letters, digits and `signs` at the end of the text.
std::string_view final_word(std::string_view text, std::string_view signs = {}) {
  std::size_t start = text.size();
  while (start > 0 && (scheme_letters.contains(text[start - 1]) || signs.contains(text[start - 1]))) --start;
  return text.substr(start);
}

// Where the next URL of a list begins, as in http://a/x,http://b/y. `text` begins behind a URL's "://".
std::size_t url_length(std::string_view text) {
  for (std::size_t at = 0; (at = text.find("://", at + 1)) != std::string_view::npos;) {
    std::string_view before = text.substr(0, at);
    before.remove_suffix(final_word(before, " ").size());
    if (before.ends_with(',')) return before.size() - 1;
  }
  return text.size();
}

bool has_public_path(std::string_view scheme) {
  constexpr std::string_view schemes[] = {"abfs",    "abfss", "file",       "gs", "hdfs",
                                          "mariadb", "mysql", "postgresql", "s3", "s3a"};
  return std::ranges::count(schemes, lower_case(scheme)) > 0;
}

// Whether the text ends with what announces a secret.
bool announces_secret(std::string_view text) {
  const char sign = text.back();
  if (sign != '=' && sign != ':' && sign != ' ') return false;
  text.remove_suffix(1);
  if (sign == ' ') return lower_case(final_word(text)) == "bearer";
  text = text.substr(0, text.find_last_not_of(' ') + 1);
  if (text.ends_with('"') || text.ends_with('\''))
    return names_secret(final_word(text.substr(0, text.size() - 1), "._-"));
  const std::string_view name = final_word(text, "._-");
  // A colon also follows hosts, and the providers of references.
  return names_secret(name) && (sign == '=' || name.contains('-') || lower_case(name) == "authorization");
}

void add_url_parts(std::string_view scheme, std::string_view url, std::vector<std::string_view>& parts) {
  const std::string_view authority = url.substr(0, url.find_first_of("/?#"));
  // The password may have one of these signs without an escape.
  const bool has_port = authority.find_first_not_of("0123456789", authority.rfind(':') + 1) == std::string_view::npos;
  const std::string_view rest = url.substr(authority.size());
  if (authority.contains(':') && (has_port ? rest.substr(0, rest.find('=')) : rest).contains('@'))
    return parts.push_back(url);
  if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos) {
    if (at > 0) parts.push_back(url.substr(0, at));
    url.remove_prefix(at);
  }
  std::size_t target = url.find_first_of(has_public_path(scheme) ? "?#; " : "/?#; ");
  // MySQL's URLs may have (host=h,password=p) as their host.
  for (std::size_t at = url.find('='); at < target; at = url.find('=', at + 1))
    if (announces_secret(url.substr(0, at + 1))) target = at;
  if (target != std::string_view::npos && target + 1 < url.size()) parts.push_back(url.substr(target + 1));
}

}  // namespace

bool names_secret(std::string_view key) {
  constexpr std::string_view endings[] = {
      "access.key", "account.key", "api.key",      "apikey",      "authorization", "client.headers",
      "credential", "credentials", "customer.key", "jaas.config", "keystore.key",  "key.pem",
      "master.key", "private.key", "passphrase",   "passwd",      "password",      "secret",
      "secret.key", "sse.key",     "token",        "user.info"};
  std::string name = lower_case(key);
  std::ranges::replace_if(name, [](char c) { return c == '_' || c == '-'; }, '.');
  return name == "headers" || name.contains(".catalog.header.") ||
         std::ranges::any_of(endings, [&](std::string_view ending) { return name.ends_with(ending); });
}

std::vector<std::string_view> secret_parts(std::string_view key, std::string_view value) {
  if (trimmed(value).empty()) return {};
  if (names_secret(key)) return {value};
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; at + 1 < value.size(); ++at) {
    if (value.substr(at).starts_with("://")) {
      const std::string_view rest = value.substr(at + 3);
      const std::string_view url = rest.substr(0, url_length(rest));
      add_url_parts(final_word(value.substr(0, at)), url, parts);
      at += 2 + url.size();
    } else if (announces_secret(value.substr(0, at + 1))) {
      parts.push_back(value.substr(at + 1));
      break;
    }
  }
  return parts;
}

std::string hide_secrets(std::string_view key, std::string_view value) {
  std::string text;
  const char* rest = value.data();
  for (const std::string_view part : secret_parts(key, value)) {
    text.append(rest, part.data()).append(hidden_text);
    rest = part.data() + part.size();
  }
  return text.append(rest, value.data() + value.size());
}

}  // namespace highwater
