// The source's dialect for PostgreSQL.
#include <fmt/core.h>

#include <utility>

#include "foundation/base/try.h"
#include "foundation/base/whole_number.h"
#include "services/connectors/jdbc_source/dialect.h"
#include "services/connectors/jdbc_source/hidden_rows.h"
#include "services/connectors/jdbc_source/numbering.h"
#include "services/connectors/jdbc_source/postgres_catalog.h"

namespace highwater::connect::jdbc_source {
namespace {

// The OID of the sequence is 0 if there is none.
constexpr char ids_query[] = R"(
SELECT max({0}), min({0}),
       CASE WHEN has_sequence_privilege(nullif({1}, 0)::oid, 'SELECT, USAGE') THEN pg_sequence_last_value({1}::oid) END,
       (SELECT max(coalesce(pg_relation_filenode(refobjid),
                            (SELECT min(pg_relation_filenode(relid)) FROM pg_partition_tree(refobjid))))
        FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = {1}::oid AND refclassid = classid),
       pg_relation_filenode({1}::oid)
FROM {2})";

std::string describe_transaction(const OpenTransaction& transaction) {
  return transaction.process.empty() ? "a prepared transaction" : "the transaction of process " + transaction.process;
}

class PostgresReader final : public TableReader {
 public:
  PostgresReader(TableName table, const Options& options, SourceContext& context,
                 std::optional<postgres::Connection>& connection)
      : TableReader(std::move(table), options, context),
        connection_(connection),
        late_commits_(options.open_transaction_wait_ms) {}

 private:
  TaskResult<bool> start_query(SourceBatch& batch, std::int64_t now_ms) override {
    HW_TRY(describe());
    std::string sql;
    if (order_) {
      HW_ASSIGN(const std::optional<std::int64_t> bound, safe_bound(batch, now_ms));
      if (!bound) return false;
      sql = order_->query(relation_, delivered_, *bound);
    } else {
      sql = (table_.name.empty() ? options_->query : "SELECT * FROM " + relation_) + "\n" + options_->suffix;
    }
    if (PQsendQueryParams(connection_->native(), sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0) == 0 ||
        PQsetSingleRowMode(connection_->native()) == 0)
      return connection_->lost();
    HW_TRY(connection_->flush());
    return true;
  }

  TaskResult<bool> fetch() override {
    for (;;) {
      HW_ASSIGN(row_, connection_->next_result());
      if (!row_) return false;
      if (row_.status() == PGRES_SINGLE_TUPLE) break;
      if (row_.status() != PGRES_TUPLES_OK) return cannot_read(row_.error());
    }
    const PGresult* row = row_.native();
    cells_.clear();
    for (int i = 0; i < PQnfields(row); ++i) {
      const std::string_view text(PQgetvalue(row, 0, i), static_cast<std::size_t>(PQgetlength(row, 0, i)));
      cells_.push_back(row_.is_null(0, i) ? Cell() : Cell(text));
    }
    return true;
  }

  TaskResult<> commit() override { return connection_->execute("COMMIT"); }

  std::string storage_text() const override {
    return numbering_.storage().sequence_file != 0 ? numbering_.storage().to_text() : "";
  }
  void restore_storage(const std::string& text) override { numbering_ = Numbering(IdStorage::from_text(text)); }

  TaskResult<> describe() {
    auto columns = begin_reading(*connection_, relation_, *options_);
    if (!columns) return cannot_read(std::move(columns.error()));
    HW_ASSIGN(const std::string secured, check_row_security(*connection_));
    warn_once(secured);
    HW_ASSIGN(const bool has_changed, adopt_columns(std::move(*columns)));
    if (has_changed && options_->uses_time && !order_->has_zone()) {
      HW_ASSIGN(const std::string shifted, check_time_zone(*connection_, *options_));
      warn_once(shifted);
    }
    return {};
  }

