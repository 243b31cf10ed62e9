#include "toolkit/framework/properties_file.h"

#include <doctest/doctest.h>

#include <fstream>

#include "common/io/linux/test_support.h"

namespace highwater::tools {
namespace {

TEST_CASE("a setting's source is the first line of its last entry, unless it was overridden") {
  const io::TemporaryFolder folder;
  const std::string path = folder / "client.properties";
  for (const char* ending : {"\n", "\r\n", "\r"}) {
    std::ofstream file(path);
    for (const char* line : {"\xef\xbb\xbf"
                             "a=1",
                             "b=1", "", " # a=2\\", "b : 2\\\\", "c=\\", "#\\", "a=3", "d 4\\"})
      file << line << ending;
    file.close();
    Properties properties = read_properties_file(path).value();
    CHECK(without_source(properties).size() == 4);
    CHECK(source_of(properties, "a") == path + ", line 1");
    CHECK(source_of(properties, "b") == path + ", line 5");
    CHECK(source_of(properties, "c") == path + ", line 6");
    CHECK(source_of(properties, "d") == path + ", line 9");
    properties["a"] = properties["e"] = "from the command line";
    for (const char* key : {"a", "e", "absent"}) CHECK(!source_of(properties, key));
  }
}

}  // namespace
}  // namespace highwater::tools
