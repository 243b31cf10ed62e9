#include "broker/server/handlers/fetch_sessions.h"

#include <doctest/doctest.h>

#include "broker/server/network/request_context.h"

namespace highwater::server {
namespace {

using Owner = FetchSession::Owner;
using Naming = FetchSession::Naming;

RequestedPartition requested(std::int32_t partition, Offset offset = 0) {
  return {{"t", {}, partition}, {.offset = offset}};
}
Instant at(std::int64_t seconds) { return Instant{} + Duration::from_seconds(seconds); }

struct Table {
  explicit Table(std::size_t slots, const MemoryGauge& memory = MemoryGauge::unlimited())
      : sessions({.slots = slots, .memory = &memory}, Random(1)) {}

  std::int32_t create(std::int32_t partitions, Owner owner, Instant now) {
    FetchSessions::Request request;
    request.epoch = 0;
    for (std::int32_t i = 0; i < partitions; ++i) request.partitions.push_back(requested(i));
    std::vector<FetchSessions::Entry> entries;
    for (const auto& one : request.partitions) entries.push_back({&one, {.high_watermark = 0, .log_start_offset = 0}});
    return sessions.create(request, owner, entries, now);
  }
  std::expected<FetchSession*, api::ErrorCode> resume(std::int32_t id, std::int32_t epoch, Instant now,
                                                      std::vector<RequestedPartition> partitions = {},
                                                      std::vector<FetchKey> forgotten = {}) {
    FetchSessions::Request request;
    request.session_id = id;
    request.epoch = epoch;
    request.partitions = std::move(partitions);
    request.forgotten = std::move(forgotten);
    return sessions.resume(request, now);
  }

