#include <doctest/doctest.h>

#include <type_traits>

#include "broker/server/handlers/handlers.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"

namespace highwater::server {
namespace {

template <AccessRule... rules>
constexpr bool registers =
    requires { handler<messages::ApiVersionsRequest, messages::ApiVersionsResponse, api_versions, rules...>(); };

}  // namespace

TEST_CASE("a handler without an access rule does not compile") {
  CHECK(registers<rule::anyone>);
  CHECK(!registers<>);
  CHECK(!std::is_default_constructible_v<AccessRule>);
}

}  // namespace highwater::server
