#include <fmt/core.h>

#include <map>

#include "client/consumer/fetcher.h"
#include "client/consumer/group_coordinator.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

using client::GroupPartition;
using client::GroupPartitions;

constexpr int looks_until_settled = 3;  // in a row

// Asks for what groups have committed, without being a member. When nobody writes any more, it waits until members have
// read and committed everything.
class GroupObserver : public io::sim::Program {
 public:
  GroupObserver(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    for (const Place& place : workload.places) partitions_.insert({place.topic, place.partition});
    client_.tasks().spawn(run());
  }

 private:
  using Offsets = std::map<GroupPartition, Offset>;
  Groups& groups() { return client_.workload().groups; }

  io::Task<void> run() {
    while (client_.writing()) {
      const auto& kinds = groups().kinds;
      co_await look_at(kinds[client_.random().below(kinds.size())].name);
      co_await client_.pause(1, 200);
    }
    int calm = 0;
    std::string missing = "nobody was answered";
    for (int attempt = 0; attempt < final_attempts_max && calm < looks_until_settled; ++attempt) {
      missing = co_await unfinished();
      calm = missing.empty() ? calm + 1 : 0;
      co_await client_.between_attempts();
    }
    if (calm < looks_until_settled) client_.check("in a healed world: " + missing, Checker::groups);
    groups().settled = true;
    client_.finished();
  }

  // What the group has committed; nothing when nobody says it.
  io::Task<std::optional<Offsets>> look_at(std::string group) {
    client::GroupCoordinator coordinator(client_.cluster(), group);
    const Instant begin = client_.now();
    const client::MemberIdentity nobody;
    const auto committed = co_await coordinator.committed(nobody, partitions_);
    if (!committed.has_value()) co_return std::nullopt;
    Offsets offsets;
    for (const auto& [partition, found] : *committed) {
      if (!found) continue;
      offsets[partition] = found->offset;
      const std::string value = committed_value(found->offset, found->metadata);
      const std::string key = committed_key(group, partition);
      client_.check(client_.workload().registers.read(key, value, begin, client_.now()), Checker::groups);
    }
    co_return offsets;
  }

  // Empty when every group has read everything.
  io::Task<std::string> unfinished() {
    client::Fetcher consumer(client_.cluster(), {});
    Offsets ends;
    for (const GroupPartition& partition : partitions_) {
      const auto end = co_await consumer.offset_for(partition.topic, partition.index, client::latest_timestamp);
      if (!end.has_value()) {
        client_.cluster().forget_topic(partition.topic);  // somebody else may lead it by now
        co_return fmt::format("nobody says where {}-{} ends", partition.topic, partition.index);
      }
      ends[partition] = *end;
    }
    for (const auto& [group, protocols] : groups().kinds) {
      const auto wrong = groups().history.unsettled(group, partitions_);
      if (wrong.has_value()) co_return fmt::format("in group {} {}", group, *wrong);
      const auto committed = co_await look_at(group);
      if (!committed.has_value()) co_return fmt::format("nobody says what {} has committed", group);
      for (const auto& [partition, end] : ends) {
        const auto found = committed->find(partition);
        const Offset offset = found == committed->end() ? no_offset : found->second;
        if (offset >= end || end == 0) continue;
        co_return fmt::format("{} has committed {} of {}-{}, which ends at {}", group, offset, partition.topic,
                              partition.index, end);
      }
    }
    co_return std::string();
  }

  GroupPartitions partitions_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_group_observer(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<GroupObserver>(process, workload, random);
}

}  // namespace highwater::sim
