#include "mirror/connector/group_copier.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::GroupOffsets;
using mirroring::GroupOutcome;
using mirroring::Item;
using mirroring::ItemState;
using mirroring::Side;

constexpr Duration group_step_time = Duration::from_ms(500);
// Item::version of a sink that has run on the target.
constexpr std::string_view own_sink = "own";

TaskError group_failure(const std::string& name, Side side, const kafka::Error& error) {
  TaskError cause = mirroring::cluster_error(side, error).error();
  // The group has another type on the target.
  if (error.code == api::wire_code(api::ErrorCode::group_id_not_found)) cause.kind = TaskError::Kind::fatal;
  if (side == Side::source && mirroring::is_denied(error))
    cause.text = "The mirror's user on the source needs the DESCRIBE permission on group " + name;
  return cause;
}

bool is_sink_group(const std::string& name) { return name.starts_with("connect-"); }

// The mirror has never written this group, so its offsets in a copy are those of a consumer on the target.
bool has_read_copy(const MirrorState& state, const std::string& group, const GroupOffsets& of_target) {
  return !state.groups.contains(group) && std::ranges::any_of(of_target, [&](const auto& entry) {
    const auto topic = state.topics.find(entry.first.topic);
    return topic != state.topics.end() && topic->second.phase == Phase::mirroring && !topic->second.is_continued;
  });
}

void append_sentence(std::string& text, const std::string& sentence) {
  text += (text.empty() || sentence.empty() ? "" : ". ") + sentence;
}

}  // namespace

// -- From the source --

GroupCopier::Group& GroupCopier::add_group(const kafka::GroupName& name, std::map<std::string, Group>& known) {
  const auto earlier = known.find(name.id);
  Group& group = groups_[name.id];
  if (earlier != known.end()) {
    group = std::move(earlier->second);
  } else if (const Item* item = find_item(items_of(*inventory_, mirroring::ItemKind::group), name.id)) {
    if (!item->version.empty()) group.outcome = *item;
    if (group.outcome && group.outcome->state == ItemState::copied) group.outcome->reason.clear();
  }
  group.name = name;
  group.is_listed = true;
  group.is_excluded = !filter_.matches(name.id);
  // An excluded group is read only to learn whether it belongs into the inventory.
  if (!group.is_excluded || !group.offsets || name.state != "Empty") due_.push_back(name.id);
  return group;
}

// The source has deleted or hidden them.
TaskResult<> GroupCopier::add_unlisted(std::map<std::string, Group>& known) {
  std::erase_if(state_->groups, [this](const auto& entry) { return !filter_.matches(entry.first); });
  if (std::ranges::all_of(state_->groups, [this](const auto& entry) { return groups_.contains(entry.first); }))
    return {};
  const auto listed = clusters_->target.list_groups();
  if (!listed) return mirroring::cluster_error(Side::target, listed.error());
  for (const kafka::GroupName& name : *listed)
    if (state_->groups.contains(name.id) && !groups_.contains(name.id)) add_group(name, known).is_listed = false;
  std::erase_if(state_->groups, [this](const auto& entry) { return !groups_.contains(entry.first); });
  return {};
}

TaskResult<> GroupCopier::list_groups() {
  listed_ms_ = io::read_wall().ms;
  const auto listed = clusters_->source.list_groups();
  if (!listed) return mirroring::cluster_error(Side::source, listed.error());
  std::map<std::string, Group> known = std::exchange(groups_, {});
  for (const kafka::GroupName& name : *listed)
    if (mirroring::has_offsets(name) && (filter_.matches(name.id) || filter_.excludes(name.id))) add_group(name, known);
  if (TaskResult<> added = add_unlisted(known); !added) {
    groups_.merge(known);
    due_.clear();
    return added;
  }
  may_be_hidden_ = false;
  // A broker leaves out the groups that the user may not describe, without an error.
  if (listed->empty()) {
    const auto probe = mirroring::read_group_offsets(clusters_->source, "highwater-mirror");
    may_be_hidden_ = !probe && mirroring::is_denied(probe.error());
  }
  return {};
}

