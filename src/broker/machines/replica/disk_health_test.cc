#include "broker/machines/replica/disk_health.h"

#include <doctest/doctest.h>

namespace highwater::replica {
namespace {

using Fault = DiskHealth::Fault;

struct SampledDisk {
  void tick(int times = 1) {
    for (int i = 0; i < times; ++i) health.tick(sample);
  }
  void refuse() {
    ++sample.no_space;
    tick();
  }
  DiskHealth health{Duration::from_seconds(4)};
  DiskHealth::Sample sample;
};

TEST_CASE("a disk stalls when nothing completes for the limit, and recovers with the first completion") {
  SampledDisk disk;
  disk.tick(100);
  disk.sample.is_waiting = true;
  disk.tick(16);
  CHECK(disk.health.fault() == Fault::none);
  disk.tick();
  CHECK(disk.health.fault() == Fault::stalled);
  CHECK(disk.health.is_failing());
  CHECK(disk.health.state() == DiskState::unwritable);
  ++disk.sample.progress;
  disk.tick();
  CHECK(disk.health.fault() == Fault::none);
}

TEST_CASE("a slow disk that is always busy does not stall") {
  SampledDisk disk;
  disk.sample.is_waiting = true;
  for (int i = 0; i < 100; ++i, ++disk.sample.progress) {
    disk.tick(8);
    CHECK(disk.health.fault() == Fault::none);
  }
}

TEST_CASE("one refused write only starts test writes") {
  SampledDisk disk;
  disk.refuse();
  CHECK(disk.health.fault() == Fault::none);
  CHECK(disk.health.may_be_full());
  disk.tick(8);
  disk.health.on_check_passed();
  disk.tick(8);
  CHECK_FALSE(disk.health.may_be_full());
}

TEST_CASE("a full disk moves replicas only right after a refusal, and recovers by a later test write") {
  SampledDisk disk;
  disk.refuse();
  disk.refuse();
  CHECK(disk.health.fault() == Fault::full);
  CHECK(disk.health.is_failing());
  disk.tick();
  disk.health.on_check_passed();
  CHECK_FALSE(disk.health.is_failing());
  disk.tick(100);
  CHECK(disk.health.state() == DiskState::unwritable);
  disk.health.on_check_passed();
  CHECK(disk.health.state() == DiskState::writable);
}

TEST_CASE("a disk counts as writable only shortly after a test write") {
  SampledDisk disk;
  CHECK(disk.health.state() == DiskState::unchecked);
  CHECK(disk.health.is_check_due());
  disk.health.on_check_passed();
  CHECK(disk.health.state() == DiskState::writable);
  CHECK_FALSE(disk.health.is_check_due());
  disk.tick(8);
  CHECK(disk.health.state() == DiskState::unchecked);
}

}  // namespace
}  // namespace highwater::replica
