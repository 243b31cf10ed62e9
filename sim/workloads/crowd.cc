// Many connections that come to one leader at once: producers, whose first request is a write with acks=all, or
// consumers that stall within their responses. Each kind asks for several times the node's budget.

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <vector>

#include "client/consumer/list_offsets.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/protocol/records/batch_builder.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

constexpr std::string_view crowd_topic = "crowd";
constexpr std::int32_t crowd_partitions = 4;
constexpr std::int32_t write_timeout_ms = 5'000;
constexpr Duration dial_timeout = Duration::from_seconds(2);
constexpr Duration burst_max = Duration::from_seconds(30);
// Size, correlation id, one topic with its name, one partition with its index, and the error code.
constexpr std::size_t produce_response_start = 4 + 4 + 4 + 2 + crowd_topic.size() + 4 + 4 + 2;

using Frame = std::vector<std::uint8_t>;

wire::Writer begin_frame(api::ApiKey key, std::int16_t version) {
  wire::Writer writer;
  writer.i32(0);  // the size
  writer.i16(static_cast<std::int16_t>(key));
  writer.i16(version);
  writer.i32(1);   // correlation id
  writer.i16(-1);  // client id
  return writer;
}

void name_topic(wire::Writer& writer, std::int32_t partitions) {
  writer.i32(1);
  writer.i16(static_cast<std::int16_t>(crowd_topic.size()));
  writer.bytes(as_bytes(crowd_topic));
  writer.i32(partitions);
}

Frame end_frame(wire::Writer& writer) {
  writer.patch_i32(0, static_cast<std::int32_t>(writer.size() - 4));
  return writer.flatten();
}

Frame produce_frame(std::int32_t partition, std::size_t value_bytes, std::int64_t timestamp) {
  const std::string value(value_bytes, 'c');
  records::NewRecord record{.timestamp = timestamp};
  record.value = records::Nullable::of(as_bytes(value));
  const std::vector<std::uint8_t> batch = records::single_record_batch({}, record);
  wire::Writer writer = begin_frame(api::ApiKey::produce, 3);
  writer.i16(-1);  // transactional id
  writer.i16(-1);  // acks
  writer.i32(write_timeout_ms);
  name_topic(writer, 1);
  writer.i32(partition);
  writer.i32(static_cast<std::int32_t>(batch.size()));
  writer.bytes(batch);
  return end_frame(writer);
}

// For all partitions, from their beginning.
Frame fetch_frame(std::int32_t partition_bytes, client::Isolation isolation) {
  wire::Writer writer = begin_frame(api::ApiKey::fetch, 4);
  writer.i32(-1);   // replica id
  writer.i32(500);  // wait
  writer.i32(1);    // least bytes
  writer.i32(partition_bytes * crowd_partitions);
  writer.i8(static_cast<std::int8_t>(isolation));
  name_topic(writer, crowd_partitions);
  for (std::int32_t partition = 0; partition < crowd_partitions; ++partition) {
    writer.i32(partition);
    writer.i64(0);
    writer.i32(partition_bytes);
  }
  return end_frame(writer);
}

io::Task<bool> send_all(io::Socket& socket, ByteView bytes) {
  while (!bytes.empty()) {
    const auto sent = socket.try_write(std::span(&bytes, 1));
    if (!sent.has_value()) co_return false;
    bytes = bytes.subspan(*sent);
    if (*sent > 0) continue;
    const io::IoStatus writable = co_await socket.writable();
    if (!writable.has_value()) co_return false;
  }
  co_return true;
}

io::Task<bool> receive_all(io::Socket& socket, MutableBytes bytes) {
  while (!bytes.empty()) {
    const io::IoStatus readable = co_await socket.readable();
    const auto got = socket.try_read(bytes);
    if (!readable.has_value() || !got.has_value() || *got == 0U) co_return false;
    bytes = bytes.subspan(got->value_or(0));
  }
  co_return true;
}

