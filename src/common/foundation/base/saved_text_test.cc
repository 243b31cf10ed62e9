#include "common/foundation/base/saved_text.h"

#include <doctest/doctest.h>

#include "common/foundation/base/utf8_text.h"

namespace highwater {
namespace {

using namespace std::string_view_literals;

std::string text_of(std::string_view bytes) {
  const auto saved = decode_saved_text(bytes);
  return saved ? (saved->says_utf8 ? "told: " : "as it came: ") + saved->text : saved.error().text;
}

}  // namespace

TEST_CASE("a mark is no part of the text, and text without one stays as it is") {
  CHECK(text_of("\xEF\xBB\xBFx=\xC3\xA9"sv) == "told: x=\xC3\xA9");
  CHECK(text_of("\xEF\xBB\xBFx=\xE9"sv).starts_with("it has a UTF-8 byte-order mark"));
  CHECK(text_of("a=\xE9"sv) == "as it came: a=\xE9");
  CHECK(text_of(""sv) == "as it came: ");
}

TEST_CASE("a file that must be UTF-8 is refused at the line that is not") {
  CHECK(decode_utf8_file("\xEF\xBB\xBF\xC3\xA9"sv) == "\xC3\xA9");
  CHECK(decode_utf8_file("\xC3\xA9\nK\xF6ln\n"sv).error().text == fmt::format("line 2 {}", not_utf8_predicate));
}

TEST_CASE("other encodings of Unicode are refused with the command that converts them") {
  CHECK(text_of("\xFF\xFEx\0"sv) == "it is UTF-16, not UTF-8: convert it with `iconv -f UTF-16 -t UTF-8`");
  CHECK(text_of("\xFE\xFF\0x"sv).contains("-f UTF-16 "));
  CHECK(text_of("x\0=\0"sv).contains("-f UTF-16LE "));
  CHECK(text_of("\0x\0="sv).contains("-f UTF-16BE "));
  CHECK(text_of("\xFF\xFE\0\0x\0\0\0"sv).contains("-f UTF-32 "));
}

}  // namespace highwater
