#include "service/host/cluster_probe.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/internal/admin.h"
#include "client/internal/loop.h"
#include "client/internal/settings.h"
#include "common/foundation/base/try.h"
#include "common/io/address_text.h"
#include "common/io/staggered_attempts.h"
#include "common/protocol/api/principal_text.h"
#include "common/protocol/messages/create_delegation_token_request.h"
#include "common/protocol/messages/create_delegation_token_response.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"
#include "common/protocol/messages/describe_groups_request.h"
#include "common/protocol/messages/describe_groups_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::services {
namespace {

namespace admin = client::admin;
using Operations = ClusterProbe::Operations;

constexpr Duration probe_timeout = Duration::from_seconds(10);
constexpr std::size_t topics_per_request = 2000;
// Later versions report no operations for a group that does not exist.
constexpr link::CallOptions describe_any_group{.highest_version = 5};

admin::Client probe_client(client::Cluster& cluster) {
  return {&cluster, {.call_timeout = probe_timeout, .unreachable_timeout = Duration::from_ms(250)}};
}

// A negative field means that the caller may not describe the resource.
std::uint32_t operation_bits(std::int32_t field) { return static_cast<std::uint32_t>(std::max(field, 0)); }

io::Task<admin::Result<Operations>> cluster_operations(admin::Client client) {
  return admin::call<messages::DescribeClusterResponse, Operations>(
      client, admin::Target::any_broker(),
      messages::DescribeClusterRequest{.include_cluster_authorized_operations = true},
      [](const messages::DescribeClusterResponse& response, NodeId) {
        return admin::unless_failed(response, Operations{{"", operation_bits(response.cluster_authorized_operations)}});
      });
}

io::Task<admin::Result<Operations>> topic_operations(admin::Client client, std::span<const std::string> names) {
  messages::MetadataRequest request{.allow_auto_topic_creation = false, .include_topic_authorized_operations = true};
  request.topics.emplace();
  for (const std::string& name : names) request.topics->emplace_back().name = wire::Text(name);
  return admin::call<messages::MetadataResponse, Operations>(
      client, admin::Target::any_broker(), std::move(request), [](const messages::MetadataResponse& response, NodeId) {
        Operations operations;
        for (const auto& topic : response.topics)
          if (topic.name) operations[topic.name->str()] = operation_bits(topic.topic_authorized_operations);
        return admin::unless_failed(response, std::move(operations));
      });
}

io::Task<admin::Result<Operations>> describe_group_once(admin::Client client, std::string name) {
  const auto route = co_await admin::find_route(client, admin::Target::group_coordinator(name));
  if (!route) co_return std::unexpected(route.error());
  const messages::DescribeGroupsRequest request{.groups = {wire::Text(name)}, .include_authorized_operations = true};
  const auto response =
      co_await link::call<messages::DescribeGroupsResponse>(route->channel, request, describe_any_group);
  if (!response) co_return std::unexpected(admin::Error{.cause = client::ClientError::of(response.error())});
  if (const auto status = admin::status_of_single(response->value.groups); !status)
    co_return std::unexpected(status.error());
  co_return Operations{{name, operation_bits(response->value.groups[0].authorized_operations)}};
}

io::Task<admin::Result<Operations>> operations_of(admin::Client client, api::AclResource resource,
                                                  std::span<const std::string> names) {
  if (resource == api::AclResource::cluster) return cluster_operations(client);
  if (resource == api::AclResource::topic) return topic_operations(client, names);
  HW_CHECK(resource == api::AclResource::group);
  return admin::with_retries<Operations>(client, api::ApiKey::describe_groups,
                                         [=] { return describe_group_once(client, names[0]); });
}

io::Task<client::ClientResult<void>> reach(admin::Client client) {
  const auto attempt = [client] { return admin::refresh_nodes(client); };
  const auto status = co_await admin::with_retries<void>(client, api::ApiKey::metadata, attempt);
  if (!status) co_return std::unexpected(status.error().cause);
  co_return client::ClientResult<void>();
}

io::Task<void> reach_and_tell(admin::Client client, std::promise<client::ClientResult<void>> promise) {
  auto result = co_await reach(client);
  promise.set_value(std::move(result));
}

// The error is a sentence. One broker is enough, since a broker that has crashed is still listed for some seconds.
io::Task<Result<void>> dial_a_broker(client::Cluster& cluster) {
  const std::vector<std::pair<NodeId, io::Address>> brokers(cluster.brokers().begin(), cluster.brokers().end());
  if (brokers.empty()) co_return failure("The cluster lists no live broker.");
  for (const auto& [id, address] : brokers)
    if (cluster.open_channel(id) != nullptr) co_return Result<void>();
  using Dialled = client::ClientResult<std::shared_ptr<link::Channel>>;
  io::StaggeredAttempts<Dialled> attempts{.count = brokers.size(), .delay = Duration::from_ms(250)};
  attempts.start = [&](std::size_t index) { return cluster.channel(brokers[index].first); };
  attempts.is_final = [](const Dialled& dialled) { return dialled.has_value(); };
  const Dialled dialled = co_await io::run_staggered(cluster.reactor(), std::move(attempts));
  if (dialled) co_return Result<void>();
  co_return failure(
      fmt::format("No broker can be reached at the address that it advertises, such as broker {} at {}. Check its "
                  "advertised.listeners, and that bootstrap.servers names the right listener.",
                  brokers[0].first, io::address_text(brokers[0].second)));
}

using Principal = std::optional<std::string>;

// A broker refuses a delegation token with a renewer that is no user, and names the requester in that response. This
// needs no permission and works with tokens disabled. Kafka: KafkaApis.handleCreateTokenRequest.
io::Task<admin::Result<Principal>> requester_of_refused_token(admin::Client client) {
  messages::CreateDelegationTokenRequest request{.max_lifetime_ms = 1};
  request.renewers.emplace_back().principal_type = "PrincipalProbe";
  const auto parse = [](const messages::CreateDelegationTokenResponse& response, NodeId) -> admin::Result<Principal> {
    using enum api::ErrorCode;
    const api::ErrorCode code{response.error_code};
    if (code == request_timed_out || code == not_controller) return admin::fail(code);
    // Other errors come with a placeholder.
    const bool names_requester = code == invalid_principal_type || code == delegation_token_request_not_allowed ||
                                 code == delegation_token_auth_disabled;
    const std::string_view name = response.principal_name.view();
    if (!names_requester || name.empty() || name == "ANONYMOUS") return std::nullopt;
    return api::principal_text(response.principal_type.view(), name);
  };
  return admin::call<messages::CreateDelegationTokenResponse, Principal>(client, admin::Target::any_broker(),
                                                                         std::move(request), parse);
}

}  // namespace

