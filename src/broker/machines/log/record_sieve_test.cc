#include "broker/machines/log/record_sieve.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/compress/compressor.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::log {
namespace {

using records::BatchOptions;
using records::BatchView;
using records::Nullable;
using Bytes = std::vector<std::uint8_t>;
using Producers = RecordSieve::Producers;

constexpr WallTime now{1'000'000};
constexpr std::int64_t retention = 5'000;

struct Entry {
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::int64_t timestamp = 100;
};

Nullable nullable(const std::optional<std::string>& text) {
  return text.has_value() ? Nullable::of(as_bytes(*text)) : Nullable::none();
}

records::RawBatch raw(const Bytes& batch) { return records::BatchScanner(batch).next().value(); }

// A log in memory: batches in order, and a pass over all of it.
class Log {
 public:
  BatchOptions options;

  Log& add(const std::vector<Entry>& entries) {
    options.base_offset = end_;
    records::BatchBuilder builder(options);
    for (const Entry& entry : entries)
      builder.append({.timestamp = entry.timestamp, .key = nullable(entry.key), .value = nullable(entry.value)});
    return add_batch(builder.finish());
  }
  Log& marker(ProducerId producer, records::ControlType outcome) {
    BatchOptions marker;
    marker.base_offset = end_;
    marker.producer_id = producer;
    marker.producer_epoch = 0;
    return add_batch(records::end_txn_batch(marker, outcome, 0, 100));
  }
  Log& add_batch(Bytes batch) {
    end_ = facts_of(raw(batch)).last_offset + 1;
    batches_.push_back(std::move(batch));
    return *this;
  }

  // What a pass leaves. `last` are the last offsets that producers wrote, `aborted` what the index says.
  Log compacted(WallTime at = now, const std::vector<Offset>& last = {}, std::vector<CompletedTxn> aborted = {},
                std::size_t room = 1000, Offset pass_end = -1, std::optional<WallTime> expiry = {}) const {
    SieveTerms terms{.first_dirty = 0,
                     .end = pass_end < 0 ? end_ + 1 : pass_end,
                     .delete_retention_ms = retention,
                     .now = at,
                     .expiry_now = expiry.value_or(at)};
    RecordSieve sieve(terms, NewestOffsets({.bytes = 1 << 20, .load_factor = 0.5}, room, 1));
    sieve.expect_aborted(aborted);
    for (const Bytes& batch : batches_) {
      const auto noted = sieve.note_keys(raw(batch));
      REQUIRE(noted.has_value());
      if (*noted == RecordSieve::Room::none) break;
    }
    sieve.end_keys();
    sieve.expect_aborted(std::move(aborted));
    Log after;
    for (const Bytes& batch : batches_) {
      const bool ends_here = std::ranges::find(last, facts_of(raw(batch)).last_offset) != last.end();
      auto sifted = sieve.sift(raw(batch), ends_here ? Producers::end_here : Producers::go_on);
      REQUIRE(sifted.has_value());
      if (sifted->kind == RecordSieve::Sifted::Kind::unchanged) after.add_batch(batch);
      if (sifted->kind == RecordSieve::Sifted::Kind::changed) after.add_batch(std::move(sifted->bytes));
    }
    after.kept_aborted = sieve.take_kept_aborted().size();
    return after;
  }

  // "offset key=value", a tombstone without a value.
  std::vector<std::string> records() const {
    std::vector<std::string> found;
    for (const Bytes& batch : batches_) {
      CHECK(BatchView(batch).crc_ok());
      if (BatchView(batch).is_control()) continue;
      records::RecordReader reader{BatchView(batch)};
      for (auto record = reader.next(); record.has_value() && record->has_value(); record = reader.next()) {
        std::string text = std::to_string((*record)->offset) + " " + std::string(as_text((*record)->key.bytes));
        if ((*record)->value.present) text += "=" + std::string(as_text((*record)->value.bytes));
        found.push_back(std::move(text));
      }
    }
    return found;
  }
  const std::vector<Bytes>& batches() const { return batches_; }
  BatchView batch(std::size_t number) const { return BatchView(batches_.at(number)); }

