#include "client/producer/producer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>

#include "client/cluster/test_broker.h"
#include "client/producer/producer_settings.h"
#include "common/protocol/messages/add_partitions_to_txn_request.h"
#include "common/protocol/messages/add_partitions_to_txn_response.h"
#include "common/protocol/messages/end_txn_request.h"
#include "common/protocol/messages/end_txn_response.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"
#include "common/protocol/messages/init_producer_id_request.h"
#include "common/protocol/messages/init_producer_id_response.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::client {
namespace {

using api::ErrorCode;
using Values = std::vector<std::string>;
using Reports = std::vector<DeliveryReport>;

// Checks sequences as a broker does.
struct PartitionLog {
  Values values;
  ProducerIdentity producer;
  std::int32_t next_sequence = 0;
  std::map<std::pair<std::int32_t, std::int32_t>, Offset> written;  // by base sequence and count

  std::pair<ErrorCode, Offset> append(records::BatchView batch) {
    const auto offset = static_cast<Offset>(values.size());
    if (batch.has_producer_id()) {
      const ProducerIdentity sender{batch.producer_id(), batch.producer_epoch()};
      const std::pair range(batch.base_sequence(), batch.record_count());
      if (sender == producer && written.contains(range)) return {ErrorCode::none, written[range]};
      if (sender.id == producer.id && range.first != (sender == producer ? next_sequence : 0))
        return {ErrorCode::out_of_order_sequence_number, no_offset};
      if (std::exchange(producer, sender) != sender) written.clear();
      written[range] = offset;
      next_sequence = range.first + range.second;
    }
    records::RecordReader reader(batch);
    while (const auto record = reader.next().value()) {
      values.emplace_back(as_text(record->value.bytes));
      CHECK(record->header_count == 1);
      CHECK(record->timestamp == std::stoi(values.back()));
    }
    return {ErrorCode::none, offset};
  }
};

struct ProducerTest : ScriptedCluster {
  explicit ProducerTest(const Properties& settings, std::uint64_t seed = 1) : ScriptedCluster(settings, seed) {
    on<messages::InitProducerIdRequest>([this](const auto&) {
      ++identity.producer_id;
      return identity;
    });
    on<messages::ProduceRequest>([this](const auto& request) { return produce(request); });
    SettingReader reader(settings);
    ProducerOptions options;
    read_producer(reader, options);
    REQUIRE_FALSE(reader.wrong().has_value());
    producer.emplace(cluster(), options);
  }

  messages::ProduceResponse produce(const messages::ProduceRequest& request) {
    messages::ProduceResponse response;
    ++requests;
    drop_response = loses_response();
    mute = throttle;
    response.throttle_time_ms = static_cast<std::int32_t>(throttle.ms());
    auto& topic = response.responses.emplace_back();
    topic.name = request.topic_data[0].name;
    topic.topic_id = request.topic_data[0].topic_id;
    for (const auto& data : request.topic_data[0].partition_data) {
      std::pair result(ErrorCode::message_too_large, no_offset);
      if (!errors.empty()) {
        result.first = errors.front();
        errors.pop_front();
      } else if (data.records->view().size() <= batch_bytes_max) {
        result = logs[data.index].append(records::BatchView(data.records->view()));
      } else {
        ++oversized;
      }
      topic.partition_responses.push_back(
          {.index = data.index, .error_code = api::wire_code(result.first), .base_offset = result.second});
    }
    return response;
  }

  io::Task<Reports> send_all(Values values, std::int32_t partition) {
    std::vector<io::Future<DeliveryReport>> futures;
    for (const std::string& value : values)
      futures.push_back(producer->send({.topic = "t",
                                        .partition = partition,
                                        .timestamp = std::stoi(value),
                                        .value = value,
                                        .headers = {{"h", "v"}}}));
    Reports reports;
    for (auto& future : futures) reports.push_back(co_await std::move(future));
    co_return reports;
  }
  Reports send(const Values& values, std::int32_t partition = 0) { return wait(send_all(values, partition)); }

