#include "sql/syntax/unsupported.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "sql/syntax/expression.h"

namespace highwater::sql {
namespace {

// A pattern has one element for each token, separated by spaces. An element lists alternatives, separated by `|`: a
// keyword, a symbol, or one of `name`, `string`, `number`, `operator`, `any` and `end`. The parser must have stopped at
// one of these tokens or at the next, unless the pattern has one of these marks:
//
//   ^    first: the pattern begins the statement, and the parser may have stopped anywhere
//   ...  first: the parser may also have stopped later
//   @    the parser has stopped at the next element
struct Construct {
  std::string_view pattern;
  std::string_view text;        // `{}` stands for the keywords that have matched
  std::string_view begin = {};  // a pattern for the start of the statement
};

constexpr std::string_view bare_text = "{} is not supported.";
constexpr std::string_view other_schema = "A name with a schema other than public is not supported here.";
constexpr std::string_view row_lock = "FOR UPDATE and FOR SHARE are not supported, because there are no row locks.";
constexpr std::string_view typed_string = "A type name before a string is not supported. Write CAST('...' AS type).";
constexpr std::string_view interval_fields =
    "An interval with a range of fields or a precision is not supported. Write INTERVAL '1 day 2 hours'.";
constexpr std::string_view array_slice = "An array slice is not supported. Use SLICE(array, from, count).";
constexpr std::string_view function_form =
    "This form of CREATE FUNCTION is not supported. Write CREATE FUNCTION f(x INT) RETURNS INT RETURN expression.";
constexpr std::string_view type_form =
    "This form of CREATE TYPE is not supported. Write CREATE TYPE name AS STRUCT<...>.";
constexpr std::string_view column_types = "A list of columns with types after a function in FROM is not supported.";
constexpr std::string_view frame_offset =
    "The offset of a window frame is supported only as a whole number or an INTERVAL.";
constexpr std::string_view joined_subquery =
    "Parentheses around a join that begins with a subquery are not supported. Remove them.";
constexpr std::string_view explain_options = "EXPLAIN with options, such as ANALYZE, is not supported.";

// The first that matches counts.
constexpr Construct constructs[] = {
    // Statements.
    {"^ UPDATE|MERGE",
     "{} is not supported. Records cannot be changed. To replace a row of a table, INSERT one with the same key."},
    {"^ ANALYZE|ANALYSE|CALL|CHECKPOINT|CLUSTER|DO|GRANT|LOAD|LOCK|REINDEX|REVOKE|TRUNCATE|VACUUM", bare_text},
    {"^ COMMENT|IMPORT|REASSIGN|SECURITY ON|FOREIGN|OWNED|LABEL", bare_text},
    {"@ WITH (|CHECK|LOCAL|CASCADED", "Options of a plain view are not supported.", "CREATE VIEW"},
    {"AUTHORIZATION", "AUTHORIZATION is not supported. A schema belongs to its creator.", "CREATE SCHEMA"},
    {"^ ALTER SCHEMA|INDEX", bare_text},
    {"^ CREATE TEMP|TEMPORARY|UNLOGGED|GLOBAL|LOCAL", bare_text},
    {"^ CREATE OR REPLACE "
     "TEMP|TEMPORARY|AGGREGATE|CONSTRAINT|LANGUAGE|PROCEDURE|RULE|TRANSFORM|TRIGGER|TRUSTED",
     bare_text},
    {"^ CREATE|ALTER|DROP ACCESS|CONSTRAINT|DEFAULT|EVENT|FOREIGN|LARGE|PROCEDURAL|TEXT|TRUSTED "
     "METHOD|TRIGGER|CONVERSION|PRIVILEGES|TABLE|DATA|OBJECT|LANGUAGE|PROCEDURAL|SEARCH",
     bare_text},
    {"^ CREATE|ALTER|DROP AGGREGATE|CAST|COLLATION|CONVERSION|DATABASE|DOMAIN|EXTENSION|GROUP|LANGUAGE|OPERATOR|"
     "OWNED|POLICY|PROCEDURE|PUBLICATION|ROLE|ROUTINE|RULE|SEQUENCE|SERVER|STATISTICS|SUBSCRIPTION|TABLESPACE|"
     "TRANSFORM|TRIGGER|USER",
     bare_text},
    {"^ CREATE TYPE name AS ENUM|RANGE|(", type_form},
    {"^ CREATE TYPE name (|end", type_form},
    {"^ ALTER FUNCTION|TYPE", bare_text},
    {"^ ALTER VIEW", "This form of ALTER VIEW is not supported. Write RENAME TO, or CREATE OR REPLACE VIEW."},
    {"^ ALTER MATERIALIZED VIEW",
     "This form of ALTER MATERIALIZED VIEW is not supported. Write RENAME TO, PAUSE, RESUME or SET (...), or CREATE "
     "OR REPLACE MATERIALIZED VIEW."},
    {"^ ALTER SYSTEM SET|RESET", "{} is not supported. Write ALTER SYSTEM 'name' = 'value'."},
    {"^ EXPLAIN ANALYZE|ANALYSE|VERBOSE any any", explain_options},
    {"^ EXPLAIN ( ANALYZE|ANALYSE|VERBOSE|COSTS|SETTINGS|BUFFERS|WAL|TIMING|SUMMARY|FORMAT|GENERIC_PLAN",
     explain_options},
    {"^ EXPLAIN UPDATE|DELETE|MERGE|EXECUTE|DECLARE|REFRESH|VALUES|TABLE any any", bare_text},
    {"^ SHOW ALL end", "SHOW ALL is not supported. Write SELECT * FROM pg_settings."},
    {"^ TABLE name", "TABLE name is not supported. Write SELECT * FROM name."},

    // Changes of rows.
    {"RETURNING", bare_text},
    {"ON CONFLICT", "ON CONFLICT is not supported. An INSERT into a table replaces the row with the same key."},
    {"DEFAULT|OVERRIDING VALUES|SYSTEM|USER", bare_text, "INSERT"},
    {") @ SELECT|WITH|TABLE|(", "INSERT ... SELECT with a list of columns is not supported.", "INSERT"},
    {"^ INSERT INTO name AS", "An alias in INSERT is not supported."},
    {"name @ [", "INSERT into an element of an array is not supported.", "INSERT"},
    {"^ DELETE FROM name end", "DELETE without WHERE is not supported. Name the keys to delete."},
    {"^ DELETE FROM name USING", "DELETE with USING is not supported."},
    {"^ DELETE FROM name AS|name", "An alias in DELETE is not supported."},
    {"CURRENT OF", "WHERE CURRENT OF is not supported."},
    {"(|) @ INSERT|UPDATE|DELETE|MERGE", "WITH around INSERT, UPDATE, DELETE or MERGE is not supported."},

    // Queries.
    {"GROUP BY DISTINCT|ALL", bare_text},
    {"... NATURAL JOIN|INNER|LEFT|RIGHT|FULL", "NATURAL JOIN is not supported. Write JOIN ... USING (columns)."},
    {"@ JOIN|INNER|LEFT|RIGHT|FULL JOIN|OUTER|name|(",
     "Nested joins are not supported: each JOIN needs its ON before the next one."},
    {") @ name JOIN|INNER|LEFT|RIGHT|FULL|CROSS", joined_subquery},
    {") @ AS name JOIN|INNER|LEFT|RIGHT|FULL|CROSS", joined_subquery},
    {"TABLESAMPLE", "TABLESAMPLE is not supported. Write WHERE RANDOM() < fraction."},
    {"FOR UPDATE|SHARE", row_lock},
    {"FOR NO|KEY KEY|SHARE", row_lock},
    {"FOR READ ONLY", bare_text},
    {"WITH TIES", "WITH TIES is not supported. Filter on RANK() in a subquery."},
    {"@ INTO", "SELECT INTO is not supported. Write CREATE MATERIALIZED VIEW name AS SELECT ...", "SELECT|WITH"},
    {"SELECT @ FROM|WHERE|UNION|end|)", "A SELECT without columns is not supported. Write SELECT 1."},
    {"... (|UNION|ALL TABLE name )|end", "TABLE name is not supported. Write SELECT * FROM name."},
    {"ROWS FROM (", "ROWS FROM is not supported. Write UNNEST of several arrays."},
    {") AS @ (", column_types},
    {") name ( name @ name", column_types},
    {"AS name ( name @ name", column_types},
    {") @ UNION", "In an expression, a union that begins with parentheses is not supported. Remove them."},
    {"SEARCH DEPTH|BREADTH FIRST", bare_text},
    {") @ CYCLE name", "CYCLE in a recursive query is not supported. Use UNION without ALL."},
    {"USING <|>|~|<=|>=", "ORDER BY with USING is not supported. Write ASC or DESC."},
    {"name ) @ AS name", "An alias after USING is not supported."},
    {"name @ *", "A star after the name of a table is not supported, because tables do not inherit."},

    // Windows.
    {"GROUPS BETWEEN|UNBOUNDED|CURRENT|number", "A frame of GROUPS is not supported. Use ROWS or RANGE."},
    {"ROWS|RANGE|BETWEEN|AND number @ ::", frame_offset},
    {"ROWS|RANGE @ number|string|(|CAST", frame_offset},
    {"ROWS|RANGE BETWEEN @ number|string|(|CAST|-", frame_offset},
    {"PRECEDING|FOLLOWING|ROW AND @ number|string|(|CAST|-", frame_offset},
    {"EXCLUDE CURRENT|GROUP|TIES|NO", "EXCLUDE in a window frame is not supported."},
    {"OVER|AS ( @ name ORDER|ROWS|RANGE|GROUPS|)",
     "A window that is based on a named window is not supported. Write OVER name, or repeat its definition."},

    // Expressions.
    {"BETWEEN SYMMETRIC|ASYMMETRIC", "{} is not supported. Use LEAST and GREATEST."},
    {"@ OVERLAPS", "OVERLAPS is supported only as (start, end) OVERLAPS (start, end)."},
    {"COLLATE", "COLLATE needs a name in double quotes, and follows an expression or the type of a column."},
    {"COLLATION FOR", bare_text},
    {"IS @ DOCUMENT|NORMALIZED|NFC|NFD|NFKC|NFKD|JSON|OF", bare_text},
    {"IS NOT @ DOCUMENT|NORMALIZED|NFC|NFD|NFKC|NFKD|JSON|OF", bare_text},
    {"ISNULL|NOTNULL", "{} is not supported. Write IS NULL or IS NOT NULL."},
    {"AT LOCAL", "AT LOCAL is not supported. Write AT TIME ZONE."},
    {"OPERATOR (", "OPERATOR(...) is not supported. Write the operator itself."},
    {"VARIADIC", "VARIADIC is not supported. List the arguments."},
    {"@ PLACING", "OVERLAY is not supported. Join the results of SUBSTRING with ||."},
    {"@ SIMILAR string|name|(", "SUBSTRING with SIMILAR is not supported. Use REGEXP_EXTRACT."},
    {"SIMILAR TO", "SIMILAR TO with a pattern other than a string literal is not supported."},
    {"ESCAPE @ name|(|NULL", "ESCAPE with anything but a string literal is not supported."},
    {"... XMLELEMENT|XMLEXISTS|XMLFOREST|XMLPARSE|XMLPI|XMLROOT|XMLSERIALIZE|XMLTABLE|TREAT (", bare_text},
    {"... JSON_OBJECT|JSON_ARRAY|JSON_OBJECTAGG|JSON_ARRAYAGG|JSON_TABLE|JSON_QUERY|JSON_VALUE|JSON_EXISTS (",
     bare_text},
    {"name @ :=|=>", "Named arguments are not supported here. Pass the arguments in their order."},
    {"[ @ :", array_slice},
    {"@ : any", array_slice},
    {"[|, @ [", "An array of arrays in brackets is not supported. Write ARRAY[ARRAY[...], ARRAY[...]]."},
    {"ARRAY @ (", "ARRAY(...) with anything but a SELECT is not supported."},
    {". @ *", "A star after a value or inside an expression is not supported. List the columns."},
    {"] @ . name", "A field after a subscript is not supported. Write (array[i]).field."},
    {"B|X @ string|CAST", "Bit strings are not supported."},
    {"... U & string", "U&'...' is not supported. Write the characters themselves, or E'\\uXXXX'."},
    {"string @ string", "Adjacent strings are not supported. Put a comma or || between them."},
    {"YEAR|DAY|HOUR|MINUTE TO MONTH|HOUR|MINUTE|SECOND", interval_fields},
    {"INTERVAL YEAR|MONTH|DAY|HOUR|MINUTE|SECOND|(", interval_fields},
    {"string @ YEAR|MONTH|DAY|HOUR|MINUTE|SECOND", interval_fields},
    {"TIME|) WITH TIME ZONE", "TIME WITH TIME ZONE is not supported."},
    {"BIT|NATIONAL|NCHAR VARYING|CHARACTER|CHAR|(", "The type {} is not supported."},
    {"CHAR|CHARACTER|BPCHAR @ (", "The type CHAR(n) is not supported. Use VARCHAR or STRING."},
    {"TIME|TIMETZ|FLOAT|VARBIT @ (", "A precision of the type {} is not supported."},
    {"::|AS name @ (", "A modifier of this type is not supported."},
    {"::|AS name @ ARRAY", "A type with ARRAY after it is not supported. Write type[]."},
    {"name|] @ [ number|]", "An array type with a size or several dimensions is not supported. Write type[]."},
    {"ARRAY @ ,|)|end", "A type with ARRAY after it is not supported. Write type[]."},
    {"name @ . name", other_schema},
    {"name . name @ (", other_schema},
    {"INTERVAL string @ any", "An interval without a unit is not supported. Write INTERVAL '5 seconds'."},
    {"operator name @ string|CAST", typed_string},
    {"PRECISION|VARYING|ZONE|) @ string", typed_string},
    {"TIMESTAMP|TIME|) WITH|WITHOUT TIME", typed_string},

    // Definitions.
    {"^ CREATE FUNCTION", function_form},
    {"^ CREATE OR REPLACE FUNCTION", function_form},
    {"^ ALTER TABLE", "This form of ALTER TABLE is not supported. Write ALTER TABLE name ADD COLUMN name type."},
    {"@ CASCADE|RESTRICT", "DROP with {} is not supported.", "DROP"},
    {"@ ,", "DROP of several objects is not supported. Write one statement for each.", "DROP"},
    {"@ (", "DROP FUNCTION with a list of types is not supported. The name is enough.", "DROP FUNCTION"},
    {"WITH NO|DATA", "WITH DATA and WITH NO DATA are not supported.", "CREATE|REFRESH"},
    {"^ CREATE MATERIALIZED VIEW name (", "A view's list of column names is not supported. Name them in its SELECT."},
    {"@ NOT NULL", "NOT NULL is not supported: any column may be NULL.", "CREATE"},
    {"(|, PRIMARY KEY (", "PRIMARY KEY (...) is not supported. Write PRIMARY KEY after the type of each column.",
     "CREATE"},
    {"CHECK|CONSTRAINT|DEFAULT|EXCLUDE|FOREIGN|GENERATED|NULL|REFERENCES|UNIQUE|DEFERRABLE",
     "{} is not supported: a column has no constraints and no default.", "CREATE TABLE"},
    {"FOREIGN KEY (", "FOREIGN KEY is not supported: a table has no constraints.", "CREATE TABLE"},
    {"( name @ ,|)", "A list of column names before AS is not supported. Name them in the SELECT.", "CREATE TABLE"},
    {"AS EXECUTE", bare_text, "CREATE"},
    {"@ USING|TABLESPACE", "{} is not supported in a view.", "CREATE MATERIALIZED"},
    {"( number , @ -", "A negative scale is not supported."},
    {"(|, CONSTRAINT name", "CONSTRAINT is not supported: a column has no constraints.", "CREATE TABLE"},
    {"COMPRESSION|INHERITS|LIKE|OF|ON|PARTITION|STORAGE|TABLESPACE|USING|WITHOUT",
     "{} is not supported in CREATE TABLE.", "CREATE TABLE"},
    {"( @ )", "A table without columns is not supported.", "CREATE TABLE"}};

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view first = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), first.size() + 1));
  return first;
}

