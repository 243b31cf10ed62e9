// The public API for health and balancing.
#include <fmt/format.h>
#include <highwater/maintenance.h>

#include <algorithm>

#include "client/admin/log_dirs.h"
#include "client/balance/execution.h"
#include "client/health/health.h"
#include "client/library/admin_body.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::kafka {
namespace {

static_assert(default_throttle == balance::default_throttle);
static_assert(std::to_underlying(ClusterHealth::Status::critical) ==
              std::to_underlying(client::health::Status::critical));

constexpr std::string_view setting_throttle = "Setting the throttle";

Result<void> check_throttle(std::int64_t throttle) {
  if (throttle > 0) return {};
  return error_of(Error::Kind::config, "The throttle must be at least 1 byte per second");
}

Result<void> check_disk_percent(std::int32_t percent) {
  if (percent >= 0 && percent <= 100) return {};
  return error_of(Error::Kind::config, "max_disk_percent must be from 0 to 100");
}

ReplicaMove public_move(const balance::Move& move) {
  return {.partition = {move.partition.topic, move.partition.index},
          .from = move.from,
          .to = move.to,
          .bytes = move.bytes,
          .bytes_to_copy = move.bytes_to_copy(),
          .bytes_per_second = move.traffic};
}

RebalancePlan::Load public_load(const balance::Load& load) {
  return {load.bytes, load.replicas, load.leaders, load.leader_traffic};
}

// With the fields that carrying it out needs.
balance::Plan internal_plan(const RebalancePlan& plan) {
  balance::Plan converted{.disk_percent_max = plan.max_disk_percent};
  for (const RebalancePlan::Node& node : plan.brokers)
    converted.brokers.push_back(
        {.broker = {
             .id = node.id, .is_up = node.is_up, .is_leaving = node.is_drained, .is_cordoned = node.is_cordoned}});
  for (const ReplicaMove& move : plan.moves)
    converted.moves.push_back({{move.partition.topic, move.partition.index},
                               move.from,
                               move.to,
                               std::clamp<std::int64_t>(move.bytes, 0, balance::disk_bytes_max),
                               move.bytes_per_second});
  for (const auto& [topic, index] : plan.elections) converted.elections.push_back({topic, index});
  return converted;
}

// Unknown partitions are left for the controller to refuse.
std::vector<balance::Move> copying_moves(const admin::Metadata& metadata, const ReplicaTargets& targets) {
  std::vector<balance::Move> moves;
  for (const auto& [name, topic] : metadata.topics) {
    if (!topic) continue;
    for (const admin::PartitionDescription& partition : topic->partitions) {
      const auto target = targets.find({name, partition.index});
      if (target == targets.end()) continue;
      // A replica that an earlier reassignment is still adding counts as new.
      balance::Move move{{name, partition.index}, partition.isr, target->second.value_or(balance::Replicas{})};
      std::erase_if(move.to, [](NodeId id) { return id < 0; });
      if (!move.added().empty()) moves.push_back(std::move(move));
    }
  }
  return moves;
}

Result<bool> throttle_copies(const AdminBody& body, const ReplicaTargets& targets,
                             std::optional<std::int64_t> throttle) {
  std::set<std::string> names;
  for (const auto& [partition, target] : targets)
    if (target) names.insert(partition.topic);
  if (names.empty()) return false;
  HW_ASSIGN(const auto metadata, body.run(setting_throttle, client::admin::fetch_metadata(body.handle(), names)));
  const std::vector<balance::Move> moves = copying_moves(metadata, targets);
  if (moves.empty()) return false;
  names.clear();
  for (const balance::Move& move : moves) names.insert(move.partition.topic);
  HW_ASSIGN(const auto configs, body.run(setting_throttle, balance::read_throttles(body.handle(), names)));
  const std::int64_t rate = throttle.value_or(balance::rate_in(configs.cluster).value_or(default_throttle));
  const auto edits = balance::throttle_edits(configs, moves, rate, balance::Owner::manual);
  HW_TRY(body.run(setting_throttle, balance::edit_configs(body.handle(), edits)));
  return true;
}

}  // namespace

