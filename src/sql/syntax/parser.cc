#include "sql/syntax/parser.h"

#include <fmt/core.h>

#include <set>

#include "sql/syntax/database_clause.h"
#include "sql/syntax/grammar.h"
#include "sql/syntax/index_clause.h"

namespace highwater::sql {
namespace {

ColumnDefinition read_column(TokenCursor& in) {
  ColumnDefinition column{.position = in.position()};
  column.name = in.identifier();
  column.type = read_declared_type(in);
  if (in.peek().is("COLLATE") && in.accept("COLLATE")) column.collation = read_collation_name(in);
  if (in.accept("KEY")) {
    column.role = ColumnRole::key;
  } else if (in.accept("PRIMARY", "KEY")) {
    column.role = ColumnRole::primary_key;
  } else if (in.accept("HEADERS")) {
    column.role = ColumnRole::headers;
  } else if (in.accept("HEADER", "(")) {
    column.role = ColumnRole::header;
    column.header_key = in.string();
    in.expect(")");
  }
  return column;
}

std::vector<ColumnDefinition> read_columns(TokenCursor& in) {
  std::vector<ColumnDefinition> columns;
  do {
    columns.push_back(read_column(in));
  } while (in.accept(","));
  return columns;
}

// Each function reads the rest of a statement after its first word, and returns its kind.
class StatementParser {
 public:
  StatementParser(TokenCursor& in, Statement& out, const ViewLookup& views) : in_(in), out_(out), views_(views) {}

  void parse() {
    out_.position = in_.position();
    out_.kind = statement();
  }

 private:
  using Kind = StatementKind;

  Kind statement() {
    if (in_.accept("CREATE")) return create();
    if (in_.accept("INSERT", "INTO")) return insert();
    if (in_.accept("DELETE", "FROM")) return delete_rows();
    if (in_.accept("DROP")) return drop();
    if (in_.accept("ALTER")) return alter();
    if (in_.accept("SHOW") || in_.accept("LIST")) return show();
    if (in_.accept("DESCRIBE")) return describe();
    if (in_.accept("EXPLAIN")) return explain();
    if (in_.accept("TERMINATE")) return query_control(Kind::terminate);
    if (in_.accept("PAUSE")) return query_control(Kind::pause);
    if (in_.accept("RESUME")) return query_control(Kind::resume);
    if (in_.accept("SET")) return assignment(Kind::set, in_.string());
    if (in_.accept("UNSET")) return assignment(Kind::unset, in_.string());
    if (in_.accept("DEFINE")) return assignment(Kind::define, variable_name());
    if (in_.accept("UNDEFINE")) return assignment(Kind::undefine, variable_name());
    if (in_.accept("PRINT")) return print();
    if (in_.accept("ASSERT")) return assertion();
    if (in_.accept("REFRESH")) return refresh();
    if (in_.accept("RUN", "SCRIPT")) {
      out_.value = in_.string();
      return Kind::run_script;
    }
    const bool has_rows =
        in_.peek().is("VALUES") || (in_.peek().is("(") && (in_.peek(1).is("(") || in_.peek(1).is("VALUES")));
    if (!has_rows && !at_query(in_) && !in_.accept("SELECT")) in_.unexpected("a statement");
    return query(Kind::select);
  }

  Kind query(Kind kind) {
    const QueryPlace place = kind == Kind::select || kind == Kind::create_view ? QueryPlace::select
                             : out_.is_view                                    ? QueryPlace::view
                                                                               : QueryPlace::other_definition;
    read_query(in_, place, views_, out_);
    return kind;
  }

  void keep_case() {
    if (in_.postgres() != nullptr) in_.postgres()->keep_case();
  }

  bool accept_connector() {
    if (!in_.accept("CONNECTOR")) return false;
    keep_case();
    return true;
  }

  void name() {
    out_.position = in_.position();
    skip_qualifiers(in_);
    out_.name = in_.identifier();
  }

