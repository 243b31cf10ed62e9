#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/group/consumer_groups.h"
#include "broker/machines/group/consumer_records.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/consumer_group_metadata_key.h"
#include "common/protocol/messages/consumer_group_metadata_value.h"
#include "common/protocol/messages/consumer_group_regular_expression_key.h"

namespace highwater::group {

ConsumerGroups::Refused ConsumerGroups::check_pattern(const ConsumerGroup& group, const Heartbeat& what) const {
  if (!what.subscribed_topic_regex || what.subscribed_topic_regex->empty()) return {};
  const std::string pattern = what.subscribed_topic_regex->str();
  if (group.pattern_subscribers(pattern) != 0) return {};  // was looked at before
  const std::string problem = problem_of_pattern(pattern);
  if (problem.empty()) return {};
  return Refusal{ErrorCode::invalid_regular_expression,
                 fmt::format("SubscribedTopicRegex `{}` is not a valid regular expression: {}.", pattern, problem)};
}

// Groups look at their topics when a member asks next: nobody could hear of a new assignment before.
void ConsumerGroups::on_image(const metadata::ImageHandle& before, Now /*now*/) {
  if (book_.image->topic_count() <= before->topic_count()) return;
  seen_topics_ = book_.image;
  newest_topics_at_ = book_.image->offset();
}

// on_image() sees whether there are more topics; here are those that came in the place of others.
Offset ConsumerGroups::newest_topics_at() {
  if (book_.image == seen_topics_) return newest_topics_at_;
  auto old = seen_topics_->topic_names().begin();
  const auto end = seen_topics_->topic_names().end();
  for (const auto& [name, topic_id] : book_.image->topic_names()) {
    while (old != end && old->first < name) ++old;
    if (old != end && old->first == name && old->second == topic_id) continue;
    newest_topics_at_ = book_.image->offset();
    break;
  }
  seen_topics_ = book_.image;
  return newest_topics_at_;
}

ConsumerGroups::LastLook ConsumerGroups::last_look(const ConsumerGroup& group) {
  if (group.resolved_patterns().empty()) return {};
  const ResolvedPattern& any = group.resolved_patterns().begin()->second;
  return {.patterns = group.resolved_patterns().size(), .at_ms = any.resolved_at_ms, .image_offset = any.image_offset};
}

void ConsumerGroups::refresh_patterns(const ConsumerGroup& group, const LastLook& before, const Caller& caller,
                                      Now now) {
  if (group.patterns().empty() || resolving_.contains(group.id())) return;
  const bool was_clock_ahead = now.wall.ms < before.at_ms;  // when the patterns were last resolved
  if (before.patterns > 0 && !was_clock_ahead) {
    const auto is_within = [&](Duration interval) { return before.at_ms >= now.wall.ms - interval.ms(); };
    if (is_within(book_.settings.regex_refresh_interval_min)) return;
    if (!before.has_new && group.patterns().size() == before.patterns && before.image_offset >= newest_topics_at() &&
        is_within(book_.settings.regex_refresh_interval)) {
      return;
    }
  }
  resolving_.emplace(group.id(), now.wall.ms);
  to_resolve_.push_back({group.id(), {}, {}, caller.is_visible});
}

std::optional<PatternJob> ConsumerGroups::take_pattern_job() {
  while (!to_resolve_.empty()) {
    PatternJob job = std::move(to_resolve_.front());
    to_resolve_.pop_front();
    const ConsumerGroup* group = find(job.group);
    if (group == nullptr) {
      resolving_.erase(job.group);
      continue;
    }
    job.image = book_.image;
    for (const auto& [pattern, unused] : group->patterns()) {
      job.patterns.push_back(pattern);
    }
    return job;
  }
  return {};
}

void ConsumerGroups::on_patterns_resolved(PatternResult result, Now now) {
  const EventCheck check(book_, result.group);
  const auto started = resolving_.find(result.group);
  const std::int64_t resolved_at = started == resolving_.end() ? now.wall.ms : started->second;
  if (started != resolving_.end()) resolving_.erase(started);
  ConsumerGroup* found = find(result.group);
  if (found == nullptr) return;
  ConsumerGroup& group = *found;

  bool has_changed = false;
  for (const auto& [pattern, topics] : result.topics) {
    if (group.pattern_subscribers(pattern) == 0) continue;
    ResolvedPattern resolved{{topics.begin(), topics.end()}, result.image_offset, resolved_at};
    const auto before = group.resolved_patterns().find(pattern);
    const TopicNames topics_before = before == group.resolved_patterns().end() ? TopicNames() : before->second.topics;
    messages::ConsumerGroupRegularExpressionKey key;
    key.group_id = wire::Text::borrow(group.id());
    key.regular_expression = wire::Text::borrow(pattern);
    constexpr std::int16_t version = messages::ConsumerGroupRegularExpressionValue::highest_version;
    if (!book_.can_store(state_record(key, value_of(resolved), version))) {
      book_.log.error(
          "[GroupId {}] Regular expression '{}' matches more topics than max.message.bytes of __consumer_offsets "
          "allows: the group keeps its previous topics.",
          group.id(), pattern);
      resolved.topics = topics_before;
    }
    has_changed |= resolved.topics != topics_before;
    write(key, value_of(resolved));
  }
  if (has_changed) return begin_epoch(group);
  group.topics_checked_at = no_offset;
  check_topics(group);
}

}  // namespace highwater::group
