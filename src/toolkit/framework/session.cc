#include "toolkit/framework/session.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin_settings.h"
#include "common/io/address_text.h"
#include "common/io/linux/resolver.h"
#include "common/protocol/api/api_table.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/missing_rights.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/settings.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::string_view errors = "org.apache.kafka.common.errors.";
// For people: how long nobody may listen at a place. A server that was just started takes a moment.
constexpr Duration absence_max = Duration::from_seconds(3);

std::unexpected<Refusal> not_created(std::string_view cause) {
  auto refusal = thrown("org.apache.kafka.common.KafkaException", "Failed to create new KafkaAdminClient",
                        {.type = "org.apache.kafka.common.config.ConfigException", .text = std::string(cause)});
  refusal.error().config_error = cause;
  return refusal;
}

void warn_of_name(const std::string& text) { write_log(Weight::warning, text, "org.apache.kafka.clients.ClientUtils"); }

// The servers without those whose name is wrong. They stay names, which certificates and Kerberos refer to.
Outcome<std::vector<io::Address>> find_servers(std::string_view key, const Connection& connection,
                                               io::Resolver& resolver) {
  const bool for_people = connection.audience == Connection::Audience::people;
  std::vector<io::Address> addresses;
  std::vector<std::string> hosts;
  for (const std::string_view piece : split(connection.servers, ',')) {
    const std::string_view text = trimmed(piece);
    if (text.empty()) continue;
    const std::optional<io::Address> address = client::parse_server(text);
    if (!address && for_people) return terse(fmt::format("'{}' is not HOST:PORT, as in localhost:9092", text));
    if (!address) return not_created(fmt::format("Invalid url in {}: {}", key, text));
    addresses.push_back(*address);
    hosts.push_back(address->host);
  }
  const std::vector<std::string> wrong = resolver.unresolvable(hosts);
  if (for_people && !wrong.empty() && wrong.size() == hosts.size())
    return terse(fmt::format("Cannot resolve the host '{}'", wrong.front()));
  std::erase_if(addresses, [&](const io::Address& address) {
    if (std::ranges::find(wrong, address.host) == wrong.end()) return false;
    warn_of_name(fmt::format("Couldn't resolve server {} from {} as DNS resolution failed for {}",
                             io::address_text(address), key, address.host));
    return true;
  });
  if (addresses.empty()) return not_created(fmt::format("No resolvable bootstrap urls given in {}", key));
  return addresses;
}

// "RemoveRaftVoter" is REMOVE_RAFT_VOTER to Java.
std::string constant_name(std::string_view request) {
  std::string name;
  for (const char c : request) {
    const bool begins = c >= 'A' && c <= 'Z';
    if (begins && !name.empty()) name += '_';
    name += begins ? c : static_cast<char>(c - 'a' + 'A');
  }
  return name;
}

}  // namespace

Outcome<Properties> read_command_config(const std::optional<std::string>& path) {
  if (!path) return Properties{};
  return read_properties_file(*path);
}

Outcome<Connection> read_connection(const Options& options) {
  const auto servers = options.text("bootstrap-server");
  const auto controllers = options.text("bootstrap-controller");
  const auto path = options.text("command-config");
  for (const auto* each : {&servers, &controllers, &path})
    if (!*each) return std::unexpected(each->error());
  Outcome<Properties> properties = read_command_config(*path);
  if (!properties) return std::unexpected(properties.error());
  Connection connection{.servers = servers->value_or(""), .properties = std::move(*properties)};
  if (*controllers) {
    connection.to = Connection::To::controllers;
    connection.servers = **controllers;
  }
  return connection;
}

Outcome<Connection> read_connection(const Arguments& arguments) {
  Outcome<Properties> properties = read_command_config(arguments.text("--command-config"));
  if (!properties) return std::unexpected(properties.error());
  const auto servers = arguments.text("--bootstrap-server"), controllers = arguments.text("--bootstrap-controller");
  return Connection{.to = controllers ? Connection::To::controllers : Connection::To::brokers,
                    .servers = controllers ? *controllers : servers.value_or(""),
                    .properties = std::move(*properties)};
}

Outcome<std::unique_ptr<Session>> Session::open(const Connection& connection) {
  const bool controllers = connection.to == Connection::To::controllers;
  const Outcome<Properties> settings = resolve_settings(connection.properties);
  if (!settings) return not_created(settings.error().text);
  SettingReader reader(*settings);
  client::ClusterOptions options{.auto_create = connection.creates_topics
                                                    ? client::ClusterOptions::Creation::allowed
                                                    : client::ClusterOptions::Creation::forbidden};
  if (controllers) options.nodes = client::ClusterOptions::Nodes::controllers;
  client::read_cluster(reader, options);
  const admin::Options call_options = admin::read_options(reader);
  if (reader.wrong()) return not_created(wrong_setting(*reader.wrong(), connection.properties).error().text);
  Connection resolved = connection;
  resolved.properties = *settings;
  warn_about_settings(resolved);
  const auto resolver = std::make_shared<io::Resolver>(io::Resolver::Options{.warn = warn_of_name});
  Outcome<std::vector<io::Address>> servers =
      find_servers(controllers ? "bootstrap.controllers" : "bootstrap.servers", connection, *resolver);
  if (!servers) return std::unexpected(servers.error());

  std::unique_ptr<Session> session(new Session);
  auto reactor = io::make_linux_reactor({.file_engine = io::FileEngineKind::thread});
  if (!reactor) return thrown("org.apache.kafka.common.KafkaException", reactor.error().text);
  session->reactor_ = std::move(*reactor);
  io::set_resolver(*session->reactor_, resolver);
  options.bootstrap = std::move(*servers);
  session->options_ = call_options;
  session->to_ = connection.to;
  session->for_people_ = connection.audience == Connection::Audience::people;
  if (session->for_people_) session->options_.unreachable_timeout = absence_max;
  session->servers_ = connection.servers;
  session->config_option_ = connection.config_option;
  session->topic_ = connection.topic;
  session->settings_ = *settings;
  if (!connection.group.empty()) session->settings_["group.id"] = connection.group;
  session->cluster_ = std::make_unique<client::Cluster>(*session->reactor_, std::move(options));
  return session;
}

