// The source's dialect for PostgreSQL.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/jdbc/source/dialect.h"
#include "connect/connectors/jdbc/source/hidden_rows.h"
#include "connect/connectors/jdbc/source/numbering.h"
#include "connect/connectors/jdbc/source/postgres_catalog.h"
#include "connect/connectors/jdbc/source/postgres_cursor.h"
#include "connect/connectors/postgres/catalog/tables.h"

namespace highwater::connect::jdbc_source {
namespace {

// The OID of the sequence is 0 if there is none.
constexpr char ids_query[] = R"(
SELECT max({0}), min({0}),
       CASE WHEN has_sequence_privilege(nullif({1}, 0)::oid, 'SELECT, USAGE') THEN pg_sequence_last_value({1}::oid) END,
       (SELECT max(coalesce(pg_relation_filenode(refobjid),
                            (SELECT min(pg_relation_filenode(relid)) FROM pg_partition_tree(refobjid))))
        FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = {1}::oid AND refclassid = classid),
       pg_relation_filenode({1}::oid), extract(epoch FROM pg_postmaster_start_time())::int8
FROM {2})";

// The oldest transaction id that may be running, and on a standby how many later ones it has seen.
constexpr char xids_query[] = R"(
SELECT oldest, CASE WHEN pg_is_in_recovery() THEN age(oldest::xid) END, clock_timestamp()
FROM pg_snapshot_xmin(pg_current_snapshot()) oldest)";
constexpr char primary_mark[] = "primary ";

std::string describe_transaction(const OpenTransaction& transaction) {
  if (transaction.id.starts_with(primary_mark)) return "a transaction on the primary";
  return transaction.process.empty() ? "a prepared transaction" : "the transaction of process " + transaction.process;
}

class PostgresReader final : public TableReader {
 public:
  PostgresReader(TableName table, const Options& options, SourceContext& context,
                 std::optional<postgres::Connection>& connection, PostgresCursor& cursor)
      : TableReader(std::move(table), options, context),
        connection_(connection),
        cursor_(cursor),
        late_commits_(options.open_transaction_wait_ms) {}

 private:
  TaskResult<bool> start_query(SourceBatch& batch, std::int64_t now_ms) override {
    HW_TRY(describe());
    std::string sql;
    is_behind_ = false;
    if (order_) {
      HW_ASSIGN(sql, safe_query(batch, now_ms));
      if (sql.empty()) return false;
    } else {
      sql = (table_.name.empty() ? options_->query : "SELECT * FROM " + relation_) + "\n" + options_->suffix;
    }
    const TaskResult<bool> has_rows = cursor_.open(*connection_, sql);
    if (!has_rows) return cannot_read(has_rows.error());
    // Only a search for late rows changes the offset without any.
    if (!*has_rows && !is_behind_) return false;
    HW_ASSIGN(const bool is_flushed, cursor_.await_flush(*connection_));
    unflushed_since_ms_ = is_flushed ? std::nullopt : std::optional(unflushed_since_ms_.value_or(now_ms));
    if (!is_flushed) wait_for("the server's flush of its log", now_ms - *unflushed_since_ms_, now_ms);
    return is_flushed;
  }

  TaskResult<bool> fetch() override {
    auto next = cursor_.next(*connection_);
    if (!next) return cannot_read(std::move(next.error()));
    row_ = std::move(*next);
    if (!row_ && is_behind_) abandoned_.pop_back();
    if (!row_) return false;
    const PGresult* row = row_.native();
    cells_.clear();
    for (int i = 0; i < PQnfields(row); ++i) {
      const std::string_view text(PQgetvalue(row, 0, i), static_cast<std::size_t>(PQgetlength(row, 0, i)));
      cells_.push_back(row_.is_null(0, i) ? Cell() : Cell(text));
    }
    return true;
  }

  TaskResult<> commit() override { return connection_->execute("COMMIT"); }

  std::vector<std::pair<const char*, std::string>> state() override {
    return {{storage_member, numbering_.storage().sequence_file != 0 ? numbering_.storage().to_text() : ""},
            {samples_member, samples_.to_text()},
            {abandoned_member, Abandoned::to_text(abandoned_)}};
  }

  void restore_state(const Json& offset) override {
    numbering_ = Numbering(IdStorage::from_text(offset[storage_member].text()));
    samples_ = RowSamples::from_text(offset[samples_member].text());
    if (options_->uses_time) abandoned_ = Abandoned::from_text(offset[abandoned_member].text());
  }

