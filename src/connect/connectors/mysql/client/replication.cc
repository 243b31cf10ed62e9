// A Connection as a replica. Source: the "Replication Protocol" pages of both servers.
#include <errmsg.h>
#include <fmt/core.h>
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <limits>

#include "common/foundation/base/try.h"
#include "connect/api/scanning.h"
#include "connect/connectors/mysql/client/connection.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/client/session.h"

namespace highwater::connect::mysql {
namespace {

constexpr int dump_by_gtids = 30;  // COM_BINLOG_DUMP_GTID, which MariaDB's library does not name
constexpr std::uint16_t send_annotations = 2;
constexpr std::uint64_t first_position = 4;

std::string position_command(const BinlogRequest& request, const Server& server) {
  std::string command;
  append_little_endian(command, request.gtids ? first_position : request.position, 4);
  append_little_endian(command, request.wants_statements && server.is_mariadb() ? send_annotations : 0, 2);
  append_little_endian(command, request.server_id, 4);
  return request.gtids ? command : command + request.file;
}

std::string gtid_command(const BinlogRequest& request) {
  const std::string gtids = request.gtids->empty() ? std::string(8, '\0') : *request.gtids;
  std::string command;
  append_little_endian(command, 0, 2);  // flags
  append_little_endian(command, request.server_id, 4);
  append_little_endian(command, 0, 4);  // the length of a file name
  append_little_endian(command, first_position, 8);
  append_little_endian(command, gtids.size(), 4);
  return command + gtids;
}

std::string replica_variables(const BinlogRequest& request, const Server& server, Milliseconds heartbeat) {
  // MySQL 8.0.26 renamed them.
  std::string sql = fmt::format(
      "SET @master_binlog_checksum = @@global.binlog_checksum, @source_binlog_checksum = @@global.binlog_checksum, "
      "@master_heartbeat_period = {0}, @source_heartbeat_period = {0}",
      std::chrono::nanoseconds(heartbeat).count());
  if (!server.is_mariadb()) return sql;
  sql += ", @mariadb_slave_capability = 4";  // GTID events
  // In strict mode, a GTID that the server never had is an error even if it has later ones.
  if (request.gtids) sql += ", @slave_gtid_strict_mode = 1, @slave_connect_state = " + quote_text(*request.gtids);
  return sql;
}

}  // namespace

TaskResult<bool> Connection::start_binlog(const BinlogRequest& request) {
  if (request.server_id == 0) return fatal("MySQL: a replica's server id must not be 0");
  if (!request.gtids && request.position > std::numeric_limits<std::uint32_t>::max())
    return fatal(fmt::format("MySQL: the binlog {} cannot be read from position {}, which is beyond 4 GiB",
                             request.file, request.position));
  const Milliseconds heartbeat =
      std::max(Milliseconds(1), std::min(request.heartbeat, session_->settings.silence_limit / 3));
  HW_TRY(execute(replica_variables(request, server(), heartbeat)));
  HW_ASSIGN(const Rows checksum, query("SELECT @master_binlog_checksum"));

  const bool sends_gtids = request.gtids && !server().is_mariadb();
  const std::string command = sends_gtids ? gtid_command(request) : position_command(request, server());
  const auto code = static_cast<enum_server_command>(sends_gtids ? dump_by_gtids : COM_BINLOG_DUMP);
  const my_bool leaves_response_unread = 1;
  const Session::Active active(*session_);
  MYSQL* const handle = session_->handle;
  if (handle->methods->db_command(handle, code, command.data(), command.size(), leaves_response_unread, nullptr) != 0)
    return session_->error();
  session_->binlog.emplace();
  session_->binlog_heard = Milliseconds(monotonic_ms());
  return checksum.text(0, 0) != "NONE";
}

TaskResult<std::string_view> Connection::next_event(Milliseconds wait) {
  Session& session = *session_;
  for (std::optional<Milliseconds> begun;;) {
    HW_ASSIGN(const auto message, or_fatal(session.binlog->next(), "MySQL: "));
    if (message) return event_of(*message);
    HW_ASSIGN(const std::size_t size, session.receive(session.binlog->space()));
    const Milliseconds now = Milliseconds(monotonic_ms());
    if (size > 0) {
      session.binlog->received(size);
      session.binlog_heard = now;
      continue;
    }
    if (now - session.binlog_heard >= session.settings.silence_limit) return session.silence_error();
    if (!begun) begun = now;
    if (now - *begun >= wait) return {};
    HW_TRY(session.wait_for(POLLIN, wait - (now - *begun)));
  }
}

TaskResult<std::string_view> Connection::event_of(std::string_view message) {
  constexpr std::size_t state_bytes = 6;  // '#' and the SQLSTATE
  if (message.size() > 1 && message[0] == '\0') return message.substr(1);
  if (message.size() < 3 || message[0] != '\xFF')
    return session_->server_error(CR_SERVER_LOST, "HY000", "the server has ended the binlog stream");
  const unsigned code = static_cast<unsigned char>(message[1]) + 256U * static_cast<unsigned char>(message[2]);
  message.remove_prefix(3);
  if (message.size() < state_bytes || message[0] != '#') return session_->server_error(code, "HY000", message);
  return session_->server_error(code, message.substr(1, state_bytes - 1), message.substr(state_bytes));
}

}  // namespace highwater::connect::mysql
