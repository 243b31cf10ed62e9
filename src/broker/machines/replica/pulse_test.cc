#include "broker/machines/replica/pulse.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

using Nodes = std::vector<NodeId>;

Instant at(std::int64_t ms) { return Instant() + Duration::from_ms(ms); }

// Ticks as often as it should; gives when broker 2 fell silent, -1 when it did not.
std::int64_t silent_from(Pulse& pulse, std::int64_t from_ms, std::int64_t to_ms) {
  for (std::int64_t ms = from_ms; ms <= to_ms; ms += Pulse::beat.ms())
    if (pulse.tick(at(ms)) == Nodes{2}) return ms;
  return -1;
}

TEST_CASE("a broker is silent when it has its answer and does not ask again") {
  Pulse pulse(Duration::from_ms(500));
  pulse.on_fetch(2, at(50));
  CHECK(silent_from(pulse, 50, 5'000) == -1);  // the leader keeps it waiting
  pulse.on_answer(2, at(5'000));
  CHECK(silent_from(pulse, 5'050, 9'000) == 5'550);
  CHECK(pulse.is_silent(2));
  CHECK(silent_from(pulse, 5'600, 9'000) == -1);  // told once
  pulse.on_fetch(2, at(9'000));
  CHECK_FALSE(pulse.is_silent(2));
}

TEST_CASE("a pause of this process is nobody's silence") {
  Pulse pulse(Duration::from_ms(500));
  pulse.on_fetch(2, at(50));
  pulse.on_answer(2, at(60));
  CHECK(pulse.tick(at(100)).empty());
  CHECK(pulse.tick(at(20'000)).empty());
  CHECK(silent_from(pulse, 20'050, 21'000) >= 20'400);
}

TEST_CASE("who was only slow gets more time, for a while") {
  Pulse pulse(Duration::from_ms(500));
  pulse.on_fetch(2, at(50));
  pulse.on_answer(2, at(50));
  CHECK(silent_from(pulse, 50, 1'000) == 600);
  pulse.on_fetch(2, at(700));
  pulse.on_answer(2, at(700));
  CHECK(silent_from(pulse, 650, 3'000) == 1'750);
  pulse.on_fetch(2, at(70'000));
  pulse.on_answer(2, at(70'000));
  CHECK(silent_from(pulse, 70'000, 72'000) == 70'550);
}

TEST_CASE("who freezes time and again is still noticed soon") {
  Pulse pulse(Duration::from_ms(500));
  std::int64_t ms = 0;
  for (int i = 0; i < 20; ++i) {
    pulse.on_fetch(2, at(ms));
    pulse.on_answer(2, at(ms));
    const std::int64_t noticed = silent_from(pulse, ms, ms + 10'000);
    CHECK(noticed > ms);
    CHECK(noticed <= ms + 1'100);
    ms = noticed + 1'200;
  }
}

TEST_CASE("who is slow time and again has twice the limit at most") {
  Pulse pulse(Duration::from_ms(500));
  std::int64_t ms = 0;
  for (int i = 0; i < 10; ++i, ms += 1'900) {
    pulse.on_fetch(2, at(ms));
    pulse.on_answer(2, at(ms));
    CHECK(silent_from(pulse, ms, ms + 1'850) == ms + (i == 0 ? 550 : 1'050));
  }
}

TEST_CASE("a broker that responds to probes has sixteen times the limit, and no more once it stops") {
  Pulse pulse(Duration::from_ms(500));
  pulse.set_probe_results({{2, ProbeResult::responds}});
  pulse.on_fetch(2, at(50));
  pulse.on_answer(2, at(50));
  CHECK(silent_from(pulse, 50, 10'000) == 8'100);
  pulse.on_fetch(2, at(8'100));
  pulse.on_answer(2, at(8'100));
  CHECK(silent_from(pulse, 8'150, 9'000) == -1);
  pulse.set_probe_results({});
  CHECK(silent_from(pulse, 9'050, 10'000) == 9'050);
}

TEST_CASE("a broker that does not support probes keeps Kafka's timeouts") {
  Pulse pulse(Duration::from_ms(500));
  pulse.set_probe_results({{2, ProbeResult::unsupported}});
  pulse.on_fetch(2, at(50));
  pulse.on_answer(2, at(50));
  CHECK(silent_from(pulse, 50, 100'000) == -1);
}

TEST_CASE("without a limit nobody is ever silent") {
  Pulse pulse(Duration::from_ms(0));
  pulse.on_fetch(2, at(50));
  pulse.on_answer(2, at(50));
  CHECK(silent_from(pulse, 50, 100'000) == -1);
}

}  // namespace
}  // namespace highwater::replica
