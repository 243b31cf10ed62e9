#include "common/object_store/aws_protocol.h"

#include <doctest/doctest.h>

namespace highwater::object_store {
namespace {

TEST_CASE("the signature equals that of the listing example in the S3 API reference") {
  const auto headers = sign(
      {.method = "GET", .query = {{"max-keys", "2"}, {"prefix", "J"}}}, "examplebucket.s3.amazonaws.com", "/",
      {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}, {"us-east-1", "s3", 1'369'353'600'000});
  CHECK(headers.back().value.ends_with("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST_CASE("keys keep only their slashes, and XML text is decoded once") {
  CHECK(encode_key("a b/c+1%2F?") == "a%20b/c%2B1%252F%3F");
  CHECK(xml_texts("<Key>a&amp;lt;</Key><KeyCount>2</KeyCount><Key>b", "Key") == std::vector<std::string>{"a&lt;", "b"});
}

}  // namespace
}  // namespace highwater::object_store
