// The sink's dialect for PostgreSQL. A transaction is one pipeline with unnamed statements and local settings, so it
// needs nothing of an earlier session, and the server infers the types of its parameters from the columns as they are
// now.
#include <fmt/core.h>

#include <array>
#include <map>
#include <set>

#include "foundation/base/try.h"
#include "foundation/base/utf8.h"
#include "http/message.h"
#include "services/connectors/jdbc_sink/dialect.h"
#include "services/connectors/jdbc_sink/postgres_sql.h"

namespace highwater::connect::jdbc_sink {
namespace {

using pg::Parameters;
using pg::Target;
using Action = Statement::Action;

constexpr int max_attempts = 3;

constexpr char columns_query[] = R"({};
SELECT attname, atttypid, proname,
       CASE proname WHEN 'cash_out' THEN substring(1.5::money::text FROM '1([.,])5') END, own.typcategory = 'A'
FROM pg_attribute JOIN pg_type own ON own.oid = atttypid
     JOIN pg_type item ON item.oid = CASE WHEN own.typcategory = 'A' AND own.typelem <> 0 THEN own.typelem ELSE own.oid END
     JOIN pg_proc ON pg_proc.oid = item.typoutput
WHERE attrelid = to_regclass({}) AND attnum > 0 AND NOT attisdropped ORDER BY attnum)";

// Fails unless the table has the signature. It runs last, when the transaction has locked the table.
constexpr char signature_check[] = R"(
SELECT 1 / (string_agg(attname || ':' || atttypid || ',', '' ORDER BY attnum) IS NOT DISTINCT FROM $2)::int
       AS table_was_not_altered
FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped)";

// Data exceptions, violated constraints, values beyond a limit, and exceptions of triggers.
bool blames_data(std::string_view state) {
  return state.starts_with("22") || state.starts_with("23") || state == "54000" || state == "P0001";
}

class PostgresDatabase final : public Database {
 public:
  PostgresDatabase(const Options& options, postgres::Connection connection)
      : options_(&options),
        settings_(jdbc::transaction_settings(options.address)),
        connection_(std::move(connection)) {}

  TaskResult<Outcome> write(std::span<const Change> changes) override;

 private:
  struct Table {
    std::map<std::string, Target> columns;  // none if the table is missing
    std::string signature;                  // of the columns' names and types
  };

  // What a command of a pipeline is for.
  struct Step {
    std::optional<std::size_t> change;
    bool needs_row = false;
    bool checks_table = false;
  };

  struct Attempt {
    Outcome outcome;
    std::optional<TaskError> error;  // one that a changed table may explain
  };

  struct Prepared {
    std::string sql;
    std::vector<Target> targets;
  };

  TaskResult<Table> describe(const std::string& table);
  TaskResult<> prepare(const Statement& statement);
  TaskResult<bool> forget_changed_tables(std::span<const Change> changes);
  TaskResult<Attempt> attempt(std::span<const Change> changes);
  TaskResult<std::vector<Step>> send(std::span<const Change> changes);
  TaskResult<Attempt> read_results(std::span<const Step> steps);

  const Options* options_;
  std::string settings_;
  postgres::Connection connection_;
  // As last described. A transaction commits only if its tables still have these signatures.
  std::map<std::string, Table> tables_;
  std::map<const Statement*, Prepared> prepared_;  // of the statements whose table is in tables_
  Parameters parameters_;
};

// -- Tables --

TaskResult<PostgresDatabase::Table> PostgresDatabase::describe(const std::string& table) {
  HW_ASSIGN(const postgres::Rows rows, connection_.query(fmt::format(columns_query, settings_, jdbc::literal(table))));
  Table described;
  for (int row = 0; row < rows.size(); ++row) {
    described.columns[rows.text(row, 0)] = {Target::kind_of(rows.text(row, 2)), rows.text(row, 3) == "," ? ',' : '.',
                                            rows.flag(row, 4)};
    described.signature += fmt::format("{}:{},", rows.text(row, 0), rows.text(row, 1));
  }
  return described;
}

