#include "common/foundation/crypto/base64.h"

#include <doctest/doctest.h>

namespace highwater::crypto {
namespace {

TEST_CASE("base64 is padded only in the standard alphabet, and is read with and without padding") {
  CHECK(encode_base64("\xFB\xFF") == "+/8=");
  CHECK(encode_base64url("\xFB\xFF") == "-_8");
  for (const char* text : {"+/8=", "+/8", "+/9"}) CHECK(decode_base64(text) == "\xFB\xFF");
  for (const char* text : {"-_8=", "-_8"}) CHECK(decode_base64url(text) == "\xFB\xFF");
  CHECK(decode_base64("") == "");
}

TEST_CASE("base64 with any other character is refused") {
  using namespace std::string_view_literals;
  for (const std::string_view text :
       {"-_8"sv, "Y"sv, "YQ="sv, "YQ.."sv, "YQ\n"sv, "Y Q=="sv, "YWJj    "sv, "YQ==YQ=="sv, "YQ\0\0"sv, "===="sv}) {
    CAPTURE(text);
    CHECK_FALSE(decode_base64(text).has_value());
  }
  CHECK_FALSE(decode_base64url("+/8").has_value());
}

}  // namespace
}  // namespace highwater::crypto