  void source_name() {
    out_.position = in_.position();
    const std::size_t begin = in_.offset();
    const QualifiedName name = read_qualified_name(in_);
    out_.name = name.full();
    out_.schema = name.schema;
    out_.name_span = {begin, in_.end_offset()};
  }

  void if_not_exists() {
    out_.conditional = in_.accept("IF", "NOT");
    if (out_.conditional) in_.expect("EXISTS");
  }

  void new_name() {
    if_not_exists();
    name();
  }

  void column_names() {
    if (!in_.accept("(")) return;
    do {
      const Position at = in_.position();
      out_.columns.push_back({.name = in_.identifier(), .position = at});
    } while (in_.accept(","));
    in_.expect(")");
  }

  std::string variable_name() {
    if (in_.peek().kind != TokenKind::word) in_.unexpected("a variable name");
    return std::string(in_.take().text);
  }

  // Topics, subjects and query ids keep their case, and may contain dots and dashes without quotes.
  std::string resource_name() {
    out_.position = in_.position();
    const TokenKind kind = in_.peek().kind;
    if (kind == TokenKind::string || kind == TokenKind::quoted_identifier) return in_.take().unquoted();
    if (kind > TokenKind::floating) in_.unexpected("a name");
    std::string_view text = in_.take().text;
    while (in_.peek().text.begin() == text.end() &&
           (in_.peek().kind <= TokenKind::floating || in_.peek().is("-") || in_.peek().is("."))) {
      text = {text.begin(), in_.take().text.end()};
    }
    return std::string(text);
  }

  bool source_kind(std::string_view stream = "STREAM", std::string_view table = "TABLE") {
    if (in_.accept(stream)) return true;
    if (!in_.accept(table)) return false;
    out_.source_kind = SourceKind::table;
    return true;
  }

  void connector_kind() {
    for (const std::string_view kind : {"SOURCE", "SINK"}) {
      if (out_.value.empty() && in_.accept(kind)) out_.value = kind;
    }
  }

  void properties() {
    if (!at_query(in_) && in_.accept("WITH", "(")) property_list();
  }

  void property_list() {
    std::set<std::string> seen;
    do {
      WithProperty property{.position = in_.position()};
      property.name = in_.peek().kind == TokenKind::string ? in_.string() : in_.identifier();
      in_.expect("=");
      property.value = read_expression(in_);
      if (!is_literal(*property.value)) {
        in_.fail(property.name + " must be a number, a boolean or a string in single quotes.",
                 property.value->position);
      }
      if (!seen.insert(property.name).second) in_.fail(property.name + " is set twice.", property.position);
      out_.properties.push_back(std::move(property));
    } while (in_.accept(","));
    in_.expect(")");
  }

  Kind create() {
    if (in_.accept("TYPE")) {
      new_name();
      in_.expect("AS");
      out_.type = std::make_shared<TypeName>(read_declared_type(in_));
      return Kind::create_type;
    }
    if (in_.accept("SCHEMA")) {
      new_name();
      return Kind::create_schema;
    }
    if (in_.peek().is("UNIQUE") || in_.peek().is("INDEX")) return index();
    out_.or_replace = in_.accept("OR", "REPLACE");
    if (in_.accept("VIEW")) {
      source_name();
      column_names();
      in_.expect("AS");
      return query(Kind::create_view);
    }
    if (in_.accept("FUNCTION")) return function();
    if (materialized_view()) {
      if_not_exists();
      source_name();
      properties();
      in_.expect("AS");
      return query(Kind::create_as_select);
    }
    connector_kind();
    if (!out_.value.empty() && !out_.or_replace && accept_connector()) {
      new_name();
      properties();
      if (out_.properties.empty()) in_.unexpected();
      return Kind::create_connector;
    }
    if (out_.value == "SINK") in_.unexpected("CREATE SINK CONNECTOR");
    out_.read_only = !std::exchange(out_.value, {}).empty();
    if (!source_kind()) {
      if (out_.read_only && !out_.or_replace && !in_.peek(1).is("(")) return database();
      in_.unexpected();
    }
    if_not_exists();
    source_name();
    if (in_.accept("(")) {
      out_.columns = read_columns(in_);
      in_.expect(")");
    }
    properties();
    if (out_.columns.empty() && !out_.read_only && in_.accept("AS")) return query(Kind::create_as_select);
    return Kind::create_source;
  }

