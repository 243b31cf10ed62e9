#include "connect/runtime/config/topic_sets.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/random.h"

namespace highwater::connect {
namespace {

std::string text_of(const TopicSets& sets) {
  std::string text;
  for (const auto& [name, is_prefix] : sets) text += (text.empty() ? "" : " ") + name + (is_prefix ? "*" : "");
  return text;
}

std::string routed(Properties config, const Properties& router) {
  for (const auto& [key, value] : router) config["transforms.r." + key] = value;
  config.insert(
      {{"name", "c"}, {"transforms", "r"}, {"connector.class", "FileStreamSource"}, {"file", "/f"}, {"topic", "a.in"}});
  const WorkerConfig worker{.converters = {{"key.converter", "StringConverter"},
                                           {"value.converter", "StringConverter"},
                                           {"header.converter", "StringConverter"}},
                            .files = {{"/"}, ""}};
  const ConnectorConfig parsed = parse_connector_config(config, worker);
  REQUIRE(parsed.error_text() == "");
  return text_of(data_topics(parsed));
}

TEST_CASE("a pattern is reduced to the names and prefixes that it begins with") {
  CHECK(text_of(topics_matching(R"(a\..*)")) == "a.*");
  CHECK(text_of(topics_matching(R"(^a\.(x|y)[0-9]+|b\.one$)")) == "a.* b.one");
  CHECK(text_of(topics_matching("a.*")) == "a*");
  CHECK(text_of(topics_matching(R"(a\.?x)")) == "a*");
  CHECK(text_of(topics_matching(R"(a\.\Q\E?x)")) == "*");
  CHECK(text_of(topics_matching(R"(a\.[(]|b)")) == "*");
}

TEST_CASE("no random pattern matches a topic outside its sets") {
  constexpr std::array parts = {"a", "b",   "a", "\\.", ".", "*", "?",   "+",   "|",   "(",
                                ")", "(?:", "[", "]",   "^", "$", "{0}", "\\w", "(?i)"};
  Random random(1);
  int matches = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string pattern;
    for (auto count = random.between(1, 7); count > 0; --count)
      pattern += parts.at(static_cast<std::size_t>(random.between(0, std::ssize(parts) - 1)));
    const auto regex = Regex::compile(pattern);
    if (!regex) continue;
    const TopicSets sets = topics_matching(pattern);
    for (const std::string_view topic : {"a", "b", "A", "aa", "ab", "ba", "a.", "a.b", "b.a", "aab"}) {
      if (!regex->matches(topic).value_or(false)) continue;
      ++matches;
      const auto has_topic = [&](const TopicSet& set) {
        return set.is_prefix ? topic.starts_with(set.name) : topic == set.name;
      };
      REQUIRE_MESSAGE(std::ranges::any_of(sets, has_topic), pattern);
    }
  }
  CHECK(matches > 1000);
}

TEST_CASE("routers change the topics of a source") {
  const std::string package = "org.apache.kafka.connect.transforms.";
  Properties regex{{"type", package + "RegexRouter"}, {"regex", R"(a\.(.*))"}, {"replacement", "b.$1"}};
  CHECK(routed({}, regex) == "b.in");
  regex["predicate"] = "p";
  CHECK(routed({{"predicates", "p"}, {"predicates.p.type", package + "predicates.RecordIsTombstone"}}, regex) ==
        "a.in b.in");
  CHECK(routed({}, {{"type", package + "TimestampRouter"}}) == "a.in-*");
  CHECK(routed({}, {{"type", package + "TimestampRouter"}, {"topic.format", "${timestamp}"}}) == "*");
  CHECK(routed({}, {{"type", "ByLogicalTableRouter"}, {"topic.regex", "a(.*)"}, {"topic.replacement", "c$1"}}) ==
        "c.in");
  CHECK(routed({}, {{"type", "ExtractTopic$Key"}}) == "*");
  CHECK(routed({}, {{"type", "EventRouter"}}) == "a.in outbox.event.*");
  CHECK(routed({}, {{"type", "EventRouter"}, {"route.topic.regex", "(?<routedByValue>a)"}}) == "*");
}

}  // namespace
}  // namespace highwater::connect
