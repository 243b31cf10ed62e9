#include "streams/runtime/topic_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t history_version = 1;

std::string history_path(const std::string& directory) { return directory + "/positions"; }

Result<bool> has_offsets(kafka::Admin& admin, const std::string& group) {
  const Result<kafka::Offsets> offsets = admin.group_offsets(group);
  if (!offsets && offsets.error().code == api::wire_code(api::ErrorCode::group_id_not_found)) return false;
  HW_TRY(offsets);
  return !offsets->empty();
}

Result<bool> has_records(const std::vector<ClusterTopic>& topics, const Settings& settings,
                         const kafka::Runtime& runtime) {
  kafka::Partitions partitions;
  for (const ClusterTopic& topic : topics)
    for (std::int32_t index = 0; index < topic.partitions; ++index) partitions.insert({topic.name, index});
  HW_ASSIGN(kafka::Consumer consumer, kafka::Consumer::open(settings.restore_consumer, runtime));
  HW_ASSIGN(const kafka::Offsets ends, consumer.offsets_for(partitions, kafka::latest));
  return std::ranges::any_of(ends, [](const auto& end) { return end.second > 0; });
}

}  // namespace

TopicHistory::TopicHistory(const std::string& directory) : path_(history_path(directory)) {
  std::ifstream file(path_, std::ios::binary);
  saved_.assign(std::istreambuf_iterator<char>(file), {});
  if (decode(saved_)) return;
  topics_.clear();
  has_seen_loss_ = false;
}

void TopicHistory::remove_file(const std::string& directory) {
  for (const char* suffix : {"", ".new"}) (void)std::remove((history_path(directory) + suffix).c_str());
}

bool TopicHistory::decode(std::string_view bytes) {
  FieldReader reader(bytes);
  if (reader.number() != history_version) return false;
  has_seen_loss_ = reader.number() != 0;
  std::optional<Positions> positions = decode_positions(reader.field().value_or(""));
  while (const NullableBytes name = reader.field()) {
    ClusterTopic& topic = topics_[std::string(*name)];
    topic = {std::string(*name), std::string(reader.field().value_or("")), static_cast<std::int32_t>(reader.number())};
  }
  if (!positions || !reader.is_complete()) return false;
  positions_ = std::move(*positions);
  return true;
}

Result<void> TopicHistory::adopt(kafka::Admin& admin, const kafka::Runtime& runtime, const Plan& plan,
                                 const Settings& settings, const TopicLayout& layout) {
  const std::vector<ClusterTopic> internal = layout.internal_topics(plan);
  std::string replaced;
  bool has_kept_any = false;
  for (const ClusterTopic& topic : internal) {
    if (!topics_.contains(topic.name)) continue;
    const bool is_kept = topics_.at(topic.name).id == topic.id;
    has_kept_any = has_kept_any || is_kept;
    if (!is_kept && replaced.empty()) replaced = topic.name;
  }
  if (!replaced.empty()) {
    if (has_kept_any) return lost_internal_topic(replaced);
    // A reset deletes the group too. Another instance may have started since then, and has written to the new topics.
    HW_ASSIGN(const bool has_group, has_offsets(admin, settings.application_id));
    HW_ASSIGN(const bool was_reset,
              !has_group || has_seen_loss_ ? !has_group : has_records(internal, settings, runtime));
    if (!was_reset) return lost_internal_topic(replaced);
    topics_.clear();
    positions_.clear();
  }
  has_seen_loss_ = false;
  for (const ClusterTopic& topic : internal) topics_[topic.name] = topic;
  at_start_ = topics_;
  for (const ClusterTopic& topic : layout.topics) at_start_.emplace(topic.name, topic);
  return save();
}

std::vector<std::string> TopicHistory::note_topics(const Plan& plan, const TopicLayout& layout) {
  std::vector<std::string> warnings;
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < layout.topics.size(); ++i) {
    const ClusterTopic& topic = layout.topics[i];
    if (topic.id.empty()) continue;
    const ClusterTopic before = std::exchange(topics_[topic.name], topic);
    if (before.id.empty() || before == topic || is_source(plan, i)) continue;
    warnings.push_back(
        before.id != topic.id
            ? fmt::format("Sink topic '{}' was recreated. Earlier results are not written again", topic.name)
            : fmt::format("Sink topic '{}' now has {} partitions instead of {}, so its keys move to other partitions",
                          topic.name, topic.partitions, before.partitions));
  }
  return warnings;
}

void TopicHistory::note_commit(const Positions& positions) {
  const std::lock_guard lock(mutex_);
  for (const auto& [partition, position] : positions) positions_[partition] = position;
}

void TopicHistory::note_loss() {
  const std::lock_guard lock(mutex_);
  has_seen_loss_ = true;
}

bool TopicHistory::is_new(const kafka::Partition& partition, const std::string& topic_id) const {
  const ClusterTopic& before = at_start_.at(partition.topic);
  return before.id != topic_id || partition.index >= before.partitions;
}

std::optional<kafka::Position> TopicHistory::position(const kafka::Partition& partition) const {
  const std::lock_guard lock(mutex_);
  const auto found = positions_.find(partition);
  return found == positions_.end() ? std::nullopt : std::optional(found->second);
}

Result<void> TopicHistory::save() {
  const std::lock_guard lock(mutex_);
  std::string bytes;
  append_int64(bytes, history_version);
  append_int64(bytes, has_seen_loss_ ? 1 : 0);
  append_field(bytes, encode_positions(positions_));
  for (const auto& [name, topic] : topics_) {
    append_field(bytes, name);
    append_field(bytes, topic.id);
    append_int64(bytes, topic.partitions);
  }
  append_field(bytes, std::nullopt);
  if (bytes == saved_) return {};
  const std::string next = path_ + ".new";
  std::ofstream file(next, std::ios::binary);
  file << bytes;
  file.close();
  if (!file || std::rename(next.c_str(), path_.c_str()) != 0)
    return failure(Error::Kind::config,
                   fmt::format("Cannot write {}: {}", path_, std::generic_category().message(errno)));
  saved_ = std::move(bytes);
  return {};
}

}  // namespace highwater::streams