  // The text of a statement goes into commands and responses, so this one loses its URI and its settings.
  Kind database() {
    out_.read_only = false;
    new_name();
    out_.database = std::make_shared<DatabaseClause>(read_database_clause(in_));
    properties();
    out_.text = "CREATE SOURCE " + std::string(out_.conditional ? "IF NOT EXISTS " : "") + quote_identifier(out_.name) +
                " FROM " + std::string(to_sql(out_.database->system)) + " '...';";
    return Kind::create_database;
  }

  // No index keeps a view from changing, so all are built concurrently.
  Kind index() {
    IndexClause clause{.is_unique = in_.accept("UNIQUE")};
    in_.expect("INDEX");
    in_.accept("CONCURRENTLY");
    if_not_exists();
    if (out_.conditional || !in_.peek().is("ON")) clause.name = in_.identifier();
    in_.expect("ON");
    if (in_.peek(1).is_name() && !in_.peek(1).is("USING")) in_.accept("ONLY");
    source_name();
    out_.columns = read_index_columns(in_, clause);
    out_.index = std::make_shared<IndexClause>(std::move(clause));
    return Kind::create_index;
  }

  // Nothing depends on an index.
  Kind drop_index() {
    if (!at_last_word()) in_.accept("CONCURRENTLY");
    out_.conditional = in_.accept("IF", "EXISTS");
    source_name();
    if (!in_.accept("RESTRICT")) in_.accept("CASCADE");
    return Kind::drop_index;
  }

  bool materialized_view() {
    out_.is_view = in_.accept("MATERIALIZED", "VIEW");
    if (out_.is_view) out_.source_kind = SourceKind::table;
    return out_.is_view;
  }

  Kind function() {
    new_name();
    out_.name = upper_case(out_.name);  // as in a call
    in_.expect("(");
    for (bool more = !in_.peek().is(")"); more; more = in_.accept(",")) {
      ColumnDefinition& parameter = out_.columns.emplace_back(ColumnDefinition{.position = in_.position()});
      parameter.name = in_.identifier();
      parameter.type = read_declared_type(in_);
    }
    in_.expect(")");
    in_.expect("RETURNS");
    out_.type = std::make_shared<TypeName>(read_declared_type(in_));
    in_.expect("RETURN");
    out_.body = read_expression(in_);
    return Kind::create_function;
  }

  Kind refresh() {
    if (!materialized_view()) in_.unexpected();
    if (!at_last_word()) in_.accept("CONCURRENTLY");
    source_name();
    return Kind::refresh_view;
  }

  Kind delete_rows() {
    source_name();
    in_.expect("WHERE");
    out_.body = read_expression(in_);
    return Kind::delete_rows;
  }

  Kind insert() {
    source_name();
    properties();
    if (!out_.properties.empty() || at_query(in_)) return query(Kind::insert_select);
    column_names();
    in_.expect("VALUES");
    do {
      constexpr std::size_t max_rows = 10'000;
      if (out_.rows.size() == max_rows)
        in_.unsupported("An INSERT may have at most " + std::to_string(max_rows) + " rows.", in_.position());
      std::vector<ExprPtr>& row = out_.rows.emplace_back();
      in_.expect("(");
      do {
        row.push_back(read_expression(in_));
      } while (in_.accept(","));
      in_.expect(")");
    } while (!in_.error() && in_.accept(","));
    return Kind::insert_values;
  }

