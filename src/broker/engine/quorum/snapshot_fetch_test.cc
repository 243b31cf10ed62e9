// A voter fetches snapshots from a leader that the test imitates. The leader changes, hangs up, or has a log that
// differs from the voter's.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "broker/engine/quorum/raft/raft_service.h"
#include "broker/engine/quorum/test_lab.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/io/sim/whole.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"
#include "common/protocol/messages/request_header.h"
#include "common/protocol/messages/response_header.h"

namespace highwater::engine {

namespace {

using api::ApiKey;
using lab::Lab;
using lab::TestNode;

constexpr NodeId leading = 2;
constexpr std::uint16_t port = 9093;

// What the imitated leader has, and which pieces of snapshots the voter asked for.
struct Leader {
  Epoch epoch = 1;
  Offset high_watermark = 0;
  BatchBytes log;  // from offset 0; empty: the log begins behind the snapshot, and ends there
  SnapshotId snapshot;
  Slice snapshot_bytes;
  std::size_t piece_bytes = 1 << 20;
  bool hangs_up = false;  // once, after the first piece; from then on it has a newer snapshot

  struct Asked {
    std::int64_t position;
    Epoch epoch;
  };
  std::vector<Asked> asked;
  std::int32_t fetch_max_bytes = 0;  // of the last request of each kind
  std::int32_t snapshot_max_bytes = 0;

  void take_snapshot(SnapshotId id) {
    snapshot = id;
    high_watermark = id.end_offset;
    snapshot_bytes = print_snapshot(id, {}, 0);
  }
};

class LeaderProgram final : public io::sim::Program {
 public:
  LeaderProgram(io::sim::Process& process, Leader& leader)
      : leader_(leader), reactor_(process.reactor(0)), tasks_(reactor_.ready()) {
    auto listener = reactor_.network().listen({"", port}, {});
    REQUIRE(listener.has_value());
    listener_ = std::move(*listener);
    tasks_.spawn(accept());
  }

 private:
  io::Task<void> accept() {
    for (;;) {
      auto socket = co_await listener_->accept();
      if (!socket.has_value()) co_return;
      tasks_.spawn(serve(std::move(*socket)));
    }
  }

  io::Task<void> serve(std::unique_ptr<io::Socket> socket) {
    for (;;) {
      std::array<std::uint8_t, 4> prefix;
      const bool begun = co_await io::sim::read_whole(*socket, prefix);
      if (!begun) co_return;
      Slice frame = Slice::allocate(static_cast<std::size_t>(wire::Reader(prefix).i32()));
      const bool whole = co_await io::sim::read_whole(*socket, frame.writable());
      if (!whole) co_return;
      // The voter asks again at once, so without this pause simulated time would stand still.
      co_await reactor_.sleep_until(reactor_.now() + Duration::from_ms(1));
      const std::vector<std::uint8_t> answer = answer_to(frame.view());
      if (answer.empty()) co_return;
      const bool is_sent = co_await io::sim::write_whole(*socket, answer);
      if (!is_sent) co_return;
    }
  }

