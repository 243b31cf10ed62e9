#include "serde/cdc/gap.h"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "common/foundation/json/json.h"
#include "serde/cdc/capture_status.h"
#include "serde/plain/field_index.h"

namespace highwater::cdc {
namespace {

constexpr std::int64_t latest_gap_ms = 253'402'300'799'999;  // the end of the year 9999

std::int64_t gap_time(const Json& json) {
  return std::clamp<std::int64_t>(json.as_int().value_or(0), 0, latest_gap_ms);
}

bool names_topic(std::string_view pattern, std::string_view topic) {
  return pattern.ends_with(every_topic) ? topic.starts_with(pattern.substr(0, pattern.size() - 1)) : pattern == topic;
}

bool follows(const Replacement& replacement, const PartitionEnds& ends, std::int64_t since_ms) {
  if (replacement.ends.topic_id != ends.topic_id) return replacement.time_ms > since_ms;
  const std::vector<std::int64_t>& replaced = replacement.ends.offsets;
  for (std::size_t partition = 0; partition < ends.offsets.size(); ++partition)
    if (ends.offsets[partition] > (partition < replaced.size() ? replaced[partition] : 0)) return false;
  return true;
}

std::vector<Gap> gaps_of_state(const Json& state) {
  std::vector<Gap> gaps;
  for (const auto& [topic, since] : state["rereads"].members() | std::views::take(max_status_items))
    gaps.push_back({.table = topic, .cause = unsent_rows_cause, .since_ms = gap_time(since)});
  if (state["state"].text() == "snapshot")
    gaps.push_back({.table = every_topic, .cause = unsent_rows_cause, .since_ms = gap_time(state["since"])});
  for (const auto& [topic, since] : state["gaps"].members() | std::views::take(max_status_items)) {
    Gap& gap = gaps.emplace_back(Gap{.table = topic, .since_ms = gap_time(since)});
    if (topic.starts_with('/')) gap = {.table = every_topic, .cause = topic.substr(1), .since_ms = gap.since_ms};
  }
  for (const auto& [key, since] : state["columnGaps"].members() | std::views::take(max_status_items)) {
    const std::size_t slash = key.find('/');
    gaps.push_back({.table = key.substr(0, slash), .column = key.substr(slash + 1), .since_ms = gap_time(since)});
  }
  return gaps;
}

}  // namespace

bool operator==(const Gap& first, const Gap& second) {
  const auto members = [](const Gap& it) { return std::tie(it.table, it.reason, it.column, it.cause, it.since_ms); };
  if (members(first) != members(second)) return false;
  if (!first.ends || !second.ends) return !first.ends && !second.ends;
  return first.ends->topic_id == second.ends->topic_id && first.ends->offsets == second.ends->offsets;
}

bool has_gap(const Reader& reader, const Gap& gap) {
  if (!names_topic(gap.table, reader.topic)) return false;
  const auto is_its_column = [&](const std::string& column) { return serde::equal_ignoring_case(column, gap.column); };
  if (!gap.column.empty() && reader.columns != nullptr && std::ranges::none_of(*reader.columns, is_its_column))
    return false;
  return !gap.ends || reader.replacement == nullptr || !follows(*reader.replacement, *gap.ends, gap.since_ms);
}

std::string gaps_to_text(std::span<const Gap> gaps) {
  Json list = Json::array();
  for (const Gap& gap : gaps) {
    Json& item = list.push(Json::object({{"topic", gap.table}, {"since", gap.since_ms}}));
    if (!gap.column.empty()) item.add("column", gap.column);
    if (!gap.cause.empty()) item.add("cause", gap.cause);
    if (!gap.ends) continue;
    item.add("topicId", gap.ends->topic_id);
    Json& offsets = item.add("ends", Json::array());
    for (const std::int64_t offset : gap.ends->offsets) offsets.push(offset);
  }
  return Json::object({{"gaps", std::move(list)}}).dump();
}

std::optional<std::vector<Gap>> parse_gaps(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  if (json["gaps"].is_object()) return gaps_of_state(json);
  if (!json["gaps"].is_array()) return std::nullopt;
  std::vector<Gap> gaps;
  for (const Json& item : json["gaps"].items() | std::views::take(max_status_items)) {
    Gap& gap = gaps.emplace_back(Gap{.table = item["topic"].text(),
                                     .column = item["column"].text(),
                                     .cause = item["cause"].text(),
                                     .since_ms = gap_time(item["since"])});
    if (!item["ends"].is_array()) continue;
    PartitionEnds& ends = gap.ends.emplace(PartitionEnds{item["topicId"].text(), {}});
    for (const Json& offset : item["ends"].items()) ends.offsets.push_back(offset.as_int().value_or(INT64_MAX));
  }
  return gaps;
}

}  // namespace highwater::cdc
