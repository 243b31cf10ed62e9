// The state of one streams group (KIP-1071) and its records. As in a consumer group, members move towards a target
// assignment one heartbeat at a time, but what is assigned are the tasks of a topology. Kafka: StreamsGroup.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/assigned_group.h"
#include "broker/machines/group/streams_tasks.h"
#include "broker/machines/group/streams_topology.h"

namespace highwater::group {

struct StreamsMember {
  struct Endpoint {
    std::string host;
    std::uint16_t port = 0;

    std::size_t heap_bytes() const { return heap_bytes_of(host); }
    bool operator==(const Endpoint&) const = default;
  };
  struct Details {
    std::optional<std::string> instance_id;
    std::optional<std::string> rack_id;
    std::string client_id;
    std::string client_host;
    std::int32_t rebalance_timeout_ms = -1;
    std::int32_t topology_epoch = -1;
    std::string process_id;
    std::optional<Endpoint> endpoint;  // for interactive queries
    ClientTags tags;

    std::size_t heap_bytes() const {
      return heap_bytes_of(instance_id, rack_id, client_id, client_host, process_id, endpoint, tags);
    }
    bool operator==(const Details&) const = default;
  };
  enum class State : std::int8_t { stable = 1, unrevoked_tasks = 2, unreleased_tasks = 3, unknown = 127 };
  struct Current {
    std::int32_t epoch = 0;
    std::int32_t previous_epoch = 0;
    State state = State::stable;
    StreamsTasks assigned;
    StreamsTasks revoking;

    bool is_reconciled_to(std::int32_t target_epoch) const { return state == State::stable && epoch == target_epoch; }
    std::size_t heap_bytes() const { return heap_bytes_of(assigned, revoking); }
    bool operator==(const Current&) const = default;
  };
  // What heartbeats have told this coordinator about the member's local state. It is not stored.
  struct Progress {
    std::optional<bool> is_reported;  // whether the client sends offsets; unknown before its first heartbeat
    GroupValue<TaskOffsets> offsets;
    GroupValue<TaskOffsets> end_offsets;
  };
  GroupValue<Details> details;
  GroupValue<Current> current;
  Progress progress;
};

// What a group epoch was started with, besides its members.
struct StreamsEpochInputs {
  std::int64_t metadata_hash = 0;
  std::int32_t validated_topology_epoch = -1;  // -1: the topics do not fit the topology
  std::map<std::string, std::string> assignment_configs;

  std::size_t heap_bytes() const { return heap_bytes_of(assignment_configs); }
  bool operator==(const StreamsEpochInputs&) const = default;
};

// The topology epochs for which Kafka's topology description plug-in has stored or refused a description (KIP-1331).
// They are only carried over, so that a Kafka node can still delete what its plug-in holds.
struct DescriptionEpochs {
  std::int32_t stored = -1;
  std::int32_t failed = -1;
};

// What the members reconcile to in one assignment epoch: the target assignment without the moves that wait for a copy
// of the task's state (streams_warmup.h).
struct AssignmentStep {
  std::map<std::string, StreamsTasks, std::less<>> tasks;  // of the members for which it is not their target
  std::map<StreamsTask, Instant> copied_since;             // when a move began to wait for the copy that exists now

  std::size_t heap_bytes() const { return heap_bytes_of(tasks, copied_since); }
};

class StreamsGroup final : public Group {
 public:
  static constexpr Type kind = Type::streams;
  static constexpr std::int16_t epoch_record = 17;
  static bool is_record(std::int16_t type) { return type == epoch_record || (type >= 19 && type <= 23); }
  static bool is_member_record(std::int16_t type);

  using Group::Group;

  Type type() const override { return kind; }
  std::string_view state_name() const override;
  std::string_view protocol_type() const override { return "streams"; }
  bool is_empty() const override { return members_.empty(); }
  std::size_t member_count() const override { return members_.size(); }
  ErrorCode check_commit(const Committer& who) const override;
  ErrorCode check_partition_commit(const Committer& who, const CommitTopic& topic,
                                   std::int32_t partition) const override;
  ErrorCode check_fetch(std::string_view member_id, std::int32_t member_epoch) const override;
  ErrorCode check_offset_delete() const override { return ErrorCode::none; }
  ErrorCode check_delete() const override { return is_empty() ? ErrorCode::none : ErrorCode::non_empty_group; }
  bool is_subscribed_to(std::string_view topic) const override;
  std::optional<std::int64_t> idle_since(std::int64_t commit_timestamp, std::string_view /*topic*/) const override {
    return commit_or_departure(commit_timestamp);
  }
  void add_tombstones(std::vector<StateRecord>& records) const override;
  Violation invariant_violation(const Timers& timers) const override;
  Violation preserved_violation() const override;

