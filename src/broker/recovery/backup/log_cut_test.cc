#include "broker/recovery/backup/log_cut.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/protocol/records/batch_builder.h"

namespace highwater::node::backup {
namespace {

using txn::State;
constexpr ProducerId writer = 7;
constexpr std::int64_t moment_ms = 1000;
constexpr std::int64_t producers_clock_ms = 5000;

// One record per batch, from offset 0. The part that stays was read between the times 900 and 910.
class GrownLog {
 public:
  explicit GrownLog(std::string topic = "orders") : cut_({std::move(topic), 0, {moment_ms}, {900}, {910}}, {}) {}

  GrownLog& plain(std::int64_t time_ms) { return add({}, time_ms); }
  GrownLog& data(ProducerId producer = writer, std::int16_t epoch = 3) {
    return add({.producer_id = producer, .producer_epoch = epoch, .base_sequence = 0, .transactional = true},
               producers_clock_ms);
  }
  GrownLog& marker(std::int64_t time_ms) {
    return add({.producer_id = writer, .producer_epoch = 3, .transactional = true, .control = true}, time_ms);
  }
  // -1: undecided.
  Offset end(const Transactions& transactions = {}) const {
    return cut_.decide(transactions).value_or(LogPlace{.offset = -1}).offset;
  }

 private:
  GrownLog& add(const records::BatchOptions& options, std::int64_t time_ms) {
    const std::vector<std::uint8_t> bytes = records::single_record_batch(options, {.timestamp = time_ms});
    ++next_.offset;
    next_.position += bytes.size();
    has_ended_ = has_ended_ || !cut_.add(*records::BatchScanner(bytes).next(), next_);
    return *this;
  }

  LogCut cut_;
  LogPlace next_;
  bool has_ended_ = false;
};

Transactions coordinator_has(State state, std::int64_t started_ms = 950, std::int64_t updated_ms = 960,
                             std::int32_t index = 0) {
  txn::Transaction transaction;
  transaction.producer = {writer, 3};
  transaction.state = state;
  transaction.partitions["orders"].insert(index);
  transaction.started_ms = started_ms;
  transaction.updated_ms = updated_ms;
  return {{writer, transaction}};
}

TEST_CASE("only the node's own timestamps end a log") {
  CHECK(GrownLog().plain(999).plain(producers_clock_ms).end() == 2);
  CHECK(GrownLog().data().marker(moment_ms).plain(0).marker(moment_ms + 1).plain(0).end() == 3);
  for (const char* topic : {"__consumer_offsets", "__transaction_state", "__share_group_state"})
    CHECK(GrownLog(topic).plain(moment_ms).plain(moment_ms + 1).plain(0).end() == 1);
}

TEST_CASE("the batches of an open transaction stay only if its coordinator would end it") {
  GrownLog log;
  log.plain(0).data().plain(0).data().marker(moment_ms + 1);
  CHECK(log.end(coordinator_has(State::ongoing)) == 4);
  CHECK(log.end(coordinator_has(State::prepare_commit)) == 4);
  CHECK(log.end() == 1);
  CHECK(log.end(coordinator_has(State::ongoing, 950, 960, 1)) == 1);
  CHECK(log.end(coordinator_has(State::complete_commit)) == 1);
}

TEST_CASE("a decided transaction does not get the batches of the next one") {
  const Transactions decided = coordinator_has(State::prepare_commit);
  CHECK(GrownLog().data().marker(950).data().end(decided) == 3);
  CHECK(GrownLog().data().marker(960).data().end(decided) == 2);
  CHECK(GrownLog().data(writer, 2).end(coordinator_has(State::prepare_abort, 800, 810)) == 1);
  CHECK(GrownLog().data(writer, 4).end(decided) == 0);
  CHECK(GrownLog().data().end(coordinator_has(State::prepare_commit, 800, 899)) == 0);
}

TEST_CASE("equal timestamps decide nothing, unless the log ends before") {
  const Transactions at_once = coordinator_has(State::prepare_commit, 960, 960);
  CHECK(GrownLog().marker(960).data().end(at_once) == -1);
  CHECK(GrownLog().data().end(coordinator_has(State::prepare_commit, 800, 905)) == -1);
  CHECK(GrownLog().marker(960).data(writer + 1).data().end(at_once) == 1);
}

}  // namespace
}  // namespace highwater::node::backup