void GroupCopier::read_group(Group& group, const mirroring::TopicScope& scope, const kafka::Offsets& earlier_ends) {
  auto offsets = mirroring::read_positions(clusters_->source, group.name, earlier_ends);
  const bool can_compare = has_read_ && (group.offsets || !group.read_failure);
  group.read_failure.reset();
  if (!offsets) {
    if (!group.is_excluded) group.read_failure = group_failure(group.name.id, Side::source, offsets.error());
    return;
  }
  group.topics.clear();
  group.other_topics.clear();
  for (const auto& entry : *offsets)
    (scope.has(entry.first.topic) ? group.topics : group.other_topics).insert(entry.first.topic);
  group.is_unrelated = group.topics.empty() && !offsets->empty();
  const auto is_other = [&](const auto& entry) { return !scope.mirrored.contains(entry.first.topic); };
  std::erase_if(*offsets, is_other);
  if (group.applied) std::erase_if(*group.applied, is_other);
  for (const auto& [partition, entry] : *offsets) {
    if (!can_compare) break;
    const bool is_known = group.offsets && group.offsets->contains(partition);
    if (!is_known || group.offsets->at(partition).offset != entry.offset) group.moved.insert(partition.topic);
  }
  group.offsets = std::move(*offsets);
  group.was_given = was_given(group, [&](const std::string& topic) { return scope.mirrored.contains(topic); });
  if (group.applied == group.offsets && is_further_on_target(group, scope)) {
    group.applied.reset();
    group.limit.reset();
  }
  if (!differs(group)) return group.write_failure.reset();
  move_back(group);
}

// Its application may have been tried there while the group rests on the source. After an error, the next reading
// tells.
bool GroupCopier::is_further_on_target(const Group& group, const mirroring::TopicScope& scope) {
  if (group.offsets->empty()) return false;
  const GroupOffsets own = mirroring::read_positions(clusters_->target, group.name).value_or(GroupOffsets());
  return std::ranges::any_of(own, [&](const auto& entry) {
    const auto original = group.offsets->find(entry.first);
    return original == group.offsets->end() ? scope.mirrored.contains(entry.first.topic)
                                            : entry.second.offset > original->second.offset;
  });
}

// That only repeats work, so it needs no cut. After an error, the next reading or the cut does it.
void GroupCopier::move_back(Group& group) {
  const auto is_beyond = [&](const auto& entry) {
    const auto topic = state_->topics.find(entry.first.topic);
    const auto index = static_cast<std::size_t>(entry.first.index);
    // After a fault, the source's offsets may be those of another log.
    return group.offsets->contains(entry.first) && entry.second.offset > group.offsets->at(entry.first).offset &&
           topic != state_->topics.end() && index < topic->second.partitions.size() &&
           !topic->second.partitions[index].fault;
  };
  const auto has_limit = [&](const auto& entry) { return group.limit->contains(entry.first); };
  if (group.limit && std::ranges::all_of(*group.offsets, has_limit) && std::ranges::none_of(*group.limit, is_beyond)) {
    group.limit = group.offsets;
    return;
  }
  const auto own = mirroring::read_positions(clusters_->target, group.name);
  if (!own) return;
  kafka::Partitions beyond;
  for (const auto& entry : *own)
    if (is_beyond(entry)) beyond.insert(entry.first);
  if (!beyond.empty()) {
    CopiedRanges ranges;
    for (const auto& [partition, start] :
         clusters_->target.with({.waits_for_leaders = false}).list_offsets(beyond, kafka::earliest))
      if (start) ranges[partition] = {*start, own->at(partition).offset};
    group.applied.reset();
    const auto outcome = write(group, *group.offsets, ranges);
    if (!outcome || ranges.size() < beyond.size()) return;
    if (outcome->state != ItemState::copied || (group.outcome && group.outcome->state == ItemState::copied))
      group.outcome = *outcome;
    if (outcome->state != ItemState::copied) return;
  }
  group.limit = group.offsets;
}

bool GroupCopier::differs(const Group& group) const {
  if (group.is_excluded || group.read_failure || !group.offsets || group.offsets == group.applied) return false;
  return !group.offsets->empty() || group.was_given;
}

bool GroupCopier::was_given(const Group& group, const std::function<bool(const std::string&)>& counts) const {
  const auto given = state_->groups.find(group.name.id);
  return given != state_->groups.end() &&
         std::ranges::any_of(given->second, [&](const auto& entry) { return counts(entry.first); });
}

TaskResult<std::optional<GroupCopier::Offsets>> GroupCopier::read(const mirroring::TopicScope& scope,
                                                                  const kafka::Offsets& earlier_ends) {
  if (due_.empty()) HW_TRY(list_groups());
  for (const Instant deadline = io::read_monotonic() + group_step_time;
       !due_.empty() && io::read_monotonic() < deadline; due_.pop_front())
    read_group(groups_.at(due_.front()), scope, earlier_ends);
  if (!due_.empty()) return std::nullopt;
  has_read_ = true;
  read_ms_ = listed_ms_;
  Offsets differing;
  for (const auto& [name, group] : groups_)
    if (differs(group)) differing.emplace(name, *group.offsets);
  return differing;
}

