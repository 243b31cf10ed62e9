// tests/serde/interop/parquet_readers.py reads the files with pyarrow and DuckDB.
#include "serde/parquet/writer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <limits>

#include "serde/parquet/encodings.h"
#include "serde/parquet/shredder.h"
#include "serde/parquet/thrift.h"

namespace highwater::serde::parquet {
namespace {

using namespace std::string_literals;

Node row_of(std::vector<Node> fields) { return {.children = std::move(fields)}; }

Writer writer_of(std::vector<Node> fields, WriterOptions options = {}) {
  return {*FileSchema::create(row_of(std::move(fields))), std::make_shared<const WriterOptions>(std::move(options))};
}

std::string refusal_of(Node field) { return FileSchema::create(row_of({std::move(field)})).error().text; }

template <class Number>
std::string little_endian(Number number) {
  std::string bytes;
  append_little_endian(bytes, number);
  return bytes;
}

// Without its column, which ends with the writer.
ColumnMetrics metrics_of(Node field, const std::vector<Value>& values) {
  Writer writer = writer_of({std::move(field)}, {.bound_bytes = 4});
  std::string file;
  for (const Value& value : values) {
    REQUIRE(writer.append(Value::structure({value}), file));
    writer.flush(file);
  }
  ColumnMetrics metrics = writer.finish(file).columns.at(0);
  metrics.column = nullptr;
  return metrics;
}

TEST_CASE("Thrift fields have deltas, zigzag numbers and both forms of a list") {
  std::string out;
  {
    ThriftStruct fields(out);
    fields.i32(1, -2);
    fields.structure(3).boolean(2, ThriftStruct::Type::no);
    fields.list(4, ThriftStruct::Type::i32, 14);
    fields.list(5, ThriftStruct::Type::i32, 200);
  }
  CHECK(out == "\x15\x03\x2c\x22\x00\x19\xe5\x19\xf5\xc8\x01\x00"s);
}

TEST_CASE("the hybrid encoding packs whole groups before a run and pads the last") {
  std::vector<std::uint8_t> numbers{0, 1, 2, 3, 4, 5, 6, 7};
  numbers.insert(numbers.end(), 100, 7);
  numbers.push_back(1);
  std::string out;
  append_hybrid(out, numbers, 3);
  CHECK(out == "\x03\x88\xc6\xfa\xc8\x01\x07\x03\x01\x00\x00"s);
}

TEST_CASE("levels tell a null list from an empty one and from a null element") {
  const Node inner{.kind = Kind::list, .is_optional = true, .children = {{.kind = Kind::int32, .is_optional = true}}};
  const auto schema = *FileSchema::create(row_of({{.name = "a", .kind = Kind::list, .children = {inner}}}));
  const Value lists = Value::array({Value::array({Value::int32(1), Value()}), Value(), Value::array({})});
  std::string levels;
  const ShreddedRow row = *shred(*schema, Value::structure({lists}));
  for (const Cell& cell : row.cells) levels += std::to_string(cell.repetition) + std::to_string(cell.definition) + " ";
  CHECK(levels == "04 23 11 12 ");
}

TEST_CASE("a refused row names its field and leaves the file as it was") {
  const Node price{.name = "price", .kind = Kind::decimal, .precision = 3, .scale = 1};
  const std::vector<Node> fields{{.name = "name", .kind = Kind::string},
                                 {.name = "items", .kind = Kind::list, .children = {row_of({price})}}};
  const auto row = [](const char* name, Value amount) {
    return Value::structure({Value::string(name), Value::array({Value::structure({std::move(amount)})})});
  };
  Writer clean = writer_of(fields), disturbed = writer_of(fields);
  std::string expected, file;
  REQUIRE(clean.append(row("a", Value::int32(1)), expected));
  REQUIRE(disturbed.append(row("a", Value::int32(1)), file));
  const auto refusal = [&](const Value& value) { return disturbed.append(value, file).error().text; };
  CHECK(refusal(row("z", Value())) == "field items[0].price: a required value is null");
  CHECK(refusal(row("z", Value::int32(100))).ends_with("does not fit decimal(3, 1)"));
  CHECK(refusal(row("z", Value::decimal(Decimal(1, 2)))).ends_with("does not fit decimal(3, 1)"));
  CHECK(refusal(row("\xff", Value::int32(1))) == "field name: the string is not UTF-8");
  CHECK(refusal(Value::structure({})) == "expected 2 fields but found 0");
  clean.finish(expected);
  CHECK(disturbed.finish(file).rows == 1);
  CHECK(file == expected);
}

TEST_CASE("a schema that Parquet cannot hold is refused with its field") {
  CHECK(refusal_of({.name = "a"}) == "field a: Parquet cannot hold a struct without fields");
  CHECK(refusal_of({.name = "a", .kind = Kind::decimal, .precision = 2, .scale = 3}).contains("not support a decimal"));
  CHECK(refusal_of({.name = "a", .kind = Kind::decimal, .precision = 3, .length = 1})
            .contains("a decimal with 3 digits"));
  const Node leaf{.name = "b", .kind = Kind::int32};
  CHECK(refusal_of({.name = "a", .children = {leaf, leaf}}) == "field a.b: the field name is used twice");
  Node deep = leaf;
  for (std::size_t i = 0; i < FileSchema::max_depth; ++i) deep = {.name = "a", .children = {deep}};
  CHECK(refusal_of(deep).ends_with("more than 64 levels deep"));
}

TEST_CASE("bounds leave out NaN and order the zeros and negative decimals") {
  const Value nan = Value::float64(std::numeric_limits<double>::quiet_NaN());
  const ColumnMetrics floats =
      metrics_of({.kind = Kind::float64, .is_optional = true}, {nan, Value::float64(0.0), {}, Value::float64(-0.0)});
  CHECK(std::vector{floats.values, floats.nulls, floats.nans} == std::vector<std::int64_t>{4, 1, 1});
  CHECK(floats.lower == little_endian(-0.0));
  CHECK(floats.upper == little_endian(0.0));
  for (const int length : {0, 16, Node::variable_length}) {
    const ColumnMetrics decimals =
        metrics_of({.kind = Kind::decimal, .precision = 5, .length = length},
                   {Value::int32(-1), Value::int32(-129), Value::int32(128), Value::int32(127)});
    CHECK(decimals.lower == "\xff\x7f");
    CHECK(decimals.upper == "\x00\x80"s);
  }
}

TEST_CASE("only equal UUIDs have bounds") {
  const Value low = Value::bytes(std::string(16, '\x10')), high = Value::bytes(std::string(16, '\xf0'));
  CHECK(metrics_of({.kind = Kind::uuid}, {low, low}).upper == low.as_string());
  CHECK(!metrics_of({.kind = Kind::uuid}, {low, high}).lower);
}

TEST_CASE("shortened bounds still enclose the value and stay UTF-8") {
  const auto bounds = [](Kind kind, const char* text) {
    const ColumnMetrics metrics = metrics_of({.kind = kind}, {Value::bytes(text)});
    return *metrics.lower + " " + metrics.upper.value_or("none");
  };
  CHECK(bounds(Kind::string, "abcd") == "abcd abcd");
  CHECK(bounds(Kind::string, "abcde") == "abcd abce");
  CHECK(bounds(Kind::string, "abcé") == "abc abd");
  CHECK(bounds(Kind::string, "abc\x7f.") == "abc\x7f abd");
  CHECK(bounds(Kind::string, "a\ud7ff.") == "a\ud7ff a\ue000");
  CHECK(bounds(Kind::string, "\U0010ffff.") == "\U0010ffff none");
  CHECK(bounds(Kind::binary, "a\xff\xff\xff\xff") == "a\xff\xff\xff b");
}

TEST_CASE("memory stays within a row group and is released after it") {
  constexpr std::size_t limit = 64 << 10;
  Writer writer = writer_of({{.name = "n", .kind = Kind::int64}}, {.row_group_bytes = limit});
  CHECK(writer.buffered_bytes() + writer.footer_bytes() == 0);
  std::string file;
  std::size_t peak = 0;
  for (std::int64_t n = 0; n < 20'000; ++n) {
    if (!writer.append(Value::structure({Value::int64(n * 2'654'435'761)}), file)) FAIL("refused");
    peak = std::max(peak, writer.buffered_bytes());
  }
  CHECK(peak < limit);
  writer.flush(file);
  CHECK(writer.buffered_bytes() == 0);
  const std::int64_t estimate = writer.estimated_file_bytes();
  const FileMetrics metrics = writer.finish(file);
  CHECK(metrics.row_group_offsets.size() > 2);
  CHECK(metrics.bytes == static_cast<std::int64_t>(file.size()));
  CHECK(metrics.bytes - estimate < 200);
}

TEST_CASE("a dictionary is kept only where it saves space") {
  const auto bytes_of = [](std::int64_t distinct) {
    Writer writer = writer_of({{.name = "n", .kind = Kind::int64}}, {.codec = Codec::uncompressed});
    std::string file;
    for (std::int64_t n = 0; n < 1000; ++n)
      if (!writer.append(Value::structure({Value::int64(n % distinct)}), file)) FAIL("refused");
    return writer.finish(file).columns[0].bytes;
  };
  CHECK(bytes_of(4) < 400);
  CHECK(bytes_of(1000) < 8050);
}

}  // namespace
}  // namespace highwater::serde::parquet
