// The sink's dialect for PostgreSQL. A transaction is one pipeline with unnamed statements and local settings, so it
// needs nothing of an earlier session, and the server infers the types of its parameters from the columns as they are
// now.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/jdbc/sink/common_types.h"
#include "connect/connectors/jdbc/sink/dialect.h"
#include "connect/connectors/jdbc/sink/logical_types.h"
#include "connect/connectors/jdbc/sink/postgres_sql.h"
#include "connect/connectors/postgres/catalog/columns.h"

namespace highwater::connect::jdbc_sink {
namespace {

using pg::Parameters;
using pg::Target;
using Action = Statement::Action;

constexpr int max_attempts = 3;
constexpr std::string_view foreign_key_violation = "23503";
constexpr std::string_view feature_not_supported = "0A000";

// From format_type() to the spelling of column_type().
std::string short_type(std::string type) {
  if (!type.contains('(')) type = replace_all(type, "character varying", "varchar");
  type = replace_all(replace_all(type, " without time zone", ""), "bit varying", "varbit");
  return replace_all(replace_all(type, "timestamp with time zone", "timestamptz"), "time with time zone", "timetz");
}

std::string_view error_field(const postgres::Rows& error, char code) {
  const char* text = PQresultErrorField(error.native(), code);
  return text == nullptr ? "" : text;
}

// Nothing unless it is a data exception, a violated constraint, a value beyond a limit, or a trigger's exception.
// `statement` has the table's names, and is null for the commit.
std::optional<Refusal::Cause> cause_of(const postgres::Rows& error, const Statement* statement) {
  using Cause = Refusal::Cause;
  const std::string_view state = error.sql_state();
  // The input functions of some types report a syntax error.
  if (!state.starts_with("22") && !state.starts_with("23") && state != "54000" && state != "P0001" &&
      (state != "42601" || statement == nullptr))
    return std::nullopt;
  const std::string_view routine = error_field(error, PG_DIAG_SOURCE_FUNCTION);
  if (routine == "exec_stmt_raise") return Cause::narrow;
  // A trigger that fails, a missing partition, or an exhausted sequence.
  // Foreign text: only the context tells that a trigger failed, and only the detail names the columns of a key.
  if (error_field(error, PG_DIAG_CONTEXT).contains("PL/pgSQL") || routine == "ExecFindPartition" || state == "2200H")
    return Cause::table;
  const auto has_column = [&](const auto& matches) {
    return statement == nullptr || std::ranges::any_of(statement->columns, matches, &Column::name);
  };
  const std::string_view column = error_field(error, PG_DIAG_COLUMN_NAME);
  if (state == "23502" && !column.empty() && !has_column([&](const std::string& name) { return name == column; }))
    return Cause::table;
  if (state == "23505") {
    // "Key (id)=(1) already exists", where only a sequence has chosen the value.
    const std::string_view detail = error_field(error, PG_DIAG_MESSAGE_DETAIL);
    const std::size_t end = detail.find(")=(");
    const std::string_view names = detail.substr(0, end).substr(std::min(end, detail.find('(') + 1));
    if (end != std::string_view::npos && !has_column([&](const std::string& name) { return names.contains(name); }))
      return Cause::table;
    // An insert that is delivered again.
    return statement != nullptr && statement->mode == InsertMode::insert ? Cause::value : Cause::conflict;
  }
  if (state == foreign_key_violation || state == "23001" || state == "23P01") return Cause::conflict;
  return state.starts_with("23") || jdbc::is_in("22001,22003,22007,22008,22026,22P02", state) ? Cause::narrow
                                                                                              : Cause::value;
}

class PostgresDatabase final : public Database {
 public:
  PostgresDatabase(const Options& options, postgres::Connection connection)
      : options_(&options),
        settings_(jdbc::transaction_settings(options.address)),
        connection_(std::move(connection)) {}

  TaskResult<std::size_t> prepare(std::span<const Change> changes) override;
  const TableState* prepared_state(const std::string& table) const override;
  TaskResult<std::optional<Outcome>> attempt(std::span<const Change> changes, Ending ending) override;
  TaskResult<std::optional<Outcome>> commit(std::span<const Change> changes,
                                            const BeforeCommit& before_commit) override;
  TaskResult<bool> widen(const Change& change, const std::string& column, Widening kind) override;
  TaskResult<std::optional<KeyChange>> plan_key_change(const Statement& statement) override;
  TaskResult<> begin(const std::set<std::string>& locked) override;
  TaskResult<> end(Ending ending) override;
  TaskResult<TableState> inspect(const std::string& table) override;
  TaskResult<Answer> run(const std::string& sql) override;
  TaskResult<Answer> count_cascades(const std::string& table) override;
  TaskResult<Commented> set_comment(const std::string& table, const std::string& comment) override;

