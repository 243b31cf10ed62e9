// The consumer against a scripted broker that offers the API versions of Kafka 2.8 and no topic ids.
#include "client/consumer/consumer.h"

#include "client/cluster/test_broker.h"
#include "client/consumer/consumer_settings.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/heartbeat_response.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/join_group_response.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/leave_group_response.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_commit_response.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/sync_group_response.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_patch.h"

namespace highwater::client {
namespace {

using api::ErrorCode;
using Values = std::string;  // one letter for each record
using EventKind = ConsumerEvent::Kind;

// One partition with one record in each batch, and a group with one member.
struct OnePartition final : RecordSink {
  explicit OnePartition(Properties settings) : broker(settings) {
    settings.try_emplace("group.id", "g");
    settings.try_emplace("auto.offset.reset", "earliest");
    SettingReader reader(settings);
    ConsumerOptions options;
    read_consumer(reader, options);
    REQUIRE_FALSE(reader.wrong().has_value());
    serve_log();
    serve_group();
    append("abcdefghij");
    consumer.emplace(broker.cluster(), options);
    consumer->subscribe({.topics = {partition.topic}});
  }

  void append(std::string_view values) {
    for (const char& value : values) {
      auto batch =
          records::single_record_batch({}, {.value = records::Nullable::of(as_bytes(std::string_view(&value, 1)))});
      records::set_base_offset(batch, std::ssize(log));
      records::set_leader_epoch(batch, leader.epoch);
      log.push_back(std::move(batch));
    }
  }

  void serve_log() {
    broker.on<messages::MetadataRequest>(
        [this](const messages::MetadataRequest& request) {
          ++metadata_requests;
          messages::MetadataResponse response = broker.metadata(request);
          response.brokers.push_back({.node_id = 2, .host = "broker", .port = 9093});  // dead
          if (replica != no_node) response.brokers.push_back({.node_id = replica, .host = "bootstrap", .port = 9092});
          for (auto& topic : response.topics)
            topic = {.name = topic.name, .partitions = {{.leader_id = leader.node, .leader_epoch = leader.epoch}}};
          return response;
        },
        11);
    broker.on<messages::ListOffsetsRequest>(
        [this](const messages::ListOffsetsRequest& request) {
          const std::int64_t time = request.topics.at(0).partitions.at(0).timestamp;
          const Offset offset = time == earliest_timestamp ? 0 : time == latest_timestamp ? std::ssize(log) : no_offset;
          return messages::ListOffsetsResponse{.topics = {{.name = "t", .partitions = {{.offset = offset}}}}};
        },
        6);
    broker.on<messages::OffsetForLeaderEpochRequest>([this](const messages::OffsetForLeaderEpochRequest& request) {
      const Epoch epoch = request.topics.at(0).partitions.at(0).leader_epoch;
      const Offset end = std::ranges::count_if(
          log, [epoch](ByteView batch) { return records::BatchView(batch).leader_epoch() <= epoch; });
      return messages::OffsetForLeaderEpochResponse{
          .topics = {{.topic = "t", .partitions = {{.leader_epoch = epoch, .end_offset = end}}}}};
    });
    broker.on<messages::FetchRequest>([this](const messages::FetchRequest& request) {
      broker.mute = Duration::from_ms(200);
      if (request.topics.empty()) return messages::FetchResponse{};
      CHECK(request.topics[0].topic.str() == "t");
      const auto& wanted = request.topics[0].partitions.at(0);
      messages::FetchResponse::PartitionData data;
      if (replica != no_node && broker.last_host == "broker") {
        data.preferred_read_replica = replica;
        return messages::FetchResponse{.responses = {{.topic = "t", .partitions = {data}}}};
      }
      std::vector<std::uint8_t> bytes;
      for (auto at = static_cast<std::size_t>(wanted.fetch_offset); at < log.size(); ++at)
        bytes.insert(bytes.end(), log[at].begin(), log[at].end());
      if (!bytes.empty()) data.records = wire::Records(Slice::copy_of(bytes));
      if (wanted.fetch_offset > std::ssize(log)) data.error_code = api::wire_code(ErrorCode::offset_out_of_range);
      if (wanted.current_leader_epoch < leader.epoch) data.error_code = api::wire_code(ErrorCode::fenced_leader_epoch);
      return messages::FetchResponse{.responses = {{.topic = "t", .partitions = {data}}}};
    });
  }

