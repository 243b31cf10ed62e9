#include "broker/engine/log/storage/disk/disk_budget.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

using Write = DiskBudget::Write;

constexpr replica::SpaceFloors test_floors{
    .producers = 3000, .followers = 2000, .rewrites = 1500, .coordinators = 1000};

TEST_CASE("a reserve file that grows changes neither the usable space nor who may write") {
  DiskBudget budget;
  budget.set_free_bytes(1000);
  budget.set_floors({.producers = 900, .followers = 800, .rewrites = 700, .coordinators = 10});
  budget.begin_growth(600);
  CHECK_FALSE(budget.refuses_producers());
  for (const std::int64_t measured : {1000, 700, 400}) CHECK(budget.usable_bytes(measured) == 100);
  budget.end_growth();
  CHECK(budget.usable_bytes(500) == 200);
}

TEST_CASE("producers stop first, then followers, then coordinators, and uploads never") {
  DiskBudget budget;
  budget.set_floors(test_floors);
  const auto refused_at = [&](std::int64_t bytes) {
    budget.set_free_bytes(bytes);
    std::string refused;
    if (budget.refuses(Write::produced, "t")) refused += "producer ";
    if (budget.refuses(Write::copied, "t")) refused += "follower ";
    if (budget.refuses(Write::marker, "t")) refused += "marker ";
    if (budget.refuses(Write::copied, "__consumer_offsets")) refused += "offsets ";
    if (budget.refuses(Write::produced, "__remote_log_metadata")) refused += "upload ";
    return refused;
  };
  CHECK(refused_at(3001).empty());
  CHECK(refused_at(3000) == "producer ");
  CHECK(refused_at(2000) == "producer follower ");
  CHECK(refused_at(1001) == "producer follower ");
  CHECK(refused_at(0) == "producer follower marker offsets ");
}

TEST_CASE("directories on one file system charge each other, and keep their own measurements") {
  DiskBudget first, second;
  second.share_disk_with(first);
  first.set_floors(test_floors);
  second.set_floors(test_floors);
  first.set_free_bytes(9000);
  second.set_free_bytes(4000);  // it has a quota
  CHECK(second.usable_bytes(4000) == 1000);
  first.charge(1000);
  CHECK(second.refuses_producers());
  CHECK(second.usable_bytes(4000) == 0);
  second.charge(500);
  CHECK(first.free_bytes() == 7500);
  CHECK(!first.refuses_producers());
}

TEST_CASE("a measurement does not undo the charges that were made while it ran") {
  DiskBudget budget;
  budget.set_floors(test_floors);
  budget.correct_free_bytes(9000, budget.free_bytes());
  CHECK(budget.free_bytes() == 9000);
  const std::int64_t before = budget.free_bytes();
  budget.charge(5000);
  budget.correct_free_bytes(8000, before);
  CHECK(budget.free_bytes() == 3000);
  CHECK(budget.refuses_producers());
}

io::Task<void> append_up_to_the_reserve(TestNode& node) {
  const auto owned = std::make_unique<DiskBudget>();  // a coroutine frame would not align it
  DiskBudget& budget = *owned;
  budget.set_floors(test_floors);
  budget.set_free_bytes(test_floors.producers + 1500);
  co_await node.start(1, 0);
  node.host().disk_activity(0).budget = &budget;
  const std::string value(1000, 'x');
  for (const ErrorCode expected : {ErrorCode::none, ErrorCode::none, ErrorCode::kafka_storage_error}) {
    const AppendOutcome outcome = co_await node.append(one_record(value));
    CHECK(outcome.error == expected);
    CHECK(outcome.message.starts_with("The disk of broker 1 is full") == (expected != ErrorCode::none));
  }
  budget.set_free_bytes(test_floors.producers + 1);
  const AppendOutcome resumed = co_await node.append(one_record(value));
  CHECK(resumed.base_offset == 2);
  node.host().disk_activity(0).budget = nullptr;
}

TEST_CASE("appends stop at the reserve without a new measurement") {
  Rig rig;
  rig.run(append_up_to_the_reserve);
}

}  // namespace
}  // namespace highwater::engine