 private:
  struct Table {
    std::vector<StoredColumn> columns;  // none if the table is missing
    std::map<std::string, Target> targets;
    std::string signature;  // of the columns' names and types, and of its comment
    TableState state;
  };

  // What a command of a pipeline is for.
  struct Step {
    std::optional<std::size_t> change;
    bool needs_row = false;
    bool checks_table = false;
    bool looks_up = false;
    const Statement* statement = nullptr;
  };

  struct Attempt {
    Outcome outcome;
    std::optional<TaskError> error;  // one that a changed table may explain
  };

  struct Prepared {
    Statement named;
    std::string sql;
    std::string same_key_sql;  // empty unless Change::needs_same_key makes a difference
    std::vector<Target> targets;
    std::size_t parameter_count = 0;
    bool needs_row = false;
    bool lacks_column = false;  // which was dropped since, so it must be prepared again
    std::vector<Advice> advice;
  };

  TaskResult<Table> describe(const std::string& table);
  Alterations alterations_of(const Statement& named, Table& table) const;
  TaskResult<std::string> changes_of(const Statement& statement, Table& table);
  Prepared prepared_for(const Statement& statement, Table& table) const;
  TypeRules type_rules() const;
  TaskResult<std::string> null_keys_sql(const Statement& named, const Table& table);
  TaskResult<> alter(const std::string& table, const std::string& signature, const std::string& changes);
  TaskResult<> prepare(const Statement& statement);
  static std::string column_of_parameter(const postgres::Rows& error, const Prepared& prepared);
  std::string exceeded_column(const Change& change, const Prepared& prepared) const;
  Refusal refusal_of(const postgres::Rows& error, const Step& step, Refusal::Cause cause,
                     std::span<const Change> changes) const;
  TaskResult<bool> forget_changed_tables(std::span<const Change> changes);
  // After a failed attempt was rolled back.
  TaskResult<std::optional<Outcome>> explain(Attempt tried, std::span<const Change> changes);
  TaskResult<Attempt> write(std::span<const Change> changes, const char* last_command);
  TaskResult<std::vector<Step>> send(std::span<const Change> changes, const char* last_command);
  TaskResult<Attempt> read_results(std::span<const Step> steps, std::span<const Change> changes);
  // Within a transaction, an error undoes only these statements.
  TaskResult<postgres::Rows> query_alone(const std::string& sql);

