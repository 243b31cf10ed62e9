// Three voters and a broker whose metadata disks hang, fill up, are slow or lose files. The log grows by NoOp records.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <array>
#include <functional>
#include <map>

#include "broker/engine/quorum/quorum_metrics.h"
#include "broker/engine/quorum/raft/raft_service.h"
#include "broker/engine/quorum/test_lab.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/io/sim/whole.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"
#include "common/protocol/messages/end_quorum_epoch_request.h"
#include "common/protocol/messages/end_quorum_epoch_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"
#include "common/protocol/messages/request_header.h"
#include "common/protocol/messages/response_header.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

using api::ApiKey;
using Bytes = std::vector<std::uint8_t>;

constexpr std::uint16_t controller_port = 9093;
constexpr NodeId broker = 4;
constexpr std::array<NodeId, 3> voter_ids{1, 2, 3};
const std::string cluster_id = "AAAAAAAAAAAAAAAAAAAABQ";
const std::string folder = "/data/__cluster_metadata-0";
const std::string segment = folder + "/00000000000000000000.log";
const std::string quorum_state = folder + "/quorum-state";
const std::string voter_checkpoint = "/data/highwater-voter-checkpoint";

std::string host_of(NodeId id) { return fmt::format("node-{}", id); }
Uuid directory_of(NodeId id) { return Uuid::from_halves(9, static_cast<std::uint64_t>(id)); }

struct Output final : LogSink {
  LogLevel threshold() const override { return LogLevel::info; }
  void write(const LogLine& line) override { text += fmt::format("{}\n", line.text); }
  std::string text;
};

struct Layout {
  bool is_dynamic = false;
};

QuorumOptions quorum_options(io::sim::Process& process, NodeId id, const Layout& layout) {
  QuorumOptions options;
  options.metadata_directory = lab::data;
  options.directory_id = directory_of(id);
  options.incarnation = Uuid::from_halves(process.random().next(), process.random().next());
  options.is_controller = id != broker;
  for (const NodeId voter : voter_ids) {
    const KnownController known{voter, {host_of(voter), controller_port}};
    if (!layout.is_dynamic) options.static_voters.push_back(known);
    if (voter != id) options.controllers.controllers.push_back(known);
  }
  if (options.is_controller) options.controller_listeners = {{"CONTROLLER", host_of(id), controller_port, 0}};
  options.controller.node = id;
  options.controller.cluster_id = cluster_id;
  return options;
}

// A quorum member with a listener for the Raft requests, which it answers in order.
class Member final : public io::sim::Program {
 public:
  Member(io::sim::Process& process, NodeId id, const Layout& layout, Output& output)
      : reactor_(process.reactor(0)),
        cores_(std::vector<io::Reactor*>{&reactor_}),
        quorum_(cores_, {&publisher_}, quorum_options(process, id, layout), Logger(output, "test")),
        tasks_(reactor_.ready()) {
    auto listener = reactor_.network().listen({"", controller_port}, {});
    REQUIRE(listener.has_value());
    listener_ = std::move(*listener);
    tasks_.spawn(accept());
    tasks_.spawn(run(id, layout.is_dynamic));
  }
  Quorum& quorum() { return quorum_; }
  bool has_started() const { return has_started_; }

 private:
  io::Task<void> run(NodeId id, bool is_dynamic) {
    FormatOptions options;
    options.cluster_id = cluster_id;
    options.node_id = id;
    options.directories = {lab::data};
    options.metadata_directory = lab::data;
    options.already_formatted = AlreadyFormatted::leave;
    for (const NodeId voter : voter_ids)
      if (is_dynamic && id != broker)
        options.initial_voters.push_back(
            {{voter, directory_of(voter)}, {{"CONTROLLER", host_of(voter), controller_port}}});
    auto formatted = co_await format_directories(reactor_, std::move(options));
    CHECK(formatted.has_value());
    auto started = co_await quorum_.start();
    has_started_ = started.has_value();
    if (!has_started_) CHECK((id == broker && started.error().text == quorum_.fenced()));
  }

  io::Task<void> accept() {
    for (;;) {
      auto socket = co_await listener_->accept();
      if (!socket.has_value()) co_return;
      tasks_.spawn(serve(std::move(*socket)));
    }
  }

