// A share partition with a dead-letter topic, between its consumer, its coordinator and that topic's leader.
#include <doctest/doctest.h>

#include <variant>
#include <vector>

#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/remote/reads/test_tier.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/engine/share/test_dead_letter_topics.h"
#include "broker/engine/test_node/test_rig.h"
#include "broker/machines/share/test_dead_letters.h"
#include "broker/machines/share_state/batches.h"

namespace highwater::engine {
namespace {

using share::DeadLetterObstacle;
using StoredBatches = std::vector<share_state::Batch>;
using Letters = std::vector<std::string>;

constexpr Duration beyond_longest_backoff = Duration::from_seconds(6);

struct StoredState final : SharePersister {
  StoredState() { state.start_offset = 0; }

  io::Future<share_state::Outcome> call(share_state::Key, share_state::Operation operation) override {
    if (const auto* write = std::get_if<share_state::Write>(&operation)) {
      state.start_offset = std::max(state.start_offset, write->start_offset);
      state.batches = share_state::merged(state.batches, write->batches, state.start_offset);
    }
    return io::Future<share_state::Outcome>::ready(state);
  }

  share_state::Outcome state;
};

// One member at a time, on one partition.
struct RejectingGroup {
  explicit RejectingGroup(TestNode& on)
      : node(on),
        shares({on.cores(), 0, std::make_shared<ShareNode>(on.cores(), configs::ConfigMap()), cluster.image, on.host(),
                on.router(), persister, topics, Logger(silent_log_sink(), "test")}) {
    cluster.set_for_group("errors.deadletterqueue.copy.record.enable", "true");
    join();
  }

  void join() { caller = {shares.node().begin_fetch({"group", "member"}, connection)->member, {}}; }
  io::Task<std::vector<share::Acquired>> fetch() {
    const ShareFetchOptions options{.budget = {{.max_records = 10, .batch_size = 10}, 1 << 20},
                                    .deadline = node.reactor().now() + Duration::from_seconds(2)};
    std::vector<TopicPartition> parts{test_partition()};
    auto outcomes = co_await shares.fetch(caller, std::move(parts), options);
    co_return std::move(outcomes.front().acquired);
  }
  io::Task<void> reject(Offset first, Offset last) {
    const std::vector<ShareAcks> parts{{test_partition(), {{first, last, {3}}}}};
    const std::vector<ShareError> errors = co_await shares.acknowledge(caller, parts);
    CHECK(errors.front().code == ErrorCode::none);
  }
  SharePartitionSample sample() const { return shares.leader().drivers().begin()->second->sample(); }
  // "offset:value" of each.
  Letters letters() const {
    Letters all;
    for (const Slice& batch : topics.batches)
      for (const share::DeadLetterContent& letter : share::read_dead_letters(batch))
        all.push_back(letter.headers.at("__dlq.errors.offset") + ':' + letter.value.value_or("-"));
    return all;
  }

