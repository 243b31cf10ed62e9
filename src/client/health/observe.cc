#include <algorithm>
#include <array>
#include <span>

#include "client/admin/configs.h"
#include "client/admin/replicas.h"
#include "client/admin/timed_calls.h"
#include "client/health/checks.h"
#include "client/health/other_servers.h"
#include "client/health/views.h"
#include "common/machines/configs/restore_keys.h"
#include "common/machines/metadata/features.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/restore_lock.h"

namespace highwater::client::health {
namespace {

constexpr std::size_t topics_per_probe = 200;
constexpr std::array recheck_pauses{Duration::from_ms(250), Duration::from_ms(500), Duration::from_ms(1000)};
// A broker accepts writes as soon as it has space, but calls the disk full for up to three seconds more.
constexpr int full_rechecks_max = 7;
constexpr Duration full_recheck_pause = Duration::from_ms(500);

constexpr Duration transaction_age_min = Duration::from_seconds(10);
// Every running node fetches the metadata log in that time.
constexpr Duration second_look_delay = Duration::from_seconds(1);

using admin::TimedCalls;

// For what only refines a diagnosis. It grows with the timeout, which includes the delay of a slow name server.
Duration short_wait(Duration timeout) { return Duration{timeout.nanoseconds / 5}; }

io::Task<admin::Status> list_cluster(admin::Client client, Observation& seen) {
  auto metadata = co_await admin::fetch_metadata(client, std::nullopt);
  if (!metadata) co_return std::unexpected(metadata.error());
  // Once, or the first request to each broker would do it.
  const std::vector<std::string> no_topics;
  (void)co_await client.cluster->refresh_existing(no_topics);
  const auto entry = co_await admin::describe_node(client, no_node);
  seen.entry = entry.value_or(admin::NodeReport{{.id = client.cluster->cluster_id(), .nodes = metadata->brokers}});
  seen.cluster = seen.entry.cluster;
  seen.topics = std::move(metadata->topics);
  co_return admin::Status();
}

bool is_out_of_sync(const admin::Result<admin::TopicDescription>& topic) {
  return topic && std::ranges::any_of(topic->partitions, [](const admin::PartitionDescription& partition) {
           return partition.isr.size() < partition.replicas.size();
         });
}

bool has_no_leader(const admin::PartitionDescription& partition) { return partition.leader == no_node; }

// One or none.
auto with_index(auto& partitions, std::int32_t index) {
  return std::ranges::equal_range(partitions, index, {}, &admin::PartitionDescription::index);
}

bool has_unwritable(const admin::Result<Directories>& directories) {
  return directories && std::ranges::any_of(*directories, is_unwritable);
}

bool is_full_with_space(const admin::Result<Directories>& directories) {
  return directories && std::ranges::any_of(*directories, [](const admin::DescribedDirectory& directory) {
           return directory.fault == api::DirectoryFault::full && directory.usable_bytes > 0;
         });
}

// A controller that was removed stays registered.
bool is_in_quorum(const admin::QuorumDescription& quorum, NodeId node) {
  const auto is_node = [node](const admin::QuorumReplica& replica) { return replica.id == node; };
  return std::ranges::any_of(quorum.voters, is_node) || std::ranges::any_of(quorum.observers, is_node);
}

bool shows_restore(const admin::ConfigEntry& entry) {
  const std::string value = entry.value.value_or("");
  return entry.name == configs::restore_key ? !value.empty() : value.starts_with(api::restore_lock_prefix);
}

// Whether the broker has answered at its address, and has listed itself as not fenced.
bool claims_to_be_live(const Observation& seen, NodeId broker) {
  const auto own = seen.reports.find(broker);
  if (own == seen.reports.end() || !own->second || is_misdirected(seen, broker)) return false;
  return std::ranges::any_of(own->second->cluster.nodes,
                             [broker](const admin::Node& node) { return node.id == broker && !node.is_fenced; });
}

class Observer {
 public:
  struct Sources {
    admin::Client brokers;
    admin::Client controller;            // for the requests that a broker forwards
    std::vector<io::Address> bootstrap;  // whose views are compared
  };
  Observer(Sources sources, Duration timeout, Observation& seen)
      : client_(sources.brokers),
        forwarder_(sources.controller),
        bootstrap_(std::move(sources.bootstrap)),
        reactor_(client_.cluster->reactor()),
        timeout_(timeout),
        seen_(seen) {}