  io::Task<void> serve(std::unique_ptr<io::Socket> socket) {
    for (bool is_open = true; is_open;) {
      std::array<std::uint8_t, 4> prefix;
      is_open = co_await io::sim::read_whole(*socket, prefix);
      if (!is_open) break;
      Slice frame = Slice::allocate(static_cast<std::size_t>(wire::Reader(prefix).i32()));
      is_open = co_await io::sim::read_whole(*socket, frame.writable());
      if (!is_open) break;
      const Bytes response = co_await respond(frame);
      is_open = co_await io::sim::write_whole(*socket, response);
    }
  }

  template <class Response>
  static Bytes encoded(const messages::RequestHeader& header, const Response& response) {
    const auto key = static_cast<ApiKey>(header.request_api_key);
    wire::Writer writer;
    writer.i32(0);
    encode(writer, messages::ResponseHeader{.correlation_id = header.correlation_id},
           api::response_header_version(key, header.request_api_version));
    encode(writer, response, header.request_api_version);
    writer.patch_i32(0, static_cast<std::int32_t>(writer.size() - 4));
    return writer.flatten();
  }

  template <class Request, class Response>
  io::Task<Bytes> call(const messages::RequestHeader& header, wire::Reader reader,
                       io::Task<Response> (RaftService::*method)(const Request&, RaftService::Caller)) {
    Request request;
    CHECK(decode(reader, header.request_api_version, request));
    RaftService::Caller caller{"CONTROLLER", reactor_.now()};
    auto response = co_await (quorum_.raft_service().*method)(request, std::move(caller));
    co_return encoded(header, response);
  }

  io::Task<Bytes> respond(Slice frame) {
    wire::Reader peek(frame.view());
    const auto key = static_cast<ApiKey>(peek.i16());
    wire::Reader reader(frame.view());
    messages::RequestHeader header;
    CHECK(decode(reader, api::request_header_version(key, peek.i16()), header));
    if (key == ApiKey::fetch) co_return co_await call(header, reader, &RaftService::fetch);
    if (key == ApiKey::fetch_snapshot) co_return co_await call(header, reader, &RaftService::fetch_snapshot);
    if (key == ApiKey::vote) co_return co_await call(header, reader, &RaftService::vote);
    if (key == ApiKey::begin_quorum_epoch) co_return co_await call(header, reader, &RaftService::begin_epoch);
    if (key == ApiKey::end_quorum_epoch) co_return co_await call(header, reader, &RaftService::end_epoch);
    const std::map<ApiKey, std::int16_t> versions{{ApiKey::fetch, 18},
                                                  {ApiKey::fetch_snapshot, 1},
                                                  {ApiKey::vote, 2},
                                                  {ApiKey::begin_quorum_epoch, 1},
                                                  {ApiKey::end_quorum_epoch, 1}};
    messages::ApiVersionsResponse response;
    for (const auto& [api, version] : versions)
      response.api_keys.push_back({static_cast<std::int16_t>(api), version, version});
    co_return encoded(header, response);
  }

  io::Reactor& reactor_;
  Cores cores_;
  MetadataPublisher publisher_;
  Quorum quorum_;
  std::unique_ptr<io::Listener> listener_;
  bool has_started_ = false;
  io::TaskGroup tasks_;
};

class Nodes {
 public:
  explicit Nodes(std::uint64_t seed, Layout layout = {}) : world_(seed), layout_(layout) {
    for (NodeId id = 1; id <= broker; ++id) nodes_[id].machine = &world_.add_machine({.name = host_of(id)});
    for (NodeId id = 1; id <= broker; ++id) start(id);
    run(6);
    REQUIRE(leader() != no_node);
  }

  void run(std::int64_t seconds) { world_.run_for(Duration::from_seconds(seconds)); }
  void start(NodeId id) {
    Node& node = nodes_.at(id);
    node.process = &node.machine->start({}, [&](io::sim::Process& process) {
      auto member = std::make_unique<Member>(process, id, layout_, outputs_[id]);
      node.member = member.get();
      return member;
    });
  }
  void kill(NodeId id) {
    Node& node = nodes_.at(id);
    node.machine->kill(*node.process);
    node.member = nullptr;
    world_.run_for(Duration::from_ms(1));
  }

