#include "connect/connectors/postgres/source/incremental_reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/locks.h"

namespace highwater::connect::postgres_source {
namespace {

using capture::Delay;
using capture::ReadResult;

constexpr std::size_t max_streamed_ids = 1 << 16;
constexpr Milliseconds retry_delay{100};
constexpr Milliseconds lock_retry_delay{1000};

// Each statement sees the commits before it, so the rows are no older than the lock, nor than the visibility.
constexpr std::string_view begin_chunk = R"(
BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL row_security = off; SET LOCAL lock_timeout = 1000;
SELECT FROM {} LIMIT 0;
SELECT {}, {}, {}::oid)";

}  // namespace

// -- The stream --

void IncrementalReader::on_new_stream(const LastTransaction& last) {
  suspend();  // they may be of another server
  if (last.time_us != 0 && streamed_.empty()) streamed_.push_back(last.id);
}

void IncrementalReader::suspend() {
  machine_.suspend();
  prerequisites_.reset();
  log_end_ = {};
}

void IncrementalReader::forget_transactions() {
  suspend();
  streamed_.clear();
  points_ = {};
  ahead_until_ = 0;
}

void IncrementalReader::on_transaction(std::uint32_t id, std::vector<Record>& records) {
  if (machine_.has_chunk() && !visibility_.sees(id)) {
    machine_.on_unseen_transaction(records);
    ahead_until_ = read_end_;
  }
  if (streamed_.size() == max_streamed_ids) streamed_.pop_front();
  streamed_.push_back(id);
}

TaskResult<> IncrementalReader::advance(Lsn lsn, SourceBatch& batch) {
  reached_ = lsn;
  points_.pass(lsn);
  refills_.hand_over(machine_, Clock::now());
  return machine_.advance(batch.records, capture::SnapshotMachine::Stream{batch.ends_transaction});
}

void IncrementalReader::add_to(Json& offset) const {
  machine_.add_to(offset);
  points_.add_to(offset);
  repeats_.add_to(offset);
  refills_.add_to(offset);
}

bool IncrementalReader::take_check_request() {
  if (check_ != CatalogCheck::wanted) return false;
  check_ = CatalogCheck::running;
  return true;
}

void IncrementalReader::on_checked() {
  if (check_ == CatalogCheck::running) check_ = CatalogCheck::done;
}

// -- Reading --

bool IncrementalReader::may_start() const {
  return check_ < CatalogCheck::wanted && (!prerequisites_ || reached_ >= prerequisites_->lsn);
}

TaskResult<std::vector<CapturedTable>> IncrementalReader::list_captured() {
  if (!connection_ || connection_->is_closed()) {
    HW_ASSIGN(connection_, open_database(options_, context_));
  }
  return list_tables(*connection_, options_);
}

TaskResult<std::vector<std::string>> IncrementalReader::captured_tables() {
  if (check_ == CatalogCheck::done) check_ = CatalogCheck::outdated;
  HW_ASSIGN(const std::vector<CapturedTable> tables, list_captured());
  return map_items(tables, [](const CapturedTable& table) { return full_name(table.relation); });
}

void IncrementalReader::end_request() {
  scan_.reset();
  prerequisites_.reset();
}

TaskResult<ReadResult> IncrementalReader::start(const capture::ReadOrder& order) {
  TaskResult<ReadResult> result = try_read(order);
  if (!result) return classify(result.error());
  const capture::SnapshotRequest& request = order.request;
  if (whole_) points_.add(request.table, whole_->point());
  if (!std::holds_alternative<capture::Chunk>(*result)) return result;
  if (const Table::Losses losses = scan_->table().take_losses(); !losses.empty()) {
    // A repair must not replace a value with null.
    if (!request.repair.empty() && options_.substitutes_values) return classify({.text = losses.begin()->second});
    gaps_.on_losses(request.table, losses);
  }
  return result;
}