  TaskResult<std::optional<std::int64_t>> safe_bound(SourceBatch& batch, std::int64_t now_ms) {
    const bool by_time = options_->uses_time;
    HW_ASSIGN(const auto bound, by_time ? current_time(batch) : highest_new_id(batch));
    if (!bound) return std::nullopt;
    HW_ASSIGN(std::vector<OpenTransaction> open, list_open_transactions(*connection_, *options_));
    // One that writes later gets higher ids, but its now() is the time at which it began.
    if (!by_time) std::erase_if(open, [](const OpenTransaction& transaction) { return !transaction.writes; });
    const LateCommits::Verdict verdict = late_commits_.advance(*bound, open, now_ms);
    for (const OpenTransaction& transaction : verdict.abandoned) {
      if (options_->open_transaction_wait_ms == 0) break;
      context_->log().warn("No longer waiting for {}. If it still writes to {} with its now(), those rows are not read",
                           describe_transaction(transaction), title_);
    }
    if (verdict.bound) return verdict.bound;
    wait_for(describe_transaction(verdict.awaited), verdict.waited_ms, now_ms);
    return std::nullopt;
  }

  TaskResult<std::optional<std::int64_t>> current_time(SourceBatch& batch) {
    HW_ASSIGN(const postgres::Rows rows, connection_->query("SELECT now()"));
    return time_bound(rows.text(0, 0), batch);
  }

  TaskResult<std::optional<std::int64_t>> highest_new_id(SourceBatch& batch) {
    const ResultColumn& column = order_->id_column();
    HW_ASSIGN(const postgres::Rows rows, connection_->query(fmt::format(ids_query, postgres::quote_name(column.name),
                                                                        column.sequence, relation_)));
    if (rows.is_null(0, 0)) return std::nullopt;
    const auto highest = whole_number<std::int64_t>(rows.text(0, 0));
    if (!highest)
      return fatal(fmt::format("Cannot read {}: {} is no 64-bit integer", title_, rows.text(0, 0).substr(0, 40)));
    const IdRange ids{.lowest = rows.integer(0, 1),
                      .highest = *highest,
                      .issued = whole_number<std::int64_t>(rows.text(0, 2)),
                      .storage = {rows.integer(0, 3), rows.integer(0, 4), column.type}};
    const bool has_moved = ids.storage != numbering_.storage() && column.sequence != 0;
    if (const auto followed = numbering_.follow(ids, delivered_.id); !followed)
      return ids_began_again(followed.error().text);
    if (!delivered_.id) return highest;
    if (has_moved) store_offset(batch);
    if (*highest > *delivered_.id) return highest;
    // The newest rows may have been deleted, or have left a query's result.
    if (ids.issued ? *ids.issued < *delivered_.id : *highest < *delivered_.id && !table_.name.empty())
      warn_of_low_ids(ids.issued ? "next ids" : "ids");
    return std::nullopt;
  }

  std::optional<postgres::Connection>& connection_;
  Numbering numbering_;  // only with mode=incrementing
  LateCommits late_commits_;
  postgres::Rows row_;  // that cells_ point into
};

class PostgresDatabase final : public Database {
 public:
  PostgresDatabase(const Options& options, SourceContext& context) : options_(options), context_(context) {}

  TaskResult<> connect() override {
    if (connection_) return {};
    HW_ASSIGN(connection_, jdbc::open_connection(options_.address, context_));
    return {};
  }

  void disconnect() override { connection_.reset(); }

  TaskResult<> check_server() override {
    HW_ASSIGN(const postgres::Rows standby, connection_->query("SELECT pg_is_in_recovery()"));
    if (standby.flag(0, 0) && !options_.is_bulk() && options_.delay_ms == 0) {
      context_.log().warn(
          "The server is a standby, which does not show the primary's open transactions. Rows that "
          "commit late are not read; use timestamp.delay.interval.ms, or the primary");
    }
    return {};
  }

  TaskResult<std::vector<TableName>> list_tables() override { return jdbc_source::list_tables(*connection_, options_); }

  std::unique_ptr<TableReader> make_reader(TableName table) override {
    return std::make_unique<PostgresReader>(std::move(table), options_, context_, connection_);
  }

 private:
  const Options& options_;
  SourceContext& context_;
  std::optional<postgres::Connection> connection_;
};

}  // namespace

std::unique_ptr<Database> postgres_database(const Options& options, SourceContext& context) {
  return std::make_unique<PostgresDatabase>(options, context);
}

}  // namespace highwater::connect::jdbc_source
