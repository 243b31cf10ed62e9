#include "client/library/read_to_end.h"

#include <doctest/doctest.h>

#include <set>
#include <vector>

namespace highwater::kafka {
namespace {

using Visits = std::vector<std::pair<std::int32_t, std::int64_t>>;  // partition and offset

// A consumer of topic "t". Offsets without a record are markers, aborted or compacted. A poll takes a second.
struct FakeConsumer {
  struct Log {
    std::set<std::int64_t> records;
    std::int64_t stable_end = 0;
  };

  Result<void> assign(const Partitions& partitions) {
    positions.clear();
    for (const Partition& partition : partitions) positions[partition.index] = 0;
    return {};
  }
  Result<void> seek(const Partition& partition, std::int64_t offset) {
    positions.at(partition.index) = offset;
    return {};
  }
  Result<void> seek_to(const Partition& partition, const Position& to) { return seek(partition, to.offset); }
  Result<void> pause(const Partitions& partitions) {
    for (const Partition& partition : partitions) paused.insert(partition.index);
    return {};
  }
  Result<void> resume(const Partitions& partitions) {
    for (const Partition& partition : partitions) paused.erase(partition.index);
    return {};
  }
  Result<std::int64_t> position(const Partition& partition) const { return positions.at(partition.index); }
  std::optional<std::int64_t> lag(const Partition&) const { return seconds > 0 ? std::optional(0) : std::nullopt; }
  std::string topic_id(const Partition&) const { return id; }
  std::optional<Error> trouble() const { return current_trouble; }

  Result<std::vector<Received>> poll(Milliseconds) {
    ++seconds;
    if (before_poll) before_poll();
    if (failure) return std::unexpected(*failure);
    std::vector<Received> records;
    for (auto& [index, position] : positions) {
      if (paused.contains(index) || current_trouble) continue;
      const Log& log = logs[index];
      for (const std::int64_t end = std::min(position + offsets_per_poll, log.stable_end); position < end; ++position)
        if (log.records.contains(position)) records.push_back({.topic = "t", .partition = index, .offset = position});
    }
    return records;
  }

  std::map<std::int32_t, Log> logs;
  std::map<std::int32_t, std::int64_t> positions;
  std::set<std::int32_t> paused;
  std::string id = "first";
  std::optional<Error> current_trouble, failure;
  std::function<void()> before_poll;
  std::int64_t offsets_per_poll = 100;
  std::int64_t seconds = 0;
};

struct ReadFixture {
  // By partition.
  void read_up_to(const std::vector<std::int64_t>& ends) {
    read = {.now = [this] { return Instant() + Duration::from_seconds(consumer.seconds); }};
    for (std::int32_t index = 0; const std::int64_t end : ends) range(index++).end = end;
  }
  ReadRange& range(std::int32_t index) { return read.ranges[{"t", index}]; }
  Result<void> run(const RecordVisitor& decide = {}) {
    return read_to_end(consumer, read, [&](const Received& record) {
      visits.emplace_back(record.partition, record.offset);
      return decide ? decide(record) : AfterRecord::go_on;
    });
  }

