#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>

#include "broker/engine/quorum/metadata_log/metadata_batches.h"
#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "broker/engine/quorum/test_lab.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

using lab::Lab;
using lab::TestNode;

const std::string log_name = "00000000000000000000.log";

io::Task<void> short_life(TestNode& node) {
  const bool began = co_await node.begin();
  if (!began) {
    co_await node.quorum.stop();
    co_return;
  }
  for (const std::string& name : node.witness.acknowledged) CHECK(node.image().find_topic(name) != nullptr);
  std::string name = "t" + std::to_string(node.quorum.leader_epoch());
  co_await node.create(std::move(name));
  co_await node.end();
}

std::string content_of(Lab& lab, const std::string& name) {
  const auto content = lab.machine.disk().content(lab::in_log(name));
  REQUIRE(content.has_value());
  return *content;
}

void put(Lab& lab, const std::string& name, std::string_view content) {
  place(lab, {{"__cluster_metadata-0/" + name, Slice::copy_of(as_bytes(content))}});
}

// The refusal of the next start, which must leave the file as it is.
std::string refusal(Lab& lab, const std::string& name) {
  const std::string before = content_of(lab, name);
  auto& process = lab.start(short_life);
  lab.world.run_for(Duration::from_seconds(2));
  CHECK(content_of(lab, name) == before);
  lab.machine.kill(process);
  lab.world.run_for(Duration::from_ms(1));
  return lab.witness.failure;
}

BatchPlace end_of(const std::string& log) {
  BatchPlace place;
  records::BatchScanner scanner(as_bytes(log));
  while (const auto batch = scanner.next()) {
    place = {batch->view().last_offset() + 1, batch->view().leader_epoch(), batch->view().max_timestamp()};
  }
  return place;
}

// A log that goes on with one more record, of a release to come.
std::string with_record(const std::string& log, ByteView value) {
  const BatchPlace place = end_of(log);
  records::BatchOptions options;
  options.base_offset = place.base_offset;
  options.leader_epoch = place.epoch;
  records::BatchBuilder builder(options);
  records::NewRecord record;
  record.timestamp = place.timestamp_ms;
  record.value = records::Nullable::of(value);
  builder.append(record);
  const auto bytes = builder.finish();
  return log + std::string(as_text(bytes));
}

std::string with_feature(const std::string& log, std::string_view name, std::int16_t level) {
  messages::FeatureLevelRecord record;
  record.name = name;
  record.feature_level = level;
  return with_record(log, metadata::encode_record({std::move(record), 0}));
}

