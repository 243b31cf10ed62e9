#include "connect/connectors/postgres/client/connection.h"

#include <fmt/core.h>
#include <poll.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::connect::postgres {
namespace {

constexpr Milliseconds cancel_interval{100};
constexpr Milliseconds longest_probe{10'000};

std::string one_line(std::string_view text) {
  constexpr std::size_t max_bytes = 700;
  return printable(replace_all(replace_all(trim(text).substr(0, max_bytes), "\n", " "), "\t", ""));
}

// Foreign text: libpq gives the SQLSTATE of a failed connection only in its message.
bool is_refused_login(std::string_view message) {
  const auto has = [&](std::string_view part) { return message.contains(part); };
  return std::ranges::any_of(
      std::initializer_list<std::string_view>{
          " 28P01:", " 28000:", " 3D000:", " 42501:", " 22023:", "no password supplied", "certificate",
          "does not support SSL", "invalid ssl", "alert unknown ca", "private key"},
      has);
}

// Foreign text: as above. Empty unless the login, the database's name or the address is at fault.
std::string login_state(std::string_view message) {
  for (const char* state : {"28P01", "28000", "3D000"})
    if (message.contains(fmt::format(" {}:", state))) return state;
  if (message.contains("no password supplied")) return "28P01";
  return is_refused_login(message) || message.contains("FATAL:") ? "" : "08001";
}

}  // namespace

std::string format_settings(Scope scope) {
  std::string statements;
  for (const char* setting : {"DateStyle = ISO", "TimeZone = UTC", "IntervalStyle = iso_8601", "extra_float_digits = 3",
                              "bytea_output = hex", "standard_conforming_strings = on"})
    statements += fmt::format("SET {}{};", scope == Scope::transaction ? "LOCAL " : "", setting);
  return statements;
}

std::string no_timeouts(const Connection& connection, Scope scope) {
  const char* set = scope == Scope::transaction ? "SET LOCAL" : "SET";
  std::string statements = fmt::format("{0} statement_timeout = 0; {0} idle_in_transaction_session_timeout = 0;", set);
  if (PQserverVersion(connection.native()) >= 17'00'00) statements += fmt::format("{} transaction_timeout = 0;", set);
  return statements;
}

std::string Rows::text(int row, int column) const {
  return row < size() && column < PQnfields(result_.get()) ? PQgetvalue(result_.get(), row, column) : "";
}

std::int64_t Rows::integer(int row, int column) const {
  return whole_number<std::int64_t>(text(row, column)).value_or(0);
}

std::string_view Rows::sql_state() const {
  const char* state = PQresultErrorField(result_.get(), PG_DIAG_SQLSTATE);
  return state == nullptr ? "" : state;
}

TaskError Rows::error() const {
  const std::string_view state = sql_state();
  if (state.empty())
    return {TaskError::Kind::retriable, "PostgreSQL: " + one_line(PQresultErrorMessage(result_.get()))};
  const char* message = PQresultErrorField(result_.get(), PG_DIAG_MESSAGE_PRIMARY);
  const auto matches = [&](std::string_view prefix) { return state.starts_with(prefix); };
  // Connection, rollback, resources, operator, lock, object in use, standby.
  const bool may_pass = std::ranges::any_of(
      std::initializer_list<std::string_view>{"08", "40", "53", "57", "55P03", "55006", "25006"}, matches);
  // Foreign text, which is not translated: another session has dropped an object while a catalog function used it.
  const std::string_view words = message == nullptr ? "" : message;
  const bool is_dropped =
      state == sql_states::internal_error &&
      (words.starts_with("cache lookup failed for ") || words.starts_with("could not open relation with OID "));
  return {.kind = may_pass || is_dropped ? TaskError::Kind::retriable : TaskError::Kind::fatal,
          .text = fmt::format("PostgreSQL: {} (SQLSTATE {})", one_line(words), state),
          .sql_state = std::string(state)};
}

TaskResult<Connection> Connection::open(Settings settings, const TaskContext& context,
                                        const ConnectionOptions& options) {
  // The password file, certificate and key of the worker's account are not the connector's. libpq takes them for a
  // setting that is missing or empty.
  if (trim(settings["sslcert"]).empty()) settings["sslcert"] = "/dev/null/none";
  if (trim(settings["sslkey"]).empty()) settings["sslkey"] = settings["sslcert"];
  // libpq would load what precedes it as an engine of OpenSSL.
  if (settings["sslkey"].contains(':')) return fatal("the path of the client's key must not contain a colon");
  settings.insert({{"passfile", "/dev/null/none"},
                   {"gssencmode", "disable"},
                   {"client_encoding", "UTF8"},
                   {"application_name", "highwater-connect"},
                   {"keepalives_idle", "30"},
                   {"keepalives_interval", "10"},
                   {"keepalives_count", "3"}});
  std::vector<const char*> names;
  std::vector<const char*> values;
  for (const auto& [name, value] : settings) {
    names.push_back(name.c_str());
    values.push_back(value.c_str());
  }
  names.push_back(nullptr);
  values.push_back(nullptr);
  Connection connection(PQconnectStartParams(names.data(), values.data(), 0), settings, context, options);
  HW_TRY(connection.establish());
  if (options.sets_formats) HW_TRY(connection.execute(format_settings(Scope::session)));
  return connection;
}

TaskResult<> Connection::establish() {
  PQsetNoticeProcessor(native(), [](void* /*argument*/, const char* /*notice*/) {}, nullptr);
  PQsetErrorVerbosity(native(), PQERRORS_VERBOSE);
  auto state = PQstatus(native()) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
  for (Milliseconds waited{0}; state != PGRES_POLLING_OK;) {
    if (state == PGRES_POLLING_FAILED) {
      const std::string_view message = PQerrorMessage(native());
      // Foreign text: the verbose form ends with a place in the server's source code.
      const std::string text = "PostgreSQL: " + one_line(message.substr(0, message.find("\nLOCATION:")));
      const auto kind = is_refused_login(message) ? TaskError::Kind::fatal : TaskError::Kind::retriable;
      return std::unexpected(TaskError{.kind = kind, .text = text, .sql_state = login_state(message)});
    }
    HW_ASSIGN(const auto is_ready, wait_for(state == PGRES_POLLING_READING ? POLLIN : POLLOUT, cancel_interval));
    if (is_ready) {
      state = PQconnectPoll(native());
    } else if ((waited += cancel_interval) >= options_.connect_timeout) {
      return retriable(fmt::format("PostgreSQL at {} does not respond", PQhost(native())));
    }
  }
  PQsetErrorVerbosity(native(), PQERRORS_TERSE);
  if (PQsetnonblocking(native(), 1) != 0) return lost();
  return {};
}

std::unexpected<TaskError> Connection::lost() const {
  return retriable("PostgreSQL: " + one_line(PQerrorMessage(native())));
}

TaskResult<bool> Connection::wait_for(short events, Milliseconds time) {
  if (context_->is_cancelled()) return retriable("the task is stopping");
  pollfd socket{.fd = PQsocket(native()), .events = events};
  if (socket.fd < 0) return lost();
  return ::poll(&socket, 1, static_cast<int>(time.count())) > 0;
}

TaskResult<> Connection::receive(short events, Milliseconds time) {
  HW_ASSIGN(const bool is_ready, wait_for(events, time));
  // Also if the socket is not ready, because TLS may hold bytes that it has read already.
  if (PQconsumeInput(native()) == 0) return lost();
  has_activity_ = has_activity_ || is_ready;
  silence_ = is_ready ? Milliseconds(0) : silence_ + time;
  if (silence_ < options_.silence_limit) return {};
  silence_ = {};
  return check_silent_server();
}

bool Connection::is_closed() {
  // The server's last message precedes the end of the stream.
  return PQconsumeInput(native()) == 0 || PQconsumeInput(native()) == 0;
}

TaskResult<> Connection::check_silent_server() const {
  const auto silent = retriable(fmt::format("PostgreSQL at {}:{} has not responded for {} ms", PQhost(native()),
                                            PQport(native()), options_.silence_limit.count()));
  if (is_probe_) return silent;
  Settings settings = settings_;
  settings.erase("replication");
  const Milliseconds limit = std::min(options_.silence_limit, longest_probe);
  auto probe = open(std::move(settings), *context_, {limit, limit, false});
  if (!probe) return silent;
  probe->is_probe_ = true;
  // A pooler invents the process id. Then any statement counts that is old enough and may be ours.
  const auto work = probe->query(fmt::format(
      "SELECT wait_event FROM pg_stat_activity WHERE state = 'active' AND pid <> pg_backend_pid() "
      "AND coalesce(wait_event_type, '') NOT IN ('Client', 'Activity') AND CASE WHEN pg_backend_pid() = {} "
      "THEN pid = {} ELSE backend_type = 'client backend' AND application_name = current_setting('application_name') "
      "AND xact_start < now() - interval '{} milliseconds' END",
      PQbackendPID(probe->native()), PQbackendPID(native()), options_.silence_limit.count()));
  // The statement may have ended while the probe logged in.
  if (pollfd socket{.fd = PQsocket(native()), .events = POLLIN}; ::poll(&socket, 1, 0) > 0) return {};
  if (!work || work->size() == 0) return silent;
  context_->log().warn("PostgreSQL has sent nothing for {} ms, but is working{}{}", options_.silence_limit.count(),
                       work->text(0, 0).empty() ? "" : "; it waits for ", work->text(0, 0));
  return {};
}

TaskResult<> Connection::flush() {
  for (int state = PQflush(native()); state != 0; state = PQflush(native())) {
    if (state < 0) return lost();
    // The server stops reading while its results are not read.
    if (auto received = receive(POLLIN | POLLOUT, cancel_interval); !received) return received;
  }
  return {};
}

TaskResult<Rows> Connection::next_result() {
  while (PQisBusy(native()) != 0)
    if (auto received = receive(POLLIN, cancel_interval); !received) return std::unexpected(received.error());
  return Rows(PQgetResult(native()));
}

TaskResult<Rows> Connection::query(const std::string& sql) {
  if (PQsendQuery(native(), sql.c_str()) == 0) return lost();
  return last_result();
}

TaskResult<Rows> Connection::query_one(const std::string& sql) {
  if (PQsendQueryParams(native(), sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0) == 0) return lost();
  return last_result();
}

TaskResult<Rows> Connection::last_result() {
  if (auto sent = flush(); !sent) return std::unexpected(sent.error());
  TaskResult<Rows> last;
  for (;;) {
    auto rows = next_result();
    if (!rows || !*rows) return rows || !last ? std::move(last) : std::move(rows);
    if (rows->status() == PGRES_COPY_OUT || rows->status() == PGRES_COPY_BOTH) return rows;
    if (!last) continue;
    if (rows->status() == PGRES_FATAL_ERROR) {
      last = std::unexpected(rows->error());
    } else {
      last = std::move(rows);
    }
  }
}

TaskResult<> Connection::execute(const std::string& sql) {
  HW_TRY(query(sql));
  return {};
}

TaskResult<Connection::CopyData> Connection::read_copy(Milliseconds wait) {
  char* bytes = nullptr;
  int size = PQgetCopyData(native(), &bytes, 1);
  if (size == 0) {
    if (auto received = receive(POLLIN, wait); !received) return std::unexpected(received.error());
    size = PQgetCopyData(native(), &bytes, 1);
  }
  copied_.reset(bytes);
  if (size >= 0) return CopyData{.bytes = {bytes, static_cast<std::size_t>(size)}};
  if (size != -1) return lost();
  for (;;) {
    HW_ASSIGN(const auto rows, next_result());
    if (!rows || rows.status() == PGRES_COPY_IN) return CopyData{.is_end = true};
    if (rows.status() == PGRES_FATAL_ERROR) return std::unexpected(rows.error());
  }
}

TaskResult<> Connection::write_copy(std::string_view bytes) {
  if (PQputCopyData(native(), bytes.data(), static_cast<int>(bytes.size())) != 1) return lost();
  return flush();
}

std::string quote_name(std::string_view name) { return '"' + replace_all(name, "\"", "\"\"") + '"'; }
std::string quote_text(std::string_view text) { return '\'' + replace_all(text, "'", "''") + '\''; }

std::string quote_literal(std::string_view text) {
  return (text.contains('\\') ? "E" : "") + quote_text(replace_all(text, "\\", "\\\\"));
}

bool is_network_host(std::string_view host) {
  return !host.empty() && host.find_first_of("/@, ") == std::string_view::npos;
}

}  // namespace highwater::connect::postgres
