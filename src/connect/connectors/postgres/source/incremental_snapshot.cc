#include "connect/connectors/postgres/source/incremental_snapshot.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <map>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

using Cause = TaskError::Cause;
using Texts = std::vector<std::string>;

constexpr char not_captured[] = "it is no longer captured";
constexpr std::size_t max_streamed_ids = 1 << 16;
constexpr std::size_t chunk_bytes = 8 * capture::batch_bytes;
constexpr std::size_t max_chunk_bytes = 8 * chunk_bytes;  // with rows of equal surrogate keys
constexpr Milliseconds retry_delay{100};
// The log may end within a record, which the stream cannot pass. An early chunk is valid too.
constexpr Milliseconds longest_standstill{1000};

// Each statement sees the commits before it, so the rows are no older than the lock, nor than the visibility.
constexpr std::string_view begin_chunk = R"(
BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL row_security = off; SET LOCAL lock_timeout = 1000;
SELECT FROM {} LIMIT 0;
SELECT {}, {})";

// The transactions that last altered the columns. Their types would not show an ALTER with USING.
constexpr std::string_view definition_query =
    "SELECT string_agg(xmin::text, ',' ORDER BY attnum) FROM pg_attribute WHERE attrelid = {} AND attname IN ({})";

std::string quoted_list(const Texts& texts, std::string (*quote)(std::string_view), std::string_view suffix = {}) {
  std::string list;
  for (const std::string& text : texts) list += fmt::format("{}{}{}", list.empty() ? "" : ", ", quote(text), suffix);
  return list;
}

TaskResult<Texts> order_columns(const Attributes& attributes, const std::string& surrogate_key) {
  std::map<int, std::string> key;
  for (const Attribute& attribute : attributes) {
    // A comparison with null is never true, so such rows would be missed.
    if (attribute.is_required && attribute.column.name == replace_all(surrogate_key, "\"", ""))
      return Texts{attribute.column.name};
    if (attribute.key_position) key[*attribute.key_position] = attribute.column.name;
  }
  if (!surrogate_key.empty()) return fatal(Cause::no_row_order, "its surrogate-key is no column that is NOT NULL");
  if (key.empty()) return fatal(Cause::no_row_order, "it has no key; name a column as the signal's surrogate-key");
  Texts names;
  for (const auto& entry : key) names.push_back(entry.second);
  return names;
}

}  // namespace

TaskResult<> IncrementalSnapshot::on_signal(const capture::Signal& signal) {
  Texts names;
  if (signal.type == "execute-snapshot") {
    HW_ASSIGN(const std::vector<CapturedTable> tables, captured_tables());
    for (const CapturedTable& table : tables) names.push_back(full_name(table.relation));
  }
  if (queue_.receive(signal, names, context_.log())) on_queue_change();
  return {};
}

TaskResult<> IncrementalSnapshot::require(const std::string& table, const std::string& condition) {
  HW_TRY(queue_.require(table, options_, context_.log(), condition));
  on_queue_change();
  return {};
}

void IncrementalSnapshot::on_queue_change() {
  chunk_.reset();
  scan_.reset();
  if (!queue_.has_work()) connection_.reset();
  due_ = {};
  has_changed_ = true;
  context_.report_waiting(queue_.refusal);
  context_.request_commit();
}

TaskResult<std::vector<CapturedTable>> IncrementalSnapshot::captured_tables() {
  if (!connection_) {
    HW_ASSIGN(connection_, open_database(options_, context_));
  }
  return list_tables(*connection_, options_);
}

void IncrementalSnapshot::on_new_stream(const LastTransaction& last) {
  chunk_.reset();  // it may be of another server
  if (last.time_us != 0 && streamed_.empty()) streamed_.push_back(last.id);
}

void IncrementalSnapshot::on_transaction(std::uint32_t id, std::vector<Record>& records) {
  if (chunk_ && !chunk_->visibility.sees(id)) deliver(records);
  if (streamed_.size() == max_streamed_ids) streamed_.pop_front();
  streamed_.push_back(id);
}

TaskResult<> IncrementalSnapshot::advance(Lsn lsn, std::vector<Record>& records) {
  if (std::exchange(reached_, lsn) != lsn && chunk_) due_ = Clock::now() + longest_standstill;
  if (!chunk_ && queue_.has_work() && Clock::now() >= due_) HW_TRY(read_chunk());
  if (chunk_ && (lsn >= chunk_->lsn || Clock::now() >= due_)) deliver(records);
  return {};
}

