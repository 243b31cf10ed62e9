// The table definitions of a server at one position of its binlog. It follows the statements of query events and of
// SHOW CREATE, for MySQL 5.7 to 9 and MariaDB, and does no I/O. The same statements with the same sessions give the
// same catalog, so a schema history is replayed through apply(). A copy shares the tables and is independent.
//
// The server has already accepted each statement, so this is no validator. Limits: 4,096 columns and 256 indexes a
// table. Time is linear in the statement's length, plus the table's size for each clause.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"
#include "connect/connectors/mysql/schema/table.h"
#include "serde/cdc/column_ids.h"

namespace highwater::connect::mysql_schema {

struct Server {
  bool mariadb = false;
  int version = 80400;  // 8.4.0; 101106 is 10.11.6. It decides which versioned comments count
  // With 1 and 2, names are compared in lower case. With 1, they are also reported in lower case.
  int lower_case_table_names = 0;
  std::string charset = "utf8mb4";  // character_set_server
};

// Bits of sql_mode as a query event has it. They are the same in MySQL and MariaDB.
constexpr std::uint64_t mode_real_as_float = 1;
constexpr std::uint64_t mode_ansi_quotes = 1 << 2;
constexpr std::uint64_t mode_oracle = 1 << 9;
constexpr std::uint64_t mode_maxdb = 1 << 12;
constexpr std::uint64_t mode_no_backslash_escapes = 1 << 20;

// What a statement's meaning depends on. The defaults suit the output of SHOW CREATE under an empty sql_mode.
struct Session {
  std::string database = {};
  std::uint64_t sql_mode = 0;
  bool explicit_defaults_for_timestamp = true;
  std::string server_charset = {};  // the session's character_set_server; empty: Server::charset
  bool failed = false;              // the query event has an error code
  // A TINYINT that is redefined as BOOLEAN stays one, so that its field keeps its type. Older histories lack this.
  bool keeps_tinyint = false;
  cdc::OtherIds column_ids = {};  // for the table that it creates, from before the history began
};

struct TableChange {
  enum class Kind : std::uint8_t { create, alter, drop };
  Kind kind = Kind::create;
  TableId id = {};
  std::optional<TableId> previous_id = {};  // of a renamed table; the kind is alter
  std::shared_ptr<const Table> table = {};  // after the change; null for drop
};

// What a statement did.
struct Effect {
  enum class Kind : std::uint8_t {
    irrelevant,  // GRANT, triggers, routines, views, temporary tables, ANALYZE and so on
    // `changes`, which is empty for CREATE DATABASE or when IF [NOT] EXISTS applied. `tables` has all that it names.
    schema,
    truncate,  // of `tables`
    // INSERT, UPDATE, DELETE, REPLACE, LOAD, CREATE TABLE ... SELECT or a call of a stored function, logged as a
    // statement. `tables` has those that it may write, or is empty if the text does not tell. Triggers and views can
    // write others. CREATE TABLE ... SELECT is also in `unknown`.
    dml,
    begin,
    commit,
    rollback,
    savepoint,              // `name`
    rollback_to_savepoint,  // `name`
    xa_start,               // for all of XA, `name` is the XID as written: X'61',X'',1
    xa_end,
    xa_prepare,
    xa_commit,  // also with ONE PHASE, which is not part of `name`
    xa_rollback,
  };
  // The statements whose meaning depends on what the binlog may not show, such as temporary tables, which hide others
  // of their names. The objects are in `tables`.
  enum class Verb : std::uint8_t {
    other,
    create_temporary,
    drop_temporary,
    alter,             // also of an index. A new name is the second table
    rename,            // pairs of old and new name
    create_if_absent,  // CREATE TABLE IF NOT EXISTS, which MySQL also logs if it does nothing
    delete_all,        // DELETE FROM with nothing but a table
    drop_program,      // a trigger, a view or a function
  };
  // A table whose definition the catalog has lost.
  struct Unknown {
    TableId id = {};
    std::string cause = {};
  };

