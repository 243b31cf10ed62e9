#include "broker/machines/raft/observers.h"

#include <doctest/doctest.h>

namespace highwater::raft {
namespace {

Instant at(std::int64_t seconds) { return Instant{} + Duration::from_seconds(seconds); }

const ReplicaKey second{2, Uuid::from_halves(2, 2)};

const ObserverProgress& of(const Observers& observers, const ReplicaKey& key) { return observers.all().at(key); }

}  // namespace

TEST_CASE("an observer that lacks records has never caught up") {
  Observers observers;
  observers.on_fetch(second, 0, 10, at(1));
  CHECK(of(observers, second).log_end == 0);
  CHECK(!of(observers, second).caught_up.has_value());
}

TEST_CASE("an observer at the end of the log has caught up now") {
  Observers observers;
  observers.on_fetch(second, 10, 10, at(3));
  CHECK(of(observers, second).caught_up == at(3));
}

TEST_CASE("an observer that has what there was at its last fetch had caught up then") {
  Observers observers;
  observers.on_fetch(second, 0, 10, at(1));
  observers.on_fetch(second, 10, 20, at(2));
  CHECK(of(observers, second).caught_up == at(1));
  observers.on_fetch(second, 15, 30, at(3));
  CHECK(of(observers, second).caught_up == at(1));
  CHECK(of(observers, second).asked == at(3));
}

TEST_CASE("an observer with another directory is another one") {
  Observers observers;
  observers.on_fetch(second, 10, 10, at(1));
  observers.on_fetch({2, Uuid::from_halves(3, 3)}, 0, 10, at(2));
  CHECK(observers.all().size() == 2);
}

TEST_CASE("who is silent for five minutes is forgotten") {
  Observers observers;
  observers.on_fetch(second, 10, 10, at(0));
  observers.on_fetch({3, {}}, 10, 10, at(1));
  observers.forget_silent(at(299));
  CHECK(observers.all().size() == 2);
  observers.forget_silent(at(300));
  CHECK(observers.all().size() == 1);
  CHECK(observers.all().begin()->first.id == 3);
}

TEST_CASE("there are never more observers than the maximum: the longest silent one goes") {
  Observers observers;
  for (std::size_t i = 0; i < Observers::observers_max; ++i)
    observers.on_fetch({static_cast<NodeId>(i), {}}, 0, 0, at(static_cast<std::int64_t>(i)));
  observers.on_fetch({-7, {}}, 0, 0, at(1));
  CHECK(observers.all().size() == Observers::observers_max);
  CHECK(!observers.all().contains({0, {}}));
  CHECK(observers.all().contains({-7, {}}));
}

TEST_CASE("a node is silent five minutes after its last fetch, and not earlier after the election") {
  Observers observers(at(1000));
  CHECK_FALSE(observers.is_silent(7, at(1299)));
  observers.on_fetch({8, Uuid()}, 0, 0, at(1100));
  CHECK(observers.is_silent(7, at(1300)));
  CHECK_FALSE(observers.is_silent(8, at(1399)));
  CHECK(observers.is_silent(8, at(1400)));
}

}  // namespace highwater::raft