void IncrementalSnapshot::deliver(std::vector<Record>& records) {
  std::ranges::move(chunk_->records, std::back_inserter(records));
  queue_.progress = std::move(chunk_->progress);
  has_changed_ = true;
  due_ = {};
  if (!std::exchange(chunk_, std::nullopt)->is_last) return;
  context_.log().info("The incremental snapshot of {} is complete", queue_.requests.front().table);
  queue_.finish_first();
  on_queue_change();
}

TaskResult<> IncrementalSnapshot::read_chunk() {
  Chunk chunk{.progress = queue_.progress};
  Texts bad_rows;
  bool is_current = false;
  const TaskResult<> read = [&] -> TaskResult<> {
    if (!scan_) HW_TRY(start_scan());
    HW_ASSIGN(const postgres::Rows begun, connection_->query(fmt::format(begin_chunk, scan_->captured.source(),
                                                                         Visibility::expression, log_end_expression)));
    chunk.visibility = Visibility(begun.text(0, 0));
    chunk.lsn = begun.integer(0, 1);
    std::erase_if(streamed_, [&](std::uint32_t id) { return !chunk.visibility.misses_streamed(id); });
    is_current = streamed_.empty();
    if (is_current) HW_TRY(read_rows(chunk, bad_rows));
    return connection_->execute("COMMIT");
  }();
  const bool is_locked = !read && read.error().sql_state == postgres::sql_states::lock_not_available;
  if (!read) connection_.reset();
  if (!read) scan_.reset();
  if (is_locked || (read && !is_current)) {
    context_.report_waiting(fmt::format("The incremental snapshot of {} waits for {}", queue_.requests.front().table,
                                        is_locked ? "a lock" : "a commit to become visible"));
    due_ = Clock::now() + (is_locked ? longest_standstill : retry_delay);
    return {};
  }
  context_.report_waiting(queue_.refusal);
  if (!read && read.error().is_retriable()) return read;
  if (!read) {
    // A signal's condition can name another table that is missing.
    const capture::SnapshotRequest& request = queue_.requests.front();
    if (read.error().cause == Cause::not_captured || (read.error().sql_state == postgres::sql_states::undefined_table &&
                                                      (request.is_required || request.condition.empty()))) {
      queue_.skip_first(context_.log());
    } else {
      HW_TRY(queue_.give_up(read.error(), options_, context_.log()));
    }
    on_queue_change();
    return {};
  }
  for (const std::string& reason : bad_rows) HW_TRY(capture::reject_row(options_, context_, reason));
  chunk_ = std::move(chunk);
  due_ = Clock::now() + longest_standstill;
  return {};
}

TaskResult<> IncrementalSnapshot::start_scan() {
  HW_ASSIGN(const std::vector<CapturedTable> tables, captured_tables());
  const auto found = std::ranges::find(tables, queue_.requests.front().table,
                                       [](const CapturedTable& table) { return full_name(table.relation); });
  if (found == tables.end()) return fatal(Cause::not_captured, not_captured);
  scan_ = Scan{.captured = *found, .chunk_rows = options_.chunk_rows};
  return {};
}

// A condition for the request's keys. The first chunk begins with the deletes of those that have no row.
TaskResult<std::string> IncrementalSnapshot::look_for_keys(Chunk& chunk) {
  const capture::KeyList& keys = queue_.requests.front().keys;
  if (keys.columns.empty()) return "";
  const std::span<const capture::Column> columns = scan_->table->events().key_columns();
  if (const auto places = keys.places_of(columns); !places) return fatal(places.error().text);
  std::string list;
  for (const Texts& key : keys.values)
    list += (list.empty() ? "(" : ", (") + quoted_list(key, postgres::quote_text) + ")";
  const std::string condition = fmt::format("({}) IN ({})", quoted_list(keys.columns, postgres::quote_name), list);
  if (!chunk.progress.last.empty()) return condition;
  Texts names;
  for (const capture::Column& column : columns) names.push_back(column.name);
  const CapturedTable& captured = scan_->captured;
  HW_ASSIGN(const postgres::Rows existing,
            connection_->query(fmt::format("SELECT DISTINCT {} FROM {} WHERE {} AND ({})",
                                           quoted_list(names, postgres::quote_name), captured.source(), condition,
                                           captured.row_filter.empty() ? "true" : captured.row_filter)));
  const std::int64_t now_us = capture::wall_clock_us();
  const Origin origin{.time_us = now_us, .now_us = now_us, .lsn = chunk.lsn, .is_incremental = true};
  const auto appended = scan_->table->append_deletes(keys, existing, origin, chunk.records);
  if (!appended) return fatal(appended.error().text);
  return condition;
}

