#include "common/protocol/records/growing_batch.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

#include "common/protocol/records/record_reader.h"

namespace highwater::records {
namespace {

std::vector<std::uint8_t> bytes_of(const Slice& slice) { return {slice.view().begin(), slice.view().end()}; }

TEST_CASE("a batch that grew is the same as one that was built") {
  const std::array headers = {Header{as_bytes("h"), Nullable::of(as_bytes("1"))},
                              Header{as_bytes(""), Nullable::none()}};
  const std::string large(10'000, 'x');
  const BatchOptions options{.producer_id = 7, .producer_epoch = 2, .base_sequence = 40};
  GrowingBatch grown(16);
  BatchBuilder built(options);
  for (std::size_t i = 0; i < 200; ++i) {
    NewRecord record{.timestamp = 1'700'000'000'000 + static_cast<std::int64_t>(i * 7919 % 301) - 150,
                     .key = i % 3 == 0 ? Nullable::none() : Nullable::of(as_bytes("key")),
                     .value = i % 5 == 0 ? Nullable::none() : Nullable::of(as_bytes(large).first(i * 37 % 10'000))};
    if (i % 7 == 0) record.headers = headers;
    const std::size_t before = grown.size();
    grown.append(record);
    CHECK(grown.size() - before <= GrowingBatch::size_max(record));
    built.append(record);
  }
  CHECK(bytes_of(grown.seal(options)) == built.finish());
}

TEST_CASE("a batch that is sealed anew leaves what was sent alone") {
  for (const Codec codec : {Codec::none, Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd}) {
    GrowingBatch batch;
    for (int i = 0; i < 50; ++i) batch.append({.timestamp = i, .value = Nullable::of(as_bytes("the same again"))});
    const Slice first = batch.seal({.codec = codec, .producer_id = 1, .base_sequence = 0});
    const Slice second = batch.seal({.producer_id = 1, .producer_epoch = 1, .base_sequence = 50});
    CHECK(BatchView(first.view()).base_sequence() == 0);
    CHECK(BatchView(first.view()).crc_ok());
    const BatchView view(second.view());
    CHECK(view.base_sequence() == 50);
    CHECK(view.codec() == codec);
    CHECK(view.crc_ok());
    RecordReader reader(view);
    int read = 0;
    for (auto record = reader.next(); record && *record; record = reader.next()) {
      CHECK((*record)->timestamp == read++);
      CHECK(as_text((*record)->value.bytes) == "the same again");
    }
    CHECK(read == 50);
  }
}

}  // namespace
}  // namespace highwater::records
