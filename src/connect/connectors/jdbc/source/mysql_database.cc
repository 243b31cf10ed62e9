// The source's dialect for MySQL and MariaDB. It takes no row locks. A second connection reads the keys of uncommitted
// rows; see recent_rows.h.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/jdbc/source/dialect.h"
#include "connect/connectors/jdbc/source/mysql_catalog.h"
#include "connect/connectors/jdbc/source/mysql_columns.h"
#include "connect/connectors/jdbc/source/mysql_order.h"
#include "connect/connectors/jdbc/source/mysql_redo_log.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc_source {
namespace {

namespace codes = mysql::error_code;

constexpr std::int64_t identity_interval_ms = 60'000;  // the question scans all tables of the server
constexpr char utc_mark[] = "utc";                     // of an offset whose time is a TIMESTAMP's instant

struct Connections {
  std::optional<mysql::Connection> committed;
  std::optional<mysql::Connection> written;  // none with mode=bulk
  std::int64_t first_id = 1;                 // auto_increment_increment
  std::int64_t server_start = 0;
  MysqlRedoLog redo_log;
};

// The keys of one query, which is sent when the first is asked for.
class KeyCursor {
 public:
  KeyCursor(mysql::Connection& connection, const MysqlOrder& order, const std::string& relation, RowKey last)
      : connection_(connection), order_(order), relation_(relation), last_(last) {}

  TaskResult<std::optional<RowKey>> next(const std::optional<RowKey>& after) {
    if (!std::exchange(is_sent_, true)) {
      HW_TRY(connection_.stream(fmt::format("SELECT {} FROM {} WHERE {} ORDER BY {}", order_.key_columns(), relation_,
                                            order_.range(after, last_), order_.key_order())));
      is_open_ = true;
    }
    if (!std::exchange(is_open_, false)) return std::nullopt;
    HW_ASSIGN(const auto row, connection_.next_row());
    if (row.size() != 2) return std::nullopt;
    is_open_ = true;
    const auto key = order_.key_of(row[0], row[1]);
    if (!key) return fatal(fmt::format("{} is not an int64", row[1].value_or("null").substr(0, 40)));
    return key;
  }

  TaskResult<> finish() {
    while (is_open_) HW_TRY(next({}));
    return {};
  }

 private:
  mysql::Connection& connection_;
  const MysqlOrder& order_;
  const std::string& relation_;
  RowKey last_;
  bool is_sent_ = false;
  bool is_open_ = false;
};

class MysqlReader final : public TableReader {
 public:
  MysqlReader(TableName table, const Options& options, SourceContext& context, Connections& connections)
      : TableReader(std::move(table), options, context), connections_(connections) {}

 private:
  mysql::Connection& connection() const { return *connections_.committed; }

  TaskResult<bool> start_query(SourceBatch& batch, std::int64_t now_ms) override {
    fetched_.reset();
    HW_TRY(describe());
    const RowSamples earlier_samples = samples_;
    std::string sql;
    if (order_) {
      HW_ASSIGN(const std::string condition, safe_condition(batch, now_ms));
      // New samples are stored even without new rows, so they need the flush too.
      if (condition.empty() && samples_ == earlier_samples) return false;
      if (!condition.empty()) {
        sql = fmt::format("SELECT {}, {} FROM {} WHERE {} ORDER BY {}", list_, keys_->key_columns(), relation_,
                          condition, keys_->row_order());
      }
    } else {
      // A derived table may lose the query's order.
      sql = table_.name.empty() && !converts_ ? options_->query : fmt::format("SELECT {} FROM {}", list_, relation_);
    }
    HW_ASSIGN(const bool is_flushed, connections_.redo_log.await_flush(connection(), context_->log()));
    if (!is_flushed) {
      samples_ = earlier_samples;  // a crash that undoes the new ones is no restore
      wait_for("the server's flush of its redo log", MysqlRedoLog::min_patience_ms, now_ms);
    }
    if (!is_flushed || sql.empty()) return false;
    if (const auto sent = connection().stream(sql + "\n" + options_->suffix); !sent) return cannot_read(sent.error());
    return true;
  }

  TaskResult<bool> fetch() override {
    // Only now is the last row certain to be in a batch.
    if (fetched_) recent_->on_delivered(*std::exchange(fetched_, std::nullopt));
    const auto row = connection().next_row();
    if (!row) return cannot_read(row.error());
    cells_.assign(row->begin(), row->end());
    if (order_ && cells_.size() >= 2) fetched_ = keys_->key_of(cells_[cells_.size() - 2], cells_.back());
    is_behind_ = fetched_ && fetched_ <= pass_start_;
    return !cells_.empty();
  }

