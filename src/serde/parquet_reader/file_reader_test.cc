// tests/connect/interop/iceberg_scan_test.py reads the files of other writers, with the remaining encodings and codecs.
#include <doctest/doctest.h>

#include <random>

#include "serde/parquet_reader/test_files.h"

namespace highwater::parquet_reader {
namespace {

using namespace std::string_literals;

// Without the two groups around the elements of the list.
Value as_written(std::span<const Value> row) {
  if (row[2].is_null()) return Value::structure({row[0], row[1], {}});
  std::vector<Value> numbers;
  for (const Value& element : row[2][0].items()) numbers.push_back(element[0]);
  return Value::structure({row[0], row[1], Value::array(std::move(numbers))});
}

void check_round_trip(std::int64_t rows, const WriterOptions& options) {
  std::int64_t next = 0;
  const auto result = read_all(sample_file(rows, options), [&](std::span<const Value> row) {
    return as_written(row) == sample_row(next++) ? Result<void>() : failure("a row differs");
  });
  CHECK(result.has_value());
  CHECK(next == rows);
}

TEST_CASE("rows come back equal across pages, row groups, codecs and the end of a dictionary") {
  for (const Codec codec : {Codec::uncompressed, Codec::snappy, Codec::gzip, Codec::zstd})
    for (const std::size_t dictionary_bytes : {0UL, 100UL, 100'000UL})
      check_round_trip(
          500, {.codec = codec, .row_group_bytes = 4000, .page_rows = 33, .dictionary_bytes = dictionary_bytes});
  check_round_trip(0, {});
}

TEST_CASE("a large file is read in ranges, and only the columns that are asked for") {
  const std::string file = sample_file(300'000, {.codec = Codec::uncompressed, .dictionary_bytes = 0});
  std::size_t total = 0;
  const auto read = [&](std::int64_t offset, std::size_t size) -> Result<std::string> {
    CHECK(size <= 1 << 20);
    total += size;
    return file.substr(static_cast<std::size_t>(offset), size);
  };
  const auto reader = FileReader::open(read, std::ssize(file));
  REQUIRE(reader.has_value());
  CHECK(reader->root().children[0].field_id == 1);
  std::int64_t next = 0;
  const std::size_t id_column[] = {0};
  CHECK(reader->read_rows(id_column, [&](std::span<const Value> row) {
    return row[0].as_int() == next++ ? Result<void>() : failure("an id differs");
  }));
  CHECK(next == 300'000);
  CHECK(total < file.size() / 2);
}

TEST_CASE("a damaged file gives rows or an error, and a shortened one an error") {
  const std::string file = sample_file(60, {.codec = Codec::uncompressed, .page_rows = 25});
  const auto ignore = [](std::span<const Value>) { return Result<void>(); };
  for (std::size_t size = 0; size < file.size(); size += 7) CHECK_FALSE(read_all(file.substr(0, size), ignore));
  std::mt19937 random(1);
  int refused = 0;
  for (int round = 0; round < 3000; ++round) {
    std::string damaged = file;
    damaged[random() % file.size()] = static_cast<char>(random());
    refused += read_all(damaged, ignore) ? 0 : 1;
  }
  CHECK(refused > 300);
}

TEST_CASE("numbers in DELTA_BINARY_PACKED end where their last miniblock does") {
  // 7, 5, 3, 1, 2, 3, 4, 5 in a block of 128 with four miniblocks: the deltas are -2 plus 0, 0, 0, 3, 3, 3, 3.
  const std::string bytes = "\x80\x01\x04\x08\x0e\x03\x02\xff\xff\xff\xc0\x3f\0\0\0\0\0\0rest"s;
  DeltaDecoder decoder(bytes);
  CHECK(decoder.after().rest() == "rest");
  for (const int number : {7, 5, 3, 1, 2, 3, 4, 5}) CHECK(decoder.next() == number);
  CHECK_FALSE(decoder.failed());
  decoder.next();
  CHECK(decoder.failed());
}

}  // namespace
}  // namespace highwater::parquet_reader
