// What a producer is answered in each state of its transaction, with and without epochs that rise with every end.
#include "broker/machines/txn/txn_machine.h"

#include <doctest/doctest.h>

#include <array>

#include "broker/machines/txn/test_machine.h"
#include "common/foundation/base/random.h"

namespace highwater::txn {
namespace {

using test::Node;

constexpr Producer first{1000, 0};
// Of transaction.version.
constexpr std::array<std::int16_t, 3> all_versions = {0, 1, 2};
constexpr std::array<std::int16_t, 2> old_and_new = {0, 2};

Producer older(Producer producer) { return {producer.id, static_cast<std::int16_t>(producer.epoch - 1)}; }

TEST_CASE("a new producer does not wait for the abort of a transaction without partitions") {
  for (const std::int16_t version : old_and_new) {
    Node node(version);
    node.start().init();
    node.send(AddPartitions{first, {}, version});
    REQUIRE(node.answer().error == ErrorCode::none);
    CHECK(node.init().producer == Producer{first.id, 2});
  }
}

TEST_CASE("the checks notice a reversed decision, a lost partition and an epoch that overflows") {
  const Transaction decided{.producer = first, .state = State::prepare_commit, .partitions = {{"a", {0, 1}}}};
  const auto violation = [](const Transaction& old, const Transaction& next) {
    const Violation found = transition_violation(old, next);
    return std::string(found != nullptr ? found : "");
  };
  Transaction open = decided;
  open.state = State::ongoing;
  CHECK(violation(open, decided) == "");
  CHECK(violation(decided, {.producer = first, .state = State::complete_abort}).contains("cannot follow"));
  open.partitions["b"] = {0};
  CHECK(violation(open, decided).contains("lost a partition"));
  CHECK(violation({.producer = {7, last_client_epoch}}, {.producer = {7, INT16_MAX}}).contains("cannot be fenced"));
  CHECK(violation({.producer = {7, INT16_MAX}}, {.producer = {7, INT16_MIN}}).contains("epoch fell"));
  CHECK(violation({.producer = {7, 5}}, {.producer = {8, 0}}).contains("before its epochs were exhausted"));
}

}  // namespace

TEST_CASE("a transaction is begun by its first partition and complete when all markers are written") {
  Node node;
  node.start();
  CHECK(node.init().producer == first);
  CHECK(node.state().state == State::empty);
  CHECK(node.add(first, "a", 0).error == ErrorCode::none);
  CHECK(node.add(first, "b", 3).error == ErrorCode::none);
  CHECK(node.state().state == State::ongoing);
  CHECK(node.state().partitions == Partitions{{"a", {0}}, {"b", {3}}});
  const Answer committed = node.commit(first);
  CHECK(committed.error == ErrorCode::none);
  CHECK(committed.producer == Producer{1000, 1});
  CHECK(node.state().state == State::prepare_commit);
  const std::vector<Ending> endings = node.machine.take_endings();
  REQUIRE(endings.size() == 1);
  CHECK(endings[0].producer == Producer{1000, 1});
  CHECK(endings[0].end == TransactionEnd::committed);
  CHECK(endings[0].version == 2);
  CHECK(count(endings[0].partitions) == 2);
  node.machine.on_markers_written("t", {1000, 0}, node.now);
  CHECK(node.state().state == State::prepare_commit);  // of an older transaction
  node.machine.on_markers_written("t", {1000, 1}, node.now);
  CHECK(node.state().state == State::complete_commit);
  CHECK(node.state().partitions.empty());
}

TEST_CASE("below transaction version 2 the epoch stays when a transaction ends") {
  Node node(1);
  node.start();
  node.init();
  node.add(first);
  CHECK(node.abort(first).producer == Producer{});
  CHECK(node.write_markers() == 1);
  CHECK(node.state().state == State::complete_abort);
  CHECK(node.state().producer == first);
  CHECK(node.abort(first).error == ErrorCode::none);  // again: its answer was lost
  CHECK(node.commit(first).error == ErrorCode::invalid_txn_state);
  CHECK(node.add(first).error == ErrorCode::none);
}

TEST_CASE("whoever asks with a wrong id or epoch changes nothing") {
  for (const std::int16_t version : old_and_new) {
    CAPTURE(version);
    Node node(version);
    node.start();
    CHECK(node.add(first).error == ErrorCode::invalid_producer_id_mapping);
    CHECK(node.commit(first).error == ErrorCode::invalid_producer_id_mapping);
    node.init();
    const Producer newer = node.init().producer;
    CHECK(newer == Producer{1000, 1});
    node.add(newer);
    const std::size_t written = node.log().size();
    for (const Producer stranger : {first, Producer{1000, 2}, Producer{1000, -1}}) {
      CHECK(node.add(stranger).error == ErrorCode::producer_fenced);
      CHECK(node.commit(stranger).error == ErrorCode::producer_fenced);
      CHECK(node.abort(stranger).error == ErrorCode::producer_fenced);
    }
    CHECK(node.add({7, 0}).error == ErrorCode::invalid_producer_id_mapping);
    CHECK(node.abort({7, 0}).error == ErrorCode::invalid_producer_id_mapping);
    CHECK(node.log().size() == written);
  }
}

// The table above endTransaction in Kafka's TransactionCoordinator.
TEST_CASE("with rising epochs an end that comes again is told from one that was not asked for") {
  const auto in_state = [](State state) {
    auto node = std::make_unique<Node>();
    node->start();
    Producer now = node->init().producer;
    if (state == State::empty) return std::pair(std::move(node), now);
    node->add(now);
    now =
        node->end(now, state == State::complete_commit ? TransactionEnd::committed : TransactionEnd::aborted).producer;
    CHECK(node->write_markers() == 1);
    CHECK(node->state().state == state);
    return std::pair(std::move(node), now);
  };
  struct Row {
    State state;
    ErrorCode abort_again, abort, commit_again, commit;
  };
  constexpr auto none = ErrorCode::none;
  constexpr auto fenced = ErrorCode::producer_fenced;
  constexpr auto invalid = ErrorCode::invalid_txn_state;
  for (const Row& row :
       {Row{State::empty, fenced, none, fenced, invalid}, Row{State::complete_abort, none, none, invalid, invalid},
        Row{State::complete_commit, invalid, none, none, invalid}}) {
    CAPTURE(state_name(row.state));
    {
      auto [node, now] = in_state(row.state);
      const Answer again = node->abort(older(now));
      CHECK(again.error == row.abort_again);
      if (again.error == none) CHECK(again.producer == now);
    }
    {
      auto [node, now] = in_state(row.state);
      CHECK(node->commit(older(now)).error == row.commit_again);
      CHECK(node->commit(now).error == row.commit);
      // Without partitions there is nothing to mark: the transaction has ended at once.
      const Answer aborted = node->abort(now);
      CHECK(aborted.error == row.abort);
      CHECK(aborted.producer.epoch == now.epoch + 1);
      CHECK(node->state().state == State::complete_abort);
      CHECK(node->state().producer == aborted.producer);
    }
  }
}

TEST_CASE("an old client's EndTxn that comes late does not end its next transaction") {
  const auto commit_over = [](Connection connection) {
    return EndTransaction{first, TransactionEnd::committed, 0, connection};
  };
  const auto add_over = [](Connection connection) { return AddPartitions{first, {{"a", {0}}}, 0, connection}; };
  Node node(1);
  node.start();
  const Connection older = node.now.instant + Duration::from_ms(1), newer = node.now.instant + Duration::from_ms(2);
  node.init();
  node.send(add_over(older));
  CHECK(node.answer().error == ErrorCode::none);
  node.send(commit_over(newer));  // again, as the first one was not answered
  CHECK(node.answer().error == ErrorCode::none);
  node.write_markers();
  node.send(add_over(newer));
  CHECK(node.answer().error == ErrorCode::none);
  for (const TransactionEnd end : {TransactionEnd::committed, TransactionEnd::aborted}) {
    node.send(EndTransaction{first, end, 0, older});
    CHECK(node.answer().error == ErrorCode::network_exception);
    CHECK(node.state().state == State::ongoing);
  }
  node.send(commit_over(newer));
  CHECK(node.answer().error == ErrorCode::none);
  CHECK(node.state().state == State::prepare_commit);
}

TEST_CASE("a new coordinator has a commit over an old connection repeated, and aborts nothing") {
  for (const std::int16_t version : all_versions) {
    CAPTURE(version);
    Node node(version);
    node.start();
    node.init();
    node.send(AddPartitions{first, {{"a", {0}}}, 0});
    const auto other = Node::loaded(node.log(), version);
    other->send(EndTransaction{first, TransactionEnd::committed, 0, Connection{1}});
    CHECK(other->answer().error == ErrorCode::network_exception);
    CHECK(other->state().state == State::ongoing);
    other->send(EndTransaction{first, TransactionEnd::committed, 0, other->now.instant + Duration::from_ms(1)});
    CHECK(other->answer().error == ErrorCode::none);
    CHECK(other->state().state == State::prepare_commit);
  }
}

// As when Flink commits a checkpoint's transaction with another producer.
TEST_CASE("the first transaction of an epoch can be committed over any connection") {
  Node node(1);
  node.start();
  node.init();
  node.send(AddPartitions{first, {{"a", {0}}}, 0, node.now.instant + Duration::from_ms(1)});
  CHECK(node.answer().error == ErrorCode::none);
  node.send(EndTransaction{first, TransactionEnd::committed, 0, Connection{1}});
  CHECK(node.answer().error == ErrorCode::none);
  CHECK(node.state().state == State::prepare_commit);
}

TEST_CASE("a new coordinator refuses a commit over a connection older than the one that added partitions") {
  Node node(1);
  node.start();
  node.init();
  const auto other = Node::loaded(node.log(), 1);
  const Connection before{1}, after = other->now.instant + Duration::from_ms(1);
  other->send(AddPartitions{first, {{"a", {0}}}, 0, after});
  CHECK(other->answer().error == ErrorCode::none);
  other->send(EndTransaction{first, TransactionEnd::committed, 0, before});
  CHECK(other->answer().error == ErrorCode::network_exception);
  CHECK(other->state().state == State::ongoing);
  other->send(EndTransaction{first, TransactionEnd::committed, 0, after});
  CHECK(other->answer().error == ErrorCode::none);
  CHECK(other->state().state == State::prepare_commit);
}

TEST_CASE("a client may go on with its transaction over a connection from before the coordinator was loaded") {
  Node node(1);
  node.start();
  node.init();
  node.add(first);
  const auto other = Node::loaded(node.log(), 1);
  const Connection before{1};
  other->send(AddPartitions{first, {{"b", {0}}}, 0, before});
  CHECK(other->answer().error == ErrorCode::none);
  other->send(EndTransaction{first, TransactionEnd::committed, 0, before});
  CHECK(other->answer().error == ErrorCode::none);
  CHECK(other->state().state == State::prepare_commit);
}

TEST_CASE("a request that meets the end of a transaction waits for it") {
  Node node;
  node.start();
  node.init();
  node.add(first);
  const Producer next = node.commit(first).producer;
  node.send(AddPartitions{next, {{"a", {1}}}, 2});
  CHECK(node.machine.take_answers().empty());
  CHECK(node.write_markers() == 1);
  CHECK(node.answer().error == ErrorCode::none);
  CHECK(node.state().state == State::ongoing);
  CHECK(node.state().partitions == Partitions{{"a", {1}}});
}

TEST_CASE("a request waits for the end of a transaction as long as clients would before they ask again") {
  Node node;
  node.start();
  node.init();
  node.add(first);
  const Producer next = node.commit(first).producer;
  node.send(AddPartitions{next, {{"a", {1}}}, 2});
  node.pass(Duration::from_ms(60));
  CHECK(node.machine.take_answers().empty());
  node.send(AddPartitions{next, {{"a", {2}}}, 2}, "other");
  CHECK(node.answer().error == ErrorCode::invalid_producer_id_mapping);
  node.pass(Duration::from_ms(50));
  const auto answers = node.machine.take_answers();
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].answer.error == ErrorCode::concurrent_transactions);
  CHECK(node.write_markers() == 1);
  CHECK(node.machine.take_answers().empty());
  CHECK(node.state().state == State::complete_commit);
}