  TaskResult<> commit() override {
    HW_TRY(connection().execute("COMMIT"));
    return {};
  }

  std::vector<std::pair<const char*, std::string>> state() override {
    const auto delivered = keys_ ? keys_->key_of(delivered_) : std::nullopt;
    return {{storage_member, is_utc_ ? utc_mark : samples_.to_text()},
            {recent_member, recent_ && delivered ? recent_->summary(*delivered) : stored_recent_}};
  }

  void restore_state(const Json& offset) override {
    is_utc_ = offset[storage_member].text() == utc_mark;
    samples_ = RowSamples::from_text(offset[storage_member].text());
    stored_recent_ = offset[recent_member].text();
  }

  TaskResult<bool> has_row_between(std::int64_t from_us, std::int64_t until_us) override {
    const auto rows =
        connection().query(fmt::format("SELECT 1 FROM {} WHERE {} LIMIT 1", relation_,
                                       keys_->range(keys_->last_before(from_us), keys_->last_before(until_us))));
    if (!rows) return cannot_read(rows.error());
    return rows->size() > 0;
  }

  // -- Columns --

  TaskResult<> describe() {
    HW_TRY(connection().execute("START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT"));
    // This locks the tables against changes of their columns.
    auto shape = connection().query(fmt::format("SELECT * FROM {} LIMIT 0", relation_));
    // The table may be created later, or have been dropped since the search for tables.
    if (!shape && connection().last_error_code() == codes::unknown_table)
      shape.error().kind = TaskError::Kind::retriable;
    if (!shape) return cannot_read(std::move(shape.error()));
    std::vector<ResultColumn> columns;
    list_.clear();
    converts_ = false;
    for (const mysql::Field& field : shape->fields()) {
      columns.push_back(mysql_column(field, *options_->address.mysql));
      const char* conversion = mysql_conversion(field);
      list_ += fmt::format("{}{}{}", list_.empty() ? "" : ", ", mysql::quote_name(field.name),
                           conversion == nullptr ? "" : conversion);
      converts_ = converts_ || conversion != nullptr;
    }
    HW_ASSIGN(const bool has_changed, adopt_columns(std::move(columns)));
    if (!has_changed || !order_) return {};
    const std::string before = keys_ ? keys_->key_columns() : "";
    std::vector<mysql::Field> fields = shape->fields();
    if (table_.name.empty() && options_->uses_id != options_->uses_time) {
      HW_ASSIGN(fields, describe_query(connection(), options_->query));
    }
    keys_.emplace(*order_, fields, table_, *options_);
    if (recent_ && keys_->key_columns() != before) recent_->forget_keys();
    return options_->uses_time ? check_time_zone() : find_numbered_table(fields);
  }

  // The seconds by which the server's zone is ahead of db.timezone.
  TaskResult<std::int64_t> zone_shift() {
    HW_ASSIGN(const std::int64_t offset, server_utc_offset(connection()));
    HW_ASSIGN(const mysql::Rows now, connection().query("SELECT UNIX_TIMESTAMP()"));
    return offset - options_->zone.offset_at(now.integer(0, 0) * 1000);
  }

  TaskResult<> check_time_zone() {
    HW_ASSIGN(const std::int64_t shift, zone_shift());
    if (shift != 0 && !order_->has_zone()) {
      warn_once(
          "The server's time zone is not db.timezone. If the DATETIME columns have the server's time, records have "
          "shifted times and may be delayed; then set db.timezone to the server's zone");
    }
    if (shift != 0 && order_->has_zone() && delivered_.time_us && !is_utc_) {
      return cannot_read(
          {.text = fmt::format(
               R"(the server's time zone is not db.timezone, so an offset of Confluent's source is shifted; subtract {} from its )"
               R"(timestamp, and PATCH it with "{}": "{}")",
               shift * 1000, storage_member, utc_mark)});
    }
    is_utc_ = order_->has_zone();
    return {};
  }

  TaskResult<> find_numbered_table(std::span<const mysql::Field> fields) {
    const ResultColumn& column = order_->id_column();
    numbered_ = NumberedTable{table_, column.name, column.is_serial};
    if (!table_.name.empty()) return {};
    HW_ASSIGN(numbered_, find_numbering(connection(), fields, column.name));
    return {};
  }

  // -- The rows that are safe to read --

