#include "connect/connectors/mysql/schema/column_parser.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <string_view>
#include <utility>

#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_schema {
namespace {

constexpr std::size_t max_labels = 65535;

// java.sql.Types
enum Jdbc : int {
  jdbc_nchar = -15,
  jdbc_nvarchar = -9,
  jdbc_bit = -7,
  jdbc_bigint = -5,
  jdbc_varbinary = -3,
  jdbc_binary = -2,
  jdbc_char = 1,
  jdbc_numeric = 2,
  jdbc_decimal = 3,
  jdbc_integer = 4,
  jdbc_smallint = 5,
  jdbc_float = 6,
  jdbc_real = 7,
  jdbc_double = 8,
  jdbc_varchar = 12,
  jdbc_boolean = 16,
  jdbc_date = 91,
  jdbc_time = 92,
  jdbc_timestamp = 93,
  jdbc_other = 1111,
  jdbc_blob = 2004,
  jdbc_timestamp_with_zone = 2014,
};

struct Spelling {
  std::string_view pattern;
  DataType type;
  Jdbc jdbc;
  std::string_view reported = {};  // if Debezium does not report the words as written
};

// A longer spelling precedes its prefix.
constexpr Spelling spellings[] = {
    {"INT|INTEGER|INT4", DataType::integer, jdbc_integer},
    {"BIGINT|INT8", DataType::bigint, jdbc_bigint},
    {"SERIAL", DataType::bigint, jdbc_bigint, "BIGINT UNSIGNED"},
    {"TINYINT|INT1", DataType::tinyint, jdbc_smallint},
    {"BOOL|BOOLEAN", DataType::tinyint, jdbc_boolean},
    {"SMALLINT|INT2", DataType::smallint, jdbc_smallint},
    {"MEDIUMINT|INT3|MIDDLEINT", DataType::mediumint, jdbc_integer},
    {"DECIMAL|DEC|FIXED", DataType::decimal, jdbc_decimal},
    {"NUMERIC", DataType::decimal, jdbc_numeric},
    {"NUMBER", DataType::decimal, jdbc_decimal, "DECIMAL"},
    {"FLOAT|FLOAT4", DataType::float32, jdbc_float},
    {"DOUBLE|FLOAT8 PRECISION", DataType::float64, jdbc_double},
    {"DOUBLE|FLOAT8", DataType::float64, jdbc_double},
    {"REAL", DataType::float64, jdbc_real},
    {"BIT", DataType::bit, jdbc_bit},
    {"DATE", DataType::date, jdbc_date},
    {"TIME", DataType::time, jdbc_time},
    {"DATETIME", DataType::datetime, jdbc_timestamp},
    {"TIMESTAMP", DataType::timestamp, jdbc_timestamp_with_zone},
    {"YEAR|SQL_TSI_YEAR", DataType::year, jdbc_integer, "YEAR"},
    {"CHAR|CHARACTER VARYING", DataType::varchar, jdbc_varchar},
    {"CHAR|CHARACTER", DataType::character, jdbc_char},
    {"VARCHAR|VARCHARACTER|VARCHAR2", DataType::varchar, jdbc_varchar, "VARCHAR"},
    {"NATIONAL CHAR|CHARACTER VARYING", DataType::varchar, jdbc_nvarchar},
    {"NATIONAL CHAR|CHARACTER", DataType::character, jdbc_nchar},
    {"NATIONAL|NCHAR VARCHAR|VARCHARACTER|VARYING", DataType::varchar, jdbc_nvarchar},
    {"NVARCHAR", DataType::varchar, jdbc_nvarchar},
    {"NCHAR", DataType::character, jdbc_nchar},
    {"TINYTEXT|TEXT|MEDIUMTEXT|LONGTEXT", DataType::text, jdbc_varchar},
    {"CLOB", DataType::text, jdbc_varchar, "LONGTEXT"},
    {"LONG VARBINARY", DataType::blob, jdbc_blob},
    {"LONG CHAR|CHARACTER VARYING", DataType::text, jdbc_varchar, "LONG"},
    {"LONG VARCHAR|VARCHARACTER", DataType::text, jdbc_varchar, "LONG VARCHAR"},
    {"LONG", DataType::text, jdbc_varchar},
    {"BINARY", DataType::binary, jdbc_binary},
    {"VARBINARY|RAW", DataType::varbinary, jdbc_varbinary, "VARBINARY"},
    {"TINYBLOB|BLOB|MEDIUMBLOB|LONGBLOB", DataType::blob, jdbc_blob},
    {"ENUM", DataType::enumeration, jdbc_char},
    {"SET", DataType::set, jdbc_char},
    {"JSON", DataType::json, jdbc_other},
    {"GEOMETRY|POINT|LINESTRING|POLYGON|MULTIPOINT|MULTILINESTRING|MULTIPOLYGON|GEOMETRYCOLLECTION|GEOMCOLLECTION",
     DataType::geometry, jdbc_other},
    {"VECTOR", DataType::vector, jdbc_other},
    {"UUID", DataType::uuid, jdbc_other},
    {"INET4", DataType::inet4, jdbc_other},
    {"INET6", DataType::inet6, jdbc_other},
};

constexpr std::string_view now_functions = "CURRENT_TIMESTAMP|NOW|LOCALTIME|LOCALTIMESTAMP";

void retype(Column& column, DataType type, std::string name, Jdbc jdbc) {
  column.type = type;
  column.type_name = std::move(name);
  column.jdbc_type = jdbc;
}

int max_bytes_per_character(std::string_view charset) {
  const auto among = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, charset) != names.end();
  };
  if (among({"utf8mb4", "utf16", "utf16le", "utf32", "gb18030"})) return 4;
  if (among({"utf8", "utf8mb3", "ujis", "eucjpms"})) return 3;
  return among({"ucs2", "big5", "gbk", "gb2312", "sjis", "cp932", "euckr"}) ? 2 : 1;
}

