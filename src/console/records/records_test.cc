#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>
#include <tuple>
#include <vector>

#include "console/records/record_columns.h"
#include "console/records/record_export.h"
#include "console/records/record_filter.h"
#include "console/records/record_import.h"
#include "console/records/record_text.h"

namespace highwater::console {
namespace {

using namespace std::string_literals;

RecordDecoder plain_decoder() { return {nullptr, "auto", "auto"}; }

constexpr std::string_view order = R"({"id": 7, "status": "paid", "total": 19.99, "gift": false, "note": null,
  "key": "inner", "big": 18446744073709551615, "tiny": 1e-200, "day": "2024-03-01", "at": "2024-03-01T12:00:00.000Z",
  "customer": {"Name": "O'Neil", "address": {"city": "Köln"}}, "tags": ["a", "b"], "mixed": [1, "x"], "none": [],
  "items": [{"sku": "x", "price": 5}, {"sku": "y", "price": 0.5}], "a b": 1})";

// "yes", "no", or why the record could not be evaluated.
std::string verdict(std::string_view condition, std::optional<std::string_view> value = order) {
  auto filter = RecordFilter::compile("", condition);
  if (!filter) return filter.error().text;
  RecordDecoder decoder = plain_decoder();
  const kafka::Header headers[] = {{"trace-id", "old"}, {"trace-id", "abc"}, {"raw", "\xff"}};
  if (filter->matches({"orders", 2, 40, 1'709'294'400'000, "k1", value, headers}, decoder)) return "yes";
  return filter->report()["unevaluated"].as_int() == 0 ? "no" : filter->report()["problem"].text();
}

std::string import_error(std::string_view file, ImportFormat format) {
  const auto records = read_records(file, format);
  return records ? "" : records.error().text;
}

std::optional<std::string> content_of(const std::optional<ImportedField>& field) {
  return field.transform([](const ImportedField& it) { return it.content; });
}

}  // namespace

TEST_CASE("what is encoded in a format decodes to the same text") {
  const std::pair<std::string, std::string> cases[] = {
      {"text", "größe"}, {"hex", "00ff10"}, {"integer", "-9223372036854775808"}, {"double", "0.1"}};
  for (const auto& [format, text] : cases) {
    const std::string bytes = encode_plain(format, text).value();
    CHECK(RecordDecoder(nullptr, "auto", format).decode({.value = bytes}).value->text == text);
  }
  for (const char* text : {"0", "0g", "+1", "-1"}) CHECK(!encode_plain("hex", text));
}

TEST_CASE("a column has a field's text with all its digits, or nothing") {
  RecordColumns columns = RecordColumns::parse(R"([["value", "big"], ["value", "customer", "address", "city"],
    ["value", "a b"], ["value", "tags"], ["value", "note"], ["value", "missing"], ["key", "id"], ["headers", "raw"]])")
                              .value();
  RecordDecoder decoder = plain_decoder();
  const kafka::Header headers[] = {{"raw", "\xff"}};
  const auto row = [&](std::optional<std::string_view> value) {
    std::string texts;
    for (const OptionalField& cell : columns.cells({"orders", 0, 0, 0, R"({"id": 1})", value, headers}, decoder))
      texts += (cell ? cell->text : "-") + '|';
    return texts;
  };
  CHECK(row(order) == R"(18446744073709551615|Köln|1|["a","b"]|-|-|1|ff|)");
  CHECK(row(std::nullopt) == "-|-|-|-|-|-|1|ff|");
  CHECK(row("not JSON") == "-|-|-|-|-|-|1|ff|");
  for (const char* paths : {"status", "{}", "[[]]", R"([["value"]])", R"([["other", "a"]])", R"([["value", 1]])"})
    CHECK(!RecordColumns::parse(paths));
}

TEST_CASE("a preview does not cut a character") {
  const Json value = plain_decoder().decode({.value = "aä"}).to_json(2)["value"];
  CHECK(value["text"].text() == "a");
  CHECK(value["truncated"].as_bool() == true);
}

TEST_CASE("binary formats are detected, and a committed offset is decoded") {
  CHECK(plain_decoder().decode({.value = "\x81\xa1k\x01"}).value->text == R"({"k":1})");
  CHECK(plain_decoder().decode({.value = "\x08\x96\x01"}).value->text == R"({"1":150})");
  CHECK(plain_decoder().decode({.value = "\x81\xa1k"}).value->format == "hex");
  CHECK(RecordDecoder(nullptr, "auto", "msgpack").decode({.value = "\x81"}).value->problem.contains("truncated"));

  const std::string key = encode_plain("hex", "0001 000167 000174 00000002").value();
  const std::string value = encode_plain("hex", "0003 000000000000002a ffffffff 0000 0000000000000001").value();
  const RecordText commit = plain_decoder().decode({.topic = "__consumer_offsets", .key = key, .value = value});
  CHECK(commit.key->text == R"({"type":1,"data":{"group":"g","topic":"t","partition":2}})");
  CHECK(commit.value->text.starts_with(R"({"version":3,"data":{"offset":42,)"));
  const RecordText damaged = plain_decoder().decode({.topic = "__consumer_offsets", .key = key, .value = "x"});
  CHECK(damaged.key->format == "internal");
  CHECK(damaged.value->format == "hex");
}

