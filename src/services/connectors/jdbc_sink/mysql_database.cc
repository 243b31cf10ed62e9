// The sink's dialect for MySQL and MariaDB. DDL commits an open transaction, so tables are prepared before one begins.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "foundation/base/try.h"
#include "foundation/base/utf8.h"
#include "http/message.h"
#include "services/connectors/jdbc_sink/dialect.h"
#include "services/connectors/jdbc_sink/mysql_sql.h"
#include "services/connectors/mysql/quoting.h"

namespace highwater::connect::jdbc_sink {
namespace {

namespace codes = mysql::error_code;

constexpr int max_write_attempts = 3;
constexpr std::size_t packet_margin_bytes = 64;

// Zero dates stay allowed, so that a copy can have them.
constexpr char strict_session[] =
    "SET sql_mode = 'STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION', "
    "sql_notes = 1";

// Data exceptions, violated constraints, exceptions of triggers, and such errors with a general SQLSTATE.
bool is_data_error(unsigned code, std::string_view state) {
  // Truncated, no default, too large a row, mixed collations, no partition, bad text, JSON or geometry, a check, a
  // view's check.
  constexpr unsigned general[] = {1265, 1364, 1118, 1267, 1526, 1300, 1366,
                                  3157, 3643, 3819, 3854, 3988, 1369, my::other_row_error};
  return state.starts_with("22") || state.starts_with("23") || state == "45000" ||
         std::ranges::count(general, code) > 0;
}

// Deprecated syntax, and statements that are unsafe for a statement-based binlog.
bool is_harmless_warning(std::int64_t code) { return code == 1287 || code == 1681 || code == 1592; }

class MysqlDatabase final : public Database {
 public:
  MysqlDatabase(const Options& options, const TaskContext& context)
      : options_(options), dialer_(*options.address.mysql, jdbc::Access::write, context) {}

  TaskResult<> connect() {
    HW_ASSIGN(connection_, dialer_.open());
    HW_TRY(connection_->execute(strict_session));
    HW_ASSIGN(const mysql::Rows packet, connection_->query("SELECT @@max_allowed_packet"));
    max_bytes_ = static_cast<std::size_t>(std::max<std::int64_t>(packet.integer(0, 0), 1024)) - packet_margin_bytes;
    return {};
  }

  TaskResult<Outcome> write(std::span<const Change> changes) override {
    // An idle connection ends after wait_timeout, which is no failure to report.
    if (connection_->is_closed()) HW_TRY(connect());
    for (int number = 1; number <= max_write_attempts; ++number) {
      HW_TRY(prepare_statements(changes, [&](const Statement& statement) {
        return prepared_.contains(&statement) ? TaskResult<>() : prepare(statement);
      }));
      const auto is_final = [&](const Change& change) {
        const auto prepared = prepared_.find(change.statement);
        return prepared != prepared_.end() && !prepared->second.can_roll_back;
      };
      const auto count = static_cast<std::size_t>(std::ranges::find_if(changes, is_final) - changes.begin());
      HW_ASSIGN(auto outcome, count == 0 ? write_alone(changes.first(1)) : write_together(changes.first(count)));
      if (!outcome) continue;
      outcome->deferred = changes.size() - std::max<std::size_t>(count, 1);
      return std::move(*outcome);
    }
    return retriable("the tables are being altered");
  }

 private:
  struct Table {
    std::map<std::string, my::Target> columns;          // by their names in lower case; none if the table is missing
    std::vector<std::set<std::string>> unique_indexes;  // only for upserts; one over a prefix also has an empty name
    std::string signature;                              // of both
  };

  struct Prepared {
    my::ChangeSql sql;
    std::string signature;  // a transaction commits only if its table still has it
    bool can_roll_back = true;
  };

  // -- Transactions: nothing if a table has changed, and nothing was written --

  TaskResult<std::optional<Outcome>> write_together(std::span<const Change> changes) {
    HW_TRY(connection_->execute("START TRANSACTION"));
    auto outcome = send(changes);
    if (!outcome && outcome.error().is_retriable()) return outcome;
    // The transaction still locks its tables against changes of their columns.
    HW_ASSIGN(const bool has_changed, forget_changed_tables(changes));
    HW_TRY(connection_->execute(outcome && !outcome->refusal && !has_changed ? "COMMIT" : "ROLLBACK"));
    if (has_changed) return std::nullopt;
    return outcome;
  }

  // A truncate, or a row of an engine such as MyISAM.
  TaskResult<std::optional<Outcome>> write_alone(std::span<const Change> change) {
    HW_ASSIGN(const bool has_changed, forget_changed_tables(change));
    if (has_changed) return std::nullopt;
    return send(change);
  }