void GroupCopier::start_over() {
  due_.clear();
  for (auto& [name, group] : groups_) {
    group.applied.reset();
    group.limit.reset();
    if (group.is_excluded) group.offsets.reset();
  }
}

TaskResult<std::optional<std::string>> GroupCopier::find_readers(const CopiedRanges& ranges) {
  std::vector<kafka::GroupName> listed;
  for (const auto& entry : groups_)
    if (entry.second.is_listed) listed.push_back(entry.second.name);
  auto members = mirroring::find_members(clusters_->source, listed);
  if (!members) return mirroring::cluster_error(Side::source, members.error());
  std::map<std::string, std::string> idle;
  for (const auto& [name, group] : groups_) {
    const GroupOffsets offsets = group.offsets.value_or(GroupOffsets());
    const auto reader = mirroring::find_source_reader((*members)[name], offsets, ranges);
    if (reader) idle[name] = reader->members;
    if (group.is_excluded) continue;
    if (reader && reader->behind)
      return fmt::format(
          "Group {} still reads {}-{} on the source: {}. Stop its consumers first; a killed consumer remains a member "
          "until its session expires",
          name, reader->behind->topic, reader->behind->index, reader->members);
    // A consumer that assigns its partitions itself is no member.
    for (const auto& [partition, entry] : offsets)
      if (group.moved.contains(partition.topic) && ranges.contains(partition) &&
          entry.offset < ranges.at(partition).end)
        return fmt::format("Group {} still commits offsets of {} on the source. Stop its consumers first", name,
                           partition.topic);
  }
  kafka::Offsets ends;
  for (const auto& [partition, range] : ranges) ends[partition] = range.end;
  for (auto& [name, group] : groups_) {
    group.remark = idle.contains(name) ? "It still has members on the source: " + idle.at(name) : "";
    if (!mirroring::is_share_group(group.name) || group.is_excluded || group.topics.empty()) continue;
    const std::string repeats = mirroring::describe_share_repeats(
        mirroring::read_share_offsets(clusters_->source, name).value_or(mirroring::ShareOffsets()), ends);
    append_sentence(group.remark, repeats);
  }
  return std::nullopt;
}

// -- To the target --

void GroupCopier::offer(Offsets offsets) {
  offsets.merge(offered_);
  offered_ = std::move(offsets);
}

void GroupCopier::commit(const CopiedRanges& ranges) {
  for (const Instant deadline = io::read_monotonic() + group_step_time;
       !offered_.empty() && io::read_monotonic() < deadline; offered_.erase(offered_.begin())) {
    auto& [name, offsets] = *offered_.begin();
    const auto group = groups_.find(name);
    if (group == groups_.end()) continue;
    // The cuts know only of complete readings.
    if (const auto& latest = group->second.offsets) mirroring::lower_offsets(offsets, *latest);
    apply(group->second, offsets, ranges);
  }
}

void GroupCopier::apply(Group& group, const GroupOffsets& offsets, const CopiedRanges& ranges) {
  GroupOffsets clamped = mirroring::clamp_offsets(offsets, ranges);
  const auto has_range = [&](const std::string& topic) {
    const auto range = ranges.lower_bound({topic, 0});
    return range != ranges.end() && range->first.topic == topic;
  };
  if (clamped.empty() && !was_given(group, has_range)) return;
  GroupOffsets applied = group.applied.value_or(GroupOffsets());
  std::erase_if(applied, [&](const auto& entry) { return ranges.contains(entry.first); });
  applied.merge(clamped);
  if (applied == group.applied) return;
  auto outcome = write(group, offsets, ranges);
  group.write_failure.reset();
  // Mirrors of 1.0.0 left out the groups of sinks, and so needed no right on them.
  if (!outcome && mirroring::is_denied(outcome.error()) && is_sink_group(group.name.id))
    outcome = Item{ItemState::left_out, "The worker's user needs the READ permission on the group"};
  if (!outcome) {
    group.write_failure = group_failure(group.name.id, Side::target, outcome.error());
    return;
  }
  group.applied = outcome->state == ItemState::copied ? std::optional(std::move(applied)) : std::nullopt;
  group.outcome = std::move(*outcome);
}

