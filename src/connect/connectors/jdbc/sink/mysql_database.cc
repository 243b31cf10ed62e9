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
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc_sink {
namespace {

namespace codes = mysql::error_code;

constexpr int max_write_attempts = 3;
constexpr std::size_t packet_margin_bytes = 64;

// Zero dates stay allowed, so that a copy can have them.
constexpr char strict_session[] =
    "SET sql_mode = 'STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION', "
    "sql_notes = 1";

// Nothing unless it is a data exception, a violated constraint, an exception of a trigger, or such an error with a
// general SQLSTATE.
std::optional<Refusal::Cause> cause_of(unsigned code, std::string_view state) {
  using Cause = Refusal::Cause;
  const auto is_among = [&](std::initializer_list<unsigned> list) { return std::ranges::count(list, code) > 0; };
  // A column without a value or a default, also behind a view; no partition; an exhausted AUTO_INCREMENT.
  if (is_among({1364, 1423, 1526, 167, 1467})) return Cause::table;
  // A duplicate key, or a foreign key.
  if (is_among({codes::duplicate_key, 1586, my::other_row_error, 1216, 1217, 1451, 1452})) return Cause::conflict;
  // Too large a row, invalid text, too deep JSON, and an invalid geometry.
  if (is_among({1118, 1300, 3157, 1416})) return Cause::value;
  // Truncated, mixed collations, text outside the character set, another SRID, a check, a view's check.
  if (is_among({1265, 1267, 1366, 3854, 3988, 3643, 3819, 1369})) return Cause::narrow;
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
    std::map<std::string, my::Target> columns;   // by their names in lower case; none if the table is missing
    std::map<std::string, StoredColumn> stored;  // the same
    std::set<std::string> primary_key;
    std::vector<std::set<std::string>> unique_indexes;  // only for upserts; one over a prefix also has an empty name
    std::string signature;                              // of both
  };

  struct Prepared {
    my::ChangeSql sql;
    std::string signature;  // a transaction commits only if its table still has it
    bool can_roll_back = true;
    bool has_key_field = false;  // so a duplicate in the primary key is the record's
    std::vector<Advice> advice;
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
      if (!built.problem.empty()) {
        const auto cause = built.is_narrow ? Refusal::Cause::narrow : Refusal::Cause::value;
        const Refusal refusal{index + built.count, built.problem, cause};
        return Outcome{.refusal = with_advice(refusal, built.problem, *prepared->first)};
      }
      const auto done = connection_->execute(sql_);
      HW_ASSIGN(Refusal refusal, done ? read_warnings(*done) : read_error(done.error(), *prepared->first));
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
    if (refusal.cause == Refusal::Cause::table || (refusal.cause == Refusal::Cause::narrow && statement.is_captured))
      refusal.reason += advice_for(message, prepared_.at(&statement).advice);
    return refusal;
  }

  // Why the rows were refused, unless the error is not about them.
  TaskResult<Refusal> read_error(const TaskError& error, const Statement& statement) const {
    const unsigned code = connection_->last_error_code();
    const auto cause = cause_of(code, connection_->last_sql_state());
    if (error.is_retriable() || !cause) return std::unexpected(error);
    Refusal refusal{.reason = error.text, .cause = *cause};
    if (options_.hides_values) refusal.reason = fmt::format("the server refused the row (error {})", code);
    if (code == my::other_row_error) refusal.reason = "a row with another key has its value in a unique index";
    // An insert that is delivered again, unless the server has chosen the key.
    if (code == codes::duplicate_key && statement.mode == InsertMode::insert) {
      const bool is_generated =
          error.cause == TaskError::Cause::duplicate_primary_key && !prepared_.at(&statement).has_key_field;
      refusal.cause = is_generated ? Refusal::Cause::table : Refusal::Cause::value;
    }
    return with_advice(std::move(refusal), error.text, statement);
  }

  // Even in strict mode, the server changes some values with only a note. Without a reason if it has not.
  TaskResult<Refusal> read_warnings(const mysql::Outcome& done) {
    if (done.warnings == 0) return Refusal();
    HW_ASSIGN(const mysql::Rows warnings, connection_->query("SHOW WARNINGS"));
    if (warnings.size() == 0) return fatal("The server hides its warnings; raise max_error_count");
    for (int row = 0; row < warnings.size(); ++row) {
      if (is_harmless_warning(warnings.integer(row, 1)) || (options_.may_round && warnings.text(row, 0) == "Note"))
        continue;
      return Refusal{.reason = fmt::format("the server would change a value: {}(warning {})",
                                           options_.hides_values ? "" : printable(warnings.text(row, 2)) + " ",
                                           warnings.integer(row, 1)),
                     .cause = Refusal::Cause::narrow};
    }
    return Refusal();
  }

  // -- Tables --

  TaskResult<Table> describe(const std::string& name) {
    Table table;
    const auto columns = connection_->query("SHOW FULL COLUMNS FROM " + name);
    if (!columns && connection_->last_error_code() == codes::unknown_table) return table;
    if (!columns) return std::unexpected(columns.error());
    for (int row = 0; row < columns->size(); ++row) {
      const std::string id = http::to_lower(columns->text(row, 0));
      const std::string extra = replace_all(columns->text(row, 6), "DEFAULT_GENERATED", "");
      my::Target& target = table.columns[id] = my::Target::of(columns->text(row, 1));
      target.is_nullable = columns->text(row, 3) == "YES";
      target.is_generated = extra.contains("GENERATED");
      // The sink's own definition has no further attributes, and would remove them.
      const std::string comment = extra.empty() ? columns->text(row, 8) : "";
      table.stored[id] = {.name = columns->text(row, 0),
                          .type = short_type(target.type, comment),
                          .is_nullable = target.is_nullable,
                          .is_filled = !columns->is_null(row, 5) || !extra.empty(),
                          .comment = comment};
      if (columns->text(row, 4) == "PRI") table.primary_key.insert(id);
      table.signature += fmt::format("{} {} {} {},", columns->text(row, 0), target.type, target.is_nullable, extra);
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
        if (is_key) return missing_key_column(named, mysql::quote_name(column.name));
        if (!options_.adds_columns) return missing_column(named, mysql::quote_name(column.name));
        found.missing.push_back(&column);
        continue;
      }
      found.targets.push_back(table.columns[*id]);
      found.targets.back().is_key = table.stored[*id].is_key = is_key;
      found.targets.back().keeps_text = named.is_captured;
      table.stored[*id].field = &column;
      if (is_key) found.key.insert(*id);
      found.has_key_field = found.has_key_field || table.primary_key.contains(*id);
    }
    for (auto& [id, column] : table.stored) found.stored.push_back(std::move(column));
    return found;
  }

  // A statement that removes from a table that is yet to be created stays unprepared.
  TaskResult<> prepare(const Statement& statement) {
    for (int number = 0; number <= 2 * max_write_attempts; ++number) {
      HW_ASSIGN(const Table table, describe(statement.table));
      const bool is_new = table.columns.empty();
      if (is_new && !options_.creates_tables) return missing_table(statement);
      if (is_new && statement.removes()) return {};
      HW_ASSIGN(const Statement named,
                named_for(is_new && statement.complete != nullptr ? *statement.complete : statement, table));
      if (is_new) {
        HW_TRY(connection_->execute(my::create_table_sql(named, connection_->server(), options_)));
        continue;
      }
      HW_ASSIGN(Match found, match(named, table));
      const auto type_of = [&](const Schema& schema) {
        return my::new_column_type(schema, connection_->server(), options_);
      };
      const Alterations alterations = plan_alterations(named, found.stored, {type_of, common_mysql_type}, options_);
      if (!found.missing.empty() || !alterations.own.empty()) {
        HW_TRY(alter(named, table, found.missing, alterations.own));
        continue;
      }
      HW_ASSIGN(const my::Uniqueness uniqueness, check_indexes(named, table, std::move(found.key)));
      HW_ASSIGN(const bool can_roll_back, has_transactions(statement.table));
      prepared_.emplace(&statement, Prepared{{named, std::move(found.targets), uniqueness, connection_->server()},
                                             table.signature,
                                             can_roll_back && statement.action != Statement::Action::truncate,
                                             found.has_key_field,
                                             advice_of(named, alterations.advised)});
      return {};
    }
    return fatal(
        fmt::format("the table {} does not take the record's columns; two of them may have one name", statement.table));
  }

  std::vector<Advice> advice_of(const Statement& named, std::span<const Alteration> advised) const {
    std::vector<Advice> advice;
    for (const Alteration& alteration : advised)
      advice.push_back(
          {alteration.column->name, "", my::alter_column_sql(named, alteration, connection_->server(), options_)});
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
    // Without the lock, this could undo another task's wider type. A cluster may have no such locks.
    const std::string lock = fmt::format("'highwater-{:x}'", crypto::crc32c(as_bytes(named.table)));
    const auto locked = connection_->query(fmt::format("SELECT GET_LOCK({}, 30)", lock));
    if (!locked && locked.error().is_retriable()) return std::unexpected(locked.error());
    if (locked && locked->integer(0, 0) != 1) return retriable("another task is altering a table");
    HW_ASSIGN(const Table current, describe(named.table));
    for (const Alteration& alteration : alterations)
      if (current.signature == table.signature)
        HW_TRY(connection_->execute(my::alter_column_sql(named, alteration, connection_->server(), options_)));
    if (locked) HW_TRY(connection_->execute(fmt::format("DO RELEASE_LOCK({})", lock)));
    return {};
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
