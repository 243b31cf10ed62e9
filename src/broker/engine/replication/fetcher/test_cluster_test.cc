// The body of test_cluster.h.
#include "broker/engine/replication/fetcher/test_cluster.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "common/io/sim/fabric.h"
#include "common/io/sim/reactor.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"

namespace highwater::engine {

namespace {

configs::TopicSettings small_segments() {
  configs::TopicSettings settings;
  settings.segment_bytes = 20'000;
  settings.min_insync_replicas = 1;
  settings.retention_ms = -1;
  return settings;
}

std::string host_of(NodeId id) { return "node" + std::to_string(id); }

metadata::ImageHandle image_of_brokers() {
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  for (NodeId id = 1; id <= TestCluster::nodes; ++id) {
    messages::RegisterBrokerRecord record;
    record.broker_id = id;
    record.fenced = false;
    messages::RegisterBrokerRecord::BrokerEndpoint endpoint;
    endpoint.name = "PLAINTEXT";
    endpoint.host = host_of(id);
    endpoint.port = test_port;
    record.end_points.push_back(endpoint);
    REQUIRE(delta.apply({record, 3}));
  }
  return delta.finish({});
}

FetcherOptions options_of(FetcherOptions options, NodeId id) {
  options.node_id = id;
  options.answer_timeout = Duration::from_seconds(3);
  return options;
}

}  // namespace

TestBroker::TestBroker(TestCluster& in, NodeId id, BrokerEpoch epoch, io::sim::Process& process)
    : node({&process.reactor(0)}, "/data", in.settings, id),
      extension(in.extend != nullptr ? in.extend(node) : nullptr),
      fetcher({.cores = node.cores(),
               .self = 0,
               .host = node.host(),
               .image = in.image,
               .logger = Logger(silent_log_sink(), "test")},
              options_of(in.fetching, id)),
      listener(node),
      cluster_(in),
      id_(id),
      epoch_(epoch) {
  node.host().set_isr_change_sender(this);
  node.tasks.spawn(start());
}

io::Task<void> TestBroker::start() {
  co_await node.open_directories();
  fetcher.begin(epoch_);
  cluster_.world.after_event([this] { cluster_.activate(id_, epoch_); });
}

void TestBroker::submit(IsrChange question) {
  cluster_.world.at(cluster_.world.now() + cluster_.delay(),
                    [&cluster = cluster_, id = id_, epoch = epoch_, question = std::move(question)]() mutable {
                      cluster.decide(id, epoch, std::move(question));
                    });
}

// What was not acknowledged is given up: it may be in the log, once.
io::Task<void> TestBroker::produce(std::int32_t index) {
  while (cluster_.producing) {
    const Partition* const partition = node.host().find(test_partition(index));
    if (partition == nullptr || !partition->leads()) {
      co_await node.reactor().sleep_until(node.reactor().now() + Duration::from_ms(20));
      continue;
    }
    const std::string value = std::to_string(++cluster_.last_value);
    std::vector<AppendPart> parts;
    const auto padding = static_cast<std::size_t>(cluster_.random.between(0, 2'000));
    parts.push_back({test_partition(index), test_batch({value, std::string(padding, '.')})});
    AppendOptions options;
    options.deadline = node.reactor().now() + Duration::from_seconds(3);
    auto outcomes = co_await node.router().append(std::move(parts), options);
    if (outcomes.front().error == ErrorCode::none) cluster_.acknowledged[static_cast<std::size_t>(index)].insert(value);
    co_await node.reactor().sleep_until(node.reactor().now() +
                                        Duration::from_us(cluster_.random.between(0, cluster_.produce_pause_max.us())));
  }
}

TestCluster::TestCluster(std::uint64_t seed, std::int32_t partitions)
    : world(seed),
      image(image_of_brokers()),
      random(seed),
      settings(small_segments()),
      acknowledged(static_cast<std::size_t>(partitions)),
      led_(static_cast<std::size_t>(partitions)) {
  fetching.partition_bytes_max = 10'000;
  for (NodeId id = 1; id <= nodes; ++id)
    machines[static_cast<std::size_t>(id - 1)] = &world.add_machine({.name = host_of(id)});
}

TestBroker* TestCluster::find(NodeId id) {
  const auto& processes = machine(id).processes();
  return processes.empty() ? nullptr : static_cast<TestBroker*>(processes.front()->program());
}

void TestCluster::start(NodeId id) {
  if (find(id) != nullptr) return;
  if (!machine(id).powered()) machine(id).boot();
  fence(id);
  const BrokerEpoch epoch = ++last_epoch_;
  lives_[id] = epoch;
  machine(id).start({}, [&](io::sim::Process& process) -> std::unique_ptr<io::sim::Program> {
    return std::make_unique<TestBroker>(*this, id, epoch, process);
  });
}

void TestCluster::start_all() {
  for (NodeId id = 1; id <= nodes; ++id) start(id);
}

void TestCluster::kill(NodeId id) {
  if (find(id) == nullptr) return;
  machine(id).kill(*machine(id).processes().front());
  notice_death(id, lives_[id]);
}

void TestCluster::cut_power(NodeId id) {
  if (find(id) == nullptr) return;
  machine(id).power_cut();
  notice_death(id, lives_[id]);
}

void TestCluster::notice_death(NodeId id, BrokerEpoch epoch) {
  world.at(world.now() + Duration::from_ms(random.between(50, 400)), [this, id, epoch] {
    if (lives_[id] == epoch) fence(id);
  });
}

void TestCluster::fence(NodeId id) {
  brokers_[id].is_active = false;
  for (Led& led : led_) {
    const bool leads = led.leader == id;
    if (led.in_sync.size() > 1 && std::erase(led.in_sync, id) != 0) ++led.partition_epoch;
    if (leads) elect(led);
  }
  publish();
}

void TestCluster::activate(NodeId id, BrokerEpoch epoch) {
  if (lives_[id] != epoch) return;
  brokers_[id] = {epoch, true};
  for (Led& led : led_)
    if (led.leader == no_node) elect(led);
  publish();
}

// Only from the in-sync set.
void TestCluster::elect(Led& led) {
  led.leader = no_node;
  for (const NodeId id : led.in_sync)
    if (brokers_[id].is_active) led.leader = id;
  ++led.epoch;
  ++led.partition_epoch;
}

void TestCluster::elect_another(std::int32_t index) {
  Led& led = led_[static_cast<std::size_t>(index)];
  const NodeId before = led.leader;
  std::ranges::rotate(led.in_sync, led.in_sync.begin() + 1);
  elect(led);
  if (led.leader != before) publish();
}

void TestCluster::elect_uncleanly(std::int32_t index, NodeId id) {
  Led& led = led_[static_cast<std::size_t>(index)];
  led.in_sync = {id};
  elect(led);
  publish();
}

void TestCluster::publish() {
  for (NodeId id = 1; id <= nodes; ++id) tell(id);
}

// Each node hears of everything in order, at times of its own.
void TestCluster::tell(NodeId id) {
  TestBroker* const broker = find(id);
  if (broker == nullptr || brokers_[id].epoch != broker->epoch_) return;
  const Instant time = std::max(told_at_[id], world.now() + delay());
  told_at_[id] = time;
  world.at(
      time,
      [broker, brokers = brokers_, led = led_]() mutable {
        broker->node.reactor().post([broker, brokers = std::move(brokers), led = std::move(led)] {
          broker->node.host().set_brokers(brokers);
          for (std::size_t i = 0; i < led.size(); ++i) {
            Assignment assignment;
            assignment.partition = test_partition(static_cast<std::int32_t>(i));
            assignment.topic = "topic";
            assignment.directory = test_directory_id;
            assignment.leader = led[i].leader;
            assignment.leader_epoch = led[i].epoch;
            assignment.partition_epoch = led[i].partition_epoch;
            assignment.replicas = {1, 2, 3};
            assignment.in_sync = led[i].in_sync;
            broker->node.host().assign(std::move(assignment), broker->cluster_.settings);
          }
          if (std::exchange(broker->knows_partitions_, true)) return;
          broker->node.host().retire_strays();
          for (std::size_t i = 0; i < led.size(); ++i)
            broker->node.tasks.spawn(broker->produce(static_cast<std::int32_t>(i)));
        });
      },
      machine(id).processes().front()->life());
}

void TestCluster::decide(NodeId from, BrokerEpoch epoch, IsrChange question) {
  if (lives_[from] != epoch || find(from) == nullptr) return;
  Led& led = led_[static_cast<std::size_t>(question.partition.index)];
  replica::InSyncAnswer answer;
  answer.asked_epoch = question.wish.partition_epoch;
  const bool is_current =
      led.leader == from && led.epoch == question.leader_epoch && led.partition_epoch == question.wish.partition_epoch;
  if (is_current) {
    const bool live = std::ranges::all_of(question.wish.in_sync, [this](const replica::InSyncWish::Member& member) {
      const replica::BrokerState& broker = brokers_[member.node];
      return broker.is_active && (member.broker_epoch == -1 || member.broker_epoch == broker.epoch);
    });
    answer.kind = live ? replica::InSyncAnswer::Kind::accepted : replica::InSyncAnswer::Kind::refused;
    if (live) {
      led.in_sync.clear();
      for (const replica::InSyncWish::Member& member : question.wish.in_sync) led.in_sync.push_back(member.node);
      ++led.partition_epoch;
    }
    answer.partition_epoch = led.partition_epoch;
    answer.in_sync = led.in_sync;
  }
  TestBroker* const broker = find(from);
  world.at(
      world.now() + delay(),
      [broker, question = std::move(question), answer]() mutable {
        broker->node.reactor().post([broker, question = std::move(question), answer] {
          broker->node.host().on_in_sync_answer(question.partition, question.leader_epoch, answer);
        });
      },
      machine(from).processes().front()->life());
  publish();
}

namespace {

io::Task<void> read_log(LogStore& store, Offset from, std::vector<std::uint8_t>& bytes) {
  while (from < store.end()) {
    ReadLimits limits{.from = from, .upper = store.end(), .max_bytes = 1 << 20, .first = ReadLimits::FirstBatch::whole};
    auto read = co_await store.read(limits);
    REQUIRE(read.has_value());
    REQUIRE(read->next_offset > from);
    for (const Slice& slice : read->slices) bytes.insert(bytes.end(), slice.view().begin(), slice.view().end());
    from = read->next_offset;
  }
}

}  // namespace

bool TestCluster::is_settled() {
  for (std::size_t i = 0; i < led_.size(); ++i) {
    std::set<Offset> ends;
    for (NodeId id = 1; id <= nodes; ++id) {
      const TestBroker* const broker = find(id);
      const Partition* const partition =
          const_cast<TestBroker*>(broker)->node.host().find(test_partition(static_cast<std::int32_t>(i)));
      if (partition == nullptr || !partition->online()) return false;
      ends.insert(partition->store().end());
      ends.insert(partition->high_watermark());
    }
    if (ends.size() != 1 || led_[i].in_sync.size() != nodes) return false;
  }
  return true;
}

void TestCluster::finish() {
  world.fabric().heal_all();
  start_all();
  world.run_for(Duration::from_seconds(5));
  producing = false;
  for (int i = 0; i < 300 && !is_settled(); ++i) world.run_for(Duration::from_ms(200));
  REQUIRE(is_settled());
  for (std::int32_t index = 0; index < static_cast<std::int32_t>(led_.size()); ++index) {
    std::array<std::vector<std::uint8_t>, nodes> logs;
    Offset from = 0;
    for (NodeId id = 1; id <= nodes; ++id)
      from = std::max(from, find(id)->node.host().find(test_partition(index))->store().local_start());
    for (NodeId id = 1; id <= nodes; ++id) {
      TestNode& node = find(id)->node;
      Partition& partition = *node.host().find(test_partition(index));
      node.tasks.spawn(read_log(partition.store(), from, logs[static_cast<std::size_t>(id - 1)]));
    }
    world.run_for(Duration::from_seconds(2));
    REQUIRE(logs[0] == logs[1]);
    REQUIRE(logs[0] == logs[2]);
    if (settings.remote_storage) continue;
    ReadOutcome all;
    all.records.push_back(Slice::copy_of(logs[0]));
    std::map<std::string, int> times;
    for (const std::string& value : values_in(all)) ++times[value];
    const std::set<std::string>& wanted = acknowledged[static_cast<std::size_t>(index)];
    CHECK_FALSE(wanted.empty());
    for (const std::string& value : wanted) {
      CAPTURE(value);
      REQUIRE(times[value] == 1);
    }
  }
}

}  // namespace highwater::engine
