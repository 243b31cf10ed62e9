#include "common/machines/configs/stored_topic.h"

#include <doctest/doctest.h>

namespace highwater::configs {

TEST_CASE("a stored topic keeps its other keys beside an unknown key or an invalid value") {
  const StoredTopic topic = read_stored_topic({}, {{"cleanup.policy", "compact"},
                                                   {"retention.ms", "-1"},
                                                   {"message.downconversion.enable", "false"},
                                                   {"segment.bytes", "1000"}});
  CHECK(topic.settings == TopicSettings{.cleanup_delete = false, .cleanup_compact = true, .retention_ms = -1});
  REQUIRE(topic.invalid.size() == 1);
  CHECK(topic.invalid[0].contains("segment.bytes"));
}

}  // namespace highwater::configs
