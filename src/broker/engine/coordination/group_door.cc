#include "broker/engine/coordination/group_door.h"

#include "broker/engine/coordination/coordination_host.h"
#include "broker/machines/group/growth.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/txn_offset_commit_request.h"

namespace highwater::engine {

using namespace messages;
using api::ErrorCode;

GroupDoor::GroupDoor(Cores& cores, CoreIndex self, std::vector<CoordinationHost*> hosts,
                     const metadata::ImageHandle& image)
    : cores_(cores), self_(self), hosts_(std::move(hosts)), image_(image) {}

std::optional<StateHome> GroupDoor::home(std::string_view group) const {
  return home_of(cores_, *image_, api::group_offsets_topic, group);
}

std::vector<StateHome> GroupDoor::homes() const { return all_homes(cores_, *image_, api::group_offsets_topic); }

void GroupDoor::look(CoordinationHost& host, const TopicPartition& partition, Look<group::GroupMachine> look,
                     Release refuse) {
  host.requests().run(partition, [&host, partition, look = std::move(look), refuse = std::move(refuse)]() mutable {
    GroupCoordinator* coordinator = host.find_groups(partition);
    if (coordinator == nullptr) return refuse(ErrorCode::not_coordinator);
    coordinator->look(std::move(look), std::move(refuse));
  });
}

namespace {

template <class Response>
class Caller final : public GroupWaiter {
 public:
  explicit Caller(Reply<Coordinated<Response>> reply) : reply_(std::move(reply)) {}
  void answer(group::Answer&& answer) override { reply_.complete(std::get<Response>(std::move(answer))); }
  void refuse(ErrorCode error) override { reply_.complete(std::unexpected(error)); }

 private:
  Reply<Coordinated<Response>> reply_;
};

// Groups that are in use get the memory that new ones are refused.
template <class Request>
bool lacks_memory(GroupCoordinator& coordinator, const Request& request) {
  const MemoryGauge& memory = coordinator.memory();
  if constexpr (requires { group::growth_by(*coordinator.loaded_groups(), request); }) {
    if (!memory.has_reached(MemoryPressure::refuse_new) || coordinator.loaded_groups() == nullptr) return false;
    const group::Growth growth = group::growth_by(*coordinator.loaded_groups(), request);
    return growth == group::Growth::lasting ||
           (growth == group::Growth::in_group && memory.has_reached(MemoryPressure::exhausted));
  }
  return false;
}

// A request on its way to the machine. The coordinator adds the request's number and the time.
struct Asking {
  group::GroupMachine& machine;
  coordination::RequestId request;
  const group::Caller& caller;
  coordination::Now now;

