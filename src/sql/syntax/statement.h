// The syntax tree of statements. Durations are in milliseconds.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/expression.h"

namespace highwater::sql {

enum class SourceKind : std::uint8_t { stream, table };
enum class WindowKind : std::uint8_t { tumbling, hopping, session };
enum class JoinKind : std::uint8_t { inner, left, right, outer };
enum class Emit : std::uint8_t { none, changes, final };
enum class ColumnRole : std::uint8_t { value, key, primary_key, headers, header };

struct SelectItem {
  enum class Kind : std::uint8_t { expression, all_columns, all_fields };  // `e AS alias`, `qualifier.*`, `e->*`
  Kind kind = Kind::expression;
  ExprPtr expr;
  std::string alias;      // may be empty
  std::string qualifier;  // may be empty
  Position position;
};

// TUMBLE or HOP: each row is repeated for each window that holds its time. Windows start at `offset` plus a multiple
// of `slide`.
struct TableWindow {
  ExprPtr time;
  std::int64_t size = 0;
  std::int64_t slide = 0;
  std::int64_t offset = 0;
};

// A source, a subquery, a name that WITH has given to one, or UNNEST. The parser writes other functions in FROM
// with UNNEST. The name of a system table may have its schema, as in "PG_CATALOG.PG_CLASS".
struct Relation {
  std::string name;   // empty for a subquery and for UNNEST
  std::string alias;  // the name if none was written
  Position position;
  std::shared_ptr<const Query> query;  // null for a source
  std::optional<TableWindow> window;
  ExprPtr as_of;   // FOR SYSTEM_TIME AS OF
  ExprPtr unnest;  // the array; several are the fields of a STRUCT, see unnested_arrays()
  bool is_lateral = false;
  std::vector<std::string> column_names;  // for the first columns of a subquery, or for each array of UNNEST
  std::string ordinality = {};            // the column that numbers the elements of UNNEST; may be empty
  // The query of WITH reads its own name. There, `query` is null.
  bool is_recursive = false;

  bool is_source() const { return !name.empty() && !query && !is_recursive; }
  std::vector<ExprPtr> unnested_arrays() const { return column_names.size() > 1 ? unnest->args : std::vector{unnest}; }
};

struct JoinWindow {
  std::int64_t before = 0;
  std::int64_t after = 0;
  std::optional<std::int64_t> grace;
};

struct Join {
  JoinKind kind = JoinKind::inner;
  Relation right;
  std::optional<JoinWindow> within;
  ExprPtr condition;  // null after a comma or CROSS JOIN, and with USING
  std::vector<std::string> using_columns;
};

struct WindowClause {
  WindowKind kind = WindowKind::tumbling;
  std::int64_t size = 0;     // the gap of a session
  std::int64_t advance = 0;  // the size unless hopping
  std::optional<std::int64_t> retention;
  std::optional<std::int64_t> grace;
  Position position;
};

// An item of ORDER BY. By default NULL counts as greater than every value, as in PostgreSQL.
struct SortItem {
  ExprPtr expr;
  bool descends = false;
  bool nulls_first = false;
};

struct RowNumber {
  std::vector<ExprPtr> partition_by;
  std::vector<SortItem> order_by;
};
ExprPtr make_row_number(const RowNumber& over, Position position);
RowNumber split_row_number(const Expr& expr);

// The rows around the current one, by their distance in rows or in the value of ORDER BY. Earlier rows have a negative
// distance, and a missing bound is UNBOUNDED.
struct Frame {
  bool is_range = true;
  std::optional<std::int64_t> start;
  std::optional<std::int64_t> end = 0;

