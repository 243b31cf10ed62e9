#include "rest/splitter/json_splitter.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::rest {
namespace {

using Items = std::vector<std::pair<std::string, std::size_t>>;

Items split(std::string_view text, std::size_t piece) {
  JsonSplitter splitter;
  Items items;
  for (bool ended = false; !ended; text.remove_prefix(std::min(piece, text.size()))) {
    ended = text.empty();
    splitter.add(text.substr(0, piece));
    if (ended) splitter.end();
    while (const auto item = splitter.next()) items.emplace_back(item->text, item->line);
  }
  return items;
}

TEST_CASE("values are found wherever the input is cut") {
  const std::string_view text = "\xEF\xBB\xBF{\"a\":\"}\\\"\\\\\"}{\"b\":\n[1,{}]}\r\n\r\n12 \"x\"null\n{\"open\":";
  const Items expected{{R"({"a":"}\"\\"})", 1}, {"{\"b\":\n[1,{}]}", 1}, {"12", 4}, {"\"x\"", 4}, {"null", 4},
                       {"{\"open\":", 5}};
  for (std::size_t piece = 1; piece <= text.size(); ++piece) CHECK(split(text, piece) == expected);
}

TEST_CASE("arbitrary bytes split alike in any pieces") {
  const std::string_view alphabet = "{}[]\"\\ \n1,\xEF\xBB\xBF";
  Random random(28);
  for (int round = 0; round < 500; ++round) {
    std::string text;
    for (int i = 0; i < 40; ++i) text += alphabet[random.next() % alphabet.size()];
    REQUIRE(split(text, 1) == split(text, text.size()));
  }
}

}  // namespace
}  // namespace highwater::rest
