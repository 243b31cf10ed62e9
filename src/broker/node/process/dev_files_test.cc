#include "broker/node/process/dev_files.h"

#include <doctest/doctest.h>

namespace highwater::node {

TEST_CASE("the file of a development cluster of release 1.2.0 is read, but not for another cluster") {
  const std::string data = HIGHWATER_FIXTURES "/release_1_2_0/dev";
  const DevClusterFile file = DevClusterFile::read(data, "aduSPDqAROSwaBk9ST1Ltg").value_or(DevClusterFile());
  CHECK(file.port == 9092);
  CHECK(file.nodes == 3);
  CHECK(!file.is_growing);
  CHECK(!DevClusterFile::read(data, "another").has_value());
}

}  // namespace highwater::node