  Kind drop() {
    if (in_.peek().is("INDEX") && in_.accept("INDEX")) return drop_index();
    Kind kind = Kind::drop_source;
    if (in_.accept("TYPE")) {
      kind = Kind::drop_type;
    } else if (in_.accept("FUNCTION")) {
      kind = Kind::drop_function;
    } else if (accept_connector()) {
      kind = Kind::drop_connector;
    } else if (in_.accept("VIEW")) {
      kind = Kind::drop_view;
    } else if (in_.accept("SCHEMA")) {
      kind = Kind::drop_schema;
    } else if (in_.accept("SOURCE")) {
      kind = Kind::drop_database;
    } else if (!materialized_view() && !source_kind()) {
      in_.unexpected();
    }
    out_.conditional = in_.accept("IF", "EXISTS");
    const bool has_schema = kind == Kind::drop_source || kind == Kind::drop_view;
    has_schema ? source_name() : name();
    if (kind == Kind::drop_function) out_.name = upper_case(out_.name);
    out_.delete_topic = kind == Kind::drop_source && in_.accept("DELETE", "TOPIC");
    if (has_schema || kind == Kind::drop_schema || kind == Kind::drop_database)
      out_.cascades = !in_.accept("RESTRICT") && in_.accept("CASCADE");
    return kind;
  }

  Kind alter() {
    if (in_.accept("SYSTEM")) return assignment(Kind::alter_system, in_.string());
    const bool is_plain_view = in_.accept("VIEW");
    if (!is_plain_view && !materialized_view() && !source_kind()) in_.unexpected();
    out_.conditional = in_.peek(1).is("EXISTS") && in_.accept("IF", "EXISTS");
    source_name();
    if (in_.accept("RENAME", "TO")) {
      out_.value = in_.identifier();
      return Kind::rename_view;
    }
    if (is_plain_view || out_.conditional) in_.unexpected("RENAME TO");
    if (out_.is_view && in_.accept("PAUSE")) return Kind::pause;
    if (out_.is_view && in_.accept("RESUME")) return Kind::resume;
    if (in_.accept("SET", "(")) {
      property_list();
      return Kind::alter_source;
    }
    if (out_.is_view) in_.unexpected("SET");
    do {
      in_.expect("ADD");
      in_.accept("COLUMN");
      out_.columns.push_back(read_column(in_));
    } while (in_.accept(","));
    return Kind::alter_source;
  }

  Kind extended(Kind kind) {
    if (in_.accept("EXTENDED")) out_.extended = true;
    return kind;
  }

  Kind show() {
    if (source_kind("STREAMS", "TABLES")) return extended(Kind::show_sources);
    out_.all = in_.accept("ALL", "TOPICS");
    if (out_.all || in_.accept("TOPICS")) return extended(Kind::show_topics);
    if (in_.accept("QUERIES")) return extended(Kind::show_queries);
    if (in_.accept("FUNCTIONS")) return Kind::show_functions;
    if (in_.accept("PROPERTIES")) return Kind::show_properties;
    if (in_.accept("TYPES")) return Kind::show_types;
    if (in_.accept("VARIABLES")) return Kind::show_variables;
    if (in_.accept("CONNECTOR", "PLUGINS")) return Kind::show_plugins;
    if (in_.accept("SOURCES")) return Kind::show_databases;
    connector_kind();
    if (!in_.accept("CONNECTORS")) in_.unexpected();
    return Kind::show_connectors;
  }

  bool at_last_word() const { return in_.peek(1).is(";") || in_.peek(1).kind == TokenKind::end; }

  Kind describe() {
    if (source_kind("STREAMS", "TABLES")) return extended(Kind::describe_sources);
    Kind kind = Kind::describe_source;
    if (!at_last_word()) {
      if (in_.accept("FUNCTION")) {
        kind = Kind::describe_function;
      } else if (accept_connector()) {
        kind = Kind::describe_connector;
      } else {
        extended(kind);  // older scripts put it before the name
      }
    }
    kind == Kind::describe_source ? source_name() : name();
    return kind == Kind::describe_source ? extended(kind) : kind;
  }

