#include "client/cluster/settings.h"

#include "client/cluster/security_settings.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::client {
namespace {

// Well above what a producer uses, so that its metadata requests still fit on a busy connection.
constexpr std::size_t requests_per_connection_max = 1024;

}  // namespace

std::optional<io::Address> parse_server(std::string_view text) {
  if (const std::size_t scheme = text.find("://"); scheme != std::string_view::npos) text.remove_prefix(scheme + 3);
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::optional<std::uint16_t> port = whole_number<std::uint16_t>(text.substr(colon + 1));
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!port || host.empty()) return std::nullopt;
  return io::Address{.host = std::string(host), .port = *port};
}

void read_channel(SettingReader& reader, link::ChannelOptions& channel) {
  read_security(reader, channel.security);
  channel.client_id = reader.text("client.id", channel.client_id);
  channel.request_timeout = reader.milliseconds("request.timeout.ms", 30'000);
  channel.connect_timeout = reader.milliseconds("socket.connection.setup.timeout.ms", 10'000);
  channel.in_flight_max = requests_per_connection_max;
  if (reader.int64("connections.max.idle.ms", 0, INT64_MIN) >= 0)
    channel.idle_max = reader.milliseconds("connections.max.idle.ms", 540'000);
}

void read_cluster(SettingReader& reader, ClusterOptions& cluster) {
  read_channel(reader, cluster.channel);
  cluster.metadata_age_max = reader.milliseconds("metadata.max.age.ms", 300'000);
  cluster.reconnect_backoff_min = reader.milliseconds("reconnect.backoff.ms", 50);
  // As in Java, reconnect.backoff.ms alone gives a constant backoff.
  cluster.reconnect_backoff_max = reader.milliseconds(
      "reconnect.backoff.max.ms", reader.has("reconnect.backoff.ms") ? cluster.reconnect_backoff_min.ms() : 1'000);
  cluster.rebootstrap_after = reader.milliseconds("metadata.recovery.rebootstrap.trigger.ms", 300'000);
  const std::string strategy = lower_case(reader.word("metadata.recovery.strategy", "rebootstrap"));
  if (strategy == "none") {
    cluster.rebootstrap_after.reset();
  } else if (strategy != "rebootstrap") {
    reader.refuse({.key = "metadata.recovery.strategy", .value = strategy, .choices = "rebootstrap, none"});
  }
}

}  // namespace highwater::client