TEST_CASE("a text is found in the bytes, however they are shown, and in what they decode to") {
  const auto finds = [](std::string_view text, const kafka::Received& record, std::string_view format = "auto") {
    RecordDecoder decoder(nullptr, format, format);
    return RecordFilter::compile(text, "")->matches(record, decoder);
  };
  const std::string_view colored = "\x1b[31mERROR\x1b[0m Disk full";
  const kafka::Header headers[] = {{"log", colored}};
  CHECK(finds("disk FULL", {.value = colored}));
  CHECK(finds("disk full", {.key = colored}));
  CHECK(finds("disk full", {.headers = headers}));
  CHECK(finds("stra", {.value = "Stra\xdf"}));
  CHECK(finds("plain", {.value = "plain"}, "hex"));
  CHECK(finds("150", {.value = "\x08\x96\x01"}));
  CHECK(finds("' OR 1=1 --%", {.value = "' or 1=1 --%"}));
  CHECK(!finds("' OR 1=1 --%", {.value = colored}));
}

TEST_CASE("a condition reads the fields of a record") {
  for (const char* condition : {"status = 'paid' AND total > 10",
                                "total * 3 = 59.97",
                                "id IN (6, 7)",
                                "id BETWEEN 6.5 AND 7",
                                "NOT gift",
                                "customer->address->city LIKE 'K%'",
                                "customer.name = 'O''Neil'",
                                "value['a b'] = `a b`",
                                "tags[-1] = 'b'",
                                "items[1]->sku = 'x'",
                                "ARRAY_CONTAINS(tags, 'a')",
                                "ARRAY_LENGTH(FILTER(items, i => i->price < 1)) = 1",
                                "ARRAY_LENGTH(FILTER(none, i => i->sku = 'x')) = 0",
                                "big > 9223372036854775807",
                                "tiny > 0",
                                "key = 'k1' AND value->key = 'inner' AND `key` = 'inner'",
                                "headers['trace-id'] = 'abc'",
                                "headers['raw'] = TO_BYTES('ff', 'hex')",
                                "ROWPARTITION = 2 AND ROWOFFSET = 40",
                                "ROWTIME = '2024-03-01T12:00:00Z'",
                                "day >= '2024-02-29'",
                                "UNIX_TIMESTAMP(CAST(at AS TIMESTAMP)) = ROWTIME",
                                "value LIKE '%Neil%'",
                                "mixed IS NOT NULL",
                                "id = `id` AND STATUS = `status`",
                                "id = 'x' OR status = 'paid'"}) {
    CHECK_MESSAGE(verdict(condition) == "yes", std::string(condition));
  }
  for (const char* condition : {"status = 'PAID'", "total > 19.99", "gift", "tags[3] = 'a'", "tags[0] = 'a'"})
    CHECK_MESSAGE(verdict(condition) == "no", std::string(condition));
  CHECK(verdict("items[2]->price < 1 AND items[1]->sku = 'x' AND customer->address IS NOT NULL") == "yes");
  CHECK(verdict("a->b = 1 OR c[1] = 2", R"({"a": [1], "c": [2]})") == "yes");
  CHECK(verdict("a->b = 1 OR a[1] = 2", R"({"a": [2]})") == "yes");
  CHECK(verdict("value[2] = 5", "[4, 5]") == "yes");
  CHECK(verdict("`ID` = 1 AND `id` = 2", R"({"id": 2, "ID": 1})") == "yes");
  CHECK(verdict("k = 1", "\x81\xa1k\x01") == "yes");
  CHECK(verdict("`1` = 150", "\x08\x96\x01") == "yes");
  CHECK(verdict("value LIKE '%disk full'", "\x1b[0m disk full") == "yes");
}

TEST_CASE("a missing field is NULL, whatever type the condition expects") {
  for (const char* condition :
       {"nothing IS NULL", "note IS NULL", "id->deeper IS NULL", "IFNULL(nothing, 3) = 3", "nothing = 1 OR id = 7",
        "nothing IS DISTINCT FROM 'x'", "NOT (a + b > 1)", "CASE WHEN a > 1 AND b = 'x' THEN false ELSE true END"})
    CHECK_MESSAGE(verdict(condition) == "yes", std::string(condition));
  for (const char* condition : {"nothing = 1", "nothing <> 'x'", "nothing", "NOT nothing", "nothing LIKE '%'"})
    CHECK_MESSAGE(verdict(condition) == "no", std::string(condition));
  CHECK(verdict("value IS NULL", std::nullopt) == "yes");
  CHECK(verdict("id = 7", std::nullopt) == "no");
}

