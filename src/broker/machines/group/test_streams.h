// For the tests of streams groups: a topology, and members that ask as clients do.
#pragma once

#include <set>

#include "broker/machines/group/streams_tasks.h"
#include "broker/machines/group/test_consumers.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"

namespace highwater::group::test {

using StreamsBeat = messages::StreamsGroupHeartbeatRequest;

// in -> subtopology 0 -> by-word -> subtopology 1, which has a store.
inline StreamsBeat::Topology counting_topology() {
  StreamsBeat::Topology topology{0, std::vector<StreamsBeat::Subtopology>(2)};
  topology.subtopologies[0].subtopology_id = "0";
  topology.subtopologies[0].source_topics = {"in"};
  topology.subtopologies[0].repartition_sink_topics = {"by-word"};
  topology.subtopologies[1].subtopology_id = "1";
  topology.subtopologies[1].repartition_source_topics = {{"by-word", 0, 0, {}}};
  topology.subtopologies[1].state_changelog_topics = {{"counts", 0, 2, {{"cleanup.policy", "compact"}}}};
  return topology;
}

inline GroupSettings without_delays() {
  GroupSettings settings;
  settings.streams.initial_delay = {};
  settings.streams.times.defaults.assignment_interval = {};
  return settings;
}

inline void create_counting_topics(Coordinator& node, std::int32_t partitions) {
  for (const char* name : {"in", "by-word", "counts"}) node.set_topic(name, partitions);
}

// A client that adopts each assignment at once, and reports it with its next heartbeat.
struct StreamsClient {
  std::string id;
  std::string process = id;
  StreamsBeat::Topology topology = counting_topology();
  std::int32_t epoch = 0;
  StreamsTasks tasks = {};
  std::int16_t version = 0;
  std::optional<std::string> instance = {};
  ClientTags tags = {};
  TaskOffsets offsets = {};  // sent from version 1 on
  TaskOffsets end_offsets = {};

  StreamsBeat request() const {
    StreamsBeat what;
    what.group_id = "g";
    what.member_id = id;
    what.member_epoch = epoch;
    what.endpoint_information_epoch = -1;
    list_tasks(tasks, what.active_tasks.emplace(), what.standby_tasks.emplace(), what.warmup_tasks.emplace());
    what.instance_id = instance;
    if (version >= 1)
      for (const auto& [from, to] :
           {std::pair(&offsets, &what.task_offsets), std::pair(&end_offsets, &what.task_end_offsets)}) {
        to->emplace();
        for (const auto& [task, offset] : *from) (*to)->push_back({task.subtopology, task.partition, offset});
      }
    if (epoch != 0) return what;
    what.client_tags.emplace();
    for (const auto& [key, value] : tags) what.client_tags->push_back({key, value});
    what.rebalance_timeout_ms = 10'000;
    what.process_id = process;
    what.user_endpoint = {process, 80};
    what.topology = topology;
    return what;
  }
  static StreamsHeartbeatAnswer send(Coordinator& node, const StreamsBeat& what, std::int16_t version = 0) {
    return node.ask<StreamsHeartbeatAnswer>(&GroupMachine::on_streams_heartbeat, what, version);
  }
  ErrorCode error(Coordinator& node) const { return ErrorCode{send(node, request(), version).response.error_code}; }
  std::size_t count(TaskRole role) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(tasks, [&](const auto& task) { return task.first.role == role; }));
  }
  StreamsHeartbeatAnswer beat(Coordinator& node) {
    StreamsHeartbeatAnswer answer = send(node, request(), version);
    const auto& response = answer.response;
    REQUIRE(response.error_code == 0);
    epoch = response.member_epoch;
    if (response.active_tasks)
      tasks = tasks_of(*response.active_tasks, *response.standby_tasks, *response.warmup_tasks);
    return answer;
  }
};

inline StreamsClient reporting_client(const std::string& id) { return {.id = id, .version = 1}; }

// Enough heartbeats for everything that does not wait for time or state.
inline void settle(Coordinator& node, std::initializer_list<StreamsClient*> clients) {
  for (int round = 0; round < 8; ++round)
    for (StreamsClient* client : clients) client->beat(node);
}

inline std::int32_t streams_epoch(const Coordinator& node) {
  return node.machine.describe_streams_group("g").group_epoch;
}

inline std::vector<StreamsStatus> status_codes(const StreamsHeartbeatAnswer& answer) {
  std::vector<StreamsStatus> codes;
  for (const auto& status : *answer.response.status) codes.push_back(StreamsStatus{status.status_code});
  return codes;
}

inline std::string streams_state(const Coordinator& node) {
  return node.machine.describe_streams_group("g").group_state.str();
}

inline ErrorCode commit_input(Coordinator& node, std::string_view member, std::int32_t epoch, std::int32_t partition) {
  messages::OffsetCommitRequest request;
  request.group_id = "g";
  request.member_id = member;
  request.generation_id_or_member_epoch = epoch;
  request.topics.emplace_back().name = "in";
  request.topics[0].partitions.emplace_back().partition_index = partition;
  const auto response = node.ask<messages::OffsetCommitResponse>(&GroupMachine::on_offset_commit, request, 9);
  return ErrorCode{response.topics.at(0).partitions.at(0).error_code};
}

inline void check_exclusive(const std::vector<StreamsClient>& clients) {
  std::set<StreamsTask> active;
  std::set<std::pair<std::string, StreamsTask>> in_process;
  bool is_exclusive = true;
  for (const StreamsClient& client : clients)
    for (const auto& [task, unused] : client.tasks) {
      if (task.role == TaskRole::active && !active.insert(task).second) is_exclusive = false;
      if (!in_process.emplace(client.process, task.as(TaskRole::active)).second) is_exclusive = false;
    }
  CHECK(is_exclusive);
}

}  // namespace highwater::group::test
