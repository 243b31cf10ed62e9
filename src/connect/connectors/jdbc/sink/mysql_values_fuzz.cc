// Input: a column's type, a line break, and a value. Whatever the value is, it must become exactly one literal.
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/regex/regex.h"
#include "connect/connectors/jdbc/sink/mysql_values.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using namespace connect;
  static const Regex literal =
      *Regex::compile(R"(-?\d++(?:\.\d++)?(?:E-?\d++)?|(?:_utf8mb4 )?X'[0-9a-fA-F]*+'|(?:'[^'\\]*+')++)");
  const std::string_view text = as_text(input);
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) return;
  const auto target = jdbc_sink::my::Target::of(text.substr(0, end));
  const std::string_view given = text.substr(end + 1);
  const std::int64_t count = whole_number<std::int64_t>(given).value_or(0);
  for (const Value& value :
       {Value::string(given), Value::bytes(given), Value::int64(count), Value::date(count), Value::time(count),
        Value::timestamp(count), Value::float64(whole_number<double>(given).value_or(0))}) {
    std::string sql;
    if (jdbc_sink::my::append_literal(sql, value, {}, target, {.may_round = given.size() % 2 == 0}))
      HW_CHECK(literal.matches(sql).value_or(true));
  }
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  for (const std::string_view text :
       {"datetime(3)\n2024-02-29T01:00:00.125+01:00", "time(6)\n-1500", "decimal(5,2)\n-1.25e1", "float(7,2)\n3e38",
        "enum('a','1')\n1", "varchar(9)\nit's \\", "bit(9)\n5", "year\n2024", "blob\nx"})
    all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
