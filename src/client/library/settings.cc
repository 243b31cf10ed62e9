#include "client/library/settings.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "client/cluster/librdkafka_keys.h"
#include "client/cluster/setting_keys.h"
#include "client/consumer/consumer_settings.h"
#include "client/library/errors.h"
#include "client/library/share_settings.h"
#include "client/producer/producer_settings.h"
#include "common/auth/providers/references.h"

namespace highwater::kafka {
namespace {

std::string sentence_about(const WrongSetting& wrong) {
  using Why = WrongSetting::Why;
  const std::string told = fmt::format("{}={}", wrong.key, wrong.value);
  switch (wrong.why) {
    case Why::no_int32:
    case Why::no_int64:
    case Why::too_low:
    case Why::too_high:
      return wrong.highest >= INT32_MAX
                 ? fmt::format("{} is not a whole number of at least {}", told, wrong.lowest)
                 : fmt::format("{} is not a whole number from {} to {}", told, wrong.lowest, wrong.highest);
    case Why::no_flag:
      return told + " is not true or false";
    case Why::no_choice:
      return fmt::format("{} is not one of {}", told, wrong.choices);
    case Why::security:
    case Why::invalid:
      return fmt::format("{}: {}", told, wrong.reason);
    case Why::needs_all_acks:
      return told + " needs acks=all";
    case Why::too_many_in_flight:
      return told + ": must be at most 5 with enable.idempotence=true";
    case Why::needs_idempotence:
      return told + " needs enable.idempotence=true";
  }
  return told;
}

highwater::Result<Properties> resolved_settings(const Config& config) {
  const auto resolved = auth::resolve_client_settings({config.begin(), config.end()});
  return resolved ? client::with_java_keys(*resolved) : resolved;
}

// Of one client. The first thing that is wrong is kept, whoever finds it.
class Reader : public SettingReader {
 public:
  explicit Reader(const Config& config) : Reader(resolved_settings(config)) {}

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
  explicit Reader(const highwater::Result<Properties>& resolved) : SettingReader(resolved.value_or(Properties{})) {
    if (!resolved) refuse(resolved.error().text);
    for (const auto& [key, value] : all())
      if (const auto unknown = client::unknown_setting(key)) refuse(*unknown);
    if (!sentence_.empty()) return;
    for (const std::string& warning : client::setting_warnings(all()))
      std::fprintf(stderr, "highwater client: %s\n", warning.c_str());
  }

  std::string sentence_;
};

// Changes when the file is replaced, so that a client with a renewed certificate does not use the former one.
std::string file_version(std::string_view path) {
  if (path.starts_with("file:")) path.remove_prefix(5);
  struct stat file{};
  if (::stat(std::string(path).c_str(), &file) != 0) return {};
  return fmt::format("{} {} {}.{}", file.st_ino, file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
}

// The settings that decide where a connection leads, whose it is, and how long it may take to open and is kept.
std::string identity_of(const Properties& settings) {
  constexpr std::array prefixes{"bootstrap.",        "security.",    "ssl.",       "sasl.",
                                "socket.",           "connections.", "reconnect.", "metadata.recovery.",
                                "request.timeout.ms"};
  std::string identity;
  for (const auto& [key, value] : settings) {
    if (std::ranges::none_of(prefixes, [&](const char* prefix) { return key.starts_with(prefix); })) continue;
    const bool is_file = key.ends_with(".location") || key.ends_with(".file") || value.starts_with("file:");
    identity +=
        fmt::format("{}:{}={}:{} {}\n", key.size(), key, value.size(), value, is_file ? file_version(value) : "");
  }
  return identity;
}

client::ClusterOptions read_cluster(Reader& reader) {
  client::ClusterOptions cluster;
  cluster.identity = identity_of(reader.all());
  const std::string servers = reader.text("bootstrap.servers", "");
  for (const std::string& one : reader.list("bootstrap.servers")) {
    const std::optional<io::Address> address = client::parse_server(one);
    if (address && address->port != 0) {
      cluster.bootstrap.push_back(*address);
    } else {
      reader.refuse(fmt::format("bootstrap.servers={}: '{}' is not host:port", servers, one));
    }
  }
  if (cluster.bootstrap.empty())
    reader.refuse("bootstrap.servers is missing: set it to the host:port of one or more brokers");
  cluster.channel.client_id.clear();
  if (!reader.list("bootstrap.controllers").empty())
    std::fputs("highwater client: The setting bootstrap.controllers has no effect: the library uses brokers\n", stderr);
  client::read_cluster(reader, cluster);
  return cluster;
}

}  // namespace

Result<ProducerSettings> read_producer_settings(const Config& config) {
  Reader reader(config);
  ProducerSettings settings{.cluster = read_cluster(reader)};
  client::read_producer(reader, settings.producer);
  if (!reader.flag("allow.auto.create.topics", "true"))
    settings.cluster.auto_create = client::ClusterOptions::Creation::forbidden;
  // Programs rely on this; the tools count as Java does.
  settings.producer.limits.limits_payload_only = true;
  const std::string partitioner = reader.word("partitioner.class", "");
  if (!partitioner.empty() && settings.producer.partitioning != client::Partitioning::round_robin)
    reader.refuse(
        fmt::format("partitioner.class={}: this client supports only the default partitioner (leave the setting unset) "
                    "and RoundRobinPartitioner. A record may also specify its partition",
                    partitioner));
  if (reader.flag("transaction.two.phase.commit.enable", "false"))
    reader.refuse("transaction.two.phase.commit.enable: two-phase commit is not supported");
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

Result<ConsumerSettings> read_consumer_settings(const Config& config, const client::Assignors& assignors) {
  Reader reader(config);
  ConsumerSettings settings{.cluster = read_cluster(reader)};
  for (const std::string& warning : client::read_consumer(reader, settings.consumer, assignors))
    std::fprintf(stderr, "highwater client: %s\n", warning.c_str());
  // Java's defaults, which Kafka's tools keep, deliver aborted records and bring deleted topics back.
  if (!reader.has("isolation.level")) settings.consumer.fetch.isolation = client::Isolation::read_committed;
  if (!reader.has("allow.auto.create.topics")) settings.consumer.allow_auto_create = false;
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

Result<ShareSettings> read_share_settings(const Config& config) {
  Reader reader(config);
  ShareSettings settings{.cluster = read_cluster(reader), .consumer = client::read_share_consumer(reader)};
  if (!reader.has("allow.auto.create.topics")) settings.consumer.allow_auto_create = false;
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

Result<AdminSettings> read_admin_settings(const Config& config) {
  Reader reader(config);
  AdminSettings settings{.cluster = read_cluster(reader)};
  settings.cluster.auto_create = client::ClusterOptions::Creation::forbidden;
  settings.calls = client::admin::read_options(reader);
  if (reader.wrong()) return std::unexpected(*reader.wrong());
  return settings;
}

}  // namespace highwater::kafka
