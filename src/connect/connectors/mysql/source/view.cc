#include "connect/connectors/mysql/source/view.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <map>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/source/transaction_reader.h"

namespace highwater::connect::mysql_source {
namespace {

constexpr int max_attempts = 5;
constexpr std::string_view start_transaction = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY";

bool is_denied(const mysql::Connection& connection) {
  using namespace mysql::error_code;
  const unsigned code = connection.last_error_code();
  return code == access_denied || code == privilege_needed || code == database_access_denied ||
         code == table_access_denied;
}

std::vector<TableId> tables_to_read(const Definitions& definitions, const Options& options) {
  std::vector<TableId> tables;
  for (const auto& [id, definition] : definitions)
    if (!id.table.empty() && options.captures(id) && !definition.is_sequence &&
        (options.snapshot_tables.empty() || options.snapshot_tables.matches(id.to_string())))
      tables.push_back(id);
  return tables;
}

// Removes the definitions that differ from the later ones. False if the connector needs one of those.
bool keep_unchanged(Definitions& definitions, const Definitions& later, const Options& options) {
  const auto is_needed = [&](const TableId& id) {
    return id.table.empty() ? options.captures_database(id.database) : options.reads(id);
  };
  for (const auto& entry : later)
    if (!definitions.contains(entry.first) && is_needed(entry.first)) return false;
  bool is_complete = true;
  std::erase_if(definitions, [&](const auto& entry) {
    const auto found = later.find(entry.first);
    const bool is_same = found != later.end() && is_same_definition(entry.second.ddl, found->second.ddl);
    is_complete = is_complete && (is_same || !is_needed(entry.first));
    return !is_same;
  });
  return is_complete;
}

class ViewOpener {
 public:
  enum class Rows : std::uint8_t { none, read };

  ViewOpener(const Server& server, const Options& options, const TaskContext& context)
      : server_(server), options_(options), context_(context) {}

  // The definitions are read before and after the position. If they are equal, they are those at the position.
  TaskResult<View> open(Rows rows) {
    for (int attempt = 0; attempt < max_attempts; ++attempt) {
      HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
      View view{.connection = std::move(connection)};
      HW_ASSIGN(view.definitions, read_definitions(view.connection, Scope::databases_and_tables, options_));
      if (rows == Rows::read) {
        view.tables = tables_to_read(view.definitions, options_);
        HW_TRY(begin_transaction(view));
      } else {
        HW_ASSIGN(view.position, read_log_end(view.connection));
        view.position.server = server_.identity;
      }
      HW_ASSIGN(const Definitions later, read_definitions(view.connection, Scope::databases_and_tables, options_));
      if (!keep_unchanged(view.definitions, later, options_)) continue;
      HW_TRY(complete_position(view));
      return view;
    }
    return retriable("The definitions of the captured tables keep changing while the snapshot starts");
  }

