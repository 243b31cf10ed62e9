// The first byte selects a type. The rest is read as a snapshot's text: a string must be UTF-8, and an SQL literal must
// not end early.
#include <algorithm>
#include <string>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/mysql/types/test_support.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using connect::mysql_types::ColumnType;

const std::vector<ColumnType>& types() {
  static const auto all = [] {
    std::vector<ColumnType> made;
    for (const char* type : {"int", "bigint unsigned", "decimal(30,5)", "float", "bit(10)", "year", "date", "time(6)",
                             "datetime(6)", "timestamp(6)", "binary(4)", "enum('a','b')", "set('a','b')", "json",
                             "point", "geometry", "vector(2)", "uuid"})
      made.push_back(connect::mysql_types::type_of(type));
    for (const std::string name : {"utf8mb4", "latin1", "utf16", "utf32", "greek", "sjis", "ujis", "gb18030"})
      made.push_back(connect::mysql_types::type_of("text CHARACTER SET " + name));
    return made;
  }();
  return all;
}

}  // namespace

static void run(ByteView input) {
  if (input.empty()) return;
  const std::string_view bytes(reinterpret_cast<const char*>(input.data()), input.size());
  const ColumnType& type = types()[static_cast<std::uint8_t>(bytes[0]) % types().size()];
  const auto value = type.from_text(bytes.substr(1));
  if (value && value->type() == serde::Type::string) HW_CHECK(is_utf8(value->as_string()));
  if (const auto literal = type.sql_literal(bytes.substr(1))) {
    const auto quotes = std::ranges::count(*literal, '\'');
    HW_CHECK(!literal->contains('\\') && (quotes == 0 || (quotes == 2 && literal->ends_with('\''))));
  }
}

static std::vector<Input> seeds() {
  std::vector<Input> inputs;
  for (std::size_t type = 0; type < types().size(); ++type) {
    for (const std::string_view text : {"-12.5", "2024-02-29 13:25:01.5", "-838:59:59", "a,b", "\x81\x30\x81\x30"}) {
      inputs.push_back({static_cast<std::uint8_t>(type)});
      inputs.back().insert(inputs.back().end(), text.begin(), text.end());
    }
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
