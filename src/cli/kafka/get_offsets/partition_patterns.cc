#include "cli/kafka/get_offsets/partition_patterns.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/internal_topics.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {

// `topic`, `topic:3`, `topic:3-`, `topic:-5`, `topic:3-5`; the topic may be missing.
Outcome<PartitionPatterns::Pattern> PartitionPatterns::parse(std::string_view text) {
  const std::size_t colon = text.find(':');
  const std::string_view topic = text.substr(0, colon);
  Outcome<TopicFilter> topics = TopicFilter::make(topic.empty() ? ".*" : topic);
  if (!topics) return std::unexpected(topics.error());
  Pattern pattern{.topics = std::move(*topics)};
  const std::string_view range = colon == std::string_view::npos ? "" : text.substr(colon + 1);
  if (range.empty()) return pattern;
  const std::size_t dash = range.find('-');
  const std::string_view low = range.substr(0, dash);
  const std::string_view high = dash == std::string_view::npos ? "" : range.substr(dash + 1);
  const auto from = low.empty() ? 0 : whole_number<std::int32_t>(low);
  const auto below = high.empty() ? INT32_MAX : whole_number<std::int32_t>(high);
  if (!from || !below || *from < 0 || *below < 0) {
    const std::string why = fmt::format("Invalid rule specification: {}", text);
    return std::unexpected(at_run_time(terse(why).error()));
  }
  pattern.from = *from;
  pattern.below = dash == std::string_view::npos ? *from + 1 : *below;
  return pattern;
}

Outcome<PartitionPatterns> PartitionPatterns::read(const Options& options) {
  const auto several = options.text("topic-partitions"), topic = options.text("topic"),
             partitions = options.text("partitions");
  for (const auto* each : {&several, &topic, &partitions})
    if (!*each) return std::unexpected(each->error());
  PartitionPatterns patterns;
  patterns.without_internal_ = options.has("exclude-internal-topics");
  if (*several) {
    for (const std::string_view text : split(**several, ',')) {
      Outcome<Pattern> pattern = parse(text);
      if (!pattern) return std::unexpected(pattern.error());
      patterns.patterns_.push_back(std::move(*pattern));
    }
    return patterns;
  }
  Outcome<TopicFilter> topics = TopicFilter::make(topic->value_or(".*"));
  if (!topics) return std::unexpected(topics.error());
  patterns.patterns_.push_back({.topics = std::move(*topics)});
  if (!*partitions || (*partitions)->empty()) return patterns;
  for (const std::string_view word : split(**partitions, ',')) {
    const auto index = whole_number<std::int32_t>(word);
    if (!index)
      return terse(fmt::format("--partitions expects a comma separated list of numeric partition ids, but received: {}",
                               **partitions));
    patterns.only_.insert(*index);
  }
  return patterns;
}

Outcome<PartitionNames> PartitionPatterns::choose(const Catalog& catalog) const {
  PartitionNames chosen;
  for (const auto& [name, topic] : catalog.topics) {
    if (without_internal_ && api::is_internal_topic(name)) continue;
    for (const Pattern& pattern : patterns_) {
      const Outcome<bool> matches = pattern.topics.takes(name);
      if (!matches) return std::unexpected(matches.error());
      if (!*matches) continue;
      for (const auto& [index, leader] : topic.leaders)
        if (index >= pattern.from && index < pattern.below && (only_.empty() || only_.contains(index)))
          chosen.insert({name, index});
    }
  }
  return chosen;
}

}  // namespace highwater::tools