  void serve_group() {
    broker.on<messages::FindCoordinatorRequest>(
        [](const auto&) { return messages::FindCoordinatorResponse{.node_id = 1, .host = "broker", .port = 9092}; }, 3);
    broker.on<messages::JoinGroupRequest>(
        [this](const messages::JoinGroupRequest& request) {
          heartbeat_error = ErrorCode::none;
          const auto& offer = request.protocols.at(0);
          return messages::JoinGroupResponse{.generation_id = ++joins,
                                             .protocol_name = offer.name,
                                             .leader = "m",
                                             .member_id = "m",
                                             .members = {{.member_id = "m", .metadata = offer.metadata}}};
        },
        7);
    broker.on<messages::SyncGroupRequest>([](const messages::SyncGroupRequest& request) {
      return messages::SyncGroupResponse{.assignment = request.assignments.at(0).assignment};
    });
    broker.on<messages::HeartbeatRequest>(
        [this](const auto&) { return messages::HeartbeatResponse{.error_code = api::wire_code(heartbeat_error)}; });
    broker.on<messages::OffsetFetchRequest>(
        [this](const messages::OffsetFetchRequest& request) {
          CHECK(request.require_stable);
          broker.drop_response = offset_error == ErrorCode::network_exception;
          const Offset offset = offset_error == ErrorCode::none ? committed.offset : no_offset;
          return messages::OffsetFetchResponse{
              .topics = {{.name = "t",
                          .partitions = {{.committed_offset = offset,
                                          .committed_leader_epoch = committed.epoch,
                                          .error_code = api::wire_code(offset_error)}}}}};
        },
        7);
    broker.on<messages::OffsetCommitRequest>(
        [this](const messages::OffsetCommitRequest& request) {
          ++commit_requests;
          const auto& sent = request.topics.at(0).partitions.at(0);
          const ErrorCode code = std::exchange(next_commit_error, ErrorCode::none);
          if (code == ErrorCode::none) committed = {sent.committed_offset, sent.committed_leader_epoch};
          return messages::OffsetCommitResponse{
              .topics = {{.name = "t", .partitions = {{.error_code = api::wire_code(code)}}}}};
        },
        8);
  }

  bool accept(const FetchedBatches& /*source*/, const FetchedRecord& fetched) override {
    received += as_text(fetched.record.value.bytes);
    return true;
  }
  ConsumerEvent poll() {
    return broker.wait(consumer->poll(*this, broker.cluster().reactor().now() + Duration::from_seconds(1)));
  }
  // Polls for ten seconds, or until an error.
  Values read() {
    error.reset();
    for (const Instant end = broker.now() + Duration::from_seconds(10); broker.now() < end && !error;)
      if (const ConsumerEvent event = poll(); event.kind == EventKind::error) error = event.error;
    return std::exchange(received, {});
  }
  void elect_uncleanly(std::size_t kept, std::string_view appended) {
    log.resize(kept);
    ++leader.epoch;
    append(appended);
  }

