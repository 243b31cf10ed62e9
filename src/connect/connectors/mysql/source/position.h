// Places in the binlog, and the connector's offset; see docs/dev/formats/connectors.md. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "common/foundation/json/json.h"
#include "connect/connectors/mysql/binlog/gtid.h"

namespace highwater::connect::mysql_source {

inline constexpr std::uint64_t first_event_position = 4;

// Only those of one server can be compared.
struct Coordinates {
  std::string file;
  std::uint64_t position = first_event_position;

  // The digits after the last dot, of which there can be more than six.
  std::uint64_t file_number() const;
  std::string text() const { return file + ":" + std::to_string(position); }
  std::strong_ordering operator<=>(const Coordinates& other) const;
  bool operator==(const Coordinates& other) const = default;
};

// Tells a binlog from another with the same file names. Zero is unknown.
struct Fingerprint {
  std::uint32_t file_time = 0;   // when the file was created, in seconds
  std::uint32_t event_size = 0;  // of the event that ends at the position
  std::uint32_t event_checksum = 0;
};

// Between two transactions.
struct Position {
  Coordinates at;
  std::optional<mysql_binlog::GtidSet> gtids;  // all that precede it; nothing if that is unknown
  std::string server;                          // Server::identity of `at`; empty if it is unknown
  Fingerprint fingerprint;

  // Debezium's members: file, pos and gtids.
  static Result<Position> from_json(const Json& json);
  Json to_json() const;
};

// One whose creation is in the binlog.
struct TemporaryTable {
  std::uint32_t server_id = 0;
  std::uint32_t thread = 0;
  std::string database;
  std::string table;

  auto operator<=>(const TemporaryTable&) const = default;
};

// Debezium's position precedes the transaction of its last event. It has sent that transaction up to these rows.
struct SentRows {
  Position start;
  std::uint64_t event = 0;  // counted from the one that opens the transaction, which is 0
  std::int32_t rows = 0;    // of that event
  std::string transaction;  // its id, if Debezium has sent a BEGIN record for it
};

struct Offset {
  Position position;    // all transactions before it are delivered
  std::string history;  // the id of the last record of the schema history there; empty if it is unknown
  bool is_in_snapshot = false;
  std::set<TemporaryTable> temporary_tables;  // that exist at the position
  // Sessions of this server with a higher id began after the first offset, so their temporary tables are known.
  std::uint32_t first_server_id = 0;
  std::uint32_t last_older_thread = 0;
  std::int64_t history_filter = 0;  // the history has every table that Options::history_filter() admits; 0 if unknown
  // The transaction that is partly delivered, and how many of its changes pass the filters with this checksum.
  std::string open_transaction;
  std::int64_t open_changes = 0;
  std::int64_t open_filter = 0;
  std::optional<SentRows> sent;         // until the stream has passed them, the offset keeps Debezium's form
  std::optional<SentRows> stored_sent;  // that form, if old_offsets.h has restated `sent`
  Coordinates sent_statement;  // its end: Debezium's position follows its last DDL statement, but its GTIDs do not
  // Of the last transaction, for people.
  std::uint32_t time = 0;
  std::uint32_t server_id = 0;

  // Of Debezium's offset and an edited one, only file, pos, gtids, snapshot, event, row and transaction_id count.
  static Result<Offset> from_json(const Json& json);
  Json to_json() const;
};

}  // namespace highwater::connect::mysql_source
