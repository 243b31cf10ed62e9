#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "console/records/import_progress.h"
#include "console/records/record_columns.h"
#include "console/records/record_filter.h"
#include "toolkit/records/record_text.h"

namespace highwater::console {
namespace {

using namespace std::string_literals;

decoding::RecordDecoder plain_decoder() { return {nullptr, "auto", "auto"}; }

constexpr std::string_view order = R"({"id": 7, "status": "paid", "total": 19.99, "gift": false, "note": null,
  "key": "inner", "big": 18446744073709551615, "tiny": 1e-200, "day": "2024-03-01", "at": "2024-03-01T12:00:00.000Z",
  "customer": {"Name": "O'Neil", "address": {"city": "Köln"}}, "tags": ["a", "b"], "mixed": [1, "x"], "none": [],
  "items": [{"sku": "x", "price": 5}, {"sku": "y", "price": 0.5}], "a b": 1})";

// "yes", "no", or why the record could not be evaluated.
std::string verdict(std::string_view condition, std::optional<std::string_view> value = order) {
  auto filter = RecordFilter::compile("", condition);
  if (!filter) return filter.error().text;
  decoding::RecordDecoder decoder = plain_decoder();
  const kafka::Header headers[] = {{"trace-id", "old"}, {"trace-id", "abc"}, {"raw", "\xff"}};
  if (filter->matches({"orders", 2, 40, 1'709'294'400'000, "k1", value, headers}, decoder)) return "yes";
  return filter->report()["unevaluated"].as_int() == 0 ? "no" : filter->report()["problem"].text();
}

}  // namespace

TEST_CASE("a column has a field's text with all its digits, or nothing") {
  RecordColumns columns = RecordColumns::parse(R"([["value", "big"], ["value", "customer", "address", "city"],
    ["value", "a b"], ["value", "tags"], ["value", "note"], ["value", "missing"], ["key", "id"], ["headers", "raw"]])")
                              .value();
  decoding::RecordDecoder decoder = plain_decoder();
  const kafka::Header headers[] = {{"raw", "\xff"}};
  const auto row = [&](std::optional<std::string_view> value) {
    std::string texts;
    for (const decoding::OptionalField& cell :
         columns.cells({"orders", 0, 0, 0, R"({"id": 1})", value, headers}, decoder))
      texts += (cell ? cell->text : "-") + '|';
    return texts;
  };
  CHECK(row(order) == R"(18446744073709551615|Köln|1|["a","b"]|-|-|1|ff|)");
  CHECK(row(std::nullopt) == "-|-|-|-|-|-|1|ff|");
  CHECK(row("not JSON") == "-|-|-|-|-|-|1|ff|");
  for (const char* paths : {"status", "{}", "[[]]", R"([["value"]])", R"([["other", "a"]])", R"([["value", 1]])"})
    CHECK(!RecordColumns::parse(paths));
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

TEST_CASE("a condition sees JSON without its needless escapes, as the page does") {
  CHECK(verdict("value LIKE '%Köln%'", R"({"city": "K\u00f6ln"})") == "yes");
  CHECK(verdict("payload LIKE '%Köln%'", R"({"payload": "{\"city\": \"K\\u00f6ln\"}"})") == "yes");
  CHECK(verdict("EXTRACTJSONFIELD(value, '$.say') = '\"ö'", R"({"say": "\"\u00f6"})") == "yes");
  CHECK(verdict("value LIKE '%Köln%'", R"(no JSON: K\u00f6ln)") == "no");
}

TEST_CASE("an import continues with exactly the records that it has not written") {
  ImportProgress first("file", "csv", 100);
  for (const std::size_t index : {0U, 1U, 3U, 10U, 11U, 99U}) first.set_written(index);
  ImportProgress second("file", "csv", 100);
  REQUIRE(second.resume(first.token()));
  for (std::size_t i = 0; i < 100; ++i) CHECK(second.is_written(i) == first.is_written(i));
  CHECK(second.resume(ImportProgress("file", "csv", 100).token()));
  CHECK(!ImportProgress("edited", "csv", 100).resume(first.token()));
  CHECK(!ImportProgress("file", "lines", 100).resume(first.token()));
  CHECK(!ImportProgress("file", "csv", 1).resume(first.token()));
  CHECK(!second.resume(first.token() + "!"));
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
  decoding::RecordDecoder decoder = plain_decoder();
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

}  // namespace highwater::console
