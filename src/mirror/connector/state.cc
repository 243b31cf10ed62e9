#include "mirror/connector/state.h"

#include <algorithm>
#include <array>
#include <utility>

namespace highwater::connect::offset_mirror {
namespace {

constexpr std::array<std::string_view, 5> phase_names{"mirroring", "promoting", "failing_over", "promoted",
                                                      "failed_over"};
constexpr std::int64_t partitions_max = 100'000;
constexpr std::int64_t time_change_ms = 30'000;

Phase phase_of(const Json& json) {
  const auto* const name = std::ranges::find(phase_names, std::string_view(json["state"].text()));
  return name == phase_names.end() ? Phase::mirroring : static_cast<Phase>(name - phase_names.begin());
}

std::optional<std::string> text_of(const Json& json) {
  return json.is_string() ? std::optional(json.text()) : std::nullopt;
}

Json mirror_json(const MirrorState& state) {
  Json json = Json::object({{"state", phase_name(state.phase)}});
  if (state.source_cluster_id) json.add("source_cluster_id", *state.source_cluster_id);
  if (!state.restarted.empty()) json.add("restarted", state.restarted);
  if (!state.set_aside.empty()) json.add("set_aside", state.set_aside);
  if (state.refusal.empty()) return json;
  json.add("refused_request", state.refused_request);
  json.add("refusal", state.refusal);
  return json;
}

Json topic_json(const TopicState& topic) {
  Json json = Json::object({{"state", phase_name(topic.phase)},
                            {"target_id", topic.target_id},
                            {"partitions", topic.partitions.size()},
                            {"initial_partitions", topic.initial_partitions}});
  if (topic.source_id) json.add("source_id", *topic.source_id);
  if (topic.is_continued) json.add("continued", true);
  return json;
}

TopicState read_topic(const Json& json) {
  const auto count = [&](std::string_view key) {
    return std::clamp<std::int64_t>(json[key].as_int().value_or(0), 0, partitions_max);
  };
  return {.phase = phase_of(json),
          .source_id = text_of(json["source_id"]),
          .target_id = json["target_id"].text(),
          .initial_partitions = static_cast<std::int32_t>(count("initial_partitions")),
          .partitions = std::vector<mirror::Checkpoint>(static_cast<std::size_t>(count("partitions"))),
          .is_continued = json["continued"].as_bool().value_or(false)};
}

Json partition_key(const std::string& topic, std::size_t index) {
  return Json::object({{"topic", topic}, {"partition", index}});
}

bool is_worth_writing(mirror::Checkpoint written, const mirror::Checkpoint& current) {
  if (current.source_end_ms - written.source_end_ms >= time_change_ms) return true;
  written.source_end_ms = current.source_end_ms;
  written.complete_ms = current.complete_ms;
  written.safe_ms = current.safe_ms;
  return written != current;
}

}  // namespace

std::string_view phase_name(Phase phase) { return phase_names.at(static_cast<std::size_t>(phase)); }

std::string acl_key(const kafka::Acl& acl) {
  return Json::array({static_cast<int>(acl.resource), acl.name, static_cast<int>(acl.pattern), acl.principal, acl.host,
                      static_cast<int>(acl.operation), static_cast<int>(acl.permission)})
      .dump();
}

kafka::Acl read_acl(const std::string& key) {
  using Acl = kafka::Acl;
  const Json json = Json::parse(key).value_or(Json());
  const auto number = [&](std::size_t index) { return json.at(index).as_int().value_or(0); };
  return {static_cast<Acl::Resource>(number(0)),
          json.at(1).text(),
          static_cast<Acl::Pattern>(number(2)),
          json.at(3).text(),
          json.at(4).text(),
          static_cast<Acl::Operation>(number(5)),
          static_cast<Acl::Permission>(number(6))};
}

StateStore::StateStore(std::span<const SourceOffset> stored) {
  for (const auto& [key, value] : stored) {
    if (key.contains("mirror")) {
      state_.source_cluster_id = text_of(value["source_cluster_id"]);
      state_.phase = phase_of(value);
      state_.refused_request = value["refused_request"].text();
      state_.refusal = value["refusal"].text();
      state_.restarted = value["restarted"].text();
      state_.set_aside = value["set_aside"].text();
    } else if (key.contains("group")) {
      for (const auto& [topic, checksum] : value.members())
        state_.groups[key["group"].text()][topic] = checksum.as_int().value_or(-1);
    } else if (key.contains("subject")) {
      state_.imports[key["subject"].text()] = value["mode"].text();
    } else if (key.contains("acl")) {
      state_.acls.emplace(key["acl"].text(), read_acl(key["acl"].text()));
    } else if (key.contains("topic") && !key.contains("partition")) {
      state_.topics.emplace(key["topic"].text(), read_topic(value));
    }
  }
  for (const auto& [key, value] : stored) {
    const auto topic = state_.topics.find(key["topic"].text());
    const std::int64_t index = key["partition"].as_int().value_or(-1);
    if (topic == state_.topics.end() || index < 0 || std::cmp_greater_equal(index, topic->second.partitions.size()))
      continue;
    if (value["target_id"].text() == topic->second.target_id)
      topic->second.partitions[static_cast<std::size_t>(index)] = mirror::Checkpoint::from_json(value);
  }
  written_ = state_;
}

std::vector<SourceOffset> StateStore::take_changes() {
  std::vector<SourceOffset> changes;
  // A commit follows only if there is an offset.
  if (taken_ != wanted_ || mirror_json(state_) != mirror_json(written_)) {
    changes.push_back({Json::object({{"mirror", "state"}}), mirror_json(state_)});
    written_.source_cluster_id = state_.source_cluster_id;
    written_.phase = state_.phase;
    written_.refused_request = state_.refused_request;
    written_.refusal = state_.refusal;
    written_.restarted = state_.restarted;
    written_.set_aside = state_.set_aside;
  }
  taken_ = wanted_;
  std::erase_if(written_.topics, [&](const auto& entry) {
    const auto& [name, topic] = entry;
    const auto current = state_.topics.find(name);
    if (current != state_.topics.end() && current->second.target_id == topic.target_id) return false;
    changes.push_back({Json::object({{"topic", name}}), Json()});
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) changes.push_back({partition_key(name, i), Json()});
    return true;
  });
  for (const auto& [name, topic] : state_.topics) add_topic_changes(name, topic, changes);
  std::erase_if(written_.acls, [&](const auto& entry) {
    if (state_.acls.contains(entry.first)) return false;
    changes.push_back({Json::object({{"acl", entry.first}}), Json()});
    return true;
  });
  for (const auto& entry : state_.acls)
    if (written_.acls.insert(entry).second)
      changes.push_back({Json::object({{"acl", entry.first}}), Json::object({{"copied", true}})});
  add_group_changes(changes);
  add_import_changes(changes);
  return changes;
}

