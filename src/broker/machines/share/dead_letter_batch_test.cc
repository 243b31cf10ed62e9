#include "broker/machines/share/dead_letter_batch.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "broker/machines/share/test_dead_letters.h"
#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::share {
namespace {

using records::Codec;
using records::Nullable;
using Letters = std::vector<DeadLetters>;
using Values = std::vector<std::optional<std::string>>;
using SourceRecords = std::map<Offset, std::string>;

Slice source_batch(const SourceRecords& values, Codec codec = Codec::none) {
  const Offset base = values.begin()->first;
  records::BatchBuilder builder({.base_offset = base, .codec = codec});
  const std::vector<records::Header> headers{{as_bytes("own"), Nullable::of(as_bytes("header"))}};
  for (const auto& [offset, value] : values)
    builder.append_at(static_cast<std::int32_t>(offset - base),
                      {5, Nullable::of(as_bytes("key")), Nullable::of(as_bytes(value)), headers});
  return Slice::copy_of(builder.finish());
}

DeadLetterInput copying(Letters due, std::vector<Slice> source, std::size_t batch_bytes_max = 1 << 20) {
  return {"group", "jobs", 3, std::move(due), 1234, batch_bytes_max, 0, std::move(source)};
}

Values values_of(const DeadLetterBatch& batch) {
  Values values;
  for (const DeadLetterContent& letter : read_dead_letters(batch.bytes)) values.push_back(letter.value);
  return values;
}

TEST_CASE("a dead letter has Kafka's six headers, the time of its writing, and a key and value only as a copy") {
  DeadLetterInput input =
      copying({{7, 7, 1}, {9, 9, 5, DeadLetterCause::delivery_limit}}, {source_batch({{8, "a"}, {9, "b"}})});
  input.copies_from = 8;
  const DeadLetterBatch batch = build_dead_letters(input);
  CHECK(batch.letters == input.due);
  CHECK(batch.copies == 1);
  const std::vector<DeadLetterContent> letters = read_dead_letters(batch.bytes);
  REQUIRE(letters.size() == 2);
  CHECK_FALSE(letters[0].key.has_value());
  CHECK_FALSE(letters[0].value.has_value());
  CHECK(letters[0].headers.at("__dlq.errors.message") == "Offset rejected by client.");
  CHECK(letters[1].timestamp == 1234);
  CHECK(letters[1].key == "key");
  CHECK(letters[1].value == "b");
  CHECK(letters[1].headers ==
        std::map<std::string, std::string>{{"__dlq.errors.topic", "jobs"},
                                           {"__dlq.errors.partition", "3"},
                                           {"__dlq.errors.offset", "9"},
                                           {"__dlq.errors.group", "group"},
                                           {"__dlq.errors.delivery.count", "5"},
                                           {"__dlq.errors.message", "Offset delivery count exceeded the threshold."}});
}

TEST_CASE("dead letters end where the source ends or is damaged") {
  Slice second = source_batch({{3, "d"}});
  const DeadLetterInput input = copying({{0, 9, 1}}, {source_batch({{0, "a"}, {1, "b"}}), second});
  CHECK(values_of(build_dead_letters(input)) == Values{"a", "b", std::nullopt, "d"});
  second.writable().back() ^= 1;
  CHECK(build_dead_letters(input).letters == Letters{{0, 1, 1}});
  CHECK(build_dead_letters(copying({{0, 9, 1}}, {})).count == 0);
}

TEST_CASE("a record is copied if it fits to the byte, and gets its headers otherwise") {
  const Slice source = source_batch({{0, std::string(1000, 'x')}});
  const std::size_t size = build_dead_letters(copying({{0, 0, 1}}, {source})).bytes.size();
  CHECK(build_dead_letters(copying({{0, 0, 1}}, {source}, size)).copies == 1);
  CHECK(values_of(build_dead_letters(copying({{0, 0, 1}}, {source}, size - 1))) == Values{std::nullopt});
}

TEST_CASE("decompression for copies stops at the source's max.decompressed.message.bytes") {
  DeadLetterInput input =
      copying({{0, 3, 1}}, {source_batch({{0, "a"}, {1, std::string(5000, 'x')}, {2, "c"}}, Codec::zstd),
                            source_batch({{3, "d"}}, Codec::gzip)});
  input.decompressed_record_max = 1000;
  CHECK(values_of(build_dead_letters(input)) == Values{"a", std::nullopt, std::nullopt, "d"});
}

TEST_CASE("each due offset gets one dead letter, in batches within the limit, whatever the source's codec") {
  constexpr std::size_t limit = 2000;
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    std::vector<Slice> source;
    Letters due;
    Values expected;
    for (Offset base = 0; base < 50; base += 10) {
      SourceRecords values;
      for (Offset offset = base; offset < base + 10; ++offset) {
        const std::size_t size = random.below(8) == 0 ? limit : random.below(900);
        if (offset == base + 9 || random.below(5) != 0) values[offset] = std::string(size, static_cast<char>(offset));
        if (random.below(3) == 0) continue;
        if (due.empty() || due.back().last != offset - 1) due.push_back({offset, offset, 1});
        due.back().last = offset;
        expected.push_back(values.contains(offset) && size < limit ? std::optional(values[offset]) : std::nullopt);
      }
      source.push_back(source_batch(values, static_cast<Codec>(random.below(records::codec_count))));
    }
    Values written;
    while (!due.empty()) {
      const DeadLetterBatch batch = build_dead_letters(copying(due, source, limit));
      REQUIRE(batch.count > 0);
      REQUIRE(batch.bytes.size() <= limit);
      for (const auto& value : values_of(batch)) written.push_back(value);
      const Offset last = batch.letters.back().last;
      std::erase_if(due, [last](const DeadLetters& letters) { return letters.last <= last; });
      if (!due.empty()) due.front().first = std::max(due.front().first, last + 1);
    }
    CHECK(written == expected);
  }
}

}  // namespace
}  // namespace highwater::share
