#include "services/connectors/postgres_source/change_stream.h"

#include <fmt/core.h>

#include <algorithm>

#include "services/connectors/postgres_source/catalog.h"
#include "services/connectors/postgres_source/snapshot.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr Milliseconds idle_time{25};

}  // namespace

TaskResult<postgres::Connection> open_replication(const Options& options, const TaskContext& context) {
  postgres::Settings settings = options.connection;
  settings["replication"] = "database";
  return postgres::Connection::open(std::move(settings), context);
}

TaskResult<ChangeStream> ChangeStream::start(const Position& position, const Options& options, SourceContext& context) {
  auto connection = open_replication(options, context);
  if (!connection) return std::unexpected(connection.error());
  const auto started =
      connection->query(fmt::format("START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', publication_names {})",
                                    postgres::quote_name(options.slot), format_lsn(position.lsn),
                                    postgres::quote_text(postgres::quote_name(options.publication))));
  if (!started) return std::unexpected(started.error());
  context.log().info("Reading the replication slot {} from {}", options.slot, format_lsn(position.lsn));
  return ChangeStream(std::move(*connection), position, options, context);
}

TaskResult<std::optional<Position>> ChangeStream::read(SourceBatch& batch) {
  // A batch ends with a transaction if it can.
  for (std::size_t bytes = 0; bytes < (commit_lsn_ == 0 ? batch_bytes / 2 : batch_bytes);) {
    // The rest of a transaction is on its way, so it is worth waiting for.
    const bool is_idle = bytes == 0 && commit_lsn_ == 0;
    const auto data = connection_.read_copy(Milliseconds(is_idle ? 0 : bytes == 0 ? 200 : 1));
    if (!data) return std::unexpected(data.error());
    if (data->is_end) return retriable("PostgreSQL ended the replication stream");
    if (data->bytes.empty() && is_idle) batch.idle_time = idle_time;
    if (data->bytes.empty()) break;
    if (bytes == 0) origin_.now_us = wall_clock_us();
    bytes += data->bytes.size() + event_overhead_bytes / 2;
    if (const auto parsed = parse_message(data->bytes, message_); !parsed) return fatal(parsed.error().text);
    if (auto handled = handle(batch.records); !handled) return std::unexpected(handled.error());
    if (message_.kind == Message::Kind::keepalive && message_.wants_reply) break;
  }
  // Changes of other tables and databases also move the position, so that the slot does not retain their log.
  if (wall_clock_us() >= status_due_us_) {
    owes_position_ = owes_position_ || position_.lsn > reported_;
    if (auto sent = send_status(); !sent) return std::unexpected(sent.error());
  }
  batch.ends_transaction = commit_lsn_ == 0;
  if (batch.records.empty() && !(owes_position_ && batch.ends_transaction)) return std::nullopt;
  owes_position_ = !batch.ends_transaction;
  reported_ = position_.lsn;
  return position_;
}

TaskResult<> ChangeStream::handle(std::vector<Record>& records) {
  using enum Message::Kind;
  switch (message_.kind) {
    case keepalive:
      return handle_keepalive();
    case relation:
      return handle_relation();
    case insert:
      return handle_change('c', records);
    case update:
      return handle_change('u', records);
    case remove:
      return handle_change('d', records);
    case truncate:
      return handle_change('t', records);
    case begin:
      commit_lsn_ = message_.commit_lsn;
      changes_read_ = 0;
      origin_.time_us = message_.time_us;
      origin_.transaction = message_.transaction;
      return {};
    case commit:
      commit_lsn_ = 0;
      origin_.last_commit = message_.commit_lsn;
      position_ = {.lsn = message_.commit_lsn};
      return {};
    case other:
      return {};
  }
  return {};
}

TaskResult<> ChangeStream::handle_keepalive() {
  if (commit_lsn_ == 0) position_.lsn = std::max(position_.lsn, message_.lsn);
  if (!message_.wants_reply) return {};
  // A server that shuts down asks until all that it sent is confirmed.
  if (commit_lsn_ == 0 && position_.lsn > confirmed_) {
    owes_position_ = owes_position_ || position_.lsn > reported_;
    context_->request_commit();
  }
  return send_status();
}

TaskResult<> ChangeStream::handle_relation() {
  const Relation& relation = message_.relation;
  std::optional<Table>& table = tables_[relation.id];
  table.reset();
  if (!options_->captures(relation.schema, relation.name)) return {};
  if (!catalog_) {
    auto opened = postgres::Connection::open(options_->connection, *context_);
    if (!opened) return std::unexpected(opened.error());
    catalog_ = std::move(*opened);
  }
  auto described = describe_table(*catalog_, relation, *options_, context_->log());
  if (!described) return std::unexpected(described.error());
  table = std::move(*described);
  return {};
}

TaskResult<> ChangeStream::handle_change(char operation, std::vector<Record>& records) {
  // The server sends a transaction from its start, and always in the same order.
  if (++changes_read_ <= position_.changes && commit_lsn_ == position_.open_commit) return {};
  position_.open_commit = commit_lsn_;
  position_.changes = changes_read_;
  if (options_->skips(operation)) return {};
  origin_.lsn = message_.lsn;
  const Tuple* before = operation != 't' && message_.has_before ? &message_.before : nullptr;
  const Tuple* after = operation == 'c' || operation == 'u' ? &message_.after : nullptr;
  for (const std::uint32_t id : message_.tables) {
    const auto found = tables_.find(id);
    if (found == tables_.end()) return fatal("PostgreSQL sent a change of a table that it did not describe");
    const std::optional<Table>& table = found->second;
    if (!table) continue;
    const auto appended = table->append_events(operation, before, after, origin_, records);
    if (appended) continue;
    auto skipped = context_->reject(
        fmt::format("the change of {} at {}: {}", table->full_name(), format_lsn(message_.lsn), appended.error().text));
    if (!skipped) return skipped;
  }
  return {};
}

TaskResult<> ChangeStream::confirm(Lsn lsn) {
  confirmed_ = std::max(confirmed_, lsn);
  return connection_.write_copy(status_update(position_.lsn, confirmed_, wall_clock_us()));
}

TaskResult<> ChangeStream::send_status() {
  status_due_us_ = wall_clock_us() + (options_->status_interval.count() * 1000);
  return confirm(confirmed_);
}

}  // namespace highwater::connect::postgres_source
