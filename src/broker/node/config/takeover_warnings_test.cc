#include "broker/node/config/takeover_warnings.h"

#include <doctest/doctest.h>

#include "common/machines/metadata/features.h"

namespace highwater::node {
namespace {

TEST_CASE("JMX and each Java agent get a warning that names the listeners, without the agent's options") {
  CHECK(jvm_warnings("-Xmx1g -Djava.security.auth.login.config=jaas.conf", {}).empty());
  const auto warnings =
      jvm_warnings("-javaagent:/opt/exporter.jar=7071:rules.yml -Dcom.sun.management.jmxremote.port=9999", {});
  REQUIRE(warnings.size() == 2);
  CHECK(warnings[0].contains("JMX_PORT 9999. For Prometheus metrics, set highwater.http.listeners"));
  CHECK(warnings[1].starts_with("The Java agent exporter.jar does not run"));
}

TEST_CASE("only a cluster below 4.0 may have clients of removed versions") {
  CHECK(old_clients_warning(metadata::parse_release("3.9").value_or(metadata::MetadataVersion{}).level)
            .value_or("")
            .contains("3.9-IV0"));
  CHECK_FALSE(old_clients_warning(metadata::parse_release("4.0-IV0").value_or(metadata::MetadataVersion{}).level));
  CHECK_FALSE(old_clients_warning(metadata::newest_metadata_version));
}

}  // namespace
}  // namespace highwater::node
