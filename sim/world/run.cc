#include "world/run.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <memory>
#include <set>

#include "checkers/leader_watch.h"
#include "checkers/replicas.h"
#include "checkers/stopped_node.h"
#include "checkers/synced_replicas.h"
#include "common/io/sim/fabric.h"
#include "common/io/sim/object_store.h"
#include "faults/fault_plan.h"
#include "faults/store_faults.h"
#include "workloads/balance_watcher.h"
#include "workloads/share_and_streams.h"
#include "workloads/tiering.h"
#include "workloads/workload.h"
#include "world/mortal_client.h"
#include "world/node_host.h"

namespace highwater::sim {

namespace {

constexpr Duration warm_up = Duration::from_seconds(3);
constexpr Duration calm_max = Duration::from_seconds(240);  // after healing, until everything must be answered
constexpr Duration fixed_calm = Duration::from_seconds(30);
constexpr Duration equal_within = Duration::from_seconds(60);  // all replicas, after everything else is settled
constexpr Duration joining_max = Duration::from_seconds(5);    // from an equal log into the in-sync set
constexpr Duration failover_max = Duration::from_seconds(20);  // sessions are half as long at most
constexpr Duration stop_max = Duration::from_seconds(60);
constexpr Duration stopped_for = stop_max * 2;  // a power cut comes first
constexpr Duration look_interval = Duration::from_ms(500);
constexpr Range small_budget_bytes{64 << 10, 512 << 10};

// One cluster: its nodes, its history, and its clients.
struct ClusterRun {
  ClusterRun(std::string name, const Scenario& scenario) : history(std::move(name), scenario) {}

  LogPart local_part() const { return bucket == nullptr ? LogPart::whole : LogPart::newest; }
  std::vector<ReplicaDisk> disks() const {
    std::vector<ReplicaDisk> found;
    found.reserve(nodes.size());
    for (const auto& node : nodes) found.push_back({node->name(), &node->machine().disk(), node->settings().log_dirs});
    return found;
  }

  History history;
  Workload workload;
  std::vector<std::unique_ptr<NodeHost>> nodes;  // the first one has the controller role
  bool spares_one = false;                       // min.insync.replicas are there without any one broker
  std::vector<io::sim::Machine*> clients;
  std::vector<std::unique_ptr<MortalClient>> mortals;
  std::unique_ptr<LeaderWatch> leaders;
  std::unique_ptr<io::sim::Bucket> bucket;  // both null unless the scenario is tiered
  std::unique_ptr<StoreFaults> store_faults;
};

// The log of a node, with the world's time in front.
class WorldLog : public LogSink {
 public:
  WorldLog(io::sim::World& world, std::string node, LogSink& below, Workload& workload)
      : world_(&world), node_(std::move(node)), below_(&below), workload_(&workload) {}
  LogLevel threshold() const override { return std::min(below_->threshold(), LogLevel::warn); }
  void write(const LogLine& line) override {
    // What was below a watermark was shown, and no election may take it back. A damaged node may be wrong about it.
    // Own text: the checkers observe the log, as an operator does.
    if (line.text.contains("below high watermark") && node_ != workload_->damaged_node)
      workload_->history->violation(Checker::replicas, fmt::format("{}: {}", node_, line.text));
    if (line.text.contains("is suspect") && workload_->scenario->checks(Checker::sound))
      workload_->history->violation(Checker::sound, fmt::format("{}: {}", node_, line.text));
    if (line.level >= LogLevel::warn && workload_->store_faults != nullptr)
      workload_->store_faults->check_alarm(node_, line.text);
    if (line.level < below_->threshold()) return;
    const std::string prefix =
        fmt::format("{:.6f} {} {}", static_cast<double>(world_->now().nanoseconds) / 1e9, node_, line.context);
    below_->write({line.level, line.logger, prefix, line.text});
  }

 private:
  io::sim::World* world_;
  std::string node_;
  LogSink* below_;
  Workload* workload_;
};

class Run {
 public:
  Run(const Scenario& scenario, std::uint64_t seed, RunOptions options);
  RunResult execute();