TEST_CASE("a request that had to wait for a producer id first waits no longer for the end of a transaction") {
  Node node;
  node.start();
  Producer exhausted = node.init().producer;
  while (exhausted.epoch < last_client_epoch) exhausted = node.init(exhausted).producer;
  node.add(exhausted);
  node.send(InitProducer{test::minute_ms, {}}, "other");
  const Producer other = node.answer().producer;
  node.send(AddPartitions{other, {{"a", {0}}}, 2}, "other");
  node.send(EndTransaction{other, TransactionEnd::committed, 2}, "other");
  CHECK(node.machine.take_answers().size() == 2);
  node.has_ids = false;
  node.send(InitProducer{test::minute_ms, {}});  // fences the open transaction, which takes another id
  node.pass(Duration::from_ms(40));
  node.send(InitProducer{test::minute_ms, {}}, "other");
  node.has_ids = true;
  node.pass(Duration::from_ms(10));
  node.machine.on_producer_id(2000, node.now);
  CHECK(node.machine.take_answers().empty());
  node.pass(Duration::from_ms(60));
  CHECK(node.machine.take_answers().size() == 1);
}

TEST_CASE("a jump of the wall clock changes no transaction's timeout") {
  for (const std::int64_t jump_ms : {864'000'000, -864'000'000}) {
    CAPTURE(jump_ms);
    Node node;
    node.start();
    node.init();
    node.add(first);
    node.now.wall.ms += jump_ms;
    node.pass(Duration::from_seconds(50));
    CHECK(node.state().state == State::ongoing);
    node.pass(Duration::from_seconds(30));
    CHECK(node.state().state == State::prepare_abort);
  }
}

