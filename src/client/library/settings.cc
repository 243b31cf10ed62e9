#include "client/library/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "client/consumer/consumer_settings.h"
#include "client/library/errors.h"
#include "client/producer/producer_settings.h"
#include "foundation/base/nearest_word.h"

namespace highwater::kafka {
namespace {

// All keys of Kafka's producers, consumers and admin clients, so that one file of settings serves every client.
constexpr std::string_view known_keys[] = {
    "acks",
    "allow.auto.create.topics",
    "auto.commit.interval.ms",
    "auto.include.jmx.reporter",
    "auto.offset.reset",
    "batch.size",
    "bootstrap.controllers",
    "bootstrap.servers",
    "buffer.memory",
    "check.crcs",
    "client.dns.lookup",
    "client.id",
    "client.rack",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.type",
    "compression.zstd.level",
    "config.providers",
    "connections.max.idle.ms",
    "default.api.timeout.ms",
    "delivery.timeout.ms",
    "enable.auto.commit",
    "enable.idempotence",
    "enable.metrics.push",
    "exclude.internal.topics",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "group.remote.assignor",
    "heartbeat.interval.ms",
    "interceptor.classes",
    "isolation.level",
    "key.deserializer",
    "key.serializer",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "max.poll.records",
    "max.request.size",
    "metadata.max.age.ms",
    "metadata.max.idle.ms",
    "metadata.recovery.rebootstrap.trigger.ms",
    "metadata.recovery.strategy",
    "metric.reporters",
    "metrics.num.samples",
    "metrics.recording.level",
    "metrics.sample.window.ms",
    "partition.assignment.strategy",
    "partitioner.adaptive.partitioning.enable",
    "partitioner.availability.timeout.ms",
    "partitioner.class",
    "partitioner.ignore.keys",
    "receive.buffer.bytes",
    "reconnect.backoff.max.ms",
    "reconnect.backoff.ms",
    "request.timeout.ms",
    "retries",
    "retry.backoff.max.ms",
    "retry.backoff.ms",
    "security.protocol",
    "security.providers",
    "send.buffer.bytes",
    "session.timeout.ms",
    "share.acknowledgement.mode",
    "socket.connection.setup.timeout.max.ms",
    "socket.connection.setup.timeout.ms",
    "transaction.timeout.ms",
    "transaction.two.phase.commit.enable",
    "transactional.id",
    "value.deserializer",
    "value.serializer",
};
static_assert(std::ranges::is_sorted(known_keys));

std::string sentence_about(const client::WrongSetting& wrong) {
  using Why = client::WrongSetting::Why;
  const std::string told = fmt::format("{}={}", wrong.key, wrong.value);
  switch (wrong.why) {
    case Why::no_int32:
    case Why::no_int64:
    case Why::too_low:
    case Why::too_high:
      return wrong.highest >= INT32_MAX
                 ? fmt::format("{} is not a whole number from {} on", told, wrong.lowest)
                 : fmt::format("{} is not a whole number from {} to {}", told, wrong.lowest, wrong.highest);
    case Why::no_flag:
      return told + " is not true or false";
    case Why::no_choice:
      return fmt::format("{} is not one of {}", told, wrong.choices);
    case Why::not_built:
      return told + " is not built yet: only PLAINTEXT is";
    case Why::needs_all_acks:
      return told + " needs acks=all";
    case Why::too_many_in_flight:
      return told + ": at most 5 with enable.idempotence=true";
    case Why::needs_idempotence:
      return told + " needs enable.idempotence=true";
  }
  return told;
}

// Of one client. The first thing that is wrong is kept, whoever finds it.
class Reader : public client::SettingReader {
 public:
  explicit Reader(const Config& config) : SettingReader({config.begin(), config.end()}) {
    for (const auto& [key, value] : config) {
      const bool secured = key.starts_with("ssl.") || key.starts_with("sasl.");  // security.protocol decides about them
      if (!secured && !std::ranges::binary_search(known_keys, key)) refuse_unknown(key);
    }
  }

  using SettingReader::refuse;
  void refuse(std::string sentence) {
    if (sentence_.empty()) sentence_ = std::move(sentence);
  }
  std::optional<Error> wrong() const {
    if (sentence_.empty() && !SettingReader::wrong()) return std::nullopt;
    return Error{.kind = Error::Kind::config,
                 .text = sentence_.empty() ? sentence_about(*SettingReader::wrong()) : sentence_};
  }

