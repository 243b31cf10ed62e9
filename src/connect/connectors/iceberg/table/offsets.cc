#include "connect/connectors/iceberg/table/offsets.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/lists.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::int64_t current_format = 1;

enum class Form : std::uint8_t { summary, property };

constexpr std::pair<const char*, std::int64_t CommitContent::*> content_members[] = {
    {"rows", &CommitContent::rows},
    {"added-rows", &CommitContent::added_rows},
    {"deletes-sequence-number", &CommitContent::deletes_sequence},
    {"data-files", &CommitContent::data_files}};

std::optional<PartitionOffsets> parse_partition(const Json& json, Form form) {
  const auto number = [](const Json& item) { return item.as_int().value_or(-1); };
  const PartitionOffsets offsets =
      form == Form::summary
          ? PartitionOffsets{.next = number(json), .highest = number(json)}
          : PartitionOffsets{number(json.at(0)), number(json.at(1)), number(json.at(2)), number(json.at(3))};
  return std::min({offsets.first, offsets.next, offsets.highest}) >= 0 ? std::optional(offsets) : std::nullopt;
}

Result<StoredOffsets> parse_offsets(std::string_view key, std::string_view text, Form form) {
  const auto damaged = [&] { return failure(fmt::format("its {} is damaged, or from a later release", key)); };
  const auto json = Json::parse(text);
  if (!json || (*json)["version"].as_int() != current_format || !(*json)["topics"].is_array()) return damaged();
  StoredOffsets stored;
  stored.snapshot_id = (*json)["snapshot-id"].as_int();
  for (const auto& [name, member] : content_members) stored.content.*member = (*json)[name].as_int().value_or(0);
  for (const Json& entry : (*json)["topics"].items()) {
    if (!entry["name"].is_string() || !entry["id"].is_string() || !entry["partitions"].is_object()) return damaged();
    TopicOffsets& topic = stored.topics[{entry["name"].text(), entry["id"].text()}];
    topic.sequence_number = entry["sequence-number"].as_int().value_or(0);
    for (const auto& [name, value] : entry["partitions"].members()) {
      const auto index = whole_number<std::int32_t>(name);
      const auto offsets = parse_partition(value, form);
      if (!index || !offsets) return damaged();
      topic.partitions[*index] = *offsets;
    }
  }
  return stored;
}

std::string print_offsets(const StoredOffsets& stored, Form form) {
  Json json = Json::object({{"version", current_format}});
  if (form == Form::property && stored.snapshot_id) json.add("snapshot-id", *stored.snapshot_id);
  for (const auto& [name, member] : content_members)
    if (form == Form::property && stored.content.*member > 0) json.add(name, stored.content.*member);
  Json& topics = json.add("topics", Json::array());
  for (const auto& [key, topic] : stored.topics) {
    Json& entry = topics.push(Json::object({{"name", key.name}, {"id", key.id}}));
    if (form == Form::property) entry.add("sequence-number", topic.sequence_number);
    Json& partitions = entry.add("partitions", Json::object());
    for (const auto& [index, at] : topic.partitions) {
      partitions.add(std::to_string(index), form == Form::summary
                                                ? Json(at.next)
                                                : Json::array({at.first, at.next, at.highest, at.timestamp}));
    }
  }
  return json.dump();
}

// `latest` is what was last committed, `current` what the branch has.
StoredOffsets merged(StoredOffsets latest, const StoredOffsets& current) {
  for (const auto& [key, topic] : current.topics)
    for (const auto& [index, offsets] : topic.partitions) latest.topics[key].partitions.try_emplace(index, offsets);
  for (auto& [key, topic] : latest.topics) {
    for (auto& [index, offsets] : topic.partitions) {
      const PartitionOffsets* found = current.find(key, index);
      const std::int64_t next = found != nullptr ? found->next : offsets.first;
      if (next != offsets.next) offsets = {offsets.first, next, std::max(offsets.highest, next)};
    }
  }
  return latest;
}

// Whether the last commit precedes the oldest snapshot that a branch still has, as far as that snapshot can tell.
bool has_expired(const StoredOffsets& latest, const Snapshot* oldest) {
  if (latest.topics.empty()) return true;
  const std::int64_t last = latest.last_sequence_number();
  if (oldest == nullptr || oldest->sequence_number <= last) return false;
  // The very next commit has another parent only after a rollback.
  const bool is_next = oldest->sequence_number - 1 == last;
  return !is_next || !oldest->parent_id || !latest.snapshot_id || oldest->parent_id == latest.snapshot_id;
}

