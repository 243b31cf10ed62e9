// Collects the events of one transaction, or of one statement outside a transaction. Only its end tells whether its
// rows count: the binlog can have rows that were rolled back, wholly or to a savepoint, and those of an XA transaction
// precede the decision. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "connect/connectors/mysql/binlog/event.h"
#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/source/options.h"
#include "connect/connectors/mysql/source/position.h"

namespace highwater::connect::mysql_source {

// A row event of a table that the connector reads.
struct StoredRows {
  // Its views point into this object.
  mysql_binlog::Rows view() const;

  std::shared_ptr<const mysql_binlog::TableMap> table;
  mysql_binlog::Rows flags;  // without table and views
  std::string bytes;         // the two bitmaps, then the images
  std::uint32_t before_size = 0;
  std::uint32_t after_size = 0;
};

// DDL, or a change that was logged as a statement.
struct Statement {
  std::string sql;  // in UTF-8
  mysql_schema::Session session;
  std::string problem;  // why `sql` may not be what the server has read
  std::uint32_t server_id = 0;
  std::uint32_t thread = 0;
  // It has used a temporary table or CONNECTION_ID(), or an earlier statement of its stored procedure has.
  bool is_thread_specific = false;
  bool is_incident = false;  // no statement, but the server's report of changes that its binlog lacks; see `problem`
};

// For include.query.
struct RowsStatement {
  std::string sql;
};

struct Entry {
  std::uint64_t index = 0;  // among the events of the transaction
  std::uint64_t position = 0;
  std::uint32_t time = 0;
  std::variant<StoredRows, Statement, RowsStatement> body;
};

// What a transaction has changed.
struct Content {
  bool is_undone(const Entry& entry) const;

  Coordinates start;
  std::uint32_t file_time = 0;
  std::optional<std::uint32_t> thread;
  std::vector<Entry> entries;
  std::size_t bytes = 0;    // of `entries`
  bool is_dropped = false;  // there were too many entries, so they must be read again
  // The ranges of indexes whose rows were rolled back: ascending, disjoint, and without their ends.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> undone;
};

struct Transaction {
  enum class Kind : std::uint8_t {
    none,  // only the position has moved
    complete,
    xa_prepare,
    xa_commit,  // the content is that of the xa_prepare with this `xid`
    xa_rollback,
  };

  // As in Debezium: the GTID, or the coordinates of BEGIN.
  std::string id() const;

  Kind kind = Kind::none;
  Content content;
  std::uint64_t begin_position = 0;
  std::uint64_t last_index = 0;  // as Entry::index
  Coordinates end;
  Fingerprint fingerprint;
  std::optional<mysql_binlog::Gtid> gtid;
  std::optional<mysql_binlog::GtidSet> previous_gtids;  // at the start of a file
  std::string xid;
  std::uint32_t server_id = 0;
  std::uint32_t time = 0;      // of the last event
  std::int64_t commit_us = 0;  // 0 if the binlog does not have it
};

class TransactionBuilder {
 public:
  enum class Keep : std::uint8_t { small, all, statements };
  static constexpr std::size_t max_kept_bytes = 2 << 20;  // with Keep::small
  static constexpr std::size_t max_savepoints = 1
                                                << 20;  // that one transaction can roll back to; and as many rollbacks

  TransactionBuilder(const Options& options, const mysql_schema::Server& dialect, Keep keep)
      : options_(&options), keep_(keep), classifier_(dialect) {}

  // `start` is where the event begins in `file`. True if the transaction has ended; `end`, `fingerprint` and
  // `content.file_time` are left to the caller. The next call begins a new one.
  Result<bool> add(const mysql_binlog::Event& event, const std::string& file, std::uint64_t start);
  Transaction& transaction() { return transaction_; }
  bool is_open() const { return state_ != State::outside; }
  // Also keeps the updates and deletes of these tables; see Cascades.
  void keep_parents(std::set<TableId> parents);

 private:
  enum class State : std::uint8_t { outside, after_gtid, inside };

  void begin(const mysql_binlog::Header& header, const std::string& file);
  bool end(Transaction::Kind kind);
  Result<bool> add_outside(const mysql_binlog::Event& event);
  Result<bool> add_query(const mysql_binlog::Header& header, const mysql_binlog::Query& query);
  Result<bool> add_control(const mysql_binlog::Query& query);
  Result<void> roll_back_to(const std::string& savepoint);
  void add_rows(const mysql_binlog::Rows& rows);
  bool has_room(std::size_t bytes);
  void push(decltype(Entry::body) body);

  struct MappedTable {
    std::uint64_t serial = 0;
    std::shared_ptr<const mysql_binlog::TableMap> map;  // null if no rows of the table are kept
    bool is_read = false;
  };

  const Options* options_;
  Keep keep_;
  std::set<TableId> parents_;
  mysql_schema::Catalog classifier_;  // stays empty
  State state_ = State::outside;
  Transaction transaction_;
  bool is_alter_pending_ = false;  // the statement only announces an ALTER, or takes that back
  std::uint64_t index_ = 0;
  std::uint64_t position_ = 0;
  std::deque<std::pair<std::size_t, std::uint64_t>> savepoints_;  // the hash of the name, and the index
  std::unordered_map<std::uint64_t, MappedTable> tables_;         // by the id in row events
};

}  // namespace highwater::connect::mysql_source