kafka::Result<Item> GroupCopier::write(const Group& group, const GroupOffsets& offsets, const CopiedRanges& ranges) {
  kafka::Admin& target = clusters_->target;
  const std::string& name = group.name.id;
  // A broker omits the partitions of a share group whose state it cannot read.
  mirroring::GroupEvidence evidence{offsets, {}, {}, !mirroring::is_share_group(group.name) || !group.is_listed};
  HW_ASSIGN(evidence.target, mirroring::read_positions(target, group.name));
  if (state_->groups.contains(name)) evidence.given = state_->groups.at(name);
  // Two sites may each run a sink of one name. To move the target's while it rests would make it skip records.
  const Item sink{ItemState::left_out,
                  "A sink connector with this name has run on the target. To let the mirror replace its offsets, reset "
                  "them on the target",
                  {},
                  std::string(own_sink)};
  if (group.outcome && group.outcome->version == own_sink && !evidence.target.empty()) return sink;
  const bool was_written =
      group.outcome && (group.outcome->state == ItemState::copied || group.outcome->state == ItemState::conflict);
  if (is_sink_group(name) && !was_written && has_read_copy(*state_, name, evidence.target)) return sink;
  const mirroring::OffsetChecksums found = mirroring::checksums_of(evidence.target);
  const bool has_own_offsets = !found.empty() && found != evidence.given;
  // What a group has in such a topic is left from the time before this mirror.
  for (const auto& [topic, checksum] : found)
    if (const auto own = state_->topics.find(topic); own != state_->topics.end() && own->second.is_continued)
      evidence.given[topic] = checksum;
  // An equal offset does not show that a share group has acknowledged nothing above it. A commit removes that.
  if (mirroring::is_share_group(group.name) && !group.applied)
    for (auto& entry : evidence.target) entry.second.metadata = "unknown";
  mirroring::GroupPlan plan = mirroring::plan_group(evidence, ranges);
  const auto committed = mirroring::commit_positions(target, group.name, plan.commits);
  if (!committed) {
    // It may have been applied, and must not look like the work of a sink on the target.
    if (is_sink_group(name) && committed.error().is_transient()) state_->groups.try_emplace(name, plan.given);
    return std::unexpected(committed.error());
  }
  bool lacks_delete_right = false;
  bool has_members = committed == GroupOutcome::has_members;
  if (!has_members) {
    const auto removed = mirroring::remove_positions(target, group.name, plan.removals);
    if (!removed && !mirroring::is_denied(removed.error())) return std::unexpected(removed.error());
    has_members = removed == GroupOutcome::has_members;
    if (!removed) {
      lacks_delete_right = true;
      HW_ASSIGN(const GroupOffsets left, mirroring::read_positions(target, group.name));
      for (const kafka::Partition& partition : plan.removals)
        plan.given[partition.topic] = mirroring::checksums_of(left)[partition.topic];
    }
  }
  if (!has_members && (lacks_delete_right || !plan.conflict.empty())) {
    HW_ASSIGN(const mirroring::GroupMembers members,
              mirroring::find_members(target, {{.id = name, .protocol = group.name.protocol}}));
    has_members = !members.empty();
  }
  const auto is_continued = [this](const auto& entry) {
    const auto topic = state_->topics.find(entry.first.topic);
    return topic != state_->topics.end() && topic->second.is_continued;
  };
  if (has_members && (std::ranges::any_of(offsets, is_continued) || std::ranges::any_of(evidence.target, is_continued)))
    return Item{
        ItemState::pending,
        "It has members on the target, so its old offsets there cannot be replaced. Stop the consumers; a killed one "
        "remains a member until its session expires. To keep those offsets, add the group to groups.exclude",
        {},
        mirroring::awaits_members};
  if (has_members && has_own_offsets && is_sink_group(name)) return sink;
  if (has_members) return Item{ItemState::left_out, "It has members on the target", {}, "{}"};
  state_->groups[name] = plan.given;
  if (plan.given.empty()) state_->groups.erase(name);
  if (lacks_delete_right && plan.conflict.empty())
    return Item{ItemState::left_out,
                "Some of its offsets were deleted on the source. To delete them on the target, the worker's user needs "
                "the DELETE permission on the group",
                {},
                mirroring::checksums_text(plan.given)};
  return Item{plan.conflict.empty() ? ItemState::copied : ItemState::conflict,
              plan.conflict,
              {},
              mirroring::checksums_text(plan.given)};
}

