#include "workloads/balance_watcher.h"

#include <fmt/core.h>

#include "client/balance/throttles.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

// Watches a cluster that balances itself. No move may change a replication factor, and a healed cluster comes to rest:
// every broker has replicas, and no move or throttle is left.
class BalanceWatcher : public io::sim::Program {
 public:
  BalanceWatcher(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(100, 600);
      const auto running = co_await client::admin::list_reassignments(client_.admin());
      if (!running) {
        client_.after(client::Certainty::unknown);
        continue;
      }
      for (const auto& [partition, move] : *running)
        if (move.adding.size() != move.removing.size())
          client_.check(fmt::format("a move changes the replication factor of {}", partition.text()));
    }
    std::string unrest;
    for (int attempt = 0; attempt < final_attempts_max; ++attempt) {
      co_await client_.between_attempts();
      unrest = co_await find_unrest();
      if (unrest.empty()) break;
    }
    if (!unrest.empty()) client_.check("in a healed world " + unrest, Checker::answered);
    client_.finished();
  }

  io::Task<std::string> find_unrest() {
    const Duration no_sample;
    const auto cluster = co_await balance::survey(client_.admin(), no_sample);
    const std::set<std::string> no_topics;
    const auto configs = co_await balance::read_throttles(client_.admin(), no_topics);
    if (!cluster || !configs) {
      client_.after(client::Certainty::unknown);
      co_return "the brokers do not describe their logs";
    }
    if (cluster->brokers.size() != client_.workload().hosts.size()) co_return "a broker is missing";
    for (const balance::Partition& partition : cluster->partitions)
      if (partition.mobility == balance::Mobility::moving) co_return partition.name.text() + " is still moving";
    if (configs->cluster.contains(balance::leader_rate_key) || !balance::marks_in(configs->cluster).empty())
      co_return "a throttle stays";
    const balance::Plan plan = balance::make_plan(*cluster).value();
    for (const balance::BrokerPlan& each : plan.brokers)
      if (each.before.replicas == 0) co_return fmt::format("broker {} stays empty", each.broker.id);
    if (!plan.moves.empty()) co_return plan.moves[0].partition.text() + " should move and does not";
    co_return "";
  }

  AdminClient client_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_balance_watcher(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<BalanceWatcher>(process, workload, random);
}

}  // namespace highwater::sim
