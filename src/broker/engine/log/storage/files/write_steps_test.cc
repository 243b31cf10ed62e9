#include "broker/engine/log/storage/files/write_steps.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "common/io/file.h"

namespace highwater::engine {

TEST_CASE("steps hold the same bytes in the same order, each as direct writes want it") {
  std::string all;
  WriteSteps steps;
  std::string out;
  const auto take = [&](const Slice& step) { out.append(as_text(step.view())); };
  for (const std::size_t size : {std::size_t{1}, WriteSteps::step_bytes, std::size_t{0}, 3 * WriteSteps::step_bytes - 7,
                                 std::size_t{6}, std::size_t{5}}) {
    std::string piece;
    for (std::size_t i = 0; i < size; ++i) piece.push_back(static_cast<char>(all.size() + i * 31));
    all += piece;
    steps.add(as_bytes(piece));
    for (const Slice& step : steps.take_full()) {
      CHECK(step.size() == WriteSteps::step_bytes);
      CHECK(reinterpret_cast<std::uintptr_t>(step.data()) % io::direct_unit == 0);
      take(step);
    }
  }
  CHECK(out.size() == 4 * WriteSteps::step_bytes);
  take(steps.take_rest());
  CHECK(out == all);
  CHECK(steps.take_rest().empty());
}

}  // namespace highwater::engine