 private:
  void refuse_unknown(const std::string& key) {
    NearestWord nearest(key);
    for (const std::string_view known : known_keys) nearest.offer(known);
    refuse(nearest.found().empty() ? fmt::format("No client of Kafka has a setting {}", key)
                                   : fmt::format("There is no setting {}. Did you mean {}?", key, nearest.found()));
  }

  std::string sentence_;
};

constexpr std::size_t busy_batch_bytes = 256 * 1024;

client::ClusterOptions read_cluster(Reader& reader) {
  client::ClusterOptions cluster;
  const std::string servers = reader.text("bootstrap.servers", "");
  for (std::string_view rest = servers; !rest.empty();) {
    const std::size_t comma = std::min(rest.find(','), rest.size());
    const std::string_view one = client::trimmed(rest.substr(0, comma));
    rest.remove_prefix(std::min(comma + 1, rest.size()));
    if (one.empty()) continue;
    const std::optional<io::Address> address = client::parse_server(one);
    if (address && address->port != 0) {
      cluster.bootstrap.push_back(*address);
    } else {
      reader.refuse(fmt::format("bootstrap.servers={}: '{}' is not host:port", servers, one));
    }
  }
  if (cluster.bootstrap.empty()) reader.refuse("bootstrap.servers is missing: host:port of one or more brokers");
  cluster.channel.client_id.clear();
  client::read_channel(reader, cluster.channel);
  return cluster;
}

}  // namespace

Result<ProducerSettings> read_producer_settings(const Config& config) {
  Reader reader(config);
  ProducerSettings settings{.cluster = read_cluster(reader)};
  client::read_producer(reader, settings.producer);
  settings.cluster.channel.in_flight_max = settings.producer.limits.in_flight_max;
  settings.batch_bytes = static_cast<std::size_t>(reader.int32("batch.size", 16'384));
  // Who did not ask for a size gets larger batches where records would wait anyway.
  settings.busy_batch_bytes = config.contains("batch.size") ? settings.batch_bytes : busy_batch_bytes;
  settings.memory_bytes = static_cast<std::size_t>(reader.int64("buffer.memory", 32 << 20, 0, INT64_MAX / 2));
  settings.record_bytes_max = static_cast<std::size_t>(reader.int32("max.request.size", 1 << 20));
  settings.linger = reader.milliseconds("linger.ms", 5);
  settings.block_max = reader.milliseconds("max.block.ms", 60'000);
  settings.metadata_age_max = reader.milliseconds("metadata.max.age.ms", 300'000);
  const std::string partitioner = reader.text("partitioner.class", "");
  settings.round_robin = partitioner.ends_with("RoundRobinPartitioner");
  if (!partitioner.empty() && !settings.round_robin)
    reader.refuse(
        fmt::format("partitioner.class={}: this client has Kafka's own, which needs no name, and "
                    "RoundRobinPartitioner. A record may also name its partition",
                    partitioner));
  settings.ignores_keys = reader.flag("partitioner.ignore.keys", "false");
  if (reader.flag("transaction.two.phase.commit.enable", "false"))
    reader.refuse("transaction.two.phase.commit.enable: two-phase commit is not built yet");
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

Result<ConsumerSettings> read_consumer_settings(const Config& config) {
  Reader reader(config);
  ConsumerSettings settings{.cluster = read_cluster(reader)};
  if (!reader.flag("allow.auto.create.topics", "true"))
    settings.cluster.auto_create = client::ClusterOptions::Creation::forbidden;
  client::read_consumer(reader, settings.consumer);
  settings.commit_interval = reader.milliseconds("auto.commit.interval.ms", 5'000);
  settings.poll_interval_max = reader.milliseconds("max.poll.interval.ms", 300'000);
  settings.call_timeout = reader.milliseconds("default.api.timeout.ms", 60'000);
  settings.poll_records = static_cast<std::size_t>(reader.int32("max.poll.records", 500, 1));
  settings.group = client::read_group(reader);
  settings.commits = reader.flag("enable.auto.commit", settings.group ? "true" : "false");
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

Result<AdminSettings> read_admin_settings(const Config& config) {
  Reader reader(config);
  AdminSettings settings{.cluster = read_cluster(reader), .call_timeout = {}};
  settings.cluster.auto_create = client::ClusterOptions::Creation::forbidden;
  settings.call_timeout = reader.milliseconds("default.api.timeout.ms", 60'000);
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

}  // namespace highwater::kafka
