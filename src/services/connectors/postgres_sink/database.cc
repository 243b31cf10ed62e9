#include "services/connectors/postgres_sink/database.h"

#include <fmt/core.h>

#include <array>
#include <set>

#include "foundation/base/try.h"

namespace highwater::connect::postgres_sink {
namespace {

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

// A table that does not fit is no fault of one record, so the error stays fatal, but it says which record needs it.
std::unexpected<TaskError> at_record(TaskError error, const Record& record) {
  if (error.is_retriable()) return std::unexpected(std::move(error));
  const kafka::Received& origin = *record.origin;
  return fatal(fmt::format("Cannot write the record at topic {}, partition {}, offset {}: {}", origin.topic,
                           origin.partition, origin.offset, error.text));
}

bool removes(const Statement& statement) {
  return statement.action == Action::remove || statement.action == Action::truncate;
}

}  // namespace

TaskResult<Database> Database::open(const Options& options, const TaskContext& context) {
  HW_ASSIGN(postgres::Connection connection, jdbc::open_connection(options.address, context));
  return Database(options, std::move(connection));
}

// -- Tables --

TaskResult<Database::Table> Database::describe(const std::string& table) {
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
TaskResult<> Database::prepare(const Statement& statement) {
  HW_ASSIGN(Table table, describe(statement.table));
  const Statement& complete = statement.complete != nullptr ? *statement.complete : statement;
  std::string changes;
  if (table.columns.empty()) {
    if (!options_->creates_tables)
      return fatal(fmt::format("the table {} does not exist, and creating tables is disabled", statement.table));
    if (removes(statement)) return {};
    changes = create_table_sql(complete, *options_) + ";";
  }
  for (const Column& column : std::span(statement.columns).subspan(statement.key_count)) {
    if (table.columns.contains(column.name) || (table.columns.empty() && !options_->adds_columns)) continue;
    if (!options_->adds_columns) {
      return fatal(fmt::format("the table {} has no column {}, and adding columns is disabled", statement.table,
                               postgres::quote_name(column.name)));
    }
    changes += add_column_sql(statement, column, *options_) + ";";
  }
  if (!changes.empty()) {
    // IF NOT EXISTS alone does not keep two tasks from creating a table at once.
    HW_TRY(connection_.execute(fmt::format("{}; SELECT pg_advisory_xact_lock(hashtext({})); {}", settings_,
                                           jdbc::literal(statement.table), changes)));
    HW_ASSIGN(table, describe(statement.table));
  }
  tables_[statement.table] = table;
  targets_[&statement];
  for (auto& [known, targets] : targets_) {
    if (known->table != statement.table) continue;
    targets.clear();
    for (const Column& column : known->columns) targets.push_back(table.columns[column.name]);
  }
  for (const Column& column : std::span(statement.columns).first(statement.key_count)) {
    if (!tables_[statement.table].columns.contains(column.name))
      return fatal(fmt::format("the table {} has no column {} for the primary key", statement.table,
                               postgres::quote_name(column.name)));
  }
  return {};
}

TaskResult<> Database::prepare_all(std::span<const Change> changes) {
  // Removals come second, because an insert among the changes may create their table.
  for (const bool removals : {false, true}) {
    std::set<const Statement*> seen;
    for (const Change& change : changes) {
      const Statement* statement = change.statement;
      if (removes(*statement) != removals || targets_.contains(statement) || !seen.insert(statement).second) continue;
      if (auto done = prepare(*statement); !done) return at_record(done.error(), *change.record);
    }
  }
  return {};
}

// Returns whether one has changed.
TaskResult<bool> Database::forget_changed_tables(std::span<const Change> changes) {
  std::set<std::string_view> seen;
  bool has_changed = false;
  for (const Change& change : changes) {
    const std::string& name = change.statement->table;
    if (!tables_.contains(name) || !seen.insert(name).second) continue;
    HW_ASSIGN(const Table table, describe(name));
    if (table.signature == tables_[name].signature) continue;
    has_changed = true;
    tables_.erase(name);
    std::erase_if(targets_, [&](const auto& entry) { return entry.first->table == name; });
  }
  return has_changed;
}

// -- Transactions --

TaskResult<Outcome> Database::write(std::span<const Change> changes) {
  for (int number = 1;; ++number) {
    HW_TRY(prepare_all(changes));
    HW_ASSIGN(Attempt tried, attempt(changes));
    if (!tried.error && !tried.outcome.refusal) return std::move(tried.outcome);
    HW_ASSIGN(const bool has_changed, forget_changed_tables(changes));
    if (has_changed && number == max_attempts) return retriable("the tables are being altered");
    if (has_changed) continue;
    if (tried.error) return std::unexpected(std::move(*tried.error));
    return std::move(tried.outcome);
  }
}

TaskResult<Database::Attempt> Database::attempt(std::span<const Change> changes) {
  parameters_.text.clear();
  parameters_.starts.clear();
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const auto targets = targets_.find(changes[index].statement);
    if (targets == targets_.end()) continue;
    const auto appended = append_parameters(parameters_, changes[index], targets->second, *options_);
    if (!appended) return Attempt{.outcome = {.refusal = Refusal{index, appended.error().text}}};
  }
  HW_ASSIGN(const std::vector<Step> steps, send(changes));
  return read_results(steps);
}

TaskResult<std::vector<Database::Step>> Database::send(std::span<const Change> changes) {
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
      if (!targets_.contains(statement)) continue;
      if (PQsendPrepare(native, "", statement->sql.c_str(), 0, nullptr) == 0) return connection_.lost();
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

TaskResult<Database::Attempt> Database::read_results(std::span<const Step> steps) {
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

}  // namespace highwater::connect::postgres_sink
