#include "sql/runtime/command_key.h"

#include <fmt/core.h>

#include "common/foundation/base/check.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"

namespace highwater::sql {
namespace {

constexpr int key_format = 1;
constexpr std::size_t secret_bytes = 32;
constexpr std::size_t signature_bytes = 43;  // SHA-256 in base64url
constexpr std::string_view before_signature = R"({"signature":")";
constexpr std::string_view after_signature = R"(",)";
constexpr std::size_t envelope_bytes = before_signature.size() + signature_bytes + after_signature.size();

std::string envelope(const CommandKey& key, std::string_view record_key, std::string_view members) {
  const std::string input = fmt::format("{}\n{}{}", record_key.size(), record_key, members);
  const std::string signature = crypto::encode_base64url(crypto::hmac_of(crypto::Hash::sha_256, key.secret, input));
  return fmt::format("{}{}{}", before_signature, signature, after_signature);
}

// Writes `proposal` if there is one and the topic has no record.
kafka::Result<std::optional<CommandKey>> first_key(const ServerSettings& settings, const Logger& logger,
                                                   const std::optional<CommandKey>& proposal) {
  std::optional<std::string> first;
  services::TopicLogOptions options{.topic = settings.command_key_topic(),
                                    .retention = services::TopicLogOptions::Retention::keep_all,
                                    .client = settings.client,
                                    .timeout = kafka::Milliseconds(5000),
                                    .on_record = [&first](const kafka::Received& record) {
                                      if (!first) first = record.value.value_or("");
                                    }};
  if (settings.command_replicas > 0) options.replicas = static_cast<std::int16_t>(settings.command_replicas);
  HW_ASSIGN(const auto log, services::TopicLog::open(std::move(options), logger));
  log->start();
  HW_TRY(log->read_to_end());
  if (proposal && log->position() == 0) {
    const Json value = Json::object(
        {{"format", key_format}, {"secret", crypto::encode_base64url(proposal->secret)}, {"adopts", proposal->adopts}});
    const services::LogRecord record{"key", value.dump()};
    HW_TRY(log->write({&record, 1}));
  }
  log->stop();
  if (!first && !proposal) return std::nullopt;
  const Json json = Json::parse(first.value_or("")).value_or(Json());
  CommandKey key{crypto::decode_base64url(json["secret"].text()).value_or(""), json["adopts"] == Json(true)};
  if (json["format"].as_int() == key_format && key.secret.size() == secret_bytes) return key;
  return std::unexpected(kafka::Error{.kind = kafka::Error::Kind::damaged,
                                      .text = "its first record is not a signing key that this release can read"});
}

}  // namespace

std::string CommandKey::sign(std::string_view record_key, std::string_view object) const {
  return envelope(*this, record_key, object.substr(1)).append(object.substr(1));
}

bool CommandKey::verify(std::string_view record_key, std::string_view value) const {
  return !signature_of(value).empty() &&
         crypto::equal_secrets(value.substr(0, envelope_bytes),
                               envelope(*this, record_key, value.substr(envelope_bytes)));
}

std::string_view signature_of(std::string_view value) {
  if (value.size() < envelope_bytes || !value.starts_with(before_signature)) return {};
  return value.substr(before_signature.size(), signature_bytes);
}

kafka::Result<std::optional<CommandKey>> read_command_key(const ServerSettings& settings, const Logger& log) {
  return first_key(settings, log, std::nullopt);
}

kafka::Result<CommandKey> create_command_key(const ServerSettings& settings, const Logger& log,
                                             std::int64_t command_end_offset) {
  HW_ASSIGN(const auto key,
            first_key(settings, log, CommandKey{crypto::secure_random(secret_bytes), command_end_offset > 0}));
  HW_CHECK(key.has_value());
  return *key;
}

}  // namespace highwater::sql
