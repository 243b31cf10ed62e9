#include "tools/frame/session.h"

#include <fmt/format.h>

#include "io/address_text.h"
#include "io/linux/addresses.h"
#include "tools/frame/console.h"
#include "tools/frame/settings.h"
#include "tools/frame/text_file.h"
#include "tools/frame/words.h"

namespace highwater::tools {
namespace {

constexpr std::string_view errors = "org.apache.kafka.common.errors.";
constexpr Duration longest_pause = Duration::from_seconds(1);
// For people: how long nobody may listen at a place. A server that was just started takes a moment.
constexpr Duration absence_max = Duration::from_seconds(3);

std::unexpected<Refusal> not_created(std::string_view cause) {
  return thrown("org.apache.kafka.common.KafkaException", "Failed to create new KafkaAdminClient",
                fmt::format("org.apache.kafka.common.config.ConfigException: {}", cause));
}

// The addresses behind the names, so that a wrong name is told at once.
Outcome<std::vector<io::Address>> find_servers(std::string_view key, const Connection& connection) {
  const bool for_people = connection.audience == Connection::Audience::people;
  std::vector<io::Address> addresses;
  for (const std::string_view piece : split(connection.servers, ',')) {
    const std::string_view text = trimmed(piece);
    if (text.empty()) continue;
    const std::optional<io::Address> address = client::parse_server(text);
    if (!address && for_people) return terse(fmt::format("'{}' is not HOST:PORT, as in localhost:9092", text));
    if (!address) return not_created(fmt::format("Invalid url in {}: {}", key, text));
    const std::vector<io::SocketAddress> found = io::resolve(*address, io::NameLookup::full);
    if (found.empty() && for_people) return terse(fmt::format("This machine knows no host '{}'", address->host));
    if (found.empty())
      write_log(
          Weight::warning,
          fmt::format("Couldn't resolve server {} from {} as DNS resolution failed for {}", text, key, address->host),
          "org.apache.kafka.clients.ClientUtils");
    for (const io::SocketAddress& each : found) addresses.push_back(io::to_address(each));
  }
  if (addresses.empty()) return not_created(fmt::format("No resolvable bootstrap urls given in {}", key));
  return addresses;
}

// "RemoveRaftVoterRequest" is REMOVE_RAFT_VOTER to Java.
std::string constant_name(std::string_view request) {
  std::string name;
  for (const char c : request.substr(0, request.size() - std::string_view("Request").size())) {
    const bool begins = c >= 'A' && c <= 'Z';
    if (begins && !name.empty()) name += '_';
    name += begins ? c : static_cast<char>(c - 'a' + 'A');
  }
  return name;
}

}  // namespace

Outcome<Properties> read_command_config(const std::optional<std::string>& path) {
  if (!path) return Properties{};
  const Outcome<std::string> text = read_text_file(*path);
  if (!text) return std::unexpected(text.error());
  Result<Properties> properties = parse_properties(*text);
  if (!properties) return thrown("java.lang.IllegalArgumentException", *path + ": " + properties.error().text);
  return std::move(*properties);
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
  client::SettingReader reader(connection.properties);
  client::ClusterOptions options{.auto_create = connection.creates_topics
                                                    ? client::ClusterOptions::Creation::allowed
                                                    : client::ClusterOptions::Creation::forbidden};
  if (controllers) options.nodes = client::ClusterOptions::Nodes::controllers;
  client::read_cluster(reader, options);
  const Duration call_timeout = reader.milliseconds("default.api.timeout.ms", 60'000);
  if (reader.wrong()) return not_created(wrong_setting(*reader.wrong()).error().text);
  warn_about_settings(connection);
  Outcome<std::vector<io::Address>> servers =
      find_servers(controllers ? "bootstrap.controllers" : "bootstrap.servers", connection);
  if (!servers) return std::unexpected(servers.error());

  std::unique_ptr<Session> session(new Session);
  auto reactor = io::make_linux_reactor({.file_engine = io::FileEngineKind::thread});
  if (!reactor) return thrown("org.apache.kafka.common.KafkaException", reactor.error().text);
  session->reactor_ = std::move(*reactor);
  options.bootstrap = std::move(*servers);
  session->call_timeout_ = call_timeout;
  session->to_ = connection.to;
  session->for_people_ = connection.audience == Connection::Audience::people;
  session->servers_ = connection.servers;
  session->cluster_ = std::make_unique<client::Cluster>(*session->reactor_, std::move(options));
  return session;
}

bool Attempts::again() {
  if (reactor_->now() + pause_ >= deadline_) return false;
  reactor_->run_for(pause_);
  pause_ = std::min(pause_ * 2, longest_pause);
  return true;
}

client::ClientResult<Session::ChannelPtr> Session::channel(NodeId node) {
  if (node == no_node && !to_controllers()) return wait_for_node(cluster_->any_channel());
  if (node == no_node && cluster_->controller() == no_node) {
    const client::ClientResult<void> refreshed = wait_for_node(cluster_->refresh({}));
    if (!refreshed) return std::unexpected(refreshed.error());
  }
  if (node == no_node) node = cluster_->controller();
  if (!cluster_->brokers().contains(node)) {
    const client::ClientResult<void> refreshed = wait_for_node(cluster_->refresh({}));
    if (!refreshed) return std::unexpected(refreshed.error());
  }
  return wait_for_node(cluster_->channel(node));
}

Outcome<Session::Received> Session::exchange(NodeId node, const Encoder& encoder, std::string_view call,
                                             std::string_view request) {
  for (Attempts attempts(*reactor_, for_people_ ? absence_max : call_timeout_);;) {
    const client::ClientResult<ChannelPtr> open = channel(node);
    link::LinkError error = open ? link::LinkError::disconnected : open.error().link;
    if (open) {
      std::optional<link::Channel::Outgoing> outgoing = encoder(**open);
      if (!outgoing) return not_spoken(**open, request);
      const std::int16_t version = outgoing->version;
      link::LinkResult<link::Answer> answer = wait((*open)->exchange(std::move(*outgoing)));
      if (answer) return Received{std::move(*answer), version};
      error = answer.error();
    }
    const bool hopeless = error == link::LinkError::malformed;
    if (for_people_) {
      if (hopeless || !attempts.again()) return terse(trouble(node, error));
      continue;
    }
    tell_trouble(node, error);
    if (hopeless) return std::unexpected(not_understood());
    if (!attempts.again())
      return thrown(fmt::format("{}TimeoutException", errors),
                    fmt::format("Timed out waiting for a node assignment. Call: {}", call));
  }
}

std::unexpected<Refusal> Session::not_spoken(const link::Channel& channel, std::string_view request) const {
  const bool is_broker = channel.version_of(api::ApiKey::metadata, 0, INT16_MAX).has_value();
  if (for_people_ && !is_broker)
    return terse(fmt::format("{} is the port of a controller, and clients speak to a broker: it has a port of its own",
                             io::address_text(channel.address())));
  return thrown(fmt::format("{}UnsupportedVersionException", errors),
                fmt::format("The node does not support {}", constant_name(request)));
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
  if (error == link::LinkError::malformed)
    return fmt::format("{} does not answer as Kafka does: is it a port for TLS, or another program's?", place);
  if (is_told)
    return fmt::format("Broker {} says that it is at {}, where it cannot be reached: see its advertised.listeners",
                       node, place);
  return fmt::format(
      "No answer from {}: is the server running, and is this its port?{}", place,
      for_people_ || call_timeout_ == Duration{} ? "" : fmt::format(" Trying for {} s", call_timeout_.ms() / 1000));
}

Refusal Session::not_understood() {
  return {.type = "org.apache.kafka.common.KafkaException",
          .text = "The answer is not one of Kafka's protocol",
          .cause = {},
          .suppressed = {}};
}

}  // namespace highwater::tools
