#include "connect/runtime/config/topic_sets.h"

#include <cctype>
#include <optional>
#include <vector>

namespace highwater::connect {
namespace {

constexpr std::size_t max_routed_sets = 1000;

TopicSet all_topics() { return {"", true}; }

bool is_one_of(char letter, std::string_view set) { return set.contains(letter); }
bool is_literal(char letter) {
  return std::isalnum(static_cast<unsigned char>(letter)) != 0 || is_one_of(letter, "_-");
}

// The alternatives outside parentheses. Nothing for rare syntax, such as flags and \Q, which can change how the rest
// of the pattern is read.
std::optional<std::vector<std::string_view>> alternatives_of(std::string_view pattern) {
  std::vector<std::string_view> alternatives;
  std::size_t start = 0;
  int depth = 0;
  bool is_in_class = false;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const char letter = pattern[at];
    const std::string_view rest = pattern.substr(at + 1);
    if (letter == '\\') {
      if (rest.empty() || !is_one_of(pattern[++at], "._-dw")) return std::nullopt;
    } else if (is_in_class) {
      is_in_class = letter != ']';
      if (!is_literal(letter) && !is_one_of(letter, "].^")) return std::nullopt;
    } else if (letter == '[') {
      is_in_class = true;
      if (rest.starts_with(']') || rest.starts_with("^]")) return std::nullopt;
    } else if (letter == '(') {
      ++depth;
      if (rest.starts_with('*') || (rest.starts_with('?') && !rest.starts_with("?:"))) return std::nullopt;
    } else if (letter == ')') {
      --depth;
    } else if (letter == '|' && depth == 0) {
      alternatives.push_back(pattern.substr(start, at - start));
      start = at + 1;
    }
  }
  alternatives.push_back(pattern.substr(start));
  return alternatives;
}

TopicSet literal_start(std::string_view pattern) {
  if (pattern.starts_with('^')) pattern.remove_prefix(1);
  std::string name;
  for (; !pattern.empty(); pattern.remove_prefix(1)) {
    if (pattern.starts_with('\\') && is_one_of(pattern[1], "._-")) {
      pattern.remove_prefix(1);
    } else if (!is_literal(pattern.front())) {
      break;
    }
    name += pattern.front();
  }
  if (pattern.empty() || pattern == "$") return {name};
  // A quantifier can make the last letter optional, also when it follows a +.
  if (!name.empty() && is_one_of(pattern.front(), "?*{+")) name.pop_back();
  return {name, true};
}

TopicSet replacements_of(const std::string& replacement) {
  return {replacement.substr(0, replacement.find_first_of("$\\")), true};
}

// `prefix` precedes the keys regex and replacement.
TopicSets route_by_regex(const Config& router, const std::string& prefix, const TopicSet& topics) {
  const std::string& replacement = router.text(prefix + "replacement");
  const TopicSet routed = replacements_of(replacement);
  const auto regex = Regex::compile(router.text(prefix + "regex"));
  if (topics.is_prefix || !regex) return {topics, routed};
  if (!regex->matches(topics.name).value_or(true)) return {topics};
  const auto name = regex->replace_first(topics.name, replacement);
  return name && !name->empty() ? TopicSets{{*name}} : TopicSets{topics, routed};
}

TopicSets route_by_time(const Config& router, const TopicSet& topics) {
  const std::string& format = router.text("topic.format");
  // The timestamp is replaced last, so a $ in a name could become a part of its placeholder.
  const std::string name = replace_all(format, "${topic}", topics.is_prefix ? topics.name + "$" : topics.name);
  return {{name.substr(0, name.find('$')), name.contains('$')}};
}

// Records that are no change events keep their topic. A value that the pattern does not match is the topic itself.
TopicSets route_outbox(const Config& router, const TopicSet& topics) {
  if (router.text("route.topic.regex") != "(?<routedByValue>.*)") return {all_topics()};
  return {topics, replacements_of(router.text("route.topic.replacement"))};
}

TopicSets route(const TransformConfig& step, const TopicSets& before) {
  const std::string_view type = step.transform.type->name;
  if (!type.ends_with("Router") && !type.contains(".ExtractTopic$")) return before;
  TopicSets after = step.predicate.type != nullptr ? before : TopicSets();
  for (const TopicSet& topics : before) {
    if (type.ends_with(".RegexRouter")) {
      after.merge(route_by_regex(step.transform.config, "", topics));
    } else if (type.ends_with(".ByLogicalTableRouter")) {
      after.merge(route_by_regex(step.transform.config, "topic.", topics));
    } else if (type.ends_with(".EventRouter")) {
      after.merge(route_outbox(step.transform.config, topics));
    } else {
      after.merge(type.ends_with(".TimestampRouter") ? route_by_time(step.transform.config, topics)
                                                     : TopicSets{all_topics()});
    }
  }
  return after.size() > max_routed_sets ? TopicSets{all_topics()} : after;
}

}  // namespace

TopicSets topics_matching(std::string_view pattern) {
  const auto alternatives = alternatives_of(pattern);
  if (!alternatives) return {all_topics()};
  TopicSets sets;
  for (const std::string_view alternative : *alternatives) sets.insert(literal_start(alternative));
  return sets;
}

TopicSets data_topics(const ConnectorConfig& config) {
  TopicSets sets;
  if (config.type->is_sink()) {
    for (const std::string& topic : config.common.list("topics")) sets.insert({topic});
    return sets.empty() ? topics_matching(config.common.text("topics.regex")) : sets;
  }
  if (config.own.has("topic")) sets.insert({config.own.text("topic")});
  if (config.type->written_topics != nullptr) {
    const TopicName written = config.type->written_topics(config.own);
    sets.insert({written.name, written.is_prefix});
  } else if (config.own.has("topic.prefix")) {
    sets.insert({config.own.text("topic.prefix") + ".", true});
  }
  if (sets.empty()) sets.insert(all_topics());
  if (config.type->other_topics != nullptr)
    for (const std::string& topic : config.type->other_topics(config.own).written) sets.insert({topic});
  return routed_topics(config, std::move(sets));
}

TopicSets routed_topics(const ConnectorConfig& config, TopicSets sets) {
  for (const TransformConfig& step : config.transforms) sets = route(step, sets);
  return sets;
}

}  // namespace highwater::connect
