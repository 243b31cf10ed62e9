#include "mirror/clusters/connect_offsets.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "common/io/linux/clock.h"

namespace highwater::connect::mirroring {
namespace {

constexpr Duration reading_time = Duration::from_ms(300);
constexpr Milliseconds longest_reading_stall{15'000};

// Workers before Kafka 2.0 could wrap keys and values in an envelope.
Json stored_json(std::optional<std::string_view> text) {
  Json json = Json::parse(text.value_or("null")).value_or(Json());
  if (json.size() == 2 && json.contains("schema") && json.contains("payload")) return json["payload"];
  return json;
}

// The connector for which the status topic has the topics. That of a sink with a group of another name is unknown.
std::string connector_of_offsets(const std::string& name) {
  constexpr std::string_view usual_group = ":connect-";
  if (!is_sink_state(name)) return name;
  const std::string_view group = std::string_view(name).substr(name.find(':'));
  return group.starts_with(usual_group) ? std::string(group.substr(usual_group.size())) : name;
}

}  // namespace

bool is_sink_state(std::string_view name) {
  return name.starts_with("highwater.gaps:") || name.starts_with("highwater.keys:");
}

std::string sorted_text(Json object) {
  std::ranges::sort(object.members(), {}, &Json::Member::key);
  return object.dump();
}

ConnectTopics find_connect_topics(const Config& config, const std::set<std::string>& topics) {
  ConnectTopics found{config.text("source.offset.storage.topic"), config.text("source.status.storage.topic"), {}};
  const auto usual = Regex::compile("(.*[-_.])?connect([-_.].*)?[-_.]offsets?");
  for (const std::string& name : topics)
    if (name.contains("offset") && usual->matches(name).value_or(false)) found.others.push_back(name);
  for (const char* name : {usual_offsets_topic, "connect-offset"})
    if (found.offsets.empty() && topics.contains(name)) found.offsets = name;
  if (found.offsets.empty() && found.others.size() == 1) found.offsets = found.others.front();
  std::erase(found.others, found.offsets);
  if (const std::size_t at = found.offsets.rfind("offset"); at != std::string::npos)
    for (const char* ending : {"status", "statuses"})
      if (const std::string name = found.offsets.substr(0, at) + ending; found.status.empty() && topics.contains(name))
        found.status = name;
  return found;
}

ConnectOffsetReader::ConnectOffsetReader(kafka::Admin& admin, kafka::Config consumer, const ConnectTopics& topics)
    : admin_(&admin), consumer_(std::move(consumer)) {
  consumer_["isolation.level"] = "read_committed";
  consumer_["auto.offset.reset"] = "earliest";
  consumer_["enable.auto.commit"] = consumer_["allow.auto.create.topics"] = "false";
  offset_log_.topic = topics.offsets;
  status_log_.topic = topics.status;
}

kafka::Result<bool> ConnectOffsetReader::read() {
  if (!has_offsets_) {
    const auto clear = [this] {
      offsets_.clear();
      offset_count_ = 0;
    };
    HW_ASSIGN(has_offsets_, read_log(offset_log_, clear, [this](const auto& record) { apply_offset(record); }));
    if (offset_count_ > offsets_max) {
      has_offsets_ = false;
      offset_log_.consumer.reset();
      offset_log_.reading.reset();
      return std::unexpected(
          kafka::Error{.text = fmt::format("Topic {} has more than {} offsets", offset_log_.topic, offsets_max)});
    }
    if (!has_offsets_) return false;
  }
  // Afterwards, because a connector's topics are recorded before its offsets. Without the right, they stay unknown.
  auto is_done =
      read_log(status_log_, [this] { topics_ = running_tasks_ = {}; }, [this](const auto& one) { apply_status(one); });
  if (!is_done && is_denied(is_done.error())) is_done = true;
  if (is_done != false) has_offsets_ = false;
  return is_done;
}

kafka::Result<bool> ConnectOffsetReader::find_ends(Log& log) {
  HW_ASSIGN(const kafka::TopicFacts facts, admin_->describe_topic(log.topic));
  kafka::Partitions partitions;
  for (const kafka::PartitionFacts& partition : facts.partitions) partitions.insert({log.topic, partition.index});
  kafka::Offsets ends;
  for (const auto& [partition, end] : admin_->list_offsets(partitions, kafka::latest)) {
    if (!end) return std::unexpected(end.error());
    ends[partition] = *end;
  }
  const bool is_new = !log.consumer || log.id != facts.id || log.partitions != partitions.size();
  if (is_new) {
    HW_ASSIGN(kafka::Consumer consumer, kafka::Consumer::open(consumer_));
    HW_TRY(consumer.assign(partitions));
    log.consumer = std::move(consumer);
    log.id = facts.id;
    log.partitions = partitions.size();
  }
  log.reading = kafka::TopicRead::up_to(ends);
  log.reading->stall_limit = longest_reading_stall;
  log.reading->is_assigned = true;
  return is_new;
}

kafka::Result<bool> ConnectOffsetReader::read_log(Log& log, const std::function<void()>& clear,
                                                  const std::function<void(const kafka::Received&)>& apply) {
  if (log.topic.empty()) return true;
  if (!log.reading) {
    HW_ASSIGN(const bool is_new, find_ends(log));
    if (is_new) clear();
  }
  log.reading->should_stop = [deadline = io::read_monotonic() + reading_time] {
    return io::read_monotonic() >= deadline;
  };
  const auto done = kafka::read_to_end(*log.consumer, *log.reading, [&](const kafka::Received& record) {
    apply(record);
    return kafka::AfterRecord::go_on;
  });
  if (done && !log.reading->is_done()) return false;
  log.reading.reset();
  if (done) return true;
  // After a stall, the next read goes on from the same positions.
  if (done.error().kind != kafka::Error::Kind::timed_out) log.consumer.reset();
  return std::unexpected(done.error());
}

void ConnectOffsetReader::apply_offset(const kafka::Received& record) {
  const Json key = stored_json(record.key);
  if (!key.is_array() || key.size() != 2 || !key.at(0).is_string()) return;
  ConnectorOffsets& offsets = offsets_[key.at(0).text()];
  offset_count_ -= offsets.size();
  if (Json offset = stored_json(record.value); offset.is_object()) {
    offsets[sorted_text(key.at(1))] = {key.at(1), std::move(offset)};
  } else if (!record.value || record.value == "null") {
    offsets.erase(sorted_text(key.at(1)));
  }
  offset_count_ += offsets.size();
  if (offsets.empty()) offsets_.erase(key.at(0).text());
}

void ConnectOffsetReader::apply_status(const kafka::Received& record) {
  constexpr std::string_view topic_prefix = "status-topic-", separator = ":connector-", task_prefix = "status-task-";
  const auto note = [](auto& sets, std::string_view connector, std::string_view member, bool is_present) {
    const auto entry = sets.try_emplace(std::string(connector)).first;
    entry->second.emplace(member);
    if (!is_present) entry->second.erase(std::string(member));
    if (entry->second.empty()) sets.erase(entry);
  };
  std::string_view key = record.key.value_or("");
  if (key.starts_with(topic_prefix) && key.contains(separator)) {
    key.remove_prefix(topic_prefix.size());
    const std::size_t end = key.find(separator);
    note(topics_, key.substr(end + separator.size()), key.substr(0, end), record.value.has_value());
  } else if (key.starts_with(task_prefix)) {
    key.remove_prefix(task_prefix.size());
    note(running_tasks_, key.substr(0, key.rfind('-')), key, stored_json(record.value)["state"].text() == "RUNNING");
  }
}

SourceConnectors ConnectOffsetReader::connectors() const {
  SourceConnectors found;
  for (const auto& [name, offsets] : offsets_) {
    const bool is_of_positions = name.starts_with("highwater.group:") || name.starts_with("highwater.tables:") ||
                                 name.starts_with("highwater.history:");
    if (is_of_positions || offsets.contains(R"({"mirror":"state"})")) continue;
    const auto topics = topics_.find(connector_of_offsets(name));
    found[name] = {offsets, topics == topics_.end() ? std::set<std::string>() : topics->second,
                   running_tasks_.contains(name)};
  }
  return found;
}

}  // namespace highwater::connect::mirroring
