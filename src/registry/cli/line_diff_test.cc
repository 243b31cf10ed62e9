#include "registry/cli/line_diff.h"

#include <doctest/doctest.h>

namespace highwater::registry {

TEST_CASE("distant changes get hunks of their own") {
  CHECK(line_diff("a\n1\n2\n3\n4\n5\n6\n7\n8\nb\n", "1\n2\n3\n4\n5\n6\n7\n8\nc\nd\n") ==
        "@@ -1,4 +1,3 @@\n-a\n 1\n 2\n 3\n@@ -7,4 +6,5 @@\n 6\n 7\n 8\n-b\n+c\n+d\n");
}

TEST_CASE("equal and empty texts are compared correctly") {
  CHECK(line_diff("a\nb", "a\nb").empty());
  CHECK(line_diff("", "a") == "@@ -0,0 +1,1 @@\n+a\n");
}

}  // namespace highwater::registry
