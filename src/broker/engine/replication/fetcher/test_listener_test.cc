// The body of test_listener.h.
#include "broker/engine/replication/fetcher/test_listener.h"

#include <doctest/doctest.h>

#include <array>
#include <utility>

#include "broker/machines/replica/follower_update.h"
#include "common/foundation/wire/reader.h"
#include "common/io/sim/whole.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"
#include "common/protocol/messages/request_header.h"
#include "common/protocol/messages/response_header.h"

namespace highwater::engine {

namespace {

template <class Request>
Request read(wire::Reader& reader, std::int16_t version) {
  Request request;
  REQUIRE(decode(reader, version, request));
  return request;
}

messages::ApiVersionsResponse spoken_versions() {
  messages::ApiVersionsResponse response;
  const auto speak = [&response](api::ApiKey key, std::int16_t lowest, std::int16_t highest) {
    messages::ApiVersionsResponse::ApiVersion version;
    version.api_key = static_cast<std::int16_t>(key);
    version.min_version = lowest;
    version.max_version = highest;
    response.api_keys.push_back(version);
  };
  speak(api::ApiKey::fetch, messages::FetchRequest::lowest_version, messages::FetchRequest::highest_version);
  speak(api::ApiKey::list_offsets, messages::ListOffsetsRequest::lowest_version,
        messages::ListOffsetsRequest::highest_version);
  speak(api::ApiKey::offset_for_leader_epoch, messages::OffsetForLeaderEpochRequest::lowest_version,
        messages::OffsetForLeaderEpochRequest::highest_version);
  speak(api::ApiKey::api_versions, 0, messages::ApiVersionsRequest::highest_version);
  return response;
}

io::Task<messages::OffsetForLeaderEpochResponse> find_epoch_ends(TestNode& node,
                                                                 messages::OffsetForLeaderEpochRequest request) {
  messages::OffsetForLeaderEpochResponse response;
  for (const auto& asked_topic : request.topics) {
    auto& topic = response.topics.emplace_back();
    topic.topic = asked_topic.topic;
    for (const auto& asked : asked_topic.partitions) {
      std::vector<EpochQuery> queries{
          {test_partition(asked.partition), asked.current_leader_epoch, asked.leader_epoch}};
      const auto ends = co_await node.router().find_epoch_ends(std::move(queries));
      const EpochResult& end = ends.front();
      topic.partitions.push_back({api::wire_code(end.error), asked.partition, end.leader_epoch, end.end_offset});
    }
  }
  co_return response;
}

}  // namespace

TestListener::TestListener(TestNode& node) : node_(node), tasks_(node.reactor().ready()) { tasks_.spawn(accept()); }

io::Task<void> TestListener::accept() {
  auto listener = node_.reactor().network().listen({"", test_port}, {});
  REQUIRE(listener.has_value());
  for (;;) {
    auto socket = co_await (*listener)->accept();
    if (!socket.has_value()) co_return;
    tasks_.spawn(serve(std::move(*socket)));
  }
}

io::Task<void> TestListener::serve(std::unique_ptr<io::Socket> socket) {
  Session session;
  for (;;) {
    std::array<std::uint8_t, 4> prefix{};
    const bool begun = co_await io::sim::read_whole(*socket, prefix);
    if (!begun) co_return;
    Slice frame = Slice::allocate(static_cast<std::size_t>(wire::Reader(prefix).i32()));
    const bool whole = co_await io::sim::read_whole(*socket, frame.writable());
    if (!whole) co_return;
    wire::Writer writer = co_await answer(std::move(frame), session);
    writer.patch_i32(0, static_cast<std::int32_t>(writer.size() - 4));
    const std::vector<std::uint8_t> bytes = writer.flatten();
    const bool sent = co_await io::sim::write_whole(*socket, bytes);
    if (!sent) co_return;
  }
}

io::Task<wire::Writer> TestListener::answer(Slice frame, Session& session) {
  wire::Reader reader(frame.view());
  wire::Reader first(frame.view());
  const auto key = static_cast<api::ApiKey>(first.i16());
  const std::int16_t version = first.i16();
  messages::RequestHeader header;
  REQUIRE(decode(reader, api::request_header_version(key, version), header));
  wire::Writer writer;
  writer.i32(0);
  encode(writer, messages::ResponseHeader{.correlation_id = header.correlation_id},
         api::response_header_version(key, version));
  if (key == api::ApiKey::api_versions) {
    encode(writer, spoken_versions(), version);
  } else if (key == api::ApiKey::fetch) {
    auto response = co_await fetch(read<messages::FetchRequest>(reader, version), session);
    encode(writer, response, version);
  } else if (key == api::ApiKey::offset_for_leader_epoch) {
    auto response = co_await find_epoch_ends(node_, read<messages::OffsetForLeaderEpochRequest>(reader, version));
    encode(writer, response, version);
  } else {
    REQUIRE(key == api::ApiKey::list_offsets);
    const auto request = read<messages::ListOffsetsRequest>(reader, version);
    messages::ListOffsetsResponse response;
    for (const auto& asked_topic : request.topics) {
      auto& topic = response.topics.emplace_back();
      topic.name = asked_topic.name;
      for (const auto& asked : asked_topic.partitions) {
        std::vector<OffsetQuery> queries{
            {test_partition(asked.partition_index), asked.current_leader_epoch, asked.timestamp, request.replica_id}};
        const auto found = co_await node_.router().find_offsets(std::move(queries), Isolation::read_uncommitted);
        auto& answered = topic.partitions.emplace_back();
        answered.partition_index = asked.partition_index;
        answered.error_code = api::wire_code(found.front().error);
        answered.offset = found.front().offset;
        answered.leader_epoch = found.front().leader_epoch;
      }
    }
    encode(writer, response, version);
  }
  co_return writer;
}

io::Task<messages::FetchResponse> TestListener::fetch(messages::FetchRequest request, Session& session) {
  ++fetches;
  messages::FetchResponse response;
  if (request.session_epoch == 0) {
    session = {.id = session.id + 1, .epoch = 0, .wishes = {}};
  } else if (request.session_id != session.id || request.session_epoch != session.epoch) {
    response.error_code = api::wire_code(ErrorCode::invalid_fetch_session_epoch);
    co_return response;
  }
  ++session.epoch;
  response.session_id = session.id;
  for (const auto& topic : request.topics) {
    for (const auto& asked : topic.partitions) {
      ++partitions_named;
      partition_bytes_asked = asked.partition_max_bytes;
      if (asked.high_watermark == replica::deferrable_watermark) ++delays_allowed;
      session.wishes[{topic.topic_id, asked.partition}].asked = asked;
    }
  }
  for (const auto& topic : request.forgotten_topics_data)
    for (const std::int32_t index : topic.partitions) session.wishes.erase({topic.topic_id, index});

  std::vector<ReadPart> parts;
  response.reads_ahead = reads_ahead && request.can_fetch_ahead;
  for (const auto& [id, wish] : session.wishes) {
    parts.push_back({.partition = id,
                     .offset = wish.asked.fetch_offset,
                     .current_leader_epoch = wish.asked.current_leader_epoch,
                     .last_fetched_epoch = wish.asked.last_fetched_epoch,
                     .log_start_offset = wish.asked.log_start_offset,
                     .max_bytes = static_cast<std::size_t>(wish.asked.partition_max_bytes)});
    if (!response.reads_ahead || wish.asked.ahead_offset == no_offset) continue;
    parts.back().committed_end = std::exchange(parts.back().offset, wish.asked.ahead_offset);
    parts.back().last_fetched_epoch = wish.asked.ahead_epoch;
  }
  ReadOptions options;
  options.max_bytes = static_cast<std::size_t>(request.max_bytes);
  options.min_bytes = static_cast<std::size_t>(request.min_bytes);
  options.replica = request.replica_state.replica_id;
  options.replica_epoch = request.replica_state.replica_epoch;
  options.deadline = node_.reactor().now() + Duration::from_ms(request.max_wait_ms);
  auto outcomes = co_await node_.router().read(parts, options);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    ReadOutcome& outcome = outcomes[i];
    Wish& wish = session.wishes.at(parts[i].partition);
    const bool is_new = outcome.high_watermark != wish.told_watermark || outcome.log_start_offset != wish.told_start;
    if (!outcome.must_respond() && !outcome.has_offset_update && outcome.records.empty() && !is_new) continue;
    wish.told_watermark = outcome.high_watermark;
    wish.told_start = outcome.log_start_offset;
    if (response.responses.empty() || response.responses.back().topic_id != parts[i].partition.topic_id)
      response.responses.emplace_back().topic_id = parts[i].partition.topic_id;
    auto& data = response.responses.back().partitions.emplace_back();
    data.partition_index = parts[i].partition.index;
    data.error_code = api::wire_code(outcome.error);
    data.high_watermark = outcome.high_watermark;
    data.log_start_offset = outcome.log_start_offset;
    if (outcome.diverging.has_value()) {
      data.diverging_epoch.epoch = outcome.diverging->epoch;
      data.diverging_epoch.end_offset = outcome.diverging->end_offset;
    }
    data.records = wire::Records(std::move(outcome.records));
  }
  co_return response;
}

}  // namespace highwater::engine
