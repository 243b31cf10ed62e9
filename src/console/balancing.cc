#include "console/balancing.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <functional>

#include "common/io/linux/clock.h"
#include "console/parts.h"
#include "console/reassignment_routes.h"
#include "console/token_renewal.h"

namespace highwater::console {
namespace {

constexpr std::size_t reassignments_max = 10'000;
constexpr std::size_t listed_moves_max = 1000;
constexpr Range throttle_range{1024, INT64_MAX};
constexpr Duration step_interval = Duration::from_ms(500);
// Until every broker shows a throttle that was just set.
constexpr Duration throttle_delay = Duration::from_seconds(2);

Outcome<kafka::RebalancePlan> plan_for(Call& call) {
  Input& input = call.input;
  const Json& body = input.body();
  const std::vector<NodeId> drained = input.ids(body, "drain");
  kafka::RebalanceOptions options{.drain = {drained.begin(), drained.end()}};
  if (const auto seconds = input.optional_integer(body, "sample_seconds", {0, 10}))
    options.sample = kafka::Milliseconds(*seconds * 1000);
  if (const auto percent = input.optional_integer(body, "max_disk_percent", {0, 100}))
    options.max_disk_percent = static_cast<std::int32_t>(*percent);
  if (input.failed()) return input.error();
  kafka::Admin admin = call.admin();
  auto plan = kafka::plan_rebalance(admin, options);
  if (!plan && has_code(plan.error(), api::ErrorCode::invalid_replica_assignment))
    return refuse(409, plan.error().text);
  return checked(std::move(plan));
}

Json load_json(const kafka::RebalancePlan::Load& load) {
  return Json::object({{"bytes", load.bytes},
                       {"replicas", load.replicas},
                       {"leaders", load.leaders},
                       {"leader_bytes_per_second", std::llround(load.leader_bytes_per_second)}});
}

std::string_view state_of(const kafka::RebalancePlan::Node& broker) {
  if (broker.is_drained) return "draining";
  if (!broker.is_up) return "down";
  return broker.is_cordoned ? "cordoned" : "up";
}

Json move_json(const kafka::ReplicaMove& move) {
  return Json::object({{"topic", move.partition.topic},
                       {"partition", move.partition.index},
                       {"current", json_array(move.from)},
                       {"replicas", json_array(move.to)},
                       {"bytes_to_copy", move.bytes_to_copy}});
}

// In the format of `highwater balance --output json`.
Reply preview_plan(Call& call) {
  HW_ASSIGN(const auto plan, plan_for(call));
  Json brokers = Json::array(), partitions = Json::array();
  for (const auto& broker : plan.brokers)
    brokers.push(Json::object({{"id", broker.id},
                               {"rack", text_or_null(broker.rack)},
                               {"state", state_of(broker)},
                               {"before", load_json(broker.before)},
                               {"after", load_json(broker.after)}}));
  std::int64_t bytes = 0;
  for (const kafka::ReplicaMove& move : plan.moves) {
    bytes += move.bytes_to_copy;
    if (partitions.size() < listed_moves_max) partitions.push(move_json(move));
  }
  return Json::object({{"version", 1},
                       {"moves", plan.moves.size()},
                       {"elections", plan.elections.size()},
                       {"bytes_to_copy", bytes},
                       {"notes", json_array(plan.notes)},
                       {"brokers", brokers},
                       {"partitions", partitions}});
}

// The reassignments in progress, whoever started them.
Json copies_json(const Call& call, const std::map<kafka::Partition, kafka::Reassignment>& running) {
  const auto end = std::next(running.begin(), static_cast<std::ptrdiff_t>(std::min(running.size(), listed_moves_max)));
  kafka::Admin admin = call.admin();
  Json list = Json::array();
  for (const kafka::ReplicaMove& move : kafka::measure_reassignments(admin, {running.begin(), end}))
    list.push(move_json(move)).add("bytes_copied", move.bytes_copied);
  return list;
}

bool is_denied(const kafka::Error& error) {
  return has_code(error, api::ErrorCode::cluster_authorization_failed) ||
         has_code(error, api::ErrorCode::topic_authorization_failed);
}

kafka::ReplicaTargets read_targets(Input& input) {
  kafka::ReplicaTargets targets;
  for (const Json& entry : input.list(input.body(), "partitions")) {
    auto& target = targets[{input.text(entry, "topic"), static_cast<std::int32_t>(input.integer(entry, "partition"))}];
    if (!entry["replicas"].is_null()) target = input.ids(entry, "replicas");
  }
  return targets;
}

// For a caller who has chosen a rate.
void warn_of_other_rates(kafka::Admin& admin, Json& warnings) {
  const auto rates = kafka::describe_throttle(admin);
  if (!rates) return;
  if (rates->is_fixed) warnings.push("A throttle rate is configured for all brokers, and applies instead of yours.");
  for (const auto& [id, rate] : rates->by_broker)
    warnings.push(fmt::format("A throttle rate is configured for broker {}, and applies there instead of yours.", id));
}

}  // namespace

Balancing::Operator::Operator(const Call& call)
    : admin(call.admin()), caller(call.caller), renewal(keep_renewing(caller, call.runtime)) {}

Balancing::Balancing(Api& api, const kafka::Runtime& runtime) : task_(runtime.create_task([this] { return step(); })) {
  api.add_read("POST", "/balance/plan", preview_plan, {.members = "drain sample_seconds max_disk_percent"});
  api.add("POST", "/balance", std::bind_front(&Balancing::post_plan, this),
          {.members = "drain sample_seconds max_disk_percent throttle"});
  api.add("DELETE", "/balance", std::bind_front(&Balancing::stop_plan, this));
  api.add("GET", "/balance", std::bind_front(&Balancing::get_progress, this));
  // It takes a plan as it was returned.
  api.add("POST", "/reassignments", std::bind_front(&Balancing::post_reassignments, this),
          {.members = "version throttle partitions{topic partition replicas current}"});
  add_reassignment_routes(api);
}

kafka::Milliseconds Balancing::step() {
  const kafka::BlockingScope blocking;  // a request may hold the mutex while it waits for the cluster
  const std::lock_guard lock(work_mutex_);
  if (io::read_monotonic() >= next_step_) {
    if (rebalance_) {
      advance_plan(*rebalance_);
    } else if (throttle_user_) {
      remove_throttle(throttle_user_->admin);
    }
  }
  return rebalance_ || throttle_user_ ? kafka::Milliseconds(step_interval.ms()) : kafka::Task::until_woken;
}

Balancing::Status Balancing::status() {
  const std::lock_guard lock(status_mutex_);
  return status_;
}

void Balancing::advance_plan(kafka::Rebalance& rebalance) {
  if (status().state == "stopping") rebalance.stop_early();
  const auto is_complete = rebalance.step();
  const std::string login_failure = is_complete ? "" : renewal_failure(plan_user_->caller);
  const std::lock_guard lock(status_mutex_);
  status_.progress = rebalance.progress();
  if (is_complete && !*is_complete) return;
  if (is_complete) {
    status_.state = status_.progress.moves_done == status_.progress.moves ? "done" : "stopped";
  } else {
    status_.state = "failed";
    status_.error = login_failure.empty() ? is_complete.error().text : login_failure + ' ' + is_complete.error().text;
    throttle_user_ = std::move(plan_user_);
  }
  rebalance_.reset();
  plan_user_.reset();
}

void Balancing::remove_throttle(kafka::Admin& user) {
  if (io::read_monotonic() - throttled_at_ < throttle_delay) return;
  const auto removed = kafka::remove_throttles(user);
  // A broker's refusal is final; a connection may come back.
  if (removed ? *removed : removed.error().code != 0) throttle_user_.reset();
}

Reply Balancing::post_plan(Call& call) {
  const auto throttle = call.input.optional_integer(call.input.body(), "throttle", throttle_range);
  HW_ASSIGN(const auto plan, plan_for(call));
  std::string object = fmt::format("{} moves", plan.moves.size());
  for (const auto& broker : plan.brokers)
    if (broker.is_drained) object += fmt::format(", draining broker {}", broker.id);
  call.audit("BALANCE", std::move(object));
  kafka::Admin admin = call.admin();
  const std::lock_guard work(work_mutex_);
  HW_ASSIGN(const auto running, checked(admin.list_reassignments()));
  if (rebalance_ || !running.empty())
    return refuse(409, "Replicas are being moved. Wait until the reassignments have finished.");
  Json warnings = Json::array();
  if (throttle) warn_of_other_rates(admin, warnings);
  HW_ASSIGN(auto rebalance, checked(kafka::Rebalance::open(admin, plan, throttle.value_or(kafka::default_throttle))));
  std::string cordons;
  for (const auto& [id, cordoned] : kafka::cordon_drained_brokers(admin, plan)) {
    if (cordoned) {
      cordons += fmt::format("Broker {} is now cordoned, but the plan has failed. ", id);
    } else {
      warnings.push(
          fmt::format("Broker {} could not be cordoned and may get new replicas. {}", id, cordoned.error().text));
    }
  }
  // The first step is taken here, so that the caller learns of missing rights.
  if (auto stepped = rebalance.step(); !stepped) {
    stepped.error().text.insert(0, cordons);
    return refuse(stepped.error());
  }
  const std::lock_guard lock(status_mutex_);
  status_ = {"running", "", rebalance.progress()};
  rebalance_ = std::move(rebalance);
  plan_user_.emplace(call);
  next_step_ = io::read_monotonic() + step_interval;
  task_.wake();
  return Json::object({{"moves", plan.moves.size()}, {"warnings", warnings}});
}

Reply Balancing::stop_plan(Call& call) {
  const auto allowed = call.caller.user->may({api::AclOperation::alter, api::AclResource::cluster});
  if (!allowed) return refuse(503, allowed.error().text);
  if (!*allowed) return refuse(403, "Stopping a plan needs ALTER on the cluster.");
  const std::lock_guard lock(status_mutex_);
  if (status_.is_active()) status_.state = "stopping";
  return Json::object();
}

Reply Balancing::get_progress(Call& call) {
  const auto running = checked(call.admin().list_reassignments());
  if (!running) return std::unexpected(running.error());
  const Status now = status();
  return Json::object({{"state", now.state},
                       {"error", now.error},
                       {"moves", now.progress.moves},
                       {"moves_done", now.progress.moves_done},
                       {"bytes", now.progress.bytes},
                       {"bytes_done", now.progress.bytes_done},
                       {"reassignments", running->size()},
                       {"partitions", copies_json(call, *running)}});
}

// The format of kafka-reassign-partitions. A partition without replicas cancels its reassignment.
Reply Balancing::post_reassignments(Call& call) {
  Input& input = call.input;
  const kafka::ReplicaTargets targets = read_targets(input);
  const auto rate = input.optional_integer(input.body(), "throttle", throttle_range);
  if (targets.empty() || targets.size() > reassignments_max)
    input.reject(fmt::format("\"partitions\" needs 1 to {} entries.", reassignments_max));
  if (input.failed()) return input.error();
  for (const auto& [partition, target] : targets)
    if (call.objects.empty() || call.objects.back() != partition.topic)
      call.audit("REASSIGN PARTITIONS", partition.topic);
  std::set<NodeId> destinations;
  for (const auto& [partition, target] : targets)
    if (target) destinations.insert(target->begin(), target->end());
  HW_TRY(refuse_cordoned(call, destinations));
  kafka::Admin admin = call.admin();
  Json warnings = Json::array();
  if (rate) warn_of_other_rates(admin, warnings);
  const std::lock_guard work(work_mutex_);
  const auto is_throttled =
      rate ? kafka::throttle_reassignments(admin, targets, *rate) : kafka::throttle_reassignments(admin, targets);
  // The right to reassign does not include the right to configure.
  if (!is_throttled && (rate || !is_denied(is_throttled.error()))) return refuse(is_throttled.error());
  if (is_throttled.value_or(false)) {
    throttle_user_.emplace(call);
    throttled_at_ = io::read_monotonic();
    task_.wake();
  }
  HW_TRY(changed_in_parts(admin.change_reassignments(targets), "were reassigned"));
  if (!is_throttled) warnings.push("The move is not throttled, because you may not change configurations.");
  return Json::object({{"warnings", warnings}});
}

}  // namespace highwater::console
