#include "toolkit/service_client/endpoint.h"

#include <doctest/doctest.h>

namespace highwater::services {
namespace {

TEST_CASE("an unknown route is told from an unknown name") {
  CHECK(is_unknown_route({.status = 404, .body = "<html>"}));
  CHECK(is_unknown_route({.status = 404, .body = R"({"error_code":404,"message":"HTTP 404 Not Found"})"}));
  CHECK(is_unknown_route({.status = 405}));
  CHECK(!is_unknown_route({.status = 404, .body = R"({"error_code":404,"message":"Connector a not found"})"}));
  CHECK(!is_unknown_route({.status = 500}));
}

TEST_CASE("a connector's errors are shown without the route that repeats them") {
  CHECK(without_validation_route({"a is missing\nYou can also find the above list of errors"}) == "a is missing");
  CHECK(without_validation_route({"a is missing"}) == "a is missing");
}

}  // namespace
}  // namespace highwater::services
