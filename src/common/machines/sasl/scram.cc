#include "common/machines/sasl/scram.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

crypto::Hash hash_for(Mechanism mechanism) {
  return mechanism == Mechanism::scram_sha_256 ? crypto::Hash::sha_256 : crypto::Hash::sha_512;
}

std::string exclusive_or(std::string left, std::string_view right) {
  for (std::size_t i = 0; i < std::min(left.size(), right.size()); ++i) left[i] = static_cast<char>(left[i] ^ right[i]);
  return left;
}

bool is_nonce(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::string encode_sasl_name(std::string_view name) {
  std::string text;
  for (const char c : name) text += c == ',' ? "=2C" : c == '=' ? "=3D" : std::string(1, c);
  return text;
}

// Returns no attributes for an overlong message.
std::vector<std::string_view> attributes_of(std::string_view message) {
  return message.size() > scram_message_bytes_max ? std::vector<std::string_view>() : split(message, ',');
}

}  // namespace

crypto::ScramMechanism scram_variant(Mechanism mechanism) {
  return mechanism == Mechanism::scram_sha_256 ? crypto::ScramMechanism::sha_256 : crypto::ScramMechanism::sha_512;
}

std::string salt_password(Mechanism mechanism, std::string_view password, const ScramParameters& parameters) {
  return std::string(as_text(crypto::scram_salted_password(scram_variant(mechanism), password,
                                                           as_bytes(parameters.salt), parameters.iterations)));
}

ScramCredential derive_credential(Mechanism mechanism, std::string_view password, ScramParameters parameters) {
  const auto keys =
      crypto::scram_keys(scram_variant(mechanism), as_bytes(salt_password(mechanism, password, parameters)));
  return {std::move(parameters), std::string(as_text(keys.stored_key)), std::string(as_text(keys.server_key))};
}

std::optional<std::string> decode_sasl_name(std::string_view text) {
  if (text.empty() || text.size() > user_name_bytes_max) return std::nullopt;
  std::string name;
  while (!text.empty()) {
    if (consume(text, "=2C")) {
      name += ',';
    } else if (consume(text, "=3D")) {
      name += '=';
    } else if (text[0] == '=' || text[0] == '\0') {
      return std::nullopt;
    } else {
      name += text[0];
      text.remove_prefix(1);
    }
  }
  return name;
}

Result<ScramUser, Rejection> ScramServer::read_client_first(std::string_view message) {
  auto parts = attributes_of(message);
  // "y" is a client that could bind to the channel and sees that the server cannot.
  if (parts.size() < 4 || (parts[0] != "n" && parts[0] != "y") || !consume(parts[2], "n=") ||
      !consume(parts[3], "r=") || !is_nonce(parts[3]))
    return reject("malformed first message");
  auto name = decode_sasl_name(parts[2]);
  if (!name) return reject("malformed user name");
  if (!parts[1].empty() && parts[1] != "a=" + std::string(parts[2])) return reject_authorization_id();

  user_ = std::move(*name);
  gs2_header_ = fmt::format("{},{},", parts[0], parts[1]);
  client_nonce_ = parts[3];
  transcript_ = message.substr(gs2_header_.size());
  const bool is_token = std::any_of(parts.begin() + 4, parts.end(), [](std::string_view extension) {
    return consume(extension, "tokenauth=") && lower_case(extension) == "true";
  });
  return ScramUser{user_, is_token};
}

std::string ScramServer::server_first(ScramCredential credential, std::string_view nonce) {
  credential_ = std::move(credential);
  nonce_ = client_nonce_ + std::string(nonce);
  std::string message = fmt::format("r={},s={},i={}", nonce_, crypto::encode_base64(credential_.parameters.salt),
                                    credential_.parameters.iterations);
  transcript_ += ',' + message;
  return message;
}

