#include "broker/machines/controller/alter_acls.h"

#include "broker/machines/controller/test_world.h"
#include "common/machines/metadata/difference.h"
#include "common/machines/metadata/snapshot.h"

namespace highwater::controller {
namespace {

using namespace world;

ErrorCode create_for(World& world, std::string_view host) {
  messages::CreateAclsRequest request;
  auto& acl = request.creations.emplace_back();
  acl.resource_type = 2;
  acl.resource_name = "t";
  acl.resource_pattern_type = 3;
  acl.principal = "User:ann";
  acl.host = host;
  acl.operation = acl.permission_type = 3;
  return api::error_from_wire(world.take(create_acls(*world.image, request, world.random)).results.at(0).error_code);
}

TEST_CASE("a new ACL's host is not empty, and is a valid range if it has a slash") {
  World world;
  for (const char* host : {"*", "10.0.0.1", "name", "10.0.0.0/8", "2001:db8::/32"})
    CHECK(create_for(world, host) == ErrorCode::none);
  for (const char* host : {"", "10.0.0.0/33", "name/8", "::ffff:10.0.0.0/104"})
    CHECK(create_for(world, host) == ErrorCode::invalid_request);
  CHECK(world.image->acls().size() == 5);
}

TEST_CASE("below metadata.version 32 a new range is refused, and a stored one may be repeated but grants nothing") {
  World world;
  REQUIRE(create_for(world, "10.0.0.0/8") == ErrorCode::none);
  world.set_metadata_version(31);
  CHECK(!world.image->acl_index().ranges_grant());
  CHECK(create_for(world, "11.0.0.0/8") == ErrorCode::unsupported_version);
  CHECK(create_for(world, "10.0.0.0/8") == ErrorCode::none);
  CHECK(world.last.empty());
  world.set_metadata_version(32);
  CHECK(world.image->acl_index().ranges_grant());
  CHECK(create_for(world, "11.0.0.0/8") == ErrorCode::none);
}

TEST_CASE("ranges grant after a snapshot as they did before") {
  World world;
  REQUIRE(create_for(world, "10.0.0.0/8") == ErrorCode::none);
  const metadata::Records records = metadata::ImageReader(world.image).next(1000);
  const auto loaded = metadata::difference(std::make_shared<const metadata::MetadataImage>(), {records, 0});
  REQUIRE(loaded.has_value());
  CHECK(loaded->current().acl_index().ranges_grant());
  CHECK(loaded->current().acl_index().by_range().size() == 1);
}

}  // namespace
}  // namespace highwater::controller