  io::sim::Disk& disk(NodeId id) { return nodes_.at(id).machine->disk(); }
  Quorum& quorum(NodeId id) { return nodes_.at(id).member->quorum(); }
  bool said(NodeId id, std::string_view words) { return outputs_[id].text.contains(words); }
  NodeId leader() {
    for (const NodeId id : voter_ids)
      if (nodes_.at(id).member != nullptr && quorum(id).raft_service().is_active()) return id;
    return no_node;
  }
  NodeId follower() { return leader() % 3 + 1; }
  // Whether the node applies new records within a few seconds.
  bool advances(NodeId id, std::int64_t seconds = 2) {
    const Offset before = quorum(id).applied();
    run(seconds);
    return nodes_.at(id).member->has_started() && quorum(id).applied() > before && quorum(id).fenced().empty();
  }
  // Whether the node's log on disk grows again.
  bool copies(NodeId id) {
    const Offset committed = quorum(leader()).high_watermark();
    return advances(id) && quorum(id).metrics().log_end > committed;
  }
  std::vector<std::string> files(NodeId id, const std::string& directory, std::string_view suffix) {
    std::vector<std::string> paths;
    const auto entries = disk(id).list(directory);
    for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{}))
      if (entry.name.ends_with(suffix)) paths.push_back(directory + "/" + entry.name);
    return paths;
  }
  using Copy = std::map<std::string, std::string>;
  Copy copy_of_folder(NodeId id) {
    Copy copy;
    for (const std::string& path : files(id, folder, "")) copy[path] = *disk(id).content(path);
    return copy;
  }
  void restore(NodeId id, const Copy& copy) {
    disk(id).erase(folder);
    disk(id).erase(voter_checkpoint);
    REQUIRE(disk(id).make_directories(folder).has_value());
    for (const auto& [path, bytes] : copy) disk(id).put(path, bytes);
  }
  void empty_voters() {
    for (const NodeId id : voter_ids) kill(id);
    for (const NodeId id : voter_ids) disk(id).erase(lab::data);
    for (const NodeId id : voter_ids) start(id);
  }
  void elect_until(Epoch epoch) {
    for (run(4); quorum(1).leader_epoch() < epoch; run(4)) {
      const NodeId former = leader();
      REQUIRE(former != no_node);
      kill(former);
      start(former);
    }
  }
  bool broker_refuses() { return quorum(broker).fenced().contains("the controllers have lost metadata"); }

 private:
  struct Node {
    io::sim::Machine* machine = nullptr;
    io::sim::Process* process = nullptr;
    Member* member = nullptr;
  };
  std::map<NodeId, Output> outputs_;
  io::sim::World world_;
  Layout layout_;
  std::map<NodeId, Node> nodes_;
};

using Fault = std::string io::sim::DiskConditions::*;
const std::map<std::string, Fault> faults{{"has not completed for", &io::sim::DiskConditions::syncs_hang_under},
                                          {"space", &io::sim::DiskConditions::full_under}};

using Damage = std::function<void(io::sim::Disk&, const Nodes::Copy& older)>;

std::size_t last_batch_of(io::sim::Disk& disk) {
  const std::string bytes = *disk.content(segment);
  std::size_t position = 0;
  records::for_each_batch(as_bytes(bytes), [&](const records::RawBatch& batch) { position = batch.position; });
  return position;
}

const std::map<std::string, Damage> log_damages{
    {"no folder", [](auto& disk, auto&) { disk.erase(folder); }},
    {"older folder",
     [](auto& disk, auto& older) {
       for (const auto& [path, bytes] : older) disk.put(path, bytes);
     }},
    {"no segment", [](auto& disk, auto&) { disk.erase(segment); }},
    {"empty segment", [](auto& disk, auto&) { disk.put(segment, ""); }},
    {"last batch gone",
     [](auto& disk, auto&) { disk.put(segment, disk.content(segment)->substr(0, last_batch_of(disk))); }},
    {"bit in the first batch", [](auto& disk, auto&) { disk.flip_bit(segment, 70, 1); }},
    {"bit in the last batch", [](auto& disk, auto&) { disk.flip_bit(segment, last_batch_of(disk) + 65, 1); }},
    {"bit in an offset", [](auto& disk, auto&) { disk.flip_bit(segment, last_batch_of(disk) + 5, 1); }},
    {"bit in an epoch", [](auto& disk, auto&) { disk.flip_bit(segment, last_batch_of(disk) + 14, 1); }},
    {"unreadable segment", [](auto& disk, auto&) { disk.break_block(segment, 0); }},
    {"unreadable quorum-state", [](auto& disk, auto&) { disk.break_block(quorum_state, 0); }}};

}  // namespace

