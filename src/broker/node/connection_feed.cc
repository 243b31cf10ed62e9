#include "broker/node/connection_feed.h"

#include <algorithm>
#include <utility>

#include "broker/machines/quota/numeric_address.h"
#include "broker/node/access_control.h"
#include "common/foundation/base/text.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/dynamic_broker.h"
#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

// The active segment, and a second descriptor for a reader.
constexpr std::int64_t descriptors_per_replica = 2;
constexpr Duration limit_warning_interval = Duration::from_seconds(60);

enum class Of : std::uint8_t { brokers, controllers };

std::vector<std::string> listeners_of(const configs::BrokerSettings& settings, Of side) {
  std::vector<std::string> names;
  for (const configs::Endpoint& endpoint : settings.listeners)
    if (settings.is_controller_listener(endpoint.name) == (side == Of::controllers)) names.push_back(endpoint.name);
  return names;
}

// The listener that brokers use among themselves is protected from the clients of the others.
std::vector<quota::Protection> protection_of(const configs::BrokerSettings& settings,
                                             const std::vector<std::string>& listeners) {
  std::vector<quota::Protection> result;
  for (const std::string& name : listeners) {
    const bool inside = listeners.size() > 1 && name == settings.inter_broker_listener_name;
    result.push_back(inside ? quota::Protection::is_protected : quota::Protection::closable);
  }
  return result;
}

std::int32_t number(const configs::ConfigMap& values, const std::string& key, std::int32_t otherwise) {
  const auto found = values.find(key);
  if (found == values.end()) return otherwise;
  const auto parsed = configs::parse_integer(found->second);
  return parsed && *parsed >= 0 && *parsed <= quota::unlimited ? static_cast<std::int32_t>(*parsed) : otherwise;
}

std::optional<std::string> address_of(const std::string& host, KnownHosts& hosts) {
  const auto found = hosts.addresses.find(host);
  auto address = quota::numeric_address(found == hosts.addresses.end() ? host : found->second);
  if (!address) hosts.unknown.push_back(host);
  return address;
}

std::int64_t replicas_on(NodeId broker, const metadata::PartitionImage* partition) {
  return partition == nullptr ? 0 : std::ranges::count(partition->replicas, broker);
}

std::int64_t replicas_on(NodeId broker, const metadata::TopicImage& topic) {
  std::int64_t count = 0;
  for (const auto& [index, partition] : topic.partitions) count += replicas_on(broker, &partition);
  return count;
}

std::int64_t replicas_gained(NodeId broker, const metadata::MetadataImage& image,
                             const metadata::MetadataDelta& delta) {
  std::int64_t gained = 0;
  for (const auto& [id, change] : delta.topics()) {
    const metadata::TopicImage* const removed = change.removed ? delta.base()->find_topic(id) : nullptr;
    if (removed != nullptr) gained -= replicas_on(broker, *removed);
    for (const std::int32_t index : change.partitions)
      gained += replicas_on(broker, image.find_partition({id, index})) -
                replicas_on(broker, delta.base()->find_partition({id, index}));
  }
  return gained;
}

}  // namespace

quota::ConnectionLimits connection_limits(const configs::ConfigMap& values, const std::vector<std::string>& listeners,
                                          KnownHosts& hosts) {
  quota::ConnectionLimits limits;
  limits.connections = number(values, "max.connections", quota::unlimited);
  limits.new_per_second = number(values, "max.connection.creation.rate", quota::unlimited);
  limits.connections_per_address = number(values, "max.connections.per.ip", quota::unlimited);
  if (const auto found = values.find("max.connections.per.ip.overrides"); found != values.end()) {
    for (const std::string& entry : configs::parse_list(found->second)) {
      const std::size_t colon = entry.rfind(':');
      if (colon == std::string::npos) continue;
      const std::string host(configs::trim(entry.substr(0, colon)));
      const auto most = configs::parse_integer(entry.substr(colon + 1));
      if (!most || *most < 0 || *most > quota::unlimited) continue;
      if (const auto address = address_of(host, hosts))
        limits.connections_of_address[*address] = static_cast<std::int32_t>(*most);
    }
  }
  // A listener without values of its own has those of the node (ListenerName.configPrefix).
  for (const std::string& name : listeners) {
    const std::string prefix = "listener.name." + lower_case(name) + ".";
    limits.listeners.push_back({number(values, prefix + "max.connections", limits.connections),
                                number(values, prefix + "max.connection.creation.rate", limits.new_per_second)});
  }
  return limits;
}

