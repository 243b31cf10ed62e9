#include "mirror/machine/source_topic.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"

namespace highwater::mirror {
namespace {

// The last two belong to foreign-key joins.
constexpr std::array<std::string_view, 3> repartition_suffixes{"-repartition", "-subscription-registration-topic",
                                                               "-subscription-response-topic"};

// KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic, for a join without a name.
bool is_of_unnamed_join(std::string_view topic) {
  return topic.ends_with("-topic") && topic.contains("-KTABLE-FK-JOIN-SUBSCRIPTION-");
}

}  // namespace

std::optional<Compaction> compaction_of(const std::function<std::string(const std::string&)>& setting) {
  const std::string policy = setting("cleanup.policy");
  if (!policy.contains("compact")) return std::nullopt;
  const auto number = [&](const std::string& key) { return whole_number<std::int64_t>(setting(key)); };
  return Compaction{number("delete.retention.ms").value_or(0), policy.contains("delete"),
                    number("retention.ms").value_or(-1), number("retention.bytes").value_or(-1) >= 0};
}

bool is_repartition_topic(std::string_view topic) {
  return is_of_unnamed_join(topic) ||
         std::ranges::any_of(repartition_suffixes, [&](std::string_view suffix) { return topic.ends_with(suffix); });
}

bool is_purged_by(std::string_view topic, std::string_view group) {
  return !group.empty() && topic.starts_with(group) && topic.substr(group.size()).starts_with('-') &&
         topic.substr(group.size() + 1).contains('-') && is_repartition_topic(topic);
}

std::vector<std::string> purging_groups(std::string_view topic) {
  std::vector<std::string> groups;
  for (std::size_t end = topic.find('-'); end != std::string_view::npos; end = topic.find('-', end + 1))
    if (is_purged_by(topic, topic.substr(0, end))) groups.emplace_back(topic.substr(0, end));
  return groups;
}

}  // namespace highwater::mirror
