#include "cli/tiered/saved_topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "broker/engine/remote/storage/saved_versions.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::tools::tiered {
namespace {

constexpr std::size_t id_characters = 22;

// `listed` is ID/PARTITION.json, or a version of it.
std::optional<TopicPartition> parse_saved_path(std::string_view listed) {
  const std::string usual = engine::without_saved_version(listed);
  std::string_view path = usual;
  constexpr std::string_view suffix = ".json";
  if (path.size() <= id_characters + 1 + suffix.size() || path[id_characters] != '/' || !path.ends_with(suffix))
    return std::nullopt;
  path.remove_suffix(suffix.size());
  const auto id = Uuid::from_text(path.substr(0, id_characters));
  const auto index = whole_number<std::int32_t>(path.substr(id_characters + 1));
  return id && index && *index >= 0 ? std::optional(TopicPartition{*id, *index}) : std::nullopt;
}

// An object that has gone since the listing belonged to a deleted topic.
io::Task<Result<void>> read_description(Bucket& bucket, const std::string& prefix, const std::set<std::int32_t>& listed,
                                        SavedTopic& topic) {
  for (const std::int32_t index : listed) {
    const TopicPartition partition{topic.id, index};
    auto saved = co_await read_saved_partition(bucket, prefix, partition);
    if (!saved && !engine::is_lost(saved.error())) co_return failure(saved.error().text);
    if (saved && !saved->has_value()) continue;
    topic.has_own_objects = true;
    if (!saved && topic.damage.empty()) topic.damage = saved.error().text;
    if (!saved) continue;
    const engine::SavedPartition& description = topic.description.emplace(std::move(**saved));
    if (topic.name.empty()) topic.name = description.topic;
    topic.partitions = std::max(topic.partitions, description.partitions);
    break;
  }
  topic.partitions = std::max(topic.partitions, std::min(*listed.rbegin(), INT32_MAX - 1) + 1);
  co_return Result<void>();
}

io::Task<Result<void>> read_saved_groups(Bucket& bucket, const std::string& prefix, TopicPartition offsets,
                                         SavedGroupOffsets& all) {
  const auto object = co_await engine::read_saved_object(bucket.store(), prefix + engine::saved_groups_key(offsets));
  if (!object) co_return failure(object.error().text);
  if (!object->has_value()) co_return Result<void>();
  const std::string& key = (*object)->key;
  auto groups = engine::parse_saved_groups((*object)->text);
  std::optional<std::string>& damage = all.objects[offsets];
  if (!groups) {
    damage = fmt::format("{} is damaged: {}", bucket.store().name_of(key), groups.error().text);
    co_return Result<void>();
  }
  for (engine::SavedOffset& saved : groups->offsets) {
    auto& entry = all.by_topic[saved.partition.topic_id][saved.group][saved.partition.index];
    if (entry.saved_ms <= groups->saved_ms) entry = {saved.offset, std::move(saved.metadata), groups->saved_ms};
  }
  co_return Result<void>();
}

}  // namespace

io::Task<io::ObjectResult<std::optional<engine::SavedPartition>>> read_saved_partition(Bucket& bucket,
                                                                                       std::string prefix,
                                                                                       TopicPartition partition) {
  const auto object =
      co_await engine::read_saved_object(bucket.store(), prefix + engine::saved_partition_key(partition));
  if (!object) co_return std::unexpected(object.error());
  if (!object->has_value()) co_return std::nullopt;
  const std::string& key = (*object)->key;
  auto saved = engine::parse_saved_partition((*object)->text);
  if (saved) co_return std::move(*saved);
  co_return std::unexpected(
      io::ObjectError{io::ObjectError::Kind::damaged,
                      fmt::format("{} is damaged: {}", bucket.store().name_of(key), saved.error().text)});
}

Result<std::map<Uuid, SavedTopic>> find_saved_topics(Bucket& bucket, const std::string& prefix,
                                                     std::span<const std::string> names) {
  std::map<Uuid, SavedTopic> topics;
  std::vector<std::string> starts(names.empty() ? 1 : 0);
  for (const std::string& name : names) starts.push_back(name + "-");
  std::ranges::sort(starts);
  for (std::size_t i = 0, covering = 0; i < starts.size(); ++i) {
    if (i > 0 && starts[i].starts_with(starts[covering])) continue;
    covering = i;
    HW_ASSIGN(const std::vector<ListedSegment> segments, bucket.segments(prefix, starts[i]));
    for (const ListedSegment& segment : segments) {
      if (!segment.sizes.of(engine::SegmentObject::manifest).has_value()) continue;
      SavedTopic& topic = topics[segment.key.partition.topic_id];
      topic.name = segment.key.topic;
      topic.partitions = std::max(topic.partitions, std::min(segment.key.partition.index, INT32_MAX - 1) + 1);
      topic.has_own_objects = topic.has_own_objects || segment.sizes.of(engine::SegmentObject::indexes).has_value() ||
                              segment.sizes.of(engine::SegmentObject::log).has_value();
      ++topic.segments;
    }
  }
  const std::string folder = prefix + std::string(engine::saved_topics_folder);
  HW_ASSIGN(const std::vector<std::string> keys, bucket.list_keys(folder));
  std::map<Uuid, std::set<std::int32_t>> listed;
  for (const std::string& key : keys) {
    const std::string_view path = std::string_view(key).substr(folder.size());
    if (const auto partition = parse_saved_path(path)) listed[partition->topic_id].insert(partition->index);
    const auto id = Uuid::from_text(path.substr(0, id_characters));
    if (id.has_value() && key == prefix + engine::owner_key(*id)) topics[*id].is_taken_over = true;
  }
  std::vector<Uuid> described;
  for (const auto& entry : listed) {
    topics.try_emplace(entry.first);
    described.push_back(entry.first);
  }
  for (auto& [id, topic] : topics) topic.id = id;
  HW_TRY(bucket.for_each(described.size(), "Reading the settings of topics", [&](std::size_t i) {
    return read_description(bucket, prefix, listed.at(described[i]), topics.at(described[i]));
  }));
  std::erase_if(topics, [](const auto& entry) { return !entry.second.has_own_objects; });
  return topics;
}

Result<SavedGroupOffsets> find_saved_offsets(Bucket& bucket, const std::string& prefix) {
  const std::string folder = prefix + std::string(engine::saved_groups_folder);
  HW_ASSIGN(const std::vector<std::string> keys, bucket.list_keys(folder));
  std::vector<TopicPartition> listed;
  for (const std::string_view key : keys)
    if (const auto partition = parse_saved_path(key.substr(folder.size()))) listed.push_back(*partition);
  std::ranges::sort(listed);
  listed.erase(std::ranges::unique(listed).begin(), listed.end());
  SavedGroupOffsets all;
  HW_TRY(bucket.for_each(listed.size(), "Reading the offsets of groups",
                         [&](std::size_t i) { return read_saved_groups(bucket, prefix, listed[i], all); }));
  return all;
}

}  // namespace highwater::tools::tiered