// A statement that removes from a table that is yet to be created gets no targets.
TaskResult<> PostgresDatabase::prepare(const Statement& statement) {
  HW_ASSIGN(Table table, describe(statement.table));
  const Statement& complete = statement.complete != nullptr ? *statement.complete : statement;
  std::string changes;
  if (table.columns.empty()) {
    if (!options_->creates_tables) return missing_table(statement);
    if (statement.removes()) return {};
    changes = pg::create_table_sql(complete, *options_) + ";";
  }
  for (const Column& column : std::span(statement.columns).subspan(statement.key_count)) {
    if (table.columns.contains(column.name) || (table.columns.empty() && !options_->adds_columns)) continue;
    if (!options_->adds_columns) return missing_column(statement, postgres::quote_name(column.name));
    changes += pg::add_column_sql(statement, column, *options_) + ";";
  }
  if (!changes.empty()) {
    // IF NOT EXISTS alone does not keep two tasks from creating a table at once.
    HW_TRY(connection_.execute(fmt::format("{}; SELECT pg_advisory_xact_lock(hashtext({})); {}", settings_,
                                           jdbc::literal(statement.table), changes)));
    HW_ASSIGN(table, describe(statement.table));
  }
  tables_[statement.table] = table;
  prepared_[&statement].sql = pg::change_sql(statement);
  for (auto& [known, prepared] : prepared_) {
    if (known->table != statement.table) continue;
    prepared.targets.clear();
    for (const Column& column : known->columns) prepared.targets.push_back(table.columns[column.name]);
  }
  for (const Column& column : std::span(statement.columns).first(statement.key_count)) {
    if (!tables_[statement.table].columns.contains(column.name))
      return missing_key_column(statement, postgres::quote_name(column.name));
  }
  return {};
}

// Returns whether one has changed.
TaskResult<bool> PostgresDatabase::forget_changed_tables(std::span<const Change> changes) {
  std::set<std::string_view> seen;
  bool has_changed = false;
  for (const Change& change : changes) {
    const std::string& name = change.statement->table;
    if (!tables_.contains(name) || !seen.insert(name).second) continue;
    HW_ASSIGN(const Table table, describe(name));
    if (table.signature == tables_[name].signature) continue;
    has_changed = true;
    tables_.erase(name);
    std::erase_if(prepared_, [&](const auto& entry) { return entry.first->table == name; });
  }
  return has_changed;
}

// -- Transactions --

TaskResult<Outcome> PostgresDatabase::write(std::span<const Change> changes) {
  for (int number = 1;; ++number) {
    HW_TRY(prepare_statements(changes, [&](const Statement& statement) {
      return prepared_.contains(&statement) ? TaskResult<>() : prepare(statement);
    }));
    HW_ASSIGN(Attempt tried, attempt(changes));
    if (!tried.error && !tried.outcome.refusal) return std::move(tried.outcome);
    HW_ASSIGN(const bool has_changed, forget_changed_tables(changes));
    if (has_changed && number == max_attempts) return retriable("the tables are being altered");
    if (has_changed) continue;
    if (tried.error) return std::unexpected(std::move(*tried.error));
    return std::move(tried.outcome);
  }
}

TaskResult<PostgresDatabase::Attempt> PostgresDatabase::attempt(std::span<const Change> changes) {
  parameters_.text.clear();
  parameters_.starts.clear();
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const auto prepared = prepared_.find(changes[index].statement);
    if (prepared == prepared_.end()) continue;
    const auto appended = pg::append_parameters(parameters_, changes[index], prepared->second.targets, *options_);
    if (!appended) return Attempt{.outcome = {.refusal = Refusal{index, appended.error().text}}};
  }
  HW_ASSIGN(const std::vector<Step> steps, send(changes));
  return read_results(steps);
}

