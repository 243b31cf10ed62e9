#include "connect/connectors/mysql/source/transaction.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <ranges>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::connect::mysql_source {
namespace {

using namespace mysql_binlog;
using mysql_types::Charset;

constexpr std::size_t max_mapped_tables = 4096;
constexpr unsigned thread_specific_flag = 4;

// The server writes these itself, so their spelling is fixed.
bool is_control(std::string_view sql) {
  return sql.starts_with("SAVEPOINT ") || sql.starts_with("ROLLBACK") || sql.starts_with("XA ");
}

std::size_t savepoint_hash(std::string name) {
  for (char& letter : name) letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return std::hash<std::string>()(name);
}

Statement statement_of(const mysql_binlog::Header& header, const Query& query) {
  Statement statement{
      .sql = std::string(query.sql),
      .session = {.database = std::string(query.database),
                  .sql_mode = query.sql_mode.value_or(0),
                  .explicit_defaults_for_timestamp = query.explicit_defaults_for_timestamp.value_or(true),
                  .server_charset = std::string(Charset::of_collation(query.server_collation)),
                  .failed = query.error_code != 0,
                  .keeps_tinyint = true},
      .server_id = header.server_id,
      .thread = query.thread_id,
      .is_thread_specific = (header.flags & thread_specific_flag) != 0};
  if (std::ranges::all_of(query.sql, [](char byte) { return static_cast<unsigned char>(byte) < 0x80; }))
    return statement;
  // In UTF-8, invalid bytes can only be within a literal or a comment, where they do no harm.
  const auto charset = Charset::find(Charset::of_collation(query.client_collation));
  if (auto text = charset ? charset->to_utf8(query.sql) : std::unexpected(charset.error())) {
    statement.sql = std::move(*text);
  } else if (!charset || !(charset->name().starts_with("utf8") || charset->name() == "binary")) {
    statement.problem = text.error().text;
  }
  return statement;
}

}  // namespace

Rows StoredRows::view() const {
  Rows rows = flags;
  const std::string_view all = bytes;
  rows.table = table.get();
  rows.before_columns = all.substr(0, before_size);
  rows.after_columns = all.substr(before_size, after_size);
  rows.images = all.substr(before_size + after_size);
  return rows;
}

bool Content::is_undone(const Entry& entry) const {
  const auto range = std::ranges::upper_bound(undone, entry.index, {}, [](const auto& known) { return known.second; });
  return range != undone.end() && range->first <= entry.index;
}

std::string Transaction::id() const {
  return gtid ? to_text(*gtid) : fmt::format("file={},pos={}", end.file, begin_position);
}

Result<bool> TransactionBuilder::add(const Event& event, const std::string& file, std::uint64_t start) {
  position_ = start;
  // A crash can leave the last transaction of a file without an end. It was rolled back.
  if (std::holds_alternative<FormatDescription>(event.body)) state_ = State::outside;
  if (state_ == State::outside) begin(event.header, file);
  if (const auto* incident = std::get_if<Incident>(&event.body)) {
    push(Statement{.problem = printable(incident->message), .is_incident = true});
    return state_ != State::inside && end(Transaction::Kind::complete);
  }
  if (state_ == State::outside && !std::holds_alternative<Query>(event.body)) return add_outside(event);
  if (std::holds_alternative<Heartbeat>(event.body)) return false;
  ++index_;
  transaction_.time = event.header.timestamp;
  if (const auto* rows = std::get_if<Rows>(&event.body)) {
    add_rows(*rows);
  } else if (const auto* query = std::get_if<Query>(&event.body)) {
    return add_query(event.header, *query);
  } else if (std::holds_alternative<Commit>(event.body)) {
    return end(Transaction::Kind::complete);
  } else if (const auto* prepare = std::get_if<XaPrepare>(&event.body)) {
    return end(prepare->is_one_phase ? Transaction::Kind::complete : Transaction::Kind::xa_prepare);
  } else if (const auto* cause = std::get_if<RowsQuery>(&event.body)) {
    if (options_->includes_query && keep_ != Keep::statements && has_room(cause->sql.size()))
      push(RowsStatement{std::string(cause->sql)});
  } else if (std::holds_alternative<GroupStart>(event.body)) {
    return failure("a transaction begins before the previous one has ended");
  }
  return false;
}

// Keeps the memory of the entries.
void TransactionBuilder::begin(const mysql_binlog::Header& header, const std::string& file) {
  std::vector<Entry> entries = std::move(transaction_.content.entries);
  entries.clear();
  transaction_ = {.content = {.start = {file, position_}, .entries = std::move(entries)},
                  .begin_position = position_,
                  .server_id = header.server_id,
                  .time = header.timestamp};
  savepoints_.clear();
  is_alter_pending_ = false;
  index_ = 0;
}

bool TransactionBuilder::end(Transaction::Kind kind) {
  transaction_.kind = kind;
  transaction_.last_index = index_;
  state_ = State::outside;
  return true;
}