  io::Task<void> observe_partitions() {
    co_await observe_brokers();
    co_await recheck_failed();
    co_await observe_eligible();
    co_await observe_min_isr();
    co_await observe_restores();
    co_await observe_transactions();
    co_await observe_settings();
  }

  // After the partitions: without a controller, these requests block the connection that they use.
  io::Task<void> observe_controller() {
    admin::Result<admin::Reassignments> moves;
    TimedCalls calls(reactor_);
    calls.add(admin::describe_quorum(forwarder_), seen_.quorum = no_response());
    calls.add(admin::is_quorum_out_of_space(forwarder_), seen_.is_quorum_out_of_space = no_response());
    if (std::ranges::any_of(seen_.topics, [](const auto& topic) { return is_out_of_sync(topic.second); }))
      calls.add(admin::list_reassignments(forwarder_), moves);
    co_await calls.wait(timeout_);
    if (!moves) co_return;
    for (const auto& [partition, move] : *moves) seen_.adding[partition] = move.adding.size();
  }

  // The same, but ends early with another server if that answers for the controller much sooner.
  io::Task<ControllerSearch> observe_controller_or_search() {
    auto [promise, future] = reactor_.make_future<ControllerSearch>();
    io::TaskGroup running(reactor_.ready());
    running.spawn(search_later(promise));
    running.spawn(observe_controller_first(promise));
    ControllerSearch search = co_await std::move(future);
    co_return search;
  }

  io::Task<void> finish() {
    co_await observe_roles();
    if ((seen_.quorum || is_denied(seen_.quorum.error())) && needs_second_look(seen_)) co_await look_again();
  }

 private:
  io::Task<void> search_later(io::Promise<ControllerSearch>& result) {
    const Duration wait = short_wait(timeout_);
    co_await reactor_.sleep_until(reactor_.now() + wait);
    ControllerSearch search = co_await search_controller(client_, seen_, wait + wait);
    if (result.pending()) result.complete(std::move(search));
  }

  io::Task<void> observe_controller_first(io::Promise<ControllerSearch>& result) {
    co_await observe_controller();
    if (result.pending()) result.complete({});
  }

  io::Task<void> look_again() {
    const Instant due = reactor_.now() + second_look_delay;
    {
      // A broker that had only paused answers now.
      TimedCalls again(reactor_);
      for (auto& [broker, report] : seen_.reports)
        if (!report) again.add(describe_node_once(client_, broker), report);
      co_await again.wait(second_look_delay);
    }
    co_await reactor_.sleep_until(due);
    co_await recheck_fenced();
    admin::Result<admin::NodeReport> entry = no_response();
    admin::Result<admin::QuorumDescription> quorum = no_response();
    TimedCalls calls(reactor_);
    calls.add(admin::describe_node(forwarder_, no_node), entry);
    if (seen_.quorum) calls.add(admin::describe_quorum(forwarder_), quorum);
    co_await calls.wait(timeout_);
    if (!entry || (seen_.quorum && (!quorum || quorum->epoch != seen_.quorum->epoch))) co_return;
    seen_.second_look = {seen_.quorum ? leader_time_of(*seen_.quorum) : 0, std::move(*entry)};
    if (quorum) seen_.quorum = std::move(quorum);
  }

  // A broker that is stopping may have answered just before it applied its own fencing.
  io::Task<void> recheck_fenced() {
    Observation suspects;
    for (const admin::Node& node : seen_.cluster.nodes) {
      if (!node.is_fenced || !claims_to_be_live(seen_, node.id)) continue;
      suspects.cluster.nodes.push_back(node);
      seen_.reports.erase(node.id);
    }
    if (suspects.cluster.nodes.empty()) co_return;
    co_await observe_other_servers(client_, std::vector<io::Address>(), short_wait(timeout_), suspects);
    seen_.reports.merge(suspects.reports);
  }

