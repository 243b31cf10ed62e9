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

std::string CaptureStatus::to_text() const {
  return Json::object({{"connector", connector},
                       {"state", capture_state_names.at(std::to_underlying(state))},
                       {"since", since_ms},
                       {"started", started_ms}})
      .dump();
}

std::optional<CaptureStatus> CaptureStatus::parse(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  if (!json["connector"].is_string() || !json["state"].is_string()) return std::nullopt;
  const auto index = std::ranges::find(capture_state_names, json["state"].text()) - capture_state_names.begin();
  return CaptureStatus{
      json["connector"].text(),
      index < std::ssize(capture_state_names) ? static_cast<CaptureState>(index) : CaptureState::behind,
      status_time(json["since"]), status_time(json["started"])};
}

// SQL finds a field whatever its case.
std::string Collations::column_key(std::string_view topic, std::string_view column) {
  std::string key = std::string(topic) + '/';
  for (const char letter : column) key += letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter | ' ') : letter;
  return key;
}

bool Collations::is_linguistic(std::string_view topic, std::string_view column) const {
  const auto own = columns.find(column_key(topic, column));
  return own == columns.end() ? by_default : own->second;
}

bool CaptureOutputs::may_capture(const std::string& topic) const {
  if (!captured || captured->contains(topic)) return true;
  for (std::size_t size = 0; size <= topic.size(); ++size)
    if (captured->contains(topic.substr(0, size) + every_topic)) return true;
  return false;
}

std::string CaptureOutputs::to_text() const {
  Json json = Json::object({{"prefix", prefix},
                            {"linguistic", collations.by_default},
                            {"linguisticColumns", status_object(collations.columns)}});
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
  outputs.collations.by_default = json["linguistic"].as_bool().value_or(false);
  for (const auto& [key, value] : json["linguisticColumns"].members() | std::views::take(max_status_items))
    outputs.collations.columns[key] = value.as_bool().value_or(false);
  if (json.contains("captured") && json["captured"].items().size() <= max_status_items) {
    std::set<std::string>& present = outputs.captured.emplace();
    for (const Json& topic : json["captured"].items()) present.insert(topic.text());
    outputs.ended = status_topics(json["ended"]);
  }
  return outputs;
}

}  // namespace highwater::cdc
