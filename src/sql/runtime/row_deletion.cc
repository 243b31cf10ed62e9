#include "sql/runtime/row_deletion.h"

#include <fmt/core.h>

#include <map>

#include "client/internal/partitioner.h"
#include "client/internal/read_to_end.h"
#include "sql/formats/schema_header.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_searched_tables = 100;
constexpr kafka::Milliseconds search_limit{60'000};
constexpr std::size_t max_tombstones = 10 * max_deleted_keys;

struct KeyPlace {
  std::int32_t partition = 0;
  std::string key;
  std::string schema_header = {};  // without which the key could not be decoded

  auto operator<=>(const KeyPlace&) const = default;
};

class RowSearch {
 public:
  RowSearch(const DeletedKeys& deleted, const RegistryPtr& registry, std::int32_t partitions)
      : topic_(deleted.table->topic),
        wanted_(deleted.keys.begin(), deleted.keys.end()),
        codec_(streams::clone_reading(topic_format(*deleted.table, registry).key, headers_)),
        partitions_(partitions),
        has_key_schema_(uses_registry(deleted.table->format_of(RecordPart::key).kind)) {}

  // With Java's partitioner.
  KeyPlace usual_place(const std::string& key) const {
    return {client::partition_of_key(as_bytes(key), partitions_), key};
  }

  // Adds the places of the wanted keys. Also after an error, `usual` has the offsets that need no further search.
  SqlResult<void> run(Clients& clients, const kafka::Partitions& partitions, kafka::Offsets& usual,
                      std::set<KeyPlace>& places) {
    // An open transaction must not hide the rows that follow it.
    HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer({{"isolation.level", "read_uncommitted"}}));
    const auto ends = consumer.offsets_for(partitions, kafka::latest);
    if (!ends) return read_error(ends.error());
    kafka::TopicRead read{.time_limit = search_limit};
    for (const auto& [partition, end] : *ends) {
      if (usual[partition] > end) usual[partition] = 0;  // the log was truncated
      read.ranges[partition] = {usual[partition] > 0 ? std::optional(usual[partition]) : std::nullopt, end};
    }
    SqlResult<void> visited;
    const auto done = kafka::read_to_end(consumer, read, [&](const kafka::Received& record) {
      visited = visit(record);
      if (!visited) unusual_offsets_.try_emplace(record.partition, record.offset);
      return visited ? kafka::AfterRecord::go_on : kafka::AfterRecord::stop;
    });
    for (const auto& [partition, range] : read.ranges) {
      const auto unusual = unusual_offsets_.find(partition.index);
      usual[partition] = unusual != unusual_offsets_.end() ? unusual->second : range.next.value_or(0);
    }
    HW_TRY(visited);
    if (!done && done.error().kind == kafka::Error::Kind::timed_out)
      return unavailable(fmt::format("Nothing was deleted: topic '{}' could not be searched for the keys. {}.{}",
                                     topic_, done.error().text,
                                     unusual_offsets_.empty() ? " Repeat the statement to continue the search." : ""));
    if (!done) return read_error(done.error());
    places.merge(found_);
    return {};
  }

 private:
  std::unexpected<Error> read_error(const kafka::Error& error) const {
    return cluster_error(fmt::format("Cannot search topic '{}' for the keys", topic_), error);
  }

  SqlResult<void> visit(const kafka::Received& record) {
    if (!record.key) return {};
    headers_ = record.headers;
    const streams::Result<bool> decoded = codec_->decode(*record.key, &key_);
    if (!decoded && decoded.error().kind == streams::Error::Kind::unreachable) return unavailable(decoded.error().text);
    if (!decoded.value_or(false)) return {};  // queries skip it too
    KeyPlace place{record.partition, std::string(*record.key)};
    if (has_key_schema_) place.schema_header = schema_header(record.headers, serde::RecordPart::key);
    if (std::string usual; !unusual_offsets_.contains(record.partition))
      if (!codec_->encode(&key_, usual) || usual_place(usual) != place)
        unusual_offsets_[record.partition] = record.offset;
    if (!wanted_.contains(key_)) return {};
    // A tombstone may belong to a transaction that is aborted, so it removes nothing here.
    if (record.value) found_.insert(place);
    if (found_.size() <= max_tombstones) return {};
    return invalid(fmt::format(
        "Nothing was deleted: deleting these keys would need more than {} tombstones. Delete fewer keys per statement.",
        max_tombstones));
  }

  std::string topic_;
  streams::HeaderSpan headers_;  // of the record that is being decoded
  std::set<Row> wanted_;
  std::unique_ptr<streams::Codec> codec_;
  std::int32_t partitions_;
  bool has_key_schema_;
  Row key_;
  // By partition: the first record whose key INSERT would write or place differently, or at which the search failed.
  std::map<std::int32_t, std::int64_t> unusual_offsets_;
  std::set<KeyPlace> found_;
};

}  // namespace

kafka::Offsets SearchedOffsets::find(const std::string& table) const {
  const std::lock_guard lock(mutex_);
  return tables_.contains(table) ? tables_.at(table) : kafka::Offsets();
}

void SearchedOffsets::store(const std::string& table, kafka::Offsets offsets) {
  const std::lock_guard lock(mutex_);
  if (tables_.size() >= max_searched_tables && !tables_.contains(table)) tables_.clear();
  tables_[table] = std::move(offsets);
}

SqlResult<TopicWrite> find_tombstones(const DeletedKeys& deleted, const KeyPlacer& placer, Clients& clients,
                                      const RegistryPtr& registry, SearchedOffsets* searched) {
  const std::string& topic = deleted.table->topic;
  HW_ASSIGN(const std::vector<InsertedRecord> tombstones, encode_delete(deleted, registry));
  const auto facts = clients.admin().describe_topic(topic);
  if (!facts) return cluster_error(fmt::format("Cannot write to topic '{}'", topic), facts.error());
  const kafka::Partitions partitions = all_partitions(topic, std::ssize(facts->partitions));
  if (partitions.empty()) return unavailable(fmt::format("Topic '{}' has no partitions yet.", topic));
  RowSearch search(deleted, registry, static_cast<std::int32_t>(partitions.size()));
  std::set<KeyPlace> places;
  if (searched != nullptr) {
    // Everything that decides how INSERT writes and places a key.
    const std::string table =
        fmt::format("{} {} {}", facts->id, partitions.size(), source_to_json(*deleted.table).dump());
    kafka::Offsets usual = searched->find(table);
    const SqlResult<void> result = search.run(clients, partitions, usual, places);
    searched->store(table, std::move(usual));
    HW_TRY(result);
  }
  // Also after a search: queries keep rows whose records the topic no longer has.
  for (const InsertedRecord& tombstone : tombstones) {
    KeyPlace place = search.usual_place(tombstone.key.value_or(""));
    place.partition = placer.partition_of(place.key).value_or(place.partition);
    places.insert(std::move(place));
  }
  TopicWrite change{topic, {}};
  for (const KeyPlace& place : places)
    change.records.push_back(
        {.key = place.key, .partition = place.partition, .key_schema_header = place.schema_header});
  return change;
}

}  // namespace highwater::sql
