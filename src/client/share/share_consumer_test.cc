#include "client/share/share_consumer.h"

#include <fmt/format.h>

#include "client/cluster/test_broker.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"
#include "common/protocol/messages/share_acknowledge_request.h"
#include "common/protocol/messages/share_acknowledge_response.h"
#include "common/protocol/messages/share_fetch_request.h"
#include "common/protocol/messages/share_fetch_response.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/share_group_heartbeat_response.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/control_records.h"

namespace highwater::client {
namespace {

using Texts = std::vector<std::string>;

// One partition. The next fetch returns `log` with `acquired`; acknowledgements are noted as "first-last:type".
struct ShareScene final : ShareSink {
  explicit ShareScene(ShareOptions options = {}, const Texts& topics = {"jobs"}) {
    broker.on<messages::FindCoordinatorRequest>([](const auto&) {
      messages::FindCoordinatorResponse response;
      response.coordinators.push_back({.node_id = 1, .host = "broker", .port = 9092});
      return response;
    });
    broker.on<messages::ShareGroupHeartbeatRequest>([this](const auto& request) { return heartbeat(request); });
    broker.on<messages::ShareFetchRequest>([this](const auto& request) { return fetch(request); });
    broker.on<messages::ShareAcknowledgeRequest>([this](const auto& request) {
      note(request);
      messages::ShareAcknowledgeResponse response;
      response.responses.push_back({topic_id, {{.error_code = api::wire_code(acknowledge_error)}}});
      return response;
    });
    options.group = "workers";
    consumer.emplace(broker.cluster(), options);
    if (!topics.empty()) subscribe(topics);
  }

  void subscribe(const Texts& topics) {
    run([&] { consumer->subscribe({topics.begin(), topics.end()}); });
  }

