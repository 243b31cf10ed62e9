#include "broker/engine/remote/storage/saved_state.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/remote/storage/manifest.h"

namespace highwater::engine {
namespace {

TEST_CASE("the saved state of a partition is read back, and a cut one is refused") {
  const configs::ConfigMap settings{{"retention.ms", "-1"}, {"a", "\"\n"}};
  const SavedPartition saved{"cluster", "orders", 12, 3, settings, 40, 90, Uuid::from_halves(1, 2), 50, 5000, 1234};
  const std::string text = encode_saved_partition(saved);
  CHECK(parse_saved_partition(text).value() == saved);
  for (std::size_t size = 0; size < text.size(); ++size) CHECK_FALSE(parse_saved_partition(text.substr(0, size)));
  CHECK_FALSE(parse_saved_partition(encode_saved_partition({"cluster", "orders", 0, 3})));
  CHECK_FALSE(parse_saved_partition(R"({"version":2})"));
}

TEST_CASE("saved offsets keep all 63 bits and any group name") {
  const std::vector<SavedOffset> offsets{{"a\"b\\", {Uuid::from_halves(1, 2), 0}, INT64_MAX, ""},
                                         {"", {Uuid::from_halves(3, 4), 7}, 0, "x\ty"}};
  std::string entries;
  for (const SavedOffset& offset : offsets) append_saved_offset(entries, offset);
  const SavedGroups groups = parse_saved_groups(encode_saved_groups(entries, 99)).value();
  CHECK(groups.saved_ms == 99);
  CHECK(groups.offsets == offsets);
  CHECK_FALSE(parse_saved_groups(encode_saved_groups(R"(["g","no id",0,0,""])", 99)));
}

TEST_CASE("a manifest keeps the description and the original of its segment") {
  Manifest manifest{.chunk_bytes = 1000, .file_bytes = 2500};
  manifest.indexes = {{{{0, 40}}, {{40, 0}}, {{40, 56}}, {{96, 30}}, {}}};
  manifest.description = {99, 1234, {{2, 50}, {10, 70}}};
  manifest.original = {"prefix/", "orders-ID/0/key"};
  manifest.has_transactions = true;
  std::string text = encode_manifest(manifest);
  CHECK(parse_manifest(text).value() == manifest);
  text.replace(text.find("\"10\""), 4, "\"no\"");
  CHECK_FALSE(parse_manifest(text).value().description.has_value());
}

}  // namespace
}  // namespace highwater::engine
