// Groups come from the log, from nothing, or from consumer groups.

#include <fmt/format.h>

#include <utility>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "common/foundation/base/check.h"
#include "common/protocol/messages/group_metadata_key.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using State = ClassicGroup::State;

std::optional<std::string> string_of(const std::optional<wire::Text>& text) {
  return text.transform([](const wire::Text& some) { return some.str(); });
}

ClassicMember member_of(const messages::GroupMetadataValue::MemberMetadata& stored, std::string protocol) {
  const ByteView subscription = stored.subscription.view();
  const ByteView assignment = stored.assignment.view();
  return {.id = stored.member_id.str(),
          .instance_id = string_of(stored.group_instance_id),
          .client_id = stored.client_id.str(),
          .client_host = stored.client_host.str(),
          .rebalance_timeout_ms = stored.rebalance_timeout == -1 ? stored.session_timeout : stored.rebalance_timeout,
          .session_timeout_ms = stored.session_timeout,
          .protocols = std::vector<MemberProtocol>{{std::move(protocol), {subscription.begin(), subscription.end()}}},
          .assignment = std::vector(assignment.begin(), assignment.end())};
}

}  // namespace

ClassicGroup& ClassicGroups::create(std::string_view id, Now now) {
  const auto [place, added] = book_.groups.emplace(
      id, std::make_unique<ClassicGroup>(std::string(id), ClassicGroup::Start{.state_since = now.wall.ms}));
  HW_CHECK(added);
  auto& group = static_cast<ClassicGroup&>(*place->second);
  book_.write(group.record());
  return group;
}

void ClassicGroups::replay(const messages::GroupMetadataKey& key, const messages::GroupMetadataValue* value) {
  const std::string_view id = key.group.view();
  if (value == nullptr) {
    if (find(id) != nullptr) book_.groups.erase(book_.groups.find(id));
    return;
  }
  auto group = std::make_unique<ClassicGroup>(
      std::string(id),
      ClassicGroup::Start{
          .state = value->members.empty() ? State::empty : State::stable,
          .generation = value->generation,
          .protocol_type = value->protocol_type.empty() ? std::nullopt : std::optional(value->protocol_type.str()),
          .protocol = string_of(value->protocol),
          .leader = string_of(value->leader),
          .state_since = value->current_state_timestamp,
          .is_loaded = true});
  for (const auto& member : value->members) {
    if (group->has(member.member_id.view())) continue;
    group->add(member_of(member, value->protocol ? value->protocol->str() : ""), value->protocol_type.view());
  }
  group->choose_protocol();
  book_.groups.insert_or_assign(std::string(id), std::move(group));
}

void ClassicGroups::on_loaded(Now now) {
  for (const auto& [id, any] : book_.groups) {
    ClassicGroup* group = find(id);
    if (group == nullptr) continue;
    const std::size_t size = group->members().size();
    book_.log.info("Loaded classic group {} with {} members.", id, size);
    for (const auto& [member_id, member] : group->members()) start_session(*group, member, now);
    const std::int32_t block = book_.settings.generation_block;
    if (size > 0 && block > 0 && group->generation() > 0 && group->generation() % block == 0) {
      // The log is all that heard of this generation, and the leader of the next has not assigned. Members that are new
      // have nothing yet, and what belonged to those who went is nobody's.
      begin_rebalance(*group, fmt::format("Generation {} never received an assignment.", group->generation()), now);
      continue;
    }
    const auto size_max = static_cast<std::size_t>(book_.settings.classic_size_max);
    if (size <= size_max) continue;
    // The maximum was lowered. Members may commit their offsets before the last to come have to go.
    begin_rebalance(*group, fmt::format("Freshly-loaded group {} (size {}) is over capacity {}.", id, size, size_max),
                    now);
  }
}

void ClassicGroups::adopt(std::unique_ptr<ClassicGroup> group, Now now,
                          std::optional<std::string_view> rebalance_reason) {
  ClassicGroup& adopted = *group;
  // A coordinator that takes over before the rebalance has ended would leave to nobody what those had who went.
  book_.write(rebalance_reason ? adopted.record_to_rebalance(book_.settings.generation_block) : adopted.record());
  book_.groups.insert_or_assign(adopted.id(), std::move(group));
  for (const auto& [id, member] : adopted.members()) start_session(adopted, member, now);
  if (rebalance_reason) begin_rebalance(adopted, *rebalance_reason, now);
}

void ClassicGroups::release(ClassicGroup& group) {
  for (auto& [id, member] : group.members()) {
    if (const auto waiting = group.set_join(member, std::nullopt)) {
      refuse(*waiting, id, ErrorCode::rebalance_in_progress);
    }
    if (const auto waiting = std::exchange(member.sync, std::nullopt)) {
      messages::SyncGroupResponse answer;
      answer.error_code = api::wire_code(ErrorCode::rebalance_in_progress);
      book_.answer(*waiting, std::move(answer));
    }
  }
  book_.timers.cancel_all(group.id());
}

}  // namespace highwater::group
