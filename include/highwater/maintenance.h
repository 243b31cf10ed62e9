// The health of a cluster, and moving replicas so that its brokers are evenly loaded. All of it uses admin requests
// only, so it works with Apache Kafka too, and covers the topics that the client may describe.
//
//   auto plan = kafka::plan_rebalance(admin, {.drain = {3}});
//   auto rebalance = kafka::Rebalance::open(admin, *plan);
//   kafka::Result<bool> is_complete;
//   while ((is_complete = rebalance->step()) && !*is_complete) std::this_thread::sleep_for(kafka::Milliseconds(500));
#pragma once

#include <highwater/admin.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace highwater::kafka {

struct ClusterHealth {
  enum class Status : std::uint8_t { healthy, degraded, critical };
  struct Cause {
    std::string code = {};  // stable, as disk_full
    std::string summary = {};
    std::string remedy = {};
    std::size_t count = 0;
    std::vector<std::string> examples = {};  // at most 10 of the affected partitions, each with its broker
  };
  struct Problem {
    Status severity = Status::degraded;
    std::string code = {};  // stable, as offline_partitions
    std::string summary = {};
    std::size_t count = 0;
    std::vector<std::string> examples = {};  // at most 10 of the affected brokers, partitions or directories
    std::string remedy = {};                 // empty if each cause has its own
    std::vector<Cause> causes = {};          // of partitions that cannot be written or read
  };
  struct Node {
    Broker broker = {};      // only the id if it is known from replica lists alone
    std::string state = {};  // up, down or unreachable
    std::size_t leaders = 0;
    std::size_t replicas = 0;
    std::optional<std::int64_t> disk_used_percent = {};  // of its fullest directory
  };

  Status status = Status::healthy;
  std::string cluster_id = {};
  std::int32_t controller = -1;
  std::size_t topics = 0;
  std::size_t partitions = 0;
  std::vector<Node> brokers = {};      // by id
  std::vector<Problem> problems = {};  // critical ones first
  std::set<std::string> skipped = {};  // checks that the client may not run, or that the cluster lacks
};

// Fails only if no broker returns the metadata. Waits at most `limit` for all brokers, and again for the controller.
Result<ClusterHealth> check_health(Admin& admin, Milliseconds limit = Milliseconds(5000));

inline constexpr std::int64_t default_throttle = 50 << 20;  // bytes per second and broker

struct RebalanceOptions {
  std::set<std::int32_t> drain = {};   // brokers to empty
  Milliseconds sample{1000};           // how long traffic is measured; 0: not at all
  std::int32_t max_disk_percent = 90;  // no disk is filled beyond it
};

struct ReplicaMove {
  Partition partition = {};
  std::vector<std::int32_t> from = {};
  std::vector<std::int32_t> to = {};
  std::int64_t bytes = 0;          // of one replica
  std::int64_t bytes_to_copy = 0;  // to all new replicas
  std::int64_t bytes_copied = 0;   // only from measure_reassignments()
  double bytes_per_second = 0;     // written to the partition; only in a plan
};

struct RebalancePlan {
  struct Load {
    std::int64_t bytes = 0;
    std::int64_t replicas = 0;
    std::int64_t leaders = 0;
    double leader_bytes_per_second = 0;
  };
  struct Node {
    std::int32_t id = -1;
    std::string rack = {};
    bool is_up = true;
    bool is_drained = false;
    bool is_cordoned = false;  // accepts no new replicas
    Load before = {};
    Load after = {};
  };

  std::vector<Node> brokers = {};       // by id
  std::vector<ReplicaMove> moves = {};  // in the order in which they start
  Partitions elections = {};            // partitions that stay, and whose preferred leader can take over
  std::vector<std::string> notes = {};  // why the result may be uneven
  std::int32_t max_disk_percent = 90;
};

// Changes nothing. A drain that is impossible fails with INVALID_REPLICA_ASSIGNMENT.
Result<RebalancePlan> plan_rebalance(Admin& admin, const RebalanceOptions& options = {});
// Cordons the running brokers that the plan drains, so that neither new topics nor balancing fill them again.
Results<std::int32_t> cordon_drained_brokers(Admin& admin, const RebalancePlan& plan);
// Whether all log directories of a running broker are cordoned, so that no reassignment may name it.
Result<bool> is_cordoned(Admin& admin, std::int32_t broker);

struct RebalanceProgress {
  std::size_t moves = 0;
  std::size_t moves_done = 0;
  std::int64_t bytes = 0;
  std::int64_t bytes_done = 0;
  std::size_t awaited = 0;                     // reassignments of others, which must end first
  std::vector<std::int32_t> unavailable = {};  // destinations that the plan waits for
};

class RebalanceBody;

// Carries out a plan in batches: throttle, reassign, wait, remove the throttle, elect the preferred leaders. For one
// thread at a time. If it fails or is destroyed early, running moves go on and keep their throttle.
class Rebalance {
 public:
  // Changes nothing yet. It keeps the client's connections and options, and may outlive `admin`.
  static Result<Rebalance> open(Admin& admin, const RebalancePlan& plan, std::int64_t throttle = default_throttle);
  Rebalance(Rebalance&&) noexcept;
  Rebalance& operator=(Rebalance&&) noexcept;
  ~Rebalance();

  // Call it about twice a second. Returns whether the plan is complete.
  Result<bool> step();
  // The current batch becomes the last.
  void stop_early();
  RebalanceProgress progress() const;

 private:
  explicit Rebalance(std::unique_ptr<RebalanceBody> body);
  std::unique_ptr<RebalanceBody> body_;
};

// How far these reassignments have come. A broker that does not respond counts as having no bytes.
std::vector<ReplicaMove> measure_reassignments(Admin& admin, const std::map<Partition, Reassignment>& running);
// Call it before Admin::change_reassignments(). Returns whether any target needs a copy, and so got a throttle.
// The rate is shared by all throttled moves. Without `throttle`, the rate in force stays, or the default applies.
Result<bool> throttle_reassignments(Admin& admin, const ReplicaTargets& targets);
Result<bool> throttle_reassignments(Admin& admin, const ReplicaTargets& targets, std::int64_t throttle);

// In bytes per second and broker; the lower of the rates for leaders and followers.
struct ThrottleRates {
  std::optional<std::int64_t> rate = {};
  bool is_fixed = false;                                // an operator has set `rate`, so no reassignment changes it
  std::map<std::int32_t, std::int64_t> by_broker = {};  // these apply instead of `rate`
};
// Leaves out a broker that does not respond.
Result<ThrottleRates> describe_throttle(Admin& admin);
// Removes the throttles that Highwater has set, and no others. Returns false, and changes nothing,
// while a reassignment runs. Highwater's controller also removes them; Apache Kafka's does not.
Result<bool> remove_throttles(Admin& admin);

struct LogSize {
  Partition partition = {};
  std::int64_t local_bytes = 0;
  bool is_tiered = false;                         // Apache Kafka does not report it
  std::optional<std::int64_t> remote_bytes = {};  // of a tiered log, once the broker knows it
};
// The logs of a broker, or only those of `partitions`. A log that is moving between directories is listed twice.
Result<std::vector<LogSize>> measure_logs(Admin& admin, std::int32_t broker, const Partitions& partitions = {});

}  // namespace highwater::kafka
