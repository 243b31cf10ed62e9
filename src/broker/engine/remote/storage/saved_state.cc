#include "broker/engine/remote/storage/saved_state.h"

#include <fmt/core.h>

#include <memory>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "common/protocol/api/lineage.h"

namespace highwater::engine {
namespace {

// A store may allocate what is asked for, and nearly all objects are smaller.
constexpr std::size_t first_read_bytes = 256 << 10;

Result<Json> parse_saved(std::string_view text) {
  HW_ASSIGN(Json root, Json::parse(text, {.max_depth = 8, .max_values = saved_bytes_max / 4}));
  if (root["version"].as_int() != 1) return failure("its version is not 1");
  return root;
}

Result<std::int64_t> saved_number(const Json& value, std::string_view name, std::int64_t min, std::int64_t max) {
  const std::optional<std::int64_t> number = value.as_int();
  if (!number || *number < min || *number > max) return failure(fmt::format("{} is missing or out of range", name));
  return *number;
}

}  // namespace

std::string saved_partition_key(const TopicPartition& partition) {
  return fmt::format("{}{}/{}.json", saved_topics_folder, partition.topic_id.to_text(), partition.index);
}

std::string saved_groups_key(const TopicPartition& offsets) {
  return fmt::format("{}{}/{}.json", saved_groups_folder, offsets.topic_id.to_text(), offsets.index);
}

std::string owner_key(const Uuid& original) {
  return fmt::format("{}{}/owner", saved_topics_folder, original.to_text());
}

std::string encode_saved_partition(const SavedPartition& partition) {
  Json root = Json::object({{"version", 1},
                            {"savedMs", partition.saved_ms},
                            {"clusterId", partition.cluster_id},
                            {"topic", partition.topic},
                            {"partitions", partition.partitions},
                            {"replicationFactor", partition.replication_factor},
                            {"logStartOffset", partition.log_start},
                            {"uploadedEndOffset", partition.uploaded_end},
                            {"offsetsTopicId", partition.offsets_topic.to_text()},
                            {"offsetsPartitions", partition.offsets_partitions},
                            {"nextProducerId", partition.next_producer_id}});
  // Release 1.0.0 could not create a topic with this setting.
  const auto lineage = partition.settings.find(api::lineage_key);
  if (lineage != partition.settings.end()) root.add("continues", lineage->second);
  Json& settings = root.add("settings", Json::object());
  for (const auto& [key, value] : partition.settings)
    if (key != api::lineage_key) settings.add(key, value);
  return root.dump();
}

Result<SavedPartition> parse_saved_partition(std::string_view text) {
  HW_ASSIGN(const Json root, parse_saved(text));
  const auto number = [&root](std::string_view name, std::int64_t min, std::int64_t max) {
    return saved_number(root[name], name, min, max);
  };
  SavedPartition partition{.cluster_id = root["clusterId"].text(), .topic = root["topic"].text()};
  if (partition.topic.empty() || !root["settings"].is_object()) return failure("it has no topic or no settings");
  HW_ASSIGN(const std::int64_t count, number("partitions", 1, INT32_MAX));
  HW_ASSIGN(const std::int64_t replicas, number("replicationFactor", 1, INT16_MAX));
  partition.partitions = static_cast<std::int32_t>(count);
  partition.replication_factor = static_cast<std::int16_t>(replicas);
  HW_ASSIGN(partition.log_start, number("logStartOffset", 0, INT64_MAX / 2));
  HW_ASSIGN(partition.uploaded_end, number("uploadedEndOffset", 0, INT64_MAX / 2));
  HW_ASSIGN(const std::int64_t offsets_partitions, number("offsetsPartitions", 0, INT32_MAX));
  partition.offsets_partitions = static_cast<std::int32_t>(offsets_partitions);
  partition.offsets_topic = Uuid::from_text(root["offsetsTopicId"].text()).value_or(Uuid());
  HW_ASSIGN(partition.next_producer_id, number("nextProducerId", 0, INT64_MAX / 2));
  HW_ASSIGN(partition.saved_ms, number("savedMs", 0, INT64_MAX));
  for (const Json::Member& setting : root["settings"].members()) partition.settings[setting.key] = setting.value.text();
  if (root["continues"].is_string()) partition.settings[std::string(api::lineage_key)] = root["continues"].text();
  return partition;
}

void append_saved_offset(std::string& entries, const SavedOffset& offset) {
  entries += entries.empty() ? "[" : ",[";
  append_json_string(entries, offset.group);
  entries += fmt::format(",\"{}\",{},{},", offset.partition.topic_id.to_text(), offset.partition.index, offset.offset);
  append_json_string(entries, offset.metadata);
  entries += ']';
}

std::string encode_saved_groups(std::string_view entries, std::int64_t saved_ms) {
  return fmt::format(R"({{"version":1,"savedMs":{},"offsets":[{}]}})", saved_ms, entries);
}

Result<SavedGroups> parse_saved_groups(std::string_view text) {
  HW_ASSIGN(const Json root, parse_saved(text));
  SavedGroups groups;
  HW_ASSIGN(groups.saved_ms, saved_number(root["savedMs"], "savedMs", 0, INT64_MAX));
  if (!root["offsets"].is_array()) return failure("it has no offsets");
  for (const Json& entry : root["offsets"].items()) {
    const std::optional<Uuid> topic = Uuid::from_text(entry.at(1).text());
    if (!topic || !entry.at(0).is_string()) return failure("an offset has no group or no topic id");
    HW_ASSIGN(const std::int64_t index, saved_number(entry.at(2), "a partition", 0, INT32_MAX));
    HW_ASSIGN(const Offset offset, saved_number(entry.at(3), "an offset", 0, INT64_MAX));
    groups.offsets.push_back(
        {entry.at(0).text(), {*topic, static_cast<std::int32_t>(index)}, offset, entry.at(4).text()});
  }
  return groups;
}

io::Task<io::ObjectResult<>> write_whole_object(io::ObjectStore& store, std::string key, std::string content) {
  const std::unique_ptr<io::ObjectWriter> writer = store.create(std::move(key));
  std::vector<Slice> slices{Slice::copy_of(as_bytes(content))};
  auto written = co_await writer->append(std::move(slices));
  if (written) written = co_await writer->finish();
  co_return written;
}

// A longer object is read again from its start, because it may have been replaced meanwhile.
io::Task<io::ObjectResult<std::optional<std::string>>> read_whole_object(io::ObjectStore& store, std::string key) {
  auto bytes = co_await store.get(key, 0, first_read_bytes);
  if (bytes && bytes->size() == first_read_bytes) bytes = co_await store.get(key, 0, io::ObjectStore::get_bytes_max);
  if (bytes) co_return std::string(as_text(bytes->view()));
  if (bytes.error().kind == io::ObjectError::Kind::missing) co_return std::nullopt;
  co_return std::unexpected(bytes.error());
}

}  // namespace highwater::engine