  bool operator==(const Frame&) const = default;
};

// The expression of `call OVER (...)` has the arguments of the call among its own, so the call is no aggregate to a
// walk of the tree.
struct OverCall {
  ExprPtr call;
  RowNumber window;
  Frame frame;
};
// ROW_NUMBER() with an order becomes ExprKind::row_number, which split_over() accepts too.
ExprPtr make_over(const OverCall& parts);
OverCall split_over(const Expr& expr);
inline bool is_over(const Expr& expr) { return expr.kind == ExprKind::row_number || expr.kind == ExprKind::over_call; }

// In GROUP BY, GROUPING SETS (...) and a list in parentheses are calls of these. ROLLUP and CUBE are calls too.
inline constexpr char grouping_sets_call[] = "GROUPING SETS";
inline constexpr char grouping_list_call[] = "GROUPING LIST";

// A parameter of a prepared query is a call of this with its index among the query's and a NULL of its type. The scans
// of a pull query replace it before each run. It has no value of its own.
inline constexpr char parameter_function[] = "QUERY PARAMETER";
inline bool is_parameter(const Expr& expr) {
  return expr.kind == ExprKind::call && expr.text == parameter_function && expr.args.size() == 2;
}

// A SELECT statement with Emit::none is a pull query.
struct Query {
  std::vector<Relation> with;
  std::vector<SelectItem> select;
  Relation from;
  std::vector<Join> joins;
  std::optional<WindowClause> window;
  ExprPtr where;
  std::vector<ExprPtr> group_by;
  std::vector<ExprPtr> partition_by;
  ExprPtr having;
  std::vector<SortItem> order_by;
  Emit emit = Emit::none;
  std::optional<std::int64_t> limit;
  std::optional<std::int64_t> offset;
  bool is_distinct = false;
  std::vector<ExprPtr> distinct_on;  // only with `is_distinct`
  // The SELECTs after this one. Only in a subquery without ORDER BY, EMIT, LIMIT and OFFSET: the parser puts
  // `SELECT * FROM (...)` around any other union.
  std::vector<std::shared_ptr<const Query>> union_all;
  bool had_subquery = false;  // see merge_subqueries()
  bool is_union = false;      // the SELECT DISTINCT * that the parser puts around a UNION without ALL
  std::string session_zone;   // of an outermost SELECT from a client of PostgreSQL; otherwise empty

