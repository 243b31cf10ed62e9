#include "broker/node/process/core_count.h"

#include <doctest/doctest.h>

#include <utility>

#include "broker/node/config/load.h"

namespace highwater::node {
namespace {

configs::BrokerSettings broker_given(configs::ConfigMap given = {}) {
  given.merge(dev_preset("data", 9092));
  auto settings = configs::resolve_broker_settings(given);
  REQUIRE(settings.has_value());
  return std::move(*settings);
}

MachineSize machine_with_cpus(std::size_t cpus) {
  return {.cpus = cpus, .memory_bytes = std::uint64_t{256} << 30, .descriptors = 1 << 20};
}

}  // namespace

TEST_CASE("a broker takes three quarters of the CPUs, and at most 64") {
  const configs::BrokerSettings settings = broker_given();
  const std::pair<std::size_t, std::size_t> cases[] = {{1, 1}, {2, 1}, {4, 3}, {16, 12}, {64, 48}, {192, 64}};
  for (const auto& [cpus, reactors] : cases) CHECK(core_count(settings, machine_with_cpus(cpus)) == reactors);
}

TEST_CASE("little memory or few descriptors lower the reactors, but not below four") {
  const configs::BrokerSettings settings = broker_given();
  CHECK(core_count(settings, {.cpus = 64, .memory_bytes = std::uint64_t{4} << 30, .descriptors = 1 << 20}) == 8);
  CHECK(core_count(settings, {.cpus = 64, .memory_bytes = std::uint64_t{64} << 30, .descriptors = 10'240}) == 10);
  CHECK(core_count(settings, {.cpus = 64, .memory_bytes = 256 << 20, .descriptors = 1024}) == 4);
}

TEST_CASE("a node that is only a controller takes one reactor, and highwater.cores holds on any machine") {
  configs::BrokerSettings controller = broker_given();
  controller.is_broker = false;
  CHECK(core_count(controller, machine_with_cpus(64)) == 1);
  CHECK(core_count(broker_given({{"highwater.cores", "16"}}), {}) == 16);
}

TEST_CASE("limits that cores divide grow beyond four cores, unless they are configured") {
  configs::BrokerSettings small = broker_given();
  scale_limits_to_cores(small, 4);
  CHECK(small.text == broker_given().text);

  configs::BrokerSettings large = broker_given({{"queued.max.requests", "100"}});
  scale_limits_to_cores(large, 64);
  CHECK(large.fetch.session_slots == 16'000);
  CHECK(large.own.recovery_bytes == 16 * small.own.recovery_bytes);
  CHECK(large.network.queued_max_requests == 100);
  const auto again = configs::resolve_broker_settings(large.text);
  REQUIRE(again.has_value());
  CHECK(again->own.recovery_bytes == large.own.recovery_bytes);
}

TEST_CASE("the kernel sizes socket buffers unless they are configured") {
  CHECK(broker_given().network.send_buffer_bytes == -1);
  CHECK(broker_given().network.receive_buffer_bytes == -1);
  CHECK(broker_given({{"socket.send.buffer.bytes", "102400"}}).network.send_buffer_bytes == 102'400);
  CHECK(broker_given({{"socket.receive.buffer.bytes", "102400"}}).network.receive_buffer_bytes == 102'400);
}

}  // namespace highwater::node