  std::map<std::int32_t, PartitionLog> logs;
  messages::InitProducerIdResponse identity;
  std::deque<ErrorCode> errors;  // for the next batches
  std::function<bool()> loses_response = [] { return false; };
  std::size_t batch_bytes_max = SIZE_MAX;
  Duration throttle;
  int requests = 0;
  int oversized = 0;
  std::optional<Producer> producer;
};

Values numbered(int count) {
  Values values;
  for (int i = 0; i < count; ++i) values.push_back(std::to_string(i) + std::string(100, 'x'));
  return values;
}

bool all_written(const Reports& reports) {
  return std::ranges::all_of(reports, [](const auto& report) { return report.certainty == Certainty::written; });
}

TEST_CASE("oversized batches are split and written once, in order, even when responses are lost") {
  const std::array codecs = {"none", "gzip", "snappy", "lz4", "zstd"};
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    ProducerTest test({{"compression.type", codecs[seed % codecs.size()]}}, seed);
    Random random(seed);
    test.batch_bytes_max = 300 + random.below(500);
    test.loses_response = [&] { return seed % 2 == 1 && random.below(10) == 0; };
    const Values values = numbered(500);
    const Reports reports = test.send(values);
    CHECK(test.oversized > 0);
    CHECK(test.logs[0].values == values);
    for (std::size_t i = 0; i < reports.size(); ++i) REQUIRE(reports[i].offset == static_cast<Offset>(i));
    CHECK(test.producer->queued() == 0);
  }
}

TEST_CASE("after a split the batches of that topic stay small enough") {
  ProducerTest test({{"batch.size", "100000"}, {"retries", "0"}});
  test.batch_bytes_max = 65'536;
  CHECK(all_written(test.send(numbered(2000))));
  test.oversized = 0;
  CHECK(all_written(test.send(numbered(2000))));
  CHECK(test.oversized == 0);
}