class Crowd : public io::sim::Program {
 public:
  Crowd(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    co_await create_topic();
    while (client_.writing()) {
      co_await client_.pause(500, 3'000);
      const std::vector<std::string> topics(1, std::string(crowd_topic));
      const auto refreshed = co_await client_.cluster().refresh(topics);
      const auto partition = static_cast<std::int32_t>(client_.random().below(crowd_partitions));
      const auto leader = client_.cluster().leader(topics[0], partition);
      if (!refreshed.has_value() || !leader.has_value() || !client_.cluster().brokers().contains(leader->node))
        continue;
      const io::Address address = client_.cluster().brokers().at(leader->node);
      if (client_.random().below(3) > 0) start_consumers(address);
      co_await client_.pause(0, 500);
      co_await write_at_once(address, partition);
    }
    client_.finished();
  }

  io::Task<void> create_topic() {
    const client::admin::NewTopic topic{.name = std::string(crowd_topic),
                                        .partitions = crowd_partitions,
                                        .replication_factor = client_.workload().replication};
    while (client_.writing()) {
      const auto made = co_await client::admin::create_topic(client_.admin(), topic);
      if (made.has_value() || made.error().is(api::ErrorCode::topic_already_exists)) co_return;
      co_await client_.between_attempts();
    }
  }

  void start_consumers(const io::Address& leader) {
    Random& random = client_.random();
    for (std::int64_t left = random.between(5, 30); left > 0; --left) {
      const auto isolation =
          random.below(2) == 0 ? client::Isolation::read_committed : client::Isolation::read_uncommitted;
      client_.tasks().spawn(
          stall(leader, fetch_frame(static_cast<std::int32_t>(random.between(20, 200) << 10), isolation)));
    }
  }

  // Sends the fetch several times, so that the responses exceed what the connection buffers.
  io::Task<void> stall(io::Address leader, Frame fetch) {
    const auto socket = co_await client_.reactor().network().connect(leader, dial_timeout);
    bool is_open = socket.has_value();
    for (int sent = 0; sent < 4 && is_open; ++sent) is_open = co_await send_all(**socket, fetch);
    co_await client_.pause(1'000, 12'000);
  }

  io::Task<void> write_at_once(io::Address leader, std::int32_t partition) {
    Random& random = client_.random();
    const std::int64_t budget = client_.workload().budgets.request_bytes;
    const std::int64_t value_bytes = budget / random.between(2, 12);
    const Frame frame =
        produce_frame(partition, static_cast<std::size_t>(value_bytes), client_.reactor().wall_now().ms);
    io::TaskGroup writes(client_.reactor().ready());
    for (std::int64_t left = budget * random.between(1, 4); left > 0; left -= value_bytes)
      writes.spawn(write(leader, frame, random.below(8) == 0 ? 10 : 1));
    const Instant deadline = client_.now() + burst_max;
    while (writes.size() > 0 && client_.now() < deadline) co_await client_.pause(100, 100);
    if (writes.size() > 0) complain(fmt::format("{} writes of a crowd got no response", writes.size()));
  }

  // A slow producer sends its frame in several pieces.
  io::Task<void> write(io::Address leader, ByteView frame, std::size_t pieces) {
    const auto socket = co_await client_.reactor().network().connect(leader, dial_timeout);
    if (!socket.has_value()) co_return;
    bool is_open = true;
    for (; pieces > 0 && is_open; --pieces) {
      const ByteView piece = frame.first(frame.size() / pieces);
      frame = frame.subspan(piece.size());
      is_open = co_await send_all(**socket, piece);
      if (pieces > 1) co_await client_.pause(10, 100);
    }
    std::array<std::uint8_t, produce_response_start> response{};
    if (is_open) is_open = co_await receive_all(**socket, response);
    if (!is_open) co_return complain("a producer of a crowd was disconnected");
    const auto error = static_cast<api::ErrorCode>(wire::Reader(ByteView(response).last(2)).i16());
    if (error == api::ErrorCode::request_timed_out) complain("a write of a crowd was not replicated in time");
    if (error == api::ErrorCode::none) client_.workload().history->count_acknowledged();
  }

  void complain(const std::string& what) { client_.check(what, Checker::steady); }

  AdminClient client_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_crowd(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Crowd>(process, workload, random);
}

}  // namespace highwater::sim
