#include "connect/connectors/mysql/source/chunk_query.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/message.h"
#include "connect/connectors/capture/table.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

using Texts = std::vector<std::string>;
using Outcome = Chunk::Outcome;

constexpr std::size_t max_tied_bytes = 8 * chunk_bytes;
constexpr int max_end_searches = 1000;

std::string table_name(const TableId& table) { return mysql::quote_name(table.database, table.table); }

// Whether the order columns come after `key`, or with "<" and "<=" up to it. The servers use no index for a comparison
// of rows, so it is spelled out.
TaskResult<std::string> compare(const std::vector<OrderColumn>& order, const Texts& key,
                                std::string_view earlier_columns, std::string_view last_column) {
  std::string condition;
  for (std::size_t i = 0; i < order.size(); ++i) {
    const auto text = i < key.size() ? crypto::decode_base64(key[i]) : std::nullopt;
    if (!text) return fatal("the snapshot position that the connector's offset stores for this table is malformed");
    const auto literal = order[i].type.sql_literal(*text);
    if (!literal)
      return fatal(TaskError::Cause::no_row_order,
                   fmt::format("the column {}: {}", order[i].name, literal.error().text));
    const std::string name = mysql::quote_name(order[i].name);
    condition += i + 1 < order.size() ? fmt::format("({0} {1} {2} OR {0} = {2} AND ", name, earlier_columns, *literal)
                                      : fmt::format("({} {} {}", name, last_column, *literal);
  }
  return condition + std::string(order.size(), ')');
}

TaskResult<std::string> after(const ChunkRequest& request, const Texts& key) {
  return key.empty() ? "true" : compare(request.order, key, ">", ">");
}

TaskResult<std::string> up_to(const ChunkRequest& request, const Texts& key) {
  return compare(request.order, key, "<", "<=");
}

std::string signal_table(const Options& options) {
  const std::string& name = options.signal_tables.front();
  const std::size_t dot = name.find('.');
  return mysql::quote_name(name.substr(0, dot), name.substr(dot + 1));
}

std::unexpected<TaskError> stuck() {
  return fatal(TaskError::Cause::no_row_order,
               "the server orders the table's key values differently in WHERE and in ORDER BY; name another "
               "surrogate-key in the signal");
}

}  // namespace

TaskResult<> ChunkQuery::connect() {
  if (connection_ && !connection_->is_closed()) return {};
  HW_ASSIGN(connection_, open_beside_stream(options_, context_));
  HW_ASSIGN(server_, Server::read(*connection_));
  return {};
}

TaskResult<Chunk> ChunkQuery::read(const ChunkRequest& request) {
  HW_TRY(connect());
  if (server_.identity != request.streamed.server) {
    connection_.reset();
    return Chunk{.outcome = Outcome::delayed, .reason = "the binlog stream and queries to reach the same server"};
  }
  Chunk chunk{.progress = request.progress};
  const TaskResult<> done = read_between_watermarks(request, chunk);
  if (!done) {
    const unsigned code = connection_ ? connection_->last_error_code() : 0;
    connection_.reset();
    if (waits_for_lock(code)) return Chunk{.outcome = Outcome::delayed, .reason = "a lock"};
    if (done.error().is_retriable()) return std::unexpected(done.error());
    chunk = {.outcome = Outcome::failed, .error = done.error()};
  }
  if (chunk.outcome != Outcome::read && chunk.outcome != Outcome::failed) return chunk;
  HW_TRY(connect());
  HW_ASSIGN(const Position end, read_log_end(*connection_));
  chunk.log_end = end.at;
  return chunk;
}

bool ChunkQuery::writes_watermarks() const {
  return !options_.is_read_only && !options_.signal_tables.empty() && watermark_error_.empty();
}

