#include "connect/connectors/table_copy/waiting_changes.h"

#include <doctest/doctest.h>

#include <memory>

namespace highwater::connect::table_copy {
namespace {

TEST_CASE("near the memory limit, a sink stops reading before it gives up the rows that wait") {
  const std::string bytes(3 << 20, 'x');
  const Record record{.origin = std::make_shared<kafka::Received>(kafka::Received{.topic = "t", .value = bytes})};
  WaitingChanges waiting(1'000);
  for (const bool is_foreign_key : {true, false})
    waiting.add({.record = &record}, {"t", {}}, {.cause = Refusal::Cause::conflict, .is_foreign_key = is_foreign_key},
                {});
  MemoryGauge gauge(512 << 20);
  service_memory = &gauge;
  for (const std::int64_t percent : {50, 75, 90}) {
    gauge.record_total(gauge.limit() / 100 * percent);
    CHECK(waiting.full_partitions().empty() == (percent == 50));
    CHECK(waiting.is_full() == (percent == 90));
  }
  service_memory = nullptr;
}

}  // namespace
}  // namespace highwater::connect::table_copy