 private:
  TaskResult<> begin_transaction(View& view) {
    mysql::Connection& connection = view.connection;
    HW_TRY(connection.execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
    if (server_.dialect.mariadb)
      HW_TRY(connection.execute("SET SESSION idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0"));
    HW_TRY(lock(view));
    if (!server_.dialect.mariadb) {
      HW_ASSIGN(view.position, view.lock ? read_log_end(connection) : read_visible_position(connection));
      if (view.lock) view.position.server = server_.identity;
      view.sees_later_commits = !view.lock;
    }
    HW_TRY(connection.execute(start_transaction));
    if (server_.dialect.mariadb) {
      HW_ASSIGN(view.position, read_snapshot_position(connection));
      // The global read lock waits for an XA COMMIT.
      if (!has_global_lock_ && options_.streams()) HW_TRY(restart_before_xa_commits(view));
    }
    // The transaction could not read a table that is rebuilt later.
    for (const TableId& id : view.tables) {
      const auto held =
          connection.execute(fmt::format("SELECT 1 FROM {} LIMIT 0", mysql::quote_name(id.database, id.table)));
      if (!held && connection.last_error_code() != mysql::error_code::unknown_table)
        return during("Reading " + id.to_string(), held.error());
    }
    if (options_.locking != Locking::extended) view.lock.reset();
    return {};
  }

  // Leaves View::lock empty if no lock is wanted or allowed.
  TaskResult<> lock(View& view) {
    if (options_.locking == Locking::none) return {};
    HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
    HW_TRY(connection.execute("SET SESSION wait_timeout = 2147483"));
    auto locked = connection.execute("FLUSH TABLES WITH READ LOCK");
    has_global_lock_ = locked.has_value();
    const bool is_extended = options_.locking == Locking::extended;
    // MariaDB tells the position without a lock.
    const bool may_lock_tables = is_extended || (options_.locking == Locking::minimal && !server_.dialect.mariadb);
    if (!locked && is_denied(connection) && may_lock_tables && !view.tables.empty()) {
      context_.log().info("Locking the tables, because the user may not take the global read lock");
      const auto lock = [](const TableId& id) { return mysql::quote_name(id.database, id.table) + " READ"; };
      locked = connection.execute("LOCK TABLES " + join_items(view.tables, ", ", lock));
    }
    if (locked) {
      view.lock = std::move(connection);
    } else if (is_extended || !is_denied(connection)) {
      return during("Taking the read lock of the snapshot", locked.error());
    } else {
      context_.log().info("Taking the snapshot without a lock: {}", locked.error().text);
    }
    return {};
  }

  TaskResult<Position> read_snapshot_position(mysql::Connection& connection) const {
    HW_ASSIGN(Coordinates at, read_view_position(connection));
    return Position{.at = std::move(at), .server = server_.identity};
  }

  // An XA COMMIT before the first view is visible to a second one, unless it is listed as prepared between them. The
  // stream starts at the first that may not be visible.
  TaskResult<> restart_before_xa_commits(View& view) const {
    const Coordinates first = view.position.at;
    HW_ASSIGN(const std::set<std::string> prepared, list_prepared(view.connection));
    HW_TRY(view.connection.execute(start_transaction));
    HW_ASSIGN(view.position, read_snapshot_position(view.connection));
    Position from{.at = first, .server = server_.identity};
    if (!prepared.empty()) {
      // The commit may have filled the previous file.
      HW_ASSIGN(const std::vector<Coordinates> files, list_log_files(view.connection));
      const auto file = std::ranges::find(files, first.file, &Coordinates::file);
      from.at = {file == files.begin() ? first.file : std::prev(file)->file};
    }
    if (from.at == view.position.at) return {};
    std::map<std::string, Coordinates> doubtful;
    std::optional<Coordinates> last_ddl;
    const auto on_statement = [&](const Statement& statement, const Coordinates& at) {
      if (is_ddl(statement)) last_ddl = at;
    };
    const auto on_transaction = [&](const Transaction& seen) {
      if (seen.kind == Transaction::Kind::xa_prepare) doubtful.erase(seen.xid);  // its last use has ended
      if (seen.kind == Transaction::Kind::xa_commit && (seen.end > first || prepared.contains(seen.xid)))
        doubtful[seen.xid] = seen.content.start;
    };
    HW_TRY(scan_log(from, view.position.at, {on_statement, on_transaction}, options_, context_));
    for (const auto& [xid, start] : doubtful) view.position.at = std::min(view.position.at, start);
    view.sees_later_commits = !doubtful.empty();
    if (last_ddl && *last_ddl >= view.position.at)
      return retriable(
          "An XA transaction committed and a DDL statement ran while the snapshot was starting, so the snapshot has no "
          "consistent binlog position and must start again");
    return {};
  }

  bool is_ddl(const Statement& statement) const {
    const auto effect = mysql_schema::Catalog(server_.dialect).apply(statement.sql, statement.session);
    return effect && effect->kind == mysql_schema::Effect::Kind::schema;
  }

  // MySQL writes a transaction to the binlog before it becomes visible, so the end of the binlog would be too late.
  TaskResult<Position> read_visible_position(mysql::Connection& connection) const {
    HW_ASSIGN(Position end, read_log_end(connection));
    // Without a server, the stream starts by GTID.
    if (end.gtids && !end.gtids->empty()) return end;
    auto variables = server_.variables;
    if (variables["binlog_order_commits"] != "ON")
      return fatal("A snapshot without a lock needs gtid_mode=ON or binlog_order_commits=ON");
    // Those that are not visible are the last ones, and each has a thread: a running session or an applier.
    HW_ASSIGN(const mysql::Rows running, connection.query("SHOW GLOBAL STATUS LIKE 'Threads_running'"));
    const auto count = static_cast<std::size_t>(running.integer(0, 1)) +
                       whole_number<std::size_t>(variables["replica_parallel_workers"]).value_or(0);
    return step_back(end.at, count);
  }

  // A file is only closed when its transactions are visible. DDL is, because the definitions are compared later.
  TaskResult<Position> step_back(const Coordinates& end, std::size_t count) const {
    Position position{.at = {end.file}, .server = server_.identity};
    std::deque<Coordinates> starts;
    bool has_ddl = false;
    const auto on_statement = [&](const Statement& statement, const Coordinates&) {
      has_ddl = has_ddl || is_ddl(statement);
    };
    const auto on_transaction = [&](const Transaction& transaction) {
      if (transaction.kind != Transaction::Kind::none) starts.push_back(transaction.content.start);
      if (starts.size() > count) starts.pop_front();
      if (std::exchange(has_ddl, false)) starts.clear();
    };
    HW_TRY(scan_log(position, end, {on_statement, on_transaction}, options_, context_));
    position.at = starts.empty() ? end : starts.front();
    return position;
  }

  // After the lock is released. This also shows, before a long snapshot, whether the user may read the binlog.
  TaskResult<> complete_position(View& view) const {
    Position& position = view.position;
    if (server_.dialect.mariadb) {
      HW_ASSIGN(const mysql::Rows gtids,
                view.connection.query(fmt::format("SELECT BINLOG_GTID_POS({}, {})", mysql::quote_text(position.at.file),
                                                  position.at.position)));
      position.gtids.reset();
      if (auto set = mysql_binlog::GtidSet::parse(gtids.text(0, 0)); set && !gtids.is_null(0, 0))
        position.gtids = std::move(*set);
    }
    if (!options_.streams()) return {};
    LogReader log(options_, context_);
    HW_TRY(log.start(position, LogReader::Role::lookup));
    if (!log.started_by_gtid()) position.fingerprint = log.fingerprint();
    return {};
  }

  const Server& server_;
  const Options& options_;
  const TaskContext& context_;
  bool has_global_lock_ = false;
};

}  // namespace

TaskResult<View> View::open(const Server& server, const Options& options, const TaskContext& context) {
  return ViewOpener(server, options, context).open(ViewOpener::Rows::read);
}

TaskResult<View> View::without_rows(const Server& server, const Options& options, const TaskContext& context) {
  return ViewOpener(server, options, context).open(ViewOpener::Rows::none);
}

}  // namespace highwater::connect::mysql_source
