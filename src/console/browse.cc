#include "console/browse.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/io/linux/clock.h"

namespace highwater::console {
namespace {

constexpr Duration record_read_time = Duration::from_seconds(30);
// How far a range looks for late records after the first record beyond its end time. No index leads to them.
constexpr std::int64_t late_offsets_max = 100'000;
constexpr std::int64_t partition_late_offsets_min = 1000;

// The query's "from" and "at", or "to" and "until".
struct Boundary {
  std::string_view kind;
  std::int64_t place = 0;
};

Boundary read_boundary(Input& input, std::string_view kind, std::string_view kind_name, std::string_view place_name) {
  const auto place = input.query_integer(place_name, {0, INT64_MAX - 1});
  const bool needs_place = kind == "offset" || kind == "time";
  if (place && !needs_place)
    input.reject(fmt::format(R"("{}" needs "{}" to be offset or time.)", place_name, kind_name));
  if (!place && needs_place)
    input.reject(fmt::format(R"("{}" is required with this value of "{}".)", place_name, kind_name));
  return {kind, place.value_or(0)};
}

void find_ranges(const Call& call, const kafka::Partitions& partitions, Boundary from, Boundary to, Browse& browse) {
  const auto starts = call.offsets(partitions, from.kind == "time" ? from.place : kafka::earliest);
  const auto ends = call.offsets(partitions, kafka::latest);
  const auto limits = to.kind == "time" ? call.offsets(partitions, to.place) : ends;
  const std::int64_t late_offsets =
      to.kind == "time" ? std::max(late_offsets_max / std::ssize(partitions), partition_late_offsets_min) : 0;
  if (from.kind == "time") browse.first_time = from.place;
  if (to.kind == "time") browse.end_time = to.place;
  for (const auto& partition : partitions) {
    if (!starts.contains(partition) || !ends.contains(partition) || !limits.contains(partition)) {
      browse.unavailable.push_back(partition.index);
      continue;
    }
    const Offset start = starts.at(partition), limit = to.kind == "offset" ? to.place + 1 : limits.at(partition);
    const Offset end = limit == no_offset ? ends.at(partition) : std::min(limit + late_offsets, ends.at(partition));
    browse.ranges[partition.index] = {
        start == no_offset ? end : std::max(start, from.kind == "offset" ? from.place : 0), end};
  }
}

Outcome<kafka::TopicFacts> readable_topic(const Call& call, const std::optional<std::string>& topic_id) {
  const std::string& name = call.request.parameter("name");
  auto topic = call.topic(name);
  if (!topic && topic_id && topic.error().status == 404)
    return refuse(topic_is_gone(name, kafka::TopicEvent::Kind::deleted));
  if (!topic) return topic;
  if (topic_id && topic_id != topic->id) return refuse(topic_is_gone(name, kafka::TopicEvent::Kind::recreated));
  // An empty topic is never fetched, so the broker would not tell.
  const auto allowed = call.caller.user->may({api::AclOperation::read, api::AclResource::topic, name});
  if (allowed && !*allowed) return refuse(403, fmt::format("Reading records needs READ on topic '{}'.", name));
  return topic;
}

}  // namespace

bool Browse::matches(const kafka::Received& record) {
  const bool is_in_range = record.timestamp >= first_time && (record.timestamp < end_time || end_time == INT64_MAX);
  return is_in_range && filter.matches(record, decoder);
}

decoding::RecordText Browse::row(const kafka::Received& record) {
  decoding::RecordText text = decoder.decode(record);
  text.columns = columns.cells(record, decoder);
  return text;
}

Outcome<void> Browse::read_one(std::int64_t offset, const std::function<void(const kafka::Received&)>& on_record) {
  if (ranges.empty()) return refuse(503, "The partition has no leader.");
  OffsetRange& range = ranges.begin()->second;
  range = {std::max(range.first, offset), std::min(range.end, offset + 1)};
  bool is_found = false;
  const auto keep = [&](const kafka::Received& record) {
    on_record(record);
    is_found = true;
    return false;
  };
  const Instant deadline = io::read_monotonic() + record_read_time;
  const auto status = reader.read(ranges, keep, [&] { return io::read_monotonic() >= deadline; });
  if (!status) return refuse(status.error());
  if (!range.empty()) return refuse(504, "The record could not be read in time.");
  if (!is_found)
    return refuse(404,
                  "There is no record at this offset. It may have been deleted or compacted, or its transaction may be "
                  "aborted or still open.");
  return {};
}

Outcome<void> Browse::require_leaders() const {
  if (unavailable.empty()) return {};
  return refuse(503, fmt::format("Partition {} has no leader, so records would be missing. Select another partition, "
                                 "or try again later.",
                                 unavailable.front()));
}

Outcome<void> Browse::require_registry() const {
  if (filter.empty() || decoder.registry_failure().empty()) return {};
  return refuse(502, "The filter needs Schema Registry: " + decoder.registry_failure());
}

Outcome<Browse> begin_browse(Registries& registries, Call& call, BrowsePurpose purpose) {
  Input& input = call.input;
  const Boundary from =
      read_boundary(input, input.query_choice("from", {"newest", "oldest", "offset", "time"}), "from", "at");
  const Boundary to = read_boundary(input, input.query_choice("to", {"newest", "offset", "time"}), "to", "until");
  const auto only = input.query_integer("partition");
  const auto format = [&](std::string_view key) {
    return input.query_choice(key, {"auto", "text", "hex", "integer", "double", "msgpack", "protobuf"});
  };
  decoding::RecordDecoder decoder(registries.of(call.caller), format("key_format"), format("value_format"));
  auto filter = RecordFilter::compile(input.query("filter"), input.query("where"));
  if (!filter) input.reject(filter.error().text);
  auto columns = RecordColumns::parse(input.query("columns"));
  if (!columns) input.reject(columns.error().text);
  const bool is_copy = purpose == BrowsePurpose::copy;
  const bool only_committed = !http::equals_ignoring_case(input.query("committed"), "false");
  if (is_copy && !only_committed)
    input.reject("A copy has only committed records, because it would commit the others.");
  // The topic that the cursor's offsets belong to.
  const auto topic_id = call.request.body.empty() ? std::nullopt : input.optional_text(input.body(), "topic_id");
  if (input.failed()) return input.error();

  HW_ASSIGN(const kafka::TopicFacts topic, readable_topic(call, topic_id));
  kafka::Partitions partitions = partitions_of(topic);
  if (only) std::erase_if(partitions, [&](const auto& partition) { return partition.index != *only; });
  if (partitions.empty()) return refuse(404, "The topic has no such partition.");

  kafka::Config config = call.config;
  config["isolation.level"] = only_committed ? "read_committed" : "read_uncommitted";
  config["fetch.max.wait.ms"] = purpose == BrowsePurpose::tail ? "250" : "10";
  const bool must_be_complete = is_copy || purpose == BrowsePurpose::download;
  const auto removal = must_be_complete ? TopicReader::OnRemoval::fail : TopicReader::OnRemoval::skip;
  HW_ASSIGN(TopicReader reader, checked(TopicReader::open(std::move(config), call.runtime, topic, removal)));
  Browse browse{from.kind == "newest", std::move(*filter), std::move(reader), std::move(decoder), std::move(*columns)};
  browse.partition_count = topic.partitions.size();
  find_ranges(call, partitions, from, to, browse);
  if (only_committed) {
    const std::int64_t before = offset_count(browse.ranges);
    if (const auto status = browse.reader.limit_to_stable(browse.ranges); !status) return refuse(status.error());
    browse.ends_at_open_transaction = offset_count(browse.ranges) < before;
  }
  call.client.reset();  // a long read must not keep an admin client
  return browse;
}

std::int64_t read_record_offset(Input& input) {
  const auto offset = input.query_integer("offset", {0, INT64_MAX - 1});
  if (!offset || input.query("partition").empty()) input.reject(R"("partition" and "offset" are required.)");
  return offset.value_or(0);
}

Json cursor_json(const OffsetRanges& ranges) {
  Json cursor = Json::array();
  for (const auto& [index, range] : ranges) cursor.push(Json::array({index, range.first, range.end}));
  return cursor;
}

std::optional<OffsetRanges> read_cursor(Call& call) {
  if (call.request.body.empty() || call.input.body()["cursor"].is_null()) return std::nullopt;
  OffsetRanges ranges;
  for (const Json& entry : call.input.list(call.input.body(), "cursor")) {
    const auto number = [&](std::size_t i) { return entry.at(i).as_int().value_or(-1); };
    if (number(0) < 0 || number(0) > INT32_MAX || number(1) < 0 || number(2) < 0)
      call.input.reject("The cursor is invalid.");
    ranges[static_cast<std::int32_t>(number(0))] = {number(1), number(2)};
  }
  return ranges;
}

}  // namespace highwater::console