  // An empty answer means that the leader hangs up.
  std::vector<std::uint8_t> answer_to(ByteView frame) {
    wire::Reader peek(frame);
    const auto key = static_cast<ApiKey>(peek.i16());
    const std::int16_t version = peek.i16();
    wire::Reader reader(frame);
    messages::RequestHeader header;
    REQUIRE(decode(reader, api::request_header_version(key, version), header));
    const auto encoded = [&](const auto& response) {
      wire::Writer writer;
      writer.i32(0);
      encode(writer, messages::ResponseHeader{.correlation_id = header.correlation_id},
             api::response_header_version(key, version));
      encode(writer, response, version);
      writer.patch_i32(0, static_cast<std::int32_t>(writer.size() - 4));
      return writer.flatten();
    };
    if (key == ApiKey::api_versions) {
      messages::ApiVersionsResponse response;
      response.api_keys.push_back({static_cast<std::int16_t>(ApiKey::fetch), 17, 17});
      response.api_keys.push_back({static_cast<std::int16_t>(ApiKey::fetch_snapshot), 1, 1});
      return encoded(response);
    }
    if (key == ApiKey::fetch) {
      messages::FetchRequest request;
      REQUIRE(decode(reader, version, request));
      return encoded(fetched(request));
    }
    REQUIRE(key == ApiKey::fetch_snapshot);
    messages::FetchSnapshotRequest request;
    REQUIRE(decode(reader, version, request));
    if (leader_.hangs_up && !leader_.asked.empty()) {
      leader_.hangs_up = false;
      leader_.take_snapshot({leader_.snapshot.end_offset + 1, leader_.epoch});
      return {};
    }
    return encoded(piece(request));
  }

  messages::FetchResponse fetched(const messages::FetchRequest& request) {
    const auto& asked = request.topics.at(0).partitions.at(0);
    leader_.epoch = std::max(leader_.epoch, asked.current_leader_epoch);
    leader_.fetch_max_bytes = request.max_bytes;
    messages::FetchResponse response;
    auto& topic = response.responses.emplace_back();
    topic.topic_id = metadata_topic_id;
    auto& answered = topic.partitions.emplace_back();
    answered.high_watermark = leader_.high_watermark;
    answered.current_leader.leader_id = leading;
    answered.current_leader.leader_epoch = leader_.epoch;
    answered.records = wire::Records();
    const bool has_log = !leader_.log.empty();
    if (has_log && asked.fetch_offset == 0) answered.records = wire::Records(Slice::copy_of(leader_.log));
    if (!has_log && asked.fetch_offset != leader_.snapshot.end_offset) {
      answered.snapshot_id.end_offset = leader_.snapshot.end_offset;
      answered.snapshot_id.epoch = leader_.snapshot.epoch;
    }
    return response;
  }

  messages::FetchSnapshotResponse piece(const messages::FetchSnapshotRequest& request) {
    const auto& asked = request.topics.at(0).partitions.at(0);
    leader_.asked.push_back({asked.position, asked.current_leader_epoch});
    leader_.snapshot_max_bytes = request.max_bytes;
    messages::FetchSnapshotResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = "__cluster_metadata";
    auto& given = topic.partitions.emplace_back();
    given.snapshot_id.end_offset = leader_.snapshot.end_offset;
    given.snapshot_id.epoch = leader_.snapshot.epoch;
    given.size = static_cast<std::int64_t>(leader_.snapshot_bytes.size());
    given.position = asked.position;
    const auto from = static_cast<std::size_t>(asked.position);
    const std::size_t length = std::min(leader_.piece_bytes, leader_.snapshot_bytes.size() - from);
    given.unaligned_records = wire::Records(leader_.snapshot_bytes.part(from, length));
    return response;
  }

  Leader& leader_;
  io::Reactor& reactor_;
  std::unique_ptr<io::Listener> listener_;
  io::TaskGroup tasks_;
};

struct Following : Lab {
  explicit Following(std::uint64_t seed) : Lab(seed), other(world.add_machine({.name = "leader"})) {
    witness.static_voters = true;
    witness.other_voter = io::Address{"leader", port};
    other.start({}, [this](io::sim::Process& process) { return std::make_unique<LeaderProgram>(process, leader); });
  }
  std::vector<std::string> parts() {
    std::vector<std::string> found;
    const auto entries = machine.disk().list(lab::in_log(""));
    REQUIRE(entries.has_value());
    for (const auto& entry : *entries)
      if (entry.name.ends_with(".part")) found.push_back(entry.name);
    return found;
  }

