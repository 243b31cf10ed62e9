#include "client/admin/acls.h"

#include <doctest/doctest.h>

namespace highwater::client::admin {
namespace {

const AclTarget orders{api::AclResource::topic, "orders", api::AclPattern::literal};

// Null matches every principal and host. Brokers compare an empty text, which matches none.
void check_takes_everybody(const auto& filter) {
  CHECK(!filter.principal_filter);
  CHECK(!filter.host_filter);
}

TEST_CASE("describing a resource finds the rules of every principal and host") {
  const messages::DescribeAclsRequest one = describe_acls_request(orders), all = describe_acls_request(std::nullopt);
  CHECK(one.resource_name_filter == wire::Text("orders"));
  check_takes_everybody(one);
  CHECK(!all.resource_name_filter);
  check_takes_everybody(all);
}

TEST_CASE("a deletion that names no rules deletes everybody's, otherwise only the named ones") {
  const messages::DeleteAclsRequest all = delete_acls_request(orders, {});
  REQUIRE(all.filters.size() == 1);
  check_takes_everybody(all.filters.front());
  const messages::DeleteAclsRequest one = delete_acls_request(orders, {{.principal = "User:ann", .host = "*"}});
  REQUIRE(one.filters.size() == 1);
  CHECK(one.filters.front().principal_filter == wire::Text("User:ann"));
  CHECK(one.filters.front().host_filter == wire::Text("*"));
}

}  // namespace
}  // namespace highwater::client::admin