  io::Task<void> observe_brokers() {
    ByLeader led = partitions_by_leader();
    io::TaskGroup running(reactor_.ready());
    running.spawn(observe_other_servers(client_, bootstrap_, short_wait(timeout_), seen_));
    for (const admin::Node& node : seen_.cluster.nodes) {
      if (node.is_fenced) continue;
      running.spawn(observe_broker(node.id, std::move(led[node.id])));
      led.erase(node.id);
    }
    for (const auto& [leader, partitions] : led) running.spawn(probe(leader, partitions));
    co_await running.drained();
  }

  io::Task<void> observe_broker(NodeId broker, std::vector<admin::Partition> led) {
    const bool may_be_there = co_await identify(broker);
    if (!may_be_there) {
      seen_.directories[broker] = no_response();
      seen_.silent_leaders.insert(broker);
      co_return;
    }
    io::TaskGroup running(reactor_.ready());
    running.spawn(observe_directories(broker));
    running.spawn(probe(broker, led));
    co_await running.drained();
  }

  // Returns false if the broker's address is silent, or leads to another node. A refused connection is tried again by
  // the next requests.
  io::Task<bool> identify(NodeId broker) {
    admin::Result<admin::NodeReport>& report = seen_.reports[broker] = no_response();
    {
      TimedCalls calls(reactor_);
      calls.add(describe_node_once(client_, broker), report);
      co_await calls.wait(timeout_);
    }
    if (!report) co_return report.error().from_broker() || report.error().cause.link != link::LinkError::timed_out;
    if (report->cluster.id != seen_.cluster.id) {
      // Or requests to any broker would go there.
      if (const auto channel = client_.cluster->open_channel(broker)) channel->close();
    } else if (report->id == no_node && seen_.options.depth != Depth::problems) {
      co_await identify_unnamed(broker);
    }
    co_return !is_misdirected(seen_, broker);
  }

  // A broker describes only its own settings. Kafka: ConfigHelper.describeConfigs.
  io::Task<void> identify_unnamed(NodeId broker) {
    const admin::ConfigResource resource{admin::ConfigKind::broker, std::to_string(broker)};
    const std::vector<std::string> keys{"node.id"};
    admin::Result<admin::ConfigEntries> settings = no_response();
    admin::Result<admin::NodeVersions> versions = no_response();
    TimedCalls calls(reactor_);
    calls.add(admin::describe_config(client_, resource, {keys}), settings);
    calls.add(admin::describe_versions(client_, broker), versions);
    co_await calls.wait(timeout_);
    if (!settings && settings.error().is(api::ErrorCode::invalid_request)) seen_.disowned.insert(broker);
    if (versions)
      seen_.metadata_versions[broker] =
          versions->supported_features[std::string(metadata::metadata_version_feature)].highest;
  }

  // A partition that fails may be between two leaders, or may just have been created or deleted.
  io::Task<void> recheck_failed() {
    for (const Duration pause : recheck_pauses) {
      const admin::Partitions failed = failed_partitions();
      if (failed.empty()) co_return;
      co_await reactor_.sleep_until(reactor_.now() + pause);
      admin::Result<admin::Metadata> metadata = no_response();
      TimedCalls calls(reactor_);
      calls.add(admin::fetch_metadata(client_, std::nullopt), metadata);
      co_await calls.wait(timeout_);
      if (!metadata) co_return;
      const ByLeader led = update(failed, *metadata);
      io::TaskGroup running(reactor_.ready());
      for (const auto& [leader, partitions] : led) running.spawn(probe(leader, partitions));
      co_await running.drained();
    }
  }

  // Metadata does not tell which replicas a partition without a leader waits for.
  io::Task<void> observe_eligible() {
    admin::TopicNames names;
    for (const auto& [name, topic] : seen_.topics)
      if (topic && std::ranges::any_of(topic->partitions, has_no_leader)) names.insert(name);
    if (names.empty()) co_return;
    admin::Result<admin::TopicDescriptions> described = no_response();
    TimedCalls calls(reactor_);
    calls.add(admin::describe_topics(client_, std::move(names)), described);
    co_await calls.wait(timeout_);
    if (!described) co_return;
    for (const auto& [name, topic] : *described) {
      const auto known = seen_.topics.find(name);
      if (!topic || known == seen_.topics.end() || !known->second) continue;
      for (auto& partition : known->second->partitions)
        for (const auto& same : with_index(topic->partitions, partition.index)) partition.eligible = same.eligible;
    }
  }