TEST_CASE("a leader whose disk hangs or is full resigns, stays informed, and leads again when it has recovered") {
  for (const auto& [reason, fault] : faults) {
    CAPTURE(reason);
    Nodes nodes(1);
    const NodeId sick = nodes.leader();
    const Epoch epoch = nodes.quorum(sick).leader_epoch();
    nodes.disk(sick).conditions().*fault = "/";
    nodes.run(5);
    const NodeId successor = nodes.leader();
    REQUIRE((successor != sick && successor != no_node));
    CHECK((nodes.said(sick, "resigns as active controller") && nodes.said(sick, reason)));
    nodes.run(30);
    for (NodeId id = 1; id <= broker; ++id) CHECK(nodes.advances(id));
    CHECK(nodes.quorum(sick).leader() == successor);
    CHECK(nodes.quorum(successor).leader_epoch() == epoch + 1);

    nodes.disk(sick).conditions().*fault = "";
    nodes.run(8);
    CHECK(nodes.said(sick, "usable again"));
    CHECK(nodes.copies(sick));
    // With the third voter behind, only this one can succeed the leader.
    const NodeId third = 6 - sick - successor;
    nodes.kill(third);
    nodes.run(2);
    nodes.kill(successor);
    nodes.start(third);
    nodes.run(8);
    CHECK(nodes.leader() == sick);
  }
}

TEST_CASE("a follower or broker whose disk hangs or is full holds up nobody, and stays informed") {
  for (const auto& [reason, fault] : faults) {
    CAPTURE(reason);
    Nodes nodes(2);
    const NodeId leader = nodes.leader();
    const Epoch epoch = nodes.quorum(leader).leader_epoch();
    for (const NodeId id : {nodes.follower(), broker}) nodes.disk(id).conditions().*fault = "/";
    CHECK(nodes.advances(leader, 1));
    nodes.run(70);
    for (NodeId id = 1; id <= broker; ++id) CHECK(nodes.advances(id));
    for (const NodeId id : {nodes.follower(), broker}) nodes.disk(id).conditions().*fault = "";
    nodes.run(8);
    for (NodeId id = 1; id <= broker; ++id) CHECK(nodes.copies(id));
    CHECK(nodes.quorum(leader).leader_epoch() == epoch);
  }
}

TEST_CASE("a fault of all disks causes no chain of elections, and the quorum goes on after it") {
  for (const auto& [reason, fault] : faults) {
    CAPTURE(reason);
    Nodes nodes(3);
    const Epoch epoch = nodes.quorum(1).leader_epoch();
    for (const NodeId id : voter_ids) nodes.disk(id).conditions().*fault = "/";
    nodes.run(120);
    for (const NodeId id : voter_ids) CHECK(nodes.quorum(id).leader_epoch() <= epoch + 2);
    for (const NodeId id : voter_ids) nodes.disk(id).conditions().*fault = "";
    nodes.run(15);
    for (NodeId id = 1; id <= broker; ++id) CHECK(nodes.advances(id));
  }
}

TEST_CASE("syncs of 500 ms cause no election, and one that is needed ends") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    Nodes nodes(seed);
    const Epoch epoch = nodes.quorum(1).leader_epoch();
    for (const NodeId id : voter_ids)
      nodes.disk(id).conditions().sync_min = nodes.disk(id).conditions().sync_max = Duration::from_ms(500);
    nodes.run(130);
    REQUIRE(nodes.leader() != no_node);
    CHECK(nodes.quorum(nodes.leader()).leader_epoch() == epoch);
    nodes.kill(nodes.leader());
    nodes.run(30);
    CHECK(nodes.advances(broker, 4));
    CHECK(nodes.quorum(broker).leader_epoch() <= epoch + 4);
  }
}

