#include "common/foundation/base/saved_text.h"

#include <doctest/doctest.h>

namespace highwater {
namespace {

using namespace std::string_view_literals;

std::string text_of(std::string_view bytes) {
  const auto saved = decode_saved_text(bytes);
  return saved ? (saved->says_utf8 ? "told: " : "as it came: ") + saved->text : saved.error().text;
}

}  // namespace

TEST_CASE("a mark tells the encoding and is no part of the text") {
  CHECK(text_of("\xEF\xBB\xBF"
                "a=\xC3\xA9"sv) == "told: a=\xC3\xA9");
  CHECK(text_of("\xFF\xFE"
                "a\0=\0\xE9\0"sv) == "told: a=\xC3\xA9");
  CHECK(text_of("\xFE\xFF"
                "\0a\0=\0\xE9"sv) == "told: a=\xC3\xA9");
  CHECK(text_of("\xFF\xFE"
                "\x3D\xD8\x00\xDE"sv) == "told: \xF0\x9F\x98\x80");
}

TEST_CASE("without a mark utf-16 is known by its zero bytes, and other text stays as it is") {
  CHECK(text_of("a\0=\0b\0"sv) == "told: a=b");
  CHECK(text_of("\0a\0=\0b"sv) == "told: a=b");
  CHECK(text_of("a=\xE9"sv) == "as it came: a=\xE9");
  CHECK(text_of(""sv) == "as it came: ");
  CHECK(text_of("\0\0"sv) == "as it came: \0\0"sv);
}

TEST_CASE("text that is not what its mark says is refused") {
  CHECK(text_of("\xEF\xBB\xBF"
                "a=\xE9"sv)
            .starts_with("it has a UTF-8 byte-order mark"));
  for (const auto broken : {"\xFF\xFE"
                            "a\0="sv,
                            "\xFF\xFE\x00\xDC"sv, "\xFF\xFE\x00\xD8"sv,
                            "\xFF\xFE\x00\xD8"
                            "a\0"sv})
    CHECK(text_of(broken).starts_with("its text is invalid UTF-16"));
}

}  // namespace highwater