// The bytes of a hexadecimal or binary literal, which is padded on the left.
std::string literal_bytes(const Token& token) {
  const unsigned width = token.kind == Token::Kind::hex ? 4 : 1;
  std::string bytes;
  unsigned byte = 0;
  std::size_t bits_left = token.text.size() * width;
  for (const char digit : token.text) {
    byte = byte << width | static_cast<unsigned>(digit <= '9' ? digit & 15 : (digit & 7) + 9);
    bits_left -= width;
    if (bits_left % 8 == 0) bytes += static_cast<char>(std::exchange(byte, 0));
  }
  return bytes;
}

void read_labels(Tokens& tokens, ColumnDefinition& definition) {
  Column& column = definition.column;
  tokens.expect("(");
  do {
    const bool encoded = tokens.at(Token::Kind::hex) || tokens.at(Token::Kind::bits);
    definition.encoded_labels |= encoded;
    column.labels.push_back(encoded ? literal_bytes(tokens.next()) : tokens.text());
    if (column.labels.size() > max_labels) tokens.fail("a column has more than 65,535 labels");
  } while (tokens.accept(","));
  tokens.expect(")");
  column.length = column.type == DataType::set ? static_cast<int>(column.labels.size()) * 2 - 1 : 1;
}

void read_dimensions(Tokens& tokens, Column& column) {
  if (tokens.accept("(")) {
    column.length = tokens.integer();
    if (tokens.accept(",")) column.scale = tokens.integer();
    tokens.accept("CHAR|BYTE");
    tokens.expect(")");
  }
  if (column.type == DataType::decimal) {
    if (column.length.value_or(0) == 0) column.length = 10;
    column.scale = column.scale.value_or(0);
  }
  if (!column.length && (column.type == DataType::bit || column.jdbc_type == jdbc_nchar)) column.length = 1;
  if (!column.length && column.type == DataType::vector) column.length = 2048;
  if (column.type == DataType::float32 && !column.scale && column.length > 24) column.type = DataType::float64;
}