Result<ClusterHealth> check_health(Admin& admin, Milliseconds limit) {
  const AdminBody& body = AdminBody::of(admin);
  HW_ASSIGN(const auto found,
            body.run("Checking the cluster", client::health::check_health(body.handle(), to_duration(limit))));
  ClusterHealth health{.status = static_cast<ClusterHealth::Status>(found.status),
                       .cluster_id = found.cluster_id,
                       .controller = found.controller,
                       .topics = found.topics,
                       .partitions = found.partitions,
                       .skipped = found.skipped};
  for (const auto& [id, one] : found.brokers)
    health.brokers.push_back(
        {to_program(one.node), std::string(one.state), one.leaders, one.replicas, one.disk_used_percent});
  for (const client::health::Problem& one : found.problems) {
    health.problems.push_back(
        {static_cast<ClusterHealth::Status>(one.severity), one.code, one.summary, one.count, one.examples, one.remedy});
    if (!one.commands.empty()) health.problems.back().remedy += fmt::format(" {}", fmt::join(one.commands, "; "));
    for (const auto& [cause, affected] : one.causes) {
      const client::health::CauseText text = client::health::text_of(cause);
      health.problems.back().causes.push_back({std::string(text.code), std::string(text.summary),
                                               std::string(text.remedy), affected.size(),
                                               client::health::examples_of(affected)});
    }
  }
  return health;
}

Result<RebalancePlan> plan_rebalance(Admin& admin, const RebalanceOptions& options) {
  HW_TRY(check_disk_percent(options.max_disk_percent));
  const AdminBody& body = AdminBody::of(admin);
  HW_ASSIGN(auto cluster,
            body.run("Measuring the brokers", balance::survey(body.handle(), to_duration(options.sample))));
  const auto made = balance::plan_with_drain(std::move(cluster), options.drain, options.max_disk_percent);
  if (!made)
    return std::unexpected(Error{.kind = Error::Kind::refused,
                                 .code = api::wire_code(api::ErrorCode::invalid_replica_assignment),
                                 .text = made.error().text});
  RebalancePlan plan{.notes = made->notes, .max_disk_percent = made->disk_percent_max};
  for (const auto& [broker, before, after] : made->brokers)
    plan.brokers.push_back({broker.id, broker.rack, broker.is_up, broker.is_leaving, broker.is_cordoned,
                            public_load(before), public_load(after)});
  for (const balance::Move& move : made->moves) plan.moves.push_back(public_move(move));
  for (const auto& [topic, index] : made->elections) plan.elections.insert({topic, index});
  return plan;
}

Results<std::int32_t> cordon_drained_brokers(Admin& admin, const RebalancePlan& plan) {
  const AdminBody& body = AdminBody::of(admin);
  const balance::Plan brokers = internal_plan({.brokers = plan.brokers});
  Results<std::int32_t> results;
  for (const auto& [id, status] : body.wait(balance::cordon_leaving_brokers(body.handle(), brokers)))
    results[id] = body.convert(fmt::format("Cordoning broker {}", id), status);
  return results;
}

Result<bool> is_cordoned(Admin& admin, std::int32_t broker) {
  const AdminBody& body = AdminBody::of(admin);
  // Without a partition, the broker would list all of its logs.
  const client::admin::Partitions any{{std::string(api::group_offsets_topic), 0}};
  HW_ASSIGN(const auto report, body.run(fmt::format("Describing the log directories of broker {}", broker),
                                        balance::report_disks(body.handle(), broker, any)));
  return report.is_cordoned && !report.disks.empty();
}

class RebalanceBody {
 public:
  RebalanceBody(AdminBody body, const balance::Plan& plan, std::int64_t throttle)
      : connection(std::move(body)), execution(connection.handle(), plan, throttle) {}

  AdminBody connection;
  balance::Execution execution;  // has nothing on the loop between steps
};

Rebalance::Rebalance(std::unique_ptr<RebalanceBody> body) : body_(std::move(body)) {}
Rebalance::Rebalance(Rebalance&&) noexcept = default;
Rebalance& Rebalance::operator=(Rebalance&&) noexcept = default;
Rebalance::~Rebalance() = default;

