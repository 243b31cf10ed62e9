#include <doctest/doctest.h>

#include <latch>
#include <semaphore>

#include "common/http/server/json_body.h"
#include "common/http/server/thread_pool.h"
#include "common/http/server/usage.h"
#include "common/io/linux/test_threads.h"

namespace highwater::http {
namespace {

int refusal_status(const auto& result) { return result ? 0 : result.error().status; }

Request request_of(const std::shared_ptr<MemoryBudget>& budget, const std::string& user) {
  Request request{.usage = std::make_shared<RequestUsage>(budget)};
  request.usage->set_user(user);
  return request;
}

std::string repeated(std::string_view start, std::string_view element, std::size_t count, std::string_view end) {
  std::string text(start);
  for (std::size_t i = 0; i < count; ++i) text.append(i > 0 ? "," : "").append(element);
  return text.append(end);
}

}  // namespace

TEST_CASE("a refused reservation names the request, the user or the server, and changes nothing") {
  const auto budget = std::make_shared<MemoryBudget>(Limits{.memory_bytes = 1000});
  Reservation first = request_of(budget, "ann").reservation(), second = request_of(budget, "ann").reservation();
  Reservation other = request_of(budget, "bob").reservation(), third = request_of(budget, "cy").reservation();
  CHECK(refusal_status(first.resize(501)) == 413);
  CHECK(refusal_status(first.resize(SIZE_MAX)) == 413);
  CHECK(first.resize(400));
  CHECK(refusal_status(second.resize(101)) == 429);
  CHECK(other.resize(500));
  CHECK(refusal_status(third.resize(101)) == 503);
  CHECK(budget->used() == 900);
  first = {};
  CHECK(third.resize(500));
  third = {};
  CHECK(second.resize(500));
}

TEST_CASE("a reservation outlives its request, and a request without a user has no share") {
  const auto budget = std::make_shared<MemoryBudget>(Limits{.memory_bytes = 1000});
  const Request request = request_of(budget, "");
  Reservation kept = request.reservation();
  CHECK(request.reserve(900));
  CHECK(kept.grow(100));
  CHECK_FALSE(request.usage->has_headroom());
  request.usage->end_request();
  CHECK(budget->used() == 100);
  CHECK(request.usage->has_headroom());
}

TEST_CASE("JSON is sized by its values, and strings cannot hide or feign any") {
  const std::string zeros = repeated("[", "0", 1000, "]");
  CHECK(json_memory_bytes(zeros) > 2000 * sizeof(Json));
  CHECK(json_memory_bytes(repeated("[", R"({"a":0})", 1000, "]")) > 1000 * (2 * sizeof(Json) + sizeof(Json::Member)));
  for (const std::string_view before : {R"("\\")", R"("\"")", R"("]")", R"("")"})
    CHECK(json_memory_bytes("[" + std::string(before) + "," + zeros + "]") > json_memory_bytes(zeros));
  CHECK(json_memory_bytes(R"("\")" + zeros + '"') < 5 * zeros.size());

  Reservation memory = request_of(std::make_shared<MemoryBudget>(Limits{.memory_bytes = 100'000}), "").reservation();
  CHECK(refusal_status(parse_json(zeros, memory)) == 413);
  CHECK(refusal_status(parse_json("[1,", memory)) == 400);
  CHECK(parse_json("[1,2]", memory).value_or(Json()).size() == 2);
}

TEST_CASE("a job that waits in a scope, or beside a spare thread, leaves its place to the next") {
  std::latch waiting(3), blocked(1), done(1);
  std::binary_semaphore ran(0);
  ThreadPool pool(1, 10);
  for (int i = 0; i < 3; ++i) {
    REQUIRE(pool.submit([&] {
      const WaitScope scope;
      waiting.count_down();
      done.wait();
    }));
  }
  waiting.wait();
  REQUIRE(pool.submit([&] {
    blocked.count_down();
    done.wait();
  }));
  blocked.wait();
  REQUIRE(pool.submit([&] { ran.release(); }));
  CHECK(!ran.try_acquire());
  const std::shared_ptr<void> spare = pool.spare_threads()();
  ran.acquire();
  done.count_down();
  pool.join();
  CHECK(pool.spare_threads()() == nullptr);
}

TEST_CASE("the threads of a burst end under a light load, and the next burst gets new ones") {
  io::SeenThreads seen;
  std::latch first(9), second(9);
  std::binary_semaphore ran(0);
  ThreadPool pool(8, 8);
  const auto burst = [&](std::latch& together) {
    for (int i = 0; i < 8; ++i) {
      REQUIRE(pool.submit([&] {
        seen.add_this_thread();
        together.arrive_and_wait();
      }));
    }
    together.arrive_and_wait();
  };
  burst(first);
  CHECK(seen.shrinks_to(2, [&] {
    REQUIRE(pool.submit([&] { ran.release(); }));
    ran.acquire();
  }));
  burst(second);
  pool.join();
  CHECK(seen.shrinks_to(0, [] {}));
}

TEST_CASE("a user's jobs beyond its share wait, while those of another user run") {
  std::latch started(2), release(1);
  std::binary_semaphore other_ran(0);
  std::atomic<int> held_ran = 0;
  ThreadPool pool(4, 4, 50);
  for (int i = 0; i < 2; ++i) {
    const auto block = [&] {
      started.count_down();
      release.wait();
    };
    CHECK(pool.submit(block, "ann"));
  }
  for (int i = 0; i < 2; ++i) CHECK(pool.submit([&] { ++held_ran; }, "ann"));
  CHECK(refusal_status(pool.submit([] {}, "ann")) == 429);
  CHECK(pool.submit([&] { other_ran.release(); }, "bob"));
  started.wait();
  other_ran.acquire();
  CHECK(held_ran == 0);
  release.count_down();
  pool.join();
  CHECK(held_ran == 2);
  CHECK(refusal_status(pool.submit([] {}, "bob")) == 503);
}

}  // namespace highwater::http