void read_signedness(Tokens& tokens, Column& column) {
  bool is_signed = false;
  while (tokens.at("SIGNED|UNSIGNED|ZEROFILL")) {
    is_signed |= tokens.at("SIGNED");
    column.zerofill |= tokens.at("ZEROFILL");
    column.is_unsigned |= !tokens.at("SIGNED");
    tokens.next();
  }
  if (column.type == DataType::year) column.is_unsigned = column.zerofill = false;
  if (column.is_unsigned) {
    column.type_name += column.zerofill ? " UNSIGNED ZEROFILL" : " UNSIGNED";
  } else if (is_signed) {
    column.type_name += " SIGNED";
  }
}

bool read_type_name(Tokens& tokens, Column& column) {
  const Spelling* spelling =
      std::ranges::find_if(spellings, [&](const Spelling& one) { return tokens.at(one.pattern); });
  if (spelling == std::end(spellings)) return false;
  std::string written;
  for (auto words = std::ranges::count(spelling->pattern, ' ') + 1; words > 0; --words) {
    for (const char c : tokens.next().text) written += c >= 'a' ? static_cast<char>(c - 32) : c;
    if (words > 1) written += ' ';
  }
  retype(column, spelling->type, spelling->reported.empty() ? written : std::string(spelling->reported),
         spelling->jdbc);
  if (written == "NUMBER" && !tokens.at("(")) retype(column, DataType::float64, "DOUBLE", jdbc_double);
  return true;
}

void make_serial(ColumnDefinition& definition) {
  definition.unique = definition.column.auto_increment = true;
  definition.column.nullable = false;
}

void read_type(Tokens& tokens, ColumnDefinition& definition) {
  Column& column = definition.column;
  const bool mariadb = tokens.server().mariadb;
  bool oracle = mariadb && tokens.has_mode(mode_oracle);
  bool maxdb = tokens.has_mode(mode_maxdb);
  if (tokens.at("MARIADB_SCHEMA|ORACLE_SCHEMA|MAXDB_SCHEMA .")) {
    oracle = tokens.at("ORACLE_SCHEMA");
    maxdb = tokens.at("MAXDB_SCHEMA");
    tokens.next();
    tokens.expect(".");
  }
  const bool serial = tokens.at("SERIAL");
  if (!read_type_name(tokens, column)) return tokens.fail_expecting("a known type for column " + column.name);
  if ((oracle && column.type == DataType::date) || (maxdb && column.type == DataType::timestamp)) {
    retype(column, DataType::datetime, "DATETIME", jdbc_timestamp);
  }
  if (column.jdbc_type == jdbc_real && tokens.has_mode(mode_real_as_float)) column.type = DataType::float32;
  if (column.jdbc_type == jdbc_nchar || column.jdbc_type == jdbc_nvarchar) column.charset = "utf8";
  if (column.type == DataType::json && mariadb) {
    column.type = DataType::text;
    column.charset = "utf8mb4";
  }
  if (column.type == DataType::enumeration || column.type == DataType::set) return read_labels(tokens, definition);
  read_dimensions(tokens, column);
  read_signedness(tokens, column);
  if (serial) {
    column.is_unsigned = true;
    make_serial(definition);
  }
}

void skip_reference(Tokens& tokens) {
  tokens.table_id();
  if (tokens.at("(")) tokens.skip();
  tokens.accept("MATCH FULL|PARTIAL|SIMPLE");
  while (tokens.accept("ON DELETE|UPDATE RESTRICT|CASCADE") ||
         tokens.accept("ON DELETE|UPDATE SET|NO NULL|DEFAULT|ACTION")) {
  }
}

bool accept_text_attribute(Tokens& tokens, Column& column) {
  if (tokens.accept("BINARY")) {
    if (!column.type_name.starts_with("LONG ") && column.type_name != "LONG") column.type_name += " BINARY";
  } else if (tokens.accept("ASCII")) {
    column.charset = "latin1";
  } else if (tokens.accept("UNICODE")) {
    column.charset = "ucs2";
  } else if (tokens.accept("BYTE")) {
    column.charset = "binary";
  } else {
    return accept_charset(tokens, column.charset);
  }
  return true;
}

