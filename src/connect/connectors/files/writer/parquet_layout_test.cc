#include "connect/connectors/files/writer/parquet_layout.h"

#include <doctest/doctest.h>
#include <highwater/serde/codec.h>

#include "connect/connectors/files/writer/file_encoder.h"
#include "connect/connectors/files/writer/file_sink.h"
#include "serde/avro/conventions.h"

namespace highwater::connect::storage {
namespace {

// Each column as PATH=LOWER_BOUND, for a file with one row.
std::string columns_of(const Schema& schema, const Value& value, const ParquetSettings& settings = {}) {
  const auto layout = *ParquetLayout::create(schema, settings);
  auto writer = layout->open_writer();
  std::string file, text;
  if (const auto appended = writer.append(layout->row_of(value), file); !appended) return appended.error().text;
  const auto metrics = writer.finish(file);
  for (const auto& column : metrics.columns) {
    for (const std::string& name : column.column->path) text += "/" + name;
    text += "=" + column.lower.value_or("null") + " ";
  }
  return text + (file.contains("parquet.avro.schema") ? "avro" : "plain");
}

std::string column_of(const Schema& schema, const Value& value, const ParquetSettings& settings = {}) {
  return columns_of(Schema::structure({{"f", schema}}), Value::structure({value}), settings);
}

FileFormat format_of(const char* format_class, const char* codec) {
  return FileFormat(
      Config(with_file_sink_keys({{"format.class"}}), {{"format.class", format_class}, {"parquet.codec", codec}}));
}

const Value text = Value::string("x");

TEST_CASE("maps and unions have the columns that Avro gives them") {
  const Value map = Value::map({text, text});
  const Schema optional_keys = Schema::map(Schema(Type::string).optional(), Type::string);
  CHECK(column_of(Schema::map(Type::string, Type::string), map) == "/f/key_value/key=x /f/key_value/value=x avro");
  CHECK(column_of(optional_keys, map) == "/f/list/element/key=x /f/list/element/value=x avro");
  CHECK(column_of(optional_keys, map, {.allows_optional_map_keys = true}) ==
        "/f/key_value/key=x /f/key_value/value=x plain");
  const Schema either =
      Schema::structure({{"int", Schema(Type::int32).optional()}, {"string", Schema(Type::string).optional()}})
          .with_name(std::string(serde::avro::union_name));
  CHECK(column_of(either, Value::structure({{}, text})) == "/f/member0=null /f/member1=x avro");
}

TEST_CASE("empty structs and values without a schema become JSON") {
  CHECK(column_of(Schema::structure({}), Value::structure({})) == "/f={} plain");
  CHECK(column_of(Schema::array({}), Value::array({Value::map({text, Value::int32(1)})})) ==
        R"(/f/list/element={"x":1} plain)");
}

// Issue 339 of kafka-connect-storage-cloud, and issue 511 of kafka-connect-hdfs.
TEST_CASE("a list may have nulls, and a column of nulls keeps its type") {
  const Schema optional_text = Schema(Type::string).optional();
  CHECK(column_of(Schema::array(optional_text), Value::array({text, Value()})) == "/f/list/element=x avro");
  const auto layout = *ParquetLayout::create(Schema::structure({{"f", optional_text}}), {});
  auto writer = layout->open_writer();
  std::string file;
  REQUIRE(writer.append(Value::structure({Value()}), file));
  CHECK(writer.finish(file).columns[0].column->type == serde::parquet::PhysicalType::byte_array);
}

TEST_CASE("a default replaces only a required null") {
  const Schema with_default = Schema(Type::string).with_default(text);
  CHECK(column_of(with_default, {}) == "/f=x avro");
  CHECK(column_of(with_default.optional(), {}) == "/f=null avro");
  CHECK(column_of(Type::string, {}) == "field f: a required value is null");
}

TEST_CASE("a decimal with a negative scale is written as a whole number") {
  CHECK(column_of(Schema::decimal(1, -1), Value::decimal(serde::Decimal(7, -1))) == "/f=F plain");
}

TEST_CASE("names that Avro forbids are kept unless they are to be scrubbed") {
  const Schema schema = Schema::structure({{"a-b", Type::string}});
  CHECK(columns_of(schema, Value::structure({text})) == "/a-b=x plain");
  CHECK(columns_of(schema, Value::structure({text}), {.translation = {.scrub_names = true}}) == "/a_b=x avro");
}

TEST_CASE("a value that is no row is refused with a remedy") {
  CHECK(ParquetLayout::create({}, {}).error().text.contains("schemas.enable=true"));
  CHECK(ParquetLayout::create(Type::string, {}).error().text.contains("HoistField"));
  CHECK(ParquetLayout::create(Schema::structure({}), {}).error().text.contains("an empty struct"));
}

TEST_CASE("only S3 names the codec in the extension") {
  const char* const s3 = "io.confluent.connect.s3.format.parquet.ParquetFormat";
  CHECK(format_of(s3, "snappy").extension() == "snappy.parquet");
  CHECK(format_of(s3, "GZIP").extension() == "gz.parquet");
  CHECK(format_of(s3, "none").extension() == "parquet");
  CHECK(format_of("io.confluent.connect.hdfs.parquet.ParquetFormat", "zstd").extension() == "parquet");
}

}  // namespace
}  // namespace highwater::connect::storage
