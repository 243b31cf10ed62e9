#include "common/machines/sasl/oauthbearer.h"

#include <algorithm>

#include "common/machines/sasl/scram.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {

bool is_bearer_token(std::string_view token) {
  return !token.empty() && std::ranges::all_of(token, [](char c) {
    return is_letter(c) || is_digit(c) || std::string_view("-_~+/.=").contains(c);
  });
}

bool is_bearer_extension(std::string_view name, std::string_view value) {
  const auto is_text = [](char c) { return (c >= ' ' && c <= '~') || c == '\t' || c == '\r' || c == '\n'; };
  return !name.empty() && name != "auth" && std::ranges::all_of(name, is_letter) && !value.empty() &&
         std::ranges::all_of(value, is_text);
}

std::string bearer_message(std::string_view token, const Properties& extensions) {
  std::string message = "n,,\1auth=Bearer " + std::string(token) + '\1';
  for (const auto& [name, value] : extensions) message.append(name).append("=").append(value).append("\1");
  return message + '\1';
}

Result<BearerMessage, Rejection> parse_bearer_message(std::string_view message) {
  constexpr std::size_t pairs_max = 256;
  if (message.size() > bearer_message_bytes_max) return reject("the message is larger than 128 KiB");
  auto parts = split(message, ',', 3);
  if (parts.size() != 3 || parts[0] != "n" || !consume(parts[2], "\1") || !parts[2].ends_with("\1\1"))
    return reject("malformed message");
  BearerMessage parsed;
  if (!parts[1].empty()) {
    auto name = consume(parts[1], "a=") ? decode_sasl_name(parts[1]) : std::nullopt;
    if (!name) return reject("malformed authorization id");
    parsed.authorization_id = std::move(*name);
  }
  parts[2].remove_suffix(2);
  for (std::string_view pair : split(parts[2], '\1', pairs_max)) {
    if (consume(pair, "auth=")) {
      const auto words = split(pair, ' ', 2);
      if (words.size() == 2 && lower_case(words[0]) == "bearer") parsed.token = trimmed(words[1]);
    } else if (const auto sides = split(pair, '=', 2); sides.size() != 2 || !is_bearer_extension(sides[0], sides[1])) {
      return reject("malformed extension");
    }
  }
  if (!is_bearer_token(parsed.token)) return reject("the message has no bearer token");
  return parsed;
}

}  // namespace highwater::sasl
