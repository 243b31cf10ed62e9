#include "services/connectors/jdbc_source/table_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "foundation/base/try.h"
#include "foundation/base/whole_number.h"
#include "services/connectors/jdbc_source/catalog.h"
#include "services/connectors/jdbc_source/hidden_rows.h"

namespace highwater::connect::jdbc_source {
namespace {

constexpr std::size_t batch_bytes = 1 << 20;
constexpr std::size_t max_batch_bytes = 8 << 20;  // while the rows share a position
constexpr std::size_t cell_overhead_bytes = 24;
// A transaction takes its time shortly before it appears in pg_locks.
constexpr std::int64_t start_margin_ms = 100;
constexpr std::int64_t min_recheck_ms = 20;
constexpr std::int64_t reported_wait_ms = 1000;
constexpr std::size_t max_warnings = 16;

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

}  // namespace

TableReader::TableReader(TableName table, const Options& options, SourceContext& context)
    : table_(std::move(table)),
      options_(&options),
      context_(&context),
      late_commits_(options.open_transaction_wait_ms) {
  if (table_.name.empty()) {
    title_ = "the query";
    relation_ = fmt::format("({}\n) query", options.query);  // it may end with a comment
    partition_ = Json::object({{"query", "query"}});
  } else {
    title_ = "the table " + table_.full();
    relation_ = postgres::quote_name(table_.schema) + "." + postgres::quote_name(table_.name);
    partition_ = Json::object({{"protocol", "1"}, {"table", table_.full()}});
  }
}

TaskResult<TableReader> TableReader::create(TableName table, const Options& options, SourceContext& context) {
  TableReader reader(std::move(table), options, context);
  Json stored = context.offset(reader.partition_);
  // With newer drivers, Confluent's source also names the database. Before its version 5, it named only the table.
  const std::string with_database = reader.table_.database + "." + reader.table_.full();
  for (const Json& other :
       {Json::object({{"protocol", "1"}, {"table", with_database}}), Json::object({{"table", reader.table_.name}})}) {
    if (!stored.is_null() || reader.table_.name.empty()) break;
    stored = context.offset(other);
    if (!stored.is_null()) reader.partition_ = other;
  }
  const auto position = Position::from_json(stored);
  if (!position) return fatal(fmt::format("Cannot read {}: {}", reader.title_, position.error().text));
  reader.delivered_ = *position;
  reader.numbering_ = Numbering(IdStorage::from_text(stored[storage_member].text()));
  return reader;
}

void TableReader::warn_once(const std::string& text) {
  if (warnings_.size() == max_warnings) warnings_.clear();
  if (!text.empty() && warnings_.insert(text).second) context_->log().warn("{}", text);
}

void TableReader::store_offset(SourceBatch& batch) const {
  Json offset = delivered_.to_json();
  if (numbering_.storage().sequence_file != 0) offset.add(storage_member, numbering_.storage().to_text());
  batch.offsets.push_back({partition_, std::move(offset)});
}

// -- The start of a pass --

TaskResult<bool> TableReader::begin(postgres::Connection& connection, SourceBatch& batch, std::int64_t now_ms) {
  due_ms_ = now_ms + options_->poll_interval_ms;
  HW_TRY(describe(connection));
  std::string sql;
  if (order_) {
    HW_ASSIGN(const std::optional<std::int64_t> bound, safe_bound(connection, batch, now_ms));
    if (!bound) {
      HW_TRY(connection.execute("COMMIT"));
      return false;
    }
    sql = order_->query(relation_, delivered_, *bound);
  } else {
    sql = (table_.name.empty() ? options_->query : "SELECT * FROM " + relation_) + "\n" + options_->suffix;
  }
  if (PQsendQueryParams(connection.native(), sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0) == 0 ||
      PQsetSingleRowMode(connection.native()) == 0)
    return connection.lost();
  HW_TRY(connection.flush());
  current_ = delivered_;
  row_ = postgres::Rows();
  return true;
}

TaskResult<> TableReader::describe(postgres::Connection& connection) {
  auto columns = begin_reading(connection, relation_, *options_);
  if (!columns) {
    columns.error().text.insert(0, fmt::format("Cannot read {}: ", title_));
    return std::unexpected(std::move(columns.error()));
  }
  HW_ASSIGN(const std::string secured, check_row_security(connection));
  warn_once(secured);
  if (format_ && format_->columns() == *columns) return {};
  if (!options_->is_bulk()) {
    auto order = RowOrder::find(*columns, table_, *options_);
    if (!order) return fatal(fmt::format("Cannot read {}: {}", title_, order.error().text));
    order_ = std::move(*order);
  }
  if (options_->uses_time && !order_->has_zone()) {
    HW_ASSIGN(const std::string shifted, check_time_zone(connection, *options_));
    warn_once(shifted);
  }
  format_.emplace(table_.name, std::move(*columns), *options_);
  for (const ResultColumn& column : format_->left_out()) {
    context_->log().warn("Leaving out the column {} of {}: its type {} has no mapping. Cast it in a query or a view",
                         column.name, title_, column.type);
  }
  return {};
}

TaskResult<std::optional<std::int64_t>> TableReader::safe_bound(postgres::Connection& connection, SourceBatch& batch,
                                                                std::int64_t now_ms) {
  obstacle_.clear();
  const bool by_time = options_->uses_time;
  HW_ASSIGN(const auto bound, by_time ? current_time(connection, batch) : highest_new_id(connection, batch));
  if (!bound) return std::nullopt;
  HW_ASSIGN(std::vector<OpenTransaction> open, list_open_transactions(connection, *options_));
  // One that writes later gets higher ids, but its now() is the time at which it began.
  if (!by_time) std::erase_if(open, [](const OpenTransaction& transaction) { return !transaction.writes; });
  const LateCommits::Verdict verdict = late_commits_.advance(*bound, open, now_ms);
  for (const OpenTransaction& transaction : verdict.abandoned) {
    if (options_->open_transaction_wait_ms == 0) break;
    context_->log().warn("No longer waiting for {}. If it still writes to {} with its now(), those rows are not read",
                         describe_transaction(transaction), title_);
  }
  if (verdict.bound) return verdict.bound;
  due_ms_ = std::min(due_ms_, now_ms + std::max(min_recheck_ms, verdict.waited_ms / 2));
  if (verdict.waited_ms >= reported_wait_ms)
    obstacle_ = fmt::format("New rows of {} wait for the end of {}", title_, describe_transaction(verdict.awaited));
  return std::nullopt;
}

TaskResult<std::optional<std::int64_t>> TableReader::current_time(postgres::Connection& connection,
                                                                  SourceBatch& batch) {
  HW_ASSIGN(const postgres::Rows rows, connection.query("SELECT now()"));
  const auto now_us = parse_instant(rows.text(0, 0), {});
  if (!now_us) return fatal("PostgreSQL's now() is no time");
  if (!delivered_.time_us && options_->initial_time_ms) {
    delivered_ = {.time_us = *options_->initial_time_ms < 0 ? *now_us : *options_->initial_time_ms * 1000};
    // A restart must not take a later time.
    store_offset(batch);
    context_->request_commit();
  }
  if (delivered_.time_us > now_us)
    warn_once(fmt::format("The offset of {} is ahead of the server's clock. Rows before it are not read", title_));
  return *now_us - ((options_->delay_ms + start_margin_ms) * 1000);
}

TaskResult<std::optional<std::int64_t>> TableReader::highest_new_id(postgres::Connection& connection,
                                                                    SourceBatch& batch) {
  const ResultColumn& column = order_->id_column();
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(ids_query, postgres::quote_name(column.name), column.sequence, relation_)));
  if (rows.is_null(0, 0)) return std::nullopt;
  const auto highest = whole_number<std::int64_t>(rows.text(0, 0));
  if (!highest)
    return fatal(fmt::format("Cannot read {}: {} is no 64-bit integer", title_, rows.text(0, 0).substr(0, 40)));
  const IdRange ids{.lowest = rows.integer(0, 1),
                    .highest = *highest,
                    .issued = whole_number<std::int64_t>(rows.text(0, 2)),
                    .storage = {rows.integer(0, 3), rows.integer(0, 4), column.type}};
  const bool has_moved = ids.storage != numbering_.storage() && column.sequence != 0;
  if (const auto followed = numbering_.follow(ids, delivered_.id); !followed) {
    return fatal(
        fmt::format("Cannot read {0}: the offset is {1}, but {2}, so the table was restarted or restored; reset the "
                    "connector's offsets, or PATCH this one to the last id that is delivered",
                    title_, *delivered_.id, followed.error().text));
  }
  if (!delivered_.id) return highest;
  if (has_moved) store_offset(batch);
  if (*highest > *delivered_.id) return highest;
  // The newest rows may have been deleted, or have left a query's result.
  if (ids.issued ? *ids.issued < *delivered_.id : *highest < *delivered_.id && !table_.name.empty()) {
    warn_once(fmt::format("The {} of {} are below the offset. If they began again, reset the connector's offsets",
                          ids.issued ? "next ids" : "ids", title_));
  }
  return std::nullopt;
}

