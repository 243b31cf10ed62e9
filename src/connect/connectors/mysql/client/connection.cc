#include "connect/connectors/mysql/client/connection.h"

#include <fmt/core.h>
#include <poll.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/mysql/client/session.h"

namespace highwater::connect::mysql {
namespace {

Server server_named(std::string text) {
  Server server{.flavor = text.contains("MariaDB") ? Flavor::mariadb : Flavor::mysql, .text = std::move(text)};
  const char* at = server.text.data();
  const char* const end = at + server.text.size();
  for (int part = 0; part < 3; ++part) {
    std::uint8_t number = 0;
    at = std::from_chars(at, end, number).ptr;
    if (at != end) ++at;
    server.release = server.release * 100 + std::min<int>(number, 99);
  }
  return server;
}

std::vector<Field> fields_of(MYSQL_RES* result) {
  std::vector<Field> fields;
  for (const MYSQL_FIELD& field : std::span(mysql_fetch_fields(result), mysql_num_fields(result)))
    fields.push_back({.name = field.name,
                      .origin_database = field.db,
                      .origin_table = field.org_table,
                      .origin_name = field.org_name,
                      .type = static_cast<std::uint8_t>(field.type),
                      .collation = static_cast<std::uint16_t>(field.charsetnr),
                      .length = static_cast<std::uint32_t>(field.length),
                      .decimals = static_cast<std::uint8_t>(field.decimals),
                      .is_unsigned = (field.flags & UNSIGNED_FLAG) != 0,
                      .is_nullable = (field.flags & NOT_NULL_FLAG) == 0,
                      .is_primary_key = (field.flags & PRI_KEY_FLAG) != 0,
                      .is_auto_increment = (field.flags & AUTO_INCREMENT_FLAG) != 0});
  return fields;
}

}  // namespace

std::optional<TlsMode> tls_mode_named(std::string_view name) {
  using enum TlsMode;
  constexpr std::pair<std::string_view, TlsMode> modes[] = {{"disabled", disabled},
                                                            {"disable", disabled},
                                                            {"preferred", preferred},
                                                            {"required", required},
                                                            {"trust", required},
                                                            {"verify_ca", verify_ca},
                                                            {"verify-ca", verify_ca},
                                                            {"verify_identity", verify_identity},
                                                            {"verify-full", verify_identity}};
  for (const auto& [known, mode] : modes)
    if (http::equals_ignoring_case(name, known)) return mode;
  return std::nullopt;
}

int Rows::column(std::string_view name) const {
  const auto found =
      std::ranges::find_if(fields_, [&](const Field& field) { return http::equals_ignoring_case(field.name, name); });
  return found == fields_.end() ? -1 : static_cast<int>(found - fields_.begin());
}

TextCell Rows::cell(int row, int column) const {
  if (row < 0 || row >= size() || column < 0 || std::cmp_greater_equal(column, fields_.size())) return std::nullopt;
  const Extent& extent = cells_[static_cast<std::size_t>(row) * fields_.size() + static_cast<std::size_t>(column)];
  if (extent.is_null) return std::nullopt;
  return std::string_view(bytes_).substr(extent.start, extent.size);
}

std::int64_t Rows::integer(int row, int column) const {
  return whole_number<std::int64_t>(cell(row, column).value_or("")).value_or(0);
}

Connection::Connection(std::unique_ptr<Session> session) : session_(std::move(session)) {}
Connection::Connection(Connection&&) noexcept = default;
Connection& Connection::operator=(Connection&&) noexcept = default;
Connection::~Connection() = default;

TaskResult<Connection> Connection::open(Settings settings, const TaskContext& context) {
  Connection connection(std::make_unique<Session>(std::move(settings), context));
  HW_TRY(connection.session_->log_in());
  // A server can ignore the character set of the login. A global sql_select_limit would cut results in silence.
  HW_TRY(connection.execute("SET NAMES utf8mb4, autocommit = 1, sql_select_limit = 18446744073709551615"));
  HW_ASSIGN(const Rows release, connection.query("SELECT version()"));
  connection.session_->server = server_named(release.text(0, 0));
  return connection;
}

const Server& Connection::server() const { return session_->server; }
std::uint64_t Connection::id() const { return mysql_thread_id(session_->handle); }
bool Connection::uses_tls() const { return session_->uses_tls; }
int Connection::socket() const { return session_->socket(); }
unsigned Connection::last_error_code() const { return session_->last_code; }
std::string_view Connection::last_sql_state() const { return session_->last_state; }

bool Connection::is_closed() {
  // An idle server sends nothing but its last error and the end of the stream.
  pollfd polled{.fd = socket(), .events = POLLIN};
  return polled.fd < 0 || ::poll(&polled, 1, 0) > 0;
}

TaskResult<> Connection::send(std::string_view sql) {
  const Session::Active active(*session_);
  session_->last_code = 0;
  if (mysql_real_query(session_->handle, sql.data(), sql.size()) != 0) return session_->error();
  return {};
}

TaskResult<std::vector<Field>> Connection::open_result() {
  if (mysql_field_count(session_->handle) == 0) return {};
  session_->result = mysql_use_result(session_->handle);
  if (session_->result == nullptr) return session_->error();
  session_->row.resize(mysql_num_fields(session_->result));
  return fields_of(session_->result);
}

TaskResult<bool> Connection::next_result() {
  const Session::Active active(*session_);
  const int state = mysql_next_result(session_->handle);
  if (state > 0) return session_->error();
  return state == 0;
}

TaskResult<std::vector<Field>> Connection::stream(std::string_view sql) {
  HW_TRY(send(sql));
  return open_result();
}

TaskResult<std::span<const TextCell>> Connection::next_row() {
  Session& session = *session_;
  if (session.result == nullptr) return {};
  const Session::Active active(session);
  const char* const* const values = mysql_fetch_row(session.result);
  if (values == nullptr) {
    TaskResult<std::span<const TextCell>> end;
    if (mysql_errno(session.handle) != 0) end = session.error();
    session.free_result();
    return end;
  }
  const unsigned long* const sizes = mysql_fetch_lengths(session.result);
  for (std::size_t column = 0; column < session.row.size(); ++column)
    session.row[column] =
        values[column] == nullptr ? TextCell() : TextCell(std::in_place, values[column], sizes[column]);
  return session.row;
}

TaskResult<> Connection::read_rows(Rows& rows) {
  for (;;) {
    HW_ASSIGN(const auto row, next_row());
    if (row.empty()) return {};
    for (const TextCell& cell : row) {
      const std::string_view text = cell.value_or("");
      if (rows.bytes_.size() + text.size() + rows.cells_.size() * sizeof(Rows::Extent) > Rows::max_buffered_bytes) {
        session_->cut_off();
        return fatal(fmt::format("MySQL: a result is larger than {} bytes", Rows::max_buffered_bytes));
      }
      rows.cells_.push_back(
          {static_cast<std::uint32_t>(rows.bytes_.size()), static_cast<std::uint32_t>(text.size()), !cell});
      rows.bytes_ += text;
    }
  }
}

TaskResult<Rows> Connection::query(std::string_view sql) {
  HW_TRY(send(sql));
  Rows rows;
  for (bool has_result = true; has_result;) {
    HW_ASSIGN(auto fields, open_result());
    if (!fields.empty()) {
      rows = {};
      rows.fields_ = std::move(fields);
      HW_TRY(read_rows(rows));
    }
    HW_ASSIGN(has_result, next_result());
  }
  return rows;
}

TaskResult<Outcome> Connection::execute(std::string_view sql) {
  HW_TRY(send(sql));
  Outcome outcome;
  for (bool has_result = true; has_result;) {
    HW_ASSIGN(const auto fields, open_result());
    if (fields.empty()) outcome.affected_rows += mysql_affected_rows(session_->handle);
    while (session_->result != nullptr) HW_TRY(next_row());
    outcome.warnings += mysql_warning_count(session_->handle);
    HW_ASSIGN(has_result, next_result());
  }
  return outcome;
}

}  // namespace highwater::connect::mysql