  // Empty if there are none.
  TaskResult<std::string> safe_condition(SourceBatch& batch, std::int64_t now_ms) {
    HW_ASSIGN(auto bound, options_->uses_time ? last_by_time(batch, now_ms) : last_by_id(now_ms));
    if (!bound) return "";
    pass_start_ = keys_->key_of(delivered_);
    if (!recent_) HW_TRY(start_recent_rows());
    HW_ASSIGN(RowKey last, within_limit(*bound));
    const auto found = find_late_rows(last, now_ms);
    if (!found) return cannot_read(found.error());
    if (found->uncommitted) last = keys_->last_before(*found->uncommitted);
    const auto awaited = found->uncommitted ? std::optional(last) : std::nullopt;
    if (std::exchange(awaited_, awaited) != awaited) awaited_since_ms_ = now_ms;
    if (awaited_) wait_for("a transaction that has written to the table", now_ms - awaited_since_ms_, now_ms);
    const std::string missed = keys_->among(found->missed);
    // New rows would push the other missed ones out of the recent keys.
    if (found->missed.size() == RecentRows::max_missed) wait_for("", 0, now_ms);
    if (found->missed.size() == RecentRows::max_missed || !found->has_new || last <= pass_start_) return missed;
    return keys_->range(pass_start_, last) + (missed.empty() ? "" : " OR ") + missed;
  }

  TaskResult<> start_recent_rows() {
    RecentRows& recent = recent_.emplace(pass_start_, options_->open_transaction_wait_ms);
    if (!pass_start_) return {};
    KeyCursor committed(connection(), *keys_, relation_, keys_->last_with(*pass_start_));
    const auto restored =
        recent.restore(stored_recent_, [&](const RowKey& /*least*/) { return committed.next(recent.start()); });
    if (!restored) return cannot_read(restored.error());
    return committed.finish();
  }

  TaskResult<RecentRows::Findings> find_late_rows(const RowKey& last, std::int64_t now_ms) {
    // The recent rows are compared to their end, even if new ones are held back before it.
    const RowKey end = pass_start_ ? std::max(last, keys_->last_with(*pass_start_)) : last;
    KeyCursor written(*connections_.written, *keys_, relation_, end);
    KeyCursor committed(connection(), *keys_, relation_, end);
    bool is_locked_out = false;
    const auto next_written = [&](const RowKey& /*least*/) {
      auto key = written.next(recent_->start());
      is_locked_out = !key && connections_.written->last_error_code() == codes::lock_wait_timeout;
      return key;
    };
    auto found = recent_->compare(
        next_written,
        [&](const RowKey& least) {
          return committed.next(std::max(recent_->start(), std::optional(keys_->last_before(least))));
        },
        pass_start_, now_ms);
    // An ALTER TABLE waits for this transaction, and the second connection for that.
    if (is_locked_out) found = RecentRows::Findings();
    if (!found) return found;
    HW_TRY(written.finish());
    HW_TRY(committed.finish());
    return found;
  }

  TaskResult<RowKey> within_limit(const RowKey& last) {
    if (options_->row_limit == 0) return last;
    const auto rows = connection().query(fmt::format("SELECT {} FROM {} WHERE {} ORDER BY {} LIMIT 1 OFFSET {}",
                                                     keys_->key_columns(), relation_, keys_->range(pass_start_, last),
                                                     keys_->row_order(), options_->row_limit - 1));
    if (!rows) return cannot_read(rows.error());
    const auto key = keys_->key_of(rows->cell(0, 0), rows->cell(0, 1));
    return key ? keys_->last_with(*key) : last;
  }

  // NOW() is the time at which a statement began.
  TaskResult<std::optional<RowKey>> last_by_time(SourceBatch& batch, std::int64_t now_ms) {
    HW_ASSIGN(const std::int64_t shift, order_->has_zone() ? TaskResult<std::int64_t>(0) : zone_shift());
    HW_ASSIGN(const mysql::Rows now, connection().query("SELECT UTC_TIMESTAMP(6)"));
    HW_ASSIGN(std::int64_t bound_us, time_bound(now.text(0, 0), shift, batch));
    HW_ASSIGN(const std::optional<RunningStatement> writer, oldest_writer(connection(), table_));
    const std::int64_t running_ms = writer ? ((writer->seconds + 1) * 1000) - options_->delay_ms : 0;
    if (running_ms > 0) bound_us -= running_ms * 1000;
    if (running_ms > 2000) wait_for(fmt::format("the statement of session {}", writer->session), running_ms, now_ms);
    return keys_->last_before(bound_us);
  }

  TaskResult<std::optional<RowKey>> last_by_id(std::int64_t now_ms) {
    const auto rows = connection().query(fmt::format("SELECT MAX({}) FROM {}", order_->id_sql(), relation_));
    if (!rows) return cannot_read(rows.error());
    if (rows->is_null(0, 0)) return std::nullopt;
    const auto highest = whole_number<std::int64_t>(rows->text(0, 0));
    if (!highest) return cannot_read({.text = fmt::format("{} is not an int64", rows->text(0, 0).substr(0, 40))});
    if (numbered_) HW_TRY(follow_numbering(now_ms));
    return RowKey{0, *highest};
  }

