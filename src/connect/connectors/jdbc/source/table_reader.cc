#include "connect/connectors/jdbc/source/table_reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::jdbc_source {
namespace {

constexpr std::size_t batch_bytes = 1 << 20;
constexpr std::size_t max_batch_bytes = 8 << 20;  // while the rows share a position
constexpr std::size_t cell_overhead_bytes = 24;
// A transaction takes its time shortly before it can be seen.
constexpr std::int64_t start_margin_ms = 100;
constexpr std::int64_t min_recheck_ms = 20;
constexpr std::int64_t reported_wait_ms = 1000;
constexpr std::size_t max_warnings = 16;

}  // namespace

TableReader::TableReader(TableName table, const Options& options, SourceContext& context)
    : table_(std::move(table)), options_(&options), context_(&context) {
  if (table_.name.empty()) {
    title_ = "the query";
    relation_ = fmt::format("({}\n) query", options.query);  // it may end with a comment
    partition_ = Json::object({{"query", "query"}});
  } else {
    title_ = "the table " + table_.full();
    relation_ = options.quote_name(table_.schema) + "." + options.quote_name(table_.name);
    partition_ = Json::object({{"protocol", "1"}, {"table", table_.full()}});
  }
}

TaskResult<> TableReader::load_offset() {
  Json stored = context_->offset(partition_);
  // With newer drivers, Confluent's source also names the database. Before its version 5, it named only the table.
  const std::string with_database = table_.database + "." + table_.full();
  for (const Json& other :
       {Json::object({{"protocol", "1"}, {"table", with_database}}), Json::object({{"table", table_.name}})}) {
    if (!stored.is_null() || table_.name.empty()) break;
    stored = context_->offset(other);
    if (!stored.is_null()) partition_ = other;
  }
  const auto position = Position::from_json(stored);
  if (!position) return cannot_read({.text = position.error().text});
  delivered_ = *position;
  server_start_ = stored[server_member].as_int().value_or(0);
  stored_ = stored.dump();
  restore_state(stored);
  return {};
}

std::unexpected<TaskError> TableReader::cannot_read(TaskError error) const {
  error.text.insert(0, fmt::format("Cannot read {}: ", title_));
  return std::unexpected(std::move(error));
}

std::unexpected<TaskError> TableReader::ids_began_again(std::string_view evidence) const {
  return cannot_read({.text = fmt::format("the offset is {}, but {}, so the table's ids were reset or the table was "
                                          "restored from a backup; reset the connector's offsets, or set this table's "
                                          "offset to the last delivered id with PATCH /connectors/NAME/offsets",
                                          *delivered_.id, evidence)});
}

TaskResult<> TableReader::follow_samples(RowSamples now, std::int64_t server_start, IdIssuer issuer) {
  if (now.rows.empty()) return {};
  if (delivered_.id) {
    auto evidence = issuer == IdIssuer::server ? std::nullopt : samples_.evidence_of_low_ids(now, *delivered_.id);
    if (!evidence && server_start_ != 0 && server_start != server_start_) evidence = samples_.evidence_of_restore(now);
    if (evidence) return ids_began_again(*evidence);
  }
  while (now.rows.size() > 2) now.rows.erase(std::next(now.rows.begin()));
  samples_ = std::move(now);
  server_start_ = server_start;
  return {};
}

void TableReader::warn_once(const std::string& text) {
  if (warnings_.size() == max_warnings) warnings_.clear();
  if (!text.empty() && warnings_.insert(text).second) context_->log().warn("{}", text);
}

void TableReader::store_offset(SourceBatch& batch) {
  if (delivered_ == Position()) return;
  Json offset = delivered_.to_json();
  for (const auto& [member, text] : state())
    if (!text.empty()) offset.add(member, text);
  if (server_start_ != 0) offset.add(server_member, server_start_);
  std::string text = offset.dump();
  if (text == stored_) return;
  stored_ = std::move(text);
  batch.offsets.push_back({partition_, std::move(offset)});
}

// -- The start of a pass --

TaskResult<bool> TableReader::begin(SourceBatch& batch, std::int64_t now_ms) {
  due_ms_ = now_ms + options_->poll_interval_ms;
  obstacle_.clear();
  HW_ASSIGN(const bool has_rows, start_query(batch, now_ms));
  if (!has_rows) HW_TRY(commit());
  if (!has_rows) store_offset(batch);
  current_ = delivered_;
  has_row_ = false;
  return has_rows;
}

