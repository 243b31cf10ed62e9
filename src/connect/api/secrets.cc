#include "connect/api/secrets.h"

#include <algorithm>
#include <cctype>

#include "common/foundation/base/secret_text.h"
#include "common/http/message.h"
#include "common/http/url.h"
#include "connect/api/config.h"

namespace highwater::connect {
namespace {

constexpr std::size_t npos = std::string_view::npos;
// A shorter secret is replaced only as a whole word: "[hidden]ion refused" would give it away.
constexpr std::size_t distinctive_bytes = 12;
constexpr int max_parameters = 16;  // of one name in one value
constexpr int max_tokens = 16;      // in one secret

bool is_word_character(std::string_view text, std::size_t at) {
  return at < text.size() && std::isalnum(static_cast<unsigned char>(text[at])) != 0;
}

void add_with_decoded(Secrets& secrets, std::string_view secret) {
  secrets.add(secret);
  if (const auto decoded = http::unescape(secret); decoded && *decoded != secret) secrets.add(*decoded);
}

// A server that repeats a path or a header may cut it or escape its separators.
void add_tokens(Secrets& secrets, std::string_view text) {
  constexpr std::string_view separators = "/?#&;=:|,\"' ";
  for (int count = 0; !text.empty() && count < max_tokens;) {
    const std::string_view word = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    // Shorter ones are words, which errors need.
    if (word.size() < (word.find_first_of("0123456789") == npos ? 16U : 7U)) continue;
    add_with_decoded(secrets, word);
    ++count;
  }
}

// As in ?password=a&b=c, password=a;b=c and password="a".
void add_parameters(Secrets& secrets, std::string_view text, std::string_view marker) {
  const std::string lower = http::to_lower(text);
  std::size_t at = 0;
  for (int count = 0; count < max_parameters && (at = lower.find(marker, at)) != npos; ++count) {
    at += marker.size();
    const std::string_view rest = text.substr(at);
    if (rest.starts_with('"') || rest.starts_with('\'')) {
      secrets.add(rest.substr(1, rest.find(rest[0], 1) - 1));
      continue;
    }
    add_with_decoded(secrets, rest.substr(0, rest.find_first_of("&; ")));
    add_with_decoded(secrets, rest.substr(0, rest.find('&')));
  }
}

}  // namespace

bool is_secret_key(std::string_view key) { return names_secret(key); }

void Secrets::add(std::string_view secret, std::string_view replacement) {
  secret = trim(secret);
  if (secret.empty()) return;
  const auto shorter =
      std::ranges::find_if(replacements_, [&](const auto& known) { return known.first.size() < secret.size(); });
  replacements_.emplace(shorter, secret, replacement);
}

void Secrets::add_from(std::string_view key, std::string_view value) {
  for (const std::string_view part : secret_parts(key, value)) {
    const auto start = static_cast<std::size_t>(part.data() - value.data());
    const std::size_t colon = part.find(':');
    if (value.substr(start + part.size()).starts_with('@')) {  // the user info of a URL
      add_with_decoded(*this, colon == npos ? part : part.substr(colon + 1));
    } else if (start > 0) {
      // With the sign before it: the path /orders must not hide the topic orders.
      add(value.substr(start - 1, part.size() + 1), std::string(trim(value.substr(start - 1, 1))).append(hidden));
      add_tokens(*this, part);
    } else {
      add(part);
      if (key.contains("header")) add_tokens(*this, part);
    }
  }
  for (const std::string_view marker : {"password=", "secret=", "token=", "api_key=", "apikey="})
    add_parameters(*this, value, marker);
}

std::string Secrets::redact(std::string_view text) const {
  std::string out;
  for (std::size_t at = 0; at < text.size();) {
    const auto found = std::ranges::find_if(replacements_, [&](const auto& known) {
      const std::string& secret = known.first;
      if (!text.substr(at).starts_with(secret)) return false;
      // One or two letters also occur as words, so they count only as a value, as in password=x or user:x@host.
      const bool is_value = text == secret || (at > 0 && std::string_view("=:\"'").contains(text[at - 1]));
      if (secret.size() <= 2 && is_word_character(text, at) && !is_value) return false;
      return secret.size() >= distinctive_bytes || (!(is_word_character(text, at - 1) && is_word_character(text, at)) &&
                                                    !is_word_character(text, at + secret.size()));
    });
    out += found == replacements_.end() ? text.substr(at, 1) : std::string_view(found->second);
    at += found == replacements_.end() ? 1 : found->first.size();
  }
  return out;
}

}  // namespace highwater::connect
