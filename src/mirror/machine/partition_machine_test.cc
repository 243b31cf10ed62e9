#include "mirror/machine/partition_machine.h"

#include <doctest/doctest.h>

#include "mirror/machine/tombstone_audit.h"

namespace highwater::mirror {
namespace {

TEST_CASE("a checkpoint is read back as it was written, also from 1.0.0, and an accepted loss is remembered") {
  const Checkpoint checkpoint{
      CopyPoint{5, 7, 3}, 20, 100, 90, 95, true, 2, Fault{Fault::Kind::overtaken, 12}, {{1, 3}}, 4, OffsetRange{2, 9}};
  CHECK(Checkpoint::from_json(checkpoint.to_json()) == checkpoint);
  CHECK(Checkpoint::from_json(Json::object()) == Checkpoint());
  PartitionMachine machine(Checkpoint::from_json(*Json::parse(
      R"({"end":5,"position":7,"epoch":3,"source_end":20,"source_end_ms":100,"complete_ms":90,"safe_ms":95,)"
      R"("fault":"overtaken","fault_offset":12,"lost":"[[1,3]]"})")));
  machine.accept_fault(5, 0);
  CHECK((!machine.state().fault && machine.state().point == CopyPoint{5, 12, no_epoch}));
  CHECK(machine.state().lost == std::vector<OffsetRange>{{1, 3}, {7, 12}});
}

TEST_CASE("an accepted loss reaches to the source's start at that time, and no further") {
  for (const Offset start : {9, 12}) {
    PartitionMachine machine({.point = CopyPoint{5, 5}, .fault = Fault{Fault::Kind::overtaken, 9}});
    machine.accept_fault(5, 0);
    machine.extend_accepted_loss();
    CHECK(machine.on_source_start(start, no_offset));
    CHECK(!machine.on_source_start(start + 1, no_offset));
    CHECK(machine.state().lost == std::vector<OffsetRange>{{5, start}});
  }
}

TEST_CASE("many accepted losses are merged, and none is forgotten") {
  PartitionMachine machine({.point = CopyPoint{5, 5}});
  for (Offset start = 10; start <= 200; start += 10) {
    REQUIRE(!machine.on_source_start(start, no_offset));
    machine.accept_fault(0, 0);
    machine.on_copied({start + 5, start + 5});
  }
  const std::vector<OffsetRange>& lost = machine.state().lost;
  REQUIRE(lost.size() == Checkpoint::lost_ranges_max);
  CHECK(lost.front() == OffsetRange{5, 50});
  CHECK(lost.back() == OffsetRange{195, 200});
}

TEST_CASE("after an accepted truncation, the copy goes on where the logs diverge") {
  PartitionMachine machine({.point = CopyPoint{9, 12, 3}});
  REQUIRE(!machine.on_divergence(4));
  machine.accept_fault(9, 0);
  CHECK((!machine.state().fault && machine.state().point == CopyPoint{4, 4, no_epoch}));
}

TEST_CASE("only what the application has consumed of a repartition topic is a purge") {
  const auto passes = [](SourceFacts facts, Offset consumed) {
    PartitionMachine machine({.point = CopyPoint{5, 5}});
    machine.set_source(facts);
    return machine.on_source_start(9, consumed) && machine.state().purged_below == 9;
  };
  CHECK(passes({.is_repartition = true}, 9));
  CHECK(!passes({.is_repartition = true}, 8));
  CHECK(!passes({.is_repartition = true}, no_offset));
  CHECK(!passes({}, 9));
  CHECK(!passes({.is_repartition = true, .compaction = Compaction()}, 9));
}

TEST_CASE("a repartition topic names the groups that may purge it") {
  CHECK(purging_groups("my-app-by-key-repartition") == std::vector<std::string>{"my", "my-app", "my-app-by"});
  CHECK(is_purged_by("app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic", "app"));
  CHECK(is_purged_by("app-join-subscription-registration-topic", "app"));
  CHECK(!is_purged_by("app-counts-changelog", "app"));
  CHECK(!is_purged_by("apple-key-repartition", "app"));
}

TEST_CASE("without an audit, a late gap stops the partition once") {
  PartitionMachine machine({.point = CopyPoint{5, 5}, .safe_ms = 1000});
  machine.set_source({.compaction = Compaction{100}, .can_audit = false});
  CHECK(machine.on_fetched({true, true}, 1049));
  CHECK(machine.on_fetched({true, false}, 2000));
  CHECK(!machine.on_fetched({true, true}, 2000));
  machine.accept_fault(0, 2000);
  CHECK(machine.on_fetched({true, true}, 2001));
}

TEST_CASE("an audit excuses the keys that retention has removed from the source") {
  const Compaction compaction{.has_retention = true, .retention_ms = 100};
  const auto stale_offset = [&](std::int64_t copied_ms) {
    TombstoneAudit audit(TombstoneAudit::Limits{});
    audit.begin_pass(4);
    audit.on_source_record({.offset = 6, .key = 1, .timestamp = 990}, compaction);
    audit.end_source(compaction, 1000);
    audit.on_copied_record({.offset = 2, .key = 2, .timestamp = copied_ms});
    REQUIRE(audit.end_pass(4));
    return audit.stale_offset();
  };
  CHECK(!stale_offset(900));
  CHECK(stale_offset(901) == 2);
}

}  // namespace
}  // namespace highwater::mirror
