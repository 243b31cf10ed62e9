#include "mirror/clusters/filters.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::connect::mirroring {
namespace {

constexpr std::string_view no_java_filter =
    "Java classes cannot be loaded; use 'topics', 'groups' and their '.exclude' settings instead.";

std::vector<Regex> compile_list(const Config& config, std::string_view key) {
  std::vector<Regex> patterns;
  for (const std::string& text : config.list(key))
    if (auto pattern = Regex::compile(text)) patterns.push_back(std::move(*pattern));
  return patterns;
}

// `unknown` stands for a match that exceeded its limits.
bool matches_one(const std::vector<Regex>& patterns, std::string_view name, bool unknown) {
  return std::ranges::any_of(patterns, [&](const Regex& pattern) { return pattern.matches(name).value_or(unknown); });
}

}  // namespace

void add_topic_filter_keys(std::vector<ConfigKey>& keys) {
  keys.insert(keys.end(), {{"topics", KeyType::list, ".*", "Regular expressions for the topics to copy."},
                           {"topics.exclude", KeyType::list, R"(mm2.*\.internal, .*\.replica, __.*)",
                            "Regular expressions for the topics to exclude."},
                           older_key("topics.blacklist", "topics.exclude"),
                           refused_key("topic.filter.class", no_java_filter,
                                       "org.apache.kafka.connect.mirror.DefaultTopicFilter")});
}

void add_group_filter_keys(std::vector<ConfigKey>& keys) {
  keys.insert(
      keys.end(),
      {{"groups", KeyType::list, ".*", "Regular expressions for the groups whose offsets are copied."},
       {"groups.exclude", KeyType::list, "console-consumer-.*, connect-.*, __.*",
        "Regular expressions for the groups to exclude."},
       older_key("groups.blacklist", "groups.exclude"),
       refused_key("group.filter.class", no_java_filter, "org.apache.kafka.connect.mirror.DefaultGroupFilter")});
}

NameFilter::NameFilter(const Config& config, const std::string& key)
    : include_(compile_list(config, key)), exclude_(compile_list(config, key + ".exclude")) {}

NameFilter NameFilter::all_but(const Config& config, std::string_view exclude_key) {
  NameFilter filter;
  filter.includes_all_ = true;
  filter.exclude_ = compile_list(config, exclude_key);
  return filter;
}

void NameFilter::check(Config& config) {
  for (const char* key : {"topics", "topics.exclude", "groups", "groups.exclude", "config.properties.exclude"})
    for (const std::string& text : config.list(key))
      if (const auto pattern = Regex::compile(text); !pattern)
        config.reject(key, fmt::format("{} is not a regular expression: {}", text, pattern.error().text));
}

bool NameFilter::matches(std::string_view name) const {
  return (includes_all_ || matches_one(include_, name, false)) && !matches_one(exclude_, name, true);
}

bool NameFilter::may_match_prefix(const std::string& prefix) const {
  const auto names_prefix = [&](const Regex& pattern) {
    std::string text = pattern.pattern();
    std::erase(text, '\\');
    return text.contains(prefix);
  };
  return matches(prefix) || matches(prefix + "a") || matches(prefix + "0") ||
         std::ranges::any_of(include_, names_prefix);
}

bool NameFilter::excludes(std::string_view name) const {
  return (includes_all_ || matches_one(include_, name, false)) && matches_one(exclude_, name, true);
}

}  // namespace highwater::connect::mirroring