  std::size_t kept_aborted = 0;

 private:
  std::vector<Bytes> batches_;
  Offset end_ = 0;
};

using Records = std::vector<std::string>;

TEST_CASE("the newest record of each key stays, at its offset") {
  Log log;
  log.add({{"a", "1"}, {"b", "1"}, {"a", "2"}}).add({{"c", "1"}}).add({{"a", "3"}, {"d", "1"}});
  const Log after = log.compacted();
  CHECK(after.records() == Records{"1 b=1", "3 c=1", "4 a=3", "5 d=1"});
  CHECK(after.batch(0).base_offset() == 0);
  CHECK(after.batch(0).last_offset() == 2);
  CHECK(after.batches()[1] == log.batches()[1]);
  CHECK(after.compacted().batches() == after.batches());
}

TEST_CASE("what is left of a batch has the bytes that Java's builder gives it") {
  Log log;
  log.options.producer_id = 9;
  log.options.producer_epoch = 1;
  log.options.base_sequence = 7;
  log.options.leader_epoch = 3;
  log.add({{"a", "1", 100}, {"b", "1", 90}, {"a", "2", 120}, {"b", "2", 95}});
  BatchOptions options = log.options;
  options.base_offset = 0;
  records::BatchBuilder expected(options);
  const std::string a = "a";
  const std::string b = "b";
  const std::string two = "2";
  expected.append_at(2, {.timestamp = 120, .key = Nullable::of(as_bytes(a)), .value = Nullable::of(as_bytes(two))});
  expected.append_at(3, {.timestamp = 95, .key = Nullable::of(as_bytes(b)), .value = Nullable::of(as_bytes(two))});
  CHECK(log.compacted().batches() == std::vector<Bytes>{expected.finish()});
}

TEST_CASE("every codec is kept") {
  for (const records::Codec codec : {records::Codec::none, records::Codec::gzip, records::Codec::snappy,
                                     records::Codec::lz4, records::Codec::zstd}) {
    Log log;
    log.options.codec = codec;
    log.add({{"a", "1"}, {"b", "1"}, {"a", "2"}}).add({{"b", "2"}});
    const Log after = log.compacted();
    CHECK(after.records() == Records{"2 a=2", "3 b=2"});
    CHECK(after.batch(0).codec() == codec);
  }
}

TEST_CASE("records without a key go") {
  Log log;
  log.add({{std::nullopt, "1"}, {"a", "1"}}).add({{std::nullopt, "2"}});
  CHECK(log.compacted().records() == Records{"1 a=1"});
}

TEST_CASE("a tombstone takes its record along, stays for delete.retention.ms and goes") {
  Log log;
  log.add({{"a", "1"}}).add({{"a", std::nullopt, 777}});
  const Log first = log.compacted();
  CHECK(first.records() == Records{"1 a"});
  CHECK(first.batch(0).has_delete_horizon());
  CHECK(first.batch(0).delete_horizon_ms() == now.ms + retention);
  CHECK(first.batch(0).max_timestamp() == 777);
  CHECK(first.compacted(WallTime{now.ms + retention - 1}).batches() == first.batches());
  CHECK(first.compacted(WallTime{now.ms + retention}).batches().empty());
}

TEST_CASE("a clock that jumps ahead removes neither old nor new tombstones early") {
  Log log;
  log.add({{"a", std::nullopt}});
  const WallTime jumped{now.ms + 10 * retention};
  const Log old = log.compacted().compacted(jumped, {}, {}, 1000, -1, now);
  CHECK(old.records() == Records{"0 a"});
  CHECK(log.compacted(jumped, {}, {}, 1000, -1, now).batch(0).delete_horizon_ms() == jumped.ms + retention);
}

TEST_CASE("beyond what the table of keys holds everything stays") {
  Log log;
  log.add({{"a", "1"}, {"b", "1"}}).add({{"a", "2"}, {"c", "1"}, {"b", "2"}}).add({{"a", "3"}});
  CHECK(log.compacted(now, {}, {}, 2).records() == Records{"1 b=1", "2 a=2", "3 c=1", "4 b=2", "5 a=3"});
}

TEST_CASE("the last batch of a producer and of the pass stay without their records") {
  Log log;
  log.options.producer_id = 9;
  log.options.producer_epoch = 2;
  log.options.base_sequence = 40;
  log.add({{"a", "1"}, {"a", "2"}}).add({{"a", "3"}}).add({{std::nullopt, "1"}});
  const Log after = log.compacted(now, {1}, {}, 1000, 4);
  REQUIRE(after.batches().size() == 3);
  CHECK(after.batch(0).record_count() == 0);
  CHECK(after.batch(0).last_offset() == 1);
  CHECK(after.batch(0).last_sequence() == 41);
  CHECK(after.batch(0).producer_epoch() == 2);
  CHECK(after.batch(2).record_count() == 0);
  CHECK(after.batch(2).last_offset() == 3);
  CHECK(after.compacted(now, {1}, {}, 1000, 4).batches() == after.batches());
}

Log transactions(records::ControlType outcome) {
  Log log;
  log.add({{"a", "old"}});
  log.options.producer_id = 9;
  log.options.producer_epoch = 0;
  log.options.base_sequence = 0;
  log.options.transactional = true;
  log.add({{"a", "new"}, {"b", "new"}});
  log.marker(9, outcome);
  return log;
}

TEST_CASE("data of an aborted transaction goes at once and replaces nothing; its marker goes two passes later") {
  const Log log = transactions(records::ControlType::abort);
  const CompletedTxn aborted{9, 1, 3, TxnOutcome::abort, 4};
  const Log first = log.compacted(now, {}, {aborted});
  CHECK(first.records() == Records{"0 a=old"});
  REQUIRE(first.batches().size() == 2);
  CHECK_FALSE(first.batch(1).has_delete_horizon());
  CHECK(first.kept_aborted == 1);
  const Log second = first.compacted(now, {}, {aborted});
  REQUIRE(second.batches().size() == 2);
  CHECK(second.batch(1).delete_horizon_ms() == now.ms + retention);
  CHECK(second.kept_aborted == 0);
  const Log third = second.compacted(WallTime{now.ms + retention}, {}, {});
  CHECK(third.batches().size() == 1);
}

TEST_CASE("a committed transaction is data, and its marker stays as long as there is any") {
  const Log log = transactions(records::ControlType::commit);
  const Log first = log.compacted();
  CHECK(first.records() == Records{"1 a=new", "2 b=new"});
  CHECK(first.batches().size() == 2);
  CHECK_FALSE(first.batch(1).has_delete_horizon());
}

TEST_CASE("damage is told and not written anew") {
  Log log;
  log.add({{"a", "1"}, {"a", "2"}});
  Bytes rotten = log.batches()[0];
  rotten.back() ^= 1;
  RecordSieve sieve({.end = 100}, NewestOffsets({.bytes = 1000}, 10, 1));
  CHECK(sieve.note_keys({rotten, 0, 2}).error().text == "its checksum is wrong");
  CHECK(sieve.sift({rotten, 0, 2}, Producers::go_on).error().text == "its checksum is wrong");
}

template <class Integer>
void put(Bytes& bytes, Integer value) {
  bytes.resize(bytes.size() + sizeof(value));
  records::store_be(&bytes[bytes.size() - sizeof(value)], value);
}

std::uint32_t zlib_crc(const Bytes& bytes) {
  std::uint32_t crc = UINT32_MAX;
  for (const std::uint8_t byte : bytes) {
    crc ^= byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * 0xEDB88320);
  }
  return ~crc;
}