bool is_class(std::string_view element) { return element[0] >= 'a' && element[0] <= 'z'; }

bool is_in_class(const Token& token, std::string_view name) {
  if (name == "name")
    return token.kind == TokenKind::quoted_identifier ||
           (token.kind == TokenKind::word && !is_reserved(upper_case(token.text)));
  if (name == "number") return token.kind >= TokenKind::integer && token.kind <= TokenKind::floating;
  if (name == "operator")  // anything after which an operand begins
    return token.kind == TokenKind::symbol ? !token.is(")") && !token.is("]") : is_reserved(upper_case(token.text));
  if (name == "end") return token.kind == TokenKind::end || token.is(";");
  return name == "any" || (name == "string" && token.kind == TokenKind::string);
}

struct Match {
  std::size_t end = 0;
  std::optional<std::size_t> mark;  // the token after @
  std::string keywords;
};

std::optional<Match> match_at(std::string_view pattern, std::span<const Token> tokens, std::size_t start) {
  Match match{.end = start};
  while (!pattern.empty()) {
    std::string_view alternatives = take_until(pattern, ' ');
    if (alternatives == "@") {
      match.mark = match.end;
      continue;
    }
    if (match.end == tokens.size()) return std::nullopt;
    const Token& token = tokens[match.end++];
    std::string_view found;
    while (!alternatives.empty() && found.empty())
      if (const std::string_view one = take_until(alternatives, '|');
          is_class(one) ? is_in_class(token, one) : token.is(one))
        found = one;
    if (found.empty()) return std::nullopt;
    if (token.kind == TokenKind::word && !is_class(found))
      match.keywords.append(match.keywords.empty() ? "" : " ") += found;
  }
  return match;
}

