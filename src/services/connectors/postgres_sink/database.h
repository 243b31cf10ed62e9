// One connection of the sink. A transaction is one pipeline with unnamed statements and local settings, so it needs
// nothing of an earlier session, and the server infers the types of its parameters from the columns as they are now.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "services/connectors/postgres_sink/statement.h"

namespace highwater::connect::postgres_sink {

// The data of a change does not fit, and nothing was written.
struct Refusal {
  std::optional<std::size_t> index;  // unknown if a deferred constraint failed
  std::string reason;
};

struct Outcome {
  std::optional<Refusal> refusal;
  std::vector<std::size_t> unmatched;  // ascending indexes of the amendments that found no row
};

class Database {
 public:
  static TaskResult<Database> open(const Options& options, const TaskContext& context);

  // In one transaction. The statements must outlive the object. After an error, it must not be used.
  TaskResult<Outcome> write(std::span<const Change> changes);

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

  Database(const Options& options, postgres::Connection connection)
      : options_(&options),
        settings_(jdbc::transaction_settings(options.address)),
        connection_(std::move(connection)) {}

  TaskResult<Table> describe(const std::string& table);
  TaskResult<> prepare(const Statement& statement);
  TaskResult<> prepare_all(std::span<const Change> changes);
  TaskResult<bool> forget_changed_tables(std::span<const Change> changes);
  TaskResult<Attempt> attempt(std::span<const Change> changes);
  TaskResult<std::vector<Step>> send(std::span<const Change> changes);
  TaskResult<Attempt> read_results(std::span<const Step> steps);

  const Options* options_;
  std::string settings_;
  postgres::Connection connection_;
  // As last described. A transaction commits only if its tables still have these signatures.
  std::map<std::string, Table> tables_;
  std::map<const Statement*, std::vector<Target>> targets_;  // of the statements whose table is in tables_
  Parameters parameters_;
};

}  // namespace highwater::connect::postgres_sink
