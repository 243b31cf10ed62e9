#include "common/http/message.h"

#include <doctest/doctest.h>

#include "common/http/url.h"

namespace highwater::http {

TEST_CASE("every byte survives escaping and stays in one segment") {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) bytes += static_cast<char>(byte);
  CHECK(unescape(escape(bytes)) == bytes);
  CHECK(escape(bytes).find_first_of("/?#&=+; ") == std::string::npos);
  CHECK(escape("..") == "%2E%2E");
  for (const char* text : {"%", "%4", "%4g", "%-1", "%+1"}) CHECK(!unescape(text));
}

TEST_CASE("a URL is split, or refused without being quoted") {
  const Url url = Url::parse("HTTPS://a:p%40ss@[::1]/x?y=@#z").value();
  CHECK(url.user_info == "a:p@ss");
  CHECK(url.origin() == "https://[::1]:443");
  CHECK(url.authority() == "[::1]");
  CHECK(url.target == "/x?y=@");
  CHECK(url.is_loopback());
  CHECK(!Url::parse("http://127.0.0.1.example.test")->is_loopback());
  for (const char* text : {"secret", "file:///secret", "http://a:secret", "http://a:65536", "http://[secret]",
                           "http://a/secret\r\n", "http://a\\@secret"})
    CHECK(!Url::parse(text).error().text.contains("secret"));
}

TEST_CASE("negotiation follows quality, then specificity, then the offers") {
  constexpr std::string_view offers[] = {"application/json", "text/plain"};
  const std::pair<const char*, std::string> cases[] = {{"", "application/json"},
                                                       {"*/*, Text/Plain", "text/plain"},
                                                       {"text/*;q=0.9, application/json;q=0.5", "text/plain"},
                                                       {"application/json;q=0, */*", "text/plain"},
                                                       {"text/html, *; q=.2", "application/json"},
                                                       {"image/png", "none"}};
  for (const auto& [accept, expected] : cases)
    CHECK(std::string(negotiate(accept, offers).value_or("none")) == expected);
}

}  // namespace highwater::http
