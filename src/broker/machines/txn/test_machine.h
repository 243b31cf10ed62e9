// For tests of the machine of transactions: requests as the door hands them on, a host that brings producer ids and
// writes markers, and a log that another machine can load. Only these tests move the clock.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/txn/txn_machine.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"

namespace highwater::txn::test {

class SilentSink final : public LogSink {
 public:
  LogLevel threshold() const override { return LogLevel::fatal; }
  void write(const LogLine& /*line*/) override {}
};

inline metadata::ImageHandle cluster_at(std::int16_t transaction_version) {
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  messages::FeatureLevelRecord record;
  record.name = "transaction.version";
  record.feature_level = transaction_version;
  REQUIRE(delta.apply({record, 0}).has_value());
  return delta.finish({.offset = 5, .epoch = 1});
}

inline constexpr std::int32_t minute_ms = 60'000;

class Node {
 public:
  explicit Node(std::int16_t transaction_version = 2, TxnSettings settings = {})
      : version_(transaction_version), machine(settings, Logger(sink_, "txn")) {}

  // A node that has just loaded what others wrote.
  static std::unique_ptr<Node> loaded(const std::vector<StateRecord>& log, std::int16_t transaction_version = 2) {
    auto node = std::make_unique<Node>(transaction_version);
    node->replay(log);
    node->start();
    return node;
  }
  void replay(const std::vector<StateRecord>& log) {
    for (const StateRecord& record : log) {
      coordination::StoredRecord stored;
      stored.key = record.key;
      if (record.value) stored.value = *record.value;
      machine.replay(stored);
    }
  }
  Node& start() {
    machine.on_loaded(cluster_at(version_), now);
    return *this;
  }

  void send(Request what, std::string id = "t") {
    machine.on_request(++last_, std::move(id), std::move(what), now);
    serve();
  }
  // Of the newest request; REQUIREs that it was answered.
  Answer answer() {
    const std::vector<Answered> answers = machine.take_answers();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].request == last_);
    return answers[0].answer;
  }
  bool is_waiting() const { return machine.next_deadline() <= now.instant + Duration::from_ms(100); }

  Answer init(std::optional<Producer> expected = {}, std::int32_t timeout_ms = minute_ms) {
    send(InitProducer{timeout_ms, expected});
    return answer();
  }
  Answer add(Producer producer, const std::string& topic = "a", std::int32_t partition = 0) {
    send(AddPartitions{producer, {{topic, {partition}}}, version_ >= 2 ? version_ : std::int16_t{0}});
    return answer();
  }
  Answer end(Producer producer, TransactionEnd end) {
    send(EndTransaction{producer, end, version_ >= 2 ? version_ : std::int16_t{0}});
    return answer();
  }
  Answer commit(Producer producer) { return end(producer, TransactionEnd::committed); }
  Answer abort(Producer producer) { return end(producer, TransactionEnd::aborted); }

  // Markers for all that was decided; how many.
  std::size_t write_markers() {
    const std::vector<Ending> endings = machine.take_endings();
    for (const Ending& ending : endings) machine.on_markers_written(ending.transactional_id, ending.producer, now);
    serve();
    return endings.size();
  }

  // Everything that is due by then, in its own time.
  void pass(Duration time) {
    const Instant end = now.instant + time;
    while (machine.next_deadline() <= end) {
      const Instant next = std::max(now.instant, machine.next_deadline());
      now.wall.ms += (next - now.instant).ms();
      now.instant = next;
      machine.tick(now);
      serve();
    }
    now.wall.ms += (end - now.instant).ms();
    now.instant = end;
  }

  const Transaction& state(std::string_view id = "t") const {
    const Transaction* found = machine.find(id);
    REQUIRE(found != nullptr);
    return *found;
  }
  // What the machine has written so far.
  const std::vector<StateRecord>& log() {
    for (StateRecord& record : machine.take_records()) log_.push_back(std::move(record));
    return log_;
  }

  Now now{Instant{1'000'000'000'000}, WallTime{5'000'000'000}};
  ProducerId next_id = 1000;
  bool has_ids = true;

 private:
  void serve() {
    while (has_ids && machine.needs_producer_id()) machine.on_producer_id(next_id++, now);
  }

  SilentSink sink_;
  std::int16_t version_;
  RequestId last_ = 0;
  std::vector<StateRecord> log_;

 public:
  TxnMachine machine;
};

}  // namespace highwater::txn::test