  TestNode& node;
  share::DeadLetterMetadata cluster;
  StoredState persister;
  TestDeadLetterTopics topics;
  SharePartitions shares;
  ShareNode::Connection connection;
  ShareCaller caller;
};

io::Task<void> start_with_jobs(TestNode& node, const Letters& values) {
  co_await node.start(1, 0);
  for (const std::string& value : values) co_await node.append(one_record(value));
}

const Letters three_jobs{"a", "b", "c"};

io::Task<void> overcome_obstacles(TestNode& node) {
  co_await start_with_jobs(node, three_jobs);
  RejectingGroup group(node);
  co_await group.fetch();
  co_await group.reject(1, 2);
  group.connection.reset();
  co_await pause(node, beyond_longest_backoff);
  CHECK(group.sample().obstacle == DeadLetterObstacle::topic_missing);
  group.cluster.create_topic(1);
  group.topics.error = ErrorCode::not_enough_replicas;
  co_await pause(node, beyond_longest_backoff);
  CHECK(group.sample().obstacle == DeadLetterObstacle::produce_failed);
  CHECK(group.sample().records_archiving == 2);
  CHECK(group.persister.state.batches == StoredBatches{{0, 0, 0, 1}, {1, 2, 3, 1}});
  group.topics.error = ErrorCode::none;
  co_await pause(node, beyond_longest_backoff);
  CHECK(group.letters() == Letters{"1:b", "2:c"});
  CHECK(group.persister.state.batches == StoredBatches{{0, 0, 0, 1}, {1, 2, 4, 1}});
  CHECK(group.shares.leader().drivers().empty());
}

TEST_CASE("a rejection is confirmed at once, and archived only after its dead letter, also without members") {
  Rig().run(overcome_obstacles);
}

io::Task<void> clear_the_name(TestNode& node) {
  co_await start_with_jobs(node, three_jobs);
  RejectingGroup group(node);
  co_await group.fetch();
  co_await group.reject(0, 2);
  group.cluster.set_for_group("errors.deadletterqueue.topic.name", "");
  co_await pause(node, beyond_longest_backoff);
  CHECK(group.persister.state.batches == StoredBatches{{0, 2, 4, 1}});
  CHECK(group.letters().empty());
}

TEST_CASE("clearing the name of the dead-letter topic archives the pending records") { Rig().run(clear_the_name); }

io::Task<void> reset_while_pending(TestNode& node) {
  co_await start_with_jobs(node, three_jobs);
  RejectingGroup group(node);
  for (const bool rejoins : {true, false}) {
    co_await group.fetch();
    co_await group.reject(0, 2);
    group.connection.reset();
    co_await pause(node, Duration::from_seconds(1));
    group.persister.state.batches.clear();
    if (!rejoins) break;
    group.join();
    const auto acquired = co_await group.fetch();
    CHECK(acquired == std::vector<share::Acquired>{{0, 2, 1}});
  }
  group.cluster.create_topic(1);
  co_await pause(node, beyond_longest_backoff);
  CHECK(group.persister.state.batches.empty());
  CHECK(group.shares.leader().drivers().empty());
}

TEST_CASE("pending dead letters neither hide nor overwrite a reset of the offsets") { Rig().run(reset_while_pending); }

template <ErrorCode refusal>
io::Task<void> shrink_refused_batches(TestNode& node) {
  const std::string fitting(600, 'f');
  const Letters values{fitting, std::string(2000, 'x'), fitting};
  co_await start_with_jobs(node, values);
  RejectingGroup group(node);
  group.cluster.create_topic(1);
  group.topics.batch_bytes_max = 1000;
  group.topics.refusal = refusal;
  co_await group.fetch();
  co_await group.reject(0, 2);
  co_await pause(node, beyond_longest_backoff);
  CHECK(group.letters() == Letters{"0:" + fitting, "1:-", "2:" + fitting});
  CHECK(group.shares.leader().counters().dead_letters.at("group").missing_copies == 1);
}

TEST_CASE("only the records that the leader refuses for their size or content lose their copy") {
  Rig().run(shrink_refused_batches<ErrorCode::message_too_large>);
  Rig().run(shrink_refused_batches<ErrorCode::invalid_record>);
}

io::Task<void> resume_with_remote_source(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  log.add(2);
  co_await tier.roll(log);
  log.add(2);
  co_await tier.roll(log);
  co_await tier.lead(log);
  RejectingGroup group(node);
  group.cluster.create_topic(1);
  group.persister.state.batches = {{0, 0, 3, 1}, {1, 2, 2, 1}, {3, 3, 3, 5}};
  co_await group.fetch();
  co_await pause(node, beyond_longest_backoff);
  const DeadLetterCounters& counters = group.shares.leader().counters().dead_letters.at("group");
  CHECK(counters.records == 2);
  CHECK(counters.missing_copies == 0);
  CHECK(group.sample().records_archiving == 0);
}

TEST_CASE("a new leader writes the stored dead letters, with copies from remote segments") {
  Rig().run(resume_with_remote_source);
}

}  // namespace
}  // namespace highwater::engine
