#include "broker/node/process/memory_budgets.h"

#include <doctest/doctest.h>

#include "broker/node/config/load.h"

namespace highwater::node {
namespace {

configs::BrokerSettings fitted(const io::CgroupLimits& limits, configs::ConfigMap given = {}, std::size_t cores = 2) {
  given.merge(dev_preset("data", 9092));
  auto settings = configs::resolve_broker_settings(given);
  REQUIRE(settings.has_value());
  fit_memory_budgets(*settings, limits, cores);
  return *settings;
}

}  // namespace

TEST_CASE("the budgets of a node take half of a small memory limit") {
  const configs::BrokerSettings settings = fitted({.memory_bytes = 256 << 20});
  CHECK(settings.own.tail_bytes == 8 << 20);
  CHECK(settings.own.index_bytes == 8 << 20);
  CHECK(settings.network.queued_max_request_bytes == 32 << 20);
  CHECK(settings.network.queued_max_response_bytes == 32 << 20);
  CHECK(settings.text.at("log.cleaner.dedupe.buffer.size") == std::to_string(32 << 20));
  CHECK(configs::resolve_broker_settings(settings.text).has_value());
}

TEST_CASE("a large memory limit changes no budget") {
  const configs::BrokerSettings settings = fitted({.memory_bytes = std::int64_t{64} << 30});
  CHECK(settings.text == fitted({}).text);
  CHECK(settings.own.tail_bytes == 32 << 20);
  CHECK(settings.network.queued_max_request_bytes == 1 << 30);
  CHECK(settings.network.queued_max_response_bytes == 1 << 30);
}

TEST_CASE("each of many cores has room for the largest response") {
  CHECK(fitted({}, {}, 64).network.queued_max_response_bytes == std::int64_t{4} << 30);
  CHECK(fitted({}, {}, 64).network.queued_max_request_bytes == std::int64_t{4} << 30);
  CHECK(fitted({.memory_bytes = 1 << 30}, {}, 64).network.queued_max_response_bytes == 128 << 20);
}

TEST_CASE("configured budgets hold under any memory limit") {
  const configs::BrokerSettings settings = fitted(
      {.memory_bytes = 64 << 20}, {{"highwater.tail.bytes", "33554432"}, {"queued.max.request.bytes", "200000000"}});
  CHECK(settings.own.tail_bytes == 32 << 20);
  CHECK(settings.network.queued_max_request_bytes == 200'000'000);
}

}  // namespace highwater::node
