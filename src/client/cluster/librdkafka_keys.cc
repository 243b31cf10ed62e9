#include "client/cluster/librdkafka_keys.h"

#include <fmt/format.h>

#include <utility>

#include "common/foundation/base/setting_reader.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/identity/local_sources.h"

namespace highwater::client {
namespace {

using KeyPair = std::pair<const char*, const char*>;

// With the same values and units.
constexpr KeyPair renamed_keys[] = {{"compression.codec", "compression.type"},
                                    {"fetch.message.max.bytes", "max.partition.fetch.bytes"},
                                    {"fetch.wait.max.ms", "fetch.max.wait.ms"},
                                    {"max.in.flight", "max.in.flight.requests.per.connection"},
                                    {"message.max.bytes", "max.request.size"},
                                    {"message.send.max.retries", "retries"},
                                    {"message.timeout.ms", "delivery.timeout.ms"},
                                    {"metadata.broker.list", "bootstrap.servers"},
                                    {"queue.buffering.max.ms", "linger.ms"},
                                    {"request.required.acks", "acks"},
                                    {"sasl.mechanisms", "sasl.mechanism"},
                                    {"ssl.ca.location", "ssl.truststore.location"},
                                    {"ssl.ca.pem", "ssl.truststore.certificates"},
                                    {"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
                                    {"ssl.key.pem", "ssl.keystore.key"}};

constexpr KeyPair other_keys[] = {
    {"api.version.request", "versions are always negotiated, so remove this setting"},
    {"batch.num.messages", "use batch.size, in bytes"},
    {"compression.level", "use compression.gzip.level, compression.lz4.level or compression.zstd.level"},
    {"debug", "this client writes no log, so remove this setting"},
    {"enable.auto.offset.store", "set enable.auto.commit=false, and commit what you have processed"},
    {"enable.partition.eof", "this client has no end-of-partition event; check the consumer's lag instead"},
    {"enable.ssl.certificate.verification", "certificates are always verified, so set ssl.truststore.location"},
    {"log_level", "this client writes no log, so remove this setting"},
    {"partitioner", "only the value murmur2_random is accepted, which is how this client partitions keys"},
    {"queue.buffering.max.kbytes", "use buffer.memory, in bytes"},
    {"queue.buffering.max.messages", "use buffer.memory, in bytes"},
    {"queued.max.messages.kbytes", "use fetch.max.bytes"},
    {"queued.min.messages", "use fetch.max.bytes"},
    {"socket.keepalive.enable", "use connections.max.idle.ms, where -1 means never"},
    {"socket.timeout.ms", "use request.timeout.ms"},
    {"statistics.interval.ms", "this client keeps no metrics, so remove this setting"},
    {"topic.metadata.refresh.interval.ms", "use metadata.max.age.ms"}};

std::string setting_word(const Properties& settings, std::string_view key) {
  return lower_case(SettingReader(settings).word(key, ""));
}

std::optional<std::string> take_setting(Properties& settings, const std::string& key) {
  auto entry = settings.extract(key);
  return entry ? std::optional(std::move(entry.mapped())) : std::nullopt;
}

void translate_values(Properties& settings) {
  constexpr KeyPair resets[] = {
      {"smallest", "earliest"}, {"beginning", "earliest"}, {"largest", "latest"}, {"end", "latest"}, {"error", "none"}};
  for (const auto& [theirs, ours] : resets)
    if (setting_word(settings, "auto.offset.reset") == theirs) settings["auto.offset.reset"] = ours;
  for (const char* key : {"message.timeout.ms", "delivery.timeout.ms"})
    if (setting_word(settings, key) == "0") settings[key] = std::to_string(INT32_MAX);
  if (setting_word(settings, "ssl.ca.location") == "probe") settings.erase("ssl.ca.location");
  if (setting_word(settings, "ssl.endpoint.identification.algorithm") == "none")
    settings["ssl.endpoint.identification.algorithm"].clear();
  if (setting_word(settings, "partitioner") != "murmur2_random") return;
  settings.erase("partitioner");
  settings.emplace("partitioner.ignore.keys", "false");  // so that `produce` knows that a partitioner was chosen
}

Result<void> embed_key_files(Properties& settings) {
  for (const auto& [theirs, ours] : {KeyPair("ssl.key.location", "ssl.keystore.key"),
                                     KeyPair("ssl.certificate.location", "ssl.keystore.certificate.chain")}) {
    if (!settings.contains(theirs)) continue;
    auto text = io::read_credential_file(SettingReader(settings).word(theirs, ""));
    if (!text) return failure(fmt::format("{}: {}", theirs, text.error().text));
    settings.erase(theirs);
    settings.emplace(ours, std::move(*text));
  }
  return {};
}

std::string jaas_string(std::string_view value) {
  std::string text = "\"";
  for (const char c : trimmed(value)) text.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
  return text + '"';
}

Result<void> translate_login(Properties& settings) {
  if (settings.contains("sasl.jaas.config")) return {};
  const auto user = take_setting(settings, "sasl.username");
  const auto password = take_setting(settings, "sasl.password");
  if (!user && !password) return {};
  if (!user || !password) return failure("sasl.username and sasl.password must be set together");
  if (trimmed(*user).empty()) return failure("sasl.username is empty");
  if (user->starts_with('"') || user->starts_with('\''))
    return failure("quotes would become part of sasl.username and sasl.password; remove them");
  const bool is_plain = setting_word(settings, "sasl.mechanism") == "plain";
  settings["sasl.jaas.config"] = fmt::format("org.apache.kafka.common.security.{} required username={} password={};",
                                             is_plain ? "plain.PlainLoginModule" : "scram.ScramLoginModule",
                                             jaas_string(*user), jaas_string(*password));
  return {};
}

}  // namespace

Result<Properties> with_java_keys(Properties settings) {
  translate_values(settings);
  for (const auto& [theirs, ours] : renamed_keys)
    if (auto value = take_setting(settings, theirs)) settings.emplace(ours, std::move(*value));
  // Keys that the protocol does not use stay, and get a warning under their own name.
  const std::string protocol = setting_word(settings, "security.protocol");
  const std::string mechanism = setting_word(settings, "sasl.mechanism");
  if (protocol.contains("ssl")) HW_TRY(embed_key_files(settings));
  if (protocol.contains("sasl") && mechanism != "gssapi" && mechanism != "oauthbearer")
    HW_TRY(translate_login(settings));
  return settings;
}

std::optional<std::string> librdkafka_advice(std::string_view key) {
  for (const auto& [theirs, ours] : renamed_keys)
    if (key == theirs) return fmt::format("{} is a setting of librdkafka: use {}", key, ours);
  for (const auto& [theirs, advice] : other_keys)
    if (key == theirs) return fmt::format("{} is a setting of librdkafka: {}", key, advice);
  return std::nullopt;
}

}  // namespace highwater::client