  Kind explain() {
    const Token& first = in_.peek();
    if (at_query(in_) || first.is("CREATE") || first.is("INSERT")) {
      auto inner = std::make_shared<Statement>();
      inner->start = first.position;
      StatementParser(in_, *inner, views_).parse();
      inner->text.assign(first.text.begin(), in_.peek().text.end());
      if (inner->database) in_.fail("This statement starts no query.", first.position, ErrorKind::invalid);
      out_.inner = std::move(inner);
    } else {
      out_.name = upper_case(resource_name());
    }
    return Kind::explain;
  }

  Kind query_control(Kind kind) {
    if (in_.peek(1).kind <= TokenKind::string) in_.accept("QUERY");
    out_.all = in_.accept("ALL");
    if (!out_.all) out_.name = upper_case(resource_name());
    return kind;
  }

  Kind assignment(Kind kind, std::string target) {
    out_.name = std::move(target);
    if (kind == Kind::unset || kind == Kind::undefine) return kind;
    in_.expect("=");
    out_.value = in_.string();
    return kind;
  }

  Kind print() {
    out_.name = resource_name();
    out_.from_beginning = in_.accept("FROM", "BEGINNING");
    const Position at = in_.position();
    if (in_.accept("INTERVAL") || in_.accept("SAMPLE")) out_.interval = in_.integer();
    if (out_.interval == 0) in_.fail("The interval must be at least 1.", at);
    if (in_.accept("LIMIT")) out_.limit = in_.integer();
    return Kind::print;
  }

  Kind assertion() {
    keep_case();
    out_.negated = in_.accept("NOT", "EXISTS");
    const bool topic = in_.accept("TOPIC");
    if (topic) {
      out_.name = resource_name();
      properties();
    } else {
      if (!in_.accept("SCHEMA")) in_.unexpected();
      if (in_.accept("SUBJECT")) out_.name = resource_name();
      if (in_.accept("ID")) out_.schema_id = in_.integer();
      if (out_.name.empty() && !out_.schema_id) in_.unexpected();
    }
    if (in_.accept("TIMEOUT")) out_.timeout = read_duration(in_);
    return topic ? Kind::assert_topic : Kind::assert_schema;
  }