// The query gives the cells of a tuple, then the columns of the order. Empty if the table has no rows.
TaskResult<std::string> IncrementalSnapshot::prepare_query(Chunk& chunk) {
  const capture::SnapshotRequest& request = queue_.requests.front();
  const CapturedTable& captured = scan_->captured;
  HW_ASSIGN(const Attributes attributes, list_attributes(*connection_, captured.relation));
  if (attributes.empty()) return fatal(Cause::not_captured, not_captured);
  HW_ASSIGN(const Texts order, order_columns(attributes, request.surrogate_key));
  const Relation relation = captured.published(attributes);
  if (!scan_->table || scan_->columns != relation.columns) {
    HW_ASSIGN(scan_->table, describe_table(*connection_, relation, attributes, options_, context_.log()));
    scan_->columns = relation.columns;
  }
  HW_ASSIGN(const std::string listed, look_for_keys(chunk));
  const std::string key = quoted_list(order, postgres::quote_name);
  capture::SnapshotProgress& progress = chunk.progress;
  HW_ASSIGN(const postgres::Rows defined,
            connection_->query(fmt::format(definition_query, relation.id, quoted_list(order, postgres::quote_text))));
  if (progress.columns != order || progress.definition != defined.text(0, 0)) {
    HW_ASSIGN(const postgres::Rows end,
              connection_->query(fmt::format("SELECT {} FROM {} ORDER BY {} LIMIT 1", key, captured.source(),
                                             quoted_list(order, postgres::quote_name, " DESC"))));
    if (end.size() == 0) return "";
    progress = {.columns = order, .definition = defined.text(0, 0)};
    for (std::size_t i = 0; i < order.size(); ++i) progress.end.push_back(end.text(0, static_cast<int>(i)));
  }
  std::string conditions = fmt::format("({}) <= ({})", key, quoted_list(progress.end, postgres::quote_text));
  if (!progress.last.empty())
    conditions += fmt::format(" AND ({}) > ({})", key, quoted_list(progress.last, postgres::quote_text));
  for (const std::string& condition : {captured.row_filter, request.condition, listed})
    if (!condition.empty()) conditions += fmt::format(" AND ({}\n)", condition);
  return fmt::format("COPY (SELECT {0}, {1} FROM {2} WHERE {3} ORDER BY {1} FETCH FIRST {4} ROWS WITH TIES) TO STDOUT",
                     select_list(relation, *scan_->table), key, captured.source(), conditions, scan_->chunk_rows);
}

TaskResult<> IncrementalSnapshot::read_rows(Chunk& chunk, Texts& bad_rows) {
  HW_ASSIGN(const std::string query, prepare_query(chunk));
  chunk.is_last = query.empty();
  if (query.empty()) return {};
  HW_TRY(connection_->query_one(query));
  const std::int64_t now_us = capture::wall_clock_us();
  const Origin origin{.time_us = now_us, .now_us = now_us, .lsn = chunk.lsn, .is_incremental = true};
  const std::size_t cell_count = scan_->columns.size();
  std::string buffer;
  Tuple cells;
  std::int64_t rows = 0;
  std::size_t bytes = 0;
  for (bool is_full = false;;) {
    HW_ASSIGN(const auto data, connection_->read_copy(retry_delay));
    if (data.is_end) {
      chunk.is_last = !is_full && rows < scan_->chunk_rows;
      scan_->chunk_rows = is_full ? rows : std::min(bytes < chunk_bytes / 2 ? 2 * rows + 1 : rows, options_.chunk_rows);
      return {};
    }
    if (data.bytes.empty() || is_full) continue;
    parse_copy_row(data.bytes, buffer, cells);
    Texts key;
    for (std::size_t cell = cell_count; cell < cells.size(); ++cell) key.emplace_back(cells[cell].text);
    // The next chunk starts after the last key, so this one needs all rows that have it.
    is_full = bytes > chunk_bytes && key != chunk.progress.last;
    if (is_full) continue;
    if (bytes > max_chunk_bytes) return fatal(Cause::no_row_order, "too many rows have the same surrogate-key");
    ++rows;
    bytes += data.bytes.size() + capture::event_overhead_bytes;
    chunk.progress.last = std::move(key);
    cells.resize(cell_count);
    if (const auto appended = scan_->table->append_events({.after = &cells}, origin, chunk.records); !appended)
      bad_rows.push_back(fmt::format("a row of {}: {}", scan_->table->full_name(), appended.error().text));
  }
}

}  // namespace highwater::connect::postgres_source
