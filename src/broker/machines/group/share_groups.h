// Requests to share groups (KIP-932). Kafka: the share parts of GroupMetadataManager and GroupCoordinatorService.
//
// State in the share coordinator changes in three steps: a record announces the change, a ShareStateJob makes it, and
// a second record completes it. Requests that need a job wait while their group has one, so calls never overtake each
// other.
#pragma once

#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/machines/group/share_group.h"
#include "broker/machines/group/share_state_job.h"
#include "broker/machines/group/topic_hashes.h"
#include "common/protocol/messages/fwd.h"
#include "common/protocol/messages/share_group_describe_response.h"

namespace highwater::group {

class ShareGroups {
 public:
  explicit ShareGroups(Book& book) : book_(book) {}

  // share_heartbeat.cc
  void on_heartbeat(RequestId request, const Caller& caller, const messages::ShareGroupHeartbeatRequest& what, Now now);
  void on_session_timeout(const TimerKey& key);
  void on_loaded(Now now);
  messages::ShareGroupDescribeResponse::DescribedGroup describe(std::string_view id) const;

  // share_offsets.cc
  void on_alter_offsets(RequestId request, const messages::AlterShareGroupOffsetsRequest& what);
  void on_delete_offsets(RequestId request, const messages::DeleteShareGroupOffsetsRequest& what);
  void on_delete_group(RequestId request, const std::string& id);
  void on_image(const metadata::ImageHandle& before);
  std::optional<ShareStateJob> take_job();
  void on_job_done(const ShareStateJob& job, Now now);

 private:
  using Heartbeat = messages::ShareGroupHeartbeatRequest;
  using HeartbeatAnswer = std::expected<messages::ShareGroupHeartbeatResponse, Refusal>;
  using Completion = std::function<void(const ShareStateJob&, Now)>;
  struct RunningJob {
    Completion complete;
    std::deque<std::function<void()>> waiting;  // requests to repeat afterwards
  };

  ShareGroup* find(std::string_view id) const { return find_group<ShareGroup>(book_, id); }
  void write(StateRecord record) { write_group_record<ShareGroup>(book_, std::move(record)); }

  std::optional<Refusal> check_member(const Heartbeat& what) const;
  HeartbeatAnswer heartbeat(const Caller& caller, const Heartbeat& what, Now now);
  HeartbeatAnswer leave(const Heartbeat& what);
  void remove_member(ShareGroup& group, const std::string& member);
  void begin_epoch(ShareGroup& group);
  bool is_outdated(const ShareGroup& group);
  void renew_target(ShareGroup& group, Duration interval, Now now);
  void reconcile(ShareGroup& group, const std::string& member);

  enum class GroupEpoch : std::uint8_t { unchanged, raised };  // in this heartbeat
  // Returns whether nothing is left to initialize.
  bool initialize_partitions(ShareGroup& group, GroupEpoch group_epoch, Now now);
  void finish_initialization(const ShareStateJob& job);
  // Returns false, and writes nothing, if the record is too large.
  bool write_state(std::string_view id, const ShareStateIndex& index);
  // The calls that delete a topic's state; none if the topic is gone.
  void add_deletions(ShareStateJob& job, const Uuid& topic) const;
  // Returns whether `request` has to wait for the group's job, and is called after it.
  bool defer(std::string_view id, std::function<void()> request);
  void start_job(ShareStateJob job, Completion complete);

  Book& book_;
  TopicHashes hashes_;
  std::deque<ShareStateJob> new_jobs_;
  ById<RunningJob> running_;  // by group
};

}  // namespace highwater::group
