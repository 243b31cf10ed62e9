#include "broker/machines/replica/read_source.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

TEST_CASE("bytes of a file go out unchecked only if nothing speaks against it, and a thread loads large cold reads") {
  for (unsigned bits = 0; bits < 16; ++bits) {
    CAPTURE(bits);
    ReadFacts facts{.is_repeated = (bits & 1U) != 0,
                    .is_small = (bits & 2U) != 0,
                    .has_own_pages = (bits & 4U) != 0,
                    .must_inspect = (bits & 8U) != 0};
    CHECK((choose_source(facts) == ReadSource::own_pages) == (bits == 4));
    CHECK((choose_source(facts) == ReadSource::checked_run) == (bits == 0 || bits == 8));
    facts.is_in_tail = true;
    CHECK(choose_source(facts) == ReadSource::tail);
    facts.is_below_local_start = true;
    CHECK(choose_source(facts) == ReadSource::remote);
  }
}

}  // namespace
}  // namespace highwater::replica