  messages::ShareGroupHeartbeatResponse heartbeat(const messages::ShareGroupHeartbeatRequest& request) {
    member_epochs.push_back(request.member_epoch);
    messages::ShareGroupHeartbeatResponse response{.member_epoch = 1, .heartbeat_interval_ms = 1'000};
    response.error_code = api::wire_code(std::exchange(heartbeat_error, api::ErrorCode::none));
    response.assignment.emplace().topic_partitions.push_back({topic_id, {0}});
    return response;
  }

  messages::ShareFetchResponse fetch(const messages::ShareFetchRequest& request) {
    note(request);
    messages::ShareFetchResponse response{.acquisition_lock_timeout_ms = 30'000};
    response.responses.push_back({topic_id, {{}}});
    auto& data = response.responses[0].partitions[0];
    for (const AcquiredRange& range : std::exchange(acquired, {}))
      data.acquired_records.push_back({range.first, range.last, range.delivery_count});
    data.records = wire::Records::borrow(log);
    return response;
  }

  void note(const auto& request) {
    session_epochs.push_back(request.share_session_epoch);
    for (const auto& topic : request.topics)
      for (const auto& batch : topic.partitions[0].acknowledgement_batches)
        acknowledged.push_back(
            fmt::format("{}-{}:{}", batch.first_offset, batch.last_offset, batch.acknowledge_types[0]));
  }

  void append(Offset base, int count) {
    records::BatchOptions options;
    options.base_offset = base;
    records::BatchBuilder builder(options);
    for (int i = 0; i < count; ++i) builder.append({1, {}, records::Nullable::of(as_bytes("value")), {}});
    std::ranges::copy(builder.finish(), std::back_inserter(log));
  }

  bool accept(const FetchedBatches&, const FetchedRecord& record, const ShareDelivery& delivery) override {
    seen.push_back(fmt::format("{}#{}", record.record.offset, delivery.count));
    return true;
  }

  static io::Task<bool> as_task(std::function<void()> work) {
    work();
    co_return true;
  }
  void run(std::function<void()> work) { broker.wait(as_task(std::move(work))); }
  ConsumerResult<Texts> poll() {
    const auto count = broker.wait(consumer->poll(*this, broker.cluster().reactor().now() + Duration::from_ms(500)));
    if (!count) return std::unexpected(count.error());
    return std::exchange(seen, {});
  }
  ClientResult<void> commit() { return broker.wait(consumer->commit()).at(jobs); }

  const GroupPartition jobs{"jobs", 0};
  const Uuid topic_id = Uuid::from_halves(1, 2);
  std::vector<std::uint8_t> log;
  std::vector<AcquiredRange> acquired;
  api::ErrorCode acknowledge_error = api::ErrorCode::none;
  api::ErrorCode heartbeat_error = api::ErrorCode::none;
  Texts acknowledged, seen;
  std::vector<std::int32_t> session_epochs, member_epochs;
  ScriptedCluster broker{{}};
  std::optional<ShareConsumer> consumer;
};

const ShareOptions explicitly{.acknowledgement = AcknowledgementMode::explicit_calls};

TEST_CASE("only acquired records are delivered, and the next poll accepts them and reports the gaps") {
  ShareScene scene({.poll_records_max = 2});
  scene.append(0, 4);
  records::BatchOptions marker;
  marker.base_offset = 4;
  marker.producer_id = 7;
  marker.producer_epoch = 0;
  marker.transactional = true;
  std::ranges::copy(records::end_txn_batch(marker, records::ControlType::commit, 0, 1), std::back_inserter(scene.log));
  scene.append(7, 1);
  scene.acquired = {{1, 1, 2}, {3, 8, 1}};
  CHECK(scene.poll().value() == Texts{"1#2", "3#1"});
  CHECK(scene.poll().value() == Texts{"7#1"});
  CHECK(scene.poll().value().empty());
  CHECK(scene.acknowledged == Texts{"1-1:1", "3-3:1", "4-6:0", "7-7:1", "8-8:0"});
  CHECK(scene.consumer->lock_timeout() == Duration::from_seconds(30));
}

TEST_CASE("in explicit mode a poll needs every record acknowledged, and a renewed record returns") {
  ShareScene scene(explicitly);
  scene.append(0, 3);
  scene.acquired = {{0, 2, 1}};
  CHECK(scene.poll().value().size() == 3);
  CHECK(scene.consumer->acknowledge(scene.jobs, 2, AcknowledgeType::reject));
  CHECK_FALSE(scene.consumer->acknowledge(scene.jobs, 3, AcknowledgeType::accept));
  CHECK(scene.poll().error().kind == ConsumerError::Kind::usage);
  CHECK(scene.commit());
  CHECK_FALSE(scene.consumer->acknowledge(scene.jobs, 2, AcknowledgeType::accept));
  CHECK(scene.consumer->acknowledge(scene.jobs, 1, AcknowledgeType::renew));
  CHECK(scene.consumer->acknowledge(scene.jobs, 0, AcknowledgeType::release));
  CHECK(scene.poll().value() == Texts{"1#1"});
  CHECK(scene.acknowledged == Texts{"2-2:3", "0-0:2", "1-1:4"});
}

TEST_CASE("with limited acquisition the brokers are asked in turns, and none while a record waits") {
  ShareScene scene(explicitly, {});
  std::vector<std::string> asked;
  scene.broker.leaders = {1, 2};
  scene.broker.on<messages::MetadataRequest>([&scene](const auto& request) {
    messages::MetadataResponse response = scene.broker.metadata(request);
    response.brokers.push_back({.node_id = 2, .host = "bootstrap", .port = 9092});
    return response;
  });
  scene.broker.on<messages::ShareGroupHeartbeatRequest>([&scene](const auto& request) {
    messages::ShareGroupHeartbeatResponse response = scene.heartbeat(request);
    response.assignment->topic_partitions[0].partitions = {0, 1};
    return response;
  });
  scene.broker.on<messages::ShareFetchRequest>([&](const auto& request) {
    CHECK(request.max_records == 1);
    asked.push_back(scene.broker.last_host);
    if (asked.size() == 4 || asked.size() == 5) scene.acquired = {{0, 0, 1}};
    messages::ShareFetchResponse response = scene.fetch(request);
    response.responses[0].partitions[0].partition_index = asked.back() == "broker" ? 0 : 1;
    return response;
  });
  scene.subscribe({"jobs"});
  scene.append(0, 1);
  scene.consumer->limit_acquisition(1);
  REQUIRE(scene.poll().value() == Texts{"0#1"});
  scene.broker.run_for(Duration::from_seconds(1));
  CHECK(asked == Texts{"broker", "bootstrap", "broker", "bootstrap"});
  CHECK(scene.consumer->acknowledge({"jobs", 1}, 0, AcknowledgeType::accept));
  scene.consumer->limit_acquisition(1);
  REQUIRE(scene.poll().value() == Texts{"0#1"});
  scene.broker.run_for(Duration::from_seconds(1));
  CHECK(asked == Texts{"broker", "bootstrap", "broker", "bootstrap", "broker"});
  CHECK(scene.acknowledged == Texts{"0-0:1"});
}

TEST_CASE("a refused acknowledgement reaches the commit and the listener") {
  ShareScene scene;
  std::vector<AcknowledgementResult> results;
  scene.consumer->on_acknowledged([&results](const AcknowledgementResult& result) { results.push_back(result); });
  scene.append(0, 1);
  scene.acquired = {{0, 0, 1}};
  CHECK(scene.poll().value().size() == 1);
  scene.acknowledge_error = api::ErrorCode::invalid_record_state;
  CHECK(scene.commit().error().is(api::ErrorCode::invalid_record_state));
  REQUIRE(results.size() == 1);
  CHECK_FALSE(results[0].result);
}

TEST_CASE("the records of a lost session are dropped, and a new session begins") {
  ShareScene scene({.poll_records_max = 1});
  scene.append(0, 3);
  scene.acquired = {{0, 2, 1}};
  CHECK(scene.poll().value() == Texts{"0#1"});
  scene.broker.drop_response = true;
  CHECK_FALSE(scene.commit());
  scene.acquired = {{2, 2, 2}};
  CHECK(scene.poll().value() == Texts{"2#2"});
  CHECK(scene.session_epochs == std::vector{0, 1, 0});
}

TEST_CASE("a corrupt batch is released and reported after the records before it, and those after it follow") {
  ShareScene scene;
  scene.append(0, 1);
  scene.append(1, 2);
  scene.log.back() ^= 1;
  scene.append(3, 1);
  scene.acquired = {{0, 3, 1}};
  CHECK(scene.poll().value() == Texts{"0#1"});
  CHECK(scene.poll().error().kind == ConsumerError::Kind::corrupt);
  CHECK(scene.poll().value() == Texts{"3#1"});
  CHECK(scene.commit());
  CHECK(scene.acknowledged == Texts{"0-0:1", "1-2:2", "3-3:1"});
}

TEST_CASE("overlapping ranges from a broker are an error") {
  ShareScene scene;
  scene.append(0, 3);
  scene.acquired = {{0, 1, 1}, {1, 2, 1}};
  CHECK(scene.poll().error().cause.link == link::LinkError::malformed);
}

TEST_CASE("close accepts nothing implicitly, ends the session and leaves the group") {
  ShareScene scene;
  scene.append(0, 1);
  scene.acquired = {{0, 0, 1}};
  CHECK(scene.poll().value().size() == 1);
  CHECK(scene.broker.wait(scene.consumer->close()));
  CHECK(scene.acknowledged.empty());
  CHECK(scene.session_epochs.back() == -1);
  CHECK(scene.member_epochs.back() == -1);
  CHECK(scene.poll().error().kind == ConsumerError::Kind::usage);
}

TEST_CASE("a member rejoins when it is fenced, and leaves while it is not polled") {
  ShareScene scene({.poll_interval_max = Duration::from_seconds(5)});
  CHECK(scene.poll());
  scene.heartbeat_error = api::ErrorCode::fenced_member_epoch;
  scene.broker.run_for(Duration::from_seconds(10));
  CHECK(std::ranges::count(scene.member_epochs, 0) == 2);
  CHECK(scene.member_epochs.back() == -1);
  CHECK(scene.poll());
  CHECK(scene.member_epochs.back() == 0);
}

TEST_CASE("a share consumer needs a group, and refuses the settings of consumer groups") {
  const auto wrong_key = [](const Properties& settings) {
    SettingReader reader(settings);
    read_share_consumer(reader);
    return reader.wrong() ? reader.wrong()->key : "";
  };
  CHECK(wrong_key({}) == "group.id");
  CHECK(wrong_key({{"group.id", "g"}, {"auto.offset.reset", "earliest"}}) == "auto.offset.reset");
  CHECK(wrong_key({{"group.id", "g"}, {"share.acquire.mode", "all"}}) == "share.acquire.mode");
  CHECK(wrong_key({{"group.id", "g"}, {"share.acknowledgement.mode", "EXPLICIT"}}) == "");
}

}  // namespace
}  // namespace highwater::client
