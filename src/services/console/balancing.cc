#include "services/console/balancing.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <functional>

#include "io/linux/clock.h"

namespace highwater::console {
namespace {

constexpr std::size_t reassignments_max = 10'000;
constexpr std::size_t listed_moves_max = 1000;
constexpr Range throttle_range{1024, INT64_MAX};
// Until every broker shows a throttle that was just set.
constexpr Duration throttle_delay = Duration::from_seconds(2);

Outcome<balance::Plan> plan_for(Call& call) {
  Input& input = call.input;
  const Json& body = input.body();
  const std::vector<NodeId> drained = input.ids(body, "drain");
  const std::int64_t seconds = input.optional_integer(body, "sample_seconds", {0, 10}).value_or(1);
  const auto percent =
      input.optional_integer(body, "max_disk_percent", {0, 100}).value_or(balance::default_disk_percent_max);
  if (input.failed()) return input.error();
  auto cluster = call.run("Measuring the brokers", balance::survey(call.client(), Duration::from_seconds(seconds)));
  if (!cluster) return std::unexpected(cluster.error());
  auto plan = balance::plan_with_drain(std::move(*cluster), {drained.begin(), drained.end()},
                                       static_cast<std::int32_t>(percent));
  if (!plan) return refuse(409, plan.error().text);
  return std::move(*plan);
}

Reply preview_plan(Call& call) {
  const auto plan = plan_for(call);
  if (!plan) return std::unexpected(plan.error());
  return balance::to_json(*plan, listed_moves_max);
}

// A broker that does not respond is left out.
balance::DiskReports source_reports(const Call& call, const std::map<NodeId, admin::Partitions>& by_source) {
  balance::DiskReports reports;
  for (const auto& [id, partitions] : by_source)
    if (auto report = call.wait(balance::report_disks(call.client_without_retries(), id, partitions)))
      reports[id] = std::move(*report);
  return reports;
}

// The reassignments in progress, whoever started them.
Json copies_json(const Call& call, const admin::Reassignments& running) {
  std::vector<balance::Move> moves;
  std::map<NodeId, admin::Partitions> by_source;
  for (const auto& [partition, reassignment] : running) {
    if (moves.size() == listed_moves_max) break;
    for (const NodeId id : moves.emplace_back(balance::move_of(partition, reassignment)).from)
      by_source[id].insert(partition);
  }
  const balance::DiskReports sources = source_reports(call, by_source);
  auto arrived = call.wait(balance::bytes_arrived(call.client(), moves));
  Json list = Json::array();
  for (balance::Move& move : moves) {
    for (const NodeId id : move.from)
      if (sources.contains(id)) move.bytes = std::max(move.bytes, sources.at(id).size_of(move.partition));
    list.push(Json::object({{"topic", move.partition.topic},
                            {"partition", move.partition.index},
                            {"current", json_array(move.from)},
                            {"replicas", json_array(move.to)},
                            {"bytes_to_copy", move.bytes_to_copy()},
                            {"bytes_copied", std::min(arrived[move.partition], move.bytes_to_copy())}}));
  }
  return list;
}

// Returns whether anything needed a throttle. Unknown partitions are left for the controller to refuse.
admin::Result<bool> set_throttle(const Call& call, const admin::ReplicaTargets& targets, std::int64_t rate) {
  admin::TopicNames names;
  for (const auto& [partition, target] : targets)
    if (target) names.insert(partition.topic);
  if (names.empty()) return false;
  const auto metadata = call.wait(admin::fetch_metadata(call.client(), names));
  if (!metadata) return std::unexpected(metadata.error());
  std::vector<balance::Move> moves;
  names.clear();
  for (const auto& [name, topic] : metadata->topics) {
    if (!topic) continue;
    for (const auto& partition : topic->partitions) {
      const auto target = targets.find({name, partition.index});
      if (target == targets.end() || !target->second) continue;
      // A replica that an earlier reassignment is still adding counts as new.
      balance::Move move{{name, partition.index}, partition.isr, *target->second};
      std::erase_if(move.to, [](NodeId id) { return id < 0; });
      if (move.added().empty()) continue;
      moves.push_back(std::move(move));
      names.insert(name);
    }
  }
  if (moves.empty()) return false;
  const auto configs = call.wait(balance::read_throttles(call.client(), names));
  if (!configs) return std::unexpected(configs.error());
  const auto edits = balance::throttle_edits(*configs, moves, rate, balance::Owner::manual);
  if (const auto set = call.wait(balance::edit_configs(call.client(), edits)); !set)
    return std::unexpected(set.error());
  return true;
}

bool is_denied(const admin::Error& error) {
  return error.is(api::ErrorCode::cluster_authorization_failed) || error.is(api::ErrorCode::topic_authorization_failed);
}

admin::Client impatient_client(const AdminPtr& user) {
  admin::Client client = user->handle();
  client.options.unreachable_timeout = Duration::from_seconds(3);
  return client;
}

}  // namespace

Balancing::Balancing(Api& api) {
  api.add("POST", "/balance/plan", preview_plan);
  api.add("POST", "/balance", std::bind_front(&Balancing::post_plan, this));
  api.add("DELETE", "/balance", std::bind_front(&Balancing::stop_plan, this));
  api.add("GET", "/balance", std::bind_front(&Balancing::get_progress, this));
  api.add("POST", "/reassignments", std::bind_front(&Balancing::post_reassignments, this));
}

void Balancing::run() {
  for (;;) {
    {
      std::unique_lock lock(status_mutex_);
      if (stopping_.wait_for(lock, std::chrono::milliseconds(500), [this] { return is_stopping_; })) return;
    }
    const std::lock_guard lock(work_mutex_);
    if (execution_ != nullptr) {
      advance_plan();
    } else if (throttle_user_ != nullptr) {
      remove_throttle();
    }
  }
}

void Balancing::stop() {
  {
    const std::lock_guard lock(status_mutex_);
    is_stopping_ = true;
  }
  stopping_.notify_all();
}

Balancing::Status Balancing::status() {
  const std::lock_guard lock(status_mutex_);
  return status_;
}

void Balancing::advance_plan() {
  if (status().state == "stopping") execution_->stop_early();
  const auto is_complete = plan_user_->run("Balancing", execution_->step());
  const std::lock_guard lock(status_mutex_);
  status_.progress = execution_->progress();
  if (is_complete && !*is_complete) return;
  if (is_complete) {
    status_.state = status_.progress.moves_done == status_.progress.moves ? "done" : "stopped";
  } else {
    status_.state = "failed";
    status_.error = is_complete.error().text;
    throttle_user_ = plan_user_;
  }
  execution_.reset();
  plan_user_.reset();
}

// Highwater's controller would do this too, but Apache Kafka's does not.
void Balancing::remove_throttle() {
  if (io::read_monotonic() - throttled_at_ < throttle_delay) return;
  const admin::Client client = impatient_client(throttle_user_);
  const auto running = throttle_user_->wait(admin::list_reassignments(client));
  if (running ? !running->empty() : !running.error().from_broker()) return;
  if (running)
    if (const auto configs = throttle_user_->wait(balance::read_throttles(client, {})))
      if (const auto removed = throttle_user_->wait(balance::edit_configs(client, balance::release_edits(*configs)));
          !removed && !removed.error().from_broker())
        return;
  throttle_user_.reset();
}

Reply Balancing::post_plan(Call& call) {
  const auto throttle = call.input.optional_integer(call.input.body(), "throttle", throttle_range);
  const auto plan = plan_for(call);
  if (!plan) return std::unexpected(plan.error());
  const std::lock_guard work(work_mutex_);
  const auto running = call.run("Listing reassignments", admin::list_reassignments(call.client()));
  if (!running) return std::unexpected(running.error());
  if (execution_ != nullptr || !running->empty())
    return refuse(409, "Replicas are being moved. Wait until that has ended.");
  Json warnings = Json::array();
  for (const auto& [id, cordoned] : call.wait(balance::cordon_leaving_brokers(call.client(), *plan)))
    if (!cordoned) warnings.push(fmt::format("Broker {} could not be cordoned and may get new replicas.", id));
  auto execution =
      std::make_unique<balance::Execution>(call.client(), *plan, throttle.value_or(balance::default_throttle));
  // The first step is taken here, so that the caller learns of missing rights.
  if (const auto started = call.run("Balancing", execution->step()); !started) return std::unexpected(started.error());
  const std::lock_guard lock(status_mutex_);
  status_ = {"running", "", execution->progress()};
  execution_ = std::move(execution);
  plan_user_ = call.body;
  return Json::object({{"moves", plan->moves.size()}, {"warnings", warnings}});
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
  const auto running = call.run("Listing reassignments", admin::list_reassignments(call.client()));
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
  admin::ReplicaTargets targets;
  for (const Json& entry : input.list(input.body(), "partitions")) {
    auto& target = targets[{input.text(entry, "topic"), static_cast<std::int32_t>(input.integer(entry, "partition"))}];
    if (!entry["replicas"].is_null()) target = input.ids(entry, "replicas");
  }
  const auto rate = input.optional_integer(input.body(), "throttle", throttle_range);
  if (targets.empty() || targets.size() > reassignments_max)
    input.reject(fmt::format("\"partitions\" needs 1 to {} entries.", reassignments_max));
  if (input.failed()) return input.error();
  const std::lock_guard work(work_mutex_);
  const auto is_throttled = set_throttle(call, targets, rate.value_or(balance::default_throttle));
  // The right to reassign does not include the right to configure.
  if (!is_throttled && (rate || !is_denied(is_throttled.error())))
    return refuse(is_throttled.error(), "Setting the throttle");
  if (is_throttled.value_or(false)) {
    throttle_user_ = call.body;
    throttled_at_ = io::read_monotonic();
  }
  Reply reply = all_changed(call.wait(admin::alter_reassignments(call.client(), targets)), "Changing the replicas of");
  if (reply && !is_throttled) reply->add("warning", "No throttle is set, because you may not change configurations.");
  return reply;
}

}  // namespace highwater::console