  // Only a pull query or a view may lack FROM.
  bool has_from() const { return !from.name.empty() || from.query || from.unnest; }
};

// The name that PostgreSQL gives a selected expression without an alias, in the engine's case.
std::string implicit_name(const ExprPtr& expr);
// Columns need distinct names. Where PostgreSQL repeats one, this character and a number follow it.
inline constexpr char repeated_name_mark = '\x1f';

// Without subqueries. None is null.
std::vector<ExprPtr> own_expressions(const Query& query);
// The subqueries that it reads directly, with a name of WITH at each use.
std::vector<const Query*> inputs_of(const Query& query);
bool has_subquery(const Query& query);
// Both include subqueries. A query without FROM may name no source.
std::vector<Relation> named_sources(const Query& query);
std::vector<ExprPtr> expressions_of(const Query& query);

struct ColumnDefinition {
  std::string name;
  TypeName type;
  ColumnRole role = ColumnRole::value;
  std::string header_key;
  std::string collation = {};
  Position position;
};

// An entry of a WITH clause. The name is in upper case unless it was quoted; the value is a literal.
struct WithProperty {
  std::string name;
  ExprPtr value;
  Position position;
};

// The comments name the members of Statement that each kind uses.
enum class StatementKind : std::uint8_t {
  create_source,       // source_kind, name, columns, properties, or_replace, conditional, read_only
  create_as_select,    // source_kind, name, properties, query, or_replace, conditional
  insert_select,       // name, properties, query
  insert_values,       // name, columns (names only), rows
  delete_rows,         // name, body: the condition
  drop_source,         // source_kind, name, conditional, delete_topic, cascades
  alter_source,        // source_kind, name, columns
  create_type,         // name, type, conditional
  drop_type,           // name, conditional
  create_function,     // name, columns: the parameters; type: the result; body, or_replace, conditional
  drop_function,       // name, conditional
  create_view,         // name, columns (names only), query, query_span, or_replace
  drop_view,           // name, conditional, cascades
  rename_view,         // name, value: the new name without its schema; conditional
  create_schema,       // name, conditional
  drop_schema,         // name, conditional, cascades
  create_database,     // CREATE SOURCE ... FROM: name, database, properties, conditional; `text` has no secret
  drop_database,       // DROP SOURCE: name, conditional, cascades
  create_index,        // name: the view; columns (names only), index, conditional
  drop_index,          // name, conditional
  terminate,           // name or all
  pause,               // name or all
  resume,              // name or all
  alter_system,        // name, value
  select,              // query
  explain,             // inner, or name for a query id
  set,                 // name, value
  unset,               // name
  define,              // name (as written), value
  undefine,            // name (as written)
  show_sources,        // source_kind, extended
  show_topics,         // all, extended
  show_queries,        // extended
  show_functions,      //
  show_properties,     //
  show_types,          //
  show_variables,      //
  show_databases,      // SHOW SOURCES
  show_connectors,     // value: "SOURCE", "SINK" or empty
  show_plugins,        // SHOW CONNECTOR PLUGINS
  describe_source,     // name, extended
  describe_sources,    // source_kind, extended
  describe_function,   // name
  describe_connector,  // name
  create_connector,    // name, value: "SOURCE" or "SINK", properties, conditional
  drop_connector,      // name, conditional
  print,               // name (as written), from_beginning, interval, limit
  run_script,          // value
  assert_topic,        // name (as written), properties, negated, timeout
  assert_schema,       // name: the subject or empty; schema_id, negated, timeout
  refresh_view,        // name
};

// Offsets in the text of a statement.
struct TextSpan {
  std::size_t begin = 0;
  std::size_t end = 0;
};

// A place where a statement reads a source or a plain view by its name.
struct NameUse {
  std::string name;
  TextSpan span;
  std::optional<std::size_t> alias_offset = {};  // of a missing alias; after TUMBLE or HOP, of any
  bool is_within_with = false;                   // a name of WITH could hide another name there
};

struct DatabaseClause;
struct IndexClause;

struct Statement {
  StatementKind kind = StatementKind::select;
  std::string text;   // as written, after variable substitution, with its semicolon
  std::string name;   // outside the schema public, that of a source or view is "SCHEMA.NAME"
  Position position;  // of the name, or else of the statement
  std::string value;
  SourceKind source_kind = SourceKind::stream;
  std::vector<ColumnDefinition> columns;
  std::vector<WithProperty> properties;
  std::vector<std::vector<ExprPtr>> rows;
  ExprPtr body;
  std::shared_ptr<const Query> query;
  std::shared_ptr<const Statement> inner;
  std::shared_ptr<const TypeName> type;
  std::optional<std::int64_t> interval;
  std::optional<std::int64_t> limit;
  std::optional<std::int64_t> timeout;
  std::optional<std::int64_t> schema_id;
  bool or_replace = false;
  bool conditional = false;  // IF EXISTS or IF NOT EXISTS
  bool read_only = false;    // CREATE SOURCE STREAM or TABLE
  bool is_view = false;      // CREATE or DROP MATERIALIZED VIEW; `source_kind` is table
  bool delete_topic = false;
  bool all = false;
  bool extended = false;
  bool from_beginning = false;
  bool negated = false;
  bool cascades = false;
  Position start = {1, 1};
  std::string schema = {};  // that was written before the name; empty for public
  TextSpan name_span = {};
  TextSpan query_span = {};
  std::vector<NameUse> inputs = {};  // as written, whereas `query` has the queries of plain views in their places
  bool expands_views = false;
  std::shared_ptr<const DatabaseClause> database = {};
  std::shared_ptr<const IndexClause> index = {};
};

// SQL text that parses to the same tree.
std::string to_sql(const Query& query);
std::string to_sql(const std::vector<ExprPtr>& list);
std::string to_sql(const WindowClause& window);
std::string to_sql(const JoinWindow& window);
std::string to_sql(const Frame& frame);
std::string to_sql(const RowNumber& window);
std::string_view to_sql(SourceKind kind);
std::string_view to_sql(WindowKind kind);
std::string_view to_sql(JoinKind kind);

}  // namespace highwater::sql
