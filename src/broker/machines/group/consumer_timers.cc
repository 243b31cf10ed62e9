#include "broker/machines/group/consumer_groups.h"

namespace highwater::group {

namespace {

using Kind = TimerKey::Kind;

std::string_view reason_of(Kind kind) {
  if (kind == Kind::consumer_join) return "the classic member failed to join within the rebalance timeout";
  if (kind == Kind::consumer_sync) return "the member failed to sync within timeout";
  return "the member session expired";
}

}  // namespace

void ConsumerGroups::on_timer(const TimerKey& key, Now now) {
  ConsumerGroup* found = find(key.group);
  if (found == nullptr) return;
  ConsumerGroup& group = *found;
  const ConsumerMember* member = group.find(key.member);
  if (member == nullptr) return;
  if (key.kind == Kind::consumer_rebalance) {
    // A static member that left meanwhile has nothing to revoke.
    if (member->current.state != MemberState::unrevoked_partitions || member->current.epoch < 0) return;
    book_.log.info(
        "[GroupId {}] Member {} fenced from the group because it failed to transition from epoch {} within {}ms.",
        key.group, key.member, member->current.epoch, member->details.rebalance_timeout_ms);
  } else {
    book_.log.info("[GroupId {}] Member {} fenced from the group because {}.", key.group, key.member,
                   reason_of(key.kind));
  }
  remove_members(group, {key.member}, now);
}

}  // namespace highwater::group
