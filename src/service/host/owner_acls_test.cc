#include "service/host/owner_acls.h"

#include <doctest/doctest.h>

namespace highwater::services {
namespace {

bool may_read_despite_deny_from(const char* host) {
  client::admin::AclBindings bindings;
  bindings[{api::AclResource::topic, "t", api::AclPattern::literal}] = {
      {"User:ann", "10.0.0.0/8", api::AclOperation::read, api::AclPermission::allow},
      {"User:ann", host, api::AclOperation::read, api::AclPermission::deny}};
  return access::decide({}, owner_acls(bindings), {"User:ann", access::wildcard},
                        {api::AclOperation::read, api::AclResource::topic, "t"})
      .allowed;
}

TEST_CASE("an owner loses a right by a DENY for all addresses, and not by one for some") {
  for (const char* host : {"*", "0.0.0.0/0", "::/0", "10.1.2.3/0"}) CHECK(!may_read_despite_deny_from(host));
  for (const char* host : {"10.0.0.1", "0.0.0.0/1", "::/1", "name/0"}) CHECK(may_read_despite_deny_from(host));
}

}  // namespace
}  // namespace highwater::services
