#include "broker/node/compaction_settings.h"

#include <doctest/doctest.h>

namespace highwater::node {

constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20;

TEST_CASE("by default one log is compacted at a time, with all the memory and speed, on any number of cores") {
  const engine::CompactionSettings settings =
      compaction_settings({{"log.cleaner.io.max.bytes.per.second", "8000"}}, 16);
  CHECK(settings.passes == 1);
  CHECK(settings.table_bytes == 128 * mebibyte);
  CHECK(settings.bytes_per_second == 8000);
}

TEST_CASE("log.cleaner.threads logs are compacted at a time, at most one per core, and share memory and speed") {
  configs::ConfigMap values = {{"log.cleaner.threads", "4"},
                               {"log.cleaner.dedupe.buffer.size", "8388608"},
                               {"log.cleaner.io.max.bytes.per.second", "8000"}};
  engine::CompactionSettings settings = compaction_settings(values, 16);
  CHECK(settings.passes == 4);
  CHECK(settings.table_bytes == 2 * mebibyte);
  CHECK(settings.bytes_per_second == 2000);
  settings = compaction_settings(values, 2);
  CHECK(settings.passes == 2);
  CHECK(settings.table_bytes == 4 * mebibyte);
  CHECK(settings.bytes_per_second == 4000);
}

TEST_CASE("without log.cleaner.io.max.bytes.per.second compaction has no speed limit") {
  CHECK_FALSE(compaction_settings({}, 2).bytes_per_second.has_value());
}

}  // namespace highwater::node