  const Options* options_;
  std::string settings_;
  postgres::Connection connection_;
  // As last described. A transaction commits only if its tables still have these signatures.
  std::map<std::string, std::pair<std::string, TableState>> tables_;
  std::map<const Statement*, Prepared> prepared_;  // of the statements whose table is in tables_
  Parameters parameters_;
  bool is_in_transaction_ = false;  // since begin()
  const std::string check_ = postgres_catalog::signature_check("$1", "$2");
};

// -- Tables --

TaskResult<PostgresDatabase::Table> PostgresDatabase::describe(const std::string& table) {
  const auto read = postgres_catalog::read_written_table(connection_, settings_, postgres_catalog::TableId(table));
  if (!read && read.error().sql_state == feature_not_supported)
    return fatal(fmt::format("{} names a table in another database; {}", table, naming_advice(*options_)));
  if (!read) return std::unexpected(read.error());
  const postgres_catalog::WrittenTable& written = *read;
  Table described;
  for (const postgres_catalog::WrittenColumn& found : written.columns) {
    const StoredColumn column{.name = found.name,
                              .type = short_type(found.type),
                              .is_nullable = !found.is_required,
                              .is_filled = found.has_default,
                              .comment = found.comment};
    Target& target = described.targets[column.name] = {.kind = Target::kind_of(found.output_function),
                                                       .decimal_point = found.has_decimal_comma ? ',' : '.',
                                                       .is_array = found.is_array,
                                                       .is_generated = found.is_generated,
                                                       .is_identity = found.is_always_identity,
                                                       .ignores_spelling = found.ignores_spelling && !found.is_array,
                                                       .takes_any_text = column.type == "bytea" && column.is_own()};
    target.is_nullable = column.is_nullable;
    target.limit_digits(column.type);
    described.columns.push_back(column);
    described.state.columns.push_back(
        {column.name, found.type + (found.collation.empty() ? "" : " COLLATE " + found.collation), column.is_own()});
  }
  described.signature = written.signature;
  described.state.comment = written.comment;
  described.state.qualifier = written.schema + ".";
  return described;
}

// The table's columns point into `named` afterwards, and its targets are those for `named`.
Alterations PostgresDatabase::alterations_of(const Statement& named, Table& table) const {
  for (StoredColumn& column : table.columns) {
    const auto field = std::ranges::find(named.columns, column.name, &Column::name);
    column.field = field == named.columns.end() ? nullptr : &*field;
    column.is_key = std::cmp_less(field - named.columns.begin(), named.key_count);
    Target& target = table.targets[column.name];
    target.is_own_value = column.is_own() && !column.is_key;
    column.keeps_encoding = column.field != nullptr && pg::keeps_encoding(column.field->schema, target, *options_);
  }
  return named.is_internal ? Alterations() : plan_alterations(named, table.columns, type_rules(), *options_);
}

TypeRules PostgresDatabase::type_rules() const {
  return {[this](const Schema& schema) { return pg::column_type(schema, *options_); }, common_postgres_type,
          wider_postgres_type, is_postgres_text};
}

// The DDL that the table needs for the statement.
TaskResult<std::string> PostgresDatabase::changes_of(const Statement& statement, Table& table) {
  const bool is_new = table.columns.empty();
  const Statement named = (is_new && statement.complete != nullptr ? *statement.complete : statement)
                              .named_for([&](const std::string& name) { return table.targets.contains(name); });
  std::vector<const Column*> missing;
  for (const Column& column : named.columns) {
    if (table.targets.contains(column.name)) continue;
    if (!is_new && statement.is_internal) return missing_table(statement);
    if (!is_new && &column < named.columns.data() + named.key_count)
      return missing_key_column(statement, postgres::quote_name(column.name));
    if (!is_new && !options_->adds_columns) return missing_column(statement, postgres::quote_name(column.name));
    missing.push_back(&column);
  }
  std::string changes;
  const Alterations alterations = alterations_of(named, table);
  add_warnings(alterations);
  for (const Alteration& alteration : alterations.own)
    changes += pg::alter_column_sql(named, alteration, *options_) + ";";
  if (missing.empty()) return changes;
  HW_ASSIGN(const pg::ExtensionTypes extensions, postgres_catalog::read_extension_types(connection_, settings_));
  if (is_new) return pg::create_table_sql(named, *options_, extensions);
  for (const Column* column : missing) changes += pg::add_column_sql(named, *column, *options_, extensions) + ";";
  return changes;
}

PostgresDatabase::Prepared PostgresDatabase::prepared_for(const Statement& statement, Table& table) const {
  Prepared prepared{.named =
                        statement.named_for([&](const std::string& name) { return table.targets.contains(name); })};
  const Statement& named = prepared.named;
  const Alterations alterations = alterations_of(named, table);
  const bool may_round = options_->may_round || (options_->may_round_uncaptured && !statement.is_captured);
  for (std::size_t index = 0; index < named.columns.size(); ++index) {
    const auto found = table.targets.find(named.columns[index].name);
    Target& target = prepared.targets.emplace_back(found == table.targets.end() ? Target() : found->second);
    prepared.lacks_column = prepared.lacks_column || found == table.targets.end();
    if (may_round) target.limit = Target::Limit::none;
    prepared.parameter_count += pg::is_parameter(named, prepared.targets, index) ? 1U : 0U;
  }
  prepared.sql = pg::change_sql(named, prepared.targets);
  if (pg::compares_spelling(named, prepared.targets))
    prepared.same_key_sql = pg::change_sql(named, prepared.targets, pg::KeyMatch::same_bytes);
  prepared.needs_row = named.action == Action::amend || pg::compares_identity(named, prepared.targets);
  for (const Alteration& alteration : alterations.advised) {
    const StoredColumn& column = *alteration.column;
    prepared.advice.push_back({column.name, alteration.type == column.type ? "" : column.type,
                               pg::alter_column_sql(named, alteration, *options_)});
  }
  return prepared;
}

// A statement that removes from a table that is yet to be created stays unprepared.
TaskResult<> PostgresDatabase::prepare(const Statement& statement) {
  for (int number = 0; number <= max_attempts; ++number) {
    HW_ASSIGN(Table table, describe(statement.table));
    if (table.columns.empty() && (!options_->creates_tables || statement.is_internal)) return missing_table(statement);
    if (table.columns.empty() && statement.removes()) return {};
    HW_ASSIGN(const std::string changes, changes_of(statement, table));
    if (changes.empty()) {
      const bool has_changed =
          std::exchange(tables_[statement.table], {table.signature, table.state}).first != table.signature;
      for (auto& [known, prepared] : prepared_)
        if (has_changed && known->table == statement.table) prepared = prepared_for(*known, table);
      prepared_[&statement] = prepared_for(statement, table);
      return {};
    }
    const auto done = alter(statement.table, table.signature, changes);
    if (!done && done.error().sql_state != postgres::sql_states::division_by_zero) return done;
  }
  return retriable("the tables are being altered");
}

// Another task may have changed the table before it released the lock; the error is then a division by zero.
TaskResult<> PostgresDatabase::alter(const std::string& table, const std::string& signature,
                                     const std::string& changes) {
  const std::string name = jdbc::literal(table);
  return connection_.execute(fmt::format("{}; SELECT pg_advisory_xact_lock(hashtext({})); {}; {}", settings_, name,
                                         postgres_catalog::signature_check(name, jdbc::literal(signature)), changes));
}

TaskResult<std::size_t> PostgresDatabase::prepare(std::span<const Change> changes) {
  HW_TRY(prepare_statements(changes, [&](const Statement& statement) {
    const Prepared* known = find_value(prepared_, &statement);
    return known != nullptr && !known->lacks_column ? TaskResult<>() : prepare(statement);
  }));
  return changes.size();
}

const TableState* PostgresDatabase::prepared_state(const std::string& table) const {
  const auto found = tables_.find(table);
  return found == tables_.end() ? nullptr : &found->second.second;
}

// Empty unless the table has the primary key that the sink has created.
TaskResult<std::string> PostgresDatabase::null_keys_sql(const Statement& named, const Table& table) {
  const auto is_foreign = [](const StoredColumn& it) { return it.is_key && (it.is_nullable || !it.is_own()); };
  if (std::ranges::any_of(table.columns, is_foreign)) return std::string();
  std::string names;
  for (const Column& key : std::span(named.columns).first(named.key_count)) names += ", " + jdbc::literal(key.name);
  HW_ASSIGN(const postgres::Rows found,
            query_alone(fmt::format(
                "SELECT conname FROM pg_constraint WHERE conrelid = to_regclass({}) AND contype = 'p' AND conkey <@ "
                "ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = conrelid AND attname IN ({}))",
                jdbc::literal(named.table), names.substr(2))));
  return found.size() == 0 ? "" : pg::admit_null_keys_sql(named, found.text(0, 0));
}

TaskResult<bool> PostgresDatabase::widen(const Change& change, const std::string& column, Widening kind) {
  const std::string& name = change.statement->table;
  HW_ASSIGN(Table table, describe(name));
  if (!tables_.contains(name) || tables_[name].first != table.signature) return true;
  const Statement named =
      change.statement->named_for([&](const std::string& own) { return table.targets.contains(own); });
  alterations_of(named, table);
  std::string sql;
  if (kind == Widening::null_keys) {
    HW_ASSIGN(sql, null_keys_sql(named, table));
  } else if (kind == Widening::durations) {
    for (const StoredColumn& own : table.columns) {
      if (own.type != "time" || !own.is_own() || own.field == nullptr ||
          !exceeds_day(change.value_of(*own.field, *options_), own.field->schema))
        continue;
      const bool is_required = own.comment == own_required_comment(own.type);
      const std::string comment = (is_required ? own_required_comment : own_comment)("interval");
      sql += pg::alter_column_sql(named, {&own, "interval", own.is_nullable, comment}, *options_) + ";";
    }
  } else if (const auto stored = std::ranges::find(table.columns, column, &StoredColumn::name);
             stored != table.columns.end()) {
    if (const auto alteration = plan_widening(change, *stored, kind, type_rules(), *options_))
      sql = pg::widen_column_sql(named, *alteration);
  }
  if (sql.empty()) return false;
  const auto done = alter(name, table.signature, sql);
  if (!done && done.error().is_retriable()) return std::unexpected(done.error());
  HW_TRY(inspect(name));
  return done || done.error().sql_state == postgres::sql_states::division_by_zero;
}

TaskResult<std::optional<KeyChange>> PostgresDatabase::plan_key_change(const Statement& statement) {
  HW_ASSIGN(Table table, describe(statement.table));
  const Statement named = statement.named_for([&](const std::string& name) { return table.targets.contains(name); });
  alterations_of(named, table);
  HW_ASSIGN(
      const postgres::Rows parts,
      query_alone(fmt::format(
          "SELECT indexrelid, coalesce(attname, ''), coalesce(conname, '') FROM pg_index LEFT JOIN pg_attribute "
          "ON attrelid = indrelid AND attnum = ANY((indkey::int2[])[0:indnkeyatts - 1]) LEFT JOIN pg_constraint "
          "ON conindid = indexrelid AND contype = 'p' WHERE indrelid = to_regclass({}) AND indisunique ORDER BY 1",
          jdbc::literal(named.table))));
  TableKeys keys;
  std::string constraint;
  for (int row = 0; row < parts.size(); ++row) {
    if (row == 0 || parts.text(row, 0) != parts.text(row - 1, 0)) keys.unique.emplace_back();
    keys.unique.back().emplace(parts.text(row, 1));
    if (parts.text(row, 2).empty()) continue;
    keys.primary.emplace(parts.text(row, 1));
    constraint = parts.text(row, 2);
  }
  for (const StoredColumn& column : table.columns) keys.add_column(column.name, column);
  const auto wanted = std::span(named.columns).first(named.key_count);
  for (const Column& key : wanted) keys.wanted.insert(key.name);
  std::optional<KeyChange> change = compare_keys(keys);
  if (!change) return change;
  HW_ASSIGN(const pg::ExtensionTypes extensions, postgres_catalog::read_extension_types(connection_, settings_));
  for (const Column& key : wanted)
    if (!table.targets.contains(key.name))
      change->add_columns +=
          (change->add_columns.empty() ? "" : "; ") + pg::add_column_sql(named, key, *options_, extensions);
  change->replace_key = pg::replace_key_sql(named, constraint);
  for (const StoredColumn& column : table.columns)
    if (keys.primary.contains(column.name) && !keys.wanted.contains(column.name) && is_abandoned(column))
      change->replace_key += fmt::format(", ALTER {} DROP NOT NULL", postgres::quote_name(column.name));
  return change;
}

TaskResult<TableState> PostgresDatabase::inspect(const std::string& name) {
  HW_ASSIGN(Table table, describe(name));
  if (const auto known = tables_.find(name); known != tables_.end() && known->second.first != table.signature) {
    tables_.erase(known);
    std::erase_if(prepared_, [&](const auto& entry) { return entry.first->table == name; });
  }
  return std::move(table.state);
}

// Returns whether one has changed.
TaskResult<bool> PostgresDatabase::forget_changed_tables(std::span<const Change> changes) {
  std::set<std::string_view> seen;
  bool has_changed = false;
  for (const Change& change : changes) {
    const std::string& name = change.statement->table;
    if (!tables_.contains(name) || !seen.insert(name).second) continue;
    HW_TRY(inspect(name));
    has_changed = has_changed || !tables_.contains(name);
  }
  return has_changed;
}

// -- Transactions --

// The locks are by the tables' ids, which two sinks have in common whatever names they use.
TaskResult<> PostgresDatabase::begin(const std::set<std::string>& locked) {
  std::string sql = std::exchange(is_in_transaction_, true) ? "" : "BEGIN ISOLATION LEVEL READ COMMITTED; ";
  sql += settings_;
  for (const std::string& table : locked)
    sql += fmt::format("; SELECT pg_advisory_xact_lock(hashtext('highwater'), to_regclass({})::oid::int)",
                       jdbc::literal(table));
  return connection_.execute(sql);
}

TaskResult<> PostgresDatabase::end(Ending ending) {
  if (!std::exchange(is_in_transaction_, false)) return {};
  return connection_.execute(ending == Ending::commit ? "COMMIT" : "ROLLBACK");
}

TaskResult<postgres::Rows> PostgresDatabase::query_alone(const std::string& sql) {
  auto rows = connection_.query(fmt::format("{}; {}", is_in_transaction_ ? "SAVEPOINT alone" : settings_, sql));
  const bool may_go_on =
      rows || !rows.error().is_retriable() || rows.error().sql_state == postgres::sql_states::lock_not_available;
  if (is_in_transaction_ && may_go_on)
    HW_TRY(connection_.execute(rows ? "RELEASE alone" : "ROLLBACK TO alone; RELEASE alone"));
  return rows;
}

TaskResult<Database::Answer> PostgresDatabase::run(const std::string& sql) {
  const auto rows = query_alone("SET CONSTRAINTS ALL IMMEDIATE; " + sql);
  if (rows && rows->status() == PGRES_COMMAND_OK)
    return Answer{whole_number<std::int64_t>(PQcmdTuples(rows->native())).value_or(0)};
  if (rows) return Answer{rows->integer(0, 0)};
  const TaskError& error = rows.error();
  if (error.is_retriable()) return std::unexpected(error);
  const bool is_conflict = error.sql_state == foreign_key_violation || error.sql_state == "23001";
  return Answer{.refusal = Refusal{.reason = error.text,
                                   .cause = is_conflict ? Refusal::Cause::conflict : Refusal::Cause::table}};
}

TaskResult<Database::Answer> PostgresDatabase::count_cascades(const std::string& table) {
  return run(fmt::format(
      "SELECT count(*) FROM pg_constraint WHERE confrelid = to_regclass({}) AND confdeltype IN ('c', 'n', 'd') AND "
      "current_setting('session_replication_role') <> 'replica'",
      jdbc::literal(table)));
}

TaskResult<Database::Commented> PostgresDatabase::set_comment(const std::string& table, const std::string& comment) {
  // The comment comes first, so that a user who may not set it locks nothing.
  const auto done = query_alone(fmt::format("SET LOCAL lock_timeout = '2s'; COMMENT ON TABLE {} IS {}; {}", table,
                                            jdbc::literal(comment), pg::side_table_sql().exclude_writers(table)));
  if (done) return Commented::done;
  if (done.error().sql_state == postgres::sql_states::lock_not_available) return Commented::busy;
  if (done.error().is_retriable()) return std::unexpected(done.error());
  return Commented::refused;
}

TaskResult<std::optional<Outcome>> PostgresDatabase::attempt(std::span<const Change> changes, Ending ending) {
  const bool stays_open = ending == Ending::stay_open;
  if (stays_open) HW_TRY(connection_.execute("SAVEPOINT changes"));
  HW_ASSIGN(Attempt tried, write(changes, stays_open ? "RELEASE changes" : is_in_transaction_ ? "COMMIT" : nullptr));
  if (!tried.error && !tried.outcome.refusal) {
    is_in_transaction_ = stays_open;
    return std::move(tried.outcome);
  }
  HW_TRY(stays_open ? connection_.execute("ROLLBACK TO changes; RELEASE changes") : end(Ending::roll_back));
  return explain(std::move(tried), changes);
}

TaskResult<std::optional<Outcome>> PostgresDatabase::commit(std::span<const Change> changes,
                                                            const BeforeCommit& before_commit) {
  if (!is_in_transaction_) HW_TRY(begin({}));
  // Otherwise a deferred constraint could still refuse them.
  HW_ASSIGN(Attempt tried, write(changes, "SET CONSTRAINTS ALL IMMEDIATE"));
  const bool is_accepted = !tried.error && !tried.outcome.refusal;
  if (is_accepted) HW_TRY(before_commit(tried.outcome));
  HW_TRY(end(commit_if(is_accepted)));
  if (is_accepted) return std::move(tried.outcome);
  return explain(std::move(tried), changes);
}

TaskResult<std::optional<Outcome>> PostgresDatabase::explain(Attempt tried, std::span<const Change> changes) {
  HW_ASSIGN(const bool has_changed, forget_changed_tables(changes));
  if (has_changed) return std::nullopt;
  if (tried.error) return std::unexpected(std::move(*tried.error));
  return std::move(tried.outcome);
}

TaskResult<PostgresDatabase::Attempt> PostgresDatabase::write(std::span<const Change> changes,
                                                              const char* last_command) {
  parameters_.text.clear();
  parameters_.starts.clear();
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const auto prepared = prepared_.find(changes[index].statement);
    if (prepared == prepared_.end()) continue;
    const auto appended = pg::append_parameters(parameters_, changes[index], prepared->second.targets, *options_);
    if (appended) continue;
    // The column is too narrow if it fails only for its digits.
    std::vector<Target> unlimited = prepared->second.targets;
    for (Target& target : unlimited) target.limit = Target::Limit::none;
    Refusal refusal{index, appended.error().text};
    if (pg::append_parameters(parameters_, changes[index], unlimited, *options_)) {
      refusal.cause = Refusal::Cause::narrow;
      refusal.column = advised_column(refusal.reason, prepared->second.advice);
      refusal.reason += advice_for(refusal.reason, prepared->second.advice);
    }
    return Attempt{.outcome = {.refusal = std::move(refusal)}};
  }
  HW_ASSIGN(const std::vector<Step> steps, send(changes, last_command));
  return read_results(steps, changes);
}

TaskResult<std::vector<PostgresDatabase::Step>> PostgresDatabase::send(std::span<const Change> changes,
                                                                       const char* last_command) {
  PGconn* native = connection_.native();
  const auto send_query = [&](const char* sql, std::span<const char* const> values) {
    return PQsendQueryParams(native, sql, static_cast<int>(values.size()), nullptr, values.data(), nullptr, nullptr, 0);
  };
  if (PQenterPipelineMode(native) == 0 || send_query(settings_.c_str(), {}) == 0) return connection_.lost();
  std::vector<Step> steps(1);
  std::vector<const char*> values;
  std::set<std::string> tables;
  const std::string* parsed = nullptr;
  auto start = parameters_.starts.begin();
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const Statement* statement = changes[index].statement;
    const auto found = prepared_.find(statement);
    if (found == prepared_.end()) continue;
    const Prepared* prepared = &found->second;
    const bool needs_same_key = changes[index].needs_same_key && !prepared->same_key_sql.empty();
    const std::string* sql = needs_same_key ? &prepared->same_key_sql : &prepared->sql;
    if (std::exchange(parsed, sql) != sql) {
      if (PQsendPrepare(native, "", sql->c_str(), 0, nullptr) == 0) return connection_.lost();
      steps.push_back({.change = index, .statement = statement});
      tables.insert(statement->table);
    }
    values.clear();
    for (; values.size() < prepared->parameter_count; ++start)
      values.push_back(*start ? &parameters_.text[**start] : nullptr);
    if (PQsendQueryPrepared(native, "", static_cast<int>(values.size()), values.data(), nullptr, nullptr, 0) == 0)
      return connection_.lost();
    steps.push_back({.change = index,
                     .needs_row = prepared->needs_row || needs_same_key,
                     .looks_up = statement->action == Action::look_up,
                     .statement = statement});
  }
  // Last, when the transaction has locked the tables.
  for (const std::string& table : tables) {
    if (send_query(check_.c_str(), std::array{table.c_str(), tables_[table].first.c_str()}) == 0)
      return connection_.lost();
    steps.push_back({.checks_table = true});
  }
  if (last_command != nullptr && send_query(last_command, {}) == 0) return connection_.lost();
  if (PQpipelineSync(native) == 0) return connection_.lost();
  HW_TRY(connection_.flush());
  return steps;
}