 private:
  void lengthen_links(io::sim::NetworkConditions& network);
  void add_cluster(std::uint64_t index);
  Budgets draw_budgets(std::uint64_t index);
  std::vector<NodePlace> draw_nodes(ClusterRun& cluster, configs::ConfigMap& changes, std::uint64_t index);
  void draw_quorum(std::vector<NodePlace>& places, configs::ConfigMap& changes, std::uint64_t index);
  void draw_replication(ClusterRun& cluster, configs::ConfigMap& changes, Random& draws, std::int64_t brokers);
  bool add_node(ClusterRun& cluster, const NodePlace& place, const configs::ConfigMap& changes, std::uint32_t cores);
  void add_store(ClusterRun& cluster, configs::ConfigMap& changes, std::uint64_t index);
  void add_clients(ClusterRun& cluster, std::uint64_t index);
  void add_administration(ClusterRun& cluster, std::uint64_t index);
  struct Kind {
    const char* name;
    const Range& count;
    std::unique_ptr<io::sim::Program> (*make)(io::sim::Process&, Workload&, Random);
  };
  void add_kind(ClusterRun& cluster, std::uint64_t index, const Kind& kind, Random& draws, std::uint64_t& stream);
  void add_groups(ClusterRun& cluster, std::uint64_t index);
  void draw_group_settings(ClusterRun& cluster, configs::ConfigMap& changes, std::uint64_t index);
  void draw_more_settings(configs::ConfigMap& changes, std::uint64_t index);
  void add_client(ClusterRun& cluster, std::uint64_t index, std::uint64_t number);
  bool everywhere(bool (*done)(const ClusterRun&)) const;
  void settle();
  void audit(std::uint64_t round);
  void audit_stores();
  void await_repairs();
  void compare_replicas();
  void lose_one_broker();
  void stop_all(std::size_t first, std::size_t last);
  void stop_cleanly();
  RunResult result();

