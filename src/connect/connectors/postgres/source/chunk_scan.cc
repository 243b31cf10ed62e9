#include "connect/connectors/postgres/source/chunk_scan.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/columns.h"

namespace highwater::connect::postgres_source {
namespace {

using Texts = std::vector<std::string>;

constexpr std::size_t chunk_bytes = 8 * capture::batch_bytes;
constexpr std::size_t max_chunk_bytes = 8 * chunk_bytes;  // with rows of equal surrogate keys
constexpr Milliseconds copy_wait{100};

std::string quoted_list(const Texts& texts, std::string (*quote)(std::string_view), std::string_view suffix = {}) {
  return join_items(texts, ", ", [&](const std::string& text) { return quote(text).append(suffix); });
}

// A comparison with null is never true, so a column that allows it would miss rows. A list of keys asks for none of
// them. The offset has values of these columns, so none may be hidden.
Texts order_columns(const Attributes& attributes, const capture::SnapshotRequest& request, const Table& table) {
  const auto is_shown = [&](const std::string& name) { return table.events().shows_whole(name); };
  const auto is_usable = [&](const std::string& name) {
    return is_shown(name) && std::ranges::any_of(attributes, [&](const Attribute& attribute) {
             return attribute.column.name == name && (attribute.is_required || !request.keys.columns.empty());
           });
  };
  Texts names;
  if (!request.surrogate_key.empty()) {
    names.push_back(replace_all(request.surrogate_key, "\"", ""));
  } else {
    std::map<int, std::string> key;
    for (const Attribute& attribute : attributes)
      if (attribute.key_position) key[*attribute.key_position] = attribute.column.name;
    for (const auto& entry : key) names.push_back(entry.second);
    if (!std::ranges::all_of(names, is_shown)) names.clear();
  }
  // Those of message.key.columns. Without an index, one query for the whole table is faster, where that is possible.
  if (names.empty() && !request.replaces)
    for (const capture::Column& column : table.events().key_columns()) names.push_back(column.name);
  return std::ranges::all_of(names, is_usable) ? names : Texts();
}

}  // namespace

// The list of published columns is older than the lock, so it may lack one that was added or renamed since.
TaskResult<> ChunkScan::follow_publication(postgres::Connection& connection, const Attributes& attributes) {
  const auto names = map_items(attributes, [&](const Attribute& attribute) { return attribute.column.name; });
  if (std::exchange(names_, names) == names || captured_.published(attributes).columns.size() == names.size())
    return {};
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection, *options_));
  for (CapturedTable& table : tables)
    if (table.relation.id == captured_.relation.id) captured_ = std::move(table);
  return {};
}

TaskResult<> ChunkScan::describe(postgres::Connection& connection, ColumnHistory& history, const Logger& log) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection, captured_.relation));
  HW_TRY(follow_publication(connection, attributes));
  Relation relation = captured_.published(attributes);
  cdc::OtherIds ids = history.follow(relation, attributes);
  // The key can change without the columns.
  if (!table_ || ids != ids_ || relation.columns != relation_.columns ||
      order_ != order_columns(attributes, request_, *table_)) {
    HW_ASSIGN(table_, describe_table(connection, relation, attributes, *options_, log, ids));
    ids_ = std::move(ids);
    relation_ = std::move(relation);
  }
  order_ = order_columns(attributes, request_, *table_);
  return {};
}

std::string ChunkScan::whole_query() const {
  return fmt::format("SELECT {} FROM {} WHERE {}", select_list(relation_, *table_), captured_.source(),
                     captured_.condition());
}

// A condition for the request's keys. The first chunk begins with the deletes of those that have no row.
TaskResult<std::string> ChunkScan::look_for_keys(postgres::Connection& connection, Lsn lsn, capture::Chunk& chunk) {
  const capture::KeyList& keys = request_.keys;
  if (keys.columns.empty()) return "";
  const std::span<const capture::Column> columns = table_->events().key_columns();
  if (const auto places = keys.places_of(columns); !places) return fatal(places.error().text);
  const auto list = join_items(keys.values, ", ",
                               [](const Texts& key) { return "(" + quoted_list(key, postgres::quote_text) + ")"; });
  const std::string condition = fmt::format("({}) IN ({})", quoted_list(keys.columns, postgres::quote_name), list);
  if (!chunk.progress.last.empty() || request_.refills) return condition;
  const auto names = map_items(columns, &capture::Column::name);
  HW_ASSIGN(const postgres::Rows existing,
            connection.query(fmt::format("SELECT DISTINCT {} FROM {} WHERE {} AND ({})",
                                         quoted_list(names, postgres::quote_name), captured_.source(), condition,
                                         captured_.condition())));
  HW_TRY(or_fatal(table_->append_deletes(keys, existing, Origin::incremental(lsn), chunk.records)));
  return condition;
}

