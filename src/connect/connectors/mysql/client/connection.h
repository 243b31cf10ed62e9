// A connection to MySQL 5.7 or later, or MariaDB 10.5 or later, through MariaDB's client library. It uses TCP only, and
// reads neither option files nor files that the server asks for. Text is utf8mb4. Every wait ends when the task is
// cancelled, and when the server has been silent for too long without working on a statement.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/connector.h"

namespace highwater::connect::mysql {

enum class Flavor : std::uint8_t { mysql, mariadb };

struct Server {
  Flavor flavor = Flavor::mysql;
  int release = 0;  // 80400 for 8.4.0, 101119 for 10.11.19
  std::string text;

  bool is_mariadb() const { return flavor == Flavor::mariadb; }
  bool is_mysql_since(int first) const { return flavor == Flavor::mysql && release >= first; }
};

// From `required` on, a server without TLS is refused before the login.
enum class TlsMode : std::uint8_t { disabled, preferred, required, verify_ca, verify_identity };

// In any case. Also MariaDB's disable, trust, verify-ca and verify-full.
std::optional<TlsMode> tls_mode_named(std::string_view name);

struct Settings {
  std::string host;
  std::uint16_t port = 3306;
  std::string user;
  std::string password;
  std::string database;  // may be empty

  TlsMode tls = TlsMode::preferred;
  // PEM files, which the caller has checked against TaskContext::files(). Without ca_file, the system's are trusted.
  std::string ca_file;
  std::string certificate_file;
  std::string key_file;
  std::string key_password;

  Milliseconds connect_timeout{30'000};
  Milliseconds silence_limit{60'000};
  bool allows_several_statements = false;  // in one call, separated by semicolons
  bool counts_matched_rows = false;        // affected_rows includes rows that an UPDATE left as they were
};

inline constexpr std::uint16_t binary_collation = 63;

// A column of a result.
struct Field {
  std::string name;  // the alias, if there is one
  // Empty for an expression.
  std::string origin_database;
  std::string origin_table;
  std::string origin_name;
  std::uint8_t type = 0;        // enum_field_types of the protocol
  std::uint16_t collation = 0;  // binary_collation for bytes, numbers and times
  std::uint32_t length = 0;     // the longest text in bytes
  std::uint8_t decimals = 0;
  bool is_unsigned = false;
  bool is_nullable = true;
  bool is_primary_key = false;
  bool is_auto_increment = false;
};

// In the text protocol: numbers and times as text, BIT and binary strings as bytes. Nothing for NULL.
using TextCell = std::optional<std::string_view>;

struct Outcome {
  std::uint64_t affected_rows = 0;
  unsigned warnings = 0;  // SHOW WARNINGS has them
};

// A result in memory, of at most max_buffered_bytes.
class Rows {
 public:
  static constexpr std::size_t max_buffered_bytes = std::size_t{1} << 30;

  int size() const { return fields_.empty() ? 0 : static_cast<int>(cells_.size() / fields_.size()); }
  const std::vector<Field>& fields() const { return fields_; }
  // -1 if there is none of this name.
  int column(std::string_view name) const;
  // Nothing for NULL, and outside the result.
  TextCell cell(int row, int column) const;
  bool is_null(int row, int column) const { return !cell(row, column); }
  std::string text(int row, int column) const { return std::string(cell(row, column).value_or("")); }
  // 0 for anything but a number.
  std::int64_t integer(int row, int column) const;

 private:
  friend class Connection;
  struct Extent {
    std::uint32_t start = 0;
    std::uint32_t size = 0;
    bool is_null = false;
  };
  std::vector<Field> fields_;
  std::vector<Extent> cells_;
  std::string bytes_;
};

// Where a replica asks the server to begin.
struct BinlogRequest {
  std::uint32_t server_id = 0;  // the server ends another stream with the same id
  std::string file;
  std::uint64_t position = 4;
  // If set, replaces file and position: the stream has what this does not contain. From GtidSet::dump_argument().
  std::optional<std::string> gtids;
  Milliseconds heartbeat{5'000};  // lowered to a third of the limit on silence
  bool wants_statements = false;  // MariaDB's annotations of row events
};

// The server's codes that callers branch on.
namespace error_code {
inline constexpr unsigned database_access_denied = 1044;
inline constexpr unsigned access_denied = 1045;
inline constexpr unsigned unknown_database = 1049;
inline constexpr unsigned unknown_column = 1054;
inline constexpr unsigned duplicate_column = 1060;
inline constexpr unsigned duplicate_key = 1062;
inline constexpr unsigned table_access_denied = 1142;
inline constexpr unsigned unknown_table = 1146;
inline constexpr unsigned lock_wait_timeout = 1205;
inline constexpr unsigned deadlock = 1213;
inline constexpr unsigned privilege_needed = 1227;
inline constexpr unsigned binlog_unreadable = 1236;  // also a purged one
inline constexpr unsigned table_definition_changed = 1412;
}  // namespace error_code

// Errors are retriable for a lost connection, a shutdown, a read-only server, a lack of resources, a deadlock and the
// like. After an error of the server the connection can be used further, unless is_closed().
class Connection {
 public:
  // The session has the server's sql_mode and time zone, and autocommit.
  static TaskResult<Connection> open(Settings settings, const TaskContext& context);
  Connection(Connection&&) noexcept;
  Connection& operator=(Connection&&) noexcept;
  // Does not wait, even within a result. The server rolls back an open transaction.
  ~Connection();

  const Server& server() const;
  std::uint64_t id() const;  // as in KILL and the process list
  bool uses_tls() const;

  // With several statements: the last result that has columns, or the first error.
  TaskResult<Rows> query(std::string_view sql);
  // Discards rows. With several statements: the sums, or the first error.
  TaskResult<Outcome> execute(std::string_view sql);

  // Starts one statement whose rows are not buffered. Call next_row() until the end, before any other statement. The
  // server gives up after net_write_timeout if the rows are not read.
  TaskResult<std::vector<Field>> stream(std::string_view sql);
  // Valid until the next call. Empty at the end.
  TaskResult<std::span<const TextCell>> next_row();

  // Turns the connection into a stream of events; only next_event() may follow. Returns whether the events before the
  // first format description have checksums, for the decoder. A purged position is an error of next_event().
  TaskResult<bool> start_binlog(const BinlogRequest& request);
  // One event with header and checksum, of up to 1 GiB, valid until the next call. Empty if none is complete after
  // `wait`, which may be 0; then socket() becomes readable when there is more. A retriable error if not even a
  // heartbeat has come for the limit on silence.
  TaskResult<std::string_view> next_event(Milliseconds wait);
  int socket() const;

  // Of the last error: the server's code, one from 2000 to 2999 of the library, or 0. And its SQLSTATE.
  unsigned last_error_code() const;
  std::string_view last_sql_state() const;
  // Of an idle connection: whether it was lost, or the server has ended it as after wait_timeout. Does not wait.
  bool is_closed();

 private:
  class Session;
  explicit Connection(std::unique_ptr<Session> session);

  TaskResult<> send(std::string_view sql);
  // No fields if the statement has no rows.
  TaskResult<std::vector<Field>> open_result();
  TaskResult<> read_rows(Rows& rows);
  TaskResult<bool> next_result();
  TaskResult<std::string_view> event_of(std::string_view message);

  std::unique_ptr<Session> session_;
};

}  // namespace highwater::connect::mysql
