#include "common/foundation/base/vector_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>

#include "common/foundation/base/random.h"

namespace highwater {
namespace {

TEST_CASE("a vector queue behaves like a deque") {
  Random random(7);
  VectorQueue<int> queue;
  std::deque<int> model;
  for (int step = 0; step < 20'000; ++step) {
    const auto place = random.between(0, std::ssize(model));
    const auto choice = random.between(0, 99);
    if (choice < 55 || model.empty()) {
      queue.push_back(step);
      model.push_back(step);
    } else if (choice < 85) {
      queue.pop_front();
      model.pop_front();
    } else if (choice < 90) {
      queue.pop_back();
      model.pop_back();
    } else if (choice < 97) {
      queue.insert(queue.begin() + place, step);
      model.insert(model.begin() + place, step);
    } else if (choice == 97) {
      queue.erase(queue.begin(), queue.begin() + place);
      model.erase(model.begin(), model.begin() + place);
    } else if (choice == 98) {
      queue.erase(queue.begin() + place, queue.end());
      model.erase(model.begin() + place, model.end());
    } else {
      const auto is_odd = [](int value) { return value % 2 != 0; };
      REQUIRE(queue.erase_if(is_odd) == std::erase_if(model, is_odd));
    }
    REQUIRE(std::ranges::equal(queue, model));
  }
}

TEST_CASE("the memory of a vector queue follows its size") {
  VectorQueue<std::shared_ptr<int>> queue;
  CHECK(queue.capacity() == 0);
  const auto value = std::make_shared<int>(1);
  for (int i = 0; i < 100; ++i) queue.push_back(value);
  for (int i = 0; i < 10'000; ++i) {
    queue.push_back(value);
    queue.pop_front();
  }
  CHECK(value.use_count() == 101);
  CHECK(queue.capacity() <= 400);
  while (!queue.empty()) queue.pop_front();
  CHECK(queue.capacity() == 0);
}

}  // namespace
}  // namespace highwater
