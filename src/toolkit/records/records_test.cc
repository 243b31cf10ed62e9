#include <doctest/doctest.h>

#include <random>
#include <string>
#include <tuple>
#include <vector>

#include "toolkit/records/json_escapes.h"
#include "toolkit/records/record_export.h"
#include "toolkit/records/record_import.h"
#include "toolkit/records/record_text.h"
#include "toolkit/records/text_search.h"

namespace highwater::decoding {
namespace {

using namespace std::string_literals;

RecordDecoder plain_decoder() { return {nullptr, "auto", "auto"}; }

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
    return TextSearch(text).matches(record, decoder);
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

TEST_CASE("the column that confirms tombstones does not exempt text from a schema") {
  const auto records = read_records("key,value,exact\na,not json,\nb,,", ImportFormat::csv).value();
  CHECK(records.at(0).value.value_or(ImportedField()).kind == ImportedField::Kind::text);
  CHECK(!records.at(1).value);
}

TEST_CASE("files as people and spreadsheets save them are imported") {
  const std::pair<ImportFormat, std::string> files[] = {
      {ImportFormat::jsonl, "\xEF\xBB\xBF{\"key\": 1, \"value\": {\"n\": 1.50}}\r\n\r\n{\"value\": \"ä\"}"},
      {ImportFormat::jsonl, R"({"key": "MQ==", "key_encoding": "base64", "value": {"n": 1.50}})"
                            "\r"
                            R"({"value": "ä"})"},
      {ImportFormat::csv, "Orders of March\r\n\r\n Key ;VALUE;\r\n1;\"{\"\"n\"\":1.50}\";\r\n;;\r\n;ä;\r\n"},
      {ImportFormat::lines, "\xEF\xBB\xBF{\"n\":1.50}\r\nä"}};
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

TEST_CASE("a text is found in the strings of JSON, however they are escaped") {
  const auto finds = [](std::string_view text, std::string_view json) {
    RecordDecoder decoder = plain_decoder();
    const kafka::Header headers[] = {{"h", json}};
    TextSearch search(text);
    const bool is_found = search.matches({.value = json}, decoder);
    CHECK(search.matches({.key = json}, decoder) == is_found);
    CHECK(search.matches({.headers = headers}, decoder) == is_found);
    return is_found;
  };
  CHECK(finds("köln", R"({"city": "K\u00f6ln", "rate": NaN})"));
  CHECK(finds(R"("größe": 1)", R"( [{"gr\u00F6\u00DFe": 1}])"));
  CHECK(finds("😀", R"("\ud83d\ude00")"));
  CHECK(finds("<a/b>", R"({"html": "\u003ca\/b\u003e"})"));
  CHECK(finds(R"("hi" C:\new)", R"({"say": "\"hi\" C:\\new"})"));
  CHECK(finds(R"(K\u00f6)", R"({"city": "K\u00f6ln"})"));
  CHECK(finds("Köln", R"({"path": "C:\\users", "payload": "{\"city\": \"K\\u00f6ln\"}"})"));
  CHECK(!finds("Köln", R"(no JSON: "K\u00f6ln")"));
}

TEST_CASE("JSON is shown without the escapes of visible characters") {
  CHECK(unescape_json(R"({"a": "K\u00f6ln \ud83d\ude00 \/", "n": 1.50})", Escapes::of_visible) ==
        R"({"a": "Köln 😀 /", "n": 1.50})");
  for (const char* unchanged :
       {R"({"a": "Köln"})", R"(["\"\\\n\u0022\u005c\u001b\u0085\u202e\\u00f6"])", R"(["\ud83d", "\ude00\ud83d\n"])",
        R"(["\u00f6", "C:\users"])", R"(["\u00f6\u00)", R"(["\u00f6\)", R"(["\u00f6\u+0f6"])", R"([INFO] \u00f6)", ""})
    CHECK_MESSAGE(!unescape_json(unchanged, Escapes::of_visible), unchanged);

  const kafka::Received record{.value = R"("K\u00f6ln")"};
  const RecordText text = plain_decoder().decode(record);
  CHECK(text.to_json()["value"]["text"].text() == *record.value);
  CHECK(text.to_json()["value"]["unescaped"].text() == R"("Köln")");
  CHECK(!export_json_line(record, text).contains("unescaped"));
}

TEST_CASE("a decoded value in a line of consume is not taken for a field of an export") {
  const ImportedRecord record =
      read_json_record(R"({"topic": "t", "offset": 0, "value": {"format": "text", "text": "a"}})", "").value();
  CHECK(content_of(record.value) == R"({"format":"text","text":"a"})");
  CHECK(content_of(read_json_record(R"({"value": {"format": "text", "text": "a"}})", "").value().value) == "a");
}

}  // namespace highwater::decoding
