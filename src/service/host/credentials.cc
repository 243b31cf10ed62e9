#include "service/host/credentials.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/http/message.h"
#include "common/machines/sasl/oauthbearer.h"

namespace highwater::services {
namespace {

std::string jaas_string(std::string_view text) {
  std::string literal = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') literal += '\\';
    literal += c;
  }
  return literal + '"';
}

Json token_claim(std::string_view token, std::string_view name) {
  const auto parts = http::split_list(token, '.');
  const auto claims = Json::parse(parts.size() < 2 ? "" : crypto::decode_base64url(parts[1]).value_or(""));
  return claims ? (*claims)[name] : Json();
}

std::string token_subject(std::string_view token) {
  return printable(token_claim(token, "sub").as_string().value_or("unknown"));
}

// Some clients, such as Python's requests, send Latin-1.
std::string utf8_or_latin1(const std::string& bytes) {
  if (is_utf8(bytes)) return bytes;
  std::string text;
  for (const char c : bytes) append_utf8(text, static_cast<unsigned char>(c));
  return text;
}

}  // namespace

std::optional<Credentials> Credentials::parse(std::string_view authorization) {
  const auto words = http::split_list(authorization, ' ');
  if (words.size() != 2) return std::nullopt;
  if (http::equals_ignoring_case(words[0], "Bearer") && sasl::is_bearer_token(words[1]))
    return Credentials{true, token_subject(words[1]), std::string(words[1])};
  if (!http::equals_ignoring_case(words[0], "Basic")) return std::nullopt;
  const std::string pair = utf8_or_latin1(crypto::decode_base64(words[1]).value_or(""));
  const std::size_t colon = pair.find(':');
  if (colon == 0 || colon == std::string::npos || colon + 1 == pair.size() || !http::is_valid_header_value(pair))
    return std::nullopt;
  return Credentials{false, pair.substr(0, colon), pair.substr(colon + 1)};
}

Duration Credentials::token_time_left(WallTime now) const {
  const double left_ms = token_claim(secret, "exp").as_double().value_or(0) * 1000 - static_cast<double>(now.ms);
  return Duration::from_ms(static_cast<std::int64_t>(std::clamp<double>(left_ms, 0, INT32_MAX)));
}

kafka::Config Credentials::apply(kafka::Config config, std::string_view mechanism) const {
  std::erase_if(config, [](const auto& entry) { return entry.first.starts_with("sasl."); });
  config["sasl.mechanism"] = mechanism;
  config["sasl.jaas.config"] =
      "org.apache.kafka.common.security." +
      (is_token
           ? fmt::format("oauthbearer.OAuthBearerLoginModule required oauth.access.token={};", jaas_string(secret))
           : fmt::format("{}LoginModule required username={} password={};",
                         mechanism == "PLAIN" ? "plain.Plain" : "scram.Scram", jaas_string(user), jaas_string(secret)));
  return config;
}

}  // namespace highwater::services
