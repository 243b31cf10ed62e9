#include "broker/machines/group/classic_group.h"

#include <algorithm>
#include <utility>

#include "broker/machines/coordination/state_records.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"
#include "common/foundation/wire/reader.h"
#include "common/machines/configs/java_order.h"
#include "common/protocol/messages/consumer_protocol_subscription.h"
#include "common/protocol/messages/group_metadata_key.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

constexpr std::int16_t written_version = 3;  // GroupCoordinatorRecordHelpers.GROUP_METADATA_VALUE_VERSION

wire::Text text_of(const std::optional<std::string>& text) { return text ? wire::Text(*text) : wire::Text(); }

// A client may name a protocol twice; it counts once, with what was said first.
std::set<std::string_view> names_of(std::span<const MemberProtocol> protocols) {
  std::set<std::string_view> names;
  for (const MemberProtocol& protocol : protocols) names.insert(protocol.name);
  return names;
}

}  // namespace

ByteView ClassicMember::metadata(std::string_view protocol) const {
  const auto found = std::ranges::find(protocols, protocol, &MemberProtocol::name);
  return found == protocols.end() ? ByteView{} : ByteView(found->metadata);
}

ClassicGroup::ClassicGroup(std::string id, Start start) : Group(std::move(id)), now_(std::move(start)) {}

std::string_view ClassicGroup::state_name() const {
  switch (now_.state) {
    case State::empty:
      return "Empty";
    case State::preparing_rebalance:
      return "PreparingRebalance";
    case State::completing_rebalance:
      return "CompletingRebalance";
    case State::stable:
      return "Stable";
  }
  return {};
}

std::string_view ClassicGroup::protocol_type() const {
  return now_.protocol_type ? std::string_view(*now_.protocol_type) : std::string_view();
}

