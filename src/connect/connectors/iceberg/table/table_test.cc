#include <doctest/doctest.h>
#include <highwater/serde/codec.h>

#include <array>
#include <string>
#include <tuple>
#include <utility>

#include "connect/api/record.h"
#include "connect/connectors/iceberg/table/avro_records.h"
#include "connect/connectors/iceberg/table/defaults.h"
#include "connect/connectors/iceberg/table/evolution.h"
#include "connect/connectors/iceberg/table/key_columns.h"
#include "connect/connectors/iceberg/table/manifest_entries.h"
#include "connect/connectors/iceberg/table/offsets.h"
#include "connect/connectors/iceberg/table/scalars.h"
#include "connect/connectors/iceberg/table/test_tables.h"

namespace highwater::connect::iceberg {
namespace {

TypedValue json_value(std::string_view text) {
  return {{}, serde::json_decoder({}, {.fractions_as_double = true})->decode(text).value()};
}

TableSchema schema_of(std::string_view type) {
  const Json field = Json::object({{"id", 1}, {"name", "c"}, {"required", false}, {"type", type}});
  return TableSchema::parse(Json::object({{"type", "struct"}, {"fields", Json::array({field})}})).value();
}

// As JSON, or "refused".
std::string converted(std::string_view type, const TypedValue& given) {
  const auto value = to_primitive(schema_of(type).root.children[0], given.value, given.schema);
  return value ? serde::to_json(*value) : "refused";
}

std::string partition_value(std::string_view term, std::string_view type, std::string_view json) {
  const TableSchema schema = schema_of(type);
  const PartitionSpec spec = PartitionSpec::create(parse_partition_terms(term).value(), schema).value();
  const Value row = RowConverter(schema.root, {}).convert(json_value("{\"c\":" + std::string(json) + "}")).value();
  const auto partition = spec.partition_of(row);
  return partition ? serde::to_json((*partition)[0]) : "refused";
}

std::string outline(const Field& field) {
  std::string text = field.is_primitive() ? field.type_name() : "<";
  for (const Field& child : field.children) text += (text == "<" ? "" : " ") + child.name + ':' + outline(child);
  return text + (field.is_primitive() ? "" : ">") + (field.is_required ? "!" : "");
}

TEST_CASE("buckets have the hashes of the specification") {
  const std::tuple<const char*, const char*, std::int32_t> cases[] = {
      {"int", "34", 2017239379},
      {"long", "34", 2017239379},
      {"decimal(9,2)", "14.20", -500754589},
      {"date", R"("2017-11-16")", -653330422},
      {"time", R"("22:31:08")", -662762989},
      {"timestamp", R"("2017-11-16T22:31:08.000001")", -1207196810},
      {"timestamptz", R"("2017-11-16T14:31:08-08:00")", -2047944441},
      {"string", R"("iceberg")", 1210000089},
      {"uuid", R"("f79c3e09-677c-4bbd-a479-3f349cb785e7")", 1488055340},
      {"fixed[4]", R"("AAECAw==")", -188683207},
      {"binary", R"("AAECAw==")", -188683207}};
  for (const auto& [type, json, hash] : cases)
    CHECK(partition_value("bucket(c, 2147483647)", type, json) == std::to_string(hash & INT32_MAX));
}

TEST_CASE("truncation and time transforms round down") {
  const std::array<const char*, 4> cases[] = {{"truncate(c,10)", "int", "-1", "-10"},
                                              {"truncate(c,10)", "int", "-2147483648", "refused"},
                                              {"truncate(c,50)", "decimal(9,2)", "-10.65", "-11.00"},
                                              {"truncate(c,50)", "decimal(4,2)", "-99.99", "refused"},
                                              {"truncate(c,2)", "string", R"("äöü")", R"("äö")"},
                                              {"years(c)", "date", R"("1969-12-31")", "-1"},
                                              {"month(c)", "timestamp", R"("1971-02-01T00:00:00")", "13"},
                                              {"day(c)", "timestamptz", R"("1969-12-31T23:59:59.999999Z")", "-1"},
                                              {"hour(c)", "timestamptz", R"("1970-01-01T00:30:00+01:00")", "-1"},
                                              {"hour(c)", "timestamptz", "null", "null"}};
  for (const auto& [term, type, json, expected] : cases) CHECK(partition_value(term, type, json) == expected);
  CHECK(parse_partition_terms("a, bucket(b, 4),day(c.d)").value().size() == 3);
  for (const char* text : {"bucket(a)", "bucket(a, 0)", "day(a, 1)", "week(a)", "day(a", "a,,b", "a)("})
    CHECK(!parse_partition_terms(text));
}

TEST_CASE("a value is converted only if nothing of it is lost") {
  const std::array<const char*, 3> cases[] = {{"int", "2147483648", "refused"},
                                              {"long", "1.5", "refused"},
                                              {"long", "2.0", "2"},
                                              {"long", R"("12")", "12"},
                                              {"float", "0.1", "0.1"},
                                              {"float", "0.123456789012", "refused"},
                                              {"float", "1e300", "refused"},
                                              {"double", "9007199254740993", "refused"},
                                              {"decimal(4,2)", "1.005", "refused"},
                                              {"decimal(4,2)", "100", "refused"},
                                              {"decimal(4,2)", R"("1.5")", "1.50"},
                                              {"boolean", R"("yes")", "refused"},
                                              {"string", R"({"a":[1]})", R"("{\"a\":[1]}")"},
                                              {"time", "86400000", "refused"},
                                              {"timestamp", "1500", "1500000"},
                                              {"timestamptz", R"("1970-01-01 01:00:01+0100")", "1000000"},
                                              {"timestamptz", R"("1970-01-01T01:00:01+01")", "1000000"},
                                              {"timestamp", R"("1970-01-01T00:01")", "60000000"},
                                              {"timestamp", "1700000000000000", "refused"},
                                              {"timestamp", R"("1970-01-01T00:00:00.000001000Z")", "1"},
                                              {"timestamp", R"("1970-01-01T00:00:00.0000011Z")", "1"},
                                              {"uuid", R"("f79c3e09-677c-4bbd-a479-3f349cb785eg")", "refused"},
                                              {"fixed[3]", R"("AAECAw==")", "refused"}};
  for (const auto& [type, json, expected] : cases) CHECK(converted(type, json_value(json)) == expected);
  const Schema micros = Schema(Type::int64).with_name("io.debezium.time.MicroTimestamp");
  CHECK(converted("timestamp", {micros, Value::int64(1500)}) == "1500");
  CHECK(converted("date", {Type::timestamp, Value::timestamp(1)}) == "refused");
  CHECK(converted("string", {Type::date, Value::date(0)}) == R"("1970-01-01")");
}

TEST_CASE("logical types have their own columns and units") {
  const auto named = [](Type type, const char* name) {
    return Schema(type).with_name(std::string("io.debezium.") + name);
  };
  const Schema variable = Schema::structure({{"scale", Type::int32}, {"value", Type::bytes}})
                              .with_name("io.debezium.data.VariableScaleDecimal");
  const Value fraction = Value::structure({Value::int32(1), Value::bytes("\x0f")});
  const std::tuple<Schema, Value, const char*, const char*> cases[] = {
      {named(Type::int32, "time.Date"), Value::int32(-1), "date", "-1"},
      {named(Type::string, "time.IsoDate"), Value::string("1970-01-03Z"), "date", "2"},
      {named(Type::int32, "time.Time"), Value::int32(2), "time", "2000"},
      {named(Type::int64, "time.NanoTime"), Value::int64(1999), "time", "1"},
      {named(Type::string, "time.IsoTime"), Value::string("00:00:01Z"), "time", "1000000"},
      {named(Type::int64, "time.Timestamp"), Value::int64(-2), "timestamp", "-2000"},
      {named(Type::int64, "time.NanoTimestamp"), Value::int64(-1), "timestamp", "-1"},
      {named(Type::string, "time.ZonedTimestamp"), Value::string("1970-01-01T01:00:01+01:00"), "timestamptz",
       "1000000"},
      {variable, fraction, "decimal(38, 18)", "1.500000000000000000"}};
  for (const auto& [schema, value, type, expected] : cases) {
    CHECK(columns_for({Schema::structure({{"c", schema}}), Value::structure({value})}, {}).children[0].type_name() ==
          type);
    CHECK(converted(type, {schema, value}) == expected);
  }
  const TypedValue clock{Schema::structure({{"c", Type::time}}), Value::structure({Value::time(1)})};
  CHECK(outline(columns_for(clock, {.avoids_time = true})) == "<c:long!>");
  CHECK(converted("string", {variable, fraction}) == R"("1.5")");
  CHECK(converted("long", {named(Type::int64, "time.MicroTimestamp"), Value::int64(7)}) == "7");
  CHECK(converted("date", {named(Type::int64, "time.MicroTimestamp"), Value::int64(7)}) == "refused");
  CHECK(converted("timestamp", {named(Type::int64, "time.MicroTime"), Value::int64(7)}) == "refused");
}

TEST_CASE("Debezium's infinite timestamps have the same value in each unit") {
  const auto named = [](Type type, const char* name) {
    return Schema(type).with_name(std::string("io.debezium.time.") + name);
  };
  for (const auto& [text, number] :
       {std::pair{"infinity", 9'223'372'036'825'200'000}, {"-infinity", -9'223'372'036'832'400'000}}) {
    const TypedValue zoned{named(Type::string, "ZonedTimestamp"), Value::string(text)};
    CHECK(converted("timestamptz", zoned) == std::to_string(number));
    CHECK(converted("time", zoned) == "refused");
    for (const char* name : {"Timestamp", "MicroTimestamp"})
      CHECK(converted("timestamp", {named(Type::int64, name), Value::int64(number)}) == std::to_string(number));
  }
}

TEST_CASE("a default stands for a missing field") {
  Field root = sample_table().schema.root;
  for (const auto& [index, json] :
       {std::pair{0U, "7"}, {2U, R"({"5":"1970-01-01T00:00:01+00:00"})"}, {3U, R"({"keys":["a"],"values":[[0.5]]})"}})
    root.children[index].write_default = parse_default(root.children[index], Json::parse(json).value()).value();
  const RowConverter converter(root, {});
  CHECK(serde::to_json(converter.convert(json_value("{}")).value()) == R"([7,null,[1000000],{"a":[0.5]}])");
  CHECK(converter.convert(json_value(R"({"at":null})")).value()[2].is_null());
  CHECK(!converter.convert(json_value(R"({"id":null})")));
  CHECK(parse_default(schema_of("fixed[2]").root.children[0], "0aFF") == Value::bytes("\x0a\xff"));
  for (const char* json : {"[]", R"("x")", "1.5"}) CHECK(!parse_default(root.children[0], Json::parse(json).value()));
}

TEST_CASE("a mismatch is general if no record with the schema can fit") {
  const RowConverter converter(sample_table().schema.root, {});
  const auto is_general = [&](const char* name, const Schema& schema, const Value& value) {
    return converter.convert({Schema::structure({{name, schema}}), Value::structure({value})}).error().is_general;
  };
  CHECK(is_general("other", Type::int32, Value::int32(1)));
  CHECK(is_general("price", Type::int32, Value::int32(1)));
  CHECK(is_general("id", Type::bytes, Value::bytes("a")));
  CHECK(!is_general("id", Type::string, Value::string("a")));
  CHECK(!is_general("id", Schema(Type::int32).optional(), {}));
  CHECK(!converter.convert(json_value(R"({"id":1,"other":1})")).error().is_general);
}

TEST_CASE("a key keeps the structs that hold its columns") {
  const Field root = sample_table().schema.root;
  const auto key_of = [&](const std::vector<std::string>& names, std::string_view json) {
    const Value row = RowConverter(root, {}).convert(json_value(json)).value();
    const auto columns = KeyColumns::create(root, names, {.ignores_case = true});
    if (!columns) return columns.error().text;
    const auto key = columns->key_of(row);
    return key ? serde::to_json(*key) : key.error().text;
  };
  CHECK(key_of({"at.time", "ID"}, R"({"id":1,"price":2,"at":{"time":3}})") == "[1,[3000]]");
  CHECK(key_of({"at.time"}, R"({"id":1})").contains("is null"));
  CHECK(key_of({"tags"}, R"({"id":1})").contains("cannot identify"));
}

TEST_CASE("a captured text that a column of numbers would change is an error of that column") {
  const RowConverter converter(sample_table().schema.root, {});
  Omissions captured{.is_captured = true};
  CHECK(converter.convert(json_value(R"({"id":"1234"})"), &captured));
  CHECK(converter.convert(json_value(R"({"id":"01234"})")));
  const auto refused = converter.convert(json_value(R"({"id":"01234"})"), &captured);
  REQUIRE(!refused);
  CHECK(refused.error().column == "id");
}

TEST_CASE("a field without a column is an error that names it") {
  const Field root = sample_table().schema.root;
  const auto error = [&](std::string_view json, const RowOptions& options = {}) {
    const auto row = RowConverter(root, options).convert(json_value(json));
    return row ? "" : row.error().text;
  };
  CHECK(error(R"({"id":1,"at":{"zone":1}})").starts_with("the field at.zone has no column"));
  CHECK(error(R"({"id":1,"at":{"zone":1}})", {.ignores_unknown_fields = true}).empty());
  CHECK(error(R"({"id":1,"other":null})").empty());
  CHECK(error(R"({"price":1})").starts_with("the field id is null or missing"));
  CHECK(error(R"({"id":1,"tags":{"a":[null]}})").starts_with("the field tags.value.element is null"));
  CHECK(error(R"({"ID":1})", {.ignores_case = true}).empty());
  CHECK(error(R"({"ID":1,"id":2})", {.ignores_case = true}).contains("the same column"));
  Field numbered = root;
  numbered.children[3].children[0].kind = Kind::int32;
  CHECK(RowConverter(numbered, {})
            .convert(json_value(R"({"id":1,"tags":{"1":[],"01":[]}})"))
            .error()
            .text.contains("equal"));
  RowOptions mapped;
  mapped.read_name_mapping({{"schema.name-mapping.default", R"([{"field-id":1,"names":["key"]}])"}});
  CHECK(error(R"({"key":1})", mapped).empty());
}

TEST_CASE("columns follow a schema or all elements of a value") {
  CHECK(outline(columns_for(json_value(R"({"a":[null,1,2.5],"b":[{"x":1},{"y":"s"}],"c":[],"d":{"e":null}})"), {})) ==
        "<a:<element:double> b:<element:<x:long y:string>>>");
  const Schema schema =
      Schema::structure({{"a", Type::int16}, {"b", Schema::map(Type::string, Schema::decimal(5, 1))}});
  const TypedValue record{schema, Value::structure({Value::int32(1), Value::map({})})};
  CHECK(outline(columns_for(record, {})) == "<a:int! b:<key:string! value:decimal(38, 1)!>!>");
  CHECK(outline(columns_for(record, {.forces_optional = true})) == "<a:int b:<key:string! value:decimal(38, 1)>>");
}

TEST_CASE("a column needs a name of its own") {
  CHECK(check_names(columns_for(json_value(R"({"a":{"b":1},"a.c":1})"), {})));
  for (const char* json : {R"({"a":{"b":1},"a.b":1})", R"({"":1})"})
    CHECK(!check_names(columns_for(json_value(json), {})));
}

TEST_CASE("evolution widens columns and keeps identifiers required") {
  TableSchema schema = sample_table().schema;
  evolve(schema, json_value(R"({"id":4294967296,"price":1e10,"at":{"n":true},"tags":{"a":[0.123456789012,null]}})"),
         {});
  evolve(schema, json_value("{}"), {});
  CHECK(outline(schema.root) ==
        "<id:long! price:decimal(38, 2) at:<time:timestamptz n:boolean> tags:<key:string! value:<element:double>!>>");
  std::int32_t last_id = 9;
  assign_ids(schema.root, last_id);
  CHECK(find_field(schema.root, "at.n")->id == 10);
}

TEST_CASE("tables that cannot be written correctly are refused") {
  for (const auto& [from, to] : {std::pair{"\"format-version\": 2", "\"format-version\": 1"},
                                 {"\"format-version\": 2", "\"format-version\": 4"},
                                 {"truncate[50]", "zorder"},
                                 {"timestamptz", "variant"},
                                 {"\"current-snapshot-id\": 30", "\"current-snapshot-id\": 31"}}) {
    std::string text(sample_metadata);
    text.replace(text.find(from), std::string_view(from).size(), to);
    CHECK(!TableMetadata::parse(Json::parse(text).value()));
  }
}

TEST_CASE("offsets are found behind other snapshots, after expiry and after a rollback") {
  TableMetadata table = sample_table();
  const auto offsets = [&](std::int32_t partition) {
    const PartitionOffsets found = *StoredOffsets::read(table, "c", "main").value().find({"t", "i"}, partition);
    return std::pair<int, int>(found.next, found.highest);
  };
  CHECK(offsets(0) == std::pair(20, 20));
  CHECK(StoredOffsets::read(table, "other", "main").value().topics.empty());
  SUBCASE("expiry") {
    std::erase_if(table.snapshots, [](const auto& entry) { return entry.first != 30; });
    CHECK(offsets(0) == std::pair(20, 20));
  }
  SUBCASE("rollback") {
    table.refs["main"].set("snapshot-id", 10);
    CHECK(offsets(0) == std::pair(10, 20));
    CHECK(offsets(1) == std::pair(3, 9));
    table.snapshots[10].summary.clear();
    CHECK(StoredOffsets::read(table, "c", "main").error().text.contains("rolled back"));
  }
  SUBCASE("a later format") {
    table.properties.begin()->second = R"({"version":2,"topics":[]})";
    CHECK(!StoredOffsets::read(table, "c", "main"));
  }
}

TEST_CASE("only the latest topics of one name are remembered") {
  StoredOffsets offsets;
  for (int number = 9; number > 0; --number) offsets.advance({"t", std::to_string(number)}, 0, {}, 10 - number);
  CHECK(offsets.topics.size() == StoredOffsets::max_topic_ids);
  CHECK(offsets.find({"t", "3"}, 0) != nullptr);
  CHECK(!offsets.has_lost({"t", "4"}, 0, 1));
  CHECK(offsets.has_lost({"t", "3"}, 1, 1));
  CHECK(offsets.has_lost({"u", "4"}, 0, 1));
}

TEST_CASE("a merged manifest keeps sequence numbers and covers all partitions") {
  const TableMetadata table = sample_table();
  ManifestWriter merged(table.schema, table.spec);
  for (const std::int64_t number : {7, 5}) {
    ManifestWriter writer(table.schema, table.spec);
    ManifestFile manifest = add_sample_file(writer, number == 7 ? -150 : 200);
    manifest.sequence_number = number;
    manifest.added_snapshot_id = 10 * number;
    REQUIRE(merged.add_existing(manifest, writer.content()));
    ++manifest.added_files;
    CHECK(!ManifestWriter(table.schema, table.spec).add_existing(manifest, writer.content()));
  }
  const std::vector manifests{merged.finish()};
  CHECK(manifests[0].existing_rows == 4);
  CHECK(manifests[0].min_sequence_number == 5);
  CHECK(manifests[0].partitions ==
        std::vector<PartitionSummary>{{false, false, "\xff\x6a", std::string("\0\xc8", 2)}, {true, false, {}, {}}});
  const Value entry = RecordReader::open(merged.content()).value().next().value();
  for (const auto& [id, expected] : {std::pair{0, 0}, {1, 70}, {3, 7}, {4, 7}})
    CHECK(field_of(entry, id).as_int() == expected);
  CHECK(serde::to_json(field_of(field_of(field_of(entry, 2), 102), 1000)) == "-1.50");
  CHECK(read_manifest_list(write_manifest_list({}, manifests)).value() == manifests);
}

TEST_CASE("only the deletes that no data file is older than are removed") {
  const TableMetadata table = sample_table();
  ManifestWriter merged(table.schema, table.spec, 2, {1});
  for (const std::int64_t number : {5, 6}) {
    ManifestWriter writer(table.schema, table.spec, 2, {1});
    ManifestFile manifest = add_sample_file(writer, 0);
    manifest.sequence_number = number;
    REQUIRE(merged.add_existing(manifest, writer.content()));
  }
  const ManifestFile manifest = merged.finish();
  CHECK(remove_entries(manifest, merged.content(), 70, 4).value().removed.empty());
  const Removal removal = remove_entries(manifest, merged.content(), 70, 5).value();
  CHECK(removal.manifest.min_sequence_number == 6);
  const std::vector<ManifestEntry> entries = read_entries(removal.manifest, removal.content).value();
  CHECK(std::tuple(entries.at(0).status, entries[0].snapshot_id, entries.at(1).status) ==
        std::tuple(EntryStatus::deleted, 70, EntryStatus::existing));
  ManifestWriter again(table.schema, table.spec, 2, {1});
  REQUIRE(again.add_existing(removal.manifest, removal.content));
  CHECK(again.finish().existing_files == 1);
}

TEST_CASE("Avro files of each codec are read, unless they are cut") {
  using serde::avro::FileCodec;
  const std::string record(200'000, 'x');
  for (const FileCodec codec : {FileCodec::null, FileCodec::deflate, FileCodec::snappy, FileCodec::zstandard}) {
    std::string file;
    serde::avro::ContainerWriter::create_raw("\"int\"", codec, {}).append_encoded(record, file);
    CHECK(serde::avro::ContainerReader::open(file).value().next().value().records == record);
    file.pop_back();
    CHECK(!serde::avro::ContainerReader::open(file).value().next());
  }
}

}  // namespace
}  // namespace highwater::connect::iceberg
