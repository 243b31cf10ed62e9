#include "broker/recovery/integrity/read_window.h"

#include <doctest/doctest.h>

namespace highwater::engine {

TEST_CASE("the window follows the disk's rate, and a slow or stalled disk has none") {
  ReadWindow window;
  const auto after_a_second_at = [&window](std::uint64_t mb_per_s) {
    for (int ms = 0; ms < 1000; ++ms) window.note(mb_per_s * 1000, Duration::from_ms(1));
    return window.bytes();
  };
  window.note(1 << 20, Duration::from_us(100));
  CHECK(window.bytes() == 0);
  CHECK(after_a_second_at(3000) == ReadWindow::bytes_max);
  CHECK(after_a_second_at(125) == 0);
  CHECK(after_a_second_at(700) > 2 * 700'000);
  CHECK(window.bytes() < 5 * 700'000);
  window.note(1 << 20, Duration::from_ms(500));
  CHECK(window.bytes() == 0);
}

}  // namespace highwater::engine