  Leader leader;
  io::sim::Machine& other;
};

io::Task<void> follow(TestNode& node) {
  auto started = co_await node.quorum.start();
  if (!started.has_value()) node.witness.failure = started.error().text;
}

io::Task<void> follow_and_stop(TestNode& node) {
  co_await follow(node);
  co_await node.quorum.stop();
}

// The voter hears of the next epoch while it fetches a snapshot.
io::Task<void> follow_through_an_election(TestNode& node) {
  io::Reactor& reactor = node.process.reactor(0);
  io::TaskGroup group(reactor.ready());
  group.spawn(follow(node));
  for (bool fetches = false; !fetches;) {
    co_await reactor.sleep_until(reactor.now() + Duration::from_us(100));
    const auto entries = co_await reactor.files().list(std::string(lab::data) + "/__cluster_metadata-0");
    if (!entries.has_value()) continue;
    fetches = std::ranges::any_of(*entries, [](const auto& entry) { return entry.name.ends_with(".part"); });
  }
  RaftService& service = node.quorum.raft_service();
  messages::BeginQuorumEpochRequest begin;
  auto& topic = begin.topics.emplace_back();
  topic.topic_name = "__cluster_metadata";
  auto& partition = topic.partitions.emplace_back();
  partition.leader_id = leading;
  partition.leader_epoch = 2;
  RaftService::Caller caller{"CONTROLLER", reactor.now()};
  const auto heard = co_await service.begin_epoch(begin, std::move(caller));
  CHECK(heard.topics.at(0).partitions.at(0).error_code == 0);
  auto followed = group.drained();
  co_await std::move(followed);
  CHECK(node.quorum.leader_epoch() == 2);
}

}  // namespace

TEST_CASE("a log that was replaced by a snapshot which ends earlier is not taken for damaged after a crash") {
  Following lab(1);
  BatchPlace place{0, 1, 0};
  for (; place.base_offset < 30; ++place.base_offset) {
    const BatchBytes batch =
        encode_records_batch(place, std::array{metadata::MetadataRecord{messages::NoOpRecord{}, 0}});
    lab.leader.log.insert(lab.leader.log.end(), batch.begin(), batch.end());
  }
  lab.leader.high_watermark = 10;
  lab.live(follow_and_stop);
  lab.leader.log.clear();
  lab.leader.epoch = 2;
  lab.leader.take_snapshot({15, 2});
  lab.start(follow);
  lab.world.run_for(Duration::from_seconds(1));
  CHECK(lab.witness.failure == "");
  CHECK(lab.witness.done);
  lab.cut_power();
  lab.live(follow_and_stop);
}

TEST_CASE("a snapshot is fetched from the beginning again when the leader changes") {
  Following lab(2);
  lab.leader.take_snapshot({15, 1});
  lab.leader.piece_bytes = 10;
  lab.live(follow_through_an_election);
  REQUIRE(lab.leader.asked.size() > 5);
  for (std::size_t i = 1; i < lab.leader.asked.size(); ++i)
    if (lab.leader.asked[i].position > 0) CHECK(lab.leader.asked[i].epoch == lab.leader.asked[i - 1].epoch);
}

TEST_CASE("fetches of the log and of a snapshot ask for the configured sizes") {
  Following lab(4);
  lab.leader.take_snapshot({15, 1});
  lab.witness.adjust = [](QuorumOptions& options) {
    options.controllers.fetch_bytes_max = 700;
    options.controllers.snapshot_fetch_bytes_max = 900;
  };
  lab.live(follow);
  CHECK(lab.leader.fetch_max_bytes == 700);
  CHECK(lab.leader.snapshot_max_bytes == 900);
}

TEST_CASE("the file of a half-fetched snapshot is removed when the leader hangs up") {
  Following lab(3);
  lab.leader.take_snapshot({15, 1});
  lab.leader.piece_bytes = 100;
  lab.leader.hangs_up = true;
  lab.live(follow);
  CHECK(!lab.leader.hangs_up);
  CHECK(lab.parts().empty());
}

}  // namespace highwater::engine
