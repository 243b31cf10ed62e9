// The consumer against a scripted broker whose topic is deleted, recreated, extended and trimmed, in virtual time.
#include "client/cluster/test_broker.h"
#include "client/consumer/consumer.h"
#include "client/consumer/consumer_settings.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/consumer_group_heartbeat_response.h"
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
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/sync_group_response.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_patch.h"

namespace highwater::client {
namespace {

using Change = TopicEvent::Kind;
using Changes = std::vector<Change>;

constexpr std::int16_t code_number(api::ErrorCode code) { return static_cast<std::int16_t>(code); }

// One broker with the topic "t" and a group of one member. A record's value is the id of its topic.
struct ChangingBroker {
  struct Log {
    Offset start = 0;
    Offset end = 0;
    Offset accounted = 0;  // the application has received or been told about everything before it
  };
  struct Shape {
    Uuid id;  // zero: there is no topic
    std::size_t partitions = 0;
  };

  ChangingBroker(std::uint64_t seed, std::int16_t offsets_version) : random(seed), server({}, seed) {
    serve<messages::MetadataRequest>(&ChangingBroker::metadata);
    serve<messages::ListOffsetsRequest>(&ChangingBroker::list);
    serve<messages::FetchRequest>(&ChangingBroker::fetch);
    serve<messages::OffsetCommitRequest>(&ChangingBroker::commit, offsets_version);
    serve<messages::OffsetFetchRequest>(&ChangingBroker::fetch_offsets, offsets_version);
    serve<messages::ConsumerGroupHeartbeatRequest>(&ChangingBroker::heartbeat);
    serve_classic_group();
  }

  template <class Request, class Handler>
  void serve(Handler handler, std::int16_t highest = Request::highest_version) {
    server.on<Request>(
        [this, handler](const Request& request) {
          ++requests;
          server.drop_response = random.chance_ppm(fault_ppm);
          return (this->*handler)(request);
        },
        highest);
  }

  Shape shape() const { return {id, id.is_zero() ? 0 : topics.at(id).size()}; }
  Log* find(std::int32_t index) {
    return std::cmp_less(index, shape().partitions) ? &topics.at(id)[static_cast<std::size_t>(index)] : nullptr;
  }
  void remember_shape() {
    stale = shape();
    stale_until = server.now() + Duration::from_ms(200);
  }
  void remove() {
    remember_shape();
    id = {};
    committed.clear();
  }
  void create(std::size_t partitions, Offset records) {
    if (!id.is_zero()) remove();
    id = Uuid::from_halves(random.next(), topics.size() + 2);
    topics[id].assign(partitions, {.end = records});
  }
  void add_partition() {
    remember_shape();
    topics.at(id).emplace_back();
  }

  messages::MetadataResponse metadata(const messages::MetadataRequest& /*request*/) {
    const Shape told = server.now() < stale_until && random.chance_ppm(stale_ppm) ? stale : shape();
    messages::MetadataResponse response;
    response.brokers.push_back({.node_id = 1, .host = "broker", .port = 9092});
    auto& topic = response.topics.emplace_back();
    topic.name = "t";
    topic.topic_id = told.id;
    if (told.id.is_zero()) topic.error_code = code_number(api::ErrorCode::unknown_topic_or_partition);
    for (std::int32_t index = 0; std::cmp_less(index, told.partitions); ++index)
      topic.partitions.push_back({.partition_index = index, .leader_id = 1, .leader_epoch = 0});
    return response;
  }

  std::int16_t check(const Uuid& named, std::int32_t index) {
    if (!named.is_zero() && named != id) return code_number(api::ErrorCode::unknown_topic_id);
    return code_number(find(index) == nullptr ? api::ErrorCode::unknown_topic_or_partition : refusal);
  }

  messages::ListOffsetsResponse list(const messages::ListOffsetsRequest& request) {
    messages::ListOffsetsResponse response{.topics = {{.name = "t"}}};
    for (const auto& wanted : request.topics.at(0).partitions) {
      auto& result = response.topics[0].partitions.emplace_back();
      result.partition_index = wanted.partition_index;
      result.error_code = check({}, wanted.partition_index);
      if (const Log* const log = find(wanted.partition_index))
        result.offset = wanted.timestamp == earliest_timestamp ? log->start : log->end;
    }
    return response;
  }

