#include "client/balance/execution.h"

#include <fmt/core.h>

#include <algorithm>

#include "client/admin/configs.h"
#include "client/admin/topics.h"
#include "common/foundation/base/try.h"

namespace highwater::balance {

namespace {

constexpr std::size_t elections_per_request = 1000;

admin::Partition key_of(const PartitionName& name) { return {name.topic, name.index}; }

admin::Client without_retries(admin::Client client) {
  client.options.retries = 0;
  client.listener = nullptr;
  return client;
}

std::set<std::string> topics_of(const std::vector<Move>& moves) {
  std::set<std::string> topics;
  for (const Move& move : moves) topics.insert(move.partition.topic);
  return topics;
}

std::unexpected<admin::Error> changed_by_others(const PartitionName& partition) {
  return final_error(fmt::format("The assignment of {} was changed or cancelled by another client; make a new plan",
                                 partition.text()));
}

std::unexpected<admin::Error> no_room(const Move& move, const std::map<NodeId, std::int64_t>& rooms) {
  const NodeId broker = std::ranges::min(move.added(), {}, [&](NodeId id) { return rooms.at(id); });
  return final_error(
      fmt::format("A disk of broker {} could exceed the usage limit if it received {} ({}), so no more partitions are "
                  "moved; make a new plan",
                  broker, move.partition.text(), bytes_text(move.bytes)));
}

void count_as_done(const Move& move, Progress& progress) {
  ++progress.moves_done;
  progress.bytes_done += move.bytes_to_copy();
}

}  // namespace

io::Task<std::map<PartitionName, std::int64_t>> bytes_arrived(admin::Client client, std::vector<Move> moves) {
  client = without_retries(client);
  std::map<NodeId, admin::Partitions> by_destination;
  for (const Move& move : moves)
    for (const NodeId id : move.added()) by_destination[id].insert(key_of(move.partition));
  std::map<PartitionName, std::int64_t> arrived;
  for (const auto& [id, partitions] : by_destination) {
    const auto report = co_await report_disks(client, id, partitions);
    if (!report) continue;
    for (const auto& [topic, index] : partitions)
      arrived[{topic, index}] += std::max<std::int64_t>(report->size_of({topic, index}), 0);
  }
  co_return arrived;
}

io::Task<admin::Results<NodeId>> cordon_leaving_brokers(admin::Client client, const Plan& plan) {
  const std::vector<admin::ConfigChange> cordon = {{"cordoned.log.dirs", "*"}};
  admin::Results<NodeId> results;
  for (const BrokerPlan& each : plan.brokers) {
    if (!each.broker.is_leaving || !each.broker.is_up || each.broker.is_cordoned) continue;
    const admin::ConfigResource broker{admin::ConfigKind::broker, std::to_string(each.broker.id)};
    auto status = co_await admin::alter_config(client, broker, cordon);
    results[each.broker.id] = std::move(status);
  }
  co_return results;
}

Execution::Execution(admin::Client client, const Plan& plan, std::int64_t throttle, Duration dead_after)
    : client_(client),
      throttle_(throttle),
      disk_percent_max_(plan.disk_percent_max),
      absences_(dead_after),
      remaining_(plan.moves) {
  for (const PartitionName& partition : plan.elections) elections_.insert(key_of(partition));
  finished_.moves = plan.moves.size();
  finished_.bytes = plan.bytes_to_copy();
  progress_ = finished_;
}

io::Task<admin::Result<bool>> Execution::step() {
  const auto running = co_await running_moves(client_);
  if (!running) co_return std::unexpected(running.error());
  if (!running->empty()) {
    co_await measure(*running);
    HW_CO_TRY(co_await watch_destinations(*running));
    co_return false;
  }
  admin::Status status = co_await release();
  if (!status) co_return std::unexpected(status.error());
  const auto arrived = co_await batch_has_arrived();
  if (!arrived || !*arrived) co_return arrived;
  status = co_await elect();
  const bool is_complete = remaining_.empty();
  if (status && is_complete) status = ending_;
  if (status && !is_complete) status = co_await start_batch();
  if (!status) co_return std::unexpected(status.error());
  co_return is_complete;
}

io::Task<void> Execution::measure(const RunningMoves& running) {
  std::map<PartitionName, const RunningMove*> by_name;
  for (const RunningMove& each : running) by_name[each.move.partition] = &each;
  Progress now = finished_;
  now.awaited = running.size();
  now.unavailable = unavailable_destinations(running);
  std::vector<Move> copying, ended;
  for (const Move& move : batch_) {
    if (const auto found = by_name.find(move.partition); found != by_name.end()) {
      --now.awaited;
      if (found->second->unavailable.empty()) copying.push_back(move);
    } else {
      ended.push_back(move);
    }
  }
  if (!ended.empty()) {
    // A move also ends when somebody cancels it.
    const auto assignments = co_await read_assignments();
    for (const Move& move : ended)
      if (assignments && has_arrived(move, *assignments)) count_as_done(move, now);
  }
  auto arrived = co_await bytes_arrived(client_, copying);
  for (const Move& move : copying) now.bytes_done += std::min(arrived[move.partition], move.bytes_to_copy());
  progress_ = now;
}

std::unexpected<admin::Error> Execution::dead_destination(NodeId broker, std::string_view consequence) const {
  return final_error(fmt::format("Broker {} has been down, or its new replicas offline, for {} s. {}", broker,
                                 absences_.dead_after().ms() / 1000, consequence));
}

io::Task<admin::Status> Execution::watch_destinations(const RunningMoves& running) {
  const auto dead = absences_.update(progress_.unavailable, client_.cluster->reactor().now());
  if (!dead) co_return admin::Status();
  RunningMoves own;
  for (const RunningMove& each : running) {
    if (!names(each.unavailable, *dead)) continue;
    const auto planned = std::ranges::find(batch_, each.move.partition, &Move::partition);
    if (planned != batch_.end() && planned->to == each.move.to) own.push_back(each);
  }
  if (own.empty())
    co_return dead_destination(*dead,
                               "Reassignments started by other clients are waiting for it. Start or drain the broker");
  for (const RunningMove& each : own) cancelled_.insert(each.move.partition);
  remaining_.clear();
  ending_ = dead_destination(*dead, "The moves onto it are cancelled. Start or drain the broker, then make a new plan");
  auto status = co_await cancel_moves(client_, std::move(own));
  co_return status;
}

io::Task<admin::Status> Execution::edit(ConfigEdits edits) {
  configs_->apply(edits);
  return edit_configs(client_, std::move(edits));
}

// At the first call this removes what an interrupted run has left.
io::Task<admin::Status> Execution::release() {
  if (!configs_) {
    auto read = co_await read_throttles(client_, topics_of(remaining_));
    if (!read) co_return std::unexpected(read.error());
    configs_ = std::move(*read);
  }
  if (const auto marked = marked_partitions(configs_->cluster); !batch_.empty() && !marked.empty()) {
    // An operator may have changed the lists during the batch. A broker that does not show its marks yet is ignored.
    auto read = co_await read_throttles(client_, topics_of(remaining_));
    if (read && marked_partitions(read->cluster) == marked) {
      read->apply(throttle_edits(*read, batch_, throttle_, Owner::manual));
      configs_ = std::move(*read);
    }
  }
  auto status = co_await edit(release_edits(*configs_));
  co_return status;
}

// Of the batch's topics. Those that were deleted are missing.
io::Task<admin::Result<Execution::Assignments>> Execution::read_assignments() {
  Assignments assignments;
  admin::TopicNames topics;
  for (const Move& move : batch_) topics.insert(move.partition.topic);
  if (topics.empty()) co_return assignments;
  const auto metadata = co_await admin::fetch_metadata(client_, std::move(topics));
  if (!metadata) co_return std::unexpected(metadata.error());
  for (const auto& [name, topic] : metadata->topics) {
    if (!topic && topic.error().is(api::ErrorCode::unknown_topic_or_partition)) continue;
    if (!topic) co_return std::unexpected(topic.error());
    for (const auto& partition : topic->partitions) assignments[{name, partition.index}] = partition.replicas;
  }
  co_return assignments;
}

// Nothing is left to do for a topic that was deleted.
bool Execution::has_arrived(const Move& move, const Assignments& assignments) const {
  const auto found = assignments.find(move.partition);
  return !cancelled_.contains(move.partition) && (found == assignments.end() || found->second == move.to);
}

io::Task<admin::Result<bool>> Execution::batch_has_arrived() {
  const auto assignments = co_await read_assignments();
  if (!assignments) co_return std::unexpected(assignments.error());
  const Instant now = client_.cluster->reactor().now();
  if (!batch_ended_) batch_ended_ = now;
  progress_ = finished_;
  const Move* missing = nullptr;
  for (const Move& move : batch_) {
    if (has_arrived(move, *assignments)) {
      count_as_done(move, progress_);
    } else if (missing == nullptr && !cancelled_.contains(move.partition)) {
      missing = &move;
    }
  }
  if (missing != nullptr && now - *batch_ended_ < metadata_delay_max) co_return false;
  if (missing != nullptr) co_return changed_by_others(missing->partition);
  for (const Move& move : std::exchange(batch_, {}))
    if (!cancelled_.contains(move.partition)) elections_.insert(key_of(move.partition));
  finished_ = progress_;
  co_return true;
}

// A destination that does not respond is unavailable, and missing in the result.
io::Task<std::map<NodeId, std::int64_t>> Execution::measure_rooms() {
  std::map<NodeId, admin::Partitions> destinations;
  for (const Move& move : remaining_)
    for (const NodeId id : move.added())
      if (!destinations.contains(id)) destinations[id] = {key_of(move.partition)};
  std::map<NodeId, std::int64_t> rooms;
  const admin::Client client = without_retries(client_);
  for (const auto& [id, one_partition] : destinations) {
    const auto report = co_await report_disks(client, id, one_partition);
    if (report) rooms[id] = certain_room(report->disks, disk_percent_max_);
    if (!report) progress_.unavailable.push_back(id);
  }
  co_return rooms;
}

io::Task<admin::Status> Execution::start_batch() {
  const std::map<NodeId, std::int64_t> rooms = co_await measure_rooms();
  if (const auto dead = absences_.update(progress_.unavailable, client_.cluster->reactor().now()))
    co_return dead_destination(*dead, "No more partitions are moved. Start or drain the broker, then make a new plan");
  if (!progress_.unavailable.empty()) co_return admin::Status();
  batch_ = take_batch(remaining_, throttle_, rooms);
  if (batch_.empty()) co_return no_room(remaining_[0], rooms);
  batch_ended_.reset();
  const auto assignments = co_await read_assignments();
  if (!assignments) co_return std::unexpected(assignments.error());
  admin::ReplicaTargets targets;
  for (const Move& move : batch_) {
    const auto found = assignments->find(move.partition);
    if (found == assignments->end()) continue;
    if (found->second != move.from) co_return changed_by_others(move.partition);
    targets[key_of(move.partition)] = move.to;
  }
  admin::Status status =
      co_await edit(throttle_edits(*configs_, batch_, rate_with_writes(throttle_, batch_), Owner::manual));
  if (status) {
    auto results = co_await admin::alter_reassignments(client_, targets);
    std::erase_if(results, [](const auto& result) {
      return !result.second && result.second.error().is(api::ErrorCode::unknown_topic_or_partition);
    });
    status = admin::first_error(results);
    if (std::ranges::any_of(results, [](const auto& result) { return result.second.has_value(); })) co_return status;
  }
  // Nothing has started. The first error is the one to report.
  [[maybe_unused]] const admin::Status released = co_await release();
  co_return status;
}

// A preferred leader that is not in sync now is left to the controller's periodic election.
io::Task<admin::Status> Execution::elect() {
  while (!elections_.empty()) {
    std::optional<admin::Partitions> some(std::in_place);
    while (!elections_.empty() && some->size() < elections_per_request)
      some->insert(elections_.extract(elections_.begin()));
    const auto results = co_await admin::elect_leaders(client_, admin::ElectionType::preferred, some);
    if (!results) co_return std::unexpected(results.error());
  }
  co_return admin::Status();
}

}  // namespace highwater::balance
