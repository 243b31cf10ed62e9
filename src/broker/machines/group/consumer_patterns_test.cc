// Subscriptions by regular expression: a worker resolves them, and the group hears of what it found.
#include <doctest/doctest.h>

#include "broker/machines/group/test_consumers.h"

namespace highwater::group {
namespace {

using test::Beat;
using test::Coordinator;
using test::joining;
using Types = std::vector<int>;

Beat matching(std::string pattern, std::string member = "m1") {
  Beat say = joining(std::move(member));
  say.topics.reset();
  say.pattern = std::move(pattern);
  return say;
}

// What the worker does; false: there was nothing to do.
bool work(Coordinator& group) {
  const auto job = group.machine.take_pattern_job();
  if (job) group.machine.on_patterns_resolved(resolve(*job), group.now);
  return job.has_value();
}

}  // namespace

TEST_CASE("a member gets the topics of its pattern once they are known") {
  Coordinator group;
  group.set_topic("logs-a", 1);
  group.set_topic("logs-b", 1);
  group.set_topic("other", 1);
  const auto first = group.beat(matching("logs-.*"));
  CHECK(first.member_epoch == 1);
  CHECK(Coordinator::assigned(first).empty());
  CHECK(group.written_types() == Types{5, 8});
  CHECK(work(group));
  CHECK_FALSE(work(group));
  CHECK(group.written_types() == Types{16, 3});
  const auto second = group.beat({.member = "m1", .epoch = 1});
  CHECK(second.member_epoch == 2);
  CHECK(Coordinator::assigned(second).size() == 2);
  CHECK(group.describe().members.at(0).subscribed_topic_regex->view() == "logs-.*");
}

TEST_CASE("a second member with a known pattern need not wait") {
  Coordinator group;
  group.set_topic("logs", 2);
  group.beat(matching("l.*"));
  work(group);
  group.beat({.member = "m1", .epoch = 1});
  group.pass_ms(1000);
  group.beat(matching("l.*", "m2"));
  CHECK(group.describe().assignment_epoch == 3);
  CHECK_FALSE(work(group));
}

TEST_CASE("new topics are looked for, ten seconds after the last look at the earliest") {
  Coordinator group;
  group.set_topic("logs-a", 1);
  group.beat(matching("logs-.*"));
  work(group);
  group.beat({.member = "m1", .epoch = 1});
  group.set_topic("logs-b", 1);
  group.pass_ms(10'000);
  group.beat({.member = "m1", .epoch = 2});
  CHECK_FALSE(work(group));
  group.pass_ms(1);
  group.beat({.member = "m1", .epoch = 2});
  CHECK(work(group));
  CHECK(Coordinator::assigned(group.beat({.member = "m1", .epoch = 2})).size() == 2);
  // Without new topics the next look is ten minutes away.
  for (int i = 0; i < 20; ++i) {
    group.pass_ms(30'000);
    group.beat({.member = "m1", .epoch = 3});
    CHECK_FALSE(work(group));
  }
  group.pass_ms(30'000);
  group.beat({.member = "m1", .epoch = 3});
  CHECK(work(group));
}

TEST_CASE("a clock that was ahead at the last look does not put off the next one") {
  Coordinator group;
  group.set_topic("logs-a", 1);
  group.now.wall.ms += 864'000'000;
  group.beat(matching("logs-.*"));
  work(group);
  group.now.wall.ms -= 864'000'000;
  group.beat({.member = "m1", .epoch = 1});
  CHECK(work(group));
  group.beat({.member = "m1", .epoch = 2});
  CHECK_FALSE(work(group));
}

TEST_CASE("a pattern that nobody has any more leaves the log") {
  Coordinator group;
  group.set_topic("logs", 1);
  group.beat(matching("l.*"));
  work(group);
  group.beat({.member = "m1", .epoch = 1});
  group.written();
  const auto none = group.beat({.member = "m1", .epoch = 2, .pattern = ""});
  CHECK(Coordinator::assigned(none).empty());
  const Types types = group.written_types();
  CHECK(std::ranges::find(types, -16) != types.end());
  // Results for it that come late change nothing.
  group.machine.on_patterns_resolved({"g", 11, {{"l.*", {"logs"}}}}, group.now);
  CHECK(group.written().empty());
}

TEST_CASE("a pattern that is none is refused before anything changes") {
  Coordinator group;
  group.set_topic("logs", 1);
  const auto refused = group.beat(matching("(logs"));
  CHECK(ErrorCode{refused.error_code} == ErrorCode::invalid_regular_expression);
  CHECK(*refused.error_message == "SubscribedTopicRegex `(logs` is not a valid regular expression: missing closing ).");
  CHECK(group.written().empty());
  CHECK(group.error({.member = "m1", .epoch = 1}) == ErrorCode::group_id_not_found);
}

TEST_CASE("patterns are refused in the words of Kafka's library") {
  CHECK(problem_of_pattern("[a") == "missing closing ]");
  CHECK(problem_of_pattern("*a") == "missing argument to repetition operator");
  CHECK(problem_of_pattern("a**") == "invalid nested repetition operator");
  CHECK(problem_of_pattern("a{1001}") == "invalid repeat count");
  CHECK(problem_of_pattern("[z-a]") == "invalid character class range");
  CHECK(problem_of_pattern("\\") == "trailing backslash at end of expression");
  CHECK(problem_of_pattern("\\1") == "invalid escape sequence");
  CHECK(problem_of_pattern("(?=a)") == "invalid or unsupported Perl syntax");
  CHECK(problem_of_pattern(std::string(pattern_bytes_max + 1, 'a')) == "expression too large");
  CHECK(problem_of_pattern("((((a{30}){30}){30}){30})") != "");
}

TEST_CASE("patterns match whole names, and none takes long") {
  Coordinator group;
  const std::string name(200, 'a');
  group.set_topic(name, 1);
  group.set_topic("ab", 1);
  group.set_topic("abc", 1);
  group.beat(matching("ab|(a+)+$|(a|aa)+b"));
  const auto job = group.machine.take_pattern_job();
  REQUIRE(job.has_value());
  CHECK(resolve(*job).topics.begin()->second == std::set<std::string>{name, "ab"});
}

// A matcher that tries one way after another would need 2^200 attempts for each name.
TEST_CASE("a pattern that explodes elsewhere is matched with ten thousand topics at once") {
  Coordinator group;
  for (int number = 0; number < 10'000; ++number)
    group.set_topic(std::string(200, 'a') + "-" + std::to_string(number), 1);
  group.set_topic("aaa", 1);
  group.beat(matching("(a+)+$"));
  const auto job = group.machine.take_pattern_job();
  REQUIRE(job.has_value());
  CHECK(resolve(*job).topics.begin()->second == std::set<std::string>{"aaa"});
}

}  // namespace highwater::group
