#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/consumer/fetched_records.h"
#include "client/consumer/fetcher.h"
#include "client/producer/producer.h"
#include "common/link/call.h"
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
#include "common/protocol/records/batch_builder.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

using api::ErrorCode;

constexpr std::int32_t partitions = 2;
constexpr std::array topics = {"tx-0", "tx-1"};
constexpr int idle_polls_max = 12;
constexpr std::uint32_t first_of_library = 4;  // producers from this number on are our own client's
// As old clients speak: they add their partitions themselves, and an epoch lasts until somebody else takes the id.
constexpr std::int16_t old_produce = 11;
constexpr std::int16_t old_end_txn = 4;
constexpr std::int16_t produce_by_name = 12;

constexpr std::array passing = {
    ErrorCode::network_exception,         ErrorCode::unknown_topic_or_partition,
    ErrorCode::leader_not_available,      ErrorCode::not_leader_or_follower,
    ErrorCode::request_timed_out,         ErrorCode::coordinator_load_in_progress,
    ErrorCode::coordinator_not_available, ErrorCode::not_coordinator,
    ErrorCode::not_enough_replicas,       ErrorCode::kafka_storage_error,
    ErrorCode::concurrent_transactions,   ErrorCode::not_enough_replicas_after_append,
};
bool passes(ErrorCode error) { return std::ranges::find(passing, error) != passing.end(); }

// Writes transactions to topics that all of its kind share, commits and aborts them, leaves some open, and comes again
// under the same id while its former life may still speak.
class Transactor : public io::sim::Program {
 public:
  Transactor(io::sim::Process& process, Workload& workload, Random random)
      : number_(static_cast<std::uint32_t>(workload.transactors++)), client_(process, workload, random) {
    connect_anew();
    ++workload.transactors_writing;
    client_.tasks().spawn(run());
  }

 private:
  struct Life {
    ProducerId id = no_producer_id;
    std::int16_t epoch = -1;
    std::map<Place, std::int32_t> sequences;
    std::set<Place> added;  // to the present transaction
  };
  // A request that the network holds up until the next transaction is open.
  struct HeldUp {
    std::unique_ptr<client::Cluster> connections;
    NodeId coordinator = no_node;
    Life life;
  };

