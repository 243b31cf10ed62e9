// A rebalance from its reason to the next generation: members are asked to join again, and who does not is left behind.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/id_list.h"

namespace highwater::group {

using State = ClassicGroup::State;

namespace {

// Consumers that start at the same time come into the first generation together, whatever the initial delay is: a
// second rebalance would wait for a heartbeat of the first one. Kafka takes about as long to answer its first member.
constexpr Duration gathering_min = Duration::from_ms(10);

}  // namespace

void ClassicGroups::rebalance_or_complete(ClassicGroup& group, std::string_view reason, Now now) {
  if (group.state() == State::preparing_rebalance) return complete_when_joined(group, now);
  begin_rebalance(group, reason, now);
}

void ClassicGroups::begin_rebalance(ClassicGroup& group, std::string_view reason, Now now) {
  if (group.state() == State::completing_rebalance) {
    for (auto& [id, member] : group.members()) member.assignment = {};
    answer_syncs(group, ErrorCode::rebalance_in_progress, now);
  }
  group.forget_syncs();
  book_.timers.cancel({TimerKey::Kind::classic_sync, group.id(), {}});

  const bool is_initial = group.is_empty();
  group.transition(State::preparing_rebalance, now.wall);
  book_.log.info("Preparing to rebalance group {} in state {} with old generation {} (reason: {}).", group.id(),
                 group.state_name(), group.generation(), reason);

  const TimerKey join_timer{TimerKey::Kind::classic_join, group.id(), {}};
  if (is_initial) {
    const Duration step = book_.settings.initial_rebalance_delay;
    group.initial_delay = {.step = step, .remaining = std::max(group.rebalance_timeout() - step, Duration{})};
    book_.timers.set(join_timer, now.instant + std::max(step, gathering_min));
  } else if (group.all_joined()) {
    complete_join(group, now);
  } else {
    book_.timers.set(join_timer, now.instant + group.rebalance_timeout());
  }
}

void ClassicGroups::complete_when_joined(ClassicGroup& group, Now now) {
  // The first members of a group wait for more, even when all that are known have joined.
  const bool is_initial = group.previous_state() == State::empty;
  if (group.state() == State::preparing_rebalance && !is_initial && group.all_joined()) complete_join(group, now);
}

void ClassicGroups::on_initial_delay(ClassicGroup& group, Now now) {
  ClassicGroup::InitialDelay& delay = *group.initial_delay;
  if (!delay.member_added || delay.remaining == Duration{}) return complete_join(group, now);
  const Duration next = std::min(book_.settings.initial_rebalance_delay, delay.remaining);
  delay = {.step = next, .remaining = std::max(delay.remaining - delay.step, Duration{})};
  book_.timers.set({TimerKey::Kind::classic_join, group.id(), {}}, now.instant + next);
}

void ClassicGroups::remove_absent(ClassicGroup& group) {
  std::vector<std::string> absent;
  for (const auto& [id, member] : group.members()) {
    if (!member.join && !member.instance_id) absent.push_back(id);
  }
  if (absent.empty()) return;
  for (const std::string& id : absent) remove(group, id);
  book_.log.info("Group {} removed dynamic members who haven't joined: [{}]", group.id(), id_list(absent));
}

void ClassicGroups::complete_join(ClassicGroup& group, Now now) {
  group.initial_delay.reset();
  const TimerKey join_timer{TimerKey::Kind::classic_join, group.id(), {}};
  book_.timers.cancel(join_timer);
  remove_absent(group);

  const std::optional<std::string> old_leader = group.leader();
  if (!group.elect_joined_leader() && !group.members().empty()) {
    // Only static members are left, and none has joined. They stay until their sessions end.
    book_.log.error("Group {} could not complete rebalance because no members rejoined.", group.id());
    return book_.timers.set(join_timer, now.instant + group.rebalance_timeout());
  }
  if (old_leader != group.leader() && group.leader()) {
    book_.log.info(
        "Group leader {} of group {} failed to join before the rebalance timeout. Member {} is the leader now.",
        *old_leader, group.id(), *group.leader());
  }

  const bool begins_block = group.start_generation(book_.settings.generation_block, now.wall);
  if (group.is_empty()) {
    book_.log.info("Group {} with generation {} is now empty.", group.id(), group.generation());
    return book_.write(group.record());
  }
  if (begins_block) {
    // A group that is too large for its record gets no assignments either.
    StateRecord record = group.record_before();
    if (book_.can_store(record)) book_.write(std::move(record));
  }
  book_.log.info("Stabilized group {} generation {} with {} members.", group.id(), group.generation(),
                 group.members().size());
  for (auto& [id, member] : group.members()) {
    if (const auto waiting = group.set_join(member, std::nullopt)) answer_join(group, member, *waiting);
    member.is_new = false;
    start_session(group, member, now);
    group.expect_sync(member);
  }
  book_.timers.set({TimerKey::Kind::classic_sync, group.id(), {}}, now.instant + group.rebalance_timeout());
}

}  // namespace highwater::group
