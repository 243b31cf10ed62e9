// The sink's dialect for MySQL and MariaDB. DDL commits an open transaction, so tables are prepared before one begins.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/message.h"
#include "connect/connectors/jdbc/sink/common_types.h"
#include "connect/connectors/jdbc/sink/dialect.h"
#include "connect/connectors/jdbc/sink/mysql_sql.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc_sink {
namespace {

namespace codes = mysql::error_code;

constexpr int max_write_attempts = 3;
constexpr std::size_t packet_margin_bytes = 64;
constexpr unsigned data_truncated = 1265;

// Zero dates stay allowed, so that a copy can have them.
std::string session_settings(bool is_strict) {
  return fmt::format(
      "SET sql_mode = '{}ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION', sql_notes = 1",
      is_strict ? "STRICT_ALL_TABLES," : "");
}

std::string lock_name(std::string_view purpose, std::string_view table) {
  return fmt::format("'highwater-{}{:x}'", purpose, crypto::crc32c(as_bytes(table)));
}

// Where the table's own name begins in one that may have a database.
std::size_t name_start(std::string_view table) {
  const std::size_t dot = table.find("`.`");
  return dot == std::string_view::npos ? 0 : dot + 2;
}

bool is_foreign_key_error(unsigned code) { return code == 1216 || code == 1217 || code == 1451 || code == 1452; }

// Nothing unless it is a data exception, a violated constraint, an exception of a trigger, or such an error with a
// general SQLSTATE.
std::optional<Refusal::Cause> cause_of(unsigned code, std::string_view state) {
  using Cause = Refusal::Cause;
  const auto is_among = [&](std::initializer_list<unsigned> list) { return std::ranges::count(list, code) > 0; };
  // A column without a value or a default, also behind a view; no partition; an exhausted AUTO_INCREMENT.
  if (is_among({1364, 1423, 1526, 167, 1467})) return Cause::table;
  if (is_among({codes::duplicate_key, 1586, my::other_row_error}) || is_foreign_key_error(code)) return Cause::conflict;
  // Too large a row, invalid text, too deep JSON, and an invalid geometry.
  if (is_among({1118, 1300, 3157, 1416})) return Cause::value;
  // Truncated, mixed collations, text outside the character set, another SRID, a check, a view's check.
  if (is_among({data_truncated, 1267, 1366, 3854, 3988, 3643, 3819, 1369})) return Cause::narrow;
  return state.starts_with("22") || state.starts_with("23") || state == "45000" ? std::optional(Cause::narrow)
                                                                                : std::nullopt;
}

// From SHOW COLUMNS to the spelling of column_type(). Some types are aliases, which only the comment still has.
std::string short_type(const std::string& type, const std::string& comment) {
  const auto is_own = [&](const char* alias) { return StoredColumn{.type = alias, .comment = comment}.is_own(); };
  if (type == "tinyint(1)" && is_own("boolean")) return "boolean";
  if (type == "longtext" && is_own("json")) return "json";
  const std::string name = type.substr(0, type.find('('));
  return type.ends_with(')') && jdbc::is_in("tinyint,smallint,int,bigint,year", name) ? name : type;
}

// Deprecated syntax, and statements that are unsafe for a statement-based binlog.
bool is_harmless_warning(std::int64_t code) { return code == 1287 || code == 1681 || code == 1592; }

// The database, table and name of each enforced foreign key that references the table.
std::string referencing_keys_sql(const std::string& table) {
  const auto as_text = [](const std::string& quoted) {
    return fmt::format("REPLACE({}, '``', '`')", mysql::quote_text(quoted.substr(1, quoted.size() - 2)));
  };
  const std::size_t start = name_start(table);
  return fmt::format(
      "SELECT table_schema, table_name, constraint_name FROM information_schema.key_column_usage WHERE "
      "referenced_table_schema = {} AND referenced_table_name = {} AND ordinal_position = 1 AND @@foreign_key_checks",
      start == 0 ? "DATABASE()" : as_text(table.substr(0, start - 1)), as_text(table.substr(start)));
}

// True also if the table's definition does not show the key.
bool may_cascade(std::string_view ddl, std::string_view key) {
  const std::size_t start = ddl.find(fmt::format("CONSTRAINT {} FOREIGN KEY", mysql::quote_name(key)));
  if (start == std::string_view::npos) return true;
  const std::string_view line = ddl.substr(start, ddl.find('\n', start) - start);
  return line.contains("ON DELETE CASCADE") || line.contains("ON DELETE SET NULL");
}

class MysqlDatabase final : public Database {
 public:
  MysqlDatabase(const Options& options, const TaskContext& context)
      : options_(options), dialer_(*options.address.mysql, jdbc::Access::write, context) {}