// See records/legacy.h.
Bytes legacy_message(std::uint8_t magic, Offset offset, const Entry& entry, std::uint8_t attributes = 0) {
  Bytes body{magic, attributes};
  if (magic == 1) put(body, entry.timestamp);
  for (const auto& field : {entry.key, entry.value}) {
    put(body, field.has_value() ? static_cast<std::int32_t>(field->size()) : -1);
    if (field.has_value()) body.insert(body.end(), field->begin(), field->end());
  }
  Bytes message;
  put(message, offset);
  put(message, static_cast<std::int32_t>(body.size() + 4));
  put(message, zlib_crc(body));
  message.insert(message.end(), body.begin(), body.end());
  return message;
}

constexpr std::uint8_t gzip_attribute = 1;
constexpr std::uint8_t append_time_attribute = 8;
constexpr std::int64_t wrapper_time = 900;

// Offsets are absolute. Magic 1 stores them relative to the first one.
Bytes legacy_wrapper(std::uint8_t magic, const std::vector<std::pair<Offset, Entry>>& entries,
                     std::uint8_t attributes = gzip_attribute) {
  Bytes inner;
  for (const auto& [offset, entry] : entries) {
    const Bytes message = legacy_message(magic, magic == 0 ? offset : offset - entries.front().first, entry);
    inner.insert(inner.end(), message.begin(), message.end());
  }
  const Bytes packed = compress::compress_all(compress::Codec::gzip, inner);
  return legacy_message(magic, entries.back().first, {{}, std::string(as_text(packed)), wrapper_time}, attributes);
}

