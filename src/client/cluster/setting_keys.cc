#include "client/cluster/setting_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/cluster/librdkafka_keys.h"
#include "client/cluster/settings.h"
#include "common/auth/client/logins.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/text.h"

namespace highwater::client {
namespace {

struct SettingKey {
  std::string_view name;
  std::string_view no_effect = {};                // the reason; empty for a key that acts
  std::array<std::string_view, 2> honoured = {};  // values, or simple class names, that need no warning
};

constexpr std::string_view no_java = "this client loads no Java classes";
constexpr std::string_view no_metrics = "this client keeps no metrics";
constexpr std::string_view raw_bytes = "keys and values are passed on as bytes";
constexpr std::string_view uniform = "records without a key are spread evenly over the partitions that have a leader";

constexpr SettingKey setting_keys[] = {
    {"acks"},
    {"allow.auto.create.topics"},
    {"auto.commit.interval.ms"},
    {"auto.include.jmx.reporter", no_metrics, {"false"}},
    {"auto.offset.reset"},
    {"batch.size"},
    {"bootstrap.controllers"},
    {"bootstrap.resolve.timeout.ms",
     "clients resolve host names at each connection attempt, and the command-line tools resolve them at startup",
     {"0"}},
    {"bootstrap.servers"},
    {"buffer.memory"},
    {"buffer.memory.allocation.strategy", "this client supports only one strategy"},
    {"check.crcs"},
    {"client.dns.lookup", "all addresses of a host name are tried", {"use_all_dns_ips"}},
    {"client.id"},
    {"client.rack"},
    {"compression.gzip.level"},
    {"compression.lz4.level"},
    {"compression.type"},
    {"compression.zstd.level"},
    {"config.providers"},
    {"connections.max.idle.ms"},
    {"default.api.timeout.ms"},
    {"delivery.timeout.ms"},
    {"enable.auto.commit"},
    {"enable.idempotence"},
    {"enable.metrics.push", no_metrics, {"false"}},
    {"exclude.internal.topics"},
    {"fetch.max.bytes"},
    {"fetch.max.wait.ms"},
    {"fetch.min.bytes"},
    {"group.id"},
    {"group.instance.id"},
    {"group.protocol"},
    {"group.remote.assignor"},
    {"heartbeat.interval.ms"},
    {"interceptor.classes", no_java},
    {"isolation.level"},
    {"key.deserializer", raw_bytes, {"ByteArrayDeserializer", "StringDeserializer"}},
    {"key.serializer", raw_bytes, {"ByteArraySerializer", "StringSerializer"}},
    {"linger.ms"},
    {"max.block.ms"},
    {"max.in.flight.requests.per.connection"},
    {"max.partition.fetch.bytes"},
    {"max.poll.interval.ms"},
    {"max.poll.records"},
    {"max.request.size"},
    {"metadata.cluster.check.enable", "this client does not send the expected cluster ID and node ID", {"false"}},
    {"metadata.max.age.ms"},
    {"metadata.max.idle.ms"},
    {"metadata.recovery.rebootstrap.trigger.ms"},
    {"metadata.recovery.strategy"},
    {"metric.reporters", no_metrics},
    {"metrics.num.samples", no_metrics},
    {"metrics.recording.level", no_metrics},
    {"metrics.sample.window.ms", no_metrics},
    {"partition.assignment.strategy"},
    {"partitioner.adaptive.partitioning.enable", uniform, {"false"}},
    {"partitioner.availability.timeout.ms", uniform, {"0"}},
    {"partitioner.class",
     "only the default partitioner and RoundRobinPartitioner exist",
     {"RoundRobinPartitioner", "DefaultPartitioner"}},
    {"partitioner.ignore.keys"},
    {"partitioner.rack.aware"},
    {"receive.buffer.bytes", "the kernel sizes socket buffers", {"-1"}},
    {"reconnect.backoff.max.ms"},
    {"reconnect.backoff.ms"},
    {"request.timeout.ms"},
    {"retries"},
    {"retry.backoff.max.ms"},
    {"retry.backoff.ms"},
    {"security.protocol"},
    {"security.providers", no_java},
    {"send.buffer.bytes", "the kernel sizes socket buffers", {"-1"}},
    {"session.timeout.ms"},
    {"share.acknowledgement.mode"},
    {"share.acquire.mode"},
    {"socket.connection.setup.timeout.max.ms", "every connection attempt uses socket.connection.setup.timeout.ms"},
    {"socket.connection.setup.timeout.ms"},
    {"transaction.timeout.ms"},
    {"transaction.two.phase.commit.enable", "two-phase commit is not supported", {"false"}},
    {"transactional.id"},
    {"value.deserializer", raw_bytes, {"ByteArrayDeserializer", "StringDeserializer"}},
    {"value.serializer", raw_bytes, {"ByteArraySerializer", "StringSerializer"}},
};
static_assert(std::ranges::is_sorted(setting_keys, {}, &SettingKey::name));

const SettingKey* find_setting_key(std::string_view name) {
  const SettingKey* found = std::ranges::lower_bound(setting_keys, name, {}, &SettingKey::name);
  return found != std::end(setting_keys) && found->name == name ? found : nullptr;
}

bool is_security_key(std::string_view key) { return key.starts_with("ssl.") || key.starts_with("sasl."); }

bool is_share_group_key(std::string_view key) {
  return key.starts_with("share.") && !key.starts_with("share.acq") && !key.starts_with("share.ack");
}

}  // namespace

std::string_view why_no_effect(const Properties& settings, std::string_view key) {
  const SettingReader reader(settings);
  const std::string value = reader.word(key, "");
  if (value.empty()) return {};
  if (is_security_key(key)) {
    const std::string protocol = lower_case(reader.word("security.protocol", "plaintext"));
    if (!protocol.contains(key.substr(0, key.find('.')))) return "security.protocol does not use it";
    return key.starts_with("ssl.") || auth::is_client_sasl_key(key) ? "" : "no SASL mechanism of this client reads it";
  }
  if (key == "retries" && value == "0" &&
      (lower_case(reader.word("enable.idempotence", "")) == "true" || !reader.text("transactional.id", "").empty()))
    return "an idempotent producer must retry";
  const SettingKey& known = *find_setting_key(key);
  const std::string simple_name = value.substr(value.rfind('.') + 1);
  return std::ranges::count(known.honoured, simple_name) > 0 ? "" : known.no_effect;
}

std::string similar_setting(std::string_view key) {
  if (is_share_group_key(key)) return {};
  NearestWord nearest(key);
  for (const SettingKey& known : setting_keys) nearest.offer(known.name);
  return std::string(nearest.found());
}

std::optional<std::string> unknown_setting(std::string_view key) {
  if (is_security_key(key) || find_setting_key(key) != nullptr) return std::nullopt;
  if (is_share_group_key(key))
    return fmt::format("{} is not a client setting. Set it for the group with kafka-configs --alter --group", key);
  if (auto advice = librdkafka_advice(key)) return advice;
  const std::string similar = similar_setting(key);
  return similar.empty() ? fmt::format("{} is not a known Kafka client setting", key)
                         : fmt::format("There is no setting {}. Did you mean {}?", key, similar);
}

std::vector<std::string> setting_warnings(const Properties& settings) {
  const SettingReader reader(settings);
  std::vector<std::string> warnings;
  for (const auto& [key, value] : settings) {
    if (const auto unknown = unknown_setting(key)) {
      warnings.push_back(*unknown);
    } else if (const std::string_view why = why_no_effect(settings, key); !why.empty()) {
      warnings.push_back(fmt::format("The setting {} has no effect: {}", key, why));
    } else if ((key.ends_with(".id") || key == "client.rack") && reader.word(key, "") != reader.text(key, "")) {
      warnings.push_back(
          fmt::format("The quotes or the semicolon in {} are part of its value, as in Java properties files; remove "
                      "them unless they are intended",
                      key));
    }
  }
  return warnings;
}

}  // namespace highwater::client