  TaskResult<> connect() {
    HW_ASSIGN(connection_, dialer_.open());
    HW_TRY(connection_->execute(session_settings(true)));
    HW_ASSIGN(const mysql::Rows packet, connection_->query("SELECT @@max_allowed_packet"));
    max_bytes_ = static_cast<std::size_t>(std::max<std::int64_t>(packet.integer(0, 0), 1024)) - packet_margin_bytes;
    return {};
  }

  TaskResult<std::size_t> prepare(std::span<const Change> changes) override {
    HW_TRY(reconnect());
    HW_TRY(prepare_statements(changes, [&](const Statement& statement) {
      return prepared_.contains(&statement) ? TaskResult<>() : prepare(statement);
    }));
    const auto final = std::ranges::find_if(changes, [this](const Change& change) { return is_final(change); });
    return std::max<std::size_t>(1, static_cast<std::size_t>(final - changes.begin()));
  }

  const TableState* prepared_state(const std::string& table) const override { return find_value(states_, table); }

  TaskResult<std::optional<Outcome>> attempt(std::span<const Change> changes, Ending ending) override {
    if (ending == Ending::stay_open) return send(changes);
    return commit(changes, [](const Outcome& /*outcome*/) { return TaskResult<>(); });
  }

  TaskResult<std::optional<Outcome>> commit(std::span<const Change> changes,
                                            const BeforeCommit& before_commit) override {
    return !changes.empty() && is_final(changes.front()) ? write_alone(changes, before_commit)
                                                         : write_together(changes, before_commit);
  }

  TaskResult<bool> widen(const Change& change, const std::string& column, Widening kind) override {
    const Statement& statement = *change.statement;
    HW_ASSIGN(const bool has_changed, forget_changed_tables({&change, 1}));
    if (has_changed) return true;
    HW_ASSIGN(const Table table, describe(statement.table));
    HW_ASSIGN(const Statement named, named_for(statement, table));
    HW_ASSIGN(const Match found, match(named, table));
    std::optional<std::string> sql;
    if (kind == Widening::null_keys) {
      sql = null_keys_sql(named, table, found);
    } else if (const auto stored = std::ranges::find(found.stored, column, &StoredColumn::name);
               stored != found.stored.end()) {
      if (const auto alteration = plan_widening(change, *stored, kind, type_rules(), options_))
        sql = my::widen_column_sql(named, *alteration, table.ddl, table.collations.at(column));
      if (const auto alteration = to_datetime(*stored))
        sql = my::alter_column_sql(named, *alteration, connection_->server(), options_);
    }
    if (!sql) return false;
    HW_ASSIGN(const Answer answer, modify(statement.table, table, {*sql}));
    HW_TRY(inspect(statement.table));
    return !answer.refusal;
  }

  TaskResult<std::optional<KeyChange>> plan_key_change(const Statement& statement) override {
    HW_ASSIGN(Table table, describe(statement.table));
    HW_ASSIGN(const Statement named, named_for(statement, table));
    TableKeys keys{.primary = table.primary_key, .unique = table.unique_indexes};
    std::vector<const Column*> missing;
    for (std::size_t index = 0; const Column& column : named.columns) {
      HW_ASSIGN(const auto id, find_column(named.table, table, column.name));
      if (id) table.stored[*id].field = &column;
      if (index++ >= named.key_count) continue;
      keys.wanted.insert(id.value_or(column.name));
      if (!id) missing.push_back(&column);
    }
    std::vector<StoredColumn> stored;
    for (const auto& [id, column] : table.stored) keys.add_column(id, stored.emplace_back(column));
    // The sink's keys of strings have no comment. A table of such keys alone has no sign of who has created it.
    const bool has_own = !keys.own.empty();
    for (const auto& [id, column] : table.stored)
      if (has_own && is_exact_string(table, column)) keys.own.insert(id);
    std::optional<KeyChange> change = compare_keys(keys);
    if (!change) return change;
    if (!missing.empty()) change->add_columns = my::add_columns_sql(named, missing, connection_->server(), options_);
    change->replace_key = my::replace_key_sql(named, stored, connection_->server(), options_);
    for (const auto& [id, column] : table.stored) {
      if (!keys.primary.contains(id) || keys.wanted.contains(id) || !is_abandoned(column)) continue;
      const auto sql =
          my::widen_column_sql(named, {.column = &column, .type = column.type, .is_nullable = true, .comment = {}},
                               table.ddl, table.collations.at(column.name));
      if (sql) change->replace_key += "," + sql->substr(fmt::format("ALTER TABLE {}", named.table).size());
    }
    return change;
  }