std::optional<Error> find_construct(const Construct& construct, std::span<const Token> tokens, std::size_t stop) {
  constexpr std::size_t max_pattern_tokens = 5;
  constexpr std::size_t max_distance = 200;
  if (!match_at(construct.begin, tokens, 0)) return std::nullopt;
  std::string_view pattern = construct.pattern;
  const bool is_first = pattern.starts_with("^ ");
  const bool is_far = pattern.starts_with("... ");
  if (is_first || is_far) take_until(pattern, ' ');
  const std::size_t last = is_first ? 0 : stop;
  for (std::size_t back = 0; back <= std::min(last, is_far ? max_distance : max_pattern_tokens); ++back) {
    const std::optional<Match> match = match_at(pattern, tokens, last - back);
    if (!match || !(is_first || is_far || (match->mark ? match->mark == stop : match->end >= stop))) continue;
    std::string text(construct.text);
    if (const std::size_t at = text.find("{}"); at != std::string::npos) text.replace(at, 2, match->keywords);
    return Error{.text = std::move(text), .position = tokens[match->mark.value_or(last - back)].position};
  }
  return std::nullopt;
}

// PostgreSQL takes any run of these characters for one operator.
std::optional<Error> find_operator(std::span<const Token> tokens, std::size_t stop) {
  constexpr std::size_t max_operator_bytes = 8;
  const auto is_part = [&](std::size_t index) {
    const std::string_view text = tokens[index].text;
    return !text.empty() && text.find_first_not_of("+-*/<>=~!@#%^&|?") == std::string_view::npos;
  };
  const auto continues = [&](std::size_t index) {
    return index > 0 && is_part(index - 1) && is_part(index) &&
           tokens[index - 1].text.end() == tokens[index].text.begin();
  };
  // To our lexer, @ is a letter.
  std::size_t first = !is_part(stop) && stop > 0 && tokens[stop - 1].text.starts_with('@') ? stop - 1 : stop;
  if (!is_part(first)) return std::nullopt;
  while (continues(first)) --first;
  std::string text(tokens[first].text);
  for (std::size_t next = first + 1; continues(next); ++next) text += tokens[next].text;
  constexpr std::string_view own[] = {"+",  "-",  "*",  "/",  "%", "^",  "=",  "<",   ">",
                                      "<=", ">=", "<>", "!=", "&", "||", "->", "->>", "=>"};
  if (text.size() > max_operator_bytes || std::ranges::count(own, text) > 0) return std::nullopt;
  return Error{.text = "The operator " + text + " is not supported here.", .position = tokens[first].position};
}

}  // namespace

std::optional<Error> find_unsupported(std::span<const Token> tokens, std::size_t stop) {
  // Properties have a grammar of their own, and an operator in them may be part of a password.
  if (match_at("SET|DEFINE|ASSERT", tokens, 0) || match_at("CREATE SINK|SOURCE CONNECTOR", tokens, 0) ||
      (match_at("CREATE SOURCE", tokens, 0) && !match_at("CREATE SOURCE STREAM|TABLE", tokens, 0)))
    return std::nullopt;
  for (std::size_t before = stop; before > 0 && !tokens[before - 1].is("SELECT") && !tokens[before - 1].is("AS");
       --before)
    if (match_at("WITH (", tokens, before - 1)) return std::nullopt;
  for (const Construct& construct : constructs)
    if (std::optional<Error> error = find_construct(construct, tokens, stop)) return error;
  return find_operator(tokens, stop);
}

}  // namespace highwater::sql