  TokenCursor& in_;
  Statement& out_;
  const ViewLookup& views_;
};

template <class T>
SqlResult<T> complete(TokenCursor& in, T value) {
  in.expect_end();
  if (const auto& error = in.error()) return std::unexpected(*error);
  return value;
}

bool accept_recursive_view(TokenCursor& in) {
  const std::size_t at = in.peek(1).is("OR") ? 3 : 1;
  return in.peek().is("CREATE") && in.peek(at).is("RECURSIVE") && in.accept("CREATE");
}

// As in PostgreSQL, a recursive view is defined as a plain one with WITH RECURSIVE. So it can be renamed.
SqlResult<std::string> as_plain_view(TokenCursor& in, std::string_view text) {
  const bool or_replace = in.accept("OR", "REPLACE");
  in.expect("RECURSIVE");
  in.expect("VIEW");
  const std::size_t name_begin = in.offset();
  const std::string name = quote_identifier(read_qualified_name(in).name);
  const std::size_t name_end = in.end_offset();
  in.expect("(");
  std::string columns = quote_identifier(in.identifier());
  while (in.accept(",")) columns += ", " + quote_identifier(in.identifier());
  in.expect(")");
  in.expect("AS");
  Statement body;
  read_query(in, QueryPlace::select, {}, body);
  const std::string_view end = in.accept(";") ? ";" : "";
  HW_ASSIGN(const TextSpan query, complete(in, body.query_span));
  return fmt::format("CREATE {}VIEW {} AS WITH RECURSIVE {} ({}) AS ({}) SELECT {} FROM {}{}",
                     or_replace ? "OR REPLACE " : "", text.substr(name_begin, name_end - name_begin), name, columns,
                     text.substr(query.begin, query.end - query.begin), columns, name, end);
}

SqlResult<Statement> read_statement(TokenCursor& in, Position start, const ViewLookup& views) {
  const std::string_view text = in.tokens().statement();
  Statement statement{.text = std::string(text), .start = start};
  StatementParser(in, statement, views).parse();
  in.accept(";");
  SqlResult<Statement> parsed = complete(in, std::move(statement));
  // The quoted token may be a URI with its password.
  if (!parsed && parsed.error().quote_bytes > 0 && find_database_login(text)) {
    Error& error = parsed.error();
    error.text.resize(error.text.size() - std::exchange(error.quote_bytes, 0));
    error.text += '.';
  }
  return parsed;
}

}  // namespace

SqlResult<Statement> parse_statement(const StatementText& source, const Variables* variables, const ViewLookup& views) {
  HW_ASSIGN(const std::string text,
            variables != nullptr ? substitute_variables(source, *variables) : std::string(source.text));
  TokenCursor in(text, source.start);
  if (!accept_recursive_view(in)) return read_statement(in, source.start, views);
  HW_ASSIGN(const std::string plain, as_plain_view(in, text));
  return parse_statement({.text = plain, .start = source.start}, nullptr, views);
}

SqlResult<ClientStatement> parse_statement(TokenList tokens, ClientValues& values, const ViewLookup& views) {
  using enum StatementKind;
  PostgresDialect dialect(values);
  TokenCursor in(std::move(tokens), dialect);
  if (accept_recursive_view(in)) {
    HW_TRY(as_plain_view(in, in.tokens().statement()));
  } else {
    HW_ASSIGN(Statement statement, read_statement(in, {1, 1}, views));
    if (statement.kind == select || statement.kind == insert_values || statement.kind == delete_rows)
      return ClientStatement{std::move(statement)};
  }
  // Every server parses a command's text, so that text is what must be validated.
  TokenPlaces places;
  const std::string text = dialect.command_text(in.tokens(), places);
  SqlResult<Statement> command = parse_statement({text}, nullptr, views);
  if (command) return ClientStatement{std::move(*command), std::move(places)};
  command.error().position = {};
  return std::unexpected(command.error());
}

SqlResult<std::string> with_renamed_view(std::string_view script, const std::string& from, const std::string& schema,
                                         const std::string& to) {
  const std::string name = (schema.empty() ? "" : quote_identifier(schema) + '.') + quote_identifier(to);
  // The columns of a reader may have the earlier name as their qualifier.
  const std::string alias = " AS " + quote_identifier(from.substr(schema.empty() ? 0 : schema.size() + 1)) + ' ';
  std::string result;
  for (const StatementText& part : split_statements(script)) {
    HW_ASSIGN(const Statement statement, parse_statement(part));
    std::vector<std::pair<TextSpan, std::string>> edits;
    if (statement.name == from) edits.emplace_back(statement.name_span, name);
    for (const NameUse& use : statement.inputs) {
      if (use.name != from) continue;
      if (use.alias_offset.value_or(use.span.end) != use.span.end)
        return invalid("A query reads it through TUMBLE or HOP.");
      edits.emplace_back(
          use.span, (use.is_within_with && schema.empty() ? "PUBLIC." : "") + name + (use.alias_offset ? alias : ""));
    }
    if (!result.empty()) result += '\n';
    std::size_t copied = 0;
    for (const auto& [span, text] : edits) {
      result.append(statement.text, copied, span.begin - copied);
      // A quoted name may touch the words around it.
      if (!result.ends_with(' ')) result += ' ';
      result += text;
      copied = span.end;
      if (copied < statement.text.size() && statement.text[copied] > '@') result += ' ';
    }
    result.append(statement.text, copied);
  }
  return result;
}

SqlResult<ExprPtr> parse_expression(std::string_view text) {
  TokenCursor in(text);
  return complete(in, read_expression(in));
}

SqlResult<TypeName> parse_type(std::string_view text) {
  TokenCursor in(text);
  return complete(in, read_type(in));
}

SqlResult<std::vector<ColumnDefinition>> parse_columns(std::string_view text) {
  TokenCursor in(text);
  return complete(in, read_columns(in));
}

SqlResult<std::int64_t> parse_duration(std::string_view text) {
  TokenCursor in(text);
  return complete(in, read_duration(in));
}

}  // namespace highwater::sql