ClassicMember* ClassicGroup::find(std::string_view member) {
  const auto found = members_.find(member);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* ClassicGroup::static_member(std::string_view instance_id) const {
  const auto found = static_members_.find(instance_id);
  return found == static_members_.end() ? nullptr : &found->second;
}

ErrorCode ClassicGroup::check_member(std::string_view member, std::optional<std::string_view> instance_id) const {
  if (instance_id) {
    const std::string* owner = static_member(*instance_id);
    if (owner == nullptr) return ErrorCode::unknown_member_id;
    if (*owner != member) return ErrorCode::fenced_instance_id;
  }
  return has(member) ? ErrorCode::none : ErrorCode::unknown_member_id;
}

bool ClassicGroup::supports(std::string_view protocol_type, std::span<const MemberProtocol> protocols) const {
  if (now_.state == State::empty) return !protocol_type.empty() && !protocols.empty();
  if (now_.protocol_type != protocol_type) return false;
  return std::ranges::any_of(protocols, [&](const MemberProtocol& protocol) {
    const auto found = speakers_.find(protocol.name);
    return (found == speakers_.end() ? 0 : found->second) == members_.size();
  });
}

void ClassicGroup::count(const ClassicMember& member, int by) {
  for (const std::string_view name : names_of(member.protocols)) {
    auto found = speakers_.find(name);
    if (found == speakers_.end()) found = speakers_.emplace(name, 0).first;
    found->second += static_cast<std::size_t>(by);
    if (found->second == 0) speakers_.erase(found);
  }
}

ClassicMember& ClassicGroup::add(ClassicMember member, std::string_view protocol_type) {
  if (members_.empty()) now_.protocol_type = protocol_type;
  if (!now_.leader) now_.leader = member.id;
  if (member.instance_id) static_members_.insert_or_assign(*member.instance_id, member.id);
  if (const auto pending = pending_.find(member.id); pending != pending_.end()) pending_.erase(pending);
  count(member, 1);
  if (member.join) ++waiting_joins_;
  std::string id = member.id;
  const auto [place, added] = members_.emplace(std::move(id), std::move(member));
  HW_CHECK(added);
  return place->second;
}

std::optional<ClassicMember> ClassicGroup::remove(std::string_view member) {
  if (const auto pending = pending_.find(member); pending != pending_.end()) pending_.erase(pending);
  const auto found = members_.find(member);
  if (found == members_.end()) return std::nullopt;
  ClassicMember removed = std::move(found->second);
  members_.erase(found);
  count(removed, -1);
  if (removed.join) --waiting_joins_;
  if (removed.owes_sync) --owed_syncs_;
  if (removed.instance_id) static_members_.erase(*removed.instance_id);
  if (is_leader(removed.id)) {
    now_.leader.reset();
    if (!members_.empty()) now_.leader = members_.begin()->first;
  }
  return removed;
}

ClassicMember& ClassicGroup::replace_static(std::string_view instance_id, std::string new_member) {
  const auto of_instance = static_members_.find(instance_id);
  HW_CHECK(of_instance != static_members_.end());
  auto node = members_.extract(of_instance->second);
  HW_CHECK(!node.empty() && !node.mapped().join && !node.mapped().sync);
  if (is_leader(of_instance->second)) now_.leader = new_member;
  of_instance->second = new_member;
  node.key() = new_member;
  node.mapped().id = std::move(new_member);
  node.mapped().is_new = false;
  return members_.insert(std::move(node)).position->second;
}

void ClassicGroup::update(ClassicMember& member, std::vector<MemberProtocol> protocols,
                          std::int32_t rebalance_timeout_ms, std::int32_t session_timeout_ms) {
  count(member, -1);
  member.protocols = std::move(protocols);
  count(member, 1);
  member.rebalance_timeout_ms = rebalance_timeout_ms;
  member.session_timeout_ms = session_timeout_ms;
}

std::optional<coordination::RequestId> ClassicGroup::set_join(ClassicMember& member,
                                                              std::optional<coordination::RequestId> request) {
  if (request && !member.join) ++waiting_joins_;
  if (!request && member.join) --waiting_joins_;
  return std::exchange(member.join, request);
}

void ClassicGroup::expect_sync(ClassicMember& member) {
  if (!std::exchange(member.owes_sync, true)) ++owed_syncs_;
}

void ClassicGroup::forget_sync(ClassicMember& member) {
  if (std::exchange(member.owes_sync, false)) --owed_syncs_;
}

void ClassicGroup::forget_syncs() {
  if (owed_syncs_ == 0) return;
  for (auto& [id, member] : members_) member.owes_sync = false;
  owed_syncs_ = 0;
}

std::vector<std::string> ClassicGroup::members_without_sync() const {
  std::vector<std::string> found;
  for (const auto& [id, member] : members_) {
    if (member.owes_sync) found.push_back(id);
  }
  return found;
}

Duration ClassicGroup::rebalance_timeout() const {
  std::int32_t longest = 0;
  for (const auto& [id, member] : members_) longest = std::max(longest, member.rebalance_timeout_ms);
  return Duration::from_ms(longest);
}

bool ClassicGroup::elect_joined_leader() {
  if (!now_.leader) return false;
  const ClassicMember* leader = find(*now_.leader);
  if (leader != nullptr && leader->join) return true;
  const auto joined = std::ranges::find_if(members_, [](const auto& entry) { return entry.second.join.has_value(); });
  if (joined == members_.end()) return false;
  now_.leader = joined->first;
  return true;
}

std::string ClassicGroup::vote() const {
  HW_CHECK(!members_.empty());
  std::map<std::string_view, std::size_t> votes;
  std::vector<std::string_view> names;
  for (const auto& [id, member] : members_) {
    const auto liked = std::ranges::find_if(member.protocols, [&](const MemberProtocol& protocol) {
      const auto found = speakers_.find(protocol.name);
      return found != speakers_.end() && found->second == members_.size();
    });
    if (liked != member.protocols.end() && ++votes[liked->name] == 1) names.emplace_back(liked->name);
  }
  // Of protocols with equally many votes Kafka takes the first in the order of a Java map.
  std::string_view best;
  std::size_t most = 0;
  for (const std::string_view name : configs::java_order(std::move(names))) {
    if (votes[name] <= most) continue;
    most = votes[name];
    best = name;
  }
  return std::string(best);
}

void ClassicGroup::choose_protocol() {
  now_.protocol.reset();
  if (!members_.empty()) now_.protocol = vote();
  read_subscriptions();
}

void ClassicGroup::read_subscriptions() {
  topics_.reset();
  if (!uses_consumer_protocol()) return;
  GroupTexts topics;
  for (const auto& [id, member] : members_) {
    const ByteView bytes = member.metadata(*now_.protocol);
    messages::ConsumerProtocolSubscription subscription;
    // Every version begins like version 0, which lets newer clients in.
    wire::Reader reader(bytes.size() < 2 ? ByteView{} : bytes.subspan(2));
    if (!decode(reader, 0, subscription)) return;
    for (const wire::Text& topic : subscription.topics) {
      if (!topics.contains(topic.view())) topics.emplace(topic.view());
    }
  }
  topics_ = std::move(topics);
}

bool ClassicGroup::start_generation(std::int32_t block, WallTime now) {
  const auto size = static_cast<std::uint32_t>(block);
  auto next = static_cast<std::uint32_t>(now_.generation) + 1;
  if (std::exchange(now_.is_loaded, false) && size > 0) next += size - 1 - (next - 1) % size;
  const bool begins_block = size > 0 && next % size == 0 && !members_.empty();
  now_.generation = static_cast<std::int32_t>(begins_block ? next + 1 : next);
  choose_protocol();
  forget_syncs();
  transition(members_.empty() ? State::empty : State::completing_rebalance, now);
  return begins_block;
}

void ClassicGroup::transition(State to, WallTime now) {
  previous_ = std::exchange(now_.state, to);
  now_.state_since = now.ms;
}

ErrorCode ClassicGroup::check_commit(const Committer& who) const {
  // Admin clients and consumers that assign partitions themselves.
  if (who.generation_or_epoch < 0 && is_empty()) return ErrorCode::none;
  if (who.generation_or_epoch >= 0 || !who.member_id.empty() || who.instance_id) {
    if (const ErrorCode error = check_member(who.member_id, who.instance_id); error != ErrorCode::none) return error;
    if (who.generation_or_epoch != now_.generation && !HW_PLANTED("stale_generation_accepted"))
      return ErrorCode::illegal_generation;
  } else if (!who.is_transactional && !is_empty()) {
    return ErrorCode::unknown_member_id;
  }
  // The member has heard of the new generation, but not yet of its assignment.
  if (!who.is_transactional && now_.state == State::completing_rebalance) return ErrorCode::rebalance_in_progress;
  return ErrorCode::none;
}

ErrorCode ClassicGroup::check_fetch(std::string_view /*member_id*/, std::int32_t /*member_epoch*/) const {
  return ErrorCode::none;
}

ErrorCode ClassicGroup::check_offset_delete() const {
  return is_empty() || uses_consumer_protocol() ? ErrorCode::none : ErrorCode::non_empty_group;
}

ErrorCode ClassicGroup::check_delete() const { return is_empty() ? ErrorCode::none : ErrorCode::non_empty_group; }

bool ClassicGroup::is_subscribed_to(std::string_view topic) const {
  return topics_ ? topics_->contains(topic) : uses_consumer_protocol();
}

std::optional<std::int64_t> ClassicGroup::idle_since(std::int64_t commit_timestamp, std::string_view topic) const {
  if (is_subscribed_to(topic)) return std::nullopt;
  if (!now_.protocol_type) return commit_timestamp;
  if (is_empty()) return now_.state_since == -1 ? commit_timestamp : now_.state_since;
  if (topics_ && now_.state == State::stable) return commit_timestamp;
  return std::nullopt;
}

void ClassicGroup::add_tombstones(std::vector<coordination::StateRecord>& records) const {
  records.push_back(tombstone(messages::GroupMetadataKey{.group = wire::Text::borrow(id())}));
}

messages::DescribeGroupsResponse::DescribedGroup ClassicGroup::describe() const {
  messages::DescribeGroupsResponse::DescribedGroup shown;
  shown.group_id = id();
  shown.group_state = state_name();
  shown.protocol_type = protocol_type();
  const bool is_stable = now_.state == State::stable;
  if (is_stable) shown.protocol_data = text_of(now_.protocol);
  shown.members.reserve(members_.size());
  for (const auto& [id, member] : members_) {
    messages::DescribeGroupsResponse::DescribedGroupMember& one = shown.members.emplace_back();
    one.member_id = id;
    if (member.instance_id) one.group_instance_id = *member.instance_id;
    one.client_id = member.client_id;
    one.client_host = member.client_host;
    if (is_stable) one.member_metadata = wire::Blob(member.metadata(*now_.protocol));
    one.member_assignment = wire::Blob(member.assignment);
  }
  return shown;
}

coordination::StateRecord ClassicGroup::record_to_rebalance(std::int32_t block) const {
  if (block <= 0 || now_.generation > INT32_MAX - block) return record();
  return record_of((now_.generation / block + 1) * block);
}

coordination::StateRecord ClassicGroup::record_of(std::int32_t generation) const {
  const auto borrowed = [](const std::string& text) { return wire::Text::borrow(text); };
  messages::GroupMetadataValue value;
  value.protocol_type = wire::Text::borrow(protocol_type());
  value.generation = generation;
  value.protocol = now_.protocol.transform(borrowed);
  value.leader = now_.leader.transform(borrowed);
  value.current_state_timestamp = now_.state_since;
  value.members.reserve(members_.size());
  for (const auto& [id, member] : members_) {
    messages::GroupMetadataValue::MemberMetadata& one = value.members.emplace_back();
    one.member_id = borrowed(id);
    one.group_instance_id = member.instance_id.transform(borrowed);
    one.client_id = borrowed(member.client_id);
    one.client_host = borrowed(member.client_host);
    one.rebalance_timeout = member.rebalance_timeout_ms;
    one.session_timeout = member.session_timeout_ms;
    if (now_.protocol) one.subscription = wire::Blob::borrow(member.metadata(*now_.protocol));
    one.assignment = wire::Blob::borrow(member.assignment);
  }
  return state_record(messages::GroupMetadataKey{.group = borrowed(Group::id())}, value, written_version);
}

}  // namespace highwater::group