  io::Task<void> observe_min_isr() {
    const bool is_production = seen_.options.depth == Depth::production;
    const bool needs_all = is_production || std::ranges::any_of(seen_.directories, [](const auto& broker) {
                             return has_unwritable(broker.second);
                           });
    const std::vector<std::string> keys{"min.insync.replicas", "unclean.leader.election.enable"};
    std::set<admin::ConfigResource> topics;
    for (const auto& [name, topic] : seen_.topics)
      if (needs_all || is_out_of_sync(topic)) topics.insert({admin::ConfigKind::topic, name});
    admin::Results<admin::ConfigResource, admin::ConfigEntries> configs;
    TimedCalls calls(reactor_);
    if (!topics.empty()) calls.add(admin::describe_configs(client_, topics, {keys}), configs);
    co_await calls.wait(timeout_);
    for (const auto& [topic, entries] : configs) {
      if (!entries) continue;
      if (const auto value = number_of(*entries, keys.front())) seen_.min_isr[topic.name] = *value;
      if (is_production) seen_.topic_settings[topic.name] = *entries;
    }
  }

  // Not while a broker is silent or a partition offline, which would cost another wait.
  io::Task<void> observe_transactions() {
    if (has_silent_broker() || !failed_partitions().empty()) co_return;
    seen_.transactions =
        co_await find_open_transactions_at(client_, partitions_by_leader(), transaction_age_min, timeout_);
  }

  io::Task<void> observe_settings() {
    if (seen_.options.depth == Depth::problems) co_return;
    admin::ConfigQuery query{.with_synonyms = true};
    if (seen_.options.depth == Depth::advice)
      query.keys = {"min.insync.replicas", "offsets.topic.replication.factor",
                    "transaction.state.log.replication.factor"};
    admin::Results<NodeId, admin::ConfigEntries> described;
    TimedCalls calls(reactor_);
    for (const auto& [broker, directories] : seen_.directories)
      if (!is_unreachable(directories) && !seen_.silent_leaders.contains(broker))
        calls.add(admin::describe_config(client_, {admin::ConfigKind::broker, std::to_string(broker)}, query),
                  described[broker] = no_response());
    co_await calls.wait(timeout_);
    for (auto& [broker, entries] : described)
      if (entries) seen_.settings[broker] = std::move(*entries);
  }

  // Among the topics whose settings the caller may read. Not while a broker is silent, which would cost another wait.
  io::Task<void> observe_restores() {
    if (has_silent_broker()) co_return;
    const std::vector<std::string> keys{std::string(configs::restore_key), std::string(api::mirror_topic_key)};
    for (auto next = seen_.topics.begin(); next != seen_.topics.end();) {
      std::set<admin::ConfigResource> topics;
      for (; next != seen_.topics.end() && topics.size() < topics_per_probe; ++next)
        topics.insert({admin::ConfigKind::topic, next->first});
      admin::Results<admin::ConfigResource, admin::ConfigEntries> described;
      TimedCalls calls(reactor_);
      calls.add(admin::describe_configs(client_, topics, {keys}), described);
      co_await calls.wait(timeout_);
      seen_.are_restores_unknown = described.empty();
      if (described.empty()) break;
      for (const auto& [topic, entries] : described)
        if (entries && std::ranges::any_of(*entries, shows_restore)) seen_.restoring.insert(topic.name);
    }
  }

  // The quorum's description does not tell a broker from a controller that was never added.
  io::Task<void> observe_roles() {
    if (!seen_.quorum || tolerates_failure(seen_.quorum->voters.size())) co_return;
    io::TaskGroup running(reactor_.ready());
    for (const admin::QuorumReplica& observer : seen_.quorum->observers) {
      const auto broker = seen_.directories.find(observer.id);
      if (broker != seen_.directories.end() && !is_unreachable(broker->second) &&
          !seen_.silent_leaders.contains(observer.id))
        running.spawn(observe_role(observer.id));
    }
    co_await running.drained();
  }

