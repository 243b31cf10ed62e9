#include "broker/node/config/slips.h"

#include <doctest/doctest.h>

namespace highwater::node {
namespace {

std::string refusal(std::string_view name, std::string_view value) {
  const auto checked = check_entry(name, value);
  return checked ? "" : checked.error().text;
}

std::string spelling(const configs::ConfigMap& values) {
  const auto checked = check_spelling(values);
  return checked ? "" : checked.error().text;
}

}  // namespace

TEST_CASE("quotes and comments are the cause that is told, also where the value alone would pass") {
  CHECK(refusal("node.id", "\"7\"") ==
        "Invalid value \"7\" for configuration node.id: the quotes are part of the value; remove them");
  CHECK(
      refusal("node.id", "7   # the first node") ==
      "Invalid value 7   # the first node for configuration node.id: a trailing comment is part of the value; move it "
      "to its own line");
  CHECK(refusal("num.partitions", "3 // three").ends_with("move it to its own line"));
  CHECK(
      refusal("log.dirs", "'/no/where'").ends_with("remove them; if the directory name is intended, create it first"));
  CHECK(refusal("log.dirs", "\"/tmp\"").contains("remove them"));
  CHECK(refusal("log.dirs", "/no/where.").contains("trailing punctuation"));
  CHECK(refusal("log.dirs", "..").empty());
  CHECK(refusal("listeners", "\"PLAINTEXT://:9092\"").contains("remove them"));
  CHECK(refusal("num.partitions", "many") ==
        "Invalid value many for configuration num.partitions: Not a number of type INT");
  CHECK(refusal("ssl.key.password", "\"x\"").empty());
  CHECK(refusal("nobody.knows.this", "\"x\"").empty());
}

TEST_CASE("what would become the name of a new folder is refused with its cause, and a folder that is there is taken") {
  const std::pair<std::string_view, std::string_view> slips[] = {
      {"C:kafkadata", "Windows"},
      {"c:/kafka/data", "Windows"},
      {"/no/where\there", "backslash"},
      {"/no/where # comment", "a trailing comment"},
      {"/no/where // comment", "a trailing comment"},
      {"/no/where ; comment", "a trailing comment"},
      {"\"/no/where,/no/there\"", "the quotes"},
      {"[/no/where, /no/there]", "the brackets"},
      {"=/no/where", "equals sign"},
      {"/no/where;", "trailing punctuation"},
      {"/no/where;/no/there", "by commas"},
      {"/no/where|/no/there", "by commas"},
      {"/no/where\uFF0C/no/there", "by commas"},
      {"/no/where\u00A0", "retype it"},
      {"/no/where\u00C2\u00A0", "retype it"},
      {"~/data", "taken literally"},
      {"`pwd`/data", "taken literally"},
      {"{{ kafka_data }}", "taken literally"},
      {"%KAFKA_HOME%/data", "taken literally"},
      {"null", "taken literally"},
  };
  for (const auto& [value, cause] : slips) {
    CAPTURE(value);
    CHECK(refusal("log.dirs", value).contains(cause));
    CHECK(refusal("metadata.log.dir", value).contains(cause));
  }
  for (const std::string_view meant : {"/no/where-1", "data", "./data", "..", "/no/disk 1", "/no/données", "/tmp/"})
    CHECK(refusal("log.dirs", meant).empty());
}

TEST_CASE("the quotes, blanks and dashes of word processors are told, as java reads their bytes") {
  CHECK(refusal("num.partitions", "\u201C3\u201D").contains("remove them"));
  CHECK(refusal("num.partitions", "\u00E2\u0080\u009C3\u00E2\u0080\u009D").contains("remove them"));
  CHECK(refusal("num.partitions", "\u00C2\u00A03").contains("retype it"));
  CHECK(refusal("log.retention.bytes", "\u22121").contains("retype it"));
}

TEST_CASE("a needed key in capitals is told, another one is only warned about") {
  CHECK(spelling({{"Node.Id", "7"}}) ==
        "Configuration 'Node.Id' is not known: letter case and dots must match exactly; write it as node.id");
  CHECK(spelling({{"log_dirs", "/data"}}).ends_with("write it as log.dirs"));
  CHECK(spelling({{"KAFKA_PROCESS_ROLES", "broker,controller"}}).ends_with("write it as process.roles"));
  CHECK(spelling({{"Node.Id", "7"}, {"node.id", "7"}}).empty());
  CHECK(spelling({{"Node.Id", "7"}, {"broker.id", "7"}}).empty());
  CHECK(spelling({{"Num.Partitions", "7"}}).empty());
}

TEST_CASE("a needed key that was nearly typed is told, where nothing else says what it says") {
  CHECK(spelling({{"logs.dirs", "/data"}}) ==
        "Configuration 'logs.dirs' is not known, and log.dirs is missing: write it as log.dirs");
  CHECK(spelling({{"\"node.id\"", "7"}}).ends_with("write it as node.id"));
  CHECK(spelling({{"process.role", "broker"}}).ends_with("write it as process.roles"));
  CHECK(spelling({{"\u00A0node.id", "7"}}).ends_with("it contains an invisible character; write it as node.id"));
  CHECK(spelling({{"KAFKA_CFG_LOG_DIRS", "/data"}}).ends_with("write it as log.dirs"));
  CHECK(spelling({{"export", "log.dirs=/data"}}) ==
        "Configuration 'export' is not known: a key ends at the first space; write it as log.dirs");
  CHECK(spelling({{"log", "dirs=/data"}}).ends_with("write it as log.dirs"));
  CHECK(spelling({{"logs.dirs", "/data"}, {"log.dir", "/data"}}).empty());
  CHECK(spelling({{";log.dirs", "/data"}, {"//", "log.dirs=/data"}}).empty());
  CHECK(spelling({{"num.partition", "3"}, {"nobody.knows.this", "=3"}}).empty());
}

TEST_CASE("texts may hold anything, and what looks like a slip is told") {
  CHECK(doubtful_values({{"broker.rack", "rack-1"}, {"num.partitions", "3"}}).empty());
  CHECK(doubtful_values({{"broker.rack", "\"rack-1\""}}).size() == 1);
  const auto secret = doubtful_values({{"ssl.key.password", "\"hidden\""}, {"ssl.keystore.password", "a #b"}});
  REQUIRE(secret.size() == 1);
  CHECK_FALSE(secret[0].contains("hidden\""));
}

}  // namespace highwater::node