  wire::Records read(Offset from, Offset end) const {
    const std::string value = id.to_text();
    std::vector<std::uint8_t> bytes;
    for (Offset offset = from; offset < std::min(end, from + 8); ++offset) {
      auto batch = records::single_record_batch({}, {.value = records::Nullable::of(as_bytes(value))});
      records::set_base_offset(batch, offset);
      records::set_leader_epoch(batch, 0);
      bytes.insert(bytes.end(), batch.begin(), batch.end());
    }
    return wire::Records(Slice::copy_of(bytes));
  }

  // An empty response delays the next request of its connection, which stands in for the long poll.
  messages::FetchResponse fetch(const messages::FetchRequest& request) {
    messages::FetchResponse response;
    server.mute = Duration::from_ms(request.max_wait_ms);
    longest_wait_ms = std::max(longest_wait_ms, request.max_wait_ms);
    for (const auto& topic : request.topics) {
      auto& result = response.responses.emplace_back();
      result.topic_id = topic.topic_id;
      for (const auto& wanted : topic.partitions) {
        auto& data = result.partitions.emplace_back();
        data.partition_index = wanted.partition;
        data.error_code = check(topic.topic_id, wanted.partition);
        const Log* const log = find(wanted.partition);
        if (data.error_code == 0 && (wanted.fetch_offset < log->start || wanted.fetch_offset > log->end))
          data.error_code = code_number(api::ErrorCode::offset_out_of_range);
        if (data.error_code != 0 || wanted.fetch_offset < log->end) server.mute = {};
        if (data.error_code != 0) continue;
        data.high_watermark = log->end;
        data.records = read(wanted.fetch_offset, log->end);
      }
    }
    return response;
  }

  messages::OffsetCommitResponse commit(const messages::OffsetCommitRequest& request) {
    messages::OffsetCommitResponse response;
    for (const auto& topic : request.topics) {
      response.topics.push_back({.name = "t", .topic_id = topic.topic_id});
      for (const auto& sent : topic.partitions) {
        const std::int16_t code = check(topic.topic_id, sent.partition_index);
        response.topics.back().partitions.push_back({sent.partition_index, code});
        if (code != 0) continue;
        const Log& log = *find(sent.partition_index);
        CHECK_MESSAGE(sent.committed_offset <= std::max(log.accounted, log.start), "the commit skips records");
        committed[sent.partition_index] = sent.committed_offset;
      }
    }
    return response;
  }

  messages::OffsetFetchResponse fetch_offsets(const messages::OffsetFetchRequest& request) {
    const auto& wanted = request.groups.at(0).topics.value().at(0);
    messages::OffsetFetchResponse response;
    auto& topic = response.groups.emplace_back().topics.emplace_back();
    topic.name = "t";
    topic.topic_id = wanted.topic_id;
    for (const std::int32_t index : wanted.partition_indexes) {
      auto& result = topic.partitions.emplace_back();
      result.partition_index = index;
      result.committed_offset = committed.contains(index) ? committed.at(index) : no_offset;
      if (!wanted.topic_id.is_zero() && wanted.topic_id != id)
        result.error_code = code_number(api::ErrorCode::unknown_topic_id);
    }
    return response;
  }

  messages::ConsumerGroupHeartbeatResponse heartbeat(const messages::ConsumerGroupHeartbeatRequest& request) {
    if (request.topic_partitions)
      reported_id = request.topic_partitions->empty() ? Uuid() : request.topic_partitions->front().topic_id;
    messages::ConsumerGroupHeartbeatResponse response{.member_epoch = 1, .heartbeat_interval_ms = 3000};
    auto& assigned = response.assignment.emplace().topic_partitions;
    if (!id.is_zero()) assigned.push_back({.topic_id = id});
    for (std::int32_t index = 0; find(index) != nullptr; ++index) assigned.back().partitions.push_back(index);
    return response;
  }