// A snapshot that Spark's cherrypick_snapshot has made has the rows of its source, but not the source's summary. They
// count only if they continue the offsets that the branch has.
Result<StoredOffsets> with_cherry_picks(const TableMetadata& table, std::vector<std::int64_t> sources,
                                        const Snapshot* last, StoredOffsets current, const StoredOffsets& latest,
                                        const std::string& key) {
  const auto last_own = [&](const Snapshot* snapshot) {
    for (std::size_t left = table.snapshots.size(); snapshot != nullptr && left > 0; --left) {
      if (snapshot->summary.contains(key)) return snapshot;
      snapshot = table.parent_of(*snapshot);
    }
    return static_cast<const Snapshot*>(nullptr);
  };
  for (; !sources.empty() && !latest.topics.empty(); sources.pop_back()) {
    const auto source = table.snapshots.find(sources.back());
    const bool is_known = source != table.snapshots.end();
    // An expired source is another writer's unless commits of this connector are missing.
    if (is_known ? !source->second.summary.contains(key) : current.summary_text() == latest.summary_text()) continue;
    if (!is_known || last_own(table.parent_of(source->second)) != last) {
      return failure(fmt::format(
          "its snapshot {} was cherry-picked without the commits before it, so the sink cannot determine which offsets "
          "the table contains. Roll the table back to before the cherry-pick, and all missing records are written "
          "again. To keep the table as it is, stop the connector, remove its table property "
          "highwater.offsets.BRANCH.CONNECTOR, and set the current offsets with PATCH /connectors/NAME/offsets",
          sources.back()));
    }
    last = &source->second;
    HW_ASSIGN(current, parse_offsets(key, last->summary.at(key), Form::summary));
  }
  return current;
}

}  // namespace

std::string StoredOffsets::summary_key(std::string_view connector) {
  return fmt::format("highwater.offsets.{}", connector);
}

std::string StoredOffsets::property_key(std::string_view connector, std::string_view branch) {
  return fmt::format("highwater.offsets.{}.{}", branch, connector);
}

Result<StoredOffsets> StoredOffsets::read(const TableMetadata& table, std::string_view connector,
                                          std::string_view branch) {
  const std::string property = property_key(connector, branch), summary = summary_key(connector);
  StoredOffsets latest;
  if (const auto found = table.properties.find(property); found != table.properties.end()) {
    HW_ASSIGN(latest, parse_offsets(property, found->second, Form::property));
  }
  const Snapshot* oldest_ancestor = nullptr;
  const Snapshot* snapshot = table.head(branch);
  std::vector<std::int64_t> picked;  // the sources of cherry-picks, the latest first
  for (std::size_t seen = 0; snapshot != nullptr; snapshot = table.parent_of(*snapshot)) {
    if (++seen > table.snapshots.size()) return failure("a snapshot is its own ancestor");
    oldest_ancestor = snapshot;
    const auto found = snapshot->summary.find(summary);
    if (found == snapshot->summary.end()) {
      if (const std::int64_t source = positive_property(snapshot->summary, "source-snapshot-id", 0); source > 0)
        picked.push_back(source);
      continue;
    }
    HW_ASSIGN(StoredOffsets current, parse_offsets(summary, found->second, Form::summary));
    HW_ASSIGN(current, with_cherry_picks(table, std::move(picked), snapshot, std::move(current), latest, summary));
    return merged(std::move(latest), current);
  }
  if (has_expired(latest, oldest_ancestor)) {
    latest.is_assumed =
        !latest.topics.empty() && (!latest.snapshot_id || oldest_ancestor->parent_id != latest.snapshot_id);
    return latest;
  }
  return failure(
      fmt::format("its branch {} was rolled back or replaced, and has no snapshot of this connector left. Stop the "
                  "connector and remove the table property {}. Then, to write all records again, reset the offsets "
                  "with DELETE /connectors/NAME/offsets. To continue without the records that the branch has lost, "
                  "send the connector's current offsets unchanged to PATCH /connectors/NAME/offsets",
                  branch, property));
}

std::int64_t StoredOffsets::last_sequence_number() const {
  std::int64_t last = 0;
  for (const auto& [key, topic] : topics) last = std::max(last, topic.sequence_number);
  return last;
}

const PartitionOffsets* StoredOffsets::find(const TopicKey& topic, std::int32_t partition) const {
  const auto found = topics.find(topic);
  return found == topics.end() ? nullptr : find_value(found->second.partitions, partition);
}

bool StoredOffsets::has_lost(const TopicKey& topic, std::int32_t partition, std::int64_t next) const {
  if (const PartitionOffsets* found = find(topic, partition)) return found->highest < next;
  const auto is_namesake = [&](const auto& entry) { return entry.first.name == topic.name; };
  return next >= 0 &&
         (topics.contains(topic) || std::cmp_less(std::ranges::count_if(topics, is_namesake), max_topic_ids));
}

void StoredOffsets::advance(const TopicKey& topic, std::int32_t partition, PartitionOffsets added,
                            std::int64_t sequence_number) {
  TopicOffsets& own = topics[topic];
  own.sequence_number = sequence_number;
  PartitionOffsets& offsets = own.partitions.try_emplace(partition, added).first->second;
  offsets = {std::min(offsets.first, added.first), added.next, std::max(offsets.highest, added.next), added.timestamp};

  std::vector<decltype(topics)::iterator> namesakes;
  for (auto entry = topics.lower_bound({topic.name, ""}); entry != topics.end() && entry->first.name == topic.name;
       ++entry)
    if (entry->first != topic) namesakes.push_back(entry);
  if (namesakes.size() >= max_topic_ids)
    topics.erase(std::ranges::min(namesakes, {}, [](auto entry) { return entry->second.sequence_number; }));
}

std::string StoredOffsets::summary_text() const { return print_offsets(*this, Form::summary); }
std::string StoredOffsets::property_text() const { return print_offsets(*this, Form::property); }

}  // namespace highwater::connect::iceberg