// Quoted; empty unless the error's context has the number of a parameter.
std::string PostgresDatabase::column_of_parameter(const postgres::Rows& error, const Prepared& prepared) {
  const std::string_view context = error_field(error, PG_DIAG_CONTEXT);
  constexpr std::string_view mark = "portal parameter $";
  const std::size_t at = context.rfind(mark);
  if (at == std::string_view::npos) return "";
  const std::string_view rest = context.substr(at + mark.size());
  std::size_t number = whole_number<std::size_t>(rest.substr(0, rest.find(' '))).value_or(0);
  for (std::size_t index = 0; number > 0 && index < prepared.targets.size(); ++index)
    if (pg::is_parameter(prepared.named, prepared.targets, index) && --number == 0)
      return postgres::quote_name(prepared.named.columns[index].name);
  return "";
}

// Quoted. The server names no column for a string or a number that is too long.
std::string PostgresDatabase::exceeded_column(const Change& change, const Prepared& prepared) const {
  for (const Advice& advice : prepared.advice) {
    const auto column = std::ranges::find(prepared.named.columns, advice.column, &Column::name);
    const Value value = column == prepared.named.columns.end() ? Value() : change.value_of(*column, *options_);
    std::string text;
    if (!value.is_null() && pg::append_column_text(text, value, column->schema, {}, *options_) &&
        pg::exceeds(advice.type, text))
      return postgres::quote_name(advice.column);
  }
  return "";
}