  Kind kind = Kind::irrelevant;
  Verb verb = Verb::other;
  std::string database = {};              // of the first object that the statement names, else the session's
  std::vector<TableChange> changes = {};  // in order
  std::vector<TableId> tables = {};
  std::optional<TableId> original = {};  // of CREATE TABLE ... LIKE
  // With kind schema: tables that lost or gained rows without row events, and the clause that did it, such as "DROP
  // PARTITION", "EXCHANGE PARTITION" or "IMPORT TABLESPACE".
  std::vector<TableId> unlogged_rows = {};
  std::string unlogged_by = {};
  bool only_loses_rows = false;  // through that clause
  // The tables whose names no longer lead to them, without columns if they were unknown; and the names that have passed
  // to another table with its rows, each with that table's name before the statement.
  std::vector<std::shared_ptr<const Table>> removed = {};
  std::map<TableId, TableId> moved = {};
  // Of ALTER TABLE, whose last table is the result: it has given the rows values that a copy cannot know, and it has
  // added a column, which may be one that a copy still has.
  bool changes_values = false;
  bool adds_columns = false;
  bool drops_columns = false;
  bool changes_key = false;                   // its rows may have other keys than before
  std::shared_ptr<const Table> altered = {};  // as it was before, if it keeps its name
  // Those that an UPDATE sets. It writes only those of `tables` that have one of them.
  std::vector<std::string> set_columns = {};
  // The statement could not be followed for these tables. The task must fail if one of them is captured. They stay
  // unknown, also under a new name, until they are dropped or created again.
  std::vector<Unknown> unknown = {};
  std::string name = {};
};

class Catalog {
 public:
  explicit Catalog(Server server) : server_(std::move(server)) {}

  // `statement` is one statement in UTF-8; convert it from the event's character_set_client first. Fails only for a
  // statement that may change tables and whose table names cannot be read; the catalog is then unchanged.
  //
  // CREATE TABLE replaces a known table, because the server would not have logged it otherwise. When MariaDB's CREATE
  // OR REPLACE fails after it has dropped the table, the server logs a DROP TABLE, or the statement with its error
  // code.
  Result<Effect> apply(std::string_view statement, const Session& session);

  // Null if the table does not exist or is unknown. A changed table is a new object.
  std::shared_ptr<const Table> find(const TableId& id) const;
  // Why the definition was lost, or empty.
  std::string_view why_unknown(const TableId& id) const;
  // Otherwise its new tables inherit the server's character set.
  bool has_database(const std::string& name) const;
  // In the order of their ids.
  std::vector<std::shared_ptr<const Table>> tables() const;
  // For the columns of a table that has or had this name.
  cdc::OtherIds other_ids(const Table& table) const;
  // Replaces the labels of an ENUM or SET column with those from a better source, such as a table map event. Does
  // nothing for another column.
  void set_labels(const TableId& id, std::string_view column, std::vector<std::string> labels);

  const Server& server() const { return server_; }
  // After an upgrade or a failover, and while a history is replayed.
  void set_version(int version) { server_.version = version; }

 private:
  friend class Interpreter;
  // A table as it was when it got its name.
  struct Origin {
    std::shared_ptr<const Table> table;
    std::map<std::string, std::string> names;  // there, by the present names; empty for a later column
  };
  struct Entry {
    TableId id = {};
    std::shared_ptr<const Table> table = {};  // null: unknown
    std::string cause = {};
    std::shared_ptr<const Origin> origin = {};  // null until the table is altered
  };

  Server server_;
  std::map<TableId, Entry> entries_;
  std::map<std::string, std::string> database_charsets_;
  // In lower case: columns that a name has had before its table was altered or renamed. A copy may still have them.
  std::map<TableId, std::set<std::string>> former_columns_;
  // They stay with a name when its table leaves, for the next table of that name.
  std::map<TableId, std::shared_ptr<const cdc::ColumnIds>> column_ids_;
};

}  // namespace highwater::connect::mysql_schema