// -- Rows --

TaskResult<bool> TableReader::read(postgres::Connection& connection, SourceBatch& batch, std::int64_t now_ms) {
  bool goes_on = true;
  const Position before = delivered_;
  for (std::size_t bytes = 0, count = 0;; ++count) {
    if (!row_) {
      HW_ASSIGN(goes_on, fetch(connection));
    }
    const auto position =
        goes_on && order_ ? order_->position_of(cells_[cells_.size() - 2], cells_.back()) : std::nullopt;
    // A position is complete only when a later one, or the end, follows.
    const bool is_tie = goes_on && order_ && position.value_or(current_) == current_;
    if (!is_tie) delivered_ = current_;
    if (!goes_on || (is_tie ? bytes >= max_batch_bytes : bytes >= batch_bytes || count >= options_->batch_rows)) break;
    current_ = position.value_or(current_);
    for (const Cell& cell : cells_) bytes += cell.value_or("").size() + cell_overhead_bytes;
    bytes += sizeof(Record);
    HW_TRY(append_row(position, batch));
    row_ = postgres::Rows();
  }
  if (delivered_ != before) store_offset(batch);
  if (goes_on) return true;
  due_ms_ = now_ms + options_->poll_interval_ms;
  HW_TRY(connection.execute("COMMIT"));
  return false;
}