Refusal PostgresDatabase::refusal_of(const postgres::Rows& error, const Step& step, Refusal::Cause cause,
                                     std::span<const Change> changes) const {
  Refusal refusal{step.change, error.error().text, cause};
  refusal.is_foreign_key = error.sql_state() == foreign_key_violation || error.sql_state() == "23001";
  const bool has_advice =
      step.statement != nullptr &&
      (cause == Refusal::Cause::table || (cause == Refusal::Cause::narrow && step.statement->is_captured));
  std::string column = step.statement == nullptr ? "" : column_of_parameter(error, prepared_.at(step.statement));
  const bool is_about_value = has_advice && error.sql_state().starts_with("22");
  if (is_about_value && column.empty()) column = exceeded_column(changes[*step.change], prepared_.at(step.statement));
  if (is_about_value) refusal.column = advised_column(column, prepared_.at(step.statement).advice);
  if (has_advice && error.sql_state() == "23502") refusal.column = error_field(error, PG_DIAG_COLUMN_NAME);
  if (!column.empty()) refusal.reason += " in the column " + column;
  const std::string advice =
      has_advice ? advice_for(column.empty() ? refusal.reason : column, prepared_.at(step.statement).advice) : "";
  if (options_->hides_values)
    refusal.reason = fmt::format("PostgreSQL refused the row (SQLSTATE {})", error.sql_state());
  refusal.reason += advice;
  if (error.sql_state() == "23502" && step.change && changes[*step.change].has_null_key())
    refusal.reason +=
        ". The record's key contains a null, for example from a view that groups by a nullable column. Use COALESCE in "
        "the view with a value that no row has, or give the table UNIQUE NULLS NOT DISTINCT in place of its primary "
        "key and NOT NULL";
  return refusal;
}