void StateStore::add_import_changes(std::vector<SourceOffset>& changes) {
  std::erase_if(written_.imports, [&](const auto& entry) {
    if (state_.imports.contains(entry.first)) return false;
    changes.push_back({Json::object({{"subject", entry.first}}), Json()});
    return true;
  });
  for (const auto& entry : state_.imports)
    if (written_.imports.insert(entry).second)
      changes.push_back({Json::object({{"subject", entry.first}}), Json::object({{"mode", entry.second}})});
}

void StateStore::add_group_changes(std::vector<SourceOffset>& changes) {
  std::erase_if(written_.groups, [&](const auto& entry) {
    if (state_.groups.contains(entry.first)) return false;
    changes.push_back({Json::object({{"group", entry.first}}), Json()});
    return true;
  });
  for (const auto& [name, checksums] : state_.groups) {
    GroupChecksums& written = written_.groups[name];
    if (written == checksums) continue;
    written = checksums;
    Json json = Json::object();
    for (const auto& [topic, checksum] : checksums) json.add(topic, checksum);
    changes.push_back({Json::object({{"group", name}}), std::move(json)});
  }
}

void StateStore::add_topic_changes(const std::string& name, const TopicState& topic,
                                   std::vector<SourceOffset>& changes) {
  TopicState& written = written_.topics[name];
  const bool is_changed =
      written.phase != topic.phase || written.source_id != topic.source_id || written.target_id != topic.target_id ||
      written.partitions.size() != topic.partitions.size() || written.is_continued != topic.is_continued;
  if (is_changed) changes.push_back({Json::object({{"topic", name}}), topic_json(topic)});
  written.partitions.resize(topic.partitions.size());
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const mirror::Checkpoint& current = topic.partitions[i];
    if (is_changed ? written.partitions[i] == current : !is_worth_writing(written.partitions[i], current)) continue;
    Json json = current.to_json();
    json.add("target_id", topic.target_id);
    changes.push_back({partition_key(name, i), std::move(json)});
    written.partitions[i] = current;
  }
  if (is_changed) written = topic;
}

}  // namespace highwater::connect::offset_mirror