TaskResult<bool> TableReader::fetch(postgres::Connection& connection) {
  for (;;) {
    HW_ASSIGN(row_, connection.next_result());
    if (!row_) return false;
    if (row_.status() == PGRES_SINGLE_TUPLE) break;
    if (row_.status() == PGRES_TUPLES_OK) continue;
    TaskError error = row_.error();
    error.text.insert(0, fmt::format("Cannot read {}: ", title_));
    return std::unexpected(std::move(error));
  }
  const PGresult* row = row_.native();
  cells_.clear();
  for (int i = 0; i < PQnfields(row); ++i) {
    const std::string_view text(PQgetvalue(row, 0, i), static_cast<std::size_t>(PQgetlength(row, 0, i)));
    cells_.push_back(row_.is_null(0, i) ? Cell() : Cell(text));
  }
  if (cells_.size() != format_->columns().size() + (order_ ? 2 : 0))
    return fatal(fmt::format("Cannot read {}: query.suffix changes its columns", title_));
  return true;
}

TaskResult<> TableReader::append_row(const std::optional<Position>& position, SourceBatch& batch) {
  if (order_ && !position)
    return context_->reject(fmt::format("A row of {} has a timestamp or id that no offset can hold", title_));
  auto value = format_->read(cells_);
  if (!value) {
    return context_->reject(fmt::format("A row of {}{}: {}", title_,
                                        position ? " at " + position->to_json().dump() : "", value.error().text));
  }
  batch.records.push_back({.topic = options_->topic_prefix + table_.name, .value = std::move(*value)});
  return {};
}

}  // namespace highwater::connect::jdbc_source