TEST_CASE("records on which a condition fails are counted, with the first cause") {
  CHECK(verdict("id = '7'") == "Partition 2, offset 40: (ID = '7'): Cannot compare BIGINT with STRING.");
  CHECK(verdict("NOT (id = '7')").contains("Cannot compare"));
  CHECK(verdict("id / 0 = 1").contains("zero"));
  CHECK(verdict("id = 7", "plain text").contains("The value has no fields"));
  CHECK(verdict("id = 7", "\xff\xfe").contains("it is binary"));

  auto filter = RecordFilter::compile("", "n > 1 OR statsu = 'paid'").value();
  RecordDecoder decoder = plain_decoder();
  std::string matches;
  for (const char* value : {R"({"n": 2})", R"({"n": "2"})", R"({"n": 1.5})", "{}", R"({"n": true})", R"({"n": 1})"})
    matches += filter.matches({.value = value}, decoder) ? 'y' : 'n';
  CHECK(matches == "ynynnn");
  CHECK(filter.report()["unevaluated"].as_int() == 2);
  CHECK(filter.report()["absent"] == Json::array({"STATSU"}));
}

TEST_CASE("a condition is one expression and nothing else") {
  for (const std::string& condition :
       {"id = 7; DROP STREAM orders"s, "id = 7) OR (1 = 1"s, "id = ${x}"s, "id = 7 EMIT CHANGES"s, "status = 'paid"s,
        "id IN (SELECT 1)"s, "COUNT(id) > 0"s, "NO_SUCH(id)"s, "1 + 1"s, "id = NULL"s, std::string(500, '('),
        "id = " + std::string(condition_bytes_max, '1')})
    CHECK_MESSAGE(!RecordFilter::compile("", condition), condition);
  CHECK(verdict("status = '${x}; --'", R"({"status": "${x}; --"})") == "yes");
  CHECK(verdict("id = ").starts_with("Invalid condition, line 1:6: "));
}

TEST_CASE("a formula stays text in a CSV cell") {
  for (const std::string text : {"=1+1", "+1", "-1+1", "@SUM(A1)", " =1", "\t1", "\n=1"})
    CHECK(csv_cell(text) == "\"'" + text + '"');
  CHECK(csv_cell("-12") == "\"-12\"");
  CHECK(csv_cell("a\",=b") == "\"a\"\",=b\"");
}