TEST_CASE("a voter that lost records does not help a lagging voter to lead, and is repaired from the sound one") {
  std::uint64_t seed = 0;
  for (const auto& [name, damage] : log_damages) {
    CAPTURE(name);
    ++seed;
    Nodes nodes(seed, {.is_dynamic = seed % 2 == 0});
    const NodeId sound = nodes.leader();
    const NodeId harmed = nodes.follower();
    const NodeId lagging = 6 - sound - harmed;
    const Nodes::Copy older = nodes.copy_of_folder(harmed);
    nodes.run(1);
    nodes.kill(lagging);
    nodes.run(3);
    nodes.kill(sound);
    nodes.kill(harmed);
    const std::string committed = *nodes.disk(harmed).content(segment);
    damage(nodes.disk(harmed), older);
    const auto damaged = nodes.disk(harmed).content(segment);

    nodes.start(lagging);
    for (int start = 0; start < 2; ++start) {
      if (start > 0) nodes.kill(harmed);
      nodes.start(harmed);
      nodes.run(12);
      CHECK(nodes.leader() == no_node);
    }
    CHECK(nodes.said(harmed, "lacks the offsets from 0 to "));
    const auto kept = nodes.files(harmed, lab::data, "-stray");
    REQUIRE(kept.size() == 1);
    if (damaged.has_value()) CHECK(nodes.disk(harmed).content(kept[0] + segment.substr(folder.size())) == damaged);

    // The repair needs the vote of the harmed voter.
    nodes.kill(lagging);
    nodes.start(sound);
    nodes.run(10);
    REQUIRE(nodes.leader() == sound);
    CHECK(nodes.copies(harmed));
    CHECK(nodes.disk(harmed).content(segment)->starts_with(committed));
    nodes.kill(sound);
    nodes.start(lagging);
    nodes.run(8);
    CHECK(nodes.leader() == harmed);
  }
}

TEST_CASE("a broker copies a damaged metadata log again") {
  Nodes nodes(1);
  for (const auto& [name, damage] : log_damages) {
    CAPTURE(name);
    const Nodes::Copy older = nodes.copy_of_folder(broker);
    nodes.run(1);
    nodes.kill(broker);
    damage(nodes.disk(broker), older);
    const std::string committed = *nodes.disk(nodes.follower()).content(segment);
    nodes.start(broker);
    nodes.run(2);
    CHECK(nodes.copies(broker));
    CHECK(nodes.disk(broker).content(segment)->starts_with(committed));
  }
}

TEST_CASE("a broker refuses emptied controllers, whatever their epoch and length, and changes no file") {
  for (const Epoch epoch : {1, 3, 5}) {
    for (const std::int64_t seconds : {0, 25}) {
      CAPTURE(epoch);
      CAPTURE(seconds);
      Nodes nodes(1, {.is_dynamic = seconds == 0});
      nodes.elect_until(3);
      nodes.kill(broker);
      // A start rewrites the indexes.
      const auto lasting_files = [&] {
        Nodes::Copy copy = nodes.copy_of_folder(broker);
        std::erase_if(copy, [](const auto& file) { return file.first.ends_with("index"); });
        return copy;
      };
      const Nodes::Copy before = lasting_files();
      nodes.empty_voters();
      nodes.elect_until(epoch);
      nodes.run(seconds);
      nodes.start(broker);
      nodes.run(15);
      CHECK(nodes.broker_refuses());
      CHECK(nodes.quorum(broker).applied() < 0);
      CHECK(lasting_files() == before);
    }
  }
}

TEST_CASE("a broker refuses a longer log with the same epochs, until its own copy is removed") {
  for (const bool restarts : {true, false}) {
    CAPTURE(restarts);
    Nodes nodes(1);
    const Epoch epoch = nodes.quorum(broker).leader_epoch();
    if (restarts) nodes.kill(broker);
    nodes.empty_voters();
    nodes.run(20);
    REQUIRE(nodes.quorum(1).leader_epoch() == epoch);
    if (restarts) nodes.start(broker);
    nodes.run(2);
    CHECK(nodes.broker_refuses());
    nodes.kill(broker);
    nodes.disk(broker).erase(folder);
    nodes.start(broker);
    CHECK(nodes.advances(broker));
  }
}

TEST_CASE("a broker refuses controllers that were restored from an older copy, and follows the right ones again") {
  Nodes nodes(2);
  const Nodes::Copy older = nodes.copy_of_folder(nodes.leader());
  nodes.run(70);
  nodes.kill(broker);
  const Nodes::Copy newest = nodes.copy_of_folder(nodes.leader());
  for (const Nodes::Copy* copy : {&older, &newest}) {
    for (const NodeId id : voter_ids) nodes.kill(id);
    for (const NodeId id : voter_ids) nodes.restore(id, *copy);
    for (const NodeId id : voter_ids) nodes.start(id);
    nodes.elect_until(copy == &older ? 5 : 2);
    nodes.start(broker);
    CHECK(nodes.advances(broker) == (copy == &newest));
    CHECK(nodes.broker_refuses() == (copy == &older));
    nodes.kill(broker);
  }
}

