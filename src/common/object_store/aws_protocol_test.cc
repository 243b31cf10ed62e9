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

TEST_CASE("keys keep only their slashes") { CHECK(encode_key("a b/c+1%2F?") == "a%20b/c%2B1%252F%3F"); }

TEST_CASE("each partition has its own domains") {
  CHECK(aws_endpoint("s3", "eusc-de-east-1", {}) == "https://s3.eusc-de-east-1.amazonaws.eu");
  CHECK(aws_endpoint("sts", "eusc-de-east-1", {.is_dual_stack = true}) ==
        "https://sts.eusc-de-east-1.api.amazonwebservices.eu");
  CHECK(aws_endpoint("s3", "us-iso-east-1", {}) == "https://s3.us-iso-east-1.c2s.ic.gov");
  CHECK(aws_endpoint("sts", "us-isob-east-1", {}) == "https://sts.us-isob-east-1.sc2s.sgov.gov");
}

TEST_CASE("throttling and an identity provider's failures are repeated, although their status is 400") {
  const auto is_repeated = [](const std::string& code) {
    return aws_error("S3", {400, "", "<Error><Code>" + code + "</Code></Error>"}).is_retriable();
  };
  for (const char* code :
       {"ThrottlingException", "RequestLimitExceeded", "InvalidIdentityToken", "ExpiredTokenException"})
    CHECK_MESSAGE(is_repeated(code), code);
  CHECK(!is_repeated("InvalidArgument"));
}

}  // namespace
}  // namespace highwater::object_store