// Attributes that do not change how a value is logged.
bool skip_attribute(Tokens& tokens) {
  if (tokens.accept("VIRTUAL|STORED|PERSISTENT|ENFORCED|ENABLE") || tokens.accept("NOT ENFORCED|SECONDARY") ||
      tokens.accept("GENERATED ALWAYS") || tokens.accept("WITHOUT SYSTEM VERSIONING")) {
    return true;
  }
  if (tokens.accept("COMPRESSED")) {
    if (tokens.accept("=")) tokens.next();
    return true;
  }
  if (tokens.accept("CHECK|COLUMN_FORMAT|STORAGE|SRID|ENGINE_ATTRIBUTE|SECONDARY_ENGINE_ATTRIBUTE")) {
    tokens.accept("=");
    tokens.skip();
    return true;
  }
  Tokens ahead = tokens;  // an engine's own attribute: name = value
  ahead.next();
  if (!tokens.at_name() || !ahead.accept("=")) return false;
  ahead.next();
  tokens = std::move(ahead);
  return true;
}

bool accept_constraint(Tokens& tokens, ColumnDefinition& definition) {
  if (tokens.accept("PRIMARY KEY") || tokens.accept("KEY")) {
    definition.primary = true;
    definition.column.nullable = false;
  } else if (tokens.accept("UNIQUE KEY") || tokens.accept("UNIQUE")) {
    definition.unique = true;
  } else if (tokens.accept("CONSTRAINT")) {
    if (!tokens.at("CHECK|REFERENCES")) definition.constraint = tokens.name();
  } else if (tokens.accept("REFERENCES")) {
    definition.references = tokens.server().mariadb || tokens.server().version >= first_with_inline_references;
    skip_reference(tokens);
  } else {
    return false;
  }
  return true;
}

bool accept_attribute(Tokens& tokens, ColumnDefinition& definition) {
  Column& column = definition.column;
  if (tokens.accept("NOT NULL")) {
    column.nullable = false;
  } else if (tokens.accept("NULL")) {
    column.nullable = true;
  } else if (tokens.accept("DEFAULT")) {
    column.default_value = read_default(tokens);
  } else if (tokens.accept("ON UPDATE")) {
    definition.on_update = true;
    read_default(tokens);
  } else if (tokens.accept("AUTO_INCREMENT")) {
    column.auto_increment = true;
    column.nullable = false;
  } else if (tokens.accept("SERIAL DEFAULT VALUE")) {
    make_serial(definition);
  } else if (tokens.accept("COMMENT")) {
    column.comment = tokens.text();
  } else if (tokens.at("VISIBLE|INVISIBLE")) {
    column.invisible = same_name(tokens.next().text, "INVISIBLE");
  } else if (tokens.accept("AS ROW")) {
    (same_name(tokens.next().text, "START") ? definition.row_start : definition.row_end) = true;
    column.generated = true;
    column.nullable = false;
  } else if (tokens.accept("AS")) {
    column.generated = true;
    tokens.skip();
  } else if (tokens.accept("WITH SYSTEM VERSIONING")) {
    definition.versioned = true;
  } else {
    return accept_constraint(tokens, definition) || accept_text_attribute(tokens, column) || skip_attribute(tokens);
  }
  return true;
}

// MariaDB needs no parentheses around a function call, a column, a variable or CASE.
void skip_default_expression(Tokens& tokens) {
  if (tokens.accept("NEXT|PREVIOUS VALUE FOR")) {
    tokens.table_id();
  } else if (tokens.at("CASE|{")) {
    std::size_t depth = 0;
    do {
      if (tokens.at("CASE|{")) ++depth;
      if (tokens.at("END|}")) --depth;
      tokens.skip();
    } while (depth > 0 && !tokens.at_end());
  } else {
    while (tokens.accept("@")) {
    }
    if (!tokens.at("(")) tokens.column_name();
    if (tokens.at("(")) tokens.skip();
  }
}

