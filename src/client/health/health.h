// The health of a cluster, for `highwater status` and the console. Uses only admin requests that write nothing, so it
// works with Apache Kafka, and covers only the topics that the caller may describe.
#pragma once

#include <span>

#include "client/health/causes.h"
#include "client/health/observation.h"
#include "common/foundation/json/json.h"

namespace highwater::client::health {

enum class Status : std::uint8_t { healthy, degraded, critical };
std::string_view status_name(Status status);

inline constexpr std::size_t examples_max = 10;

struct AffectedPartition {
  admin::Partition partition;
  NodeId broker = no_node;  // at which the cause lies
};

// The first few of them, as text.
std::vector<std::string> examples_of(std::span<const AffectedPartition> affected);

struct Problem {
  Status severity = Status::degraded;  // healthy for advice
  std::string code;                    // stable, for scripts
  std::string summary;
  std::size_t count = 0;
  std::vector<std::string> examples;                       // of the affected brokers, partitions or directories
  std::string remedy;                                      // empty if each cause has its own
  std::map<Cause, std::vector<AffectedPartition>> causes;  // every partition that cannot be written or read
  std::vector<std::string> commands = {};                  // that carry out the remedy, quoted for a shell
  std::vector<admin::Partition> partitions = {};           // all, if it is a problem of partitions
  std::string work = {};                                   // the connector, mirror or query, if it is about one
};

// "advice", "degraded" or "critical".
std::string_view severity_name(const Problem& problem);
// One word of a shell command, without control characters.
std::string shell_word(std::string_view text);

struct Production {
  std::optional<bool> survives_node_loss;  // nothing if unknown
  std::optional<bool> survives_rack_loss;
  bool has_racks = false;
  std::map<NodeId, admin::BrokerReport> hosts;
};

struct BrokerHealth {
  admin::Node node;                 // only the id if the broker is known from replica lists alone
  std::string_view state = "down";  // up, down or unreachable
  std::size_t leaders = 0;
  std::size_t replicas = 0;
  std::optional<std::int64_t> disk_used_percent;  // of its fullest directory
  std::string release;                            // as in docs/dev/formats/status.md; empty if unknown
};

struct Health {
  Status status = Status::healthy;
  std::string cluster_id;
  NodeId controller = no_node;
  std::size_t topics = 0;
  std::size_t partitions = 0;
  std::map<NodeId, BrokerHealth> brokers;
  std::map<NodeId, std::string> controller_releases;  // of those that are no brokers; see add_controllers()
  std::vector<Problem> problems;                      // critical ones first
  std::set<std::string> skipped;                      // checks that the caller may not run, or that the cluster lacks
  std::vector<Problem> advice;                        // does not affect the status
  std::optional<Production> production;
  std::vector<std::string> notes;  // what is worth knowing, but no problem; they affect no exit status
};

// Fails only if no broker returns the metadata. Waits at most `timeout` for each response, and asks brokers
// concurrently. A partition counts as offline only if it stays so for about two seconds, which an election does not.
// If the first broker cannot reach the controller and another can, the result is that other broker's view.
io::Task<admin::Result<Health>> check_health(admin::Client client, Duration timeout = Duration::from_seconds(5),
                                             Options options = {});
// No broker knows the TLS stores of a node that is only a controller. `client` was bootstrapped with the controllers.
io::Task<ControllerObservation> observe_controllers(admin::Client client, const Health& health,
                                                    Duration timeout = Duration::from_seconds(5));

Health evaluate(const Observation& seen);
void add_controllers(const ControllerObservation& seen, Health& health);
Json to_json(const Health& health);

}  // namespace highwater::client::health
