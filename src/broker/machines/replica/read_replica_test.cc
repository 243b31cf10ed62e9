#include "broker/machines/replica/read_replica.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

TEST_CASE("a consumer reads from an in-sync replica of its own rack that has the offset") {
  const Brokers brokers{{1, {1, true, "a"}}, {2, {1, true, "b"}}, {3, {1, true, "b"}}, {4, {1, true, "c"}}};
  Leader leader({.self = 1, .members = {0, {1, 2, 3, 4}, {1, 2, 3}}, .ends = {9, 9}}, brokers);
  const auto of = [&](std::string_view rack, Offset offset) {
    return preferred_replica(leader, 1, brokers, {rack, offset});
  };
  CHECK(of("b", 0) == no_node);  // nothing is known of the followers yet
  leader.on_follower_fetch({.follower = 2, .next_wanted = 5, .log_start = 2});
  leader.on_follower_fetch({.follower = 3, .next_wanted = 7, .log_start = 0});
  leader.on_follower_fetch({.follower = 4, .next_wanted = 3, .log_start = 0});
  CHECK(of("b", 1) == 3);
  CHECK(of("b", 5) == 3);
  CHECK(of("b", 8) == no_node);
  CHECK(of("a", 0) == no_node);
  CHECK(of("c", 0) == no_node);  // it is there, but not in sync
  CHECK(of("", 0) == no_node);
  CHECK(of("elsewhere", 0) == no_node);
}

}  // namespace
}  // namespace highwater::replica
