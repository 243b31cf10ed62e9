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

}  // namespace highwater