TaskResult<bool> TableReader::adopt_columns(std::vector<ResultColumn> columns) {
  if (format_ && format_->columns() == columns) return false;
  if (!options_->is_bulk()) {
    auto order = RowOrder::find(columns, table_, *options_);
    if (!order) return cannot_read({.text = order.error().text});
    order_ = std::move(*order);
  }
  format_.emplace(table_.name, std::move(columns), *options_);
  for (const ResultColumn& column : format_->left_out()) {
    context_->log().warn("Leaving out the column {} of {}: its type {} has no mapping. Cast it in a query or a view",
                         column.name, title_, column.type);
  }
  return true;
}

TaskResult<std::int64_t> TableReader::time_bound(std::string_view now, std::int64_t shift_seconds, SourceBatch& batch) {
  constexpr std::int64_t second_us = 1'000'000;
  const auto now_us = parse_instant(now, {});
  if (!now_us) return fatal("The server's now() is not a valid time");
  // The columns may have the server's earlier time, unless a row has a later one.
  std::int64_t written_us = *now_us + (std::min<std::int64_t>(shift_seconds, 0) * second_us);
  if (shift_seconds < 0) {
    HW_ASSIGN(const bool is_later, has_row_between(written_us + (2 * second_us), *now_us + second_us));
    if (is_later) written_us = *now_us;
  }
  const std::int64_t initial_ms = options_->initial_time_ms.value_or(-1);
  if (!delivered_.time_us && options_->initial_time_ms) {
    delivered_ = {.time_us = initial_ms < 0 ? written_us : initial_ms * 1000};
    // A restart must not take a later time.
    store_offset(batch);
    context_->request_commit();
  }
  // In MySQL, the recent rows are compared again.
  const std::int64_t tolerated_us = options_->address.mysql ? options_->open_transaction_wait_ms * 1000 : 0;
  if (delivered_.time_us == initial_ms * 1000 && delivered_.time_us > now_us) {
    warn_once(fmt::format(
        "The offset of {} is ahead of the server's clock. Rows with a timestamp before that offset are not read",
        title_));
  } else if (delivered_.time_us > *now_us + tolerated_us) {
    return cannot_read({.text = fmt::format("the offset is ahead of the server's clock, so new rows would be missed; "
                                            "check the clock and db.timezone, and PATCH the offset to a timestamp "
                                            "before {}",
                                            written_us / 1000)});
  }
  return written_us - ((options_->delay_ms + start_margin_ms) * 1000);
}

void TableReader::wait_for(std::string_view obstacle, std::int64_t waited_ms, std::int64_t now_ms) {
  due_ms_ = std::min(due_ms_, now_ms + std::max(min_recheck_ms, waited_ms / 2));
  if (waited_ms >= reported_wait_ms) obstacle_ = fmt::format("New rows of {} wait for the end of {}", title_, obstacle);
}

// -- Rows --

TaskResult<bool> TableReader::read(SourceBatch& batch, std::int64_t now_ms) {
  bool goes_on = true;
  for (std::size_t bytes = 0, count = 0;; ++count) {
    if (!has_row_) {
      HW_ASSIGN(goes_on, fetch());
      if (goes_on && cells_.size() != format_->columns().size() + (order_ ? 2 : 0))
        return cannot_read({.text = "query.suffix changes the number of columns that the query returns"});
      has_row_ = goes_on;
    }
    const auto position =
        goes_on && order_ ? order_->position_of(cells_[cells_.size() - 2], cells_.back()) : std::nullopt;
    // A position is complete only when a later one, or the end, follows.
    const bool is_tie = goes_on && order_ && (is_behind_ || position.value_or(current_) == current_);
    if (!is_tie) delivered_ = current_;
    if (!goes_on || (is_tie ? bytes >= max_batch_bytes : bytes >= batch_bytes || count >= options_->batch_rows)) break;
    if (!is_tie) current_ = position.value_or(current_);
    for (const Cell& cell : cells_) bytes += cell.value_or("").size() + cell_overhead_bytes;
    bytes += sizeof(Record);
    HW_TRY(append_row(position, batch));
    has_row_ = false;
  }
  store_offset(batch);
  if (goes_on) return true;
  due_ms_ = now_ms + options_->poll_interval_ms;
  HW_TRY(commit());
  return false;
}

TaskResult<> TableReader::append_row(const std::optional<Position>& position, SourceBatch& batch) {
  if (order_ && !position)
    return context_->reject(
        fmt::format("A row of {} has a timestamp or id that cannot be stored in an offset", title_));
  auto value = format_->read(cells_);
  if (!value) {
    return context_->reject(fmt::format("A row of {}{}: {}", title_,
                                        position ? " at " + position->to_json().dump() : "", value.error().text));
  }
  batch.records.push_back({.topic = options_->topic_prefix + table_.name, .value = std::move(*value)});
  return {};
}

}  // namespace highwater::connect::jdbc_source
