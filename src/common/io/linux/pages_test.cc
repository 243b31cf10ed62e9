#include "common/io/linux/pages.h"

#include <doctest/doctest.h>

namespace highwater::io {

TEST_CASE("a byte range is counted in pages of the system's size") {
  CHECK(pages_spanned(0, 1 << 20, 4096) == 256);
  CHECK(pages_spanned(0, 1 << 20, 16'384) == 64);
  CHECK(pages_spanned(1, 1 << 20, 65'536) == 17);
  CHECK(pages_spanned(65'535, 1, 65'536) == 1);
}

}  // namespace highwater::io
