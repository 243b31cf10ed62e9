// What the sink needs of a database. PostgreSQL has one implementation, and MySQL with MariaDB the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/jdbc/sink/statement.h"

namespace highwater::connect::jdbc_sink {

// A change was refused, and nothing was written.
struct Refusal {
  enum class Cause : std::uint8_t {
    value,     // no column would take it
    narrow,    // a wider column or fewer constraints would
    conflict,  // with other rows, in a unique index or a foreign key
    table,     // it fails whatever the record's values are
  };

  std::optional<std::size_t> index;  // no earlier change is at fault, and with 0 that one is; may be unknown
  std::string reason;
  Cause cause = Cause::value;
};

struct Outcome {
  std::optional<Refusal> refusal;
  std::vector<std::size_t> unmatched;  // ascending indexes of the amendments that found no row, and of the
                                       // writes whose row has another value in an identity column
  std::size_t deferred = 0;            // changes at the end that need another transaction; never all
};

// One connection.
class Database {
 public:
  virtual ~Database() = default;
  // In one transaction. The statements must outlive the object. After an error, it must not be used.
  virtual TaskResult<Outcome> write(std::span<const Change> changes) = 0;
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
};

const Dialect& postgres_dialect();
const Dialect& mysql_dialect();
inline const Dialect& dialect_of(const Options& options) {
  return options.address.mysql ? mysql_dialect() : postgres_dialect();
}

// -- For the implementations --

// Calls `prepare` once for each statement. Removals come last, because an insert among the changes may create their
// table. A table that does not fit is no fault of one record, so such an error stays fatal, but it names the record.
TaskResult<> prepare_statements(std::span<const Change> changes,
                                const std::function<TaskResult<>(const Statement&)>& prepare);

// An error that errors.tolerance does not skip.
std::unexpected<TaskError> cannot_write(const Record& record, std::string_view reason);
std::unexpected<TaskError> missing_table(const Statement& statement);
// `quoted` is the name of a column, which is part of the key or may not be added.
std::unexpected<TaskError> missing_key_column(const Statement& statement, std::string_view quoted);
std::unexpected<TaskError> missing_column(const Statement& statement, std::string_view quoted);

}  // namespace highwater::connect::jdbc_sink