  ByLeader partitions_by_leader() const {
    ByLeader led;
    for (const auto& [name, topic] : seen_.topics) {
      if (!topic) continue;
      for (const auto& partition : topic->partitions)
        if (partition.leader != no_node) led[partition.leader].push_back({name, partition.index});
    }
    return led;
  }

  bool has_silent_broker() const {
    const auto is_silent = [](const auto& broker) { return is_unreachable(broker.second); };
    return !seen_.silent_leaders.empty() || std::ranges::any_of(seen_.directories, is_silent);
  }

  io::Task<void> observe_role(NodeId broker) {
    const admin::ConfigResource resource{admin::ConfigKind::broker, std::to_string(broker)};
    const std::vector<std::string> keys{"process.roles", "controller.quorum.bootstrap.servers"};
    admin::Result<admin::ConfigEntries> entries = no_response();
    TimedCalls calls(reactor_);
    calls.add(admin::describe_config(client_, resource, {keys}), entries);
    co_await calls.wait(timeout_);
    if (!entries) {
      seen_.are_roles_unknown = true;
      co_return;
    }
    for (const admin::ConfigEntry& entry : *entries) {
      const std::string value = entry.value.value_or("");
      if (entry.name != keys.front()) {
        const auto addresses = static_cast<std::size_t>(std::ranges::count(value, ',')) + 1;
        seen_.listed_controllers = std::max(seen_.listed_controllers, addresses);
      } else if (value.contains("controller")) {
        seen_.observers_with_controller_role.insert(broker);
      }
    }
  }

  io::Task<void> describe_directories(NodeId broker, const admin::Partitions& logs) {
    admin::Result<admin::BrokerReport> answer = no_response();
    const WallTime asked = reactor_.wall_now();
    TimedCalls calls(reactor_);
    calls.add(admin::report_broker(client_, broker, logs, admin::LogFaults::include), answer);
    co_await calls.wait(timeout_);
    if (!answer) {
      seen_.directories[broker] = std::unexpected(answer.error());
      co_return;
    }
    if (const std::int64_t clock = answer->facts.clock_ms; clock >= 0)
      seen_.clocks[broker] = {clock - reactor_.wall_now().ms, clock - asked.ms};
    seen_.directories[broker] = std::move(answer->directories);
    seen_.facts[broker] = std::move(answer->facts);
  }

  io::Task<void> observe_directories(NodeId broker) {
    const admin::Partitions no_logs{{"__cluster_metadata", 1}};
    const admin::Partitions all_logs;
    co_await describe_directories(broker, no_logs);
    const admin::Result<Directories>& directories = seen_.directories.at(broker);
    for (int asked = 0; asked < full_rechecks_max && is_full_with_space(directories); ++asked) {
      co_await reactor_.sleep_until(reactor_.now() + full_recheck_pause);
      co_await describe_directories(broker, no_logs);
    }
    const bool needs_sizes = directories && std::ranges::any_of(*directories, is_almost_full);
    if (needs_sizes || (has_unwritable(directories) && directories->size() > 1))
      co_await describe_directories(broker, all_logs);
    if (reports_faults(directories)) co_await observe_stores(broker);
  }

  io::Task<void> observe_stores(NodeId broker) {
    TimedCalls calls(reactor_);
    calls.add(admin::list_refused_stores(client_, broker), seen_.refused_stores[broker] = no_response());
    co_await calls.wait(timeout_);
  }

  io::Task<void> probe(NodeId leader, std::span<const admin::Partition> partitions) {
    while (!partitions.empty() && !seen_.silent_leaders.contains(leader)) {
      const auto batch = partitions.first(std::min(partitions.size(), partitions_per_probe));
      partitions = partitions.subspan(batch.size());
      admin::Result<admin::PartitionErrors> errors = no_response();
      TimedCalls calls(reactor_);
      calls.add(admin::probe_leader(client_, leader, batch), errors);
      co_await calls.wait(timeout_);
      if (errors) seen_.refused.merge(*errors);
      if (!errors) seen_.silent_leaders.insert(leader);
    }
  }