  TaskResult<Outcome> send(std::span<const Change> changes) {
    Outcome outcome;
    for (std::size_t index = 0; index < changes.size();) {
      const auto prepared = prepared_.find(changes[index].statement);
      if (prepared == prepared_.end()) {
        ++index;
        continue;
      }
      auto built = prepared->second.sql.build(sql_, changes.subspan(index), max_bytes_, options_);
      if (!built.problem.empty()) return Outcome{.refusal = Refusal{index + built.count, std::move(built.problem)}};
      const auto done = connection_->execute(sql_);
      HW_ASSIGN(std::string reason, done ? read_warnings(*done) : read_error(done.error()));
      // The server does not say reliably which of a statement's rows it refused.
      if (!reason.empty())
        return Outcome{
            .refusal = Refusal{index == 0 && built.count > 1 ? std::nullopt : std::optional(index), std::move(reason)}};
      if (changes[index].statement->action == Statement::Action::amend && done->affected_rows == 0)
        outcome.unmatched.push_back(index);
      index += built.count;
    }
    return outcome;
  }

  // Why the rows were refused, unless the error is not theirs.
  TaskResult<std::string> read_error(const TaskError& error) const {
    const unsigned code = connection_->last_error_code();
    if (error.is_retriable() || !is_data_error(code, connection_->last_sql_state())) return std::unexpected(error);
    if (code == my::other_row_error) return "a row with another key has its value in a unique index";
    return options_.hides_values ? fmt::format("the server refused the row (error {})", code) : error.text;
  }

  // Even in strict mode, the server changes some values with only a note. Empty if it has not.
  TaskResult<std::string> read_warnings(const mysql::Outcome& done) {
    if (done.warnings == 0) return "";
    HW_ASSIGN(const mysql::Rows warnings, connection_->query("SHOW WARNINGS"));
    if (warnings.size() == 0) return fatal("The server hides its warnings; raise max_error_count");
    for (int row = 0; row < warnings.size(); ++row) {
      if (is_harmless_warning(warnings.integer(row, 1)) || (options_.may_round && warnings.text(row, 0) == "Note"))
        continue;
      return fmt::format("the server would change a value: {}(warning {})",
                         options_.hides_values ? "" : printable(warnings.text(row, 2)) + " ", warnings.integer(row, 1));
    }
    return "";
  }

  // -- Tables --

  TaskResult<Table> describe(const std::string& name) {
    Table table;
    const auto columns = connection_->query("SHOW COLUMNS FROM " + name);
    if (!columns && connection_->last_error_code() == codes::unknown_table) return table;
    if (!columns) return std::unexpected(columns.error());
    for (int row = 0; row < columns->size(); ++row) {
      my::Target& target = table.columns[http::to_lower(columns->text(row, 0))] = my::Target::of(columns->text(row, 1));
      target.is_nullable = columns->text(row, 2) == "YES";
      table.signature += fmt::format("{} {} {},", columns->text(row, 0), target.type, target.is_nullable);
    }
    if (options_.insert_mode != InsertMode::upsert) return table;
    HW_ASSIGN(const mysql::Rows indexes, connection_->query("SHOW INDEX FROM " + name));
    for (int row = 0; row < indexes.size(); ++row) {
      if (indexes.text(row, 1) != "0") continue;
      if (indexes.integer(row, 3) == 1 || table.unique_indexes.empty()) table.unique_indexes.emplace_back();
      table.unique_indexes.back().insert(http::to_lower(indexes.text(row, 4)));
      if (!indexes.is_null(row, 7)) table.unique_indexes.back().insert("");
      table.signature += fmt::format("{} {} {},", indexes.text(row, 2), indexes.text(row, 4), indexes.text(row, 7));
    }
    return table;
  }

  TaskResult<bool> has_transactions(const std::string& name) {
    // Any privilege on a table allows this, but a view needs its own.
    const auto created = connection_->query("SHOW CREATE TABLE " + name);
    if (!created && created.error().is_retriable()) return std::unexpected(created.error());
    const std::string text = created ? created->text(0, 1) : "";
    constexpr std::string_view mark = "\n) ENGINE=";
    const std::size_t at = text.rfind(mark);
    if (at == std::string::npos) return true;
    const std::string rest = text.substr(at + mark.size());
    HW_ASSIGN(const mysql::Rows engine,
              connection_->query("SELECT transactions FROM information_schema.engines WHERE engine = " +
                                 mysql::quote_text(rest.substr(0, rest.find_first_of(" \n")))));
    return engine.text(0, 0) != "NO";
  }