// The rows of the watermarks are those of Debezium.
TaskResult<> ChunkQuery::read_between_watermarks(const ChunkRequest& request, Chunk& chunk) {
  std::string id;
  const auto watermark = [&](std::string_view bound) { return mysql::quote_text(fmt::format("{}-{}", id, bound)); };
  const auto insert = [&](std::string_view bound) {
    return write_watermark(fmt::format("INSERT INTO {} VALUES ({}, 'snapshot-window-{}', '{{}}')",
                                       signal_table(options_), watermark(bound), bound));
  };
  if (writes_watermarks()) {
    HW_ASSIGN(const mysql::Rows uuid, connection_->query("SELECT UUID()"));
    id = uuid.text(0, 0);
    HW_TRY(insert("open"));
  }
  HW_ASSIGN(const bool is_current, begin_view(request));
  if (is_current) {
    if (!request.key_query.empty()) HW_TRY(read_keys(request.key_query, chunk));
    HW_TRY(read_range(request, chunk));
  } else {
    chunk = {.outcome = Outcome::behind, .reason = "a commit to become visible"};
  }
  if (!connection_) HW_TRY(connect());
  HW_TRY(connection_->execute("COMMIT"));
  if (!writes_watermarks()) return {};
  if (!options_.deletes_watermarks) return insert("close");
  return write_watermark(fmt::format("DELETE FROM {} WHERE id = {}", signal_table(options_), watermark("open")));
}

TaskResult<> ChunkQuery::write_watermark(const std::string& statement) {
  const auto written = connection_->execute(statement);
  if (written) return {};
  const unsigned code = connection_->last_error_code();
  if (connection_->is_closed() || code == mysql::error_code::lock_wait_timeout || code == mysql::error_code::deadlock)
    return std::unexpected(written.error());
  watermark_error_ = "writing to the signal table failed: " + written.error().text;
  context_.log().warn("Incremental snapshots continue as with read.only=true, because {}", watermark_error_);
  return {};
}

TaskResult<bool> ChunkQuery::is_streamed_visible(const ChunkRequest& request) {
  if (server_.dialect.mariadb) {
    if (request.xa_commits.empty()) return true;
    HW_ASSIGN(const std::set<std::string> prepared, list_prepared(*connection_));
    return std::ranges::none_of(prepared, [&](const std::string& xid) {
      return std::ranges::binary_search(request.xa_commits, std::hash<std::string>()(xid));
    });
  }
  const bool commits_in_order = server_.variables["binlog_order_commits"] != "OFF";
  if (writes_watermarks() && commits_in_order) return true;
  if (request.streamed.gtids) {
    HW_ASSIGN(const Position visible, read_log_end(*connection_));
    if (visible.gtids) return visible.gtids->contains_all(*request.streamed.gtids);
  }
  HW_ASSIGN(const std::int64_t unfinished, count_unfinished_commits(*connection_));
  return unfinished <= (commits_in_order ? request.later_transactions : 0);
}

// Starts the transaction. False if it may not see all that was streamed.
TaskResult<bool> ChunkQuery::begin_view(const ChunkRequest& request) {
  HW_ASSIGN(const bool is_current, is_streamed_visible(request));
  HW_TRY(connection_->execute("START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT"));
  if (!server_.dialect.mariadb || !is_current) return is_current;
  HW_ASSIGN(const Coordinates view, read_view_position(*connection_));
  return view >= request.streamed.at;
}

// The ranges cover every value once, even where the server sorts by a prefix of a long text.
TaskResult<> ChunkQuery::read_range(const ChunkRequest& request, Chunk& chunk) {
  capture::SnapshotProgress& progress = chunk.progress;
  const auto names = map_items(request.order, &OrderColumn::name);
  HW_ASSIGN(const std::string definition, order_definition(request));
  if (progress.columns != names || progress.definition != definition) {
    progress = {.columns = names, .definition = definition};
    HW_ASSIGN(progress.end, find_end(request));
  }
  chunk.is_last = progress.end.empty();
  if (chunk.is_last) return {};
  HW_ASSIGN(std::string condition, after(request, progress.last));
  if (!request.condition.empty()) condition += fmt::format(" AND ({}\n)", request.condition);
  HW_ASSIGN(const std::string before_end, up_to(request, progress.end));
  HW_ASSIGN(Texts last, find_key(request, condition + " AND " + before_end, "", request.rows - 1));
  if (last.empty()) last = progress.end;
  chunk.is_last = last == progress.end;
  if (!chunk.is_last && last == progress.last) return stuck();
  HW_ASSIGN(const std::string before_last, up_to(request, last));
  progress.last = std::move(last);
  return read_rows(request, condition + " AND " + before_last, chunk);
}