  // The locks come first, so that the transaction sees what their last holder has written. They lack the database,
  // which only one of two sinks may name. SideTableSql::exclude_writers needs the gap locks of that isolation level.
  TaskResult<> begin(const std::set<std::string>& locked) override {
    HW_TRY(reconnect());
    is_in_session_ = true;
    if (locked.empty()) return {};
    for (const std::string& table : locked) HW_TRY(lock(lock_name("rows-", table.substr(name_start(table)))));
    HW_TRY(connection_->execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
    HW_TRY(connection_->execute("START TRANSACTION"));
    is_in_transaction_ = true;
    return {};
  }

  TaskResult<> end(Ending ending) override {
    if (std::exchange(is_in_transaction_, false))
      HW_TRY(connection_->execute(ending == Ending::commit ? "COMMIT" : "ROLLBACK"));
    is_in_session_ = false;
    while (!locks_.empty()) HW_TRY(unlock_last());
    return {};
  }

  TaskResult<TableState> inspect(const std::string& name) override {
    HW_TRY(reconnect());
    HW_ASSIGN(Table table, describe(name));
    std::erase_if(prepared_, [&](const auto& entry) {
      return entry.first->table == name && entry.second.signature != table.signature;
    });
    return std::move(table.state);
  }

  TaskResult<Answer> run(const std::string& sql) override {
    auto rows = connection_->query(sql);
    if (rows && sql.starts_with("DELETE")) rows = connection_->query("SELECT ROW_COUNT()");
    if (rows) return Answer{rows->integer(0, 0)};
    if (rows.error().is_retriable()) return std::unexpected(rows.error());
    const bool is_conflict = cause_of(connection_->last_error_code(), "") == Refusal::Cause::conflict;
    return Answer{.refusal = Refusal{.reason = rows.error().text,
                                     .cause = is_conflict ? Refusal::Cause::conflict : Refusal::Cause::table}};
  }

  // MariaDB hides referential_constraints from a user who has rights only on tables.
  TaskResult<Answer> count_cascades(const std::string& table) override {
    const auto keys = connection_->query(referencing_keys_sql(table));
    if (!keys && keys.error().is_retriable()) return std::unexpected(keys.error());
    if (!keys) return Answer{.refusal = Refusal{.reason = keys.error().text, .cause = Refusal::Cause::table}};
    Answer answer;
    for (int row = 0; row < keys->size(); ++row) {
      const auto child =
          mysql_catalog::show_table(*connection_, mysql::quote_name(keys->text(row, 0), keys->text(row, 1)));
      if (!child && child.error().is_retriable()) return std::unexpected(child.error());
      if (!child || may_cascade(child->ddl, keys->text(row, 2))) ++answer.number;
    }
    return answer;
  }

  // While ALTER TABLE waits for a long query, all others wait for it.
  TaskResult<Commented> set_comment(const std::string& table, const std::string& comment) override {
    HW_TRY(connection_->execute("SET lock_wait_timeout = 2"));
    const auto done = connection_->execute(my::comment_table_sql(table, comment));
    const bool is_busy = !done && connection_->last_error_code() == codes::lock_wait_timeout;
    if (!done && !is_busy && done.error().is_retriable()) return std::unexpected(done.error());
    HW_TRY(connection_->execute("SET lock_wait_timeout = DEFAULT"));
    return done ? Commented::done : is_busy ? Commented::busy : Commented::refused;
  }

 private:
  struct Table {
    std::map<std::string, my::Target> columns;   // by their names in lower case; none if the table is missing
    std::map<std::string, StoredColumn> stored;  // the same
    std::set<std::string> primary_key;
    std::vector<std::set<std::string>> unique_indexes;  // only for upserts; one over a prefix also has an empty name
    std::string signature;                              // of both, and of its comment
    std::map<std::string, std::string> collations;      // by the columns' names
    std::string ddl;                                    // empty if the user may not see it
    bool is_view = false;
    TableState state;
  };

  struct Prepared {
    my::ChangeSql sql;
    std::string signature;  // a transaction commits only if its table still has it
    bool can_roll_back = true;
    bool has_key_field = false;  // so a duplicate in the primary key is the record's
    std::vector<Advice> advice;
    std::optional<my::ChangeSql> removal;  // precedes an upsert whose key has a null
  };

  // An idle connection ends after wait_timeout, which is no failure to report.
  TaskResult<> reconnect() { return !is_in_session_ && connection_->is_closed() ? connect() : TaskResult<>(); }

  // As a row of MyISAM.
  bool is_final(const Change& change) const {
    const auto prepared = prepared_.find(change.statement);
    return prepared != prepared_.end() && !prepared->second.can_roll_back;
  }

  // A cluster may have no such locks.
  TaskResult<> lock(const std::string& name) {
    const auto locked = connection_->query(fmt::format("SELECT GET_LOCK({}, 30)", name));
    if (!locked && locked.error().is_retriable()) return std::unexpected(locked.error());
    if (locked && locked->integer(0, 0) != 1) return retriable("another task has locked a table");
    locks_.push_back(locked ? name : "");
    return {};
  }

  TaskResult<> unlock_last() {
    const std::string name = std::move(locks_.back());
    locks_.pop_back();
    if (!name.empty()) HW_TRY(connection_->execute(fmt::format("DO RELEASE_LOCK({})", name)));
    return {};
  }

  // -- Transactions: nothing if a table has changed, and nothing was written --

  TaskResult<std::optional<Outcome>> write_together(std::span<const Change> changes,
                                                    const BeforeCommit& before_commit) {
    if (!std::exchange(is_in_transaction_, true)) HW_TRY(connection_->execute("START TRANSACTION"));
    auto outcome = send(changes);
    if (!outcome && outcome.error().is_retriable()) return outcome;
    // The transaction still locks its tables against changes of their columns.
    HW_ASSIGN(const bool has_changed, forget_changed_tables(changes));
    const bool is_accepted = outcome && !outcome->refusal && !has_changed;
    if (is_accepted) HW_TRY(before_commit(*outcome));
    HW_TRY(end(commit_if(is_accepted)));
    if (has_changed) return std::nullopt;
    return outcome;
  }

  // A final change, and what goes with it.
  TaskResult<std::optional<Outcome>> write_alone(std::span<const Change> changes, const BeforeCommit& before_commit) {
    HW_ASSIGN(const bool has_changed, forget_changed_tables(changes));
    std::optional<Outcome> outcome;
    if (!has_changed) {
      HW_TRY(before_commit({}));
      HW_ASSIGN(outcome, send(changes));
    }
    HW_TRY(end(commit_if(outcome && !outcome->refusal)));
    return outcome;
  }

  TaskResult<std::optional<Refusal>> look_up(std::size_t first, Outcome& outcome, const Statement& statement) {
    const auto rows = connection_->query(sql_);
    if (!rows) return read_error(rows.error(), statement);
    for (int row = 0; row < rows->size(); ++row)
      outcome.owners.push_back({first + static_cast<std::size_t>(rows->integer(row, 0)),
                                {.name = rows->text(row, 1),
                                 .changed_us = rows->integer(row, 2),
                                 .sent_us = rows->integer(row, 3),
                                 .displaced = rows->text(row, 4)}});
    return std::nullopt;
  }

  // Only a session that is not strict can store them. Any further warning is for a value that the server has changed.
  TaskResult<mysql::Outcome> execute_with_invalid_labels(std::size_t count, const TaskError& refusal) {
    HW_TRY(connection_->execute(session_settings(false)));
    auto done = connection_->execute(sql_);
    HW_TRY(connection_->execute(session_settings(true)));
    if (done && done->warnings == count) return mysql::Outcome{done->affected_rows};
    return !done && done.error().is_retriable() ? done : std::unexpected(refusal);
  }

  TaskResult<> remove_null_key(const Change& change, const Prepared& prepared) {
    if (prepared.removal && change.has_null_key() &&
        prepared.removal->build(sql_, {&change, 1}, max_bytes_, options_).count == 1)
      HW_TRY(connection_->execute(sql_));
    return {};
  }

  TaskResult<Outcome> send(std::span<const Change> changes) {
    Outcome outcome;
    for (std::size_t index = 0; index < changes.size();) {
      const auto prepared = prepared_.find(changes[index].statement);
      if (prepared == prepared_.end()) {
        ++index;
        continue;
      }
      HW_TRY(remove_null_key(changes[index], prepared->second));
      auto built = prepared->second.sql.build(sql_, changes.subspan(index), max_bytes_, options_);
      if (!built.problem.empty()) {
        const auto cause = built.is_narrow ? Refusal::Cause::narrow : Refusal::Cause::value;
        const Refusal refusal{index + built.count, built.problem, cause};
        return Outcome{.refusal = with_advice(refusal, built.problem, *prepared->first)};
      }
      const Statement& statement = *prepared->first;
      if (statement.action == Statement::Action::look_up) {
        HW_ASSIGN(auto refusal, look_up(index, outcome, statement));
        if (refusal) return Outcome{.refusal = std::move(refusal)};
        index += built.count;
        continue;
      }
      auto done = connection_->execute(sql_);
      HW_ASSIGN(Refusal refusal, done ? read_warnings(*done, statement) : read_error(done.error(), statement));
      if (!done && connection_->last_error_code() == data_truncated && built.count == 1 && statement.is_captured &&
          prepared->second.can_roll_back) {
        if (const std::size_t count = prepared->second.sql.invalid_labels(changes[index], options_); count > 0)
          done = execute_with_invalid_labels(count, done.error());
        if (!done && done.error().is_retriable()) return std::unexpected(done.error());
        if (done) refusal = {};
      }
      // The server does not say reliably which of a statement's rows it refused.
      if (index > 0 || built.count == 1) refusal.index = index;
      if (!refusal.reason.empty()) return Outcome{.refusal = std::move(refusal)};
      if (changes[index].statement->action == Statement::Action::amend && done->affected_rows == 0)
        outcome.unmatched.push_back(index);
      index += built.count;
    }
    return outcome;
  }

  Refusal with_advice(Refusal refusal, std::string_view message, const Statement& statement) const {
    if (refusal.cause != Refusal::Cause::table && (refusal.cause != Refusal::Cause::narrow || !statement.is_captured))
      return refusal;
    refusal.column = advised_column(message, prepared_.at(&statement).advice);
    refusal.reason += advice_for(message, prepared_.at(&statement).advice);
    return refusal;
  }

  // Why the rows were refused, unless the error is not about them.
  TaskResult<Refusal> read_error(const TaskError& error, const Statement& statement) const {
    const unsigned code = connection_->last_error_code();
    const auto cause = cause_of(code, connection_->last_sql_state());
    if (error.is_retriable() || !cause) return std::unexpected(error);
    Refusal refusal{.reason = error.text, .cause = *cause, .is_foreign_key = is_foreign_key_error(code)};
    if (options_.hides_values) refusal.reason = fmt::format("the server refused the row (error {})", code);
    if (code == my::other_row_error) refusal.reason = "a row with another key has the same value in a unique index";
    // An insert that is delivered again, unless the server has chosen the key.
    if (code == codes::duplicate_key && statement.mode == InsertMode::insert) {
      const bool is_generated =
          error.cause == TaskError::Cause::duplicate_primary_key && !prepared_.at(&statement).has_key_field;
      refusal.cause = is_generated ? Refusal::Cause::table : Refusal::Cause::value;
    }
    return with_advice(std::move(refusal), error.text, statement);
  }

  // Even in strict mode, the server changes some values with only a note. Without a reason if it has not.
  TaskResult<Refusal> read_warnings(const mysql::Outcome& done, const Statement& statement) {
    if (done.warnings == 0) return Refusal();
    HW_ASSIGN(const mysql::Rows warnings, connection_->query("SHOW WARNINGS"));
    if (warnings.size() == 0) return fatal("The server hides its warnings; raise max_error_count");
    for (int row = 0; row < warnings.size(); ++row) {
      if (is_harmless_warning(warnings.integer(row, 1)) || (options_.may_round && warnings.text(row, 0) == "Note"))
        continue;
      return Refusal{.reason = fmt::format("the server would change a value: {}(warning {})",
                                           options_.hides_values ? "" : printable(warnings.text(row, 2)) + " ",
                                           warnings.integer(row, 1)),
                     .cause = Refusal::Cause::narrow,
                     .column = advised_column(warnings.text(row, 2), prepared_.at(&statement).advice)};
    }
    return Refusal();
  }

  // -- Tables --

  static void add_column(Table& table, const mysql_catalog::Column& column) {
    const std::string id = http::to_lower(column.name);
    const std::string extra = replace_all(column.extra, "DEFAULT_GENERATED", "");
    my::Target& target = table.columns[id] = my::Target::of(column.type);
    target.is_nullable = column.is_nullable;
    target.is_generated = extra.contains("GENERATED");
    target.ignores_spelling = target.kind == my::Target::Kind::text && !column.collation.empty() &&
                              column.collation != "utf8mb4_0900_bin" && !column.collation.ends_with("_nopad_bin");
    // The sink's own definition has no further attributes, and would remove them.
    const std::string comment = extra.empty() ? column.comment : "";
    const StoredColumn& stored = table.stored[id] = {
        .name = column.name,
        .type = table.ddl.contains(my::json_check(column.name)) && comment.empty() ? "json"
                                                                                   : short_type(target.type, comment),
        .is_nullable = column.is_nullable,
        .is_filled = column.has_default || !extra.empty(),
        .comment = comment};
    if (column.is_primary) table.primary_key.insert(id);
    table.collations[column.name] = column.collation;
    table.state.columns.push_back(
        {column.name, column.type + (column.collation.empty() ? "" : " COLLATE " + column.collation), stored.is_own()});
    table.signature += fmt::format("{} {} {} {} {} {},", column.name, target.type, stored.type, column.collation,
                                   target.is_nullable, extra);
  }

  TaskResult<Table> describe(const std::string& name) {
    Table table;
    const auto columns = mysql_catalog::list_columns(*connection_, name);
    if (!columns && connection_->last_error_code() == codes::unknown_table) return table;
    if (!columns) return std::unexpected(columns.error());
    // Any privilege on a table allows this, but a view needs its own.
    auto definition = mysql_catalog::show_table(*connection_, name);
    if (!definition && definition.error().is_retriable()) return std::unexpected(definition.error());
    table.is_view = !definition || definition->is_view;
    if (!table.is_view) table.ddl = std::move(definition->ddl);
    for (const mysql_catalog::Column& column : *columns) add_column(table, column);
    table.signature += table.state.comment = my::comment_in(table.ddl);
    table.state.qualifier = name.substr(0, name_start(name));
    if (options_.insert_mode != InsertMode::upsert) return table;
    HW_ASSIGN(const auto indexes, mysql_catalog::list_indexes(*connection_, name));
    for (const mysql_catalog::Index& index : indexes) {
      if (!index.is_unique) continue;
      std::set<std::string>& parts = table.unique_indexes.emplace_back();
      for (const auto& [column, prefix] : index.parts) {
        parts.insert(http::to_lower(column));
        if (prefix > 0) parts.insert("");
        table.signature += fmt::format("{} {} {},", index.name, column, prefix);
      }
    }
    return table;
  }

  // Without a unique index on the key, an upsert would add a row each time.
  static TaskResult<my::Uniqueness> check_indexes(const Statement& statement, const Table& table,
                                                  std::set<std::string> key) {
    if (statement.is_internal || statement.action != Statement::Action::write || statement.mode != InsertMode::upsert)
      return my::Uniqueness::key_only;
    if (table.unique_indexes == std::vector{key}) return my::Uniqueness::key_only;
    key.insert("");
    if (std::ranges::any_of(table.unique_indexes, [&](const auto& index) { return std::ranges::includes(key, index); }))
      return my::Uniqueness::other_indexes;
    // A view shows no indexes.
    if (table.is_view) return my::Uniqueness::other_indexes;
    return fatal(fmt::format("the table {} has no unique index on the primary key's fields, which upserts need",
                             statement.table));
  }

  // Its key in Table::columns. Only the server knows which letters beyond ASCII it takes as the same.
  TaskResult<std::optional<std::string>> find_column(const std::string& name, const Table& table,
                                                     const std::string& column) {
    std::string id = http::to_lower(column);
    if (table.columns.contains(id)) return id;
    if (table.columns.empty() || std::ranges::all_of(id, [](char letter) { return (letter & 0x80) == 0; }))
      return std::nullopt;
    const auto none = connection_->query(fmt::format("SELECT {} FROM {} LIMIT 0", mysql::quote_name(column), name));
    if (!none && connection_->last_error_code() == codes::unknown_column) return std::nullopt;
    if (!none) return std::unexpected(none.error());
    id = http::to_lower(none->fields().at(0).origin_name);
    return table.columns.contains(id) ? std::optional(id) : std::nullopt;
  }

  TaskResult<Statement> named_for(const Statement& statement, const Table& table) {
    TaskResult<> result;
    Statement named = statement.named_for([&](const std::string& name) {
      auto id = find_column(statement.table, table, name);
      if (!id) result = std::unexpected(id.error());
      return id && *id;
    });
    HW_TRY(result);
    return named;
  }

  // What a statement, with the table's names, has in it.
  struct Match {
    std::vector<my::Target> targets;
    std::vector<const Column*> missing;
    std::set<std::string> key;
    bool has_key_field = false;
    std::vector<StoredColumn> stored;
  };

  TaskResult<Match> match(const Statement& named, Table table) {
    Match found;
    for (const Column& column : named.columns) {
      const bool is_key = &column < named.columns.data() + named.key_count;
      HW_ASSIGN(const auto id, find_column(named.table, table, column.name));
      if (!id) {
        if (named.is_internal) return missing_table(named);
        if (is_key) return missing_key_column(named, mysql::quote_name(column.name));
        if (!options_.adds_columns) return missing_column(named, mysql::quote_name(column.name));
        found.missing.push_back(&column);
        continue;
      }
      found.targets.push_back(table.columns[*id]);
      found.targets.back().is_key = table.stored[*id].is_key = is_key;
      found.targets.back().matches_null =
          is_key && table.ddl.contains(fmt::format("UNIQUE KEY {}", my::null_keys_index));
      found.targets.back().keeps_text = named.is_captured;
      StoredColumn& stored = table.stored[*id];
      stored.field = &column;
      found.targets.back().is_own_value = stored.is_own() && !is_key && stored.type != "json";
      stored.keeps_encoding = my::keeps_encoding(column.schema, found.targets.back(), options_);
      if (is_key) found.key.insert(*id);
      found.has_key_field = found.has_key_field || table.primary_key.contains(*id);
    }
    for (auto& [id, column] : table.stored) found.stored.push_back(std::move(column));
    return found;
  }

  static bool is_exact_string(const Table& table, const StoredColumn& column) {
    return table.collations.at(column.name).ends_with("_bin") || column.type.starts_with("varbinary");
  }

  // Nothing unless the sink has created the table. Its keys of strings have no comment, and are compared by their
  // bytes.
  static std::optional<std::string> null_keys_sql(const Statement& named, const Table& table, const Match& found) {
    if (table.primary_key != found.key) return std::nullopt;
    std::vector<StoredColumn> keys;
    for (const StoredColumn& column : found.stored) {
      const std::string& collation = table.collations.at(column.name);
      const bool is_string_key = column.is_key && is_exact_string(table, column);
      if (column.field != nullptr && !column.is_own() && !is_string_key) return std::nullopt;
      if (column.is_key) keys.emplace_back(column).type += collation.empty() ? "" : " COLLATE " + collation;
    }
    return my::admit_null_keys_sql(named, keys);
  }

  std::optional<my::ChangeSql> removal_for(Statement named, const std::vector<my::Target>& targets) const {
    if (named.action != Statement::Action::write || named.mode != InsertMode::upsert || !targets.front().matches_null)
      return std::nullopt;
    named.action = Statement::Action::remove;
    return my::ChangeSql(named, targets, my::Uniqueness::key_only, connection_->server());
  }

  // A statement that removes from a table that is yet to be created stays unprepared.
  TaskResult<> prepare(const Statement& statement) {
    for (int number = 0; number <= 2 * max_write_attempts; ++number) {
      HW_ASSIGN(const Table table, describe(statement.table));
      const bool is_new = table.columns.empty();
      if (is_new && (!options_.creates_tables || statement.is_internal)) return missing_table(statement);
      if (is_new && statement.removes()) return {};
      HW_ASSIGN(const Statement named,
                named_for(is_new && statement.complete != nullptr ? *statement.complete : statement, table));
      if (is_new) {
        HW_TRY(connection_->execute(my::create_table_sql(named, connection_->server(), options_)));
        continue;
      }
      HW_ASSIGN(Match found, match(named, table));
      const Alterations alterations =
          statement.is_internal ? Alterations() : plan_alterations(named, found.stored, type_rules(), options_);
      add_warnings(alterations);
      if (!found.missing.empty() || !alterations.own.empty()) {
        HW_TRY(alter(named, table, found.missing, alterations.own));
        continue;
      }
      HW_ASSIGN(const my::Uniqueness uniqueness, check_indexes(named, table, std::move(found.key)));
      HW_ASSIGN(const bool can_roll_back, mysql_catalog::has_transactions(*connection_, statement.table));
      states_[statement.table] = table.state;
      prepared_.emplace(&statement, Prepared{{named, found.targets, uniqueness, connection_->server()},
                                             table.signature,
                                             can_roll_back,
                                             found.has_key_field,
                                             advice_of(named, alterations.advised, found.stored),
                                             removal_for(named, found.targets)});
      return {};
    }
    return fatal(
        fmt::format("the table {} does not accept the record's columns; two of the columns may have the same name",
                    statement.table));
  }

  TypeRules type_rules() const {
    return {[this](const Schema& schema) { return my::new_column_type(schema, connection_->server(), options_); },
            common_mysql_type, wider_mysql_type, is_mysql_text};
  }

  // A TIMESTAMP covers only 1970 to 2038. The server converts its rows in the session's zone, which must be the sink's.
  std::optional<Alteration> to_datetime(const StoredColumn& column) const {
    constexpr std::int64_t summer_ms = 1'719'792'000'000;
    if (options_.zone.offset_at(0) != 0 || options_.zone.offset_at(summer_ms) != 0 || column.field == nullptr ||
        !column.is_own() || column.type != "timestamp(6)")
      return std::nullopt;
    const auto comment = column.comment == own_required_comment(column.type) ? own_required_comment : own_comment;
    return Alteration{&column, "datetime(6)", column.is_nullable, comment("datetime(6)")};
  }

  std::vector<Advice> advice_of(const Statement& named, std::span<const Alteration> advised,
                                std::span<const StoredColumn> stored) const {
    std::vector<Advice> advice = map_items(advised, [&](const Alteration& alteration) {
      return Advice{alteration.column->name, "",
                    my::alter_column_sql(named, alteration, connection_->server(), options_)};
    });
    for (const StoredColumn& column : stored) {
      const std::optional<Alteration> wider = to_datetime(column);
      if (!wider || std::ranges::count(advice, column.name, &Advice::column) > 0) continue;
      advice.push_back(
          {column.name, "",
           "SET time_zone = '+00:00'; " + my::alter_column_sql(named, *wider, connection_->server(), options_)});
    }
    return advice;
  }

  TaskResult<> alter(const Statement& named, const Table& table, std::span<const Column* const> missing,
                     std::span<const Alteration> alterations) {
    if (!missing.empty()) {
      const auto added = connection_->execute(my::add_columns_sql(named, missing, connection_->server(), options_));
      // Another task may have been faster.
      if (!added && connection_->last_error_code() != codes::duplicate_column) return std::unexpected(added.error());
      return {};
    }
    std::vector<std::string> statements;
    for (const Alteration& alteration : alterations)
      statements.push_back(my::alter_column_sql(named, alteration, connection_->server(), options_));
    HW_ASSIGN(const Answer answer, modify(named.table, table, statements));
    return answer.refusal ? fatal(answer.refusal->reason) : TaskResult<>();
  }

  // Does nothing if the table has changed. Without the lock, this could undo another task's wider type.
  TaskResult<Answer> modify(const std::string& name, const Table& table, const std::vector<std::string>& statements) {
    HW_TRY(lock(lock_name("", name)));
    HW_ASSIGN(const Table current, describe(name));
    Answer answer;
    for (const std::string& sql : statements) {
      if (current.signature != table.signature || answer.refusal) break;
      HW_ASSIGN(answer, run(sql));
    }
    HW_TRY(unlock_last());
    return answer;
  }

  // Returns whether one has changed.
  TaskResult<bool> forget_changed_tables(std::span<const Change> changes) {
    std::set<const Statement*> seen;
    std::map<std::string_view, std::string> signatures;
    bool has_changed = false;
    for (const Change& change : changes) {
      if (!seen.insert(change.statement).second || !prepared_.contains(change.statement)) continue;
      const auto [signature, is_new] = signatures.try_emplace(change.statement->table);
      if (is_new) {
        HW_ASSIGN(Table table, describe(change.statement->table));
        signature->second = std::move(table.signature);
      }
      if (prepared_.at(change.statement).signature == signature->second) continue;
      has_changed = true;
      prepared_.erase(change.statement);
    }
    return has_changed;
  }

  const Options& options_;
  jdbc::MysqlDialer dialer_;
  std::optional<mysql::Connection> connection_;
  std::size_t max_bytes_ = 0;  // of a statement
  std::map<const Statement*, Prepared> prepared_;
  std::map<std::string, TableState> states_;  // by the tables of prepared_
  std::string sql_;
  bool is_in_session_ = false;  // since begin(), so another connection would lack its locks and temporary tables
  bool is_in_transaction_ = false;
  std::vector<std::string> locks_;  // that it holds; empty where the server has none
};

// Names keep their case whether or not they are quoted.
Result<std::string> checked_mysql_name(std::string_view name, const Options& /*options*/) {
  const auto characters = std::ranges::count_if(name, [](char byte) { return (byte & 0xc0) != 0x80; });
  const auto is_refused = [](char byte) { return byte == 0 || (byte & 0xf8) == 0xf0; };
  if (name.empty() || std::cmp_greater(characters, mysql::max_name_characters) || !is_utf8(name) ||
      name.ends_with(' ') || std::ranges::any_of(name, is_refused)) {
    return failure(
        fmt::format("the name \"{}\" must have 1 to {} characters, none above U+FFFF, and must not end with a space",
                    printable(name.substr(0, 200)), mysql::max_name_characters));
  }
  return std::string(name);
}

TaskResult<std::unique_ptr<Database>> open_mysql(const Options& options, const TaskContext& context) {
  auto database = std::make_unique<MysqlDatabase>(options, context);
  HW_TRY(database->connect());
  return database;
}

}  // namespace

const Dialect& mysql_dialect() {
  static const Dialect dialect{.max_columns = 4096,
                               .max_name_parts = 2,
                               .checked_name = checked_mysql_name,
                               .column_id = http::to_lower,
                               .quote_name = mysql::quote_name,
                               .open = open_mysql,
                               .side_tables = my::side_table_sql()};
  return dialect;
}

}  // namespace highwater::connect::jdbc_sink
