#include "cli/commands/key_separator.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

TEST_CASE("a key separator has the escapes of kcat") {
  CHECK(unescape_separator(R"(\t)") == "\t");
  CHECK(unescape_separator(R"(\x1)") == "\x01");
  CHECK(unescape_separator(R"(\x5ct)") == R"(\t)");
  for (const char* plain : {"::", R"(\)", R"(\\)", R"(\x)", R"(\xg)"}) CHECK(unescape_separator(plain) == plain);
}

}  // namespace
}  // namespace highwater::tools
