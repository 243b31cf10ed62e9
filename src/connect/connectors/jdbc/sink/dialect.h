// What the sink needs of a database. PostgreSQL has one implementation, and MySQL with MariaDB the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/connectors/jdbc/sink/evolution.h"
#include "connect/connectors/jdbc/sink/key_change.h"
#include "connect/connectors/jdbc/sink/statement.h"
#include "connect/connectors/table_copy/row_change.h"

namespace highwater::connect::jdbc_sink {

using table_copy::Refusal;

struct Outcome {
  std::optional<Refusal> refusal;
  std::vector<std::size_t> unmatched;  // ascending indexes of the amendments that found no row, and of the
                                       // writes whose row has another value in an identity column
  std::size_t deferred = 0;            // changes at the end that need another transaction; never all
  std::vector<std::pair<std::size_t, origins::Origin>> owners;  // by the indexes of the look-ups that found a row
};

struct TableState {
  struct Column {
    std::string name;
    std::string type;  // with its collation, as in a definition
    bool is_own = false;

    bool operator==(const Column& other) const { return name == other.name && type == other.type; }
  };

  std::vector<Column> columns;  // none if the table is missing
  std::string comment;
  std::string qualifier;  // precedes the quoted name of another table in its schema

  bool operator==(const TableState&) const = default;
};

// One connection. The statements of changes must outlive it. After an error, it must not be used.
class Database {
 public:
  enum class Ending : std::uint8_t { commit, roll_back, stay_open };
  enum class Commented : std::uint8_t { done, busy, refused };
  struct Answer {
    std::int64_t number = 0;  // the first cell, or the rows that a DELETE has removed
    std::optional<Refusal> refusal;
  };

  virtual ~Database() = default;
  static Ending commit_if(const auto& condition) { return condition ? Ending::commit : Ending::roll_back; }

  // -- Changes --

  // Creates and alters their tables; within a transaction, they must be internal. Returns how many of the first can
  // share a transaction.
  virtual TaskResult<std::size_t> prepare(std::span<const Change> changes) = 0;
  // As prepare() has found it; null if it is missing.
  virtual const TableState* prepared_state(const std::string& table) const = 0;
  // Of prepared changes, in the open transaction or a new one. Nothing if a table's columns or comment have changed
  // since, so that nothing was written. With Ending::commit, no transaction remains.
  virtual TaskResult<std::optional<Outcome>> attempt(std::span<const Change> changes, Ending ending) = 0;
  // As attempt() with Ending::commit. `before_commit` is called once only the commit is left; in a table without
  // transactions, before the write and with an empty outcome. Its error leaves nothing written.
  using BeforeCommit = std::function<TaskResult<>(const Outcome&)>;
  virtual TaskResult<std::optional<Outcome>> commit(std::span<const Change> changes,
                                                    const BeforeCommit& before_commit) = 0;
  // Alters a column that the sink has not defined, so that it holds more values and all that it has. Returns whether it
  // did.
  virtual TaskResult<bool> widen(const Change& change, const std::string& column, Widening kind) = 0;
  // As compare_keys(), with the SQL for run(). The statement need not be prepared.
  virtual TaskResult<std::optional<KeyChange>> plan_key_change(const Statement& statement) = 0;

  // -- Transactions --

  // Begins one unless one is open, and waits for those of all sinks that have named one of these tables here.
  virtual TaskResult<> begin(const std::set<std::string>& locked) = 0;
  virtual TaskResult<> end(Ending ending) = 0;

  // -- Other statements --

  // If the table has changed, its statements must be prepared again.
  virtual TaskResult<TableState> inspect(const std::string& table) = 0;
  // An error that is not retriable is a refusal, which leaves the transaction usable.
  virtual TaskResult<Answer> run(const std::string& sql) = 0;
  // The foreign keys by which a delete in the table deletes or changes other rows. Errors are as in run().
  virtual TaskResult<Answer> count_cascades(const std::string& table) = 0;
  // Within a transaction, which it may commit. It waits briefly for the open transactions that have written the table.
  virtual TaskResult<Commented> set_comment(const std::string& table, const std::string& comment) = 0;

  // Those of prepare() since the last call.
  std::set<std::string> take_warnings() { return std::exchange(warnings_, {}); }

 protected:
  void add_warnings(const Alterations& planned) { warnings_.insert(planned.warnings.begin(), planned.warnings.end()); }

 private:
  std::set<std::string> warnings_;
};

// The SQL of side_tables.h that differs between the servers.
struct SideTableSql {
  enum class Life : std::uint8_t { lasting, temporary };

  // `columns` are further definitions. A temporary table ends with its transaction or connection, and may repeat keys.
  std::string (*create)(const std::string& table, std::span<const TableState::Column> keys, std::string_view columns,
                        Life life) = nullptr;
  std::string (*retype)(const std::string& table, const TableState::Column& key) = nullptr;
  // No other transaction can write the table afterwards, but all can read it.
  std::string (*exclude_writers)(const std::string& table) = nullptr;
  std::string_view origin_type;
  bool qualifies_temporary = false;  // such a table is in a database, like any other
};

struct Dialect {
  std::size_t max_columns = 0;
  std::size_t max_name_parts = 0;  // of a table
  // The name of a table or column as it is stored.
  Result<std::string> (*checked_name)(std::string_view name, const Options& options) = nullptr;
  // Equal for two names of one column.
  std::string (*column_id)(std::string_view name) = nullptr;
  std::string (*quote_name)(std::string_view name) = nullptr;
  TaskResult<std::unique_ptr<Database>> (*open)(const Options& options, const TaskContext& context) = nullptr;
  SideTableSql side_tables;
};

const Dialect& postgres_dialect();
const Dialect& mysql_dialect();
inline const Dialect& dialect_of(const Options& options) {
  return options.address.mysql ? mysql_dialect() : postgres_dialect();
}

// The text of a gap. Topics are not ordered among each other, so a cascade can reach rows that the source has kept.
inline constexpr std::string_view cascade_gap =
    "Rows that reference this table, directly or indirectly, may be missing or changed: the sink has deleted rows from "
    "this table, and a foreign key has ON DELETE CASCADE, SET NULL or SET DEFAULT. Change the foreign key to NO ACTION "
    "in the target database, and include the referencing tables in the repair";

// For a table's name with too many dots, which usually are those of its topic.
std::string naming_advice(const Options& options);

// -- For the implementations --

// Calls `prepare` once for each statement. Removals come last, because an insert among the changes may create their
// table. A table that does not fit is no fault of one record, so such an error stays fatal, but it names the record.
TaskResult<> prepare_statements(std::span<const Change> changes,
                                const std::function<TaskResult<>(const Statement&)>& prepare);

// For the definition of a column; null if it has none.
Value column_default(const Schema& schema);

std::unexpected<TaskError> missing_table(const Statement& statement);
// `quoted` is the name of a column, which is part of the key or may not be added.
std::unexpected<TaskError> missing_key_column(const Statement& statement, std::string_view quoted);
std::unexpected<TaskError> missing_column(const Statement& statement, std::string_view quoted);

}  // namespace highwater::connect::jdbc_sink
