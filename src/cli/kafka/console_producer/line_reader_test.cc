#include "cli/kafka/console_producer/line_reader.h"

#include <doctest/doctest.h>

#include "cli/record_io/standard_input.h"

namespace highwater::tools {
namespace {

client::Message read(const Properties& properties, std::string_view line) {
  auto reader = LineReader::make(properties);
  REQUIRE(reader.has_value());
  auto message = reader->read(line);
  REQUIRE(message.has_value());
  return std::move(*message);
}

std::vector<std::string> lines_of(const std::vector<std::string>& chunks) {
  LineSplitter splitter;
  std::vector<std::string> lines;
  std::string line;
  for (const std::string& chunk : chunks) {
    splitter.add(chunk);
    while (splitter.next(line)) lines.push_back(line);
  }
  splitter.end();
  while (splitter.next(line)) lines.push_back(line);
  return lines;
}

TEST_CASE("a line is a value, whatever stands in it") {
  const client::Message message = read({}, "a\tb:c");
  CHECK_FALSE(message.key.has_value());
  CHECK(message.value == std::optional<std::string>("a\tb:c"));
}

TEST_CASE("headers and a key stand before the value when they are asked for") {
  const client::Message message = read({{"parse.key", "true"}, {"parse.headers", "TRUE"}}, "h:1,i:\tkey\tvalue\tmore");
  CHECK(message.key == std::optional<std::string>("key"));
  CHECK(message.value == std::optional<std::string>("value\tmore"));
  REQUIRE(message.headers.size() == 2);
  CHECK(message.headers[0].key == "h");
  CHECK(message.headers[0].value == std::optional<std::string>("1"));
  CHECK(message.headers[1].value == std::optional<std::string>(""));
}

TEST_CASE("the null marker stands for nothing") {
  const Properties properties = {{"parse.key", "true"}, {"key.separator", "|"}, {"null.marker", "NULL"}};
  CHECK_FALSE(read(properties, "NULL|a").key.has_value());
  CHECK_FALSE(read(properties, "a|NULL").value.has_value());
}

TEST_CASE("a line without a key is refused by its number, or taken as a value") {
  auto strict = LineReader::make({{"parse.key", "true"}});
  REQUIRE(strict.has_value());
  CHECK(strict->read("a\tb").has_value());
  CHECK(strict->read("ab").error().text == "No key separator found on line number 2: 'ab'");
  CHECK(read({{"parse.key", "true"}, {"ignore.error", "true"}}, "ab").value == std::optional<std::string>("ab"));
}

TEST_CASE("lines end with any of the three line ends, also across chunks") {
  using Lines = std::vector<std::string>;
  CHECK(lines_of({"a\nb\r\nc\rd"}) == Lines{"a", "b", "c", "d"});
  CHECK(lines_of({"a\r", "\nb", "c\n"}) == Lines{"a", "bc"});
  CHECK(lines_of({"\n\n"}) == Lines{"", ""});
  CHECK(lines_of({}).empty());
}

}  // namespace
}  // namespace highwater::tools