void GroupCopier::catch_up(const CopiedRanges& ranges) {
  for (auto& [name, group] : groups_) {
    if (!group.offsets || !group.applied) continue;
    CopiedRanges behind;
    for (const auto& [partition, given] : *group.applied)
      if (ranges.contains(partition) && group.offsets->contains(partition) &&
          given.offset < group.offsets->at(partition).offset)
        behind[partition] = ranges.at(partition);
    if (!behind.empty()) apply(group, *group.offsets, behind);
  }
}

void GroupCopier::limit_to(const CopiedRanges& ranges) {
  if (state_->groups.empty()) return;
  kafka::Admin& target = clusters_->target;
  const auto listed = target.list_groups();
  if (!listed) limit_failure_ = group_failure("", Side::target, listed.error());
  for (const kafka::GroupName& name : listed.value_or(std::vector<kafka::GroupName>())) {
    const auto given = state_->groups.find(name.id);
    if (given == state_->groups.end() ||
        std::ranges::none_of(given->second, [&](const auto& topic) { return ranges.contains({topic.first, 0}); }))
      continue;
    const auto current = mirroring::read_positions(target, name);
    GroupOffsets beyond;
    for (const auto& [partition, entry] : current.value_or(GroupOffsets()))
      if (const auto range = ranges.find(partition); range != ranges.end() && entry.offset > range->second.end)
        beyond[partition] = {range->second.end, entry.metadata};
    const auto outcome = mirroring::commit_positions(target, name, beyond);
    if (!current || !outcome)
      limit_failure_ = group_failure(name.id, Side::target, current ? outcome.error() : current.error());
    if (outcome == GroupOutcome::has_members)
      limit_failure_ =
          fatal(fmt::format("Group {} has an offset beyond the end of a target topic, and has members on the target",
                            name.id))
              .error();
    // A failover must not wait for a coordinator once for each group.
    if (!current && current.error().is_transient()) return;
  }
}

// -- Status --

std::optional<mirroring::Items> GroupCopier::items(const std::string& waiting, const std::string& overdue) const {
  if (!has_read_) return std::nullopt;
  mirroring::Items items;
  if (may_be_hidden_)
    items[mirroring::all_items] = {
        ItemState::left_out,
        "The source lists no groups. If it has any, the mirror's user needs the DESCRIBE permission on them"};
  for (const auto& [name, group] : groups_) {
    const std::optional<TaskError>& failed = group.read_failure ? group.read_failure : group.write_failure;
    if (group.topics.empty() && !state_->groups.contains(name) && !failed && group.remark.empty()) continue;
    Item item = group.outcome.value_or(Item{ItemState::pending});
    if (item.state == ItemState::pending && item.version != mirroring::awaits_members) item.reason = waiting;
    if (group.is_excluded) {
      item = {ItemState::left_out, "Excluded by groups.exclude"};
    } else if (failed && (!failed->is_retriable() || item.state == ItemState::pending)) {
      item = {failed->is_retriable() ? ItemState::pending : ItemState::conflict, failed->text, {}, item.version};
    } else if (item.state == ItemState::pending && group.offsets && group.offsets->empty() && !differs(group)) {
      item = {ItemState::left_out, "It has no offset in a topic that is mirrored"};
    } else if (item.state == ItemState::copied && differs(group)) {
      item.reason = overdue;
    }
    append_sentence(item.reason, group.remark);
    if (item.state == ItemState::copied && !group.other_topics.empty())
      append_sentence(item.reason, "Its offsets in topics that this mirror does not copy stay on the source: " +
                                       mirroring::listed_names({group.other_topics.begin(), group.other_topics.end()}));
    item.topics = group.topics;
    items.emplace(name, std::move(item));
  }
  return items;
}

std::optional<TaskError> GroupCopier::failure() const {
  for (const auto& entry : groups_)
    if (entry.second.read_failure || entry.second.write_failure)
      return entry.second.read_failure ? entry.second.read_failure : entry.second.write_failure;
  return limit_failure_;
}

std::vector<kafka::GroupName> GroupCopier::related() const {
  std::vector<kafka::GroupName> names;
  for (const auto& [name, group] : groups_)
    if (group.is_listed && !group.is_excluded && !group.is_unrelated) names.push_back(group.name);
  return names;
}

std::set<std::string> GroupCopier::unrelated() const {
  std::set<std::string> names;
  for (const auto& [name, group] : groups_)
    if (group.is_unrelated) names.insert(names.end(), name);
  return names;
}

}  // namespace highwater::connect::offset_mirror