  Atomic& atomic() { return client_.workload().atomic; }
  std::string identity() const { return fmt::format("tx{}", number_); }

  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(1, 200);
      const bool there = co_await topics_are_there();
      if (there && number_ < first_of_library) co_await live();
      if (there && number_ >= first_of_library) co_await live_with_library();
    }
    --client_.workload().transactors_writing;
    co_await read_at_last();
    client_.finished();
  }

  io::Task<bool> topics_are_there() {
    for (const char* topic : topics) {
      if (made_.contains(topic)) continue;
      client::admin::NewTopic wanted{.name = topic, .partitions = partitions, .configs = {}};
      co_await client_.create(std::move(wanted));
      const TopicSight sight = co_await client_.look_at(topic);
      if (sight.exists()) made_.insert(topic);
    }
    if (made_.size() < topics.size()) co_return false;
    for (const char* topic : topics)
      for (std::int32_t index = 0; index < partitions; ++index) client_.workload().transacted.insert({topic, index});
    co_return true;
  }

  io::Task<void> live() {
    joins_ = client_.random().below(2) == 0;
    Life former = life_;
    const ErrorCode begun = co_await begin();
    if (!client_.succeeded("InitProducerId", begun)) co_return;
    if (former.id != no_producer_id && client_.random().below(3) == 0) co_await speak_as(std::move(former));
    for (std::uint64_t left = 1 + client_.random().below(8); left > 0 && client_.writing(); --left) {
      const bool goes_on = co_await transaction();
      if (!goes_on) break;
      co_await client_.pause(0, 60);
    }
  }

  // The same through our client, which does by itself what the others spell out.
  io::Task<void> live_with_library() {
    client::ProducerOptions options;
    options.delivery_timeout = patience();
    options.transactions = {.id = identity(), .timeout_ms = draw_timeout_ms(), .patience = patience()};
    client::Producer producer(client_.cluster(), options);
    const auto taken = co_await producer.take_over();
    bool goes_on = client_.succeeded("a producer's start", taken);
    for (std::uint64_t left = 1 + client_.random().below(8); left > 0 && goes_on && client_.writing(); --left) {
      goes_on = co_await transaction_of(producer);
      co_await client_.pause(0, 60);
    }
  }
  std::int32_t draw_timeout_ms() {
    return client_.expects_no_errors() ? 60'000 : static_cast<std::int32_t>(client_.random().between(2'000, 8'000));
  }
  Duration patience() { return Duration::from_seconds(client_.writing() ? 6 : 60); }

  // False when a new producer has to take over.
  io::Task<bool> transaction_of(client::Producer& producer) {
    using End = client::Transactions::End;
    if (!producer.begin_transaction().has_value()) co_return false;
    const Atomic::Number number = atomic().begin(number_);
    bool all_written = true;
    for (std::uint64_t left = 1 + client_.random().below(5); left > 0 && all_written; --left) {
      const Place place = some_place();
      const std::string value = atomic().writes(number, place);
      client::Message message{.topic = place.topic,
                              .partition = place.partition,
                              .timestamp = client_.reactor().wall_now().ms,
                              .key = std::nullopt,
                              .value = value,
                              .headers = {}};
      auto sent = producer.send(message);
      const client::DeliveryReport report = co_await std::move(sent);
      all_written = report.certainty == client::Certainty::written;
      if (!all_written)
        client_.check(fmt::format("a transactional send failed with {}", api::error_name(report.code)),
                      Checker::no_errors);
      if (all_written) atomic().acknowledged(value);
    }
    const std::uint64_t end = client_.random().below(10);
    if (end == 0 && !client_.expects_no_errors()) co_return false;  // left open
    if (end == 1) co_await client_.pause(500, 9'000);
    if (all_written && end < 8) {
      atomic().asks_to_commit(number);
      const auto committed = co_await producer.end_transaction(End::commit);
      if (client_.succeeded("a commit", committed)) {
        atomic().committed(number);
        client_.workload().history->count_acknowledged();
        co_return true;
      }
    }
    const auto aborted = co_await producer.end_transaction(End::abort);
    co_return client_.succeeded("an abort", aborted);
  }

  // --- Requests -----------------------------------------------------------------------------------------------------

  template <class Response, class Request>
  io::Task<client::ClientResult<link::Answered<Response>>> ask(NodeId node, Request request, std::int16_t highest) {
    auto channel = co_await connections_->channel(node);
    if (!channel.has_value()) co_return std::unexpected(channel.error());
    const link::CallOptions options{.highest_version = highest};
    auto answer = co_await link::call<Response>(*channel, std::move(request), options);
    if (!answer.has_value()) co_return std::unexpected(client::ClientError::of(answer.error()));
    co_return client::ClientResult<link::Answered<Response>>(std::move(*answer));
  }

  io::Task<ErrorCode> find_coordinator() {
    if (coordinator_ != no_node) co_return ErrorCode::none;
    const std::vector<std::string> no_topics;
    const auto refreshed = co_await connections_->refresh(no_topics);
    if (!refreshed.has_value() || connections_->brokers().empty()) co_return ErrorCode::network_exception;
    messages::FindCoordinatorRequest request;
    request.key_type = 1;
    request.coordinator_keys.emplace_back(identity());
    const auto& brokers = connections_->brokers();
    const auto chosen = static_cast<std::ptrdiff_t>(client_.random().below(brokers.size()));
    const NodeId any = std::next(brokers.begin(), chosen)->first;
    auto answer = co_await ask<messages::FindCoordinatorResponse>(any, std::move(request), INT16_MAX);
    if (!answer.has_value() || answer->value.coordinators.size() != 1) co_return ErrorCode::network_exception;
    const auto& found = answer->value.coordinators[0];
    if (found.error_code == 0) coordinator_ = found.node_id;
    co_return api::error_from_wire(found.error_code);
  }

  // Until the answer is a final one, or the client has no more patience.
  template <class Attempt>
  io::Task<ErrorCode> insist(Attempt attempt) {
    const Instant give_up = client_.reactor().now() + Duration::from_seconds(client_.writing() ? 6 : 60);
    for (;;) {
      const ErrorCode error = co_await attempt();
      if (!passes(error)) co_return error;
      if (error != ErrorCode::concurrent_transactions) coordinator_ = no_node;
      if (error == ErrorCode::network_exception) connections_->disconnect();
      if (client_.reactor().now() >= give_up) co_return error;
      co_await client_.pause(5, 200);
    }
  }

  io::Task<ErrorCode> begin() {
    life_ = {};
    held_up_.reset();
    const auto timeout_ms = draw_timeout_ms();
    const auto attempt = [this, timeout_ms] { return begin_once(timeout_ms); };
    const ErrorCode error = co_await insist(attempt);
    co_return error;
  }
  io::Task<ErrorCode> begin_once(std::int32_t timeout_ms) {
    const ErrorCode found = co_await find_coordinator();
    if (found != ErrorCode::none) co_return found;
    messages::InitProducerIdRequest request;
    request.transactional_id = wire::Text(identity());
    request.transaction_timeout_ms = timeout_ms;
    auto answer = co_await ask<messages::InitProducerIdResponse>(coordinator_, std::move(request), INT16_MAX);
    if (!answer.has_value()) co_return ErrorCode::network_exception;
    const ErrorCode error = api::error_from_wire(answer->value.error_code);
    if (error == ErrorCode::none) {
      life_.id = answer->value.producer_id;
      life_.epoch = answer->value.producer_epoch;
    }
    co_return error;
  }

  io::Task<ErrorCode> add_once(Life* life, Place place) {
    const ErrorCode found = co_await find_coordinator();
    if (found != ErrorCode::none) co_return found;
    messages::AddPartitionsToTxnRequest request;
    request.v3_and_below_transactional_id = wire::Text(identity());
    request.v3_and_below_producer_id = life->id;
    request.v3_and_below_producer_epoch = life->epoch;
    request.v3_and_below_topics.push_back({wire::Text(place.topic), {place.partition}});
    auto answer = co_await ask<messages::AddPartitionsToTxnResponse>(coordinator_, std::move(request), 3);
    if (!answer.has_value()) co_return ErrorCode::network_exception;
    co_return api::error_from_wire(
        answer->value.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code);
  }

  io::Task<ErrorCode> write_once(Life* life, Place place, std::string value) {
    client::Cluster& cluster = *connections_;
    if (!cluster.leader(place.topic, place.partition)) {
      const std::vector<std::string> wanted(1, place.topic);
      const auto refreshed = co_await cluster.refresh(wanted);
      if (!refreshed.has_value()) co_return ErrorCode::network_exception;
    }
    const auto leader = cluster.leader(place.topic, place.partition);
    if (!leader || leader->node == no_node) {
      cluster.forget_topic(place.topic);
      co_return ErrorCode::leader_not_available;
    }
    records::BatchOptions options;
    options.producer_id = life->id;
    options.producer_epoch = life->epoch;
    options.base_sequence = life->sequences[place];
    options.transactional = true;
    records::NewRecord record{.timestamp = client_.reactor().wall_now().ms};
    record.value = records::Nullable::of(as_bytes(value));
    const std::vector<std::uint8_t> batch = records::single_record_batch(options, record);
    messages::ProduceRequest request;
    request.transactional_id = wire::Text(identity());
    request.acks = -1;
    request.timeout_ms = 3'000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = wire::Text(place.topic);
    auto& data = topic.partition_data.emplace_back();
    data.index = place.partition;
    data.records = wire::Records(Slice::copy_of(batch));
    const std::int16_t highest = joins_ ? produce_by_name : old_produce;
    auto answer = co_await ask<messages::ProduceResponse>(leader->node, std::move(request), highest);
    ErrorCode error = ErrorCode::network_exception;
    if (answer) error = api::error_from_wire(answer->value.responses.at(0).partition_responses.at(0).error_code);
    if (passes(error)) cluster.forget_topic(place.topic);
    co_return error;
  }

  io::Task<ErrorCode> end_once(Life* life, bool commits) {
    const ErrorCode found = co_await find_coordinator();
    if (found != ErrorCode::none) co_return found;
    messages::EndTxnRequest request;
    request.transactional_id = wire::Text(identity());
    request.producer_id = life->id;
    request.producer_epoch = life->epoch;
    request.committed = commits;
    const std::int16_t highest = joins_ ? std::int16_t{INT16_MAX} : old_end_txn;
    auto answer = co_await ask<messages::EndTxnResponse>(coordinator_, std::move(request), highest);
    if (!answer.has_value()) co_return ErrorCode::network_exception;
    const ErrorCode error = api::error_from_wire(answer->value.error_code);
    if (error == ErrorCode::none && joins_) {
      life->id = answer->value.producer_id;
      life->epoch = answer->value.producer_epoch;
      life->sequences.clear();
    }
    co_return error;
  }

  void connect_anew() {
    connections_ = std::make_unique<client::Cluster>(client_.reactor(),
                                                     cluster_options(client_.workload(), Duration::from_seconds(3)));
  }
  // A client that hears nothing asks again over another connection, and goes on there once it is answered. What it sent
  // first may come then.
  void hold_up() {
    held_up_ = HeldUp{std::move(connections_), coordinator_, life_};
    coordinator_ = no_node;
    connect_anew();
  }
  io::Task<void> commit_again(HeldUp former) {
    const std::shared_ptr<link::Channel> channel = former.connections->open_channel(former.coordinator);
    if (channel == nullptr) co_return;
    messages::EndTxnRequest request;
    request.transactional_id = wire::Text(identity());
    request.producer_id = former.life.id;
    request.producer_epoch = former.life.epoch;
    request.committed = true;
    const link::CallOptions options{.highest_version = joins_ ? std::int16_t{INT16_MAX} : old_end_txn};
    (void)co_await link::call<messages::EndTxnResponse>(channel, std::move(request), options);
  }

  // The same with a record of a transaction that has been aborted. False: nobody knows whether it is still under way.
  io::Task<bool> write_again(Atomic::Number number) {
    const Place place = *life_.added.begin();
    const std::string value = atomic().writes(number, place);
    const ErrorCode error = co_await write_once(&life_, place, value);
    // The markers may have been slower: then it belongs to the transaction, and went with it.
    if (error == ErrorCode::none) ++life_.sequences[place];
    co_return !passes(error);
  }

  // --- Transactions -------------------------------------------------------------------------------------------------

  Place some_place() {
    return {topics.at(client_.random().below(topics.size())),
            static_cast<std::int32_t>(client_.random().below(partitions))};
  }

  io::Task<ErrorCode> write(Life& life, Place place, std::string value) {
    if (!joins_ && !life.added.contains(place)) {
      const auto add = [this, &life, &place] { return add_once(&life, place); };
      const ErrorCode added = co_await insist(add);
      if (added != ErrorCode::none) co_return added;
      life.added.insert(place);
    }
    const auto attempt = [this, &life, &place, &value] { return write_once(&life, place, value); };
    const ErrorCode error = co_await insist(attempt);
    if (error == ErrorCode::none) ++life.sequences[place];
    co_return error;
  }

  // False when the producer has to begin anew.
  io::Task<bool> transaction() {
    life_.added.clear();
    const Atomic::Number number = atomic().begin(number_);
    bool all_written = true;
    for (std::uint64_t left = 1 + client_.random().below(5); left > 0 && all_written; --left) {
      const Place place = some_place();
      const std::string value = atomic().writes(number, place);
      const ErrorCode error = co_await write(life_, place, value);
      all_written = client_.succeeded("a transactional Produce", error);
      if (all_written) atomic().acknowledged(value);
      if (auto former = std::exchange(held_up_, std::nullopt)) co_await commit_again(std::move(*former));
    }
    const std::uint64_t end = client_.random().below(10);
    if (end == 0 && !client_.expects_no_errors()) co_return false;  // left to the next life or its timeout
    if (end == 1) co_await client_.pause(500, 9'000);
    const bool commits = all_written && end < 8;
    if (commits) atomic().asks_to_commit(number);
    if (commits && client_.random().below(3) == 0) hold_up();
    const auto attempt = [this, commits] { return end_once(&life_, commits); };
    const ErrorCode error = co_await insist(attempt);
    if (!client_.succeeded("EndTxn", error)) co_return false;
    if (commits) atomic().committed(number);
    client_.workload().history->count_acknowledged();
    if (commits || !all_written || joins_ || client_.random().below(2) == 0) co_return all_written;
    const bool is_over = co_await write_again(number);
    co_return is_over;
  }

  // A life that was fenced writes and commits: nothing of it may come to anything.
  io::Task<void> speak_as(Life former) {
    const Atomic::Number number = atomic().begin(number_);
    const Place place = some_place();
    const std::string value = atomic().writes(number, place);
    former.added.insert(place);
    const ErrorCode wrote = co_await write(former, place, value);
    const ErrorCode ended = co_await end_once(&former, true);
    if (wrote == ErrorCode::none || ended == ErrorCode::none)
      client_.check(fmt::format("{} was fenced, and yet its {} was acknowledged", identity(),
                                wrote == ErrorCode::none ? "record" : "commit"),
                    Checker::transactions);
  }

  // --- Reading ------------------------------------------------------------------------------------------------------

  // Where committed readers have come to the end of the log; nothing: not yet, or nobody says it.
  io::Task<std::optional<Offset>> stable_end(Place place) {
    client::Fetcher committed(client_.cluster(), {.isolation = client::Isolation::read_committed});
    client::Fetcher uncommitted(client_.cluster(), {.isolation = client::Isolation::read_uncommitted});
    const auto stable = co_await committed.offset_for(place.topic, place.partition, client::latest_timestamp);
    const auto end = co_await uncommitted.offset_for(place.topic, place.partition, client::latest_timestamp);
    if (!stable.has_value() || !end.has_value()) client_.cluster().forget_topic(place.topic);
    if (!stable.has_value() || !end.has_value() || *stable < *end) co_return std::nullopt;
    co_return *end;
  }

  io::Task<bool> read_all(Place place, Offset end, Atomic::Records& records) {
    client::Fetcher consumer(client_.cluster(), {.wait_ms_max = 50, .isolation = client::Isolation::read_committed});
    consumer.assign(place.topic, place.partition, 0);
    auto& found = records[place];
    found.clear();
    for (int idle = 0; consumer.position(place.topic, place.partition) < end && idle < idle_polls_max;) {
      const client::FetchResult result = co_await consumer.poll();
      for (const auto& fetched : result.fetched) {
        client::FetchedRecords reader(fetched, &client_.workload().shelf);
        for (;;) {
          const auto record = reader.next();
          if (!record.has_value() || !record->has_value()) break;
          const std::string value((*record)->record.value.bytes.begin(), (*record)->record.value.bytes.end());
          client_.check(atomic().read(place, (*record)->record.offset, value), Checker::transactions);
          found.emplace_back((*record)->record.offset, value);
        }
      }
      idle = result.fetched.empty() ? idle + 1 : 0;
    }
    co_return consumer.position(place.topic, place.partition) >= end;
  }

  // In a healed world every transaction comes to an end, also those that were left open.
  io::Task<void> read_at_last() {
    if (number_ != 0 || made_.size() != topics.size()) co_return;
    while (client_.workload().transactors_writing > 0) co_await client_.between_attempts();
    Atomic::Records records;
    for (const char* topic : topics) {
      for (std::int32_t index = 0; index < partitions; ++index) {
        const Place place{topic, index};
        bool is_read = false;
        for (int attempt = 0; attempt < final_attempts_max && !is_read; ++attempt) {
          const std::optional<Offset> end = co_await stable_end(place);
          if (end) is_read = co_await read_all(place, *end, records);
          if (!is_read) co_await client_.between_attempts();
        }
        if (!is_read)
          client_.check(fmt::format("in a healed world: a transaction in {}-{} does not end", topic, index),
                        Checker::transactions);
      }
    }
    for (const std::string& wrong : atomic().check_final(records)) client_.check(wrong, Checker::transactions);
  }

  std::uint32_t number_;
  bool joins_ = true;
  NodeId coordinator_ = no_node;
  Life life_;
  std::unique_ptr<client::Cluster> connections_;
  std::optional<HeldUp> held_up_;
  std::set<std::string> made_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_transactor(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Transactor>(process, workload, random);
}

}  // namespace highwater::sim