  const GroupPartition partition{"t", 0};
  PartitionLeader leader{1, 3};
  NodeId replica = no_node;  // the preferred read replica
  std::vector<std::vector<std::uint8_t>> log;
  FetchPosition committed;
  ErrorCode offset_error = ErrorCode::none, heartbeat_error = ErrorCode::none, next_commit_error = ErrorCode::none;
  int joins = 0, metadata_requests = 0, commit_requests = 0;
  Values received;
  std::optional<ConsumerError> error;
  ScriptedCluster broker;
  std::optional<Consumer> consumer;
};

TEST_CASE("no failure to fetch the committed offset resets the position") {
  for (const ErrorCode code :
       {ErrorCode::unstable_offset_commit, ErrorCode::network_exception, ErrorCode::topic_authorization_failed}) {
    OnePartition test(Properties{{"default.api.timeout.ms", "500"}});
    test.committed = {.offset = 5};
    test.offset_error = code;
    CHECK(test.read() == "");
    CHECK(test.error.has_value() == (code == ErrorCode::topic_authorization_failed));
    CHECK(test.consumer->transient_error().has_value());
    CHECK_FALSE(test.broker.wait(test.consumer->committed({test.partition})).has_value());
    test.offset_error = ErrorCode::none;
    test.broker.run_for(Duration::from_seconds(2));
    CHECK(test.read() == "fghij");
  }
}

TEST_CASE("after an unclean election reading continues where the logs diverge") {
  for (const std::string appended : {"X", "UVWXYZ"}) {  // the new log ends before or after the position
    OnePartition test({});
    CHECK(test.read() == "abcdefghij");
    CHECK(test.committed == FetchPosition{10, 3});
    test.elect_uncleanly(6, appended);
    CHECK(test.read() == appended);
    CHECK(test.committed == FetchPosition{6 + std::ssize(appended), 4});
  }
}

TEST_CASE("a committed offset is validated, and without a reset policy truncation is an error") {
  OnePartition test(Properties{{"auto.offset.reset", "none"}});
  test.committed = {10, 3};
  test.elect_uncleanly(6, "UVWXYZ");
  CHECK(test.read() == "");
  CHECK(test.error.value().text.contains("diverges at offset 6"));
  CHECK(test.consumer->seek(test.partition, 6).has_value());
  CHECK(test.read() == "UVWXYZ");
}

TEST_CASE("a leader that dies before the offset reset is replaced") {
  OnePartition test({});
  test.leader.node = 2;
  CHECK(test.read() == "");
  test.leader = {1, 4};
  CHECK(test.read() == "abcdefghij");
}

TEST_CASE("the metadata of assigned partitions is refreshed by age") {
  OnePartition test({{"metadata.max.age.ms", "2000"}, {"group.id", ""}});
  CHECK(test.broker.wait(test.consumer->unsubscribe()).has_value());
  test.consumer->assign({test.partition});
  test.read();
  test.metadata_requests = 0;
  test.read();
  CHECK((test.metadata_requests >= 4 && test.metadata_requests <= 6));
}

TEST_CASE("a corrupt batch is reported after the records before it, until a seek skips it") {
  // The value, the length (too long, negative), the magic byte, and the length of the record.
  for (const std::size_t byte : {67U, 9U, 8U, 16U, 61U}) {
    OnePartition test(Properties{{"check.crcs", byte == 61 ? "false" : "true"}});
    test.log[4].at(byte) ^= byte == 61 ? 0x40 : 0x80;
    for (const Values expected : {"abcd", ""}) {
      CHECK(test.read() == expected);
      CHECK(test.error.value().text.contains("t-0 at offset 4 is corrupt"));
    }
    CHECK(test.consumer->seek(test.partition, 5).has_value());
    CHECK(test.read() == "fghij");
  }
}

TEST_CASE("check.crcs=false delivers a batch with a wrong checksum") {
  OnePartition test(Properties{{"check.crcs", "false"}});
  test.log[4].at(67) = 'E';
  CHECK(test.read() == "abcdEfghij");
}

TEST_CASE("a fenced static member reports it on every poll and never rejoins") {
  OnePartition test(Properties{{"group.instance.id", "i"}});
  test.read();
  test.heartbeat_error = ErrorCode::fenced_instance_id;
  for (int round = 0; round < 3; ++round) {
    test.read();
    CHECK(test.error.value().cause.is(ErrorCode::fenced_instance_id));
    test.broker.run_for(Duration::from_seconds(10));
  }
  CHECK(test.joins == 1);
  CHECK(test.consumer->buffer().assignment().empty());
}

TEST_CASE("an expelled member keeps its identity, so that its commits are fenced") {
  for (const bool is_stuck : {false, true}) {
    OnePartition test(Properties{{"max.poll.interval.ms", is_stuck ? "2000" : "60000"}});
    test.read();
    if (!is_stuck) test.heartbeat_error = ErrorCode::unknown_member_id;
    test.broker.run_for(Duration::from_seconds(10));
    CHECK(test.consumer->identity().member_id == "m");
    CHECK(test.consumer->identity().generation == 1);
    CHECK(test.poll().kind == EventKind::lost);
    CHECK(test.poll().kind == EventKind::assigned);
  }
}

TEST_CASE("only processed records are committed, and a rebalance neither repeats nor skips any") {
  OnePartition test(Properties{{"max.poll.records", "3"}});
  while (test.received.size() < 6) test.poll();
  test.heartbeat_error = ErrorCode::rebalance_in_progress;
  test.broker.run_for(Duration::from_seconds(10));
  CHECK(test.committed.offset == 3);
  CHECK(test.poll().kind == EventKind::revoked);
  CHECK(test.committed.offset == 6);
  CHECK(test.read() == "abcdefghij");
}

TEST_CASE("queued commits are merged, and a retry does not overwrite a later one") {
  OnePartition test(Properties{{"enable.auto.commit", "false"}});
  test.read();
  test.next_commit_error = ErrorCode::not_coordinator;
  for (Offset offset = 1; offset <= 9; ++offset) (void)test.consumer->commit({{test.partition, {.offset = offset}}});
  CHECK(test.broker.wait(test.consumer->auto_commit()).has_value());
  CHECK(test.committed.offset == 9);
  CHECK(test.commit_requests == 2);
}

TEST_CASE("an automatic commit does not undo the application's commit") {
  for (const Offset offset : {5, 6}) {  // within the last poll's records, and after them
    OnePartition test({{"max.poll.records", "3"}, {"retry.backoff.ms", "6000"}});
    while (test.received.size() < 6) test.poll();
    test.next_commit_error = ErrorCode::coordinator_load_in_progress;  // still pending at the next interval
    (void)test.consumer->commit({{test.partition, {.offset = offset}}});
    test.broker.run_for(Duration::from_seconds(20));
    CHECK(test.committed.offset == offset);
  }
}

TEST_CASE("with assigned partitions unchanged offsets are committed again, so that they do not expire") {
  OnePartition test({});
  CHECK(test.broker.wait(test.consumer->unsubscribe()).has_value());
  test.committed = {10, 3};
  test.consumer->assign({test.partition});
  CHECK(test.read() == "");
  CHECK(test.commit_requests > 0);
  test.committed = {};
  CHECK(test.broker.wait(test.consumer->close()).has_value());
  CHECK(test.committed == FetchPosition{10, 3});
}

TEST_CASE("a preferred read replica that the cached metadata lacks is looked up") {
  OnePartition test({});
  test.read();
  test.replica = 3;
  test.append("k");
  CHECK(test.read() == "k");
}

TEST_CASE("a follower's errors are retried with backoff and keep the position") {
  OnePartition test({});
  test.read();
  test.replica = 3;
  int failures = 0;
  test.broker.on<messages::FetchRequest>([&](const auto&) {
    messages::FetchResponse::PartitionData data{.preferred_read_replica = 3};
    if (test.broker.last_host != "broker") {
      ++failures;
      data = {.error_code = api::wire_code(ErrorCode::offset_out_of_range)};
    }
    return messages::FetchResponse{.responses = {{.topic = "t", .partitions = {data}}}};
  });
  test.read();
  CHECK((failures > 1 && failures <= 120));
  CHECK_FALSE(test.error.has_value());
  CHECK(test.committed.offset == 10);
}

TEST_CASE("a position whose epoch the leader does not know follows the reset policy") {
  for (const bool resets : {false, true}) {
    OnePartition test(Properties{{"auto.offset.reset", resets ? "earliest" : "none"}});
    test.committed = {5, 2};
    test.broker.on<messages::OffsetForLeaderEpochRequest>([](const auto&) {
      return messages::OffsetForLeaderEpochResponse{
          .topics = {{.topic = "t", .partitions = {{.end_offset = no_offset}}}}};
    });
    CHECK(test.read() == Values(resets ? "abcdefghij" : ""));
    CHECK(test.error.has_value() != resets);
  }
}

TEST_CASE("without a fetch session the partitions take turns at the front of the request") {
  ScriptedCluster broker({});
  std::vector<int> served;
  broker.on<messages::FetchRequest>(
      [&](const messages::FetchRequest& request) {
        const auto& first = request.topics.at(0).partitions.at(0);
        served.push_back(first.partition);
        auto batch = records::single_record_batch({}, {});
        records::set_base_offset(batch, first.fetch_offset);
        messages::FetchResponse::PartitionData data{.partition_index = first.partition};
        data.records = wire::Records(Slice::copy_of(batch));
        return messages::FetchResponse{.responses = {{.topic = "t", .partitions = {data}}}};
      },
      12);
  Fetcher fetcher(broker.cluster(), {});
  for (int index = 0; index < 3; ++index) fetcher.assign("t", index, 0);
  for (int round = 0; round < 6; ++round) broker.wait(fetcher.poll());
  CHECK(served == std::vector{0, 1, 2, 0, 1, 2});
}

TEST_CASE("an evicted fetch session is replaced without a problem") {
  for (const ErrorCode code : {ErrorCode::fetch_session_id_not_found, ErrorCode::invalid_fetch_session_epoch}) {
    ScriptedCluster broker({});
    std::vector<int> epochs;
    broker.on<messages::FetchRequest>(
        [&](const messages::FetchRequest& request) {
          if (epochs.emplace_back(request.session_epoch) == 0) return messages::FetchResponse{.session_id = 7};
          return messages::FetchResponse{.error_code = api::wire_code(code)};
        },
        12);
    Fetcher fetcher(broker.cluster(), {});
    fetcher.assign("t", 0, 0);
    for (int round = 0; round < 3; ++round) CHECK(broker.wait(fetcher.poll()).problems.empty());
    CHECK(epochs == std::vector{0, 1, 0});
  }
}

TEST_CASE("leaving succeeds if the coordinator has already removed the member") {
  for (const ErrorCode code : {ErrorCode::unknown_member_id, ErrorCode::fenced_instance_id}) {
    OnePartition test({});
    test.broker.on<messages::LeaveGroupRequest>([code](const auto&) {
      return messages::LeaveGroupResponse{.members = {{.member_id = "m", .error_code = api::wire_code(code)}}};
    });
    test.read();
    CHECK(test.broker.wait(test.consumer->close()).has_value() == (code == ErrorCode::unknown_member_id));
  }
}

TEST_CASE("by_duration starts at the end if no record is that recent") {
  OnePartition test(Properties{{"auto.offset.reset", "by_duration:PT1H"}});
  CHECK(test.read() == "");
  test.append("k");
  CHECK(test.read() == "k");
}

TEST_CASE("a malformed duration is refused") {
  for (const char* value : {"by_duration", "by_duration:", "by_duration:PT", "by_duration:-PT1H", "by_duration:1h",
                            "by_duration:P99999999999999999999D"}) {
    SettingReader reader(Properties{{"auto.offset.reset", value}});
    ConsumerOptions options;
    read_consumer(reader, options);
    CHECK(reader.wrong().has_value());
  }
}

TEST_CASE("assignors are offered in the configured order, and settings without effect are named") {
  SettingReader reader(
      {{"group.id", "g"},
       {"group.remote.assignor", "range"},
       {"partition.assignment.strategy", "org.apache.kafka.clients.consumer.StickyAssignor, my.Own, roundrobin"}});
  ConsumerOptions options;
  const std::vector<std::string> warnings = read_consumer(reader, options);
  CHECK(warnings.at(0).contains("my.Own"));
  CHECK(warnings.at(1).contains("group.remote.assignor"));
  CHECK(options.group.value().assignors.at(0)->name() == "sticky");
  CHECK(options.group.value().assignors.at(1)->name() == "roundrobin");
}

}  // namespace
}  // namespace highwater::client