  TaskResult<bool> has_row_between(std::int64_t from_us, std::int64_t until_us) override {
    const auto rows = connection_->query(
        fmt::format("SELECT FROM {} WHERE {} LIMIT 1", relation_, order_->between(from_us, until_us)));
    if (!rows) return cannot_read(rows.error());
    return rows->size() > 0;
  }

  TaskResult<> describe() {
    auto columns = begin_reading(*connection_, relation_, *options_);
    if (!columns) return cannot_read(std::move(columns.error()));
    if (auto visible = check_row_security(*connection_, relation_); !visible)
      return cannot_read(std::move(visible.error()));
    HW_TRY(adopt_columns(std::move(*columns)));
    return {};
  }

  // Empty if no rows are safe to read.
  TaskResult<std::string> safe_query(SourceBatch& batch, std::int64_t now_ms) {
    const bool by_time = options_->uses_time;
    HW_ASSIGN(const auto bound, by_time ? current_time(batch) : highest_new_id());
    if (!bound) return "";
    HW_ASSIGN(const postgres::Rows xids, connection_->query(xids_query));
    HW_ASSIGN(std::vector<OpenTransaction> open, list_open_transactions(*connection_, *options_));
    // One that writes later gets higher ids, but its now() is the time at which it began.
    if (!by_time) std::erase_if(open, [](const OpenTransaction& transaction) { return !transaction.writes; });
    const auto ended = std::ranges::find_if(abandoned_, [&](const Abandoned& entry) {
      return std::ranges::count(open, entry.id, &OpenTransaction::id) == 0;
    });
    if (ended != abandoned_.end()) {
      std::swap(*ended, abandoned_.back());
      wait_for("", 0, now_ms);
      return late_rows_query(abandoned_.back());
    }
    for (OpenTransaction& transaction : open)
      transaction.writes =
          transaction.writes || (abandoned_.size() >= Abandoned::max_count && !is_abandoned(transaction));
    // A standby shows only the ids of the primary's transactions that have written, and not to which tables.
    if (!xids.is_null(0, 1) && options_->delay_ms == 0) {
      if (primary_xid_ == 0) primary_xid_ = xids.integer(0, 0) + xids.integer(0, 1);
      if (xids.integer(0, 0) < primary_xid_) open.push_back({primary_mark + std::to_string(primary_xid_), "", true});
    }
    const LateCommits::Verdict verdict = late_commits_.advance(*bound, open, now_ms);
    // A standby's own sessions never write.
    if (options_->open_transaction_wait_ms > 0 && xids.is_null(0, 1)) remember_abandoned(verdict, xids);
    if (!verdict.bound) {
      wait_for(describe_transaction(verdict.awaited), verdict.waited_ms, now_ms);
      return "";
    }
    primary_xid_ = 0;
    return order_->query(relation_, delivered_, *verdict.bound);
  }

  bool is_abandoned(const OpenTransaction& transaction) const {
    return std::ranges::count(abandoned_, transaction.id, &Abandoned::id) > 0;
  }

  void remember_abandoned(const LateCommits::Verdict& verdict, const postgres::Rows& xids) {
    constexpr std::int64_t margin_ms = 100;
    const std::int64_t seen_us =
        parse_instant(xids.text(0, 2), {}).value_or(0) - ((verdict.waited_ms - margin_ms) * 1000);
    for (const OpenTransaction& transaction : verdict.abandoned) {
      if (is_abandoned(transaction)) continue;
      context_->log().info(
          "No longer waiting for {}. The connector continues with newer rows. If this transaction still writes to {}, "
          "its rows are read out of order, after it has committed",
          describe_transaction(transaction), title_);
      abandoned_.push_back({transaction.id, delivered_.time_us, seen_us, xids.integer(0, 0)});
    }
  }