  const GroupEpochs& epochs() const { return epochs_; }
  const StreamsEpochInputs& inputs() const { return inputs_; }
  const DescriptionEpochs& description_epochs() const { return description_epochs_; }
  const std::shared_ptr<const StreamsTopology>& topology() const { return topology_; }  // null only in a partial log
  const ById<StreamsMember>& members() const { return members_; }
  const StreamsMember* find(std::string_view member) const;
  // The id of the member with this instance id, or null.
  const std::string* static_member(std::string_view instance) const;
  const StreamsTasks* target_of(std::string_view member) const;
  // The member's part of `step`.
  const StreamsTasks& step_of(std::string_view member) const;
  // Whether another member keeps this one from having the task. A task must not be active twice, nor twice in one
  // process: both copies would use the same state directory.
  bool is_unreleased(const StreamsTask& task, const StreamsMember& member) const;

  // Returns false if the value cannot be decoded.
  bool apply(const GroupRecordKey& key, std::optional<ByteView> value);

  // The rest is not stored.
  struct Configuration {
    std::shared_ptr<const ConfiguredTopology> topology;  // null until a heartbeat has configured it
    std::int64_t metadata_hash = 0;
    Offset image_offset = no_offset;  // at which the hash was computed
  };
  Configuration configuration;
  std::optional<GroupText> shutdown_requester;  // until all members have left
  void end_shutdown_if_all_left();
  std::int32_t endpoints_epoch = 0;
  GroupValue<AssignmentStep> step;
  std::optional<std::int32_t> step_epoch;  // the assignment epoch for which it was planned
  Instant step_review_at;                  // from when on a stable group plans it again
  StreamsMember::Progress& progress_of(const std::string& member) { return members_.at(member).progress; }

 private:
  void set_current(StreamsMember& member, StreamsMember::Current current);
  void set_details(const std::string& member, StreamsMember::Details details);
  void remove_member(const std::string& member);

  GroupEpochs epochs_;  // Preserved: each member's epoch <= the assignment epoch <= the group epoch.
  GroupValue<StreamsEpochInputs> inputs_;
  DescriptionEpochs description_epochs_;
  std::shared_ptr<const StreamsTopology> topology_;  // Preserved: not null while there are members.
  // Invariant: each has a session timer, and a rebalance timer exactly if it must revoke tasks and has not left.
  // Preserved: only such a member has tasks in `revoking`, and none is assigned a task in two roles.
  ById<StreamsMember> members_;
  // Instance id to member id. Invariant: that member has the instance id. Preserved: every static member is listed.
  ById<GroupText> static_members_;
  ById<GroupValue<StreamsTasks>> targets_;  // Preserved: only of members; no task is active in two.
  // Invariant: exactly the members that have a task or are revoking it. Preserved: an active task has one.
  CountedMap<StateKind::groups, GroupValue<StreamsTask>, CountedVector<StateKind::groups, const StreamsMember*>>
      owners_;
};

namespace streams_records {

StateRecord epoch(std::string_view group, std::int32_t epoch, const StreamsEpochInputs& inputs,
                  const DescriptionEpochs& descriptions);
StateRecord assignment_epoch(std::string_view group, std::int32_t epoch, WallTime now);
StateRecord topology(std::string_view group, const messages::StreamsGroupTopologyValue& topology);
StateRecord details(std::string_view group, std::string_view member, const StreamsMember::Details& details);
StateRecord target(std::string_view group, std::string_view member, const StreamsTasks& tasks);
StateRecord current(std::string_view group, std::string_view member, const StreamsMember::Current& current);
// In the order that Kafka's loader requires.
std::vector<StateRecord> member_tombstones(std::string_view group, std::string_view member);

}  // namespace streams_records

}  // namespace highwater::group
