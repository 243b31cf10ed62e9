// Requests to streams groups (KIP-1071). Like Kafka 4.4, it refuses regular expressions as sources and changes of the
// topology. Kafka: the streams parts of GroupMetadataManager.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/streams_group.h"
#include "broker/machines/group/topic_hashes.h"
#include "common/protocol/messages/streams_group_describe_response.h"

namespace highwater::group {

class StreamsGroups {
 public:
  StreamsGroups(Book& book, ClassicGroups& classic) : book_(book), classic_(classic) {}

  void on_heartbeat(RequestId request, const Caller& caller, const messages::StreamsGroupHeartbeatRequest& what,
                    Now now);
  void on_timer(const TimerKey& key, Now now);
  void on_loaded(Now now);
  messages::StreamsGroupDescribeResponse::DescribedGroup describe(std::string_view id) const;

 private:
  using Heartbeat = messages::StreamsGroupHeartbeatRequest;
  using Outcome = std::expected<StreamsHeartbeatAnswer, Refusal>;
  // A heartbeat that has passed all checks. Nothing has changed yet.
  struct Admitted {
    std::optional<StreamsTasks> owned;
    StreamsGroup::Configuration configuration;
    std::optional<StateRecord> topology_record;
    std::optional<StateRecord> member_record;
    std::optional<std::string> replaced;  // the static member that has left and whose place the joining one takes
    bool needs_assignment = false;        // because of the member's details
    bool changes_endpoint = false;
    std::optional<TaskOffsets> offsets;
    std::optional<TaskOffsets> end_offsets;
  };

  StreamsGroup* find(std::string_view id) const { return find_group<StreamsGroup>(book_, id); }
  void write(StateRecord record) { write_group_record<StreamsGroup>(book_, std::move(record)); }

  // streams_admission.cc
  static std::optional<Refusal> check_request(const Heartbeat& what);
  std::expected<Admitted, Refusal> admit(const Caller& caller, const Heartbeat& what);
  std::optional<Refusal> check_member(const Heartbeat& what, const std::optional<StreamsTasks>& owned) const;
  std::optional<Refusal> admit_topology(const Heartbeat& what, Admitted& admitted);

  // streams_static.cc
  std::optional<Refusal> check_instance(const StreamsGroup& group, const Heartbeat& what) const;
  void leave_temporarily(StreamsGroup& group, const std::string& member);
  void replace_member(StreamsGroup& group, const std::string& former, const std::string& member, StateRecord details);

  // streams_heartbeat.cc
  Outcome heartbeat(const Caller& caller, const Heartbeat& what, Now now);
  Outcome leave(const Heartbeat& what, Now now);
  StreamsGroup& store(const Heartbeat& what, Admitted& admitted, const StreamsGroupSettings& settings, Now now);
  void begin_epoch(const StreamsGroup& group, const StreamsEpochInputs& inputs);
  // Returns why the assignment is delayed; empty if it is not.
  std::string_view renew_target(StreamsGroup& group, const StreamsGroupSettings& settings, Now now);
  void renew_step(StreamsGroup& group, const StreamsGroupSettings& settings, Now now);
  // Returns whether the member's tasks changed.
  bool reconcile(StreamsGroup& group, const std::string& member, const std::optional<StreamsTasks>& owned, Now now);
  void set_rebalance_timer(const StreamsGroup& group, const std::string& member, Now now);
  void erase_member(StreamsGroup& group, const std::string& member);
  // Also begins an epoch.
  void remove_member(StreamsGroup& group, const std::string& member);
  bool waits_for_members(const StreamsGroup& group) const;

  // streams_describe.cc
  std::vector<messages::StreamsGroupHeartbeatResponse::EndpointToPartitions> endpoints(const StreamsGroup& group) const;

  Book& book_;
  ClassicGroups& classic_;
  TopicHashes hashes_;
};

}  // namespace highwater::group