std::vector<std::int64_t> timestamps_in(BatchView batch) {
  std::vector<std::int64_t> found;
  records::RecordReader reader(batch);
  while (const auto record = reader.next().value()) found.push_back(record->timestamp);
  return found;
}

TEST_CASE("messages of magic 0 and 1 are converted, and keep their offsets, timestamps, codec and tombstones") {
  for (const std::uint8_t magic : Bytes{0, 1}) {
    CAPTURE(magic);
    Log log;
    log.add_batch(legacy_message(magic, 0, {"a", "1"})).add_batch(legacy_message(magic, 1, {"b", "1", 110}));
    log.add_batch(legacy_wrapper(
        magic, {{2, {"c", "1"}}, {3, {"a", "2", 130}}, {5, {{}, "1"}}, {7, {"c", {}, 120}}, {8, {"d", "1"}}}));
    const Log after = log.add({{"d", "2"}}).compacted();
    CHECK(after.records() == Records{"1 b=1", "3 a=2", "7 c", "9 d=2"});
    CHECK(timestamps_in(after.batch(0)) == std::vector<std::int64_t>{magic == 0 ? -1 : 110});
    CHECK(timestamps_in(after.batch(1)) == std::vector<std::int64_t>{magic == 0 ? -1 : 130, magic == 0 ? -1 : 120});
    CHECK(after.batch(1).codec() == records::Codec::gzip);
    CHECK(after.compacted(WallTime{now.ms + retention - 1}).batches() == after.batches());
    CHECK(after.compacted(WallTime{now.ms + retention}).records() == Records{"1 b=1", "3 a=2", "9 d=2"});
  }
}

TEST_CASE("a converted wrapper keeps its log append time") {
  Log log;
  log.add_batch(legacy_wrapper(1, {{0, {"a", "1"}}, {1, {"b", {}}}}, gzip_attribute | append_time_attribute));
  const Log after = log.compacted();
  CHECK(after.batch(0).timestamp_type() == records::TimestampType::log_append_time);
  CHECK(timestamps_in(after.batch(0)) == std::vector{wrapper_time, wrapper_time});
}

TEST_CASE("a wrapper that cannot be converted is refused") {
  const auto refusal = [](const Bytes& batch) {
    RecordSieve sieve({.end = INT64_MAX}, NewestOffsets({.bytes = 1000}, 10, 1));
    const auto sifted = sieve.sift(raw(batch), Producers::go_on);
    return sifted ? "" : sifted.error().text;
  };
  CHECK(refusal(legacy_message(1, 0, {{}, "not gzip"}, gzip_attribute)) == "its records cannot be decompressed");
  for (const Offset second : {Offset{5}, Offset{4}, Offset{1} << 32})
    CHECK(refusal(legacy_wrapper(1, {{5, {"a", "1"}}, {second, {"b", "1"}}})) == "its records have invalid offsets");
}

}  // namespace
}  // namespace highwater::log