// A character set or a temporal type before a literal.
void skip_literal_prefix(Tokens& tokens) {
  if (!tokens.at(Token::Kind::word) || !(tokens.peek().text.starts_with('_') || tokens.at("DATE|TIME|TIMESTAMP"))) {
    return;
  }
  Tokens ahead = tokens;
  ahead.next();
  if (!ahead.at(Token::Kind::string) && !ahead.at(Token::Kind::hex) && !ahead.at(Token::Kind::bits)) return;
  tokens = std::move(ahead);
}

}  // namespace

Default read_default(Tokens& tokens) {
  using enum Default::Kind;
  if (tokens.accept("NULL") || tokens.accept("\\ N")) return {null};
  if (tokens.at("TRUE|FALSE")) return {boolean, std::string(tokens.next().text)};
  if (tokens.accept(now_functions)) {
    if (tokens.at("(")) tokens.skip();
    return {now};
  }
  const std::string sign(tokens.at("-|+") ? tokens.next().text : "");
  if (tokens.at(Token::Kind::number)) return {number, sign + std::string(tokens.next().text)};
  skip_literal_prefix(tokens);
  if (tokens.at(Token::Kind::hex)) return {hex, std::string(tokens.next().text)};
  if (tokens.at(Token::Kind::bits)) return {bits, std::string(tokens.next().text)};
  if (tokens.at(Token::Kind::string)) {
    std::string content;
    while (tokens.at(Token::Kind::string)) content += tokens.text();
    return {string, std::move(content)};
  }
  skip_default_expression(tokens);
  return {expression};
}

bool accept_charset(Tokens& tokens, std::string& charset) {
  const bool collation = tokens.accept("COLLATE");
  if (!collation && !tokens.accept("CHARSET") && !tokens.accept("CHARACTER|CHAR SET")) return false;
  tokens.accept("=");
  const std::string name = lower_case(tokens.text());
  if (!collation) {
    charset = name;
  } else if (name != "default" && !name.starts_with("uca1400_") && (charset.empty() || charset == "default")) {
    charset = name.substr(0, name.find('_'));  // MariaDB's uca1400 collations apply to several character sets
  }
  return true;
}

ColumnDefinition read_column(Tokens& tokens, std::string name) {
  ColumnDefinition definition{.column = {.name = std::move(name)}};
  Column& column = definition.column;
  read_type(tokens, definition);
  const bool implicitly_required =
      column.type == DataType::timestamp && !tokens.session().explicit_defaults_for_timestamp;
  bool states_nullability = false;
  do {
    states_nullability |= tokens.at("NULL") || tokens.at("NOT NULL");
  } while (accept_attribute(tokens, definition));
  if (implicitly_required && !states_nullability && !(column.generated && tokens.server().mariadb)) {
    column.nullable = false;
  }
  if (!has_charset(column.type)) column.charset.clear();
  return definition;
}

void set_charset(Column& column, const std::string& charset) {
  if (!has_charset(column.type)) return;
  column.charset = charset;
  if (column.type == DataType::varchar &&
      std::int64_t{column.length.value_or(0)} * max_bytes_per_character(charset) > 65535) {
    retype(column, DataType::text, "MEDIUMTEXT", jdbc_varchar);
    column.length.reset();
  }
  if (charset != "binary" || column.type == DataType::enumeration || column.type == DataType::set) return;
  column.charset.clear();
  if (column.type == DataType::character) return retype(column, DataType::binary, "BINARY", jdbc_binary);
  if (column.type == DataType::varchar) return retype(column, DataType::varbinary, "VARBINARY", jdbc_varbinary);
  const std::size_t size_end = column.type_name.find("TEXT");
  const std::string size = size_end == std::string::npos ? "MEDIUM" : column.type_name.substr(0, size_end);
  retype(column, DataType::blob, size + "BLOB", jdbc_blob);
}

}  // namespace highwater::connect::mysql_schema
