#include "broker/node/process/first_start.h"

#include <doctest/doctest.h>

#include "broker/node/config/load.h"

namespace highwater::node {
namespace {

bool is_whole_with(std::vector<std::string> keys) {
  const auto config = load_config({dev_preset("/data", 9092), "", std::move(keys)});
  REQUIRE_MESSAGE(config.has_value(), (config ? "" : config.error().text));
  return is_whole_cluster(config->settings);
}

}  // namespace

TEST_CASE("a controller that knows no other is a whole cluster") {
  CHECK(is_whole_with({}));
  CHECK(is_whole_with({"controller.quorum.bootstrap.servers=", "controller.quorum.voters=1@localhost:9093"}));
}

TEST_CASE("a node that is told of other controllers belongs to their cluster") {
  CHECK(!is_whole_with({"controller.quorum.bootstrap.servers=elsewhere:9093"}));
  CHECK(!is_whole_with({"controller.quorum.bootstrap.servers=localhost:9093,elsewhere:9093"}));
  CHECK(!is_whole_with({"process.roles=broker", "listeners=PLAINTEXT://localhost:9092"}));
}

}  // namespace highwater::node