TEST_CASE("an export is imported with the same bytes, whichever format showed them") {
  const std::vector<std::optional<std::string>> samples{std::nullopt,
                                                        "",
                                                        " a ",
                                                        "0x12",
                                                        "\x12",
                                                        "=1",
                                                        "'=1",
                                                        "a,\"b\"\r\nc;\t",
                                                        "null",
                                                        "größe",
                                                        "\xff\xfe",
                                                        "a\0b"s,
                                                        "\x81\xa1k\x01",
                                                        "\x08\x96\x01",
                                                        "\0\0\0\x07"s,
                                                        "\x7f\xf8\0\0\0\0\0\x01"s,
                                                        R"({"format":"hex","text":"00"})",
                                                        std::string(40'000, 'x')};
  std::mt19937 random(1);
  const auto sample = [&] { return samples[random() % samples.size()]; };
  for (const char* shown_as : {"auto", "text", "hex", "integer", "double", "msgpack", "protobuf"}) {
    RecordDecoder decoder(nullptr, shown_as, shown_as);
    for (const auto& value : samples) {
      const auto key = sample(), header = sample();
      const std::string name = sample().value_or("h");
      const kafka::Header headers[] = {{name, header}, {name, "again"}};
      const kafka::Received record{"t", 3, 9, 1'700'000'000'123, key, value, std::span(headers).first(random() % 3)};
      const RecordText text = decoder.decode(record);
      for (const auto& records :
           {read_records(export_json_line(record, text), ImportFormat::jsonl),
            read_records(std::string(export_csv_header) + export_csv_line(record, text), ImportFormat::csv)}) {
        REQUIRE_MESSAGE(records, (records ? "" : records.error().text));
        REQUIRE(records->size() == 1);
        const ImportedRecord& read = records->front();
        CHECK((read.partition == 3 && read.timestamp == record.timestamp));
        CHECK((content_of(read.key) == key && content_of(read.value) == value));
        CHECK((!read.value || read.value->kind == ImportedField::Kind::bytes));
        REQUIRE(read.headers.size() == record.headers.size());
        for (std::size_t i = 0; i < read.headers.size(); ++i)
          CHECK((read.headers[i].first == name && read.headers[i].second == headers[i].value));
      }
    }
  }
}

TEST_CASE("an edit beside the exact bytes of an export is refused") {
  const kafka::Received record{.value = "\x81\xa1k\xa3old"};
  const RecordText text = plain_decoder().decode(record);
  const auto edited = [](std::string file) { return file.replace(file.find("old"), 3, "new"); };
  CHECK(import_error(edited(export_json_line(record, text)), ImportFormat::jsonl).contains("was edited"));
  CHECK(import_error(edited(std::string(export_csv_header) + export_csv_line(record, text)), ImportFormat::csv)
            .starts_with("Line 2: the value was edited"));
}

TEST_CASE("files as people and spreadsheets save them are imported") {
  const std::pair<ImportFormat, std::string> files[] = {
      {ImportFormat::jsonl, "\xEF\xBB\xBF{\"key\": 1, \"value\": {\"n\": 1.50}}\r\n\r\n{\"value\": \"ä\"}"},
      {ImportFormat::jsonl, R"({"key": "MQ==", "key_encoding": "base64", "value": {"n": 1.50}})"
                            "\r"
                            R"({"value": "ä"})"},
      {ImportFormat::csv, "Orders of March\r\n\r\n Key ;VALUE;\r\n1;\"{\"\"n\"\":1.50}\";\r\n;;\r\n;ä;\r\n"},
      {ImportFormat::lines, "\xFF\xFE{\0\"\0n\0\"\0:\0001\0.\0005\0000\0}\0\r\0\n\0\xE4\0"s}};
  for (const auto& [format, file] : files) {
    const auto records = read_records(file, format);
    REQUIRE_MESSAGE(records, file);
    REQUIRE(records->size() == 2);
    CHECK(content_of(records->at(0).key).value_or("1") == "1");
    CHECK(content_of(records->at(0).value) == R"({"n":1.50})");
    CHECK(content_of(records->at(1).value) == "ä");
    CHECK(!records->at(1).key);
  }
  const auto timed = read_records("timestamp,value\n2024-03-01T01:00:00+01:00,a", ImportFormat::csv);
  CHECK(timed.value().at(0).timestamp == 1'709'251'200'000);
  CHECK(read_records("partition,value\n2.0,a", ImportFormat::csv).value().at(0).partition == 2);
}

TEST_CASE("a file that is malformed or ambiguous is refused with the line") {
  using enum ImportFormat;
  const std::tuple<ImportFormat, std::string_view, std::string_view> cases[] = {
      {jsonl, "{\"value\": 1}\n{\"value\": ", "Line 2: invalid JSON at column"},
      {jsonl, R"({"id": 1, "value": 2})", "Line 1: the field 'id' is not allowed in a record"},
      {jsonl, R"({"key": "a"})", "Line 1: \"value\" is missing"},
      {jsonl, R"([{"value": 1}])", "Line 1: expected one JSON object"},
      {jsonl, R"({"value": {"format": "text", "text": "a", "truncated": true}})", "Line 1: the value is a truncated"},
      {jsonl, R"({"value": {"format": "integer", "text": "1", "bytes": 4}})", "Line 1: the value is a 4-byte number"},
      {jsonl, R"({"value": 1, "partition": 1.5})", "Line 1: the partition"},
      {jsonl, R"({"value": 1, "headers": ["a"]})", "Line 1: the headers"},
      {jsonl, R"({"value": {"format": "hex", "text": "ff", "note": 1}})", "Line 1: the value has \"format\""},
      {jsonl, R"({"value": {"format": "hex", "bytes": 1}})", "Line 1: the value has \"format\""},
      {csv, "key,value\n1,2\nTotal", "Line 3: the row has no value"},
      {lines, "a\n\nStra\xdf", "Line 3: the text is not UTF-8"},
      {lines, "PK\x03\x04", "The file is not text"},
      {csv, "a,b\n1,2", "Line 1: the column 'a'"},
      {csv, "key,value\n1,2,3", "Line 2: cell 3 has no column name"},
      {csv, "key,value\n1,2\nkey,value", "Line 3: the row of column names"},
      {csv, "key,value\n1,\"2", "The file, line 2: a quote is never closed"},
      {csv, "timestamp,value\n1.70925E+12,a", "Line 2: the timestamp"},
      {csv, "timestamp,value\n2024-03-01 12:00:00,a", "Line 2: the timestamp"},
      {csv, "offset,value\n1,0x00ff", "Line 2: without the column 'exact'"},
      {csv, "offset,value\n1,'=1", "Line 2: without the column 'exact'"}};
  for (const auto& [format, file, error] : cases) CHECK(import_error(file, format).substr(0, error.size()) == error);
}

}  // namespace highwater::console
