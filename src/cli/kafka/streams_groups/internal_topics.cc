#include "cli/kafka/streams_groups/internal_topics.h"

#include <algorithm>
#include <array>
#include <set>

namespace highwater::tools {
namespace {

// "...-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"
bool is_foreign_key_topic(std::string_view topic) {
  constexpr std::string_view suffix = "-topic";
  if (!topic.ends_with(suffix)) return false;
  topic.remove_suffix(suffix.size());
  const std::string_view stem = topic.substr(0, topic.find_last_not_of("0123456789") + 1);
  return stem.size() < topic.size() && (stem.ends_with("-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-") ||
                                        stem.ends_with("-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-"));
}

}  // namespace

bool is_named_as_internal(std::string_view topic, std::string_view application) {
  constexpr std::array<std::string_view, 4> suffixes = {
      "-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"};
  if (!topic.starts_with(std::string(application) + "-")) return false;
  return is_foreign_key_topic(topic) ||
         std::ranges::any_of(suffixes, [topic](std::string_view suffix) { return topic.ends_with(suffix); });
}

std::vector<std::string> topology_internal_topics(const client::admin::StreamsGroupDescription& group) {
  std::set<std::string> topics;
  for (const client::admin::Subtopology& subtopology : group.subtopologies) {
    topics.insert(subtopology.repartition_sources.begin(), subtopology.repartition_sources.end());
    topics.insert(subtopology.changelogs.begin(), subtopology.changelogs.end());
  }
  for (const client::admin::Subtopology& subtopology : group.subtopologies)
    for (const std::string& source : subtopology.sources) topics.erase(source);
  return {topics.begin(), topics.end()};
}

}  // namespace highwater::tools
