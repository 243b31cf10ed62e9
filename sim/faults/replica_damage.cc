#include "faults/replica_damage.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/node/components.h"
#include "broker/node/node.h"
#include "checkers/replicas.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::sim {

namespace {

constexpr Duration look_interval = Duration::from_ms(100);
constexpr Duration between_stops = Duration::from_ms(300);
constexpr Duration until_started = Duration::from_seconds(100'000);  // by this class, and not by the supervisor
// For damage that flaw() cannot see: to indexes, or whole batches that a compacted log has lost.
constexpr Duration scrubbed_within = Duration::from_ms(2'500);
constexpr std::string_view metadata_topic = "__cluster_metadata";

metadata::ImageHandle image_on(const NodeHost& node) { return node.node()->components().publisher->image(); }

// By the names that the clients give their topics.
bool is_compacted(const std::string& topic) { return topic.starts_with('k') || topic.starts_with("__"); }
bool may_be_deleted(const std::string& topic) { return topic.starts_with('x'); }

Offset checkpointed_start(NodeHost& node, const Place& place) {
  const std::string path = engine::join_path(node.settings().log_dirs.front(), engine::log_start_checkpoint_name);
  auto starts = engine::parse_offset_checkpoint(node.machine().disk().content(path).value_or(""));
  return starts.has_value() ? (*starts)[{place.topic, place.partition}] : 0;
}

Offset end_of(std::string_view log) {
  Offset end = 0;
  records::for_each_batch(as_bytes(log), [&end](const records::RawBatch& batch) {
    if (batch.has_header()) end = batch.view().last_offset() + 1;
  });
  return end;
}

}  // namespace

template <class Step>
void ReplicaDamage::after(Duration time, Step next) {
  world_->at(world_->now() + time, std::move(next));
}

template <class Condition, class Step>
void ReplicaDamage::when(Condition is_ready, Step next) {
  if (is_ready()) return next();
  after(look_interval, [this, is_ready, next] { when(is_ready, next); });
}

std::optional<std::string> ReplicaDamage::strike(const FaultRule& rule, Random draws) {
  if (victim_ != nullptr || missing_replica(nodes_).has_value()) return std::nullopt;
  rule_ = rule;
  draws_ = draws;
  if (!(rule.kind == FaultKind::metadata_damage ? choose_metadata_log() : choose_partition())) return std::nullopt;
  if (rule.kind == FaultKind::bad_block) {
    note_harm(break_segment_block(victim_->machine().disk(), folder_, draws_));
    await_repair();
    return victim_->name();
  }
  older_ = copy_files(victim_->machine().disk(), folder_);
  after(Duration::from_ms(draws_.between(200, 1'500)), [this] { take_down(); });
  return victim_->name();
}

// The leader more often than a follower, since it may lead next.
bool ReplicaDamage::choose_partition() {
  const metadata::ImageHandle image = image_on(*nodes_.front());
  std::vector<const metadata::TopicImage*> topics;
  for (const auto& [id, topic] : image->topics_by_id())
    if (!may_be_deleted(topic.name)) topics.insert(topics.end(), topic.name.starts_with('k') ? 4 : 1, &topic);
  if (topics.empty()) return false;
  const metadata::TopicImage& topic = *topics[draws_.below(topics.size())];
  place_ = {topic.name, static_cast<std::int32_t>(draws_.below(topic.partitions.size()))};
  const metadata::PartitionImage& partition = *topic.find_partition(place_.partition);
  if (partition.replicas.size() < 2) return false;
  const NodeId id =
      draws_.below(4) == 0 ? partition.replicas[draws_.below(partition.replicas.size())] : partition.leader;
  victim_ = *std::ranges::find_if(nodes_, [id](const NodeHost* node) { return node->settings().node_id == id; });
  folder_ = fmt::format("{}/{}-{}", victim_->settings().log_dirs.front(), place_.topic, place_.partition);
  return true;
}

bool ReplicaDamage::choose_metadata_log() {
  NodeHost* node = nodes_[draws_.below(nodes_.size())];
  const auto voters =
      std::ranges::count_if(nodes_, [](const NodeHost* each) { return each->settings().is_controller; });
  if (node->settings().is_controller && voters < 3) return false;
  victim_ = node;
  place_ = {std::string(metadata_topic), 0};
  folder_ = fmt::format("{}/{}-0", node->settings().metadata_log_dir, metadata_topic);
  return true;
}

// The victim is the last broker to stop, and so the last leader. A sole controller outlasts it.
void ReplicaDamage::take_down() {
  const auto count = has_ended_ ? 0 : static_cast<std::size_t>(std::max<std::int64_t>(rule_.amount.draw(draws_), 1));
  is_crash_ = rule_.kind == FaultKind::journal_damage || draws_.below(2) == 0;
  down_.clear();
  for (auto node = nodes_.rbegin(); node != nodes_.rend(); ++node)
    if (*node != victim_ && down_.size() + 1 < count) down_.push_back(*node);
  const bool is_controller_last =
      !down_.empty() && down_.back() == nodes_.front() && !nodes_[1]->settings().is_controller;
  if (count > 0) down_.insert(down_.end() - (is_controller_last ? 1 : 0), victim_);
  const Instant begin = world_->now();
  // Again and again, since another fault may have taken a node down for a short time only.
  const auto are_down = [this, begin] {
    Instant due = begin;
    for (NodeHost* node : down_) {
      if (rule_.kind == FaultKind::journal_damage) node->power_cut(until_started);
      if (is_crash_) node->kill(until_started);
      if (world_->now() >= due) node->stay_down(until_started);
      if (!is_crash_) due = due + between_stops;
    }
    return std::ranges::none_of(down_, [](NodeHost* node) { return node->process() != nullptr; });
  };
  when(are_down, [this] { harm_and_start(); });
}

// Mostly the victim returns first after a stop and last after a crash: Kafka's rules elect it then.
void ReplicaDamage::harm_and_start() {
  if (!has_ended_ && rule_.kind == FaultKind::journal_damage) {
    harm_journal();
  } else if (!has_ended_) {
    note_harm(damage_files(victim_->machine().disk(), folder_, older_, draws_));
  }
  const Duration lasts = Duration::from_us(rule_.for_us.draw(draws_));
  const bool is_victim_last = is_crash_ == (draws_.below(4) != 0);
  for (NodeHost* node : down_) {
    const bool is_late = down_.size() > 1 && (node == victim_) == is_victim_last;
    after(lasts + Duration::from_ms(is_late ? draws_.between(200, 2'500) : 0), [node] { node->ensure_up(); });
  }
  await_repair();
}

void ReplicaDamage::harm_journal() {
  io::sim::Disk& disk = victim_->machine().disk();
  const std::string& root = victim_->settings().log_dirs.front();
  evidence_.emplace(disk, root);
  note_harm(damage_journal(disk, root, draws_));
  if (evidence_->is_detectable()) await_replay();
}

// Looks often, because repair and a new journal follow the replay.
void ReplicaDamage::await_replay() {
  if (!evidence_->is_replayed()) return after(Duration::from_ms(1), [this] { await_replay(); });
  if (const auto loss = evidence_->silent_loss())
    workload_->history->violation(Checker::replicas, fmt::format("{}: {}", harm_, *loss));
}

void ReplicaDamage::note_harm(const std::string& what) {
  const std::string how =
      down_.empty() ? "" : fmt::format(" after a {} of {} nodes", is_crash_ ? "crash" : "stop", down_.size());
  harm_ = fmt::format("{} {}{}", victim_->name(), what, how);
  victim_->note(fmt::format("damage: {}", harm_));
  workload_->damaged_node = victim_->name();
  workload_->rotten.insert(place_);
  rules_ = {.end = INT64_MAX, .is_compacted = is_compacted(place_.topic)};
  for (NodeHost* node : nodes_) {
    const std::string log = node == victim_ ? "" : log_bytes(node->machine().disk(), folder_);
    if (!log.empty()) rules_.end = std::min(rules_.end, end_of(log));
  }
  if (rules_.end == INT64_MAX) rules_.end = 0;
}

void ReplicaDamage::await_repair() {
  const auto is_whole = [this] {
    last_flaw_ = missing_replica(nodes_).or_else([this] { return flaw(); }).value_or("");
    return last_flaw_.empty();
  };
  when(is_whole, [this, is_whole] {
    after(scrubbed_within, [this, is_whole] {
      when(is_whole, [this] {
        victim_ = nullptr;
        down_.clear();
        harm_.clear();
        workload_->damaged_node.clear();
      });
    });
  });
}

std::optional<std::string> missing_replica(const std::vector<NodeHost*>& nodes) {
  for (const NodeHost* node : nodes) {
    if (!node->serving()) return node->name() + " does not serve";
    const metadata::ImageHandle image = image_on(*node);
    for (const auto& [id, topic] : image->topics_by_id()) {
      for (const auto& [index, partition] : topic.partitions) {
        if (partition.leader != no_node && partition.isr.size() == partition.replicas.size()) continue;
        return fmt::format("{}-{} has leader {} and {} replicas in sync", topic.name, index, partition.leader,
                           partition.isr.size());
      }
    }
  }
  return std::nullopt;
}

std::optional<std::string> ReplicaDamage::flaw() {
  if (harm_.empty()) return std::nullopt;
  io::sim::Disk& disk = victim_->machine().disk();
  for (const std::string& path : files_in(disk, folder_, engine::suffix::log))
    if (disk.has_bad_block(path)) return path + " has a bad block";
  // A metadata log may begin anew at a snapshot; its node serves only once it has caught up.
  if (place_.topic == metadata_topic) return std::nullopt;
  for (NodeHost* node : nodes_)
    if (node != victim_) rules_.start = std::max(rules_.start, checkpointed_start(*node, place_));
  return flaw_of_copy(log_bytes(disk, folder_), rules_);
}

std::optional<std::string> ReplicaDamage::unrepaired() const {
  if (victim_ == nullptr) return std::nullopt;
  return fmt::format("{} is not repaired: {}", harm_, last_flaw_);
}

}  // namespace highwater::sim