  void serve_classic_group() {
    server.on<messages::FindCoordinatorRequest>(
        [](const auto&) { return messages::FindCoordinatorResponse{.node_id = 1, .host = "broker", .port = 9092}; }, 3);
    server.on<messages::JoinGroupRequest>([this](const messages::JoinGroupRequest& request) {
      is_rebalancing = false;
      const auto& offer = request.protocols.at(0);
      return messages::JoinGroupResponse{.generation_id = ++joins,
                                         .protocol_name = offer.name,
                                         .leader = "m",
                                         .member_id = "m",
                                         .members = {{.member_id = "m", .metadata = offer.metadata}}};
    });
    server.on<messages::SyncGroupRequest>([](const messages::SyncGroupRequest& request) {
      return messages::SyncGroupResponse{.assignment = request.assignments.at(0).assignment};
    });
    server.on<messages::HeartbeatRequest>([this](const auto&) {
      ++heartbeats;
      return messages::HeartbeatResponse{
          .error_code = code_number(is_rebalancing ? api::ErrorCode::rebalance_in_progress : api::ErrorCode::none)};
    });
    server.on<messages::LeaveGroupRequest>([this](const auto&) {
      ++leaves;
      return messages::LeaveGroupResponse{};
    });
  }

  Random random;
  std::map<Uuid, std::vector<Log>> topics;  // also the deleted ones
  Uuid id;
  std::map<std::int32_t, Offset> committed;
  Shape stale;
  Instant stale_until;
  std::uint32_t fault_ppm = 0, stale_ppm = 0;
  api::ErrorCode refusal = api::ErrorCode::none;
  bool is_rebalancing = false;
  // Observations.
  Uuid reported_id;
  std::int32_t requests = 0, joins = 0, heartbeats = 0, leaves = 0, longest_wait_ms = 0;
  ScriptedCluster server;
};

enum class Mode : std::uint8_t { assigned, classic, cooperative, consumer };
constexpr std::array all_modes{Mode::assigned, Mode::classic, Mode::cooperative, Mode::consumer};

struct Scenario {
  Mode mode = Mode::assigned;
  bool listens = true;
  Properties settings = {};
  std::int16_t offsets_version = 10;
  std::uint64_t seed = 1;
};

// An application that checks every record and event against the broker's logs.
struct CheckedReader final : RecordSink {
  explicit CheckedReader(Scenario given) : scenario(std::move(given)), broker(scenario.seed, scenario.offsets_version) {
    broker.create(2, 0);
    start();
  }

  void start() {
    Properties settings = scenario.settings;
    settings.insert({{"group.id", "g"}, {"auto.offset.reset", "earliest"}, {"max.poll.records", "3"}});
    if (scenario.mode == Mode::consumer) settings["group.protocol"] = "consumer";
    if (scenario.mode == Mode::cooperative) settings["partition.assignment.strategy"] = "cooperative-sticky";
    SettingReader reader(settings);
    ConsumerOptions options{.topic_check_interval = Duration::from_seconds(15)};
    read_consumer(reader, options);
    consumer.reset();
    broker.server.cluster().disconnect();
    last.clear();
    consumer.emplace(broker.server.cluster(), options);
    consumer->report_topic_events(scenario.listens ? Consumer::Reporting::on : Consumer::Reporting::off);
    if (scenario.mode == Mode::assigned) return consumer->assign({first, second});
    consumer->subscribe({.topics = {"t"}});
  }

  ChangingBroker::Log& log_of(const Uuid& id, std::int32_t index) {
    return broker.topics.at(id).at(static_cast<std::size_t>(index));
  }

  bool accept(const FetchedBatches& source, const FetchedRecord& fetched) override {
    const Uuid id = Uuid::from_text(as_text(fetched.record.value.bytes)).value();
    const Offset offset = fetched.record.offset;
    ChangingBroker::Log& log = log_of(id, source.partition);
    CHECK_MESSAGE(offset <= std::max(log.accounted, scenario.listens ? 0 : log.start), "records were skipped");
    log.accounted = std::max(log.accounted, offset + 1);
    if (scenario.listens && last.contains(source.partition))
      CHECK_MESSAGE(last.at(source.partition).topic_id == id, "the topic changed without an event");
    CHECK(polled_from.try_emplace(source.partition, id).first->second == id);
    last[source.partition] = {.offset = offset + 1, .topic_id = id};
    ++received;
    return true;
  }