void add_address_rates(const metadata::MetadataImage& image, quota::ConnectionLimits& limits, KnownHosts& hosts) {
  for (const auto& [entity, quotas] : image.client_quotas()) {
    if (entity.size() != 1 || entity[0].type != "ip") continue;
    const auto rate = quotas.find("connection_creation_rate");
    if (rate == quotas.end()) continue;
    const auto most = static_cast<std::int32_t>(std::clamp(rate->second, 0.0, static_cast<double>(quota::unlimited)));
    if (!entity[0].name) {
      limits.new_per_second_per_address = most;
    } else if (const auto address = address_of(*entity[0].name, hosts)) {
      limits.new_per_second_of_address[*address] = most;
    }
  }
}

ConnectionFeed::ConnectionFeed(engine::Cores& cores, const configs::BrokerSettings& settings, Descriptors descriptors,
                               Logger log)
    : settings_(settings),
      log_(std::move(log)),
      brokers_{
          listeners_of(settings, Of::brokers),
          {cores, protection_of(settings, listeners_of(settings, Of::brokers)), quota_window(settings, "quota.window")},
          descriptors.shared},
      controllers_{listeners_of(settings, Of::controllers),
                   {cores, protection_of(settings, listeners_of(settings, Of::controllers)),
                    quota_window(settings, "quota.window")},
                   quota::unlimited},
      descriptors_(descriptors) {
  brokers_.owner.set_wait_listener(*this);
}

void ConnectionFeed::follow(engine::MetadataPublisher& publisher) {
  publisher.subscribe(*this);
  for (const auto& [id, topic] : publisher.image()->topics_by_id()) replicas_ += replicas_on(settings_.node_id, topic);
  take(*publisher.image());
}

void ConnectionFeed::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  const std::string self = std::to_string(settings_.node_id);
  const bool configured = std::ranges::any_of(delta.configs(), [&](const metadata::ConfigResource& resource) {
    return resource.type == metadata::ResourceType::broker && (resource.name.empty() || resource.name == self);
  });
  replicas_ += replicas_gained(settings_.node_id, *image, delta);
  if (configured || delta.quotas_changed() || descriptors_for_connections() != brokers_.most) take(*image);
}

// Idle logs close their files, but need them back for the next write.
std::int32_t ConnectionFeed::descriptors_for_connections() const {
  if (descriptors_.shared == quota::unlimited) return quota::unlimited;
  const std::int64_t for_logs =
      std::min({replicas_ * descriptors_per_replica, static_cast<std::int64_t>(descriptors_.log_files_max),
                std::int64_t{descriptors_.shared} * 2 / 3});
  return descriptors_.shared - static_cast<std::int32_t>(for_logs);
}

void ConnectionFeed::on_connection_waits(Instant now) {
  if (now < next_warning_ || std::cmp_less(brokers_.owner.quotas().connections(), brokers_.limit)) return;
  next_warning_ = now + limit_warning_interval;
  log_.warn(
      "New connections wait, because the limit of {} is reached. Look for a client that leaks connections, or raise {}",
      brokers_.limit, brokers_.limit < brokers_.most ? "max.connections" : "the limit of open files (ulimit -n)");
}

ConnectionFeed::Counter ConnectionFeed::counter_of(const std::string& listener) {
  Side& side = settings_.is_controller_listener(listener) ? controllers_ : brokers_;
  const auto found = std::ranges::find(side.listeners, listener);
  return {&side.owner, static_cast<std::uint32_t>(found - side.listeners.begin())};
}

void ConnectionFeed::take(const metadata::MetadataImage& image) {
  const configs::ConfigMap values = configs::effective_broker_configs(
      {settings_.text, image.configs(metadata::ResourceType::broker, ""),
       image.configs(metadata::ResourceType::broker, std::to_string(settings_.node_id))});
  KnownHosts hosts{settings_.network.limited_hosts, {}};
  brokers_.most = descriptors_for_connections();
  for (Side* side : {&brokers_, &controllers_}) {
    hosts.unknown.clear();
    quota::ConnectionLimits limits = connection_limits(values, side->listeners, hosts);
    add_address_rates(image, limits, hosts);
    limits.connections = std::min(limits.connections, side->most);
    side->limit = limits.connections;
    side->owner.set_limits(std::move(limits));
  }
  if (std::exchange(told_hosts_, hosts.unknown) == hosts.unknown) return;
  for (const std::string& host : hosts.unknown)
    log_.warn(
        "{} is not an IP address. Host names are resolved only at startup, from max.connections.per.ip.overrides in "
        "the configuration file, so other limits for this host (a dynamic change of that key, quotas of entity type "
        "ip) have no effect",
        host);
}

}  // namespace highwater::node
