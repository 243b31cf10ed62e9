#include "broker/engine/log/dirs/preferred_directories.h"

#include <doctest/doctest.h>

namespace highwater::engine {

TEST_CASE("the last preferred directory of a partition applies once") {
  PreferredDirectories preferred;
  preferred.set("orders", 0, 1);
  preferred.set("orders", 0, 2);
  CHECK_FALSE(preferred.take("orders", 1).has_value());
  CHECK(preferred.take("orders", 0) == 2U);
  CHECK_FALSE(preferred.take("orders", 0).has_value());
}

TEST_CASE("at the maximum a preferred directory can be changed, but none is added") {
  constexpr auto count = static_cast<std::int32_t>(PreferredDirectories::entries_max);
  PreferredDirectories preferred;
  for (std::int32_t index = 0; index <= count; ++index) preferred.set("orders", index, 1);
  preferred.set("orders", 0, 2);
  CHECK_FALSE(preferred.take("orders", count).has_value());
  CHECK(preferred.take("orders", 0) == 2U);
}

}  // namespace highwater::engine