TEST_CASE("a broker that is behind, or whose last records were never committed, follows the quorum") {
  Nodes nodes(3);
  nodes.kill(broker);
  const Nodes::Copy older = nodes.copy_of_folder(broker);
  // A leader without followers writes records that are never committed. Apache Kafka would give them to a broker.
  const NodeId deposed = nodes.leader();
  for (const NodeId id : voter_ids)
    if (id != deposed) nodes.kill(id);
  nodes.run(2);
  nodes.kill(deposed);
  nodes.disk(broker).put(segment, *nodes.disk(deposed).content(segment));
  for (const NodeId id : voter_ids)
    if (id != deposed) nodes.start(id);
  nodes.run(8);
  nodes.start(broker);
  CHECK(nodes.copies(broker));
  CHECK(nodes.said(broker, "Truncating the metadata log"));
  nodes.kill(broker);
  nodes.restore(broker, older);
  nodes.start(broker);
  CHECK(nodes.copies(broker));
}

TEST_CASE("a lost or older quorum-state is restored, and a lost voter checkpoint is made anew") {
  Nodes nodes(2);
  const NodeId harmed = nodes.follower();
  const std::string whole = *nodes.disk(harmed).content(quorum_state);
  const std::string older = R"({"leaderId":-1,"leaderEpoch":0,"votedId":-1,"data_version":0})";
  for (const std::string& text : {std::string(), whole.substr(0, 30), older}) {
    for (const std::string& path : {quorum_state, voter_checkpoint}) {
      nodes.kill(harmed);
      nodes.disk(harmed).put(path, text);
      nodes.start(harmed);
      nodes.run(1);
      CHECK(nodes.copies(harmed));
      CHECK(nodes.disk(harmed).content(quorum_state) == whole);
    }
  }
  CHECK(nodes.files(harmed, lab::data, "-stray").empty());
}

TEST_CASE("a damaged voter without a checkpoint gives no vote until it has caught up") {
  Nodes nodes(3);
  const NodeId leader = nodes.leader();
  const NodeId harmed = nodes.follower();
  nodes.kill(harmed);
  nodes.kill(leader);
  nodes.disk(harmed).erase(voter_checkpoint);
  nodes.disk(harmed).put(quorum_state, "{");
  nodes.start(harmed);
  nodes.run(15);
  CHECK(nodes.leader() == no_node);
  nodes.start(leader);
  nodes.run(10);
  REQUIRE(nodes.leader() != no_node);
  nodes.kill(nodes.leader());
  nodes.run(8);
  CHECK(nodes.advances(harmed));
}

TEST_CASE("a leader whose segment and snapshots are damaged gives the others a new snapshot") {
  Nodes nodes(4);
  const NodeId leader = nodes.leader();
  const NodeId behind = nodes.follower();
  nodes.kill(behind);
  nodes.kill(broker);
  nodes.run(3);
  // After a restart, the leader reads its log from the file.
  const std::size_t position = last_batch_of(nodes.disk(leader));
  const NodeId other = 6 - leader - behind;
  nodes.run(1);
  for (const NodeId id : {leader, other}) nodes.kill(id);
  for (const NodeId id : {leader, other}) nodes.start(id);
  nodes.run(8);
  const NodeId serving = nodes.leader();
  REQUIRE(serving != no_node);
  REQUIRE(nodes.disk(serving).flip_bit(segment, position + 65, 1));
  nodes.start(behind);
  nodes.run(4);
  CHECK(nodes.copies(behind));
  CHECK(nodes.said(serving, "wrong checksum"));

  const auto snapshots = nodes.files(serving, folder, ".checkpoint");
  REQUIRE(snapshots.size() == 1);
  REQUIRE(nodes.disk(serving).flip_bit(snapshots[0], 150, 1));
  nodes.start(broker);
  nodes.run(12);
  CHECK(nodes.copies(broker));
  CHECK(nodes.leader() == serving);

  // The log of this voter begins at the snapshot, so it cannot do without it.
  nodes.kill(behind);
  for (const std::string& path : nodes.files(behind, folder, ".checkpoint")) nodes.disk(behind).put(path, "");
  nodes.start(behind);
  nodes.run(4);
  CHECK(nodes.copies(behind));
  CHECK(nodes.files(behind, lab::data, "-stray").size() == 1);
}

}  // namespace highwater::engine