  // Without a unique index on the key, an upsert would add a row each time.
  TaskResult<my::Uniqueness> check_indexes(const Statement& statement, const Table& table, std::set<std::string> key) {
    if (statement.action != Statement::Action::write || statement.mode != InsertMode::upsert)
      return my::Uniqueness::key_only;
    if (table.unique_indexes == std::vector{key}) return my::Uniqueness::key_only;
    key.insert("");
    if (std::ranges::any_of(table.unique_indexes, [&](const auto& index) { return std::ranges::includes(key, index); }))
      return my::Uniqueness::other_indexes;
    // A view shows no indexes.
    HW_ASSIGN(const mysql::Rows created, connection_->query("SHOW CREATE TABLE " + statement.table));
    if (created.column("View") == 0) return my::Uniqueness::other_indexes;
    return fatal(fmt::format("the table {} has no unique index on the primary key's fields, which upserts need",
                             statement.table));
  }

  // Its key in Table::columns. Only the server knows which letters beyond ASCII it takes as the same.
  TaskResult<std::optional<std::string>> find_column(const std::string& name, const Table& table,
                                                     const Column& column) {
    std::string id = http::to_lower(column.name);
    if (table.columns.contains(id)) return id;
    if (table.columns.empty() || std::ranges::all_of(id, [](char letter) { return (letter & 0x80) == 0; }))
      return std::nullopt;
    const auto none =
        connection_->query(fmt::format("SELECT {} FROM {} LIMIT 0", mysql::quote_name(column.name), name));
    if (!none && connection_->last_error_code() == codes::unknown_column) return std::nullopt;
    if (!none) return std::unexpected(none.error());
    id = http::to_lower(none->fields().at(0).origin_name);
    return table.columns.contains(id) ? std::optional(id) : std::nullopt;
  }

  // Returns whether the table has changed.
  TaskResult<bool> extend(const Statement& statement, const Table& table) {
    if (table.columns.empty()) {
      const Statement& complete = statement.complete != nullptr ? *statement.complete : statement;
      HW_TRY(connection_->execute(my::create_table_sql(complete, connection_->server(), options_)));
      return true;
    }
    std::vector<const Column*> missing;
    for (const Column& column : statement.columns) {
      HW_ASSIGN(const auto id, find_column(statement.table, table, column));
      if (id) continue;
      if (&column < statement.columns.data() + statement.key_count)
        return missing_key_column(statement, mysql::quote_name(column.name));
      if (!options_.adds_columns) return missing_column(statement, mysql::quote_name(column.name));
      missing.push_back(&column);
    }
    if (missing.empty()) return false;
    const auto added = connection_->execute(my::add_columns_sql(statement, missing, connection_->server(), options_));
    // Another task may have been faster.
    if (!added && connection_->last_error_code() != codes::duplicate_column) return std::unexpected(added.error());
    return true;
  }

  // A statement that removes from a table that is yet to be created stays unprepared.
  TaskResult<> prepare(const Statement& statement) {
    for (int number = 0; number <= max_write_attempts; ++number) {
      HW_ASSIGN(Table table, describe(statement.table));
      if (table.columns.empty() && !options_.creates_tables) return missing_table(statement);
      if (table.columns.empty() && statement.removes()) return {};
      HW_ASSIGN(const bool has_changed, extend(statement, table));
      if (has_changed) continue;
      std::vector<my::Target> targets;
      std::set<std::string> key;
      for (const Column& column : statement.columns) {
        HW_ASSIGN(const auto id, find_column(statement.table, table, column));
        if (!id) return retriable("the tables are being altered");
        targets.push_back(table.columns[*id]);
        targets.back().is_key = targets.size() <= statement.key_count;
        if (targets.back().is_key) key.insert(*id);
      }
      HW_ASSIGN(const my::Uniqueness uniqueness, check_indexes(statement, table, std::move(key)));
      HW_ASSIGN(const bool can_roll_back, has_transactions(statement.table));
      prepared_.emplace(&statement, Prepared{{statement, std::move(targets), uniqueness, connection_->server()},
                                             std::move(table.signature),
                                             can_roll_back && statement.action != Statement::Action::truncate});
      return {};
    }
    return fatal(
        fmt::format("the table {} does not take the record's columns; two of them may have one name", statement.table));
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
  std::string sql_;
};

// Names keep their case whether or not they are quoted.
Result<std::string> checked_mysql_name(std::string_view name, const Options& /*options*/) {
  const auto characters = std::ranges::count_if(name, [](char byte) { return (byte & 0xc0) != 0x80; });
  const auto is_refused = [](char byte) { return byte == 0 || (byte & 0xf8) == 0xf0; };
  if (name.empty() || std::cmp_greater(characters, mysql::max_name_characters) || !is_utf8(name) ||
      name.ends_with(' ') || std::ranges::any_of(name, is_refused)) {
    return failure(fmt::format("the name \"{}\" is not 1 to {} characters up to U+FFFF without a final space",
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
  static constexpr Dialect dialect{.max_columns = 4096,
                                   .max_name_parts = 2,
                                   .checked_name = checked_mysql_name,
                                   .column_id = http::to_lower,
                                   .quote_name = mysql::quote_name,
                                   .open = open_mysql};
  return dialect;
}

}  // namespace highwater::connect::jdbc_sink