  void hear(const TopicEvent& event) {
    INFO(describe(event));
    events.push_back(event);
    const std::int32_t index = event.partition.index;
    if (event.kind == Change::recreated) {
      CHECK((event.position.offset == no_offset || event.position.topic_id != broker.id));
      last[index] = {.offset = std::max<Offset>(event.next.offset, 0), .topic_id = event.next.topic_id};
    }
    if (!event.has_next() || decision != Consumer::Decision::proceed) return;
    ChangingBroker::Log& log = log_of(event.next.topic_id, index);
    // ListOffsets goes by name, so its result may stem from the next topic.
    const bool is_current = event.next.topic_id == broker.id;
    if (event.kind == Change::recreated) CHECK(event.next.offset <= log.accounted);
    if (event.kind == Change::records_removed && is_current) CHECK(event.position.offset < log.start);
    if (event.kind == Change::log_truncated && is_current) CHECK(event.position.offset > log.end);
    log.accounted = std::max(log.accounted, event.next.offset);
  }

  void poll(Duration limit) {
    polled_from.clear();
    const ConsumerEvent event = broker.server.wait(consumer->poll(*this, broker.server.now() + limit));
    for (const auto& [index, id] : polled_from) CHECK(consumer->buffer().delivered({"t", index}).topic_id == id);
    if (event.kind == ConsumerEvent::Kind::error) errors.push_back(event.error);
    if (event.kind != ConsumerEvent::Kind::topic) return;
    hear(event.topic);
    consumer->decide(decision);
  }
  // Returns the kinds of the events that concern partition `index`.
  Changes run(std::int64_t seconds, std::int32_t index = 0) {
    events.clear();
    received = 0;
    const Instant end = broker.server.now() + Duration::from_seconds(seconds);
    while (broker.server.now() < end) poll(end - broker.server.now());
    Changes kinds;
    for (const TopicEvent& event : events)
      if (event.partition.index == index) kinds.push_back(event.kind);
    return kinds;
  }
  void read_first_topic(Offset records) {
    run(5);
    broker.find(0)->end = broker.find(1)->end = records;
    run(30);
    REQUIRE(received == 2 * records);
  }

