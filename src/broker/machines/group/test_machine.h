// For tests of whole group machines: requests as handlers send them, a cluster with topics, and a log that another
// machine can load. Only these tests move the clock.
#pragma once

#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/group/group_machine.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/txn_offset_commit_request.h"

namespace highwater::group::test {

class SilentSink final : public LogSink {
 public:
  LogLevel threshold() const override { return LogLevel::fatal; }
  void write(const LogLine& /*line*/) override {}
};

inline constexpr Uuid alpha = Uuid::from_halves(7, 1);
inline constexpr Uuid beta = Uuid::from_halves(7, 2);

// A cluster that has these topics, each with one partition: the machine asks for names and ids alone.
inline metadata::ImageHandle cluster_with(const std::map<std::string, Uuid>& topics, Offset offset = 5) {
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  for (const auto& [name, id] : topics) {
    messages::TopicRecord record;
    record.name = name;
    record.topic_id = id;
    REQUIRE(delta.apply({record, 0}).has_value());
  }
  return delta.finish({.offset = offset, .epoch = 1});
}

struct Commit {
  std::string group = "g";
  std::string member = "";
  std::int32_t generation = -1;
  std::string topic = "alpha";
  Uuid topic_id = alpha;
  std::int32_t partition = 0;
  Offset offset = 0;
  std::string metadata = "";
  std::int64_t retention_ms = -1;
  std::int16_t version = 9;
};

class Node {
 public:
  explicit Node(GroupSettings settings = {}) : machine(std::move(settings), Random(1), Logger(sink_, "group")) {}

  // A node that has just loaded what others wrote.
  static std::unique_ptr<Node> loaded(const std::vector<StateRecord>& log, GroupSettings settings = {}) {
    auto node = std::make_unique<Node>(std::move(settings));
    for (std::size_t i = 0; i < log.size(); ++i) node->replay(log[i], static_cast<Offset>(i));
    node->start();
    return node;
  }
  void replay(const StateRecord& record, Offset offset, ProducerId producer = no_producer_id) {
    coordination::StoredRecord stored;
    stored.offset = offset;
    stored.timestamp = now.wall.ms;
    stored.key = record.key;
    if (record.value) stored.value = *record.value;
    stored.producer_id = producer;
    machine.replay(stored);
  }
  void start() { machine.on_loaded(cluster_with({{"alpha", alpha}, {"beta", beta}}), now); }

  ErrorCode commit(const Commit& what) {
    messages::OffsetCommitRequest request;
    request.group_id = what.group;
    request.member_id = what.member;
    request.generation_id_or_member_epoch = what.generation;
    request.retention_time_ms = what.retention_ms;
    auto& topic = request.topics.emplace_back();
    topic.name = what.topic;
    topic.topic_id = what.topic_id;
    topic.partitions.push_back({what.partition, what.offset, 3, wire::Text(what.metadata)});
    machine.on_offset_commit(++last_, {"c", "/127.0.0.1", what.version}, request, now);
    return ErrorCode{answer<messages::OffsetCommitResponse>().topics.at(0).partitions.at(0).error_code};
  }

  ErrorCode commit_in_transaction(ProducerId producer, const Commit& what) {
    messages::TxnOffsetCommitRequest request;
    request.group_id = what.group;
    request.producer_id = producer;
    request.member_id = what.member;
    request.generation_id_or_member_epoch = what.generation;
    auto& topic = request.topics.emplace_back();
    topic.name = what.topic;
    topic.topic_id = what.topic_id;
    topic.partitions.push_back({what.partition, what.offset, 3, wire::Text(what.metadata)});
    machine.on_transactional_commit(++last_, {"c", "/127.0.0.1", what.version}, request, now);
    return ErrorCode{answer<messages::TxnOffsetCommitResponse>().topics.at(0).partitions.at(0).error_code};
  }

  using Fetched = messages::OffsetFetchResponse::OffsetFetchResponsePartitions;
  Fetched fetch(std::string_view topic, std::int32_t partition, const Uuid& topic_id = {},
                Offsets::Wanted wanted = Offsets::Wanted::newest, std::string_view group = "g") {
    messages::OffsetFetchRequest::OffsetFetchRequestGroup request;
    request.group_id = group;
    request.topics->push_back({topic, topic_id, {partition}});
    const auto fetched = machine.fetch_offsets(request, wanted);
    CHECK(fetched.error_code == 0);
    return fetched.topics.at(0).partitions.at(0);
  }
  Offset committed(std::string_view topic, std::int32_t partition, std::string_view group = "g") {
    return fetch(topic, partition, {}, Offsets::Wanted::newest, group).committed_offset;
  }

  messages::OffsetDeleteResponse delete_offset(std::string_view topic, std::int32_t partition) {
    messages::OffsetDeleteRequest request;
    request.group_id = "g";
    auto& asked = request.topics.emplace_back();
    asked.name = topic;
    asked.partitions.push_back({partition});
    machine.on_offset_delete(++last_, {"c", "/127.0.0.1", 0}, request, now);
    return answer<messages::OffsetDeleteResponse>();
  }
  ErrorCode delete_group(std::string_view group) {
    messages::DeleteGroupsRequest request;
    request.groups_names.emplace_back(group);
    machine.on_delete_groups(++last_, {"c", "/127.0.0.1", 2}, request, now);
    return ErrorCode{answer<messages::DeleteGroupsResponse>().results.at(0).error_code};
  }
  // A classic consumer that waits for others to join.
  void join(std::string_view group) {
    messages::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = 10'000;
    request.rebalance_timeout_ms = 60'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", wire::Blob()});
    machine.on_join(++last_, {"c", "/127.0.0.1", 3}, request, now);
  }

  // A classic consumer that is given a member id, and has to come again with it.
  std::string ask_to_join(std::string_view group) {
    messages::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = 10'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", wire::Blob()});
    machine.on_join(++last_, {"c", "/127.0.0.1", 9}, request, now);
    const auto response = answer<messages::JoinGroupResponse>();
    CHECK(ErrorCode{response.error_code} == ErrorCode::member_id_required);
    return response.member_id.str();
  }

  std::vector<std::string> groups(std::vector<std::string> states = {}, std::vector<std::string> types = {}) const {
    std::vector<std::string> ids;
    for (const auto& group : machine.list(states, types)) ids.push_back(group.group_id.str());
    return ids;
  }

  // Everything that is due by then, in its own time.
  void pass(Duration time) {
    const Instant end = now.instant + time;
    while (machine.next_deadline() <= end) {
      const Instant next = std::max(now.instant, machine.next_deadline());
      now.wall.ms += (next - now.instant).ms();
      now.instant = next;
      machine.tick(now);
    }
    now.wall.ms += (end - now.instant).ms();
    now.instant = end;
  }

  // What the machine has written so far.
  const std::vector<StateRecord>& log() {
    for (StateRecord& record : machine.take_records()) log_.push_back(std::move(record));
    return log_;
  }

  Now now{Instant{1'000'000'000}, WallTime{5'000'000'000}};

 private:
  template <class Response>
  Response answer() {
    std::vector<Answered> answers = machine.take_answers();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].request == last_);
    return std::get<Response>(std::move(answers[0].answer));
  }

  SilentSink sink_;
  RequestId last_ = 0;
  std::vector<StateRecord> log_;

 public:
  GroupMachine machine;
};

}  // namespace highwater::group::test
