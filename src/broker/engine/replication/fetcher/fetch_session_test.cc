#include "broker/engine/replication/fetcher/fetch_session.h"

#include <doctest/doctest.h>

namespace highwater::engine {
namespace {

constexpr TopicPartition first{Uuid::from_halves(1, 1), 0};
constexpr TopicPartition second{Uuid::from_halves(1, 1), 1};
constexpr TopicPartition other{Uuid::from_halves(2, 2), 0};

messages::FetchRequest next_request(FetchSession& session) {
  messages::FetchRequest request;
  session.fill(request);
  return request;
}

TEST_CASE("a request names what changed since the one before") {
  FetchSession session;
  session.put(first, {.leader_epoch = 3, .offset = 7, .last_epoch = 2, .log_start = 1, .max_bytes = 100});
  session.put(second, {});
  session.put(other, {});
  messages::FetchRequest request = next_request(session);
  CHECK(request.session_epoch == 0);
  REQUIRE(request.topics.size() == 2);
  REQUIRE(request.topics[0].partitions.size() == 2);
  const auto& asked = request.topics[0].partitions[0];
  CHECK(asked.current_leader_epoch == 3);
  CHECK(asked.fetch_offset == 7);
  CHECK(asked.last_fetched_epoch == 2);
  CHECK(asked.log_start_offset == 1);
  CHECK(asked.partition_max_bytes == 100);

  session.on_answer(5);
  session.put(first, {.leader_epoch = 3, .offset = 8, .last_epoch = 2, .log_start = 1});
  session.put(second, {});  // the same as before
  session.remove(other);
  request = next_request(session);
  CHECK(request.session_id == 5);
  CHECK(request.session_epoch == 1);
  REQUIRE(request.topics.size() == 1);
  REQUIRE(request.topics[0].partitions.size() == 1);
  CHECK(request.topics[0].partitions[0].fetch_offset == 8);
  REQUIRE(request.forgotten_topics_data.size() == 1);
  CHECK(request.forgotten_topics_data[0].topic_id == other.topic_id);

  session.on_answer(5);
  request = next_request(session);
  CHECK(request.session_epoch == 2);
  CHECK(request.topics.empty());
  CHECK(request.forgotten_topics_data.empty());
}

TEST_CASE("Kafka's fields of a fetch ahead name the committed end") {
  FetchSession session;
  session.put(first, {.offset = 9, .last_epoch = 3, .committed_end = 7, .committed_epoch = 2});
  auto asked = next_request(session).topics.at(0).partitions.at(0);
  CHECK(asked.fetch_offset == 7);
  CHECK(asked.last_fetched_epoch == 2);
  CHECK(asked.ahead_offset == 9);
  CHECK(asked.ahead_epoch == 3);

  session.on_answer(5);
  session.put(first, {.offset = 9, .last_epoch = 3});
  asked = next_request(session).topics.at(0).partitions.at(0);
  CHECK(asked.fetch_offset == 9);
  CHECK(asked.last_fetched_epoch == 3);
  CHECK(asked.ahead_offset == no_offset);
}

TEST_CASE("without a session every request names everything") {
  FetchSession session;
  session.put(first, {});
  next_request(session);
  session.on_answer(5);
  session.restart();
  messages::FetchRequest request = next_request(session);
  CHECK(request.session_id == 5);  // closed by the new one
  CHECK(request.session_epoch == 0);
  CHECK(request.topics.size() == 1);
  session.on_answer(0);
  request = next_request(session);
  CHECK(request.session_id == 0);
  CHECK(request.session_epoch == 0);
  CHECK(request.topics.size() == 1);
}

TEST_CASE("a pipelined partition streams while its log takes every response, and restarts when it does not") {
  using replica::ReadMode;
  FetchSession session;
  const auto mode_at = [&session](Offset offset, Offset committed_end = no_offset, bool may_stream = true) {
    session.put(first, {.offset = offset, .committed_end = committed_end, .may_stream = may_stream});
    return static_cast<ReadMode>(next_request(session).topics.at(0).partitions.at(0).read_mode);
  };
  mode_at(0);
  session.on_answer(5);
  session.begin_pipelining();
  CHECK(mode_at(10, 0) == ReadMode::restart);  // request 2
  CHECK(mode_at(10) == ReadMode::single);
  CHECK(session.accept(first, 2, 10, 20));
  CHECK(mode_at(20, 10) == ReadMode::stream);
  CHECK(mode_at(20, no_offset, false) == ReadMode::single);

  CHECK(session.accept(first, 4, 20, 30));
  CHECK(mode_at(20, no_offset, false) == ReadMode::restart);  // request 6
  CHECK_FALSE(session.accept(first, 5, 20, 20));
  CHECK(session.accept(first, 6, 20, 20));
  CHECK_FALSE(session.accept(first, 6, 25, 30));
  CHECK(mode_at(20) == ReadMode::restart);

  session.on_answer(5, 700);
  CHECK(session.news() == FetchSession::News::change);
  const messages::FetchRequest request = next_request(session);
  CHECK(request.session_epoch == 7);
  CHECK(request.received_bytes == 700);
  session.restart();
  CHECK(next_request(session).received_bytes == -1);
}

}  // namespace
}  // namespace highwater::engine
