#include "broker/server/network/batch_buffer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/network/batch_run.h"
#include "broker/server/network/frame_buffer.h"
#include "broker/server/network/limits.h"
#include "common/foundation/base/random.h"
#include "common/foundation/wire/writer.h"
#include "common/io/file.h"
#include "common/protocol/messages/produce_request.h"

namespace highwater::server {
namespace {

constexpr std::uint32_t test_block_bytes = 64 << 10;

// Without its size field.
std::string produce_frame(std::int16_t version, std::string_view records, std::size_t partitions = 1) {
  messages::ProduceRequest request;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "t";
  topic.partition_data.resize(partitions);
  topic.partition_data.front().records = wire::Records::borrow(as_bytes(records));
  wire::Writer writer;
  writer.i16(messages::ProduceRequest::message_key);
  writer.i16(version);
  writer.i32(7);
  writer.text(wire::Text("client"), wire::Form::classic);
  if (version >= messages::ProduceRequest::flexible_from) writer.uvarint(0);
  encode(writer, request, version);
  std::string frame;
  for (const Slice& slice : writer.take()) frame += as_text(slice.view());
  return frame;
}

std::string with_size(std::string_view frame) {
  std::string bytes;
  for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(frame.size() >> shift);
  return bytes.append(frame);
}

struct BatchFeed {
  explicit BatchFeed(std::uint64_t shift = 0) { buffer.set_batch_plan({test_block_bytes, shift}); }

  void take(std::string_view stream, std::size_t chunk) {
    while (!stream.empty()) {
      if (!scratch.sole_owner()) scratch = Slice::allocate(scratch_bytes);
      const MutableBytes space = buffer.space(scratch);
      const std::size_t count = std::min({space.size(), chunk, stream.size()});
      REQUIRE(count > 0);
      std::ranges::copy(as_bytes(stream.substr(0, count)), space.data());
      stream.remove_prefix(count);
      buffer.filled(count);
      while (auto frame = buffer.next()) {
        frames.push_back(std::move(*frame));
        batches.push_back(buffer.take_batch());
      }
      buffer.settle();
    }
  }

  FrameBuffer buffer{100 << 20};
  Slice scratch;
  std::vector<Slice> frames;
  std::vector<std::shared_ptr<const DetachedBatch>> batches;
};

}  // namespace

TEST_CASE("a request and its detached batch are what was sent, in every version and however the stream is cut") {
  Random random(1);
  std::vector<std::pair<std::int16_t, std::string>> sent;
  std::string stream;
  for (int i = 0; i < 66; ++i) {
    std::string records(random.below(3) == 0 ? random.below(300) : random.below(36'000), 0);
    for (char& byte : records) byte = static_cast<char>(random.below(256));
    const auto version = static_cast<std::int16_t>(3 + i % 11);
    stream += with_size(produce_frame(version, records));
    sent.emplace_back(version, std::move(records));
  }
  for (const std::size_t chunk : {3U, 500U, 4097U, 1U << 30}) {
    BatchFeed feed;
    feed.take(stream, chunk);
    REQUIRE(feed.frames.size() == sent.size());
    CHECK(!feed.buffer.frame_begun());
    CHECK(std::ranges::any_of(feed.batches, [](const auto& batch) { return batch != nullptr; }));
    for (std::size_t i = 0; i < sent.size(); ++i) {
      const auto& [version, records] = sent[i];
      const DetachedBatch* const batch = feed.batches[i].get();
      CHECK((as_text(feed.frames[i].view()) == produce_frame(version, batch != nullptr ? "" : records)));
      // One that arrives whole in a single read stays in its frame.
      if (records.size() > 2 * std::max(chunk, std::size_t{512}) && records.size() <= test_block_bytes / 2)
        CHECK((batch != nullptr));
      CHECK((batch == nullptr || as_text(batch->bytes.view()) == records));
    }
  }
}

TEST_CASE("detached batches lie side by side, aligned as their expected file positions") {
  const std::string frame = with_size(produce_frame(9, std::string(10'001, 'x')));
  BatchFeed feed(123);
  for (int i = 0; i < 20; ++i) feed.take(frame, 5000);
  feed.buffer.set_batch_plan({test_block_bytes, 77});
  feed.take(frame, 5000);
  for (std::size_t i = 0; i <= 20; ++i) {
    REQUIRE((feed.batches[i] != nullptr));
    const DetachedBatch& batch = *feed.batches[i];
    CHECK(batch.offset == i * 10'001);
    const std::uint64_t position = batch.offset + (i < 20 ? 123 : 77);
    CHECK((reinterpret_cast<std::uintptr_t>(batch.bytes.data()) - position) % io::direct_unit == 0);
  }
  CHECK((feed.batches[4]->bytes.data() == feed.batches[0]->bytes.data() + 4 * 10'001));
}

TEST_CASE("other requests, and those whose lengths disagree, stay whole") {
  const std::string records(10'000, 'x');
  const std::string sound = produce_frame(9, records);
  std::string fetch = sound;
  fetch[1] = 1;
  std::string unknown_version = sound;
  unknown_version[3] = 99;
  for (const std::string& frame :
       {produce_frame(9, records, 2), produce_frame(9, std::string(900, 'x')), fetch, unknown_version,
        produce_frame(9, std::string(test_block_bytes, 'x')), sound.substr(0, 9000), sound + std::string(1000, 0)}) {
    BatchFeed feed;
    feed.take(with_size(frame), 600);
    REQUIRE(feed.frames.size() == 1);
    CHECK((feed.batches[0] == nullptr));
    CHECK((as_text(feed.frames[0].view()) == frame));
  }
}

TEST_CASE("a block counts as the connection's memory, and goes with the plan once its batch is complete") {
  const std::string frame = with_size(produce_frame(9, std::string(10'000, 'x')));
  BatchFeed feed;
  feed.take(frame, 600);
  CHECK(feed.buffer.memory() == test_block_bytes);
  feed.buffer.set_batch_plan({});
  CHECK(feed.buffer.memory() == 0);

  feed.buffer.set_batch_plan({test_block_bytes, 0});
  feed.take(frame.substr(0, 3000), 600);
  feed.buffer.set_batch_plan({});
  CHECK(feed.buffer.frame_begun());
  feed.take(frame.substr(3000), 600);
  CHECK((feed.batches.at(1) != nullptr));
  CHECK(feed.buffer.memory() == 0);
}

TEST_CASE("only the sole writer of a log gets a block, after it has sent as much, and while it goes on") {
  BatchRun run;
  std::uint32_t position = 5;
  const auto write = [&](int count, std::uint32_t block_bytes = test_block_bytes) {
    for (int i = 0; i < count; ++i, position += 10'000) run.note({position, position + 10'000, block_bytes}, {});
    return run.plan().block_bytes;
  };
  CHECK(write(20, 0) == 0);
  CHECK(write(6) == 0);
  CHECK(write(1) == test_block_bytes);
  position += 70;  // another producer
  CHECK(write(1) == 0);
  CHECK(write(7) == test_block_bytes);
  run.note({position, position + 10'000, test_block_bytes}, 40);
  run.end_if_idle();
  CHECK(run.plan().block_bytes == test_block_bytes);
  CHECK(run.plan().shift == position - 40);
  run.end_if_idle();
  CHECK(run.plan().block_bytes == 0);
}

}  // namespace highwater::server