  void hand_over(const JoinGroupRequest& what) const { machine.on_join(request, caller, what, now); }
  void hand_over(const SyncGroupRequest& what) const { machine.on_sync(request, caller, what, now); }
  void hand_over(const HeartbeatRequest& what) const { machine.on_heartbeat(request, caller, what, now); }
  void hand_over(const LeaveGroupRequest& what) const { machine.on_leave(request, caller, what, now); }
  void hand_over(const ConsumerGroupHeartbeatRequest& what) const {
    machine.on_consumer_heartbeat(request, caller, what, now);
  }
  void hand_over(const OffsetCommitRequest& what) const { machine.on_offset_commit(request, caller, what, now); }
  void hand_over(const TxnOffsetCommitRequest& what) const {
    machine.on_transactional_commit(request, caller, what, now);
  }
  void hand_over(const OffsetDeleteRequest& what) const { machine.on_offset_delete(request, caller, what, now); }
  void hand_over(const ShareGroupHeartbeatRequest& what) const {
    machine.on_share_heartbeat(request, caller, what, now);
  }
  void hand_over(const StreamsGroupHeartbeatRequest& what) const {
    machine.on_streams_heartbeat(request, caller, what, now);
  }
  void hand_over(const AlterShareGroupOffsetsRequest& what) const { machine.on_alter_share_offsets(request, what); }
  void hand_over(const DeleteShareGroupOffsetsRequest& what) const { machine.on_delete_share_offsets(request, what); }
  void hand_over(const DeleteGroupsRequest& what) const { machine.on_delete_groups(request, caller, what, now); }
};

}  // namespace

template <class Response, class Request>
io::Future<Coordinated<Response>> GroupDoor::ask(std::string_view group, const Request& request, group::Caller caller) {
  using Outcome = Coordinated<Response>;
  const std::optional<StateHome> home = this->home(group);
  if (!home.has_value()) return io::Future<Outcome>::ready(std::unexpected(ErrorCode::not_coordinator));
  auto kept = std::make_unique<Request>(request);
  own(*kept);
  return cores_.call<Outcome>(
      self_, home->core,
      [host = hosts_[home->core], partition = home->partition, kept = std::move(kept),
       caller = std::move(caller)](Reply<Outcome> reply) mutable {
        auto waiter = std::make_unique<Caller<Response>>(std::move(reply));
        host->requests().run(partition, [host, partition, kept = std::move(kept), caller = std::move(caller),
                                         waiter = std::move(waiter)]() mutable {
          GroupCoordinator* coordinator = host->find_groups(partition);
          if (coordinator == nullptr) return waiter->refuse(ErrorCode::not_coordinator);
          // Every client retries this error after a pause.
          if (lacks_memory(*coordinator, *kept)) return waiter->refuse(ErrorCode::coordinator_load_in_progress);
          if constexpr (std::is_same_v<Request, TxnOffsetCommitRequest>) {
            const ErrorCode error = coordinator->check_write({kept->producer_id, kept->producer_epoch, caller.guard});
            if (error != ErrorCode::none) return waiter->refuse(error);
          }
          coordinator->ask([&](group::GroupMachine& machine, coordination::RequestId number,
                               coordination::Now now) { Asking{machine, number, caller, now}.hand_over(*kept); },
                           std::move(waiter));
        });
      });
}

template io::Future<Coordinated<JoinGroupResponse>> GroupDoor::ask(std::string_view, const JoinGroupRequest&,
                                                                   group::Caller);
template io::Future<Coordinated<SyncGroupResponse>> GroupDoor::ask(std::string_view, const SyncGroupRequest&,
                                                                   group::Caller);
template io::Future<Coordinated<HeartbeatResponse>> GroupDoor::ask(std::string_view, const HeartbeatRequest&,
                                                                   group::Caller);
template io::Future<Coordinated<LeaveGroupResponse>> GroupDoor::ask(std::string_view, const LeaveGroupRequest&,
                                                                    group::Caller);
template io::Future<Coordinated<ConsumerGroupHeartbeatResponse>> GroupDoor::ask(std::string_view,
                                                                                const ConsumerGroupHeartbeatRequest&,
                                                                                group::Caller);
template io::Future<Coordinated<OffsetCommitResponse>> GroupDoor::ask(std::string_view, const OffsetCommitRequest&,
                                                                      group::Caller);
template io::Future<Coordinated<TxnOffsetCommitResponse>> GroupDoor::ask(std::string_view,
                                                                         const TxnOffsetCommitRequest&, group::Caller);
template io::Future<Coordinated<OffsetDeleteResponse>> GroupDoor::ask(std::string_view, const OffsetDeleteRequest&,
                                                                      group::Caller);
template io::Future<Coordinated<DeleteGroupsResponse>> GroupDoor::ask(std::string_view, const DeleteGroupsRequest&,
                                                                      group::Caller);
template io::Future<Coordinated<ShareGroupHeartbeatResponse>> GroupDoor::ask(std::string_view,
                                                                             const ShareGroupHeartbeatRequest&,
                                                                             group::Caller);
template io::Future<Coordinated<group::StreamsHeartbeatAnswer>> GroupDoor::ask(std::string_view,
                                                                               const StreamsGroupHeartbeatRequest&,
                                                                               group::Caller);
template io::Future<Coordinated<AlterShareGroupOffsetsResponse>> GroupDoor::ask(std::string_view,
                                                                                const AlterShareGroupOffsetsRequest&,
                                                                                group::Caller);
template io::Future<Coordinated<DeleteShareGroupOffsetsResponse>> GroupDoor::ask(std::string_view,
                                                                                 const DeleteShareGroupOffsetsRequest&,
                                                                                 group::Caller);

}  // namespace highwater::engine