Result<bool> TransactionBuilder::add_outside(const Event& event) {
  if (const auto* group = std::get_if<GroupStart>(&event.body)) {
    state_ = group->opens_transaction ? State::inside : State::after_gtid;
    transaction_.gtid = group->gtid;
    if (group->gtid) transaction_.commit_us = group->original_commit_microseconds;
    is_alter_pending_ = group->alter_phase == AlterPhase::start || group->alter_phase == AlterPhase::rollback;
    return false;
  }
  if (std::holds_alternative<Rows>(event.body) || std::holds_alternative<TableMapped>(event.body) ||
      std::holds_alternative<Commit>(event.body))
    return failure("the position is in the middle of a transaction");
  if (std::holds_alternative<Heartbeat>(event.body)) return true;
  if (event.header.is_artificial()) return false;
  if (const auto* previous = std::get_if<PreviousGtids>(&event.body)) transaction_.previous_gtids = previous->gtids;
  return transaction_.previous_gtids || std::holds_alternative<Ignored>(event.body);
}

Result<bool> TransactionBuilder::add_query(const mysql_binlog::Header& header, const Query& query) {
  if (query.sql == "BEGIN" || query.sql.starts_with("XA START")) {
    state_ = State::inside;
    transaction_.begin_position = position_;
    transaction_.content.thread = query.thread_id;
    return false;
  }
  if (query.sql == "COMMIT") return end(Transaction::Kind::complete);
  if (is_control(query.sql)) return add_control(query);
  // A statement on its own is never larger than its event was.
  if (!is_alter_pending_ && (state_ != State::inside || has_room(query.sql.size()))) push(statement_of(header, query));
  return state_ != State::inside && end(Transaction::Kind::complete);
}

Result<bool> TransactionBuilder::add_control(const Query& query) {
  using enum mysql_schema::Effect::Kind;
  HW_ASSIGN(const mysql_schema::Effect effect, classifier_.apply(query.sql, {.sql_mode = query.sql_mode.value_or(0)}));
  if (effect.kind == savepoint) {
    if (savepoints_.size() == max_savepoints) savepoints_.pop_front();
    savepoints_.emplace_back(savepoint_hash(effect.name), index_);
  } else if (effect.kind == rollback_to_savepoint) {
    HW_TRY(roll_back_to(effect.name));
  } else if (effect.kind == rollback) {
    transaction_.content.undone = {{0, index_}};
    return end(Transaction::Kind::complete);
  } else {
    transaction_.xid = effect.name;
    if (effect.kind == xa_commit)
      return end(state_ == State::inside ? Transaction::Kind::complete : Transaction::Kind::xa_commit);
    if (effect.kind == xa_rollback) {
      transaction_.content.undone = {{0, index_}};
      return end(Transaction::Kind::xa_rollback);
    }
  }
  return false;
}

Result<void> TransactionBuilder::roll_back_to(const std::string& savepoint) {
  const std::size_t hash = savepoint_hash(savepoint);
  while (!savepoints_.empty() && savepoints_.back().first != hash) savepoints_.pop_back();
  if (savepoints_.empty())
    return failure(fmt::format("the transaction rolls back to the savepoint {}, which is not among its last {}",
                               printable(savepoint), max_savepoints));
  const std::uint64_t first = savepoints_.back().second;
  auto& undone = transaction_.content.undone;
  while (!undone.empty() && undone.back().first >= first) undone.pop_back();
  if (undone.size() == max_savepoints)
    return failure(fmt::format("the transaction rolls back to a savepoint more than {} times", max_savepoints));
  undone.emplace_back(first, index_);
  return {};
}

void TransactionBuilder::keep_parents(std::set<TableId> parents) {
  parents_ = std::move(parents);
  tables_.clear();
}

void TransactionBuilder::add_rows(const Rows& rows) {
  if (keep_ == Keep::statements || transaction_.content.is_dropped) return;
  if (tables_.size() >= max_mapped_tables) tables_.clear();
  const TableMap& map = *rows.table;
  const auto [known, is_new] = tables_.try_emplace(map.id);
  MappedTable& table = known->second;
  if (is_new || table.serial != map.serial) {
    const TableId id{map.database, map.table};
    const bool is_read = options_->reads(id);
    table = {map.serial, is_read || parents_.contains(id) ? std::make_shared<const TableMap>(map) : nullptr, is_read};
  }
  if (!table.is_read && rows.change == RowChange::insert) return;
  const std::size_t size = rows.before_columns.size() + rows.after_columns.size() + rows.images.size();
  if (!table.map || !has_room(size)) return;
  StoredRows stored{.table = table.map,
                    .flags = rows,
                    .before_size = static_cast<std::uint32_t>(rows.before_columns.size()),
                    .after_size = static_cast<std::uint32_t>(rows.after_columns.size())};
  stored.bytes.reserve(size);
  stored.bytes.append(rows.before_columns).append(rows.after_columns).append(rows.images);
  push(std::move(stored));
}

bool TransactionBuilder::has_room(std::size_t bytes) {
  Content& content = transaction_.content;
  content.bytes += bytes + sizeof(Entry);
  if (keep_ != Keep::small || content.bytes <= max_kept_bytes) return true;
  content.is_dropped = true;
  content.entries.clear();
  return false;
}

void TransactionBuilder::push(decltype(Entry::body) body) {
  transaction_.content.entries.push_back({index_, position_, transaction_.time, std::move(body)});
}

}  // namespace highwater::connect::mysql_source