TaskResult<ReadResult> IncrementalReader::try_read(const capture::ReadOrder& order) {
  const capture::SnapshotRequest& request = order.request;
  if (check_ == CatalogCheck::outdated && order.is_first && !request.is_required && request.reads_all_rows()) {
    check_ = CatalogCheck::wanted;
    return Delay{"", Milliseconds(0)};
  }
  if (!scan_ || !connection_ || connection_->is_closed()) {
    HW_ASSIGN(const std::vector<CapturedTable> tables, list_captured());
    const auto found =
        std::ranges::find(tables, request.table, [](const CapturedTable& table) { return full_name(table.relation); });
    if (found == tables.end()) return fatal(TaskError::Cause::not_captured, "it is no longer captured");
    scan_.emplace(*found, request, options_);
  }
  if (request.is_required && order.is_first) {
    HW_TRY(check_prerequisites());
    if (!may_start()) return Delay{"", Milliseconds(0)};
    if (!prerequisites_->writers.empty())
      return Delay{"the end of a transaction that has written to the table", retry_delay};
  }
  const CapturedTable& captured = scan_->captured();
  const postgres_catalog::TableId named(quoted_name(captured.relation));
  HW_ASSIGN(const postgres::Rows begun,
            connection_->query(fmt::format(begin_chunk, captured.source(), Visibility::expression,
                                           visible_end_expression, named.sql())));
  visibility_ = Visibility(begun.text(0, 0));
  ReadResult result = Delay{"", retry_delay};
  if (begun.integer(0, 2) == captured.relation.id) {
    HW_ASSIGN(result, read_locked(order, begun.integer(0, 1)));
  } else {
    end_request();  // another table has taken the name
  }
  HW_TRY(connection_->execute("COMMIT"));
  if (!std::holds_alternative<Delay>(result)) {
    HW_ASSIGN(read_end_, log_end_.read(*connection_));
  }
  return result;
}

TaskResult<> IncrementalReader::check_prerequisites() {
  if (prerequisites_ && prerequisites_->writers.empty()) return {};
  HW_ASSIGN(std::set<std::string> writers, postgres_catalog::list_writers(*connection_, scan_->captured().ids()));
  if (!prerequisites_) {
    HW_ASSIGN(const Lsn end, log_end_.read(*connection_));
    prerequisites_ = {end, writers};
  }
  std::erase_if(prerequisites_->writers, [&](const std::string& id) { return !writers.contains(id); });
  return {};
}

bool IncrementalReader::sees_streamed() {
  std::erase_if(streamed_, [&](std::uint32_t id) { return !visibility_.misses_streamed(id); });
  return streamed_.empty();
}

TaskResult<ReadResult> IncrementalReader::read_locked(const capture::ReadOrder& order, Lsn lsn) {
  if (!sees_streamed()) return Delay{"a commit to become visible", retry_delay};
  HW_TRY(scan_->describe(*connection_, history_, context_.log()));
  if (order.needs_whole || (!scan_->has_order() && order.request.replaces)) return begin_whole_read();
  capture::Chunk chunk{.progress = order.progress};
  HW_TRY(scan_->read(*connection_, lsn, chunk));
  return chunk;
}

// Its snapshot is later than that of the lock, and so sees the streamed transactions too.
TaskResult<ReadResult> IncrementalReader::begin_whole_read() {
  HW_ASSIGN(postgres::Connection connection, open_database(options_, context_));
  HW_ASSIGN(whole_, WholeRead::begin(std::move(connection), scan_->table(), scan_->whole_query()));
  if (!whole_) return Delay{"a pause in the standby's WAL replay", retry_delay};
  return capture::WholeTable{.topic = whole_->table().events().topic(), .outlasts_pause = true};
}

TaskResult<bool> IncrementalReader::read_rows(std::vector<Record>& records, std::vector<std::string>& bad_rows) {
  HW_ASSIGN(const bool is_complete, whole_->read(records, bad_rows));
  if (is_complete) ahead_until_ = read_end_;
  gaps_.on_losses(whole_->table().full_name(), whole_->take_losses());
  return is_complete;
}

ReadResult IncrementalReader::classify(const TaskError& error) {
  namespace states = postgres::sql_states;
  using enum capture::ReadFailure::Kind;
  connection_.reset();
  scan_.reset();
  if (error.sql_state == states::lock_not_available) return Delay{"a lock", lock_retry_delay};
  capture::ReadFailure failure{error};
  failure.error.retry_after = options_.check_interval();
  // A signal's condition can name another table that is missing.
  const capture::SnapshotRequest& request = queue().requests.front();
  if (error.cause == TaskError::Cause::not_captured ||
      ((error.sql_state == states::undefined_table || error.sql_state == states::undefined_schema) &&
       (request.is_required || request.condition.empty())))
    failure.kind = missing;
  if (error.sql_state == states::insufficient_privilege) failure.kind = denied;
  return failure;
}

std::int64_t IncrementalReader::append_truncate(std::vector<Record>& records) {
  const Origin origin = Origin::incremental(reached_);
  (whole_ ? whole_->table() : scan_->table()).append_truncate(origin, records);
  return origin.now_us;
}

}  // namespace highwater::connect::postgres_source
