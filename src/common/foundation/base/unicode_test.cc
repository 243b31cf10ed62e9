#include "common/foundation/base/unicode.h"

#include <doctest/doctest.h>

namespace highwater::unicode {
namespace {

TEST_CASE("letter case follows Java") {
  CHECK(to_lower("ÄİΟΔΟΣ") == "äi\u0307οδος");
  CHECK(to_upper("straße ﬁ") == "STRASSE FI");
  CHECK(to_lower({}).empty());
  CHECK(to_upper("a\xFFz\xE2") == "A\uFFFDZ\uFFFD");
  CHECK(lower_letter(U'Σ') == std::uint32_t{U'σ'});
}

TEST_CASE("UTF-16 has pairs, and a replacement for each byte that is not UTF-8") {
  CHECK(to_utf16("aä€\U0001F600") == u"aä€\U0001F600");
  CHECK(to_utf16("\xE2\x82z") == u"\uFFFD\uFFFDz");
}

}  // namespace
}  // namespace highwater::unicode