TEST_CASE("a coordinator that takes over gives a transaction the rest of its timeout, and never more than all of it") {
  Node node;
  node.start();
  node.init();
  node.add(first);
  const auto is_open_after = [&](std::int64_t wall_ms, std::int64_t doubted_ms, std::int64_t seconds) {
    Node other;
    other.replay(node.log());
    other.now.wall.ms += wall_ms;
    other.now.doubted_ms = doubted_ms;
    other.start().pass(Duration::from_seconds(seconds));
    return other.state().state == State::ongoing;
  };
  CHECK(is_open_after(30'000, 0, 25));
  CHECK_FALSE(is_open_after(30'000, 0, 45));
  // Begun by a clock that was ahead.
  CHECK(is_open_after(-864'000'000, 0, 55));
  CHECK_FALSE(is_open_after(-864'000'000, 0, 75));
  // This clock has jumped ahead.
  CHECK(is_open_after(864'000'000, 864'000'000, 55));
  CHECK_FALSE(is_open_after(864'000'000, 0, 15));
}

TEST_CASE("a producer that begins anew aborts what it left open, and is the next epoch") {
  for (const std::int16_t version : all_versions) {
    CAPTURE(version);
    Node node(version);
    node.start();
    node.init();
    node.add(first);
    node.send(InitProducer{test::minute_ms, {}});
    CHECK(node.machine.take_answers().empty());
    CHECK(node.state().state == State::prepare_abort);
    CHECK(node.state().producer == Producer{1000, 1});  // fenced already
    CHECK(node.write_markers() == 1);
    CHECK(node.answer().producer == Producer{1000, 2});
    CHECK(node.state().state == State::empty);
  }
}

TEST_CASE("a producer that goes on after an error gets the next epoch once, however often it asks") {
  Node node;
  node.start();
  node.init();
  CHECK(node.init(first).producer == Producer{1000, 1});
  CHECK(node.init(first).producer == Producer{1000, 1});
  CHECK(node.init(Producer{1000, 1}).producer == Producer{1000, 2});
  CHECK(node.init(first).error == ErrorCode::producer_fenced);
  CHECK(node.init(Producer{1, 0}).error == ErrorCode::producer_fenced);
  // One that was fenced must not touch the transaction of its successor.
  node.add({1000, 2});
  CHECK(node.init(first).error == ErrorCode::producer_fenced);
  CHECK(node.init(Producer{1000, 1}).producer == Producer{1000, 2});
  CHECK(node.state().state == State::ongoing);
}

TEST_CASE("a transaction that is open for too long is aborted and its producer fenced") {
  Node node;
  node.start();
  node.init({}, 15'000);
  node.add(first);
  node.pass(Duration::from_ms(14'000));
  CHECK(node.state().state == State::ongoing);
  node.pass(Duration::from_ms(10'000));
  CHECK(node.state().state == State::prepare_abort);
  CHECK(node.write_markers() == 1);
  CHECK(node.commit(first).error == ErrorCode::invalid_txn_state);
  CHECK(node.add(first).error == ErrorCode::producer_fenced);
}

TEST_CASE("before its epochs are used up a producer gets another id") {
  for (const std::int16_t version : old_and_new) {
    CAPTURE(version);
    Node node(version);
    node.start();
    Producer now = node.init().producer;
    while (now.epoch < last_client_epoch) now = node.init(now).producer;
    CHECK(now == Producer{1000, 32766});
    if (version == 2) {
      node.add(now);
      const Answer committed = node.commit(now);
      CHECK(committed.producer == Producer{1001, 0});
      CHECK(node.state().producer == Producer{1000, INT16_MAX});  // of the markers
      CHECK(node.write_markers() == 1);
      CHECK(node.state().producer == Producer{1001, 0});
      CHECK(node.commit(now).producer == Producer{1001, 0});  // again
      CHECK(node.add({1001, 0}).error == ErrorCode::none);
    } else {
      CHECK(node.init(now).producer == Producer{1001, 0});
      CHECK(node.init(now).producer == Producer{1001, 0});  // again
    }
  }
}

TEST_CASE("a producer whose epochs are used up can still be fenced") {
  for (const std::int16_t version : old_and_new) {
    CAPTURE(version);
    Node node(version);
    node.start();
    Producer now = node.init().producer;
    while (now.epoch < last_client_epoch) now = node.init(now).producer;
    node.add(now);
    node.pass(Duration::from_seconds(120));
    CHECK(node.state().producer == Producer{1000, INT16_MAX});
    CHECK(node.write_markers() == 1);
    const Producer next = node.init().producer;
    CHECK(next.id != 1000);
    CHECK(next.epoch < 2);
    CHECK(node.add(now).error == ErrorCode::invalid_producer_id_mapping);
  }
}

TEST_CASE("a new producer waits for its id, and hears when none can be had") {
  Node node;
  node.start();
  node.has_ids = false;
  node.send(InitProducer{test::minute_ms, {}});
  CHECK(node.machine.take_answers().empty());
  CHECK(node.machine.needs_producer_id());
  node.machine.on_no_producer_id();
  CHECK(node.answer().error == ErrorCode::coordinator_load_in_progress);
  CHECK(node.machine.find("t") == nullptr);
  node.has_ids = true;
  CHECK(node.init().producer == first);
}

TEST_CASE("a partition asks whether it belongs to the transaction") {
  Node node;
  node.start();
  node.init();
  node.add(first, "a", 0);
  const auto ask = [&](Producer producer, const Partitions& partitions) {
    return node.machine.verify("t", producer, partitions);
  };
  CHECK(ask(first, {{"a", {0}}}).missing.empty());
  CHECK(ask(first, {{"a", {0, 1}}, {"b", {0}}}).missing == Partitions{{"a", {1}}, {"b", {0}}});
  CHECK(ask({1000, 1}, {}).error == ErrorCode::producer_fenced);
  CHECK(ask({1, 0}, {}).error == ErrorCode::invalid_producer_id_mapping);
  const Producer next = node.commit(first).producer;
  CHECK(ask(next, {{"a", {0}}}).error == ErrorCode::concurrent_transactions);
  node.write_markers();
  CHECK(ask(next, {{"a", {0}}}).missing == Partitions{{"a", {0}}});
}

TEST_CASE("an id that is silent for long is forgotten, but not with an open transaction") {
  Node node;
  node.start();
  node.send(InitProducer{INT32_MAX, {}}, "open");
  const Producer open = node.answer().producer;
  node.send(AddPartitions{open, {{"a", {0}}}, 2}, "open");
  CHECK(node.answer().error == ErrorCode::none);
  node.init();
  node.pass(Duration::from_seconds(7 * 86'400 - 1));
  CHECK(node.machine.size() == 2);
  node.pass(Duration::from_seconds(2 * 3600));
  CHECK(node.machine.find("t") == nullptr);
  CHECK(node.machine.find("open") != nullptr);
  CHECK(Node::loaded(node.log())->machine.size() == 1);
}

TEST_CASE("an id is not forgotten because the wall clock jumped ahead") {
  Node node;
  node.start();
  node.init();
  node.now.wall.ms += 864'000'000;
  node.now.doubted_ms = 864'000'000;
  node.pass(Duration::from_seconds(2 * 3600));
  CHECK(node.machine.size() == 1);
  node.now.doubted_ms = 0;
  node.pass(Duration::from_seconds(2 * 3600));
  CHECK(node.machine.size() == 0);
}

TEST_CASE("a coordinator that takes over finishes what was decided") {
  for (const bool commits : {true, false}) {
    Node node;
    node.start();
    node.init();
    node.add(first, "a", 4);
    const Producer next = commits ? node.commit(first).producer : node.abort(first).producer;
    const auto other = Node::loaded(node.log());
    const std::vector<Ending> endings = other->machine.take_endings();
    REQUIRE(endings.size() == 1);
    CHECK(endings[0].producer == next);
    CHECK(endings[0].end == (commits ? TransactionEnd::committed : TransactionEnd::aborted));
    CHECK(endings[0].partitions == Partitions{{"a", {4}}});
    other->machine.on_markers_written("t", next, other->now);
    CHECK(other->state().state == (commits ? State::complete_commit : State::complete_abort));
    CHECK(other->add(next).error == ErrorCode::none);
  }
}

TEST_CASE("whatever producers do, a machine that loads the log knows the same") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const auto version = static_cast<std::int16_t>(1 + random.below(2));
    Node node(version);
    node.start();
    std::vector<Producer> known(3);
    for (int step = 0; step < 400; ++step) {
      const std::size_t who = random.below(3);
      const std::string id = "id-" + std::to_string(who);
      Producer& producer = known[who];
      const Producer asking = random.below(10) == 0 ? older(producer) : producer;
      const auto client = static_cast<std::int16_t>(version == 2 ? 2 : 0);
      switch (random.below(6)) {
        case 0:
          node.send(InitProducer{20'000, random.below(2) == 0 ? std::optional(asking) : std::nullopt}, id);
          break;
        case 1:
        case 2:
          node.send(AddPartitions{asking, {{"a", {static_cast<std::int32_t>(random.below(5))}}}, client}, id);
          break;
        case 3:
          node.send(EndTransaction{asking, random.below(2) == 0 ? TransactionEnd::committed : TransactionEnd::aborted,
                                   client},
                    id);
          break;
        case 4:
          node.write_markers();
          break;
        default:
          node.pass(Duration::from_ms(static_cast<std::int64_t>(random.below(3000))));
      }
      node.machine.take_answers();
      const Transaction* const known_now = node.machine.find(id);
      if (known_now != nullptr && random.below(20) != 0) producer = known_now->producer;
    }
    const auto other = Node::loaded(node.log(), version);
    CHECK(other->machine.size() == node.machine.size());
    node.machine.each(
        [&](const std::string& id, const Transaction& transaction) { CHECK(other->state(id) == transaction); });
  }
}

}  // namespace highwater::txn
