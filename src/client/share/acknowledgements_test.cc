#include "client/share/acknowledgements.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "common/foundation/base/random.h"

namespace highwater::client {
namespace {

TEST_CASE("acknowledgements in any order become the fewest ascending runs") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    Acknowledgements acknowledgements;
    std::map<Offset, AcknowledgeType> model;
    for (int i = 0; i < 60; ++i) {
      const Offset first = random.between(0, 80), last = first + random.between(0, 2);
      const bool is_taken = model.lower_bound(first) != model.upper_bound(last);
      REQUIRE(acknowledgements.overlaps(first, last) == is_taken);
      if (is_taken) continue;
      const auto type = static_cast<AcknowledgeType>(random.between(1, 2));
      acknowledgements.add(first, last, type);
      for (Offset offset = first; offset <= last; ++offset) model[offset] = type;
    }
    std::map<Offset, AcknowledgeType> expanded;
    for (const auto& [first, run] : acknowledgements.runs()) {
      CHECK((!expanded.contains(first - 1) || expanded.at(first - 1) != run.type));
      for (Offset offset = first; offset <= run.last; ++offset) expanded[offset] = run.type;
    }
    CHECK(expanded == model);
  }
}

}  // namespace
}  // namespace highwater::client
