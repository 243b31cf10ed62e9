#include "broker/machines/schema/checker.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

namespace highwater::schema {
namespace {

using records::SchemaUse;

SchemaUse use_of(std::uint64_t id) { return {records::RecordField::value, {records::SchemaId::Kind::number, 0, id}}; }

struct Bench {
  explicit Bench(const CheckerOptions& options = {}) : checker(options) {}

  Decision check(const std::vector<std::uint64_t>& ids, Batch batch) {
    std::vector<SchemaUse> uses;
    uses.reserve(ids.size());
    for (const std::uint64_t id : ids) uses.push_back(use_of(id));
    batch.uses = uses;
    return checker.check(batch, now);
  }
  Decision check(const std::vector<std::uint64_t>& ids) { return check(ids, {.since = now}); }
  Action produce(std::uint64_t id, std::int32_t sequence, std::int16_t epoch = 0) {
    return check({id}, {.since = now, .producer = 7, .epoch = epoch, .sequence = sequence}).action;
  }
  void answer(std::uint64_t id, const Result<Registration>& result) { checker.on_answer({0, use_of(id)}, result, now); }
  void learn(std::uint64_t id, const Result<Registration>& result) {
    REQUIRE(check({id}).lookups.size() == 1);
    answer(id, result);
  }
  void pass(Duration time) { now = now + time; }

  Checker checker;
  Instant now{1};
};

}  // namespace

TEST_CASE("an id is looked up once for each policy") {
  Bench bench;
  CHECK(bench.check({1}).lookups == std::vector{use_of(1)});
  const Decision second = bench.check({1});
  CHECK((second.action == Action::wait && second.lookups.empty()));
  bench.answer(1, Registration::registered);
  CHECK(bench.check({1}).action == Action::accept);
  CHECK(bench.check({1}, {.policy = 2, .since = bench.now}).action == Action::wait);
}

TEST_CASE("a batch is rejected with all its unregistered ids, and that answer expires") {
  Bench bench;
  bench.learn(1, Registration::unregistered);
  CHECK(bench.check({1, 2, 3}).action == Action::wait);
  bench.answer(2, Registration::registered);
  bench.answer(3, Registration::unregistered);
  const Decision decision = bench.check({1, 2, 3});
  CHECK(decision.action == Action::reject);
  CHECK(decision.unregistered == std::vector{use_of(1), use_of(3)});
  bench.pass(Duration::from_seconds(6));
  bench.learn(1, Registration::registered);
  CHECK(bench.check({1, 2}).action == Action::accept);
}

TEST_CASE("an answer that is not cached still holds for the batch that waited") {
  Bench bench({.missing_ttl = {}});
  const Batch batch{.since = bench.now};
  bench.learn(1, Registration::unregistered);
  bench.pass(Duration::from_ms(1));
  CHECK(bench.check({1}, batch).action == Action::reject);
  CHECK(bench.check({1}).action == Action::wait);
}

TEST_CASE("after one batch has waited in vain none waits until the registry is fast again") {
  Bench bench;
  const Batch first{.since = bench.now};
  CHECK(bench.check({1}, first).action == Action::wait);
  bench.now = bench.checker.deadline_of(first);
  CHECK(bench.check({1}, first).action == Action::defer);
  CHECK(bench.check({2}).action == Action::defer);
  bench.pass(Duration::from_seconds(5));
  bench.answer(1, failure("timeout"));
  bench.answer(2, Registration::registered);
  CHECK(bench.check({2}).action == Action::accept);
  CHECK(bench.check({1}).lookups.empty());
  bench.pass(failure_backoff * 2);
  CHECK(bench.check({1}).action == Action::defer);
  bench.answer(1, Registration::registered);
  CHECK(bench.check({3}).action == Action::wait);
}

TEST_CASE("a registered id stays valid through an outage, until the registry says otherwise") {
  Bench bench;
  bench.learn(1, Registration::registered);
  bench.pass(refresh_interval);
  bench.learn(1, failure("down"));
  bench.pass(failure_backoff);
  const Decision decision = bench.check({1});
  CHECK((decision.action == Action::accept && decision.lookups.size() == 1));
  bench.answer(1, Registration::unregistered);
  CHECK(bench.check({1}).action == Action::reject);
}

TEST_CASE("caches and lookups are bounded, and bad ids evict no good one") {
  Bench bench({.cache_size = 3});
  for (std::uint64_t id = 1; id <= 4; ++id) bench.learn(id, Registration::registered);
  for (std::uint64_t id = 10; id < 20; ++id) bench.learn(id, Registration::unregistered);
  CHECK(bench.checker.cached() == 6);
  CHECK(bench.check({2, 3, 4}).action == Action::accept);
  std::vector<std::uint64_t> noise;
  for (std::uint64_t id = 100; id < 200; ++id) noise.push_back(id);
  const Decision first = bench.check(noise);
  CHECK(first.lookups.size() == batch_lookups_max);
  for (const SchemaUse& use : first.lookups) bench.answer(use.id.low, Registration::unregistered);
  const Decision second = bench.check(noise);
  CHECK((second.action == Action::reject && second.lookups.empty()));
  std::size_t started = 0;
  for (std::uint64_t id = 200; id < 400; ++id) started += bench.check({id}).lookups.size();
  CHECK(started == lookups_max);
}

TEST_CASE("no batch of an idempotent producer overtakes one that was deferred") {
  Bench bench;
  bench.learn(1, Registration::registered);
  bench.learn(2, failure("down"));
  CHECK(bench.produce(2, INT32_MAX) == Action::defer);
  SUBCASE("until that one is back") {
    bench.answer(2, Registration::registered);
    CHECK(bench.produce(1, 3) == Action::defer);
    CHECK(bench.produce(1, INT32_MAX - 1) == Action::accept);
    CHECK(bench.produce(1, 3) == Action::defer);
    CHECK(bench.produce(2, INT32_MAX) == Action::accept);
  }
  SUBCASE("or its lifetime is over") { bench.pass(deferral_lifetime); }
  CHECK(bench.produce(1, 3, 1) == Action::accept);
  CHECK(bench.produce(1, 3) == Action::accept);
}

}  // namespace highwater::schema