  const GroupPartition first{"t", 0}, second{"t", 1};
  Scenario scenario;
  Consumer::Decision decision = Consumer::Decision::proceed;
  std::map<std::int32_t, FetchPosition> last;  // of this instance of the consumer
  std::map<std::int32_t, Uuid> polled_from;
  std::vector<TopicEvent> events;
  std::vector<ConsumerError> errors;
  std::int64_t received = 0;
  ChangingBroker broker;
  std::optional<Consumer> consumer;
};

void change_topic(ChangingBroker& broker, bool has_ids) {
  Random& random = broker.random;
  const auto recreate = [&] { broker.create(static_cast<std::size_t>(random.between(1, 3)), random.between(0, 30)); };
  if (broker.id.is_zero()) return recreate();
  ChangingBroker::Log& log =
      *broker.find(static_cast<std::int32_t>(random.between(0, std::ssize(broker.topics.at(broker.id)) - 1)));
  const std::int64_t choice = random.between(0, 19);
  if (choice < 2) broker.remove();
  // Without topic ids in commits, no client can tell topics apart that are replaced within a round trip.
  if (choice < 2 && !has_ids) broker.server.run_for(Duration::from_ms(100));
  if (choice == 1) recreate();
  if (choice == 2) broker.add_partition();
  if (choice == 3) broker.committed.clear();
  if (choice == 4) broker.is_rebalancing = true;
  if (choice == 5 || choice == 6) log.end += 10;
  if (choice == 5 || choice == 6) log.start = random.between(log.start, log.end);
  if (choice > 6) log.end += random.between(1, 12);
}

void disturb_application(CheckedReader& test) {
  Random& random = test.broker.random;
  Consumer& consumer = *test.consumer;
  const std::int64_t choice = random.between(0, 19);
  if (choice == 0) (void)consumer.pause({test.first});
  if (choice == 1) (void)consumer.resume({test.first});
  if (choice == 2) (void)consumer.commit(consumer.buffer().positions());
  if (choice == 3) (void)test.broker.server.wait(consumer.close());
  if (choice != 3 && choice != 4) return;
  const auto stored = test.last;
  test.start();
  if (test.scenario.mode != Mode::assigned || random.chance_ppm(500'000)) return;
  test.last = stored;
  for (const auto& [index, position] : stored)
    CHECK(test.consumer->seek({"t", index}, position.offset, position.topic_id).has_value());
}

TEST_CASE("under faults every record is delivered or covered by an event, and belongs to the topic that is named") {
  std::set<Change> seen;
  for (std::uint64_t seed = 0; seed < 64; ++seed) {
    CAPTURE(seed);
    const bool listens = seed / 4 % 4 != 0, has_ids = seed / 16 % 4 != 0;
    CheckedReader test({.mode = all_modes.at(seed % 4),
                        .listens = listens,
                        .settings = {{"auto.offset.reset", seed / 4 % 4 == 1 ? "latest" : "earliest"},
                                     {"auto.commit.interval.ms", "700"},
                                     {"heartbeat.interval.ms", "500"},
                                     {"fetch.max.wait.ms", "300"}},
                        .offsets_version = static_cast<std::int16_t>(has_ids ? 10 : 9),
                        .seed = seed});
    ChangingBroker& broker = test.broker;
    broker.fault_ppm = 50'000;
    broker.stale_ppm = has_ids ? 500'000 : 0;
    for (int step = 0; step < 100; ++step) {
      change_topic(broker, has_ids);
      disturb_application(test);
      broker.server.run_for(Duration::from_ms(broker.random.between(0, 500)));
      for (auto polls = broker.random.between(0, 6); polls > 0; --polls) test.poll(Duration::from_ms(100));
    }
    for (const TopicEvent& event : test.events) seen.insert(event.kind);
    broker.fault_ppm = 0;
    if (broker.id.is_zero()) broker.create(2, 5);
    (void)test.consumer->resume({test.first});
    test.run(40);
    CHECK(test.errors.empty());
    for (std::int32_t index = 0; broker.find(index) != nullptr; ++index) {
      if (test.scenario.mode == Mode::assigned && index > 1) break;
      const ChangingBroker::Log& log = *broker.find(index);
      CHECK(std::max(log.accounted, listens ? 0 : log.start) == log.end);
      CHECK(test.consumer->buffer().lag({"t", index}) == 0);
    }
    if (test.scenario.mode == Mode::consumer) CHECK(broker.reported_id == broker.id);
  }
  for (const Change kind :
       {Change::deleted, Change::recreated, Change::partitions_added, Change::offset_missing, Change::records_removed})
    CHECK(seen.contains(kind));
}

TEST_CASE("a recreated topic is read from its start, whatever its length and the reset policy") {
  for (const Mode mode : all_modes) {
    for (const bool listens : {false, true}) {
      for (const Offset length : {3, 20}) {
        CAPTURE(mode);
        CheckedReader test({.mode = mode, .listens = listens, .settings = {{"auto.offset.reset", "latest"}}});
        test.read_first_topic(10);
        test.broker.remove();
        CHECK(test.run(20) == (listens ? Changes{Change::deleted} : Changes{}));
        CHECK(test.consumer->transient_error().value().cause.is(api::ErrorCode::unknown_topic_or_partition));
        test.broker.create(2, length);
        CHECK(test.run(20) == (listens ? Changes{Change::recreated} : Changes{}));
        CHECK(test.received == 2 * length);
        CHECK(test.broker.committed == std::map<std::int32_t, Offset>{{0, length}, {1, length}});
        CHECK_FALSE(test.consumer->transient_error().has_value());
      }
    }
  }
}

TEST_CASE("a partition that the new topic lacks gets an event without a next position") {
  for (const Mode mode : all_modes) {
    CAPTURE(mode);
    CheckedReader test({.mode = mode});
    test.read_first_topic(10);
    test.broker.create(1, 4);
    CHECK(test.run(30, 1) == Changes{Change::recreated});
    for (const TopicEvent& event : test.events) CHECK(event.has_next() == (event.partition == test.first));
    CHECK(test.broker.server.wait(test.consumer->close()).has_value());
  }
}

TEST_CASE("the old topic's buffered records come before the event, and its offsets are never committed") {
  for (const std::int16_t version : {std::int16_t{9}, std::int16_t{10}}) {
    CheckedReader test({.offsets_version = version});
    test.read_first_topic(10);
    test.broker.find(0)->end = 16;
    test.broker.server.run_for(Duration::from_seconds(20));
    test.broker.create(2, 30);
    test.broker.server.run_for(Duration::from_seconds(20));
    while (test.last.at(0).offset < 16) test.poll({});
    (void)test.consumer->commit({{test.first, {.offset = 16}}});
    CHECK(test.broker.server.wait(test.consumer->auto_commit()).has_value());
    CHECK(test.broker.committed.empty());
    while (test.last.at(0).topic_id != test.broker.id) test.poll({});
    CHECK(test.events.back().position.offset == (test.events.back().partition == test.first ? 16 : 10));
    CHECK(test.consumer->commit_limit(test.first).offset == 0);
    (void)test.consumer->commit({{test.first, {.offset = 16}}});
    test.broker.server.run_for(Duration::from_seconds(1));
    CHECK_FALSE(test.broker.committed.contains(0));
  }
}

TEST_CASE("a halted partition keeps its position and its committed offset until a seek") {
  CheckedReader test({});
  test.read_first_topic(10);
  *test.broker.find(0) = {.start = 15, .end = 20, .accounted = 17};
  test.decision = Consumer::Decision::halt;
  CHECK(test.run(40) == Changes{Change::records_removed});
  CHECK(test.events.at(0).next.offset == 15);
  CHECK(test.consumer->pause({test.first}).has_value());
  CHECK(test.consumer->resume({test.first}).has_value());
  CHECK(test.run(10).empty());
  CHECK(test.received == 0);
  CHECK(test.broker.committed.at(0) == 10);
  CHECK(test.consumer->seek(test.first, 17).has_value());
  test.run(1);
  CHECK(test.received == 3);
}

TEST_CASE("without a reset policy an event comes once, and then errors") {
  CheckedReader test({.settings = {{"auto.offset.reset", "none"}}});
  CHECK(test.run(2) == Changes{Change::offset_missing});
  CHECK(test.errors.at(1).kind == ConsumerError::Kind::no_offset);
  CHECK(test.consumer->pause({test.second}).has_value());
  CHECK(test.consumer->seek(test.second, 0).has_value());
  CHECK(test.consumer->seek(test.first, 7).has_value());
  CHECK(test.consumer->commit_limit(test.first).topic_id == test.broker.id);
  test.broker.find(0)->accounted = 7;
  CHECK(test.run(2) == Changes{Change::log_truncated});
  CHECK(test.errors.back().cause.is(api::ErrorCode::offset_out_of_range));
}

TEST_CASE("added partitions are reported once, and a group reads them") {
  for (const Mode mode : all_modes) {
    CheckedReader test({.mode = mode});
    test.read_first_topic(1);
    test.broker.add_partition();
    test.broker.find(2)->end = 4;
    const Changes kinds = test.run(20, 2);
    CHECK(std::ranges::count(kinds, Change::partitions_added) == 1);
    CHECK(test.received == (mode == Mode::assigned ? 0 : 4));
  }
}

TEST_CASE("an idle consumer sends few requests, and a seek or a resume interrupts its long poll") {
  CheckedReader test({.mode = Mode::classic});
  test.read_first_topic(5);
  test.run(60);
  test.broker.requests = 0;
  test.run(150);
  CHECK(test.broker.requests <= 21);  // a fetch and a metadata request every 15 s
  CHECK(test.broker.longest_wait_ms == 15'000);
  CHECK(test.consumer->seek(test.first, 2).has_value());
  test.run(1);
  CHECK(test.received == 3);
  CHECK(test.consumer->pause({test.second}).has_value());
  test.run(100);
  ++test.broker.find(1)->end;
  CHECK(test.consumer->resume({test.second}).has_value());
  test.run(1);
  CHECK(test.received == 1);
  CHECK_FALSE(test.consumer->transient_error().has_value());
}

TEST_CASE("the lag becomes known although a seek outdates the first response of a fetch session") {
  CheckedReader test({});
  bool is_first = true;
  test.broker.server.on<messages::FetchRequest>([&](const messages::FetchRequest& request) {
    messages::FetchResponse response = test.broker.fetch(request);
    if (request.session_epoch > 0) response.responses.clear();  // nothing has changed
    if (std::exchange(is_first, false)) CHECK(test.consumer->seek(test.first, 0).has_value());
    test.broker.server.mute = Duration::from_ms(request.max_wait_ms);
    response.session_id = 7;
    return response;
  });
  CHECK(test.consumer->seek(test.first, 0).has_value());
  test.run(1);
  CHECK(test.consumer->buffer().lag(test.first) == 0);
}

TEST_CASE("a long poll does not grow if the application has tuned fetching") {
  for (const Properties& settings : {Properties{{"fetch.max.wait.ms", "500"}}, Properties{{"fetch.min.bytes", "2"}}}) {
    CheckedReader test({.settings = settings});
    test.run(20);
    CHECK(test.broker.longest_wait_ms == 500);
  }
}

TEST_CASE("a member stays in its group while it waits to be called, and leaves if it ignores the call") {
  CheckedReader test({.mode = Mode::classic, .settings = {{"max.poll.interval.ms", "10000"}}});
  test.read_first_topic(1);
  int calls = 0;
  test.consumer->on_ready([&] {
    if (++calls == 1) test.consumer->end_idle();
  });
  test.consumer->begin_idle();
  test.broker.heartbeats = 0;
  test.broker.server.run_for(Duration::from_seconds(100));
  CHECK(calls == 0);
  CHECK((test.broker.heartbeats >= 16 && test.broker.heartbeats <= 19));  // every 6 s
  CHECK(test.broker.leaves == 0);
  ++test.broker.find(0)->end;
  test.broker.server.run_for(Duration::from_seconds(40));
  CHECK(calls > 0);
  CHECK(test.broker.leaves == 1);
}

TEST_CASE("a permission that is revoked becomes an error") {
  for (const Mode mode : all_modes) {
    CheckedReader test({.mode = mode});
    test.read_first_topic(1);
    test.broker.refusal = api::ErrorCode::topic_authorization_failed;
    while (test.errors.empty()) test.poll(Duration::from_seconds(1));
    CHECK(test.errors[0].cause.is(api::ErrorCode::topic_authorization_failed));
  }
}

TEST_CASE("stale metadata neither deletes a topic nor brings back a replaced one") {
  const Uuid old_id = Uuid::from_halves(1, 2), new_id = Uuid::from_halves(3, 4);
  TopicWatch watch({});
  const auto observe = [&](const Uuid& id, std::size_t partitions, std::int64_t ms) {
    watch.observe({.error = id.is_zero() ? api::ErrorCode::unknown_topic_or_partition : api::ErrorCode::none,
                   .id = id,
                   .partitions = std::vector<PartitionLeader>(partitions),
                   .updated = Instant{} + Duration::from_ms(ms)});
  };
  observe(old_id, 2, 0);
  observe({}, 0, 1000);
  CHECK_FALSE(watch.is_settled());
  observe(old_id, 1, 1100);
  CHECK((watch.is_settled() && watch.has_partition(1) && !watch.was_recreated()));
  for (const std::int64_t ms : {2000, 2300}) observe(new_id, 1, ms);
  for (const std::int64_t ms : {3000, 4000}) observe(old_id, 2, ms);
  CHECK((watch.id() == new_id && watch.is_replaced(old_id) && !watch.has_partition(1)));
}

}  // namespace
}  // namespace highwater::client