ClusterProbe::ClusterProbe(std::unique_ptr<kafka::Loop> loop) : loop_(std::move(loop)) {}

// The last reference to a user may go in a client's callback, and one event loop must not wait for another.
ClusterProbe::~ClusterProbe() {
  if (!loop_->is_current()) {
    if (started_) loop_->call([this] { started_.reset(); });
    return;
  }
  io::LinuxReactor& reactor = loop_->reactor();
  reactor.post([started = std::move(started_), loop = std::move(loop_)]() mutable {
    started.reset();
    loop.reset();
  });
}

kafka::Result<std::unique_ptr<ClusterProbe>> ClusterProbe::open(const kafka::Config& config,
                                                                const kafka::Runtime& runtime) {
  kafka::Config limited = config;
  limited.emplace("request.timeout.ms", std::to_string(probe_timeout.ms()));
  HW_ASSIGN(auto settings, kafka::read_admin_settings(limited));
  settings.cluster.identity.clear();
  HW_ASSIGN(auto loop, kafka::Loop::attach(std::move(settings.cluster), &runtime));
  return std::unique_ptr<ClusterProbe>(new ClusterProbe(std::move(loop)));
}

kafka::Result<Principal> ClusterProbe::principal() const {
  auto name = loop_->wait(requester_of_refused_token(probe_client(loop_->cluster())));
  if (name) return std::move(*name);
  kafka::Error error = kafka::failed(name.error().cause, "Asking for the user's principal");
  if (error.kind == kafka::Error::Kind::unsupported) return std::nullopt;
  return std::unexpected(std::move(error));
}

kafka::Result<admin::AclBindings> ClusterProbe::acls() const {
  const std::optional<admin::AclTarget> all;
  auto bindings = loop_->wait(admin::describe_acls(probe_client(loop_->cluster()), all));
  if (!bindings) return std::unexpected(kafka::failed(bindings.error().cause, "Listing the ACLs"));
  return std::move(*bindings);
}

kafka::Result<std::optional<admin::LoginFacts>> ClusterProbe::login_facts() const {
  auto facts = loop_->wait(admin::describe_login(probe_client(loop_->cluster())));
  if (!facts) return std::unexpected(kafka::failed(facts.error().cause, "Asking for the user's groups"));
  return std::move(*facts);
}

kafka::Result<std::optional<admin::AccessFacts>> ClusterProbe::access_facts(std::vector<std::string> principals) const {
  auto facts = loop_->wait(admin::describe_access(probe_client(loop_->cluster()), std::move(principals)));
  if (!facts) return std::unexpected(kafka::failed(facts.error().cause, "Looking up users"));
  return std::move(*facts);
}

kafka::Result<std::set<std::string>> ClusterProbe::scram_users() const {
  const std::vector<std::string> all;
  const auto users = loop_->wait(admin::describe_scram(probe_client(loop_->cluster()), all));
  if (!users) return std::unexpected(kafka::failed(users.error().cause, "Listing the SCRAM users"));
  return admin::keys_of(*users);
}

kafka::Result<void> ClusterProbe::ping() const {
  const auto reached = loop_->wait(reach(probe_client(loop_->cluster())));
  if (!reached) return std::unexpected(ping_error(reached.error()));
  return {};
}

Result<void> ClusterProbe::reach_a_broker() const { return loop_->wait(dial_a_broker(loop_->cluster())); }

kafka::Error ClusterProbe::ping_error(const client::ClientError& error) {
  return kafka::failed(error, "Connecting to the cluster");
}

std::future<client::ClientResult<void>> ClusterProbe::start_ping() {
  std::promise<client::ClientResult<void>> promise;
  auto future = promise.get_future();
  loop_->call([&] {
    started_ = std::make_unique<io::TaskGroup>(loop_->reactor().ready());
    started_->spawn(reach_and_tell(probe_client(loop_->cluster()), std::move(promise)));
  });
  return future;
}

kafka::Result<Operations> ClusterProbe::authorized_operations(api::AclResource resource,
                                                              std::span<const std::string> names) const {
  Operations operations;
  while (!names.empty()) {
    const std::size_t count = resource == api::AclResource::topic ? std::min(names.size(), topics_per_request) : 1;
    auto part = loop_->wait(operations_of(probe_client(loop_->cluster()), resource, names.first(count)));
    if (part) {
      operations.merge(*part);
    } else if (!part.error().is(api::ErrorCode::group_authorization_failed)) {
      return std::unexpected(kafka::failed(part.error().cause, "Checking permissions"));
    }
    names = names.subspan(count);
  }
  return operations;
}

}  // namespace highwater::services