TEST_CASE("an oversized record fails alone") {
  for (const std::size_t position : {0U, 1U, 200U, 499U}) {
    ProducerTest test({});
    test.batch_bytes_max = 5'000;
    Values values = numbered(500);
    values[position].resize(6'000);
    const Reports reports = test.send(values);
    CHECK(reports[position].code == ErrorCode::message_too_large);
    CHECK(reports[position].certainty == Certainty::not_written);
    values.erase(values.begin() + static_cast<std::ptrdiff_t>(position));
    CHECK(test.logs[0].values == values);
  }
}

TEST_CASE("a leader that lost the producer's sequence gets the batches under a new epoch") {
  for (const bool forgotten : {false, true}) {
    ProducerTest test({{"batch.size", "500"}});
    REQUIRE(all_written(test.send(numbered(10))));
    PartitionLog& log = test.logs[0];
    log.values.clear();
    log.next_sequence = 3;
    if (forgotten) test.errors = {ErrorCode::unknown_producer_id};
    CHECK(all_written(test.send(numbered(50))));
    CHECK(log.values == numbered(50));
    CHECK(log.producer.epoch == 1);
  }
}

TEST_CASE("after the last epoch the producer gets a new id") {
  ProducerTest test({});
  test.identity.producer_epoch = INT16_MAX;
  test.errors = {ErrorCode::unknown_producer_id};
  CHECK(all_written(test.send(numbered(5))));
  CHECK(test.logs[0].producer.id == 1);
}

TEST_CASE("a batch is sent at most once more than the retries setting") {
  for (const int retries : {0, 2}) {
    ProducerTest test({{"retries", std::to_string(retries)}});
    test.loses_response = [] { return true; };
    const DeliveryReport report = test.send(numbered(1)).front();
    CHECK(report.certainty == Certainty::unknown);
    CHECK(report.code == ErrorCode::network_exception);
    CHECK(test.requests == retries + 1);
    CHECK(test.logs[0].values.size() == 1);
  }
}

TEST_CASE("a throttle longer than the request timeout causes no reconnect and no duplicate") {
  ProducerTest test({{"request.timeout.ms", "1000"}, {"acks", "1"}, {"batch.size", "1"}});
  test.throttle = Duration::from_seconds(5);
  CHECK(all_written(test.send(numbered(12))));
  CHECK(test.logs[0].values == numbered(12));
  CHECK(test.connections == 2);
}

TEST_CASE("a missing ACL fails the records at once, and the producer recovers when it is granted") {
  ProducerTest test({});
  const Instant start = test.now();
  test.identity.error_code = api::wire_code(ErrorCode::cluster_authorization_failed);
  CHECK(test.send(numbered(1)).front().code == ErrorCode::cluster_authorization_failed);
  test.identity.error_code = 0;
  CHECK(all_written(test.send(numbered(1))));
  test.cluster().forget_topic("t");
  test.on<messages::MetadataRequest>([&](const auto& request) {
    auto response = test.metadata(request);
    response.topics[0].partitions.clear();
    response.topics[0].error_code = api::wire_code(ErrorCode::topic_authorization_failed);
    return response;
  });
  const DeliveryReport denied = test.send(numbered(1)).front();
  CHECK(denied.code == ErrorCode::topic_authorization_failed);
  CHECK(denied.reason == "Topic authorization failed for 't'");
  CHECK(test.wait(test.producer->wait_for_topic("t")).error().is(ErrorCode::topic_authorization_failed));
  CHECK(test.now() - start < Duration::from_seconds(2));
}

TEST_CASE("round robin skips a partition without a leader and finds new partitions") {
  ProducerTest test({{"partitioner.class", "RoundRobinPartitioner"}, {"metadata.max.age.ms", "20000"}});
  const auto spread = [&] {
    std::vector<int> counts(test.leaders.size());
    for (const DeliveryReport& report : test.send(numbered(12), any_partition))
      ++counts.at(static_cast<std::size_t>(report.partition));
    return counts;
  };
  test.leaders = {1, no_node, 1};
  REQUIRE(test.wait(test.producer->wait_for_topic("t")).has_value());
  CHECK(spread() == std::vector{6, 0, 6});
  test.leaders = {1, 1, 1};
  test.run_for(Duration::from_seconds(2));
  CHECK(spread() == std::vector{4, 4, 4});
  test.leaders.push_back(1);
  test.run_for(Duration::from_seconds(21));
  CHECK(spread() == std::vector{3, 3, 3, 3});
}

TEST_CASE("aborting fails if an earlier commit took effect without its response") {
  ProducerTest test({{"transactional.id", "x"}, {"max.block.ms", "1000"}});
  test.on<messages::FindCoordinatorRequest>(
      [](const auto&) { return messages::FindCoordinatorResponse{.node_id = 1, .host = "broker", .port = 9092}; }, 3);
  test.on<messages::AddPartitionsToTxnRequest>([](const auto&) { return messages::AddPartitionsToTxnResponse{}; });
  bool committed = false;
  test.on<messages::EndTxnRequest>([&](const messages::EndTxnRequest& request) {
    test.drop_response = !std::exchange(committed, true);
    const ErrorCode code = request.committed ? ErrorCode::coordinator_load_in_progress : ErrorCode::invalid_txn_state;
    return messages::EndTxnResponse{.error_code = api::wire_code(code)};
  });
  REQUIRE(test.wait(test.producer->take_over()).has_value());
  REQUIRE(test.producer->begin_transaction().has_value());
  REQUIRE(all_written(test.send(numbered(1))));
  CHECK_FALSE(test.wait(test.producer->end_transaction(Transactions::End::commit)).has_value());
  CHECK_FALSE(test.wait(test.producer->end_transaction(Transactions::End::abort)).has_value());
  CHECK(test.producer->begin_transaction().has_value());
}

void begin_first_transaction(ProducerTest& test) {
  test.on<messages::FindCoordinatorRequest>(
      [](const auto&) { return messages::FindCoordinatorResponse{.node_id = 1, .host = "broker", .port = 9092}; }, 3);
  // With transaction version 2 no AddPartitionsToTxn handler is needed.
  test.features.finalized_features_epoch = 1;
  test.features.finalized_features.push_back(
      {.name = "transaction.version", .max_version_level = 2, .min_version_level = 2});
  REQUIRE(test.wait(test.producer->take_over()).has_value());
  REQUIRE(test.producer->begin_transaction().has_value());
  REQUIRE(all_written(test.send({"1"})));
}

TEST_CASE("records are refused during a commit and while it is in doubt") {
  ProducerTest test({{"transactional.id", "x"}, {"max.block.ms", "1000"}});
  ErrorCode code = ErrorCode::coordinator_load_in_progress;
  test.on<messages::EndTxnRequest>([&](const auto& request) {
    CHECK(test.producer->send({.topic = "t", .value = "0"}).is_ready());
    return messages::EndTxnResponse{
        .error_code = api::wire_code(code), .producer_id = request.producer_id, .producer_epoch = 1};
  });
  begin_first_transaction(test);
  CHECK_FALSE(test.wait(test.producer->end_transaction(Transactions::End::commit)).has_value());
  CHECK(test.send({"2"}).front().code == ErrorCode::invalid_txn_state);
  CHECK_FALSE(test.wait(test.producer->send_offsets("g", {}, {})).has_value());
  code = ErrorCode::none;
  CHECK(test.wait(test.producer->end_transaction(Transactions::End::commit)).has_value());
  REQUIRE(test.producer->begin_transaction().has_value());
  CHECK(all_written(test.send({"3"})));
  CHECK(test.logs[0].values == Values{"1", "3"});
}

TEST_CASE("an EndTxn response without a producer id keeps the identity, and an abort renews it") {
  for (const auto end : {Transactions::End::commit, Transactions::End::abort}) {
    ProducerTest test(Properties{{"transactional.id", "x"}});
    test.on<messages::EndTxnRequest>([](const auto&) { return messages::EndTxnResponse{}; });
    begin_first_transaction(test);
    const ProducerIdentity before = test.logs[0].producer;
    REQUIRE(test.wait(test.producer->end_transaction(end)).has_value());
    REQUIRE(test.producer->begin_transaction().has_value());
    CHECK(all_written(test.send({"2"})));
    CHECK((test.logs[0].producer == before) == (end == Transactions::End::commit));
  }
}

TEST_CASE("the metadata of an idle topic is not requested until it is used again") {
  ProducerTest test({{"metadata.max.age.ms", "2000"}, {"metadata.max.idle.ms", "5000"}});
  for (int round = 0; round < 2; ++round) {
    CHECK(all_written(test.send({"1"}, round == 0 ? 0 : any_partition)));
    test.run_for(Duration::from_seconds(3));
    CHECK(test.cluster().topic("t") != nullptr);
    test.run_for(Duration::from_seconds(20));
    CHECK(test.cluster().topic("t") == nullptr);
  }
}

TEST_CASE("the record size limit can leave out headers and framing") {
  for (const bool payload_only : {false, true}) {
    ProducerTest test({{"max.request.size", "1000"}, {"linger.ms", "0"}});
    ProducerOptions options = test.producer->options();
    options.limits.limits_payload_only = payload_only;
    test.producer.emplace(test.cluster(), options);
    Values values = numbered(2);
    values[0].resize(1000 - records::batch_header_size);
    values[1].resize(1001 - records::batch_header_size);
    const Reports reports = test.send(values);
    CHECK(reports[0].code == (payload_only ? ErrorCode::none : ErrorCode::message_too_large));
    CHECK(reports[1].code == ErrorCode::message_too_large);
    CHECK(test.logs[0].values.size() == (payload_only ? 1U : 0U));
  }
}

TEST_CASE("memory is bounded, and closing reports what is left") {
  ProducerTest test({{"buffer.memory", "1000"}});
  const Message message{.topic = "t", .value = std::string(600, '1')};
  auto accepted = test.producer->send(message);
  CHECK_FALSE(accepted.is_ready());
  CHECK_FALSE(test.producer->has_memory(serialized_size(message)));
  CHECK(test.producer->send(message).is_ready());
  test.producer.reset();
  REQUIRE(accepted.is_ready());
  CHECK(std::move(accepted).operator co_await().await_resume().status == DeliveryStatus::closed);
}

}  // namespace
}  // namespace highwater::client