  admin::Partitions failed_partitions() const {
    admin::Partitions failed;
    for (const auto& [partition, error] : seen_.refused)
      if (error != api::ErrorCode::topic_authorization_failed) failed.insert(partition);
    for (const auto& [name, topic] : seen_.topics) {
      if (!topic) continue;
      for (const auto& partition : topic->partitions)
        if (partition.leader == no_node || seen_.silent_leaders.contains(partition.leader))
          failed.insert({name, partition.index});
    }
    return failed;
  }

  // Takes the new state of the `failed` partitions only: others may have begun an election since they worked.
  ByLeader update(const admin::Partitions& failed, const admin::Metadata& metadata) {
    ByLeader led;
    for (const admin::Partition& partition : failed) {
      seen_.refused.erase(partition);
      const auto was = seen_.topics.find(partition.topic);
      if (was == seen_.topics.end() || !was->second) continue;
      const auto is = metadata.topics.find(partition.topic);
      if (is == metadata.topics.end() || (is->second && is->second->id != was->second->id)) {
        seen_.topics.erase(was);
      } else if (!is->second) {
        was->second = is->second;
      } else {
        const auto before = with_index(was->second->partitions, partition.index);
        const auto after = with_index(is->second->partitions, partition.index);
        if (before.empty()) continue;
        if (!after.empty()) before.front() = after.front();
        if (before.front().leader != no_node) led[before.front().leader].push_back(partition);
      }
    }
    return led;
  }

  admin::Client client_;
  admin::Client forwarder_;
  std::vector<io::Address> bootstrap_;
  io::Reactor& reactor_;
  Duration timeout_;
  Observation& seen_;
};

}  // namespace

io::Task<admin::Result<Health>> check_health(admin::Client client, Duration timeout, Options options) {
  Observation seen{.options = options};
  const admin::Status listed = co_await list_cluster(client, seen);
  if (!listed) co_return std::unexpected(listed.error());
  client.listener = nullptr;  // a failure is a finding, not a warning
  // A single server has just been asked.
  const std::vector<io::Address>& servers = client.cluster->options().bootstrap;
  const bool compares_servers = servers.size() > 1 && options.depth != Depth::problems;
  const std::vector<io::Address> bootstrap = compares_servers ? servers : std::vector<io::Address>();
  Observer observer({client, client, bootstrap}, timeout, seen);
  co_await observer.observe_partitions();
  const ControllerSearch search = co_await observer.observe_controller_or_search();
  if (search.working) {
    const OneServer brokers(client, *search.working), controller(client, *search.working);
    Observation current{.options = std::move(options), .without_controller = search.without_controller};
    admin::Status relisted = no_response();
    {
      TimedCalls calls(client.cluster->reactor());
      calls.add(list_cluster(brokers.client(), current), relisted);
      co_await calls.wait(timeout);
    }
    if (relisted) {
      Observer second({brokers.client(), controller.client(), bootstrap}, timeout, current);
      co_await second.observe_partitions();
      co_await second.observe_controller();
      co_await second.finish();
      co_return evaluate(current);
    }
  }
  co_await observer.finish();
  co_return evaluate(seen);
}

io::Task<ControllerObservation> observe_controllers(admin::Client client, const Health& health, Duration timeout) {
  client.listener = nullptr;
  ControllerObservation seen;
  admin::Result<admin::QuorumDescription> quorum = no_response();
  {
    TimedCalls calls(client.cluster->reactor());
    calls.add(admin::describe_cluster(client), seen.cluster = no_response());
    calls.add(admin::describe_quorum(client), quorum);
    co_await calls.wait(timeout);
  }
  if (seen.cluster) {
    TimedCalls calls(client.cluster->reactor());
    for (const admin::Node& node : seen.cluster->nodes) {
      if (health.brokers.contains(node.id) || (quorum && !is_in_quorum(*quorum, node.id))) continue;
      calls.add(admin::list_refused_stores(client, node.id), seen.refused_stores[node.id] = no_response());
      calls.add(admin::describe_node(client, node.id), seen.reports[node.id] = no_response());
    }
    co_await calls.wait(timeout);
  }
  co_return seen;
}

}  // namespace highwater::client::health