// The query gives the cells of a tuple, then the columns of the order. Empty if the table has no rows.
TaskResult<std::string> ChunkScan::prepare_query(postgres::Connection& connection, Lsn lsn, capture::Chunk& chunk) {
  if (order_.empty()) {
    HW_ASSIGN(const postgres::Rows any, connection.query(whole_query() + " LIMIT 1"));
    if (any.size() == 0 && request_.is_required) return "";
    return fatal(
        TaskError::Cause::no_row_order,
        !request_.surrogate_key.empty() ? "the signal's surrogate-key is not a NOT NULL column that events show in full"
        : request_.is_required ? "it has no key, so consumers would get rows twice if the table were read again"
                               : "it has no key; name a column as the signal's surrogate-key");
  }
  HW_ASSIGN(const std::string listed, look_for_keys(connection, lsn, chunk));
  const std::string key = quoted_list(order_, postgres::quote_name);
  capture::SnapshotProgress& progress = chunk.progress;
  HW_ASSIGN(std::string definition, postgres_catalog::read_column_versions(connection, relation_.id, order_));
  if (progress.columns != order_ || progress.definition != definition) {
    HW_ASSIGN(const postgres::Rows end,
              connection.query(fmt::format("SELECT {} FROM {} WHERE {} ORDER BY {} LIMIT 1", key, captured_.source(),
                                           listed.empty() ? "true" : listed,
                                           quoted_list(order_, postgres::quote_name, " DESC"))));
    if (end.size() == 0) return "";
    progress = {.columns = order_, .definition = std::move(definition)};
    for (std::size_t i = 0; i < order_.size(); ++i) progress.end.push_back(end.text(0, static_cast<int>(i)));
  }
  std::string conditions = fmt::format("({}) <= ({})", key, quoted_list(progress.end, postgres::quote_text));
  if (!progress.last.empty())
    conditions += fmt::format(" AND ({}) > ({})", key, quoted_list(progress.last, postgres::quote_text));
  for (const std::string& condition : {captured_.row_filter, request_.condition, listed})
    if (!condition.empty()) conditions += fmt::format(" AND ({}\n)", condition);
  return fmt::format("COPY (SELECT {0}, {1} FROM {2} WHERE {3} ORDER BY {1} FETCH FIRST {4} ROWS WITH TIES) TO STDOUT",
                     select_list(relation_, *table_), key, captured_.source(), conditions, chunk_rows_);
}

TaskResult<> ChunkScan::read(postgres::Connection& connection, Lsn lsn, capture::Chunk& chunk) {
  HW_ASSIGN(const std::string query, prepare_query(connection, lsn, chunk));
  chunk.is_last = query.empty();
  if (query.empty()) return {};
  HW_TRY(connection.query_one(query));
  const Origin origin = Origin::incremental(lsn);
  const std::size_t cell_count = relation_.columns.size();
  std::string buffer;
  Tuple cells;
  std::int64_t rows = 0;
  std::size_t bytes = 0;
  for (bool is_full = false;;) {
    HW_ASSIGN(const auto data, connection.read_copy(copy_wait));
    if (data.is_end) {
      chunk.is_last = !is_full && (rows < chunk_rows_ || chunk.progress.last == chunk.progress.end);
      chunk_rows_ = is_full ? rows : std::min(bytes < chunk_bytes / 2 ? 2 * rows + 1 : rows, options_->chunk_rows);
      return {};
    }
    if (data.bytes.empty() || is_full) continue;
    parse_copy_row(data.bytes, buffer, cells);
    Texts key;
    for (std::size_t cell = cell_count; cell < cells.size(); ++cell) key.emplace_back(cells[cell].text);
    // The next chunk starts after the last key, so this one needs all rows that have it.
    is_full = bytes > chunk_bytes && key != chunk.progress.last;
    if (is_full) continue;
    if (bytes > max_chunk_bytes)
      return fatal(TaskError::Cause::no_row_order, "too many rows have the same surrogate-key");
    ++rows;
    bytes += data.bytes.size() + capture::event_overhead_bytes;
    chunk.progress.last = std::move(key);
    cells.resize(cell_count);
    if (const auto appended = table_->append_events({.after = &cells}, origin, chunk.records); !appended)
      chunk.bad_rows.push_back(fmt::format("a row of {}: {}", table_->full_name(), appended.error().text));
  }
}

}  // namespace highwater::connect::postgres_source
