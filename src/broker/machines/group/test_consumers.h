// For the tests of consumer groups: a machine with topics, members that ask as clients do, and a clock that only these
// tests move.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/group/group_machine.h"
#include "common/foundation/wire/writer.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/consumer_protocol_assignment.h"
#include "common/protocol/messages/consumer_protocol_subscription.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/sync_group_request.h"

namespace highwater::group::test {

class Journal final : public LogSink {
 public:
  LogLevel threshold() const override { return LogLevel::info; }
  void write(const LogLine& line) override { lines_.emplace_back(line.text); }
  bool has(std::string_view part) const {
    return std::ranges::any_of(lines_, [&](const std::string& line) { return line.contains(part); });
  }

 private:
  std::vector<std::string> lines_;
};

// What a member says in one heartbeat. Nothing: as before.
struct Beat {
  std::string member = "m1";
  std::int32_t epoch = 0;
  std::optional<std::vector<std::string>> topics = {};
  std::optional<std::string> pattern = {};
  std::optional<Partitions> owned = {};
  std::optional<std::string> instance = {};
  std::optional<std::string> assignor = {};
  std::optional<std::string> rack = {};
  std::int32_t rebalance_timeout_ms = -1;
  std::int16_t version = 1;
};

inline Beat joining(std::string member, std::vector<std::string> topics = {"one"}) {
  return {
      .member = std::move(member), .topics = std::move(topics), .owned = Partitions(), .rebalance_timeout_ms = 60'000};
}

class Coordinator {
 public:
  using Answer = messages::ConsumerGroupHeartbeatResponse;

  explicit Coordinator(GroupSettings settings = {})
      : machine(std::move(settings), Random(1), Logger(journal, "group")) {}

  // --- The cluster ---
  Uuid id_of(const std::string& topic) const { return ids_.at(topic); }
  void set_topic(const std::string& name, std::int32_t partitions) {
    const auto [id, is_new] = ids_.try_emplace(name, Uuid::from_halves(9, next_topic_));
    if (is_new) {
      ++next_topic_;
      messages::TopicRecord topic;
      topic.name = name;
      topic.topic_id = id->second;
      apply(topic, 0);
    }
    const metadata::TopicImage* known = delta_->current().find_topic(id->second);
    for (auto i = static_cast<std::int32_t>(known->partitions.size()); i < partitions; ++i) {
      messages::PartitionRecord partition;
      partition.topic_id = id->second;
      partition.partition_id = i;
      partition.replicas = partition.isr = {1};
      partition.leader = 1;
      partition.directories = std::vector{Uuid::from_halves(7, 7)};
      apply(partition, 1);
    }
    publish();
  }
  std::int32_t partition_count(const std::string& topic) const {
    return static_cast<std::int32_t>(image_->find_topic(topic)->partitions.size());
  }
  void remove_topic(const std::string& name) {
    apply(messages::RemoveTopicRecord{ids_.at(name)}, 0);
    ids_.erase(name);
    publish();
  }
  Partitions partitions(const std::string& topic, std::vector<std::int32_t> indexes) const {
    return {{ids_.at(topic), std::move(indexes)}};
  }

  // --- Requests ---
  Answer beat(const Beat& say) {
    messages::ConsumerGroupHeartbeatRequest what;
    what.group_id = "g";
    what.member_id = say.member;
    what.member_epoch = say.epoch;
    what.instance_id = say.instance;
    what.rack_id = say.rack;
    what.rebalance_timeout_ms = say.rebalance_timeout_ms;
    what.subscribed_topic_regex = say.pattern;
    what.server_assignor = say.assignor;
    if (say.topics) what.subscribed_topic_names.emplace(say.topics->begin(), say.topics->end());
    if (say.owned) {
      what.topic_partitions.emplace();
      for (const auto& [topic_id, indexes] : *say.owned) what.topic_partitions->push_back({topic_id, indexes});
    }
    machine.on_consumer_heartbeat(++last_, {"c", "/127.0.0.1", say.version}, what, now);
    return answer<Answer>();
  }
  ErrorCode error(const Beat& say) { return ErrorCode{beat(say).error_code}; }

  static Partitions assigned(const Answer& answer) {
    REQUIRE(answer.assignment.has_value());
    Partitions partitions;
    for (const auto& topic : answer.assignment->topic_partitions) partitions[topic.topic_id] = topic.partitions;
    return partitions;
  }

  template <class Response, class Request>
  Response ask(void (GroupMachine::*method)(RequestId, const Caller&, const Request&, Now), const Request& what,
               std::int16_t version) {
    (machine.*method)(++last_, {"c", "/127.0.0.1", version}, what, now);
    return answer<Response>();
  }

  messages::ConsumerGroupDescribeResponse::DescribedGroup describe() const {
    return machine.describe_consumer_group("g");
  }
  std::string state() const { return describe().group_state.str(); }

  // --- Time ---
  void pass(Duration time) {
    const Instant end = now.instant + time;
    while (machine.next_deadline() <= end) {
      move_to(std::max(now.instant, machine.next_deadline()));
      machine.tick(now);
    }
    move_to(end);
  }
  void pass_ms(std::int64_t ms) { pass(Duration::from_ms(ms)); }

  // --- The log ---
  // What was written since the last call.
  std::vector<StateRecord> written() {
    std::vector<StateRecord> records = machine.take_records();
    log.insert(log.end(), records.begin(), records.end());
    return records;
  }
  // The types of records in their order, a tombstone with a minus.
  std::vector<int> written_types() {
    std::vector<int> types;
    for (const StateRecord& record : written()) types.push_back(record_type(record.key) * (record.value ? 1 : -1));
    return types;
  }
  // Another machine that has read the whole log.
  std::unique_ptr<Coordinator> reloaded(std::int64_t timestamp = -1) {
    written();
    return reloaded_from(log, timestamp);
  }
  // The same, of what is left of the log.
  std::unique_ptr<Coordinator> reloaded_from(const std::vector<StateRecord>& left, std::int64_t timestamp = -1) {
    auto other = std::make_unique<Coordinator>();
    for (const StateRecord& record : left) {
      coordination::StoredRecord stored;
      stored.timestamp = timestamp;
      stored.key = record.key;
      if (record.value) stored.value = *record.value;
      other->machine.replay(stored);
    }
    other->log = log;
    other->now = now;
    other->ids_ = ids_;
    other->next_topic_ = next_topic_;
    other->image_ = image_;
    other->delta_ = std::make_unique<metadata::MetadataDelta>(image_);
    other->offset_ = offset_;
    other->machine.on_loaded(image_, now);
    other->is_loaded_ = true;
    return other;
  }

  Journal journal;
  GroupMachine machine;
  Now now{Instant{1'000'000'000}, WallTime{5'000'000'000}};
  std::vector<StateRecord> log;

 private:
  template <class Record>
  void apply(const Record& record, std::int16_t version) {
    REQUIRE(delta_->apply({record, version}).has_value());
  }
  void publish() {
    image_ = delta_->finish({.offset = ++offset_, .epoch = 1});
    delta_ = std::make_unique<metadata::MetadataDelta>(image_);
    if (is_loaded_) {
      machine.on_image(image_, now);
    } else {
      machine.on_loaded(image_, now);
      is_loaded_ = true;
    }
  }
  void move_to(Instant instant) {
    now.wall.ms += (instant - now.instant).ms();
    now.instant = instant;
  }
  template <class Response>
  Response answer() {
    std::vector<Answered> answers = machine.take_answers();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].request == last_);
    return std::get<Response>(std::move(answers[0].answer));
  }

  std::map<std::string, Uuid> ids_;
  std::uint64_t next_topic_ = 1;
  metadata::ImageHandle image_ = std::make_shared<const metadata::MetadataImage>();
  std::unique_ptr<metadata::MetadataDelta> delta_ = std::make_unique<metadata::MetadataDelta>(image_);
  Offset offset_ = 10;
  bool is_loaded_ = false;
  RequestId last_ = 0;
};

}  // namespace highwater::group::test
