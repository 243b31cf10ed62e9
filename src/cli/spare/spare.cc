#include "cli/spare/spare.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/spare/obstacles.h"
#include "client/admin/timed_calls.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

namespace health = client::health;

constexpr std::array spare_rules = {
    ArgumentRule{"node", "", Takes::text, Need::none, "The node's id (default: whichever one node you choose)."},
    ArgumentRule{"--timeout", "", Takes::integer, Need::none,
                 "Seconds to wait (default: 600); 0 checks the cluster once."},
    ArgumentRule{"--accept-outage", "", Takes::nothing, Need::none,
                 "Accept the outage of topics and of a quorum that need all their nodes, instead of failing."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr ProgramRule spare_program{
    "highwater spare",
    "Waits until a node can be stopped without an outage: the other replicas of its partitions are in sync, and a "
    "majority of the voters remains. Changes nothing. Exit status: 0 if it can be stopped, otherwise 1.\n"
    "highwater spare 1 --timeout 60",
    spare_rules,
    {}};

constexpr std::int32_t default_wait_seconds = 600;
// Every running voter fetches the metadata log in that time.
constexpr Duration look_time_min = Duration::from_seconds(1);
constexpr Duration look_time_max = Duration::from_seconds(30);

bool has_replica_on(const admin::TopicDescription& topic, NodeId node) {
  return std::ranges::any_of(topic.partitions,
                             [node](const auto& partition) { return std::ranges::count(partition.replicas, node); });
}

// Metadata omits the topics that the caller may not describe, but a broker lists all its logs.
io::Task<admin::Status> refuse_hidden_topics(admin::Client client, NodeId broker, const admin::Metadata& visible) {
  HW_CO_ASSIGN(const auto directories, co_await admin::describe_log_dirs(client, broker));
  admin::TopicNames unlisted;
  for (const admin::DescribedDirectory& directory : directories)
    for (const admin::DescribedLog& described : directory.logs)
      if (!visible.topics.contains(described.topic)) unlisted.insert(described.topic);
  if (unlisted.empty()) co_return admin::Status();
  HW_CO_ASSIGN(const admin::Metadata named, co_await admin::fetch_metadata(client, std::move(unlisted)));
  for (const auto& [name, topic] : named.topics)
    if (!topic && topic.error().is(api::ErrorCode::topic_authorization_failed))
      co_return std::unexpected(topic.error());
  co_return admin::Status();
}

io::Task<admin::Status> read_replicas(admin::Client client, std::optional<NodeId> node, SpareEvidence& evidence) {
  HW_CO_ASSIGN(const admin::Metadata metadata, co_await admin::fetch_metadata(client, std::nullopt));
  std::set<admin::ConfigResource> resources;
  for (const auto& [name, topic] : metadata.topics) {
    if (!topic) co_return std::unexpected(topic.error());
    if (!node || has_replica_on(*topic, *node)) resources.insert({admin::ConfigKind::topic, name});
  }
  const admin::ConfigQuery query{.keys = {"min.insync.replicas"}};
  const auto configs = co_await admin::describe_configs(client, std::move(resources), query);
  for (const auto& [resource, entries] : configs) {
    if (!entries && entries.error().is(api::ErrorCode::unknown_topic_or_partition)) continue;  // just deleted
    if (!entries) co_return std::unexpected(entries.error());
    const auto value = whole_number<std::size_t>(entries->empty() ? "" : entries->front().value.value_or(""));
    evidence.min_in_sync[resource.name] = value.value_or(SIZE_MAX);
    evidence.topics[resource.name] = *metadata.topics.at(resource.name);
  }
  for (const auto& [id, broker] : evidence.health.brokers)
    if (broker.state == "up" && id == node.value_or(id)) HW_CO_TRY(co_await refuse_hidden_topics(client, id, metadata));
  co_return admin::Status();
}

// The ISRs are read after the brokers have responded, since a broker that has crashed leaves them before it serves
// again.
io::Task<admin::Result<SpareEvidence>> collect_evidence(admin::Client client, std::optional<NodeId> node) {
  io::Reactor& reactor = client.cluster->reactor();
  SpareEvidence evidence;
  HW_CO_ASSIGN(const admin::QuorumDescription earlier, co_await admin::describe_quorum(client));
  co_await reactor.sleep_until(reactor.now() + look_time_min);
  HW_CO_ASSIGN(evidence.health, co_await health::check_health(client));
  HW_CO_TRY(co_await read_replicas(client, node, evidence));
  HW_CO_ASSIGN(evidence.quorum, co_await admin::describe_quorum(client));
  // Another controller has another clock, and knows nothing of the time before its election.
  evidence.earlier_time = earlier.epoch == evidence.quorum.epoch ? health::leader_time_of(earlier) : INT64_MAX;
  co_return evidence;
}

io::Task<admin::Result<SpareEvidence>> collect_in_time(admin::Client client, std::optional<NodeId> node) {
  client.options.call_timeout = Duration::from_seconds(5);
  admin::Result<SpareEvidence> evidence = health::no_response();
  {
    admin::TimedCalls calls(client.cluster->reactor());
    calls.add(collect_evidence(client, node), evidence);
    co_await calls.wait(look_time_max);
  }
  co_return evidence;
}

bool knows_node(const SpareEvidence& evidence, NodeId node) {
  const auto lists_it = [node](const auto& replicas) {
    return std::ranges::count(replicas, node, &admin::QuorumReplica::id) > 0;
  };
  return evidence.health.brokers.contains(node) || lists_it(evidence.quorum.voters) ||
         lists_it(evidence.quorum.observers);
}

// Fails if it is no use to look again. The bootstrap server may be the node that is restarting.
Outcome<Obstacles> look_for_obstacles(Session& session, std::optional<NodeId> node) {
  const admin::Result<SpareEvidence> evidence = session.wait(collect_in_time(session.admin(), node));
  if (evidence && node && !knows_node(*evidence, *node)) return terse(fmt::format("There is no node {}.", *node));
  if (evidence) return find_obstacles(*evidence, node);
  const admin::Error& error = evidence.error();
  if (error.is(api::ErrorCode::cluster_authorization_failed) || error.is(api::ErrorCode::topic_authorization_failed))
    return terse("The check needs DESCRIBE on the cluster, and DESCRIBE and DESCRIBE_CONFIGS on the node's topics.");
  Refusal refusal = session.refusal(error, "describeCluster");
  if (error.is(api::ErrorCode::sasl_authentication_failed) || error.is_unsupported() ||
      error.cause.link == link::LinkError::malformed)
    return std::unexpected(std::move(refusal));
  session.cluster().disconnect();  // the connection may be to a broker that hangs
  return Obstacles{.passing = {printable(refusal.text)}};
}

// Empty if the node can be stopped.
Outcome<std::vector<std::string>> wait_out_obstacles(Session& session, const Arguments& arguments,
                                                     std::optional<NodeId> node, Duration patience) {
  const Instant deadline = session.reactor().now() + patience;
  for (std::vector<std::string> told;;) {
    const Instant next_look = session.reactor().now() + look_time_min;
    HW_ASSIGN(Obstacles found, look_for_obstacles(session, node));
    if (!found.lasting.empty() && !arguments.has("--accept-outage")) {
      found.lasting.emplace_back("If the outage is acceptable, add --accept-outage.");
      return found.lasting;
    }
    if (found.passing.empty() || session.reactor().now() >= deadline) return found.passing;
    if (found.passing != told) complain("Waiting: {}\n", fmt::join(found.passing, " "));
    told = std::move(found.passing);
    session.wait(session.reactor().sleep_until(next_look));
  }
}

Outcome<void> spare_node(const Arguments& arguments) {
  const std::optional<std::string> id = arguments.text("node");
  const std::optional<NodeId> node = id ? whole_number<NodeId>(*id) : std::nullopt;
  if (id && node.value_or(-1) < 0) return terse(fmt::format("The node must be an id such as 2, not '{}'.", shown(*id)));
  const std::int32_t seconds = arguments.integer("--timeout").value_or(default_wait_seconds);
  if (seconds < 0) return terse("--timeout must be at least 0.");
  HW_ASSIGN(const Target target, open_target(arguments));
  HW_ASSIGN(const auto obstacles,
            wait_out_obstacles(*target.session, arguments, node, Duration::from_seconds(seconds)));
  const std::string subject = node ? fmt::format("Node {}", *node) : "Any one node";
  if (target.output == Output::json) {
    using Report = nlohmann::ordered_json;
    say("{}\n",
        json_line(Report{
            {"node", node ? Report(*node) : Report()}, {"can_stop", obstacles.empty()}, {"obstacles", obstacles}}));
  } else if (obstacles.empty()) {
    say("{} can be stopped.\n", subject);
  }
  if (obstacles.empty()) return {};
  flush_out();
  return terse(fmt::format("{} cannot be stopped. {}", node ? subject : "Some nodes", fmt::join(obstacles, " ")));
}

}  // namespace

int run_spare(std::span<const std::string> words) {
  const auto arguments = Arguments::read(spare_program, words);
  if (!arguments) return tell_person(spare_program, arguments.error());
  const Outcome<void> done = spare_node(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
