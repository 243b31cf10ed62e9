#include "toolkit/framework/options.h"

#include <doctest/doctest.h>

#include <array>
#include <vector>

namespace highwater::tools {
namespace {

constexpr std::array rules = {
    help_option,
    OptionRule{"topic", Takes::text, "name", "The topic."},
    OptionRule{"partitions", Takes::integer, "number", "How many."},
    OptionRule{"state", Takes::text_or_nothing, "state", "The state, or all of them."},
    OptionRule{"list", Takes::nothing, "", "List."},
};

Outcome<Options> read(std::vector<std::string> words) { return Options::read(rules, words); }

std::string refusal(std::vector<std::string> words) {
  const auto options = read(std::move(words));
  return options ? "" : options.error().text;
}

TEST_CASE("a value stands behind its option, behind an equals sign, and behind one dash too") {
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"--topic", "a"}, {"--topic=a"}, {"-topic", "a"}, {"--topic=", "a"}}) {
    const auto options = read(words);
    REQUIRE(options.has_value());
    CHECK(options->text("topic").value() == "a");
  }
}

TEST_CASE("a value may look like an option") {
  const auto options = read({"--topic", "--list"});
  REQUIRE(options.has_value());
  CHECK(options->text("topic").value() == "--list");
  CHECK_FALSE(options->has("list"));
}

TEST_CASE("an option whose value may be missing leaves the next option alone") {
  const auto alone = read({"--state", "--list"});
  REQUIRE(alone.has_value());
  CHECK(alone->has("state"));
  CHECK(alone->has("list"));
  CHECK(alone->values("state").empty());
  const auto with = read({"--state", "stable"});
  REQUIRE(with.has_value());
  CHECK(with->values("state") == std::vector<std::string>{"stable"});
}

TEST_CASE("what is wrong is told as jopt-simple tells it") {
  CHECK(refusal({"--topics", "a"}) == "topics is not a recognized option");
  CHECK(refusal({"-xyz"}) == "x is not a recognized option");
  CHECK(refusal({"--topic"}) == "Option topic requires an argument");
  const auto options = read({"--topic", "a", "--topic", "b", "--partitions", "many"});
  REQUIRE(options.has_value());
  CHECK(options->text("topic").error().text == "Found multiple arguments for option topic, but you asked for only one");
  CHECK(options->integer("partitions").error().text == "Cannot parse argument 'many' of option partitions");
}

TEST_CASE("two dashes alone end the options") {
  const auto options = read({"--", "--list"});
  REQUIRE(options.has_value());
  CHECK_FALSE(options->has("list"));
  CHECK(options->others() == std::vector<std::string>{"--list"});
}

TEST_CASE("the table of options has a row for each, in the order of their names") {
  const std::string table = options_text(rules);
  std::size_t last = 0;
  for (const char* name :
       {"--help", "--list", "--partitions <Integer: number>", "--state [String: state]", "--topic <String: name>"}) {
    const std::size_t at = table.find(name);
    REQUIRE(at != std::string::npos);
    CHECK(at > last);
    last = at;
  }
}

}  // namespace
}  // namespace highwater::tools