Result<Rebalance> Rebalance::open(Admin& admin, const RebalancePlan& plan, std::int64_t throttle) {
  HW_TRY(check_throttle(throttle));
  HW_TRY(check_disk_percent(plan.max_disk_percent));
  return Rebalance(std::make_unique<RebalanceBody>(AdminBody::of(admin), internal_plan(plan), throttle));
}

Result<bool> Rebalance::step() { return body_->connection.run("Balancing", body_->execution.step()); }

void Rebalance::stop_early() { body_->execution.stop_early(); }

RebalanceProgress Rebalance::progress() const {
  const balance::Progress& now = body_->execution.progress();
  return {now.moves, now.moves_done, now.bytes, now.bytes_done, now.awaited, now.unavailable};
}

std::vector<ReplicaMove> measure_reassignments(Admin& admin, const std::map<Partition, Reassignment>& running) {
  const AdminBody& body = AdminBody::of(admin);
  client::admin::Client once = body.handle();
  once.options.retries = 0;
  std::vector<balance::Move> moves;
  std::map<NodeId, client::admin::Partitions> by_source;
  for (const auto& [partition, one] : running) {
    moves.push_back(balance::move_of(from_program(partition), {one.replicas, one.adding, one.removing}));
    for (const NodeId id : moves.back().from) by_source[id].insert(from_program(partition));
  }
  for (const auto& [id, partitions] : by_source)
    if (const auto report = body.wait(balance::report_disks(once, id, partitions)))
      for (balance::Move& move : moves)
        if (balance::names(move.from, id)) move.bytes = std::max(move.bytes, report->size_of(move.partition));
  auto arrived = body.wait(balance::bytes_arrived(once, moves));
  std::vector<ReplicaMove> measured;
  for (const balance::Move& move : moves)
    measured.emplace_back(public_move(move)).bytes_copied = std::min(arrived[move.partition], move.bytes_to_copy());
  return measured;
}

Result<bool> throttle_reassignments(Admin& admin, const ReplicaTargets& targets) {
  return throttle_copies(AdminBody::of(admin), targets, std::nullopt);
}

Result<bool> throttle_reassignments(Admin& admin, const ReplicaTargets& targets, std::int64_t throttle) {
  HW_TRY(check_throttle(throttle));
  return throttle_copies(AdminBody::of(admin), targets, throttle);
}

Result<ThrottleRates> describe_throttle(Admin& admin) {
  const AdminBody& body = AdminBody::of(admin);
  HW_ASSIGN(const auto configs, body.run("Reading the throttle", balance::read_throttles(body.handle(), {})));
  HW_ASSIGN(const auto cluster, admin.describe_cluster());
  std::set<NodeId> brokers;
  for (const Broker& broker : cluster.brokers) brokers.insert(broker.id);
  return ThrottleRates{balance::rate_in(configs.cluster), balance::has_fixed_rate(configs),
                       body.wait(balance::read_broker_rates(body.handle(), std::move(brokers)))};
}

Result<bool> remove_throttles(Admin& admin) {
  constexpr std::string_view what = "Removing the throttle";
  const AdminBody& body = AdminBody::of(admin);
  HW_ASSIGN(const auto running, admin.list_reassignments());
  if (!running.empty()) return false;
  HW_ASSIGN(const auto configs, body.run(what, balance::read_throttles(body.handle(), {})));
  HW_TRY(body.run(what, balance::edit_configs(body.handle(), balance::release_edits(configs))));
  return true;
}

Result<std::vector<LogSize>> measure_logs(Admin& admin, std::int32_t broker, const Partitions& partitions) {
  const AdminBody& body = AdminBody::of(admin);
  HW_ASSIGN(const auto directories,
            body.run(fmt::format("Measuring the logs of broker {}", broker),
                     client::admin::describe_log_dirs(body.handle(), broker, from_program(partitions))));
  std::vector<LogSize> sizes;
  for (const client::admin::DescribedDirectory& directory : directories)
    for (const client::admin::DescribedLog& log : directory.logs)
      sizes.push_back({{log.topic, log.partition}, log.size_bytes, log.is_tiered, log.remote_bytes});
  return sizes;
}

}  // namespace highwater::kafka