  const Scenario* scenario_;
  RunOptions options_;
  // Destroyed after the world, whose programs point here.
  std::vector<std::unique_ptr<ClusterRun>> clusters_;
  std::vector<std::unique_ptr<WorldLog>> logs_;
  std::unique_ptr<FaultPlan> faults_;
  std::ofstream trace_;
  io::sim::World world_;
  Random draws_;
  std::string drawn_;
};

Run::Run(const Scenario& scenario, std::uint64_t seed, RunOptions options)
    : scenario_(&scenario),
      options_(std::move(options)),
      world_(seed),
      draws_(world_.stream(io::sim::Purpose::workload, 1'000'000)) {
  if (!options_.trace_path.empty()) {
    trace_.open(options_.trace_path);
    world_.set_trace_sink([this](const std::string& line) { trace_ << line << '\n'; });
  }
  io::sim::NetworkConditions& network = world_.fabric().conditions();
  network.delay_max = Duration::from_us(draws_.between(100, 3'000));
  network.pipe_capacity = std::size_t{4096} << draws_.below(7);
  lengthen_links(network);
  const std::int64_t nodes = scenario.nodes.draw(draws_);
  for (std::int64_t i = 0; i < nodes; ++i) add_cluster(static_cast<std::uint64_t>(i));
  FaultPlan::Targets targets;
  for (auto& cluster : clusters_) {
    cluster->leaders = std::make_unique<LeaderWatch>(world_, cluster->nodes, cluster->history);
    for (const auto& node : cluster->nodes) {
      if (scenario.checks(Checker::failover)) targets.watches.push_back(cluster->leaders.get());
      targets.nodes.push_back(node.get());
      targets.workloads.push_back(&cluster->workload);
    }
    for (const auto& mortal : cluster->mortals) targets.mortals.push_back(mortal.get());
    for (io::sim::Machine* client : cluster->clients) targets.clients.push_back(client);
  }
  faults_ = std::make_unique<FaultPlan>(world_, scenario, std::move(targets));
  faults_->keep_only(options_.only_strikes);
}

// In a third of the seeds with several brokers, the links are long enough for pipelined fetches.
void Run::lengthen_links(io::sim::NetworkConditions& network) {
  Random draws = world_.stream(io::sim::Purpose::workload, 50'000'000);
  Range range = scenario_->link_delay_us;
  if (range.high == 0 && scenario_->brokers.high > 0 && draws.below(3) == 0) range = {1'000, 3'000};
  if (range.high == 0) return;
  const Duration delay = Duration::from_us(range.draw(draws));
  for (Duration* bound : {&network.delay_min, &network.delay_max, &network.slow_max}) *bound = *bound + delay;
  drawn_ += fmt::format("link_delay {}us ", delay.us());
}

// Unless the scenario names them, they are small in a quarter of the seeds, and in all that have a crowd.
Budgets Run::draw_budgets(std::uint64_t index) {
  Random draws = world_.stream(io::sim::Purpose::workload, 51'000'000 + index);
  const Range otherwise = draws.below(4) == 0 || scenario_->crowds.high > 0 ? small_budget_bytes : Range{};
  const auto draw = [&](const Range& named) { return (named.high > 0 ? named : otherwise).draw(draws); };
  const Budgets budgets{draw(scenario_->request_bytes), draw(scenario_->response_bytes)};
  if (budgets.request_bytes > 0) drawn_ += fmt::format("request_bytes {} ", budgets.request_bytes);
  if (budgets.response_bytes > 0) drawn_ += fmt::format("response_bytes {} ", budgets.response_bytes);
  return budgets;
}

void Run::add_cluster(std::uint64_t index) {
  const std::string name = fmt::format("node{}", index + 1);
  clusters_.push_back(std::make_unique<ClusterRun>(name, *scenario_));
  ClusterRun& cluster = *clusters_.back();
  cluster.workload.history = &cluster.history;
  cluster.workload.scenario = scenario_;
  cluster.workload.budgets = draw_budgets(index);
  const auto cores = static_cast<std::uint32_t>(scenario_->cores.draw(draws_));
  configs::ConfigMap changes;
  changes["log.durability"] = scenario_->durability;
  changes["highwater.cores"] = fmt::format("{}", cores);
  changes["log.segment.bytes"] = "1048576";
  changes["log.index.interval.bytes"] = fmt::format("{}", draws_.between(0, 8192));
  changes["log.flush.offset.checkpoint.interval.ms"] = fmt::format("{}", draws_.between(500, 60'000));
  changes["replica.high.watermark.checkpoint.interval.ms"] = fmt::format("{}", draws_.between(500, 60'000));
  // Little memory, so that readers come to the files and indexes are read again.
  changes["highwater.tail.bytes"] = fmt::format("{}", draws_.between(8, 1024) << 10);
  changes["highwater.index.bytes"] = fmt::format("{}", draws_.between(4, 64) << 10);
  draw_more_settings(changes, index);
  if (scenario_->members.high > 0 || scenario_->copiers.high > 0) draw_group_settings(cluster, changes, index);
  // By default the first check comes after ten minutes, when the run is over.
  if (changes.contains("offsets.retention.check.interval.ms")) cluster.workload.groups.history.expect_deletions();
  if (scenario_->transactors.high > 0 || scenario_->copiers.high > 0) {
    changes["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "500";
    changes["transaction.state.log.num.partitions"] = "3";
  }
  const bool balances = changes.contains("highwater.auto.balance.interval.ms");
  if (balances) changes["highwater.auto.balance"] = "full";
  drawn_ += fmt::format("cores {} ", cores);
  const std::vector<NodePlace> places = draw_nodes(cluster, changes, index);
  Random group_draws = world_.stream(io::sim::Purpose::workload, 32'000'000 + index);
  if (scenario_->share_workers.high > 0) draw_share_settings(cluster.workload, changes, group_draws);
  if (scenario_->streams_members.high > 0) draw_streams_settings(cluster.workload, changes, group_draws);
  if (scenario_->tiered.high > 0) add_store(cluster, changes, index);
  for (const NodePlace& place : places) {
    if (!add_node(cluster, place, changes, cores)) return;
  }
  add_clients(cluster, index);
  add_administration(cluster, index);
  std::uint64_t watcher_stream = index * 1000 + 499;
  if (balances)
    add_kind(cluster, index, {"balance watcher", Range{1, 1}, make_balance_watcher}, draws_, watcher_stream);
}

// The first node has the controller role; a cluster of one node draws nothing here.
std::vector<NodePlace> Run::draw_nodes(ClusterRun& cluster, configs::ConfigMap& changes, std::uint64_t index) {
  const std::string first = fmt::format("node{}", index + 1);
  std::vector<NodePlace> places = {{.host = first, .id = static_cast<NodeId>(index + 1), .controller = first}};
  if (scenario_->brokers.high > 0) {
    Random draws = world_.stream(io::sim::Purpose::workload, 6'000'000 + index);
    const std::int64_t brokers = scenario_->brokers.draw(draws);
    if (brokers > 0 && scenario_->lone_controller.draw(draws) > 0) places[0].role = NodeRole::controller;
    for (std::int64_t i = 1; i <= brokers; ++i) {
      places.push_back({.host = fmt::format("{}-{}", first, i),
                        .id = static_cast<NodeId>(10 * (index + 1)) + static_cast<NodeId>(i),
                        .role = NodeRole::broker,
                        .controller = first});
    }
    draw_replication(cluster, changes, draws, brokers + (places[0].role == NodeRole::both ? 1 : 0));
    drawn_ += fmt::format("brokers {} controller {} replication {} in_sync {} ", brokers,
                          places[0].role == NodeRole::both ? "too" : "alone", cluster.workload.replication,
                          changes["min.insync.replicas"]);
  }
  if (scenario_->controllers.high > 1) draw_quorum(places, changes, index);
  for (const NodePlace& place : places) {
    if (place.role != NodeRole::controller) cluster.workload.hosts.push_back(place.host);
  }
  if (scenario_->electors.high > 0)
    for (const NodePlace& place : places)
      if (place.role != NodeRole::broker) cluster.workload.controllers[place.id] = place.host;
  cluster.workload.node = fmt::format("{}", places[places[0].role == NodeRole::controller ? 1 : 0].id);
  return places;
}

// The first nodes vote, all of them brokers too or none.
void Run::draw_quorum(std::vector<NodePlace>& places, configs::ConfigMap& changes, std::uint64_t index) {
  Random draws = world_.stream(io::sim::Purpose::workload, 8'000'000 + index);
  const auto count = std::min(static_cast<std::size_t>(scenario_->controllers.draw(draws)), places.size());
  std::string voters, addresses;
  for (std::size_t i = 0; i < count; ++i) {
    places[i].role = NodeRole::both;
    places[i].votes_first = i == 0;
    const std::string address = fmt::format("{}:{}", places[i].host, controller_port);
    voters += fmt::format("{}{}@{}", i == 0 ? "" : ",", places[i].id, address);
    addresses += (i == 0 ? "" : ",") + address;
  }
  const bool may_change = scenario_->electors.high > 0;
  changes["controller.quorum.voters"] = may_change ? "" : voters;
  changes["controller.quorum.bootstrap.servers"] = may_change ? addresses : "";
  drawn_ += fmt::format("controllers {} ", count);
}

// Short sessions and little patience, so that leaders and in-sync replicas change often within a run.
void Run::draw_replication(ClusterRun& cluster, configs::ConfigMap& changes, Random& draws, std::int64_t brokers) {
  const std::int64_t replication = std::min(scenario_->replication.draw(draws), brokers);
  cluster.workload.replication = static_cast<std::int16_t>(replication);
  changes["default.replication.factor"] = fmt::format("{}", replication);
  changes["offsets.topic.replication.factor"] = fmt::format("{}", replication);
  changes["transaction.state.log.replication.factor"] = fmt::format("{}", replication);
  const std::int64_t in_sync_min = draws.between(1, std::min<std::int64_t>(replication, 2));
  changes.try_emplace("min.insync.replicas", fmt::format("{}", in_sync_min));
  cluster.spares_one = std::stoll(changes["min.insync.replicas"]) < replication;
  const std::int64_t session_ms = draws.between(1'000, 9'000);
  // The scenario's own settings win.
  changes.try_emplace("broker.session.timeout.ms", fmt::format("{}", session_ms));
  changes.try_emplace("broker.heartbeat.interval.ms", fmt::format("{}", session_ms / draws.between(3, 6)));
  changes.try_emplace("replica.lag.time.max.ms", fmt::format("{}", draws.between(1'000, 10'000)));
  // A third of the clusters replace silent brokers early, unless the scenario is about the default.
  if (!scenario_->checks(Checker::same_leaders) && session_ms % 3 == 0)
    changes.try_emplace("highwater.node.silence.min.ms", "-1");
}

void Run::add_store(ClusterRun& cluster, configs::ConfigMap& changes, std::uint64_t index) {
  Random draws = world_.stream(io::sim::Purpose::workload, 33'000'000 + index);
  draw_tiering_settings(cluster.workload, changes, draws);
  cluster.bucket = std::make_unique<io::sim::Bucket>(world_, store_timeout);
  cluster.workload.bucket = cluster.bucket.get();
  cluster.store_faults = std::make_unique<StoreFaults>(world_, cluster.workload, draws);
  cluster.workload.store_faults = cluster.store_faults.get();
}

bool Run::add_node(ClusterRun& cluster, const NodePlace& place, const configs::ConfigMap& changes,
                   std::uint32_t cores) {
  configs::ConfigMap own = changes;
  if (scenario_->neighbours.high > 0) {
    own["broker.rack"] = place.host;
    own["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
  }
  auto settings = node_settings(place, own);
  if (!settings.has_value()) {
    cluster.history.violation(Checker::answered, settings.error().text);
    return false;
  }
  // As a memory limit lowers them. No key allows so little.
  const Budgets& budgets = cluster.workload.budgets;
  if (budgets.request_bytes > 0) settings->network.queued_max_request_bytes = budgets.request_bytes;
  if (budgets.response_bytes > 0) settings->network.queued_max_response_bytes = budgets.response_bytes;
  logs_.push_back(std::make_unique<WorldLog>(
      world_, place.host, options_.log == nullptr ? silent_log_sink() : *options_.log, cluster.workload));
  NodeSpec spec{.name = place.host,
                .id = place.id,
                .cores = cores,
                .settings = *settings,
                .votes_first = place.votes_first,
                .restart_cores = scenario_->restart_cores,
                .open_store = cluster.bucket == nullptr ? nullptr : cluster.store_faults->store_of(place.host)};
  cluster.nodes.push_back(std::make_unique<NodeHost>(world_, std::move(spec), *logs_.back()));
  if (scenario_->sync_max_us.high > 0) {
    io::sim::DiskConditions& disk = cluster.nodes.back()->machine().disk().conditions();
    disk.sync_max = Duration::from_us(scenario_->sync_max_us.draw(draws_));
    disk.sync_min = Duration{disk.sync_max.nanoseconds / 20};
  }
  if (cluster.store_faults != nullptr) cluster.store_faults->add_disk(cluster.disks().back());
  return true;
}

// From a stream of its own: a scenario that has none of it stays what it was.
void Run::draw_more_settings(configs::ConfigMap& changes, std::uint64_t index) {
  Random draws = world_.stream(io::sim::Purpose::workload, 2'000'000 + index);
  const std::int64_t log_dirs = scenario_->log_dirs.draw(draws);
  for (std::int64_t i = 2; i <= log_dirs; ++i) {
    changes["log.dirs"] = fmt::format("{},/data{}", i == 2 ? "/data" : changes["log.dirs"], i);
  }
  if (log_dirs > 1) drawn_ += fmt::format("log_dirs {} ", log_dirs);
  if (scenario_->metadata_dir.high > 0 && scenario_->metadata_dir.draw(draws) > 0)
    changes["metadata.log.dir"] = "/metadata";
  for (const auto& [key, range] : scenario_->settings) {
    changes[key] = fmt::format("{}", range.draw(draws));
    drawn_ += fmt::format("{} {} ", key, changes[key]);
  }
}

// Short sessions, so that many of them end within a run.
void Run::draw_group_settings(ClusterRun& cluster, configs::ConfigMap& changes, std::uint64_t index) {
  Random draws = world_.stream(io::sim::Purpose::workload, 4'000'000 + index);
  const std::int64_t session_ms = draws.between(1'500, 6'000);
  cluster.workload.groups.consumer_session = Duration::from_ms(session_ms);
  changes["group.min.session.timeout.ms"] = "1000";
  changes["group.initial.rebalance.delay.ms"] = fmt::format("{}", draws.below(2) * draws.below(2'000));
  changes["group.consumer.min.session.timeout.ms"] = "1000";
  changes["group.consumer.session.timeout.ms"] = fmt::format("{}", session_ms);
  changes["group.consumer.min.heartbeat.interval.ms"] = "100";
  changes["group.consumer.heartbeat.interval.ms"] = fmt::format("{}", session_ms / draws.between(3, 8));
  changes["offsets.topic.num.partitions"] = fmt::format("{}", draws.between(1, 5));
  using Protocol = GroupKind::Protocol;
  const Protocol classic = draws.below(2) == 0 ? Protocol::range : Protocol::cooperative;
  std::vector<GroupKind> kinds = {{"eager", {Protocol::range}},
                                  {"cooperative", {Protocol::cooperative}},
                                  {"assigned", {Protocol::consumer}},
                                  {"mixed", {classic, Protocol::consumer}}};
  const std::size_t count = draws.below(3) == 0 ? 1 : 2;
  while (kinds.size() > count) kinds.erase(kinds.begin() + static_cast<std::ptrdiff_t>(draws.below(kinds.size())));
  cluster.workload.groups.kinds = std::move(kinds);
}

void Run::add_clients(ClusterRun& cluster, std::uint64_t index) {
  const std::int64_t topics = scenario_->topics.draw(draws_);
  for (std::int64_t topic = 0; topic < topics; ++topic) {
    const std::int64_t partitions = scenario_->partitions.draw(draws_);
    for (std::int64_t i = 0; i < partitions; ++i) {
      cluster.workload.places.push_back({fmt::format("t{}", topic), static_cast<std::int32_t>(i)});
    }
  }
  const std::int64_t clients = scenario_->clients.draw(draws_);
  for (std::int64_t i = 0; i < clients; ++i) add_client(cluster, index, static_cast<std::uint64_t>(i));
  drawn_ += fmt::format("clients {} places {} ", clients, cluster.workload.places.size());
}

void Run::add_client(ClusterRun& cluster, std::uint64_t index, std::uint64_t number) {
  io::sim::Machine& machine = world_.add_machine({.name = fmt::format("client{}-{}", index + 1, number),
                                                  .wall_offset_ms = draws_.between(-3'000, 3'000),
                                                  .drift_ppm = static_cast<std::int32_t>(draws_.between(-200, 200))});
  cluster.clients.push_back(&machine);
  const Random random = world_.stream(io::sim::Purpose::workload, index * 1000 + number);
  Workload& workload = cluster.workload;
  machine.start({.name = "client"}, [&](io::sim::Process& process) -> std::unique_ptr<io::sim::Program> {
    // One of each kind, then writers and tail readers in turn.
    if (number == 1) return make_tail_reader(process, workload, random);
    if (number == 2) return make_seeker(process, workload, random);
    if (number == 3) return make_topic_changer(process, workload, random);
    if (number % 4 == 1) return make_tail_reader(process, workload, random);
    return make_writer(process, workload, random);
  });
}

void Run::add_administration(ClusterRun& cluster, std::uint64_t index) {
  const std::array<Kind, 4> kinds = {{{"administrator", scenario_->administrators, make_administrator},
                                      {"recreator", scenario_->recreators, make_recreator},
                                      {"limiter", scenario_->limiters, make_limiter},
                                      {"trimmer", scenario_->trimmers, make_trimmer}}};
  Random draws = world_.stream(io::sim::Purpose::workload, 3'000'000 + index);
  std::uint64_t stream = index * 1000 + 500;
  for (const Kind& kind : kinds) add_kind(cluster, index, kind, draws, stream);
  const std::int64_t mortals = scenario_->mortals.draw(draws);
  for (std::int64_t i = 0; i < mortals; ++i) {
    io::sim::Machine& machine = world_.add_machine({.name = fmt::format("mortal{}-{}", index + 1, i)});
    cluster.clients.push_back(&machine);
    const Random random = world_.stream(io::sim::Purpose::workload, stream++);
    cluster.mortals.push_back(std::make_unique<MortalClient>(machine, cluster.workload, random, make_writer));
  }
  add_kind(cluster, index, {"mover", scenario_->movers, make_mover}, draws, stream);
  add_kind(cluster, index, {"ager", scenario_->agers, make_ager}, draws, stream);
  add_kind(cluster, index, {"neighbour", scenario_->neighbours, make_neighbour}, draws, stream);
  add_kind(cluster, index, {"keeper", scenario_->keepers, make_keeper}, draws, stream);
  if (scenario_->table_keepers.high > 0)
    add_kind(cluster, index, {"table keeper", scenario_->table_keepers, make_table_keeper}, draws, stream);
  if (scenario_->electors.high > 0)
    add_kind(cluster, index, {"elector", scenario_->electors, make_elector}, draws, stream);
  if (scenario_->reassigners.high > 0)
    add_kind(cluster, index, {"reassigner", scenario_->reassigners, make_reassigner}, draws, stream);
  if (scenario_->switchers.high > 0)
    add_kind(cluster, index, {"switcher", scenario_->switchers, make_switcher}, draws, stream);
  if (scenario_->crowds.high > 0) add_kind(cluster, index, {"crowd", scenario_->crowds, make_crowd}, draws, stream);
  if (scenario_->members.high > 0) add_groups(cluster, index);
  if (scenario_->copiers.high > 0) {
    add_kind(cluster, index, {"copier", scenario_->copiers, make_copier}, draws, stream);
    add_kind(cluster, index, {"copy verifier", Range{1, 1}, make_copy_verifier}, draws, stream);
  }
  if (scenario_->share_workers.high > 0) {
    add_kind(cluster, index, {"share worker", scenario_->share_workers, make_share_worker}, draws, stream);
    add_kind(cluster, index, {"share observer", Range{1, 1}, make_share_observer}, draws, stream);
  }
  if (scenario_->streams_members.high > 0) {
    add_kind(cluster, index, {"streams member", scenario_->streams_members, make_streams_member}, draws, stream);
    add_kind(cluster, index, {"streams observer", Range{1, 1}, make_streams_observer}, draws, stream);
  }
  if (scenario_->transactors.high == 0) return;
  Random transacting = world_.stream(io::sim::Purpose::workload, 9'000'000 + index);
  std::uint64_t own_stream = index * 1000 + 800;
  add_kind(cluster, index, {"transactor", scenario_->transactors, make_transactor}, transacting, own_stream);
  constexpr Range one{1, 1};
  add_kind(cluster, index, {"committed reader", one, make_committed_reader}, transacting, own_stream);
}

void Run::add_groups(ClusterRun& cluster, std::uint64_t index) {
  Random draws = world_.stream(io::sim::Purpose::workload, 5'000'000 + index);
  std::uint64_t stream = index * 1000 + 700;
  add_kind(cluster, index, {"member", scenario_->members, make_member}, draws, stream);
  Groups& groups = cluster.workload.groups;
  if (groups.members == 0) return;
  groups.kinds.resize(std::min<std::size_t>(groups.kinds.size(), groups.members));
  constexpr Range one{1, 1};
  add_kind(cluster, index, {"observer", one, make_group_observer}, draws, stream);
}

void Run::add_kind(ClusterRun& cluster, std::uint64_t index, const Kind& kind, Random& draws, std::uint64_t& stream) {
  const std::int64_t count = kind.count.draw(draws);
  for (std::int64_t i = 0; i < count; ++i) {
    io::sim::Machine& machine = world_.add_machine({.name = fmt::format("{}{}-{}", kind.name, index + 1, i),
                                                    .wall_offset_ms = draws.between(-3'000, 3'000),
                                                    .drift_ppm = static_cast<std::int32_t>(draws.between(-200, 200))});
    cluster.clients.push_back(&machine);
    const Random random = world_.stream(io::sim::Purpose::workload, stream++);
    machine.start({.name = kind.name},
                  [&](io::sim::Process& process) { return kind.make(process, cluster.workload, random); });
  }
  if (count > 0) drawn_ += fmt::format("{}s {} ", kind.name, count);
}

bool Run::everywhere(bool (*done)(const ClusterRun&)) const {
  for (const auto& cluster : clusters_) {
    if (!done(*cluster)) return false;
  }
  return true;
}

// The calm at the end: what was asked for is answered, and then looked at.
void Run::settle() {
  faults_->heal();
  for (auto& cluster : clusters_) cluster->workload.writing = false;
  const Instant limit = world_.now() + calm_max;
  const auto idle = [](const ClusterRun& cluster) { return cluster.workload.writers_busy == 0; };
  if (options_.only_kill != RunOptions::by_scenario) world_.run_for(fixed_calm);
  while (!everywhere(idle) && world_.now() < limit) world_.run_for(look_interval);
  for (std::uint64_t i = 0; i < clusters_.size(); ++i) {
    ClusterRun& cluster = *clusters_[i];
    if (!idle(cluster)) {
      cluster.history.violation(Checker::answered,
                                fmt::format("{} writers still wait for {} answers", cluster.workload.writers_busy,
                                            cluster.history.unreported()));
    }
  }
  await_repairs();
  audit(0);
  if (scenario_->checks(Checker::remote)) audit_stores();
  if (scenario_->checks(Checker::replicas)) compare_replicas();
  if (scenario_->checks(Checker::survivors)) lose_one_broker();
  if (!scenario_->checks(Checker::files)) return;
  stop_cleanly();
  audit(1);
}

void Run::await_repairs() {
  const Instant limit = world_.now() + equal_within;
  for (auto& cluster : clusters_) {
    while (faults_->unrepaired(cluster->workload).has_value() && world_.now() < limit) world_.run_for(look_interval);
    if (const auto flaw = faults_->unrepaired(cluster->workload)) cluster->history.violation(Checker::replicas, *flaw);
  }
}

// Whatever hides behind later fetches of a broker shows when there are none: it does not come back until the others
// were looked at.
void Run::lose_one_broker() {
  world_.run_for(joining_max);
  std::vector<NodeHost*> lost;
  for (std::uint64_t i = 0; i < clusters_.size(); ++i) {
    ClusterRun& cluster = *clusters_[i];
    if (!cluster.spares_one) continue;
    Random draws = world_.stream(io::sim::Purpose::workload, 7'000'000 + i);
    lost.push_back(cluster.nodes[1 + draws.below(cluster.nodes.size() - 1)].get());
    lost.back()->kill(calm_max * 2);
  }
  if (lost.empty()) return;
  world_.run_for(failover_max);
  audit(2);
  for (NodeHost* node : lost) node->ensure_up();
  if (scenario_->checks(Checker::replicas)) compare_replicas();
}

void Run::audit(std::uint64_t round) {
  constexpr std::array rounds = {"", "-again", "-without-one"};
  for (std::uint64_t i = 0; i < clusters_.size(); ++i) {
    ClusterRun& cluster = *clusters_[i];
    cluster.workload.audited = false;
    const std::string name = fmt::format("auditor{}{}", i + 1, rounds.at(round));
    io::sim::Machine& machine = world_.add_machine({.name = name});
    const Random random = world_.stream(io::sim::Purpose::workload, 900'000 + 1'000 * round + i);
    machine.start({.name = "auditor"},
                  [&](io::sim::Process& process) { return make_auditor(process, cluster.workload, random); });
  }
  const Instant audit_limit = world_.now() + calm_max;
  const auto audited = [](const ClusterRun& cluster) { return cluster.workload.audited; };
  while (!everywhere(audited) && world_.now() < audit_limit) world_.run_for(look_interval);
  for (auto& cluster : clusters_) {
    if (!audited(*cluster)) cluster->history.violation(Checker::answered, "the auditor was not answered");
  }
}

void Run::audit_stores() {
  // Requests that timed out may still take effect.
  world_.run_for(store_timeout * 2);
  for (std::uint64_t i = 0; i < clusters_.size(); ++i) {
    ClusterRun& cluster = *clusters_[i];
    if (cluster.bucket == nullptr) continue;
    std::uint64_t stream = i * 1000 + 498;
    add_kind(cluster, i, {"store auditor", Range{1, 1}, make_store_auditor}, draws_, stream);
    const Instant limit = world_.now() + calm_max;
    const auto unrest = [&cluster]() -> std::optional<std::string> {
      if (cluster.workload.writers_busy > 0) return "the store's auditor was not answered";
      for (const Place& place : cluster.workload.places)
        if (auto kept = too_many_local_segments(cluster.disks(), place)) return kept;
      return std::nullopt;
    };
    while (unrest().has_value() && world_.now() < limit) world_.run_for(look_interval);
    if (const auto wrong = unrest()) cluster.history.violation(Checker::remote, *wrong);
  }
}

// Nobody writes any more: every follower has to come to the end of its leader's log, whatever it held before.
void Run::compare_replicas() {
  const Instant limit = world_.now() + equal_within;
  for (auto& cluster : clusters_) {
    const std::vector<ReplicaDisk> disks = cluster->disks();
    const auto expected = static_cast<std::size_t>(cluster->workload.replication);
    for (const Place& place : cluster->workload.places) {
      auto difference = replicas_differ(disks, place, expected, cluster->local_part());
      while (difference.has_value() && world_.now() < limit) {
        world_.run_for(look_interval);
        difference = replicas_differ(disks, place, expected, cluster->local_part());
      }
      if (difference.has_value()) cluster->history.violation(Checker::replicas, *difference);
    }
  }
}

// The nodes of each cluster from `first` on, and before `last`.
void Run::stop_all(std::size_t first, std::size_t last) {
  std::vector<std::pair<ClusterRun*, NodeHost*>> stopping;
  for (auto& cluster : clusters_) {
    for (std::size_t i = first; i < std::min(last, cluster->nodes.size()); ++i)
      stopping.emplace_back(cluster.get(), cluster->nodes[i].get());
  }
  for (const auto& [cluster, node] : stopping) node->stay_down(stopped_for);
  const Instant limit = world_.now() + stop_max;
  const auto runs = [](const auto& each) { return each.second->process() != nullptr; };
  while (std::ranges::any_of(stopping, runs) && world_.now() < limit) world_.run_for(look_interval);
  for (const auto& [cluster, node] : stopping) {
    if (node->process() != nullptr) cluster->history.violation(Checker::answered, node->name() + " does not stop");
  }
}

// A stop in a healed world, and a power cut at once: what the stop promised has to be on the disk. A node that still
// starts has not opened its logs, and promises nothing.
void Run::stop_cleanly() {
  std::set<const NodeHost*> promising;
  const bool is_quorum = scenario_->controllers.high > 1;
  for (const auto& cluster : clusters_)
    for (const auto& node : cluster->nodes)
      if (node->serving() && node->settings().is_broker && (!is_quorum || node == cluster->nodes.back()))
        promising.insert(node.get());
  // Where the last voters stop, nobody can say any more which replicas are in sync: the first to go is looked at.
  if (is_quorum) stop_all(clusters_[0]->nodes.size() - 1, SIZE_MAX);
  stop_all(1, SIZE_MAX);  // brokers ask their controller before they stop
  stop_all(0, 1);
  for (auto& cluster : clusters_) {
    for (const auto& node : cluster->nodes) {
      node->power_cut(look_interval);
      if (!promising.contains(node.get())) continue;
      for (std::string& wrong :
           wrongs_after_clean_stop(node->machine().disk(), node->settings().log_dirs, cluster->local_part()))
        cluster->history.violation(Checker::files, "after a clean stop and a power cut " + std::move(wrong));
    }
  }
}

RunResult Run::execute() {
  if (!everywhere(
          [](const ClusterRun& cluster) { return !cluster.nodes.empty() && cluster.history.violations().empty(); }))
    return result();
  const Instant end = Instant{} + Duration::from_us(scenario_->seconds.draw(draws_) * 1'000'000);
  if (options_.only_kill == RunOptions::by_scenario) {
    faults_->start(Instant{} + warm_up, end);
  } else if (options_.only_kill != RunOptions::nobody) {
    NodeHost& victim = *clusters_[static_cast<std::size_t>(options_.only_kill)]->nodes[0];
    world_.at(Instant{end.nanoseconds / 2}, [&victim] { victim.kill(Duration::from_seconds(1)); });
  }
  for (const Checker checker : {Checker::steady, Checker::same_leaders})
    if (scenario_->checks(checker))
      for (auto& cluster : clusters_) cluster->leaders->expect_no_change(checker, end);
  if (scenario_->checks(Checker::synced))
    for (auto& cluster : clusters_) expect_synced_replicas(world_, cluster->nodes, cluster->history, end);
  world_.run_until(end);
  settle();
  return result();
}

RunResult Run::result() {
  RunResult result;
  result.trace_hash = world_.trace_hash();
  result.simulated_ms = Duration{world_.now().nanoseconds}.ms();
  result.events = world_.event_count();
  result.faults = faults_->strikes().size();
  result.strikes = faults_->strikes();
  result.drawn = drawn_;
  for (auto& cluster : clusters_) {
    const Registers& registers = cluster->workload.registers;
    if (registers.reads() > 0)
      result.drawn += fmt::format("changes {} looks {} ", registers.acknowledged(), registers.reads());
    if (const ShareHistory& shared = cluster->workload.sharing.history; shared.dead_letters() > 0)
      result.drawn +=
          fmt::format("dead_letters {} repeated {} ", shared.dead_letters(), shared.repeated_dead_letters());
    if (cluster->bucket != nullptr) {
      const io::sim::Bucket::Counters& store = cluster->bucket->counters();
      result.drawn += fmt::format("objects {} removals {} gets {} store_faults {} ", store.objects_written,
                                  store.removals, store.gets, store.faults);
    }
    result.acknowledged += cluster->history.acknowledged() + cluster->workload.registers.acknowledged();
    for (const auto& node : cluster->nodes) {
      result.node_hashes.push_back(node->machine().trace_hash());
      result.node_starts += node->starts();
    }
    for (const std::string& each : cluster->history.violations()) result.violations.push_back(each);
  }
  return result;
}

}  // namespace

RunResult run_seed(const Scenario& scenario, std::uint64_t seed, RunOptions options) {
  return Run(scenario, seed, std::move(options)).execute();
}

}  // namespace highwater::sim