bool holds(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("a record type of a later release is refused with the place and the type") {
  Lab lab(1);
  lab.live(short_life);
  const std::string log = content_of(lab, log_name);
  put(lab, log_name, with_record(log, std::vector<std::uint8_t>{1, 99, 0}));
  const std::string text = refusal(lab, log_name);
  CHECK(holds(text, "/data/__cluster_metadata-0"));
  CHECK(holds(text, "metadata record type 99 is unknown to this release"));
  put(lab, log_name, log);
  lab.witness.failure.clear();
  lab.live(short_life);
}

TEST_CASE("a metadata.version above ours or an unknown feature is refused with its level") {
  Lab lab(2);
  lab.live(short_life);
  const std::string log = content_of(lab, log_name);
  put(lab, log_name, with_feature(log, "metadata.version", 34));
  CHECK(holds(refusal(lab, log_name),
              "/data/__cluster_metadata-0: metadata.version is at level 34, but this release supports 7 to 33"));
  put(lab, log_name, with_feature(log, "metadata.version", 6));
  CHECK(holds(refusal(lab, log_name), "metadata.version is at level 6"));
  put(lab, log_name, with_feature(log, "later.feature", 1));
  CHECK(holds(refusal(lab, log_name), "later.feature is at level 1, but this release supports 0 to 0"));
}

TEST_CASE("the levels in bootstrap.checkpoint matter only while the log is empty") {
  const auto place_level = [](Lab& lab, std::int16_t level) {
    SnapshotContent content;
    content.records.push_back({messages::FeatureLevelRecord{.name = "metadata.version", .feature_level = level}, 0});
    place(lab, {{"bootstrap.checkpoint", print_snapshot(bootstrap_snapshot, content, 1)}});
  };
  for (const int level : {1, 99}) {
    Lab used(8);
    used.live(short_life);
    place_level(used, static_cast<std::int16_t>(level));
    used.live(short_life);

    Lab unused(9);
    unused.witness.static_voters = true;
    place(unused, {{"meta.properties", lab::fixture("meta.properties")}});
    place_level(unused, static_cast<std::int16_t>(level));
    unused.start(short_life);
    unused.world.run_for(Duration::from_seconds(2));
    CHECK(holds(unused.witness.failure,
                fmt::format("/data/bootstrap.checkpoint: metadata.version is at level {}", level)));
  }
}

TEST_CASE("a metadata log with the topic id of another log is refused before anything is opened") {
  Lab lab(3);
  lab.live(short_life);
  put(lab, "partition.metadata", "version: 0\ntopic_id: 3tudIK30S5-qnFgcf5rNig");
  const std::string text = refusal(lab, "partition.metadata");
  CHECK(holds(text, "/data/__cluster_metadata-0/partition.metadata has topic id '3tudIK30S5-qnFgcf5rNig'"));
  put(lab, "partition.metadata", "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\n");
  lab.witness.failure.clear();
  lab.live(short_life);
}

TEST_CASE("a quorum-state that is nonsense, empty or missing is made anew above the log's epoch") {
  Lab lab(4);
  lab.live(short_life);
  int epoch = 1;
  for (const char* text : {R"({"leaderId":1,"leaderEpoch":"x","data_version":1})", "", "\n"}) {
    put(lab, "quorum-state", text);
    lab.live(short_life);
    CHECK(content_of(lab, "quorum-state").starts_with(fmt::format(R"({{"leaderId":1,"leaderEpoch":{})", ++epoch)));
  }
  REQUIRE(lab.machine.disk().remove(lab::in_log("quorum-state")).has_value());
  lab.live(short_life);
  CHECK(content_of(lab, "quorum-state").starts_with(fmt::format(R"({{"leaderId":1,"leaderEpoch":{})", ++epoch)));
}

TEST_CASE("a single voter whose log was cut short or removed refuses to start, until its checkpoints are removed") {
  Lab lab(7);
  lab.live(short_life);
  const std::string older = content_of(lab, log_name);
  const auto acknowledged = lab.witness.acknowledged;
  lab.live(short_life);
  const Offset end = end_of(content_of(lab, log_name)).base_offset;
  REQUIRE(lab.machine.disk().remove(lab::in_log("recovery-point-offset-checkpoint")).has_value());
  for (const std::string& content : {std::string(), older}) {
    put(lab, log_name, content);
    const std::string text = refusal(lab, log_name);
    CHECK(holds(text, fmt::format("{} ends at offset {}", log_name, end_of(content).base_offset)));
    CHECK(holds(text, fmt::format("below {}", end)));
  }
  REQUIRE(lab.machine.disk().remove("/data/highwater-voter-checkpoint").has_value());
  lab.witness.failure.clear();
  lab.witness.acknowledged = acknowledged;
  lab.live(short_life);
}

TEST_CASE("damaged files beside the metadata log are made anew") {
  Lab lab(6);
  lab.live(short_life);
  const std::string zeros(8, '\0');
  for (const char* name : {"partition.metadata", "leader-epoch-checkpoint", "recovery-point-offset-checkpoint"}) {
    for (const std::string& text : {std::string(), std::string("\n"), zeros}) {
      CAPTURE(name);
      put(lab, name, text);
      lab.live(short_life);
      CHECK(content_of(lab, name) != text);
    }
  }
  place(lab, {{"bootstrap.checkpoint", Slice::copy_of(as_bytes(zeros))}});
  put(lab, snapshot_file_name(bootstrap_snapshot), zeros);
  lab.live(short_life);
  lab.live(short_life);
}

TEST_CASE(
    "voters that nothing says how to reach are refused with their number, a quorum without this node with its id") {
  for (const bool with_self : {true, false}) {
    Lab lab(5);
    lab.live(short_life);
    const std::string log = content_of(lab, log_name);
    const BatchPlace place = end_of(log);
    raft::EpochStart start{place.epoch, 1, {1}, {1}, std::int16_t{1}, raft::Voters{}};
    Slice bytes = Slice::copy_of(as_bytes(content_of(lab, snapshot_file_name(bootstrap_snapshot))));
    const auto own = parse_snapshot(bytes.view())->voters->voters.at(0);
    if (with_self) start.voter_set->push_back(own);
    raft::Voter other = own;
    other.key = {2, Uuid::from_halves(8, 8)};
    other.endpoints.clear();
    start.voter_set->push_back(other);
    const auto batch = encode_epoch_start(place, start);
    put(lab, log_name, log + std::string(as_text(batch)));
    CHECK(holds(refusal(lab, log_name), with_self ? "the metadata quorum has 2 voters, and the configuration names none"
                                                  : "node 1 is not among the voters of the metadata quorum"));
  }
}

}  // namespace highwater::engine
