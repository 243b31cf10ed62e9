// A libpq connection over TCP. Text is UTF-8. Every wait ends when the task is cancelled, and when the server has been
// silent for too long without working on a statement.
#pragma once

#include <libpq-fe.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "connect/api/connector.h"

namespace highwater::connect::postgres {

using Settings = std::map<std::string, std::string>;  // by libpq's keywords

struct ConnectionOptions {
  Milliseconds connect_timeout{30'000};
  Milliseconds silence_limit{60'000};
  // Runs format_settings() for the session. Behind a pooler, run them in each transaction instead.
  bool sets_formats = true;
};

enum class Scope : std::uint8_t { session, transaction };

// Statements that make times ISO in UTC, floats exact and bytea hexadecimal. They end with a semicolon.
std::string format_settings(Scope scope);

// Values of TaskError::sql_state.
namespace sql_states {
inline constexpr std::string_view division_by_zero = "22012";
inline constexpr std::string_view undefined_schema = "3F000";
inline constexpr std::string_view insufficient_privilege = "42501";
inline constexpr std::string_view undefined_table = "42P01";
inline constexpr std::string_view duplicate_object = "42710";
inline constexpr std::string_view lock_not_available = "55P03";
inline constexpr std::string_view internal_error = "XX000";
}  // namespace sql_states

class Rows {
 public:
  explicit Rows(PGresult* result = nullptr) : result_(result, PQclear) {}

  explicit operator bool() const { return result_ != nullptr; }
  ExecStatusType status() const { return PQresultStatus(result_.get()); }
  int size() const { return PQntuples(result_.get()); }
  // Empty for null, and outside the result.
  std::string text(int row, int column) const;
  std::int64_t integer(int row, int column) const;
  bool has_column(const std::string& quoted) const { return PQfnumber(result_.get(), quoted.c_str()) >= 0; }
  bool is_null(int row, int column) const { return PQgetisnull(result_.get(), row, column) != 0; }
  bool flag(int row, int column) const { return text(row, column) == "t"; }
  PGresult* native() const { return result_.get(); }
  std::string_view sql_state() const;
  // Retriable for a lost connection, a shutdown, a lack of resources, a deadlock and the like.
  TaskError error() const;

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> result_;
};

class Connection {
 public:
  static TaskResult<Connection> open(Settings settings, const TaskContext& context,
                                     const ConnectionOptions& options = {});

  // The result of the last statement. If that starts a COPY, read_copy() follows.
  TaskResult<Rows> query(const std::string& sql);

  TaskResult<> execute(const std::string& sql);
  // Refuses several statements, so that a condition from elsewhere cannot end the transaction.
  TaskResult<Rows> query_one(const std::string& sql);

  struct CopyData {
    std::string_view bytes;  // valid until the next call; empty if none have arrived
    bool is_end = false;
  };
  TaskResult<CopyData> read_copy(Milliseconds wait);
  TaskResult<> write_copy(std::string_view bytes);

  // Of an idle connection: whether the server has ended it, as after idle_session_timeout. Does not wait.
  bool is_closed();
  // Whether bytes have arrived since the last call.
  bool take_activity() { return std::exchange(has_activity_, false); }
  // For a caller that has waited for the limit on silence itself. Asks on a second connection whether the server is
  // working for this one. If not, or without an answer, the error is retriable.
  TaskResult<> check_silent_server() const;

  // For pipelines, which use libpq directly.
  PGconn* native() const { return connection_.get(); }
  TaskResult<> flush();
  // No Rows at the end of a query's results. A statement's error is in its Rows.
  TaskResult<Rows> next_result();
  std::unexpected<TaskError> lost() const;

 private:
  Connection(PGconn* connection, Settings settings, const TaskContext& context, const ConnectionOptions& options)
      : connection_(connection, PQfinish), settings_(std::move(settings)), options_(options), context_(&context) {}

  TaskResult<> establish();
  TaskResult<Rows> last_result();
  TaskResult<bool> wait_for(short events, Milliseconds time);
  TaskResult<> receive(short events, Milliseconds time);

  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
  std::unique_ptr<char, void (*)(void*)> copied_{nullptr, PQfreemem};
  Settings settings_;
  ConnectionOptions options_;
  const TaskContext* context_;
  Milliseconds silence_{0};  // waited since the socket was last ready
  bool has_activity_ = false;
  bool is_probe_ = false;  // of check_silent_server(), so its own silence is final
};

inline constexpr std::size_t max_name_bytes = 63;  // PostgreSQL cuts longer ones in silence
std::string quote_name(std::string_view name);
std::string quote_text(std::string_view text);
// The same for a session whose standard_conforming_strings is unknown.
std::string quote_literal(std::string_view text);
// libpq reads an empty host or a path as a local socket, where the worker's own account would log in.
bool is_network_host(std::string_view host);

// Statements that lift the server's limits on the time of statements and transactions. They end with a semicolon.
std::string no_timeouts(const Connection& connection, Scope scope);

}  // namespace highwater::connect::postgres
