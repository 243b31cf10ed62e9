#include "common/foundation/base/nearest_word.h"

#include <doctest/doctest.h>

namespace highwater {

TEST_CASE("the nearest word is found, and none that is far") {
  const auto nearest = [](std::string_view unknown) {
    NearestWord word(unknown);
    for (const char* known : {"debug", "info", "warn", "warm"}) word.offer(known);
    return word.found();
  };
  CHECK(nearest("debg") == "debug");
  CHECK(nearest("warn") == "warn");
  CHECK(nearest("war") == "warn");  // the first of two
  CHECK(nearest("nothing") == "");
  CHECK(nearest("") == "");
}

TEST_CASE("short words are near only if most of their letters agree") {
  const auto is_near = [](std::string_view unknown, std::string_view known) {
    NearestWord word(unknown);
    word.offer(known);
    return !word.found().empty();
  };
  CHECK(!is_near("csv", "ev"));
  CHECK(!is_near("a", "b"));
  CHECK(!is_near("logs", "jobs"));
  CHECK(!is_near("--all", "--sql"));
  CHECK(is_near("vv", "v"));
  CHECK(is_near("raed", "read"));
  CHECK(is_near("odrer", "order"));
}

}  // namespace highwater
