#include <set>

#include "broker/machines/group/test_streams.h"

namespace highwater::group::test {
namespace {

// Members of both versions, static and dynamic, in three processes and two zones.
class StreamsHistory {
 public:
  explicit StreamsHistory(std::uint64_t seed) : random_(seed) {
    settings_.streams.standby_replicas = static_cast<std::int32_t>(random_.below(2));
    settings_.streams.warmup.replicas = static_cast<std::int32_t>(random_.below(3));
    if (random_.below(2) == 0) settings_.streams.rack_tags = {"zone"};
    node_->machine.configure(settings_);
    create_counting_topics(*node_, 4);
  }

  void step(const std::string& new_id) {
    const std::uint64_t action = random_.below(24);
    if (clients_.size() < 2 || action < 2) return join(new_id);
    const auto client = clients_.begin() + random_.between(0, std::ssize(clients_) - 1);
    if (action == 2) {
      client->epoch = -1;
      client->beat(*node_);
      clients_.erase(client);
    } else if (action == 3) {
      node_ = node_->reloaded();
      node_->machine.configure(settings_);
    } else if (action < 6 && client->instance) {
      restart(*client, new_id);
    } else if (action < 12) {
      catch_up(*client);
    } else {
      client->beat(*node_);
    }
    check_exclusive(clients_);
  }

  // Without any time passing: no move may depend on a timeout.
  void check_end() {
    for (int round = 0; round < 25; ++round)
      for (StreamsClient& client : clients_) catch_up(client);
    check_exclusive(clients_);
    CHECK(streams_state(*node_) == "Stable");
    std::set<std::string> processes;
    std::size_t total = 0;
    for (const StreamsClient& client : clients_) {
      processes.insert(client.process);
      total += client.tasks.size();
      CHECK(client.count(TaskRole::active) >= 8 / clients_.size());
      CHECK(client.count(TaskRole::active) <= (8 + clients_.size() - 1) / clients_.size());
    }
    CHECK(total == (processes.size() > 1 && settings_.streams.standby_replicas == 1 ? 12 : 8));
    node_->written();
    for (StreamsClient& client : clients_) client.beat(*node_);
    CHECK(node_->written().empty());
  }

 private:
  void join(const std::string& id) {
    const std::uint64_t process = random_.below(3);
    StreamsClient client{id, std::to_string(process)};
    client.version = process == 0 ? 0 : 1;
    client.tags = {{"zone", std::to_string(process % 2)}};
    if (random_.below(2) == 0) client.instance = id;
    client.beat(*node_);
    clients_.push_back(client);
  }

  void restart(StreamsClient& client, const std::string& id) {
    const std::int32_t epoch = streams_epoch(*node_);
    client.epoch = -2;
    client.beat(*node_);
    client.id = id;
    client.epoch = 0;
    client.tasks.clear();
    client.beat(*node_);
    CHECK(streams_epoch(*node_) == epoch);
  }

  void catch_up(StreamsClient& client) {
    client.offsets.clear();
    for (const auto& [task, unused] : client.tasks)
      if (task.role != TaskRole::active) client.offsets[task.as(TaskRole::active)] = 100;
    client.end_offsets = client.offsets;
    client.beat(*node_);
  }

  Random random_;
  GroupSettings settings_ = without_delays();
  std::unique_ptr<Coordinator> node_ = std::make_unique<Coordinator>();
  std::vector<StreamsClient> clients_;
};

}  // namespace

TEST_CASE("streams tasks stay exclusive under joins, leaves, restarts and reloads, and end up balanced") {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    StreamsHistory history(seed);
    for (int step = 0; step < 100; ++step) history.step(std::to_string(step));
    history.check_end();
  }
}

}  // namespace highwater::group::test