// The types and collations of the order columns. The first statement keeps them from changing.
TaskResult<std::string> ChunkQuery::order_definition(const ChunkRequest& request) {
  HW_TRY(connection_->execute(fmt::format("SELECT 1 FROM {} LIMIT 0", table_name(request.table))));
  HW_ASSIGN(const auto columns, mysql_catalog::list_columns(*connection_, table_name(request.table)));
  std::string definition;
  for (const OrderColumn& ordered : request.order)
    for (const mysql_catalog::Column& column : columns)
      if (http::equals_ignoring_case(column.name, ordered.name))
        definition += fmt::format("{} {};", column.type, column.collation);
  // The labels of an ENUM may be long.
  return std::to_string(crypto::crc32c(as_bytes(definition)));
}

// Empty if the table is.
TaskResult<Texts> ChunkQuery::find_end(const ChunkRequest& request) {
  Texts end;
  for (int searches = 0; searches < max_end_searches; ++searches) {
    HW_ASSIGN(const std::string condition, after(request, end));
    HW_ASSIGN(Texts later, find_key(request, condition, " DESC", 0));
    if (later.empty()) return end;
    if (later == end) break;
    end = std::move(later);
  }
  return stuck();
}

TaskResult<Texts> ChunkQuery::find_key(const ChunkRequest& request, const std::string& condition,
                                       std::string_view direction, std::int64_t offset) {
  std::string items;
  std::string order;
  for (const OrderColumn& column : request.order) {
    const std::string name = mysql::quote_name(column.name);
    items += (items.empty() ? "" : ", ") + column.type.select_expression(name);
    order += fmt::format("{}{}{}", order.empty() ? "" : ", ", name, direction);
  }
  HW_ASSIGN(const mysql::Rows found,
            connection_->query(fmt::format("SELECT {} FROM {} WHERE {} ORDER BY {} LIMIT 1 OFFSET {}", items,
                                           table_name(request.table), condition, order, offset)));
  Texts key;
  for (int column = 0; found.size() > 0 && std::cmp_less(column, request.order.size()); ++column)
    key.push_back(crypto::encode_base64(found.text(0, column)));
  return key;
}

TaskResult<> ChunkQuery::read_keys(const std::string& query, Chunk& chunk) {
  chunk.keys.emplace();
  HW_TRY(connection_->stream(query));
  for (;;) {
    HW_ASSIGN(const std::span<const mysql::TextCell> cells, connection_->next_row());
    if (cells.empty()) return {};
    // The key of message.key.columns need not be unique.
    if (chunk.keys->size() == 100 * capture::KeyList::max_keys)
      return fatal("too many rows match the keys that the signal lists");
    chunk.keys->emplace_back(cells.begin(), cells.end());
  }
}

TaskResult<> ChunkQuery::read_rows(const ChunkRequest& request, const std::string& condition, Chunk& chunk) {
  HW_TRY(connection_->stream(
      fmt::format("SELECT {} FROM {} WHERE {}", request.select_list, table_name(request.table), condition)));
  for (;;) {
    HW_ASSIGN(const std::span<const mysql::TextCell> cells, connection_->next_row());
    if (cells.empty()) return {};
    if (request.rows == 1 && chunk.bytes > max_tied_bytes)
      return fatal(TaskError::Cause::no_row_order, "too many rows have the same surrogate-key");
    if (request.rows > 1 && chunk.bytes > chunk_bytes) {
      chunk.outcome = Outcome::too_large;
      connection_.reset();  // nothing else ends a result early
      return {};
    }
    chunk.rows.emplace_back(cells.begin(), cells.end());
    chunk.bytes += capture::event_overhead_bytes;
    for (const mysql::TextCell& cell : cells) chunk.bytes += sizeof(Chunk::Row::value_type) + cell.value_or("").size();
  }
}

}  // namespace highwater::connect::mysql_source