Result<std::string, Rejection> ScramServer::read_client_final(std::string_view message) const {
  auto parts = attributes_of(message);
  if (parts.size() < 3 || !consume(parts[0], "c=") || !consume(parts[1], "r=") || !consume(parts.back(), "p="))
    return reject("malformed final message");
  // Some clients always send the header without the authorization id, which can only repeat the user name here.
  const auto binding = crypto::decode_base64(parts[0]);
  if (binding != gs2_header_ && binding != gs2_header_.substr(0, 2) + ',') return reject("wrong channel binding");
  // Older librdkafka repeats its own nonce. That form still binds the proof to the server's nonce.
  if (parts[1] != nonce_ && parts[1] != client_nonce_ + nonce_) return reject("wrong nonce, possibly a replay");

  const crypto::Hash hash = hash_for(mechanism_);
  const std::string signed_text = transcript_ + ',' + std::string(message.substr(0, message.rfind(',')));
  const std::string client_key = exclusive_or(crypto::decode_base64(parts.back()).value_or(""),
                                              crypto::hmac_of(hash, credential_.stored_key, signed_text));
  if (!crypto::equal_secrets(crypto::hash_of(hash, client_key), credential_.stored_key)) {
    return reject(credential_.stored_key.empty() ? "no such user or delegation token for this mechanism"
                                                 : "wrong password for " + excerpt(user_));
  }
  if (credential_.parameters.iterations < scram_iterations_min)
    return reject(
        fmt::format("the credential of {} has fewer than {} iterations", excerpt(user_), scram_iterations_min));
  return "v=" + crypto::encode_base64(crypto::hmac_of(hash, credential_.server_key, signed_text));
}

std::string ScramClient::client_first(const ScramUser& user) {
  transcript_ = fmt::format("n={},r={}{}", encode_sasl_name(user.name), nonce_, user.is_token ? ",tokenauth=true" : "");
  return "n,," + transcript_;
}

Result<ScramParameters> ScramClient::read_server_first(std::string_view message) {
  auto parts = attributes_of(message);
  if (parts.size() < 3 || !consume(parts[0], "r=") || !consume(parts[1], "s=") || !consume(parts[2], "i="))
    return failure("the server's first SCRAM message is malformed");
  if (!parts[0].starts_with(nonce_) || parts[0] == nonce_)
    return failure("the server's SCRAM nonce does not extend the client's");
  auto salt = crypto::decode_base64(parts[1]);
  if (!salt) return failure("the server's SCRAM salt is not base64");
  const std::int32_t iterations = whole_number<std::int32_t>(parts[2]).value_or(0);
  if (iterations < scram_iterations_min || iterations > scram_iterations_max) {
    return failure(fmt::format("the server asks for {} SCRAM iterations; {} to {} are accepted", excerpt(parts[2]),
                               scram_iterations_min, scram_iterations_max));
  }
  nonce_ = parts[0];
  transcript_ += ',' + std::string(message);
  return ScramParameters{std::move(*salt), iterations};
}

std::string ScramClient::client_final(std::string_view salted_password) {
  const crypto::Hash hash = hash_for(mechanism_);
  const std::string message = "c=biws,r=" + nonce_;
  transcript_ += ',' + message;
  const std::string client_key = crypto::hmac_of(hash, salted_password, "Client Key");
  const std::string signature = crypto::hmac_of(hash, crypto::hash_of(hash, client_key), transcript_);
  server_signature_ = crypto::hmac_of(hash, crypto::hmac_of(hash, salted_password, "Server Key"), transcript_);
  return message + ",p=" + crypto::encode_base64(exclusive_or(client_key, signature));
}

Result<void> ScramClient::read_server_final(std::string_view message) const {
  std::string_view first = message.substr(0, message.find(','));
  if (consume(first, "e=")) return failure("the server reports the SCRAM error " + excerpt(first));
  if (!consume(first, "v=") || !crypto::equal_secrets(crypto::decode_base64(first).value_or(""), server_signature_))
    return failure("the server's SCRAM signature is wrong: it does not know this user's credential");
  return {};
}

}  // namespace highwater::sasl