  // Only a table shows which transaction wrote a row, so otherwise delivered rows come again.
  TaskResult<std::string> late_rows_query(const Abandoned& ended) {
    is_behind_ = true;
    // Later rows are yet to be read.
    std::string condition =
        delivered_.time_us ? order_->between(ended.from_us, std::min(ended.until_us, *delivered_.time_us)) : "false";
    if (table_.name.empty()) return order_->query(relation_, condition);
    HW_ASSIGN(const bool has_xmin,
              postgres_catalog::is_readable_table(*connection_, postgres_catalog::TableId(relation_)));
    if (has_xmin) condition += fmt::format(" AND age(xmin) <= age('{}'::xid)", ended.oldest_xid & 0xffff'ffff);
    return order_->query(relation_, condition);
  }

  TaskResult<std::optional<std::int64_t>> current_time(SourceBatch& batch) {
    HW_ASSIGN(const ServerZone zone,
              order_->has_zone() ? TaskResult<ServerZone>() : server_zone(*connection_, *options_));
    if (zone.shift_seconds != 0) {
      warn_once(
          "The server's time zone is not db.timezone. If the timestamp columns have the server's time, records have "
          "shifted times and may be delayed; then set db.timezone=" +
          zone.name);
    }
    HW_ASSIGN(const postgres::Rows rows, connection_->query("SELECT now()"));
    return time_bound(rows.text(0, 0), zone.shift_seconds, batch);
  }

  TaskResult<std::optional<std::int64_t>> highest_new_id() {
    const ResultColumn& column = order_->id_column();
    if (auto ordered = check_sequence_cache(*connection_, column); !ordered)
      return cannot_read(std::move(ordered.error()));
    HW_ASSIGN(const postgres::Rows rows, connection_->query(fmt::format(ids_query, postgres::quote_name(column.name),
                                                                        column.sequence, relation_)));
    if (rows.is_null(0, 0)) return std::nullopt;
    const auto highest = whole_number<std::int64_t>(rows.text(0, 0));
    if (!highest)
      return fatal(fmt::format("Cannot read {}: {} is not an int64", title_, rows.text(0, 0).substr(0, 40)));
    const IdRange ids{.lowest = rows.integer(0, 1),
                      .highest = *highest,
                      .issued = whole_number<std::int64_t>(rows.text(0, 2)),
                      .storage = {rows.integer(0, 3), rows.integer(0, 4), column.type}};
    if (const auto followed = numbering_.follow(ids, delivered_.id); !followed)
      return ids_began_again(followed.error().text);
    // Rows may leave a query's result and come back.
    if (!table_.name.empty() || column.sequence != 0) {
      HW_ASSIGN(RowSamples now,
                sample_rows(*connection_, relation_, format_->columns(), column.name, samples_, delivered_.id));
      // A sequence that is behind is not in use.
      const bool has_counter = table_.name.empty() || (ids.issued ? ids.issued >= delivered_.id : column.is_serial);
      HW_TRY(follow_samples(std::move(now), rows.integer(0, 5), has_counter ? IdIssuer::server : IdIssuer::writers));
    }
    return highest > delivered_.id ? highest : std::nullopt;
  }

  std::optional<postgres::Connection>& connection_;
  PostgresCursor& cursor_;
  std::optional<std::int64_t> unflushed_since_ms_;
  Numbering numbering_;  // only with mode=incrementing
  LateCommits late_commits_;
  std::vector<Abandoned> abandoned_;  // while is_behind_, the rows of the last one are being read
  std::int64_t primary_xid_ = 0;      // on a standby: the bound waits for the transactions before it
  postgres::Rows row_;                // that cells_ point into
};

class PostgresDatabase final : public Database {
 public:
  PostgresDatabase(const Options& options, SourceContext& context) : options_(options), context_(context) {}

  TaskResult<> connect() override {
    if (connection_) return {};
    HW_ASSIGN(connection_, jdbc::open_connection(options_.address, context_));
    cursor_.on_new_connection();
    return {};
  }

  void disconnect() override { connection_.reset(); }

  TaskResult<> check_server() override {
    HW_ASSIGN(const postgres::Rows standby, connection_->query("SELECT pg_is_in_recovery()"));
    if (standby.flag(0, 0) && options_.uses_time && options_.delay_ms == 0) {
      return fatal(
          "The server is a standby, which gets a row some time after its timestamp, so rows would be missed. Read from "
          "the primary, or set timestamp.delay.interval.ms above the longest transaction plus the replication lag");
    }
    return cursor_.check_server(*connection_, context_.log());
  }

  TaskResult<std::vector<TableName>> list_tables() override { return jdbc_source::list_tables(*connection_, options_); }

  std::unique_ptr<TableReader> make_reader(TableName table) override {
    return std::make_unique<PostgresReader>(std::move(table), options_, context_, connection_, cursor_);
  }

 private:
  const Options& options_;
  SourceContext& context_;
  std::optional<postgres::Connection> connection_;
  PostgresCursor cursor_;
};

}  // namespace

std::unique_ptr<Database> postgres_database(const Options& options, SourceContext& context) {
  return std::make_unique<PostgresDatabase>(options, context);
}

}  // namespace highwater::connect::jdbc_source