  FetchSessions sessions;
};

std::vector<std::int32_t> order(const FetchSession& session) {
  std::vector<std::int32_t> list;
  for (const auto& one : session.active_partitions()) list.push_back(one.key.partition);
  return list;
}

}  // namespace

TEST_CASE("a session goes on with the next epoch only, and each epoch once") {
  Table table(10);
  const std::int32_t id = table.create(2, Owner::consumer, at(0));
  REQUIRE(id > 0);
  CHECK(table.resume(id, 2, at(1)).error() == api::ErrorCode::invalid_fetch_session_epoch);
  CHECK(table.resume(id + 1, 1, at(1)).error() == api::ErrorCode::fetch_session_id_not_found);
  REQUIRE(table.resume(id, 1, at(1)).has_value());
  CHECK(table.resume(id, 1, at(1)).error() == api::ErrorCode::invalid_fetch_session_epoch);
  CHECK(table.sessions.find(id, 2) != nullptr);
  CHECK(table.resume(id, 2, at(1)).has_value());
  CHECK(table.sessions.find(id, 2) == nullptr);
}

TEST_CASE("short memory takes the sessions of consumers, the unused ones first, and never a follower's") {
  MemoryGauge memory(std::int64_t{1} << 40);
  Table table(10, memory);
  const std::int32_t follower = table.create(20, Owner::replica, at(0));
  const std::int32_t abandoned = table.create(20, Owner::consumer, at(0));
  const std::int32_t growing = table.create(20, Owner::consumer, at(15));
  const std::int32_t steady = table.create(20, Owner::consumer, at(15));
  memory.record_total(memory.threshold(MemoryPressure::throttle) - (1 << 20));
  CHECK(table.create(20, Owner::consumer, at(20)) == 0);
  CHECK(table.sessions.find(abandoned, 1) == nullptr);
  CHECK(table.resume(growing, 1, at(20), {requested(20)}).error() == api::ErrorCode::fetch_session_id_not_found);
  CHECK(table.resume(steady, 1, at(20), {requested(3, 7)}).has_value());
  CHECK(table.create(20, Owner::replica, at(20)) != 0);
  memory.record_total(memory.limit());
  table.sessions.evict_for_memory(at(20));
  CHECK(table.sessions.find(steady, 2) == nullptr);
  CHECK(table.sessions.find(follower, 1) != nullptr);
}

TEST_CASE("short memory leaves a narrow session alone while its fetch waits") {
  MemoryGauge memory(std::int64_t{1} << 40);
  Table table(10, memory);
  const std::int32_t abandoned = table.create(2, Owner::consumer, at(0));
  const std::int32_t waiting = table.create(2, Owner::consumer, at(0));
  table.sessions.find(waiting, 1)->begin_request({}, {});
  memory.record_total(memory.limit());
  table.sessions.evict_for_memory(at(30));
  CHECK(table.sessions.find(abandoned, 1) == nullptr);
  CHECK(table.sessions.find(waiting, 1) != nullptr);
}

TEST_CASE("sessions stop at a quarter of the memory") {
  const MemoryGauge memory(16 << 20);
  Table table(1000, memory);
  while (table.create(1000, Owner::consumer, at(0)) != 0) {
  }
  CHECK(table.sessions.size() > 5);
  CHECK(counted_bytes(StateKind::fetch_sessions) < 5 << 20);
}

TEST_CASE("a pipelined session reads behind what it has sent, which acknowledges nothing") {
  using enum replica::ReadMode;
  Table table(10);
  FetchSessions::Request request{
      .session_id = table.create(1, Owner::replica, at(0)), .epoch = 0, .is_pipelined = true};
  FetchSession* session = nullptr;
  // The offset to read, the committed end and the size.
  using Read = std::tuple<Offset, Offset, std::int32_t>;
  const auto next_read = [&] {
    const FetchParams wanted = session->active_partitions().at(0).params;
    return Read{wanted.offset, wanted.committed_end, wanted.max_bytes};
  };
  const auto name = [&](Offset offset, replica::ReadMode mode, Epoch epoch = 1) {
    ++request.epoch;
    request.partitions = {
        {requested(0).key, {.offset = offset, .max_bytes = 9, .current_leader_epoch = epoch, .mode = mode}}};
    session = *table.sessions.resume(request, at(1));
    return next_read();
  };
  const auto send = [&](Offset end) {
    session->update(requested(0).key, {.high_watermark = 0, .sent_bytes = 100, .sent_end = end});
    return next_read();
  };
  CHECK(name(5, restart) == Read{5, no_offset, 9});
  CHECK(send(10) == Read{10, 5, 0});
  CHECK(name(7, single) == Read{10, 7, 0});
  CHECK(name(10, stream) == Read{10, no_offset, 9});
  CHECK(send(20) == Read{20, 10, 9});
  CHECK(send(30) == Read{30, 10, 9});
  CHECK(name(20, stream) == Read{30, 20, 9});
  CHECK(name(no_offset, stream) == Read{no_offset, no_offset, 9});
  CHECK(session->bytes_in_flight(200) == 100);
  CHECK(session->bytes_in_flight(INT64_MAX) == 0);

  CHECK_FALSE(session->update(requested(0).key, {.high_watermark = 0}));
  CHECK(name(20, restart) == Read{20, no_offset, 9});
  CHECK(session->update(requested(0).key, {.high_watermark = 0}));
  send(30);
  CHECK(name(20, stream, 2) == Read{20, no_offset, 9});
}

TEST_CASE("a session of names is not a session of ids") {
  Table table(10);
  const std::int32_t id = table.create(1, Owner::consumer, at(0));
  FetchSessions::Request request;
  request.session_id = id;
  request.epoch = 1;
  request.naming = Naming::by_id;
  CHECK(table.sessions.resume(request, at(1)).error() == api::ErrorCode::fetch_session_topic_id_error);
}

TEST_CASE("partitions are added, changed and forgotten between requests") {
  Table table(10);
  const std::int32_t id = table.create(2, Owner::consumer, at(0));
  FetchSession* session = *table.resume(id, 1, at(1), {requested(7), requested(1, 50)}, {{"t", {}, 0}});
  CHECK(order(*session) == std::vector<std::int32_t>{1, 7});
  CHECK(session->active_partitions().front().params.offset == 50);
  CHECK(*table.resume(id, 2, at(1), {}, {{"t", {}, 1}, {"t", {}, 7}}) == nullptr);
  CHECK(table.sessions.size() == 0);
}

TEST_CASE("a session whose partitions were exchanged finds out which cores it still needs") {
  Table table(10);
  const std::int32_t id = table.create(2, Owner::consumer, at(0));
  const auto goes_on = [&](std::int32_t epoch, std::int32_t added, std::int32_t removed) {
    FetchSession* session = *table.resume(id, epoch, at(1), {requested(added)}, {{"t", {}, removed}});
    session->reads().cores = {0, 1};
    const bool keeps_idle_partitions = session->begin_request({}, {});
    session->end_request();
    return keeps_idle_partitions;
  };
  CHECK(goes_on(1, 2, 0));
  CHECK_FALSE(goes_on(2, 3, 1));
}

TEST_CASE("an answer carries what is new, and after an error or a differing log the partition again") {
  Table table(10);
  const std::int32_t id = table.create(3, Owner::consumer, at(0));
  FetchSession* session = *table.resume(id, 1, at(1));
  const FetchKey key{"t", {}, 0};
  CHECK_FALSE(session->update(key, {.high_watermark = 0, .log_start_offset = 0}));
  CHECK(session->update(key, {.high_watermark = 1, .log_start_offset = 0}));
  CHECK_FALSE(session->update(key, {.high_watermark = 1, .log_start_offset = 0}));
  CHECK(session->update(key, {.high_watermark = 1, .log_start_offset = 0, .has_error = true}));
  CHECK(session->update(key, {.high_watermark = 1, .log_start_offset = 0}));
  CHECK(session->update(key, {.high_watermark = 1, .log_start_offset = 0, .must_respond = true, .has_records = true}));
  CHECK(order(*session) == std::vector<std::int32_t>{1, 2, 0});
}

TEST_CASE("a full table gives a slot to who is key more and never takes a fresh one") {
  Table table(2);
  const std::int32_t small = table.create(1, Owner::consumer, at(0));
  const std::int32_t replica = table.create(1, Owner::replica, at(0));
  CHECK(table.create(5, Owner::consumer, at(60)) == 0);
  CHECK(table.create(5, Owner::replica, at(60)) > 0);
  CHECK(table.resume(small, 1, at(60)).error() == api::ErrorCode::fetch_session_id_not_found);
  CHECK(table.resume(replica, 1, at(60)).has_value());
  CHECK(table.sessions.evictions() == 1);
}

TEST_CASE("abandoned sessions are dropped although the table has room") {
  Table table(100);
  const std::int32_t abandoned = table.create(1, Owner::consumer, at(0));
  table.create(1, Owner::replica, at(0));
  const std::int32_t slow = table.create(1, Owner::consumer, at(0));
  CHECK(table.resume(slow, 1, at(300)).has_value());
  CHECK(table.create(1, Owner::consumer, at(601)) > 0);
  CHECK(table.sessions.size() == 2);
  CHECK(table.sessions.evictions() == 0);
  CHECK(table.resume(abandoned, 1, at(601)).error() == api::ErrorCode::fetch_session_id_not_found);
  CHECK(table.resume(slow, 2, at(601)).has_value());
}

TEST_CASE("a session that was not used for long gives way to any other") {
  Table table(1);
  const std::int32_t old = table.create(100, Owner::replica, at(0));
  CHECK(table.create(1, Owner::consumer, at(120)) == 0);
  CHECK(table.create(1, Owner::consumer, at(121)) > 0);
  CHECK(table.resume(old, 1, at(121)).error() == api::ErrorCode::fetch_session_id_not_found);
}

TEST_CASE("a full request closes the session that it names") {
  Table table(10);
  const std::int32_t id = table.create(1, Owner::consumer, at(0));
  CHECK(*table.resume(id, 0, at(1)) == nullptr);
  CHECK(table.sessions.size() == 0);
  FetchSessions::Request last;
  last.epoch = -1;
  CHECK(table.sessions.create(last, Owner::consumer, {}, at(1)) == 0);
}

TEST_CASE("the id of a session tells its core") {
  FetchSessions sessions({.core = 2, .cores = 4, .slots = 100}, Random(3));
  FetchSessions::Request request;
  request.epoch = 0;
  for (int i = 0; i < 50; ++i) CHECK(sessions.create(request, Owner::consumer, {}, at(0)) % 4 == 2);
}

TEST_CASE("a session goes along with its peer and goes on where it was") {
  Table here(10);
  Table there(10);
  Peer peer;
  peer.fetch_session = here.create(2, Owner::consumer, at(0));
  there.sessions.unpack(here.sessions.pack(peer), at(1));
  CHECK(here.resume(peer.fetch_session, 1, at(2)).error() == api::ErrorCode::fetch_session_id_not_found);
  const auto resumed = there.resume(peer.fetch_session, 1, at(2));
  REQUIRE(resumed.has_value());
  CHECK(order(**resumed) == std::vector<std::int32_t>{0, 1});
  CHECK(here.sessions.pack(peer) == nullptr);
}

TEST_CASE("a session that finds no room where its peer goes is gone as if evicted") {
  Table here(10);
  Table full(1);
  Peer peer;
  peer.fetch_session = here.create(1, Owner::consumer, at(0));
  REQUIRE(full.create(3, Owner::consumer, at(0)) > 0);
  full.sessions.unpack(here.sessions.pack(peer), at(1));
  CHECK(full.sessions.size() == 1);
  CHECK(here.sessions.size() == 0);
}

}  // namespace highwater::server
