#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

io::Task<std::size_t> count_deleted_folders(TestNode& node) {
  const auto listed = co_await node.reactor().files().list("/data");
  REQUIRE(listed.has_value());
  co_return static_cast<std::size_t>(
      std::ranges::count_if(*listed, [](const auto& entry) { return entry.name.ends_with("-delete"); }));
}

io::Task<void> start_beside_deleted_folders(TestNode& node) {
  for (int index = 0; index < 1000; ++index) {
    const auto made =
        co_await node.reactor().files().make_directories(fmt::format("/data/gone-{}.{:032}-delete", index, 0));
    REQUIRE(made.has_value());
  }
  co_await node.start(1, 0);
  std::size_t left = co_await count_deleted_folders(node);
  CHECK(left > 500);
  while (left != 0) left = co_await count_deleted_folders(node);
  co_await node.stop();
}

TEST_CASE("the folders of deleted topics do not delay a start, and are removed afterwards") {
  Rig rig;
  rig.run(start_beside_deleted_folders);
}

}  // namespace
}  // namespace highwater::engine
