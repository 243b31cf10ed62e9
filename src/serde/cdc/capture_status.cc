#include "serde/cdc/capture_status.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "common/foundation/json/json.h"

namespace highwater::cdc {
namespace {

constexpr std::array<std::string_view, 8> capture_state_names = {"current", "snapshot", "behind", "retrying",
                                                                 "paused",  "stopped",  "failed", "deleted"};
constexpr std::array<std::string_view, 3> replica_state_names = {"current", "behind", "stopped"};
constexpr std::int64_t latest_status_ms = 253'402'300'799'999;  // the end of the year 9999

std::int64_t status_time(const Json& json) {
  return std::clamp<std::int64_t>(json.as_int().value_or(0), 0, latest_status_ms);
}

template <class Map>
Json status_object(const Map& map) {
  Json json = Json::object();
  for (const auto& [name, value] : map | std::views::take(max_status_items)) json.add(name, value);
  return json;
}

CaptureStatus::Topics status_topics(const Json& json) {
  CaptureStatus::Topics topics;
  for (const auto& [name, since] : json.members() | std::views::take(max_status_items))
    topics[name] = status_time(since);
  return topics;
}

}  // namespace

std::string scoped_status_topic(std::string_view topic) {
  return std::string(topic.substr(0, topic.find('.'))).append(".").append(capture_status_topic);
}

bool has_topic(const std::set<std::string>& patterns, const std::string& topic) {
  if (patterns.contains(topic)) return true;
  for (std::size_t size = 0; size <= topic.size(); ++size)
    if (patterns.contains(topic.substr(0, size) + every_topic)) return true;
  return false;
}

std::string CaptureStatus::to_text() const {
  Json json = Json::object({{"connector", connector},
                            {"state", capture_state_names.at(std::to_underlying(state))},
                            {"since", since_ms},
                            {"started", started_ms},
                            {"statesEnds", states_ends}});
  if (replica != ReplicaState::current) json.add("replica", replica_state_names.at(std::to_underlying(replica)));
  return json.dump();
}

std::optional<CaptureStatus> CaptureStatus::parse(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  if (!json["connector"].is_string() || !json["state"].is_string()) return std::nullopt;
  const auto index = std::ranges::find(capture_state_names, json["state"].text()) - capture_state_names.begin();
  const auto replica = std::ranges::find(replica_state_names, json["replica"].text()) - replica_state_names.begin();
  return CaptureStatus{
      json["connector"].text(),
      index < std::ssize(capture_state_names) ? static_cast<CaptureState>(index) : CaptureState::behind,
      status_time(json["since"]),
      status_time(json["started"]),
      json["statesEnds"].as_bool().value_or(false),
      replica < std::ssize(replica_state_names) ? static_cast<ReplicaState>(replica) : ReplicaState::current};
}

void CaptureStatement::keep_scope_of(std::string_view status_topic) {
  if (status_topic == capture_status_topic) return;
  const auto is_outside = [&](const std::string& topic) { return scoped_status_topic(topic) != status_topic; };
  std::erase_if(topics, [&](const auto& entry) { return is_outside(entry.first); });
  std::erase_if(held, is_outside);
}

std::string CaptureStatement::to_text() const {
  Json json = Json::object({{"position", position}});
  if (age_ms) json.add("age", *age_ms);
  if (answered >= 0) json.add("answered", answered);
  if (!held.empty()) {
    Json& list = json.add("held", Json::array());
    for (const std::string& topic : held) list.push(topic);
  }
  Json& list = json.add("topics", Json::array());
  for (const auto& [topic, ends] : topics) {
    Json& entry = list.push(Json::array({topic, ends.topic_id}));
    for (const std::int64_t offset : ends.offsets) entry.push(offset);
  }
  return json.dump();
}

std::optional<CaptureStatement> CaptureStatement::parse(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  if (!json["topics"].is_array()) return std::nullopt;
  CaptureStatement statement{.position = json["position"].text(), .answered = json["answered"].as_int().value_or(-1)};
  if (json["age"].is_number()) statement.age_ms = status_time(json["age"]);
  for (const Json& topic : json["held"].items()) statement.held.insert(topic.text());
  for (const Json& entry : json["topics"].items()) {
    if (!entry.at(0).is_string() || !entry.at(1).is_string()) return std::nullopt;
    PartitionEnds ends{entry.at(1).text(), {}};
    for (const Json& offset : entry.items().subspan(2)) {
      ends.offsets.push_back(offset.as_int().value_or(-1));
      if (ends.offsets.back() < 0) return std::nullopt;
    }
    statement.topics[entry.at(0).text()] = std::move(ends);
  }
  return statement;
}

bool CaptureOutputs::may_capture(const std::string& topic) const { return !captured || has_topic(*captured, topic); }

std::string CaptureOutputs::to_text() const {
  Json json = Json::object({{"prefix", prefix}});
  Json& list = json.add("topics", Json::array());
  for (const std::string& topic : topics | std::views::take(max_status_items)) list.push(topic);
  if (captured && captured->size() <= max_status_items) {
    Json& present = json.add("captured", Json::array());
    for (const std::string& topic : *captured) present.push(topic);
    json.add("ended", status_object(ended));
  }
  return json.dump();
}

std::optional<CaptureOutputs> CaptureOutputs::parse(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  if (!json["prefix"].is_string()) return std::nullopt;
  CaptureOutputs outputs{json["prefix"].text()};
  for (const Json& topic : json["topics"].items() | std::views::take(max_status_items))
    outputs.topics.insert(topic.text());
  if (json.contains("captured") && json["captured"].items().size() <= max_status_items) {
    std::set<std::string>& present = outputs.captured.emplace();
    for (const Json& topic : json["captured"].items()) present.insert(topic.text());
    outputs.ended = status_topics(json["ended"]);
  }
  return outputs;
}

}  // namespace highwater::cdc