TaskResult<std::vector<PostgresDatabase::Step>> PostgresDatabase::send(std::span<const Change> changes) {
  PGconn* native = connection_.native();
  const auto send_query = [&](const char* sql, std::span<const char* const> values) {
    return PQsendQueryParams(native, sql, static_cast<int>(values.size()), nullptr, values.data(), nullptr, nullptr, 0);
  };
  if (PQenterPipelineMode(native) == 0 || send_query(settings_.c_str(), {}) == 0) return connection_.lost();
  std::vector<Step> steps(1);
  std::vector<const char*> values;
  std::set<std::string> tables;
  const Statement* parsed = nullptr;
  auto start = parameters_.starts.begin();
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const Statement* statement = changes[index].statement;
    if (statement != parsed) {
      if (!prepared_.contains(statement)) continue;
      if (PQsendPrepare(native, "", prepared_[statement].sql.c_str(), 0, nullptr) == 0) return connection_.lost();
      steps.push_back({.change = index});
      tables.insert(statement->table);
      parsed = statement;
    }
    values.clear();
    for (; values.size() < statement->columns.size(); ++start)
      values.push_back(*start ? &parameters_.text[**start] : nullptr);
    if (PQsendQueryPrepared(native, "", static_cast<int>(values.size()), values.data(), nullptr, nullptr, 0) == 0)
      return connection_.lost();
    steps.push_back({.change = index, .needs_row = statement->action == Action::amend});
  }
  for (const std::string& table : tables) {
    if (send_query(signature_check, std::array{table.c_str(), tables_[table].signature.c_str()}) == 0)
      return connection_.lost();
    steps.push_back({.checks_table = true});
  }
  if (PQpipelineSync(native) == 0) return connection_.lost();
  HW_TRY(connection_.flush());
  return steps;
}

TaskResult<PostgresDatabase::Attempt> PostgresDatabase::read_results(std::span<const Step> steps) {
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
    if (step.needs_row && rows.status() == PGRES_COMMAND_OK && std::string_view(PQcmdTuples(rows.native())) == "0")
      tried.outcome.unmatched.push_back(*step.change);
    if (rows.status() != PGRES_FATAL_ERROR) continue;
    TaskError error = rows.error();
    if (error.is_retriable()) return std::unexpected(std::move(error));
    const std::string_view state = rows.sql_state();
    // The input functions of some types report a syntax error.
    if (!step.checks_table && (blames_data(state) || (step.change && state == "42601"))) {
      if (options_->hides_values) error.text = fmt::format("PostgreSQL refused the row (SQLSTATE {})", state);
      tried.outcome.refusal = Refusal{step.change, std::move(error.text)};
      continue;
    }
    if (state == "22012") error = retriable("a table is being altered").error();
    if (state == "42P01" || state == "42703") error.kind = TaskError::Kind::retriable;
    tried.error = std::move(error);
  }
  if (PQexitPipelineMode(connection_.native()) == 0) return connection_.lost();
  return tried;
}

Result<std::string> checked_name(std::string_view name, const Options& options) {
  if (name.empty() || name.size() > postgres::max_name_bytes || name.contains('\0') || !is_utf8(name))
    return failure(fmt::format("the name \"{}\" is not 1 to {} bytes of text", printable(name.substr(0, 200)),
                               postgres::max_name_bytes));
  return options.keeps_case ? std::string(name) : http::to_lower(name);
}

TaskResult<std::unique_ptr<Database>> open_database(const Options& options, const TaskContext& context) {
  HW_ASSIGN(postgres::Connection connection, jdbc::open_connection(options.address, context));
  return std::make_unique<PostgresDatabase>(options, std::move(connection));
}

}  // namespace

const Dialect& postgres_dialect() {
  static constexpr Dialect dialect{.max_columns = 1600,
                                   .max_name_parts = 3,
                                   .checked_name = checked_name,
                                   .column_id = [](std::string_view name) { return std::string(name); },
                                   .quote_name = postgres::quote_name,
                                   .open = open_database};
  return dialect;
}

}  // namespace highwater::connect::jdbc_sink
