#include "broker/engine/cleaner/cleaner_slots.h"

#include <doctest/doctest.h>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

io::Task<void> take_turns(TestNode& node) {
  CleanerSlots turns;
  CleanerSlotsProxy proxy(node.cores(), 0, turns);
  co_await proxy.begin(0.5);
  auto clean = proxy.begin(0.6);
  auto dirty = proxy.begin(0.9);
  CHECK_FALSE(clean.is_ready());
  CHECK_FALSE(dirty.is_ready());
  turns.end();
  CHECK(dirty.is_ready());
  CHECK_FALSE(clean.is_ready());
  auto cleanest = proxy.begin(0.1);
  proxy.allow(3);
  CHECK(clean.is_ready());
  CHECK(cleanest.is_ready());
  proxy.allow(1);
  turns.end();
  turns.end();
  auto next = proxy.begin(0.5);
  CHECK_FALSE(next.is_ready());
  turns.end();
  CHECK(next.is_ready());
}

TEST_CASE("a free turn goes to the dirtiest log, and a higher limit takes effect at once") {
  Rig rig;
  rig.run(take_turns);
}

}  // namespace
}  // namespace highwater::engine