  TaskResult<> follow_numbering(std::int64_t now_ms) {
    HW_ASSIGN(RowSamples now, sample_rows(connection(), *numbered_, samples_, delivered_.id));
    if (now.rows.empty() || !numbered_->has_counter)
      return follow_samples(std::move(now), connections_.server_start, IdIssuer::writers);
    now.table_id = samples_.table_id;
    if (now_ms >= identity_due_ms_ || samples_.differs_from(now)) {
      HW_ASSIGN(now.table_id,
                mysql_catalog::innodb_table_id(connection(), numbered_->table.schema, numbered_->table.name));
      identity_due_ms_ = now_ms + identity_interval_ms;
    }
    if (now.rows.rbegin()->first < delivered_.id) {
      HW_ASSIGN(const std::optional<std::int64_t> next,
                mysql_catalog::next_id(connection(), numbered_->table.schema, numbered_->table.name));
      if (next && next <= delivered_.id) return ids_began_again(fmt::format("its next id is {}", *next));
    }
    if (now.rows.begin()->first <= delivered_.id) {
      if (const auto evidence = samples_.evidence_of_refill(now, connections_.first_id))
        return ids_began_again(*evidence);
    }
    return follow_samples(std::move(now), connections_.server_start, IdIssuer::server);
  }

  Connections& connections_;
  std::string list_;       // of the columns, for SELECT
  bool converts_ = false;  // one of them
  bool is_utc_ = false;    // the offset is ours, and of a TIMESTAMP column

  std::optional<MysqlOrder> keys_;  // with order_
  std::optional<RecentRows> recent_;
  std::string stored_recent_;         // its summary, until it exists
  std::optional<RowKey> pass_start_;  // delivered_ when the pass began
  std::optional<RowKey> fetched_;     // of cells_
  std::optional<RowKey> awaited_;     // the key before the first uncommitted row
  std::int64_t awaited_since_ms_ = 0;

  std::optional<NumberedTable> numbered_;  // only with mode=incrementing
  std::int64_t identity_due_ms_ = 0;
};

class MysqlDatabase final : public Database {
 public:
  MysqlDatabase(const Options& options, SourceContext& context)
      : options_(options), context_(context), dialer_(*options.address.mysql, jdbc::Access::read, context) {}

  TaskResult<> connect() override {
    // An idle connection ends after wait_timeout, which is no failure to report.
    const auto is_open = [](std::optional<mysql::Connection>& connection) {
      return connection && !connection->is_closed();
    };
    if (is_open(connections_.committed) && (options_.is_bulk() || is_open(connections_.written))) return {};
    HW_ASSIGN(connections_.committed, open("REPEATABLE READ"));
    if (options_.is_bulk()) return {};
    HW_ASSIGN(connections_.written, open("READ UNCOMMITTED"));
    HW_TRY(connections_.written->execute("SET lock_wait_timeout = 1"));
    constexpr char identity[] = "SELECT CONCAT(@@server_id, ' ', @@hostname, ' ', @@port), @@auto_increment_increment";
    HW_ASSIGN(const mysql::Rows first, connections_.committed->query(identity));
    HW_ASSIGN(const mysql::Rows second, connections_.written->query(identity));
    connections_.first_id = first.integer(0, 1);
    if (!options_.uses_time) {
      HW_ASSIGN(connections_.server_start, server_start(*connections_.committed));
    }
    if (first.text(0, 0) != second.text(0, 0))
      return retriable("The two connections of the task have reached different servers");
    return {};
  }

  void disconnect() override { connections_ = {}; }

  TaskResult<std::vector<TableName>> list_tables() override {
    return jdbc_source::list_tables(*connections_.committed, options_);
  }

  std::unique_ptr<TableReader> make_reader(TableName table) override {
    return std::make_unique<MysqlReader>(std::move(table), options_, context_, connections_);
  }

 private:
  TaskResult<mysql::Connection> open(std::string_view isolation) {
    HW_ASSIGN(mysql::Connection connection, dialer_.open());
    HW_TRY(connection.execute(fmt::format("SET SESSION TRANSACTION ISOLATION LEVEL {}, READ ONLY", isolation)));
    // One result waits while the server sorts the other, and while Kafka is slow.
    HW_TRY(connection.execute("SET net_write_timeout = 3600"));
    return connection;
  }

  const Options& options_;
  SourceContext& context_;
  jdbc::MysqlDialer dialer_;
  Connections connections_;
};

}  // namespace

std::unique_ptr<Database> mysql_database(const Options& options, SourceContext& context) {
  return std::make_unique<MysqlDatabase>(options, context);
}

}  // namespace highwater::connect::jdbc_source
