// The binlog events of MySQL and MariaDB, as Decoder returns them. Views and pointers are valid until its next call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "connect/connectors/mysql/binlog/gtid.h"
#include "connect/connectors/mysql/binlog/table_map.h"

namespace highwater::connect::mysql_binlog {

struct Header {
  static constexpr std::size_t bytes = 19;

  std::uint32_t timestamp = 0;  // seconds since 1970, at the start of the statement
  std::uint8_t type = 0;
  std::uint32_t server_id = 0;  // of the server where the change was first made
  std::uint32_t size = 0;
  // Where the next event of the file begins, modulo 2^32. It is 0 in events that the server makes up for the stream.
  // MariaDB 11.4 also leaves it 0 within a transaction. The events of a compressed transaction have the size and the
  // next_position of the whole.
  std::uint32_t next_position = 0;
  std::uint16_t flags = 0;

  bool is_artificial() const { return (flags & 0x20U) != 0; }
};

struct FormatDescription {
  bool follows_start = false;  // of the server, which has ended all sessions; only for a reader that enters the file
};

// Also the first event of a stream.
struct Rotate {
  std::string_view file;
  std::uint64_t position = 0;
};

// The sender has reached this position, also past transactions that it skipped by GTID.
struct Heartbeat {
  std::string_view file;
  std::uint64_t position = 0;
};

// BEGIN, COMMIT, ROLLBACK, SAVEPOINT, XA and DDL; with binlog_format=STATEMENT or MIXED also DML and LOAD DATA.
struct Query {
  std::string_view database;  // the session's default; may be empty
  std::string_view sql;       // in the character set of client_collation
  std::uint32_t thread_id = 0;
  std::uint16_t error_code = 0;  // not 0 if the statement failed after it had changed something
  std::optional<std::uint64_t> sql_mode;
  // Ids of collations; 0 if the event has none.
  std::uint16_t client_collation = 0;
  std::uint16_t server_collation = 0;
  std::optional<bool> explicit_defaults_for_timestamp;
};

// With binlog_alter_two_phase, MariaDB logs an ALTER at its start, and again at its commit or rollback.
enum class AlterPhase : std::uint8_t { none, start, commit, rollback };

// A GTID event, which begins each transaction and each DDL statement. In MySQL, the Query BEGIN or XA START follows for
// a transaction. In MariaDB this event replaces it.
struct GroupStart {
  std::optional<Gtid> gtid;                       // none with gtid_mode=OFF
  std::int64_t original_commit_microseconds = 0;  // MySQL 8: since 1970. Otherwise 0
  // MariaDB only:
  bool opens_transaction = false;  // else one statement follows, without a commit
  AlterPhase alter_phase = AlterPhase::none;
};

// What precedes this file: MySQL's PREVIOUS_GTIDS or MariaDB's GTID_LIST. MariaDB also makes one up, with
// Header::is_artificial(), after it has skipped to the requested GTIDs.
struct PreviousGtids {
  GtidSet gtids;
};

// XID: the commit of a transaction.
struct Commit {};

// Ends the group with the rows of an XA transaction. Unless is_one_phase, a later group commits it or rolls it back.
struct XaPrepare {
  bool is_one_phase = false;
};

struct TableMapped {
  const TableMap* table = nullptr;
};

enum class RowChange : std::uint8_t { insert, update, remove };

// Read with a RowReader. Nothing is decoded or decompressed before that, so other tables' events cost little.
struct Rows {
  const TableMap* table = nullptr;
  RowChange change = RowChange::insert;
  bool ignores_foreign_keys = false;  // foreign_key_checks=0
  bool is_compressed = false;
  bool has_partial_json = false;
  std::string_view before_columns;  // bitmaps of the columns in the images
  std::string_view after_columns;
  std::string_view images;
};

// ROWS_QUERY or ANNOTATE_ROWS: the statement that caused the following row events.
struct RowsQuery {
  std::string_view sql;
};

// The server made changes that the binlog lacks.
struct Incident {
  std::uint16_t code = 0;
  std::string_view message;
};

// INTVAR, RAND, USER_VAR, or a block of LOAD DATA's file: only a change that is logged as a statement has these. That
// statement follows as a Query. It can also be DDL, such as an ALTER TABLE that uses a variable.
struct StatementContext {};

// An event that says nothing about data, such as STOP, BINLOG_CHECKPOINT or one that is flagged as ignorable.
struct Ignored {};

struct Event {
  Header header;
  std::variant<Ignored, FormatDescription, Rotate, Heartbeat, Query, GroupStart, PreviousGtids, Commit, XaPrepare,
               TableMapped, Rows, RowsQuery, Incident, StatementContext>
      body;
};

}  // namespace highwater::connect::mysql_binlog