  FakeConsumer consumer;
  TopicRead read;
  Visits visits;
};

TEST_CASE_FIXTURE(ReadFixture, "a read ends behind the markers of transactions, and does not poll for empty ranges") {
  consumer.logs[0] = {{0, 1, 3}, 7};
  read_up_to({7, 0});
  REQUIRE(run());
  CHECK(visits == Visits{{0, 0}, {0, 1}, {0, 3}});
  CHECK(read.is_done());
  CHECK(consumer.seconds == 1);
  read_up_to({7});
  range(0).next = 7;
  REQUIRE(run());
  CHECK(consumer.seconds == 1);
}

TEST_CASE_FIXTURE(ReadFixture, "a read whose last offsets were compacted leaves later records to the next read") {
  consumer.logs[0] = {{1, 2, 8, 9}, 10};
  consumer.logs[1] = {{0}, 1};
  REQUIRE(consumer.assign({{"t", 0}, {"t", 1}}));
  read_up_to({5, 0});
  read.is_assigned = true;
  REQUIRE(run());
  CHECK(std::exchange(visits, {}) == Visits{{0, 1}, {0, 2}});
  CHECK(range(0).next == 5);
  CHECK(consumer.paused.size() == 2);
  read_up_to({10, 1});
  read.is_assigned = true;
  REQUIRE(run());
  CHECK(visits == Visits{{0, 8}, {0, 9}, {1, 0}});
}

TEST_CASE_FIXTURE(ReadFixture, "a slow read goes on for as long as it advances, unless it has a time limit") {
  consumer.logs[0] = {{199}, 200};
  consumer.offsets_per_poll = 1;
  read_up_to({200});
  REQUIRE(run());
  CHECK(visits == Visits{{0, 199}});
  read_up_to({200});
  read.time_limit = Milliseconds(30'000);
  CHECK(run().error().text == "Partition 0 of topic 't' was not read to its end in 30 s");
  CHECK(range(0).next == 30);
}

TEST_CASE_FIXTURE(ReadFixture, "an open transaction stalls a read, however busy a finished partition is") {
  consumer.logs[0] = {{0}, 1};
  consumer.logs[1] = {{0, 1}, 1};
  consumer.before_poll = [this] { consumer.logs[0].records.insert(consumer.logs[0].stable_end++); };
  read_up_to({1, 3});
  const Error error = run().error();
  CHECK(error.text == "Partition 1 of topic 't' has not advanced for 60 s: a transaction may be open");
  CHECK(error.is_transient());
  CHECK(consumer.seconds == 61);
  CHECK(visits == Visits{{0, 0}, {1, 0}});
}

TEST_CASE_FIXTURE(ReadFixture, "a read that fails reports the consumer's trouble") {
  read_up_to({1});
  SUBCASE("of a deleted topic, after a stall or at the time limit") {
    consumer.current_trouble = {Error::Kind::refused, api::wire_code(api::ErrorCode::unknown_topic_or_partition),
                                "gone"};
    const Error error = run().error();
    CHECK(error.text.ends_with("60 s: gone"));
    CHECK(error.code == consumer.current_trouble->code);
    read_up_to({1});
    read.time_limit = Milliseconds(2000);
    CHECK(run().error().text.ends_with("2 s: gone"));
  }
  SUBCASE("of a missing right, which no retry helps") {
    consumer.current_trouble = {Error::Kind::refused, api::wire_code(api::ErrorCode::topic_authorization_failed), "no"};
    CHECK_FALSE(run().error().is_transient());
  }
  SUBCASE("or the error of a poll, at once") {
    consumer.failure = Error{.kind = Error::Kind::damaged};
    CHECK(run().error().kind == Error::Kind::damaged);
    CHECK(consumer.seconds == 1);
  }
}

TEST_CASE_FIXTURE(ReadFixture, "a read visits no record of a topic that was created again") {
  consumer.logs[0] = {{0, 1}, 2};
  consumer.offsets_per_poll = 1;
  consumer.before_poll = [this] {
    if (consumer.seconds < 2) return;
    consumer.id = "second";
    consumer.positions[0] = 0;
  };
  read_up_to({2});
  CHECK(run().error().code == api::wire_code(api::ErrorCode::unknown_topic_id));
  CHECK(visits == Visits{{0, 0}});
}

TEST_CASE_FIXTURE(ReadFixture, "a stopped read continues with the first record that it has not visited") {
  consumer.logs[0] = consumer.logs[1] = {{0, 1}, 2};
  read_up_to({2, 2});
  SUBCASE("if the visitor stops it") {
    REQUIRE(run([](const Received&) { return AfterRecord::stop; }));
  }
  SUBCASE("if it is cancelled within a slow poll") {
    read.should_stop = [] { return true; };
    REQUIRE(run([this](const Received&) {
      ++consumer.seconds;
      return AfterRecord::go_on;
    }));
  }
  CHECK(visits == Visits{{0, 0}});
  CHECK_FALSE(read.is_done());
  REQUIRE(run());
  CHECK(visits == Visits{{0, 0}, {0, 1}, {1, 0}, {1, 1}});
}

TEST_CASE_FIXTURE(ReadFixture, "a cancellation ends a stalled read, whose stall counts across calls") {
  read_up_to({1});
  range(0).next = 0;
  read.stall_limit = Milliseconds(3000);
  read.should_stop = [] { return true; };
  CHECK(run());
  CHECK(run());
  CHECK_FALSE(read.is_done());
  CHECK(run().error().kind == Error::Kind::timed_out);
}

TEST_CASE_FIXTURE(ReadFixture, "a visitor can skip the rest of one partition") {
  consumer.logs[0] = consumer.logs[1] = {{0, 1, 2}, 3};
  read_up_to({3, 3});
  range(1).next = 1;
  REQUIRE(run([](const Received& it) { return it.partition == 0 ? AfterRecord::skip_partition : AfterRecord::go_on; }));
  CHECK(visits == Visits{{0, 0}, {1, 1}, {1, 2}});
  CHECK(range(0).next == 1);
  CHECK(read.is_done());
}

}  // namespace
}  // namespace highwater::kafka
