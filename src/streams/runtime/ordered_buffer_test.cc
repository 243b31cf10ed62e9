#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <random>

#include "streams/runtime/repartition_merge.h"
#include "streams/runtime/time_header.h"
#include "streams/runtime/time_sorter.h"

namespace highwater::streams {
namespace {

// One partition, and a consumer of it.
class OrderedLog {
 public:
  void write(std::int64_t time, std::optional<std::int32_t> writer = {}, std::string key = {},
             std::size_t padding = 0) {
    Entry& entry = entries_.emplace_back(time, std::move(key));
    entry.headers.push_back({"own", "header"});
    if (!writer) return;
    WriterTime::Buffer buffer;
    entry.header.append(WriterTime{*writer, time}.encode(buffer)).append(padding, '\0');
    entry.headers.push_back({time_header, entry.header});
  }
  void write_watermark(std::int32_t writer) { write(-1, writer, "", 5); }
  void fetch(OrderedBuffer& buffer, std::size_t count, std::size_t limit) {
    using Goal = OrderedBuffer::Goal;
    position =
        buffer.take_seek(buffer.has_gap() && !buffer.has_read(end()) ? Goal::frontier : Goal::head).value_or(position);
    std::vector<kafka::Received> records;
    for (; records.size() < count && position < end(); ++position) {
      const Entry& entry = entries_[static_cast<std::size_t>(position)];
      records.push_back({.offset = position, .timestamp = entry.time, .key = entry.key, .headers = entry.headers});
    }
    fetched += records.size();
    buffer.add(records, limit);
    buffer.advance(position);
  }
  // As a task whose frontier is the end.
  bool can_release(OrderedBuffer& buffer) const {
    return buffer.peek() && (!buffer.has_gap() || buffer.has_read(end()));
  }
  std::vector<std::int64_t> drain(OrderedBuffer& buffer, std::size_t limit, std::size_t batch = 7) {
    std::vector<std::int64_t> times;
    for (int round = 0; buffer.position() < end(); ++round) {
      REQUIRE(round < 100'000);
      fetch(buffer, batch, limit);
      for (; can_release(buffer); buffer.pop()) times.push_back(buffer.front().timestamp);
    }
    return times;
  }
  std::int64_t end() const { return std::ssize(entries_); }

  std::int64_t position = 0;
  std::size_t fetched = 0;

 private:
  struct Entry {
    std::int64_t time;
    std::string key;
    std::string header = {};
    std::vector<Header> headers = {};
  };
  std::deque<Entry> entries_;
};

std::int64_t timestamp_of(const kafka::Received& record) { return record.timestamp; }

std::unique_ptr<OrderedBuffer> open_buffer(unsigned kind, std::int32_t writers, std::int64_t start,
                                           const Cursors& cursors) {
  if (kind == 2) return std::make_unique<RepartitionMerge>(RepartitionMerge::Options{writers}, start, cursors);
  return std::make_unique<TimeSorter>(timestamp_of, start, cursors, static_cast<TimeSorter::Content>(kind));
}

TEST_CASE(
    "a buffer releases each record once and in order, whatever the writers' speeds, its memory and its restarts") {
  for (unsigned seed = 0; seed < 240; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto writers = static_cast<std::int32_t>(1 + random() % 6);
    const std::size_t limit = std::size_t{1} << (random() % 16);
    std::vector<std::deque<std::int64_t>> inputs(static_cast<std::size_t>(writers));
    std::vector<std::int64_t> expected, actual;
    const auto skewed_writer = [&] { return std::min(random() % inputs.size(), random() % inputs.size()); };
    for (std::int64_t time = 0; expected.size() < 200; time += static_cast<std::int64_t>(random() % 3))
      inputs[skewed_writer()].push_back(expected.emplace_back(time));
    OrderedLog log;
    while (log.end() < std::ssize(expected)) {
      const auto writer = static_cast<std::int32_t>(inputs.size() - 1 - skewed_writer());
      std::deque<std::int64_t>& input = inputs[static_cast<std::size_t>(writer)];
      for (auto count = random() % 4; count > 0 && !input.empty(); --count, input.pop_front())
        log.write(input.front(), seed % 3 == 2 ? std::optional(writer) : std::nullopt, std::to_string(writer));
    }
    std::unique_ptr<OrderedBuffer> buffer = open_buffer(seed % 3, writers, 0, {});
    for (int round = 0; buffer->position() < log.end(); ++round) {
      REQUIRE(round < 20'000);
      if (random() % 300 == 0)
        buffer = open_buffer(seed % 3, writers, log.position = buffer->position(), buffer->cursors());
      if (random() % 100 == 0) {
        if (buffer->peek()) buffer->front();
        buffer->unload();
        REQUIRE(buffer->bytes() == 0);
      }
      log.fetch(*buffer, random() % 12, limit);
      REQUIRE(buffer->bytes() <= 2 * limit + 2'000);
      for (auto count = random() % 6; count > 0 && log.can_release(*buffer); --count, buffer->pop()) {
        REQUIRE(buffer->front().headers.size() == 1);
        actual.push_back(buffer->front().timestamp);
      }
    }
    REQUIRE(actual == expected);
  }
}

TEST_CASE("a sorter that keeps getting earlier records loses and repeats none, and its cursors stay small") {
  for (unsigned seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    OrderedLog log;
    std::unique_ptr<OrderedBuffer> sorter = open_buffer(0, 1, 0, {});
    std::multiset<std::int64_t> expected, actual;
    for (std::int64_t time = 10'000; time > 0 || sorter->position() < log.end(); time -= 20) {
      REQUIRE(time > -10'000'000);
      for (int count = time > 0 ? 3 : 0; count > 0; --count) log.write(*expected.insert(time + count));
      log.fetch(*sorter, 5, seed % 2 == 0 ? 1 << 20 : 20'000);
      if (sorter->peek()) {
        actual.insert(sorter->front().timestamp);
        if (random() % 4 == 0) log.fetch(*sorter, 5, 1 << 20);
        sorter->pop();
      }
      REQUIRE(std::ssize(sorter->cursors()) <= max_stated_lanes);
      if (random() % 200 == 0) sorter = open_buffer(0, 1, log.position = sorter->position(), sorter->cursors());
    }
    REQUIRE(actual == expected);
  }
}

TEST_CASE("a sorter reads a partition that is far larger than its memory a few times") {
  for (const std::int64_t records : {4'000, 40'000}) {
    OrderedLog log;
    for (std::int64_t i = 0; i < records; ++i) log.write(i % (records / 4) * 4 + i / (records / 4));
    TimeSorter sorter(timestamp_of, 0, {});
    const std::vector<std::int64_t> times = log.drain(sorter, 64 << 10, 25);
    CHECK((std::ssize(times) == records && std::ranges::is_sorted(times)));
    CHECK(std::cmp_less(log.fetched, 4 * records));
  }
}

TEST_CASE("a table ends with the last record of each key, whatever their timestamps, its memory and its restarts") {
  for (unsigned seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const std::size_t limit = std::size_t{64} << (random() % 10);
    OrderedLog log;
    std::map<std::string, std::int64_t> expected, actual;
    while (log.end() < 300) {
      const std::string key = std::to_string(random() % (1 + 3 * seed));
      expected[key] = log.end();
      log.write(static_cast<std::int64_t>(random() % 1'000), {}, key);
    }
    std::unique_ptr<OrderedBuffer> sorter = open_buffer(1, 1, 0, {});
    for (int round = 0; sorter->position() < log.end(); ++round) {
      REQUIRE(round < 50'000);
      if (random() % 200 == 0) sorter = open_buffer(0, 1, log.position = sorter->position(), sorter->cursors());
      log.fetch(*sorter, random() % 12, limit);
      for (auto count = random() % 6; count > 0 && log.can_release(*sorter); --count, sorter->pop())
        actual[std::string(sorter->front().key.value_or(""))] = sorter->front().offset;
    }
    REQUIRE(actual == expected);
  }
}

TEST_CASE("the records of an earlier release keep their place") {
  for (const std::size_t limit : {std::size_t{1}, std::size_t{1} << 20}) {
    OrderedLog log;
    std::vector<std::int64_t> expected;
    for (std::int32_t time = 0; time <= 40; ++time)
      log.write(expected.emplace_back(time), time % 5 == 0 ? std::nullopt : std::optional(time % 2));
    RepartitionMerge merge({.writers = 3}, 0, {});
    CHECK(log.drain(merge, limit) == expected);
    CHECK(merge.cursors().empty());
  }
}

TEST_CASE("beside a release without cursors, the offset always says what was processed") {
  OrderedLog log;
  for (std::int32_t offset = 0; offset < 40; ++offset) log.write(offset % 2 * 100 + offset, offset % 2);
  RepartitionMerge merge({.writers = 2, .in_offset_order = true}, 0, {});
  for (std::int64_t offset = 0; offset < 40; ++offset, merge.pop()) {
    while (!merge.peek()) log.fetch(merge, 7, 300);
    REQUIRE((merge.position() == offset && merge.cursors().empty() && merge.front().offset == offset));
  }
  log.write_watermark(0);
  RepartitionMerge beside_watermarks({.writers = 2, .in_offset_order = true}, log.position = 0, {});
  const std::vector<std::int64_t> times = log.drain(beside_watermarks, 1 << 20, 100);
  CHECK((times.size() == 40 && std::ranges::is_sorted(times)));
}

}  // namespace
}  // namespace highwater::streams