TaskResult<PostgresDatabase::Attempt> PostgresDatabase::read_results(std::span<const Step> steps,
                                                                     std::span<const Change> changes) {
  Attempt tried;
  for (;;) {
    HW_ASSIGN(const postgres::Rows rows, connection_.next_result());
    if (!rows) {
      if (PQstatus(connection_.native()) != CONNECTION_OK) return connection_.lost();
      continue;
    }
    if (rows.status() == PGRES_PIPELINE_SYNC) break;
    const Step step = steps.empty() ? Step() : steps.front();  // the commit follows the last
    if (!steps.empty()) steps = steps.subspan(1);
    if (step.needs_row && std::string_view(PQcmdTuples(rows.native())) == "0")
      tried.outcome.unmatched.push_back(*step.change);
    if (step.looks_up && rows.size() > 0)
      tried.outcome.owners.push_back({*step.change,
                                      {.name = rows.text(0, 0),
                                       .changed_us = rows.integer(0, 1),
                                       .sent_us = rows.integer(0, 2),
                                       .displaced = rows.text(0, 3)}});
    if (rows.status() != PGRES_FATAL_ERROR) continue;
    TaskError error = rows.error();
    if (error.is_retriable()) return std::unexpected(std::move(error));
    const std::string_view state = rows.sql_state();
    const auto cause = cause_of(rows, step.statement == nullptr ? nullptr : &prepared_.at(step.statement).named);
    if (cause && !step.checks_table) {
      tried.outcome.refusal = refusal_of(rows, step, *cause, changes);
      continue;
    }
    if (state == "42P10" && step.statement != nullptr)
      error.text +=
          fmt::format("; upserts need a unique index on exactly the fields of the record's key, which {} lacks",
                      step.statement->table);
    if (state == postgres::sql_states::division_by_zero) error = retriable("a table is being altered").error();
    if (state == postgres::sql_states::undefined_table || state == "42703") error.kind = TaskError::Kind::retriable;
    tried.error = std::move(error);
  }
  if (PQexitPipelineMode(connection_.native()) == 0) return connection_.lost();
  return tried;
}

Result<std::string> checked_name(std::string_view name, const Options& options) {
  if (name.empty() || name.size() > postgres::max_name_bytes || name.contains('\0') || !is_utf8(name))
    return failure(fmt::format("the name \"{}\" must be 1 to {} bytes of UTF-8 text", printable(name.substr(0, 200)),
                               postgres::max_name_bytes));
  return options.keeps_case ? std::string(name) : http::to_lower(name);
}

TaskResult<std::unique_ptr<Database>> open_database(const Options& options, const TaskContext& context) {
  HW_ASSIGN(postgres::Connection connection, jdbc::open_connection(options.address, context));
  return std::make_unique<PostgresDatabase>(options, std::move(connection));
}

}  // namespace

const Dialect& postgres_dialect() {
  static const Dialect dialect{.max_columns = 1600,
                               .max_name_parts = 3,
                               .checked_name = checked_name,
                               .column_id = [](std::string_view name) { return std::string(name); },
                               .quote_name = postgres::quote_name,
                               .open = open_database,
                               .side_tables = pg::side_table_sql()};
  return dialect;
}

}  // namespace highwater::connect::jdbc_sink