bool Attempts::again() {
  const std::optional<Instant> next = retry_.next_attempt(reactor_->now());
  if (next) reactor_->run_for(*next - reactor_->now());
  return next.has_value();
}

client::ClientResult<Session::ChannelPtr> Session::channel(NodeId node) {
  if (node == no_node) return wait_for_node(cluster_->any_channel());
  if (!cluster_->brokers().contains(node)) {
    const client::ClientResult<void> refreshed = wait_for_node(cluster_->refresh({}));
    if (!refreshed) return std::unexpected(refreshed.error());
  }
  return wait_for_node(cluster_->channel(node));
}

Outcome<void> Session::probe() {
  if (!for_people_) return {};
  const client::ClientResult<ChannelPtr> open = channel(no_node);
  if (open) return {};
  const bool may_be_starting =
      open.error().link == link::LinkError::unreachable || open.error().link == link::LinkError::disconnected;
  if (may_be_starting) return {};
  return std::unexpected(refusal({.cause = open.error()}, {}));
}

void Session::on_retry(const admin::Error& error) {
  if (!for_people_ && !error.from_broker()) tell_trouble(error.node, error.cause.link);
}

Refusal Session::explain(Refusal refusal, std::string_view name, std::string_view topic) const {
  if (!for_people_) return refusal;
  return with_missing_right(std::move(refusal), name, topic.empty() ? topic_ : topic, settings_);
}

Refusal Session::refusal(const admin::Error& error, std::string_view name, std::string_view topic) const {
  const client::ClientError& cause = error.cause;
  if (error.message) return explain(refused_by_broker(cause.code, *error.message), name, topic);
  if (error.from_broker()) return explain(refused_by_broker(cause), name, topic);
  if (!cause.detail.empty()) return refused_by_broker(api::ErrorCode::request_timed_out, cause.detail);
  if (error.is_unsupported()) {
    if (for_people_ && error.request == api::ApiKey::metadata)
      return terse(fmt::format("{} is the port of a controller; connect to a broker's listener instead", servers_))
          .error();
    return refused_by_broker(
        api::ErrorCode::unsupported_version,
        "The node does not support " + constant_name(api::find_api(std::to_underlying(error.request))->name));
  }
  if (for_people_) return terse(trouble(error.node, cause.link)).error();
  if (cause.link == link::LinkError::malformed)
    return thrown("org.apache.kafka.common.KafkaException", trouble(error.node, cause.link)).error();
  return thrown(fmt::format("{}TimeoutException", errors),
                fmt::format("Timed out waiting for a node assignment. Call: {}", name))
      .error();
}

Outcome<void> Session::reach(NodeId node) {
  const client::ClientResult<ChannelPtr> open = channel(node);
  if (!open) return terse(trouble(node, open.error().link));
  return {};
}

void Session::tell_trouble(NodeId node, link::LinkError error) {
  if (std::exchange(trouble_told_, true)) return;
  const std::string sentence = trouble(node, error);
  if (for_people_) {
    complain("{}\n", sentence);
  } else {
    write_log(Weight::warning, sentence, "highwater");
  }
}

std::string Session::trouble(NodeId node, link::LinkError error) const {
  const auto known = cluster_->brokers().find(node);
  const bool is_told = known != cluster_->brokers().end();
  const std::string place = is_told ? io::address_text(known->second) : servers_;
  const std::string hint =
      fmt::format(" If it requires TLS or SASL, set security.protocol in the file of {}.", config_option_);
  if (error == link::LinkError::malformed)
    return fmt::format(
        "{} does not respond with the Kafka protocol: the port may require TLS or belong to another program.{}", place,
        hint);
  const link::Security& security = cluster_->options().channel.security;
  if (error == link::LinkError::disconnected && cluster_->brokers().empty() && security.tls != nullptr)
    return fmt::format("{} closed the connection: check security.protocol. The listener may {}be a PLAINTEXT listener",
                       place, security.sasl ? "" : "require a login (SASL_SSL), or ");
  if (!is_told && node != no_node && !cluster_->brokers().empty())
    return fmt::format("Node {} is not among the live nodes of the cluster: is it running?", node);
  if (is_told && error == link::LinkError::timed_out)
    return fmt::format("Broker {} at {} has not answered in time: highwater status may show why", node, place);
  if (is_told && error == link::LinkError::disconnected)
    return fmt::format("Broker {} at {} closed the connection: see its log, or check its advertised.listeners", node,
                       place);
  if (is_told)
    return fmt::format(
        "Broker {} advertises {}, which cannot be reached: if it is running, check its advertised.listeners", node,
        place);
  return fmt::format("No answer from {}: is the server running, and is this its port?{}{}", place,
                     error == link::LinkError::disconnected ? hint : "",
                     for_people_ || options_.call_timeout == Duration{}
                         ? ""
                         : fmt::format(" Trying for {} s", options_.call_timeout.ms() / 1000));
}

}  // namespace highwater::tools
