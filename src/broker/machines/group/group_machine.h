// All groups of one partition of `__consumer_offsets`: the machine that engine/coordination hosts. Passes each request
// to the part that knows it (classic_groups.h, consumer_groups.h, share_groups.h, streams_groups.h, offsets.h) and
// answers what concerns groups of any kind. Kafka: GroupCoordinatorShard.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/group/book.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/consumer_groups.h"
#include "broker/machines/group/offsets.h"
#include "broker/machines/group/share_state_job.h"
#include "common/protocol/messages/describe_groups_response.h"
#include "common/protocol/messages/fwd.h"
#include "common/protocol/messages/list_groups_response.h"
#include "common/protocol/messages/share_group_describe_response.h"
#include "common/protocol/messages/streams_group_describe_response.h"

namespace highwater::group {

class ShareGroups;
class StreamsGroups;

class GroupMachine final : public coordination::Machine {
 public:
  GroupMachine(GroupSettings settings, Random random, Logger log);
  ~GroupMachine() override;

  // Each request gets one answer from take_answers(), at once or in a later step.
  void on_join(RequestId request, const Caller& caller, const messages::JoinGroupRequest& what, Now now);
  void on_sync(RequestId request, const Caller& caller, const messages::SyncGroupRequest& what, Now now);
  void on_heartbeat(RequestId request, const Caller& caller, const messages::HeartbeatRequest& what, Now now);
  void on_leave(RequestId request, const Caller& caller, const messages::LeaveGroupRequest& what, Now now);
  void on_consumer_heartbeat(RequestId request, const Caller& caller,
                             const messages::ConsumerGroupHeartbeatRequest& what, Now now);
  void on_offset_commit(RequestId request, const Caller& caller, const messages::OffsetCommitRequest& what, Now now);
  void on_transactional_commit(RequestId request, const Caller& caller, const messages::TxnOffsetCommitRequest& what,
                               Now now);
  void on_offset_delete(RequestId request, const Caller& caller, const messages::OffsetDeleteRequest& what, Now now);
  void on_share_heartbeat(RequestId request, const Caller& caller, const messages::ShareGroupHeartbeatRequest& what,
                          Now now);
  void on_streams_heartbeat(RequestId request, const Caller& caller, const messages::StreamsGroupHeartbeatRequest& what,
                            Now now);
  // These two requests must own their bytes: they may be kept until the group's ShareStateJob is done.
  void on_alter_share_offsets(RequestId request, const messages::AlterShareGroupOffsetsRequest& what);
  void on_delete_share_offsets(RequestId request, const messages::DeleteShareGroupOffsetsRequest& what);
  // The request names exactly one group.
  void on_delete_groups(RequestId request, const Caller& caller, const messages::DeleteGroupsRequest& what, Now now);

  // Questions. Their answers wait, like all others, until what was written before is below the watermark.
  messages::OffsetFetchResponse::OffsetFetchResponseGroup fetch_offsets(
      const messages::OffsetFetchRequest::OffsetFetchRequestGroup& request, Offsets::Wanted wanted) const {
    return offsets_.fetch(request, wanted);
  }
  messages::DescribeGroupsResponse::DescribedGroup describe(std::string_view group, std::int16_t version) const;
  messages::ConsumerGroupDescribeResponse::DescribedGroup describe_consumer_group(std::string_view group) const;
  messages::ShareGroupDescribeResponse::DescribedGroup describe_share_group(std::string_view group) const;
  messages::StreamsGroupDescribeResponse::DescribedGroup describe_streams_group(std::string_view group) const;
  // The partitions for which a share group has state in the share coordinator.
  Partitions share_partitions(std::string_view group) const;
  // Filters in any letter case; empty ones let everything pass.
  std::vector<messages::ListGroupsResponse::ListedGroup> list(std::span<const std::string> states,
                                                              std::span<const std::string> types) const;

  // For metrics. These include changes that are not committed yet.
  const auto& groups() const { return book_.groups; }
  const Offsets& offsets() const { return offsets_; }

  void replay(const coordination::StoredRecord& record) override;
  void replay_marker(ProducerId producer, coordination::TransactionEnd end) override;
  void on_loaded(const metadata::ImageHandle& image, Now now) override;
  void on_image(const metadata::ImageHandle& image, Now now) override;
  void tick(Now now) override;
  Instant next_deadline() const override;
  std::vector<StateRecord> take_records() override;

  std::vector<Answered> take_answers();
  std::optional<PatternJob> take_pattern_job() { return consumer_.take_pattern_job(); }
  void on_patterns_resolved(PatternResult result, Now now) { consumer_.on_patterns_resolved(std::move(result), now); }
  std::optional<ShareStateJob> take_share_state_job();
  void on_share_state_job_done(const ShareStateJob& job, Now now);
  Rebalances take_rebalances() { return std::exchange(book_.rebalances, {}); }

  // A record that the log would refuse costs the whole machine its state. With this the machine refuses the one request
  // or group that would need it.
  void ask_before_writing(std::function<bool(const StateRecord&)> can_store) { book_.can_store = std::move(can_store); }

  // Settings of the broker or of single groups changed.
  void configure(GroupSettings settings) { book_.settings = std::move(settings); }

 private:
  Book book_;
  ClassicGroups classic_{book_};
  ConsumerGroups consumer_{book_, classic_};
  std::unique_ptr<ShareGroups> share_;
  std::unique_ptr<StreamsGroups> streams_;
  const ConsumerGroup* consumer_group(std::string_view id) const;
  ErrorCode delete_group(std::string_view id);
  void on_timer(const TimerKey& key, Now now);
  void expire_some(Now now);

  Offsets offsets_{book_, classic_};
  Instant next_expiry_ = Instant::never();
  std::string expired_up_to_;  // the group that the present round of expiry came to
};

}  // namespace highwater::group
