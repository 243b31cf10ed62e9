#include "services/connectors/jdbc_sink/sink.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "foundation/base/try.h"
#include "services/connectors/jdbc_sink/dialect.h"
#include "services/connectors/jdbc_sink/missing_rows.h"
#include "services/connectors/jdbc_sink/planner.h"

namespace highwater::connect::jdbc_sink {
namespace {

constexpr std::size_t max_statements = 1000;  // before a put(), which may add one for each record
constexpr std::string_view missing_row =
    "the source did not send an unchanged large value, and the table has no row with it; take a snapshot, or give the "
    "source's table REPLICA IDENTITY FULL";

std::int64_t steady_ms() {
  return std::chrono::duration_cast<Milliseconds>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

class TableSink final : public SinkTask {
 public:
  TableSink(Options options, SinkContext& context) : options_(std::move(options)), context_(context) {}

  TaskResult<> connect() {
    HW_ASSIGN(database_, dialect_of(options_).open(options_, context_));
    return {};
  }

  TaskResult<> put(std::span<Record> records) override {
    if (unwritten_.empty()) HW_TRY(plan(records));
    HW_TRY(write());
    for (; !missing_.empty() && missing_.oldest_deadline_ms() <= steady_ms(); missing_.drop_oldest())
      HW_TRY(context_.reject(missing_.oldest(), missing_row));
    return {};
  }

  Milliseconds idle_limit() const override {
    if (missing_.empty()) return Milliseconds::max();
    return Milliseconds(std::max<std::int64_t>(0, missing_.oldest_deadline_ms() - steady_ms()));
  }

  TaskResult<> flush(kafka::Offsets& offsets) override {
    missing_.hold_back(offsets);
    return {};
  }

  TaskResult<> drain(const kafka::Partition& partition) override {
    for (const Record& record : missing_.take(partition)) HW_TRY(context_.reject(record, missing_row));
    return {};
  }

  void close(const kafka::Partitions& removed) override {
    for (const kafka::Partition& partition : removed) missing_.take(partition);
  }

 private:
  TaskResult<> plan(std::span<const Record> records) {
    if (planner_.statement_count() > max_statements) {
      database_.reset();
      planner_.clear();
    }
    changes_.clear();
    for (const Record& record : records) {
      const auto change = planner_.plan(record);
      if (!change) HW_TRY(context_.reject(record, change.error().text));
      if (change && *change) changes_.push_back(**change);
    }
    unwritten_ = changes_;
    return {};
  }

  // Transactions shrink around a refused change and then grow again, so many refusals do not cost quadratic time.
  TaskResult<> write() {
    for (std::size_t limit = options_.batch_size; !unwritten_.empty();) {
      const std::size_t count = std::min(limit, unwritten_.size());
      HW_ASSIGN(const Outcome outcome, write_transaction(unwritten_.first(count)));
      const std::optional<Refusal>& refusal = outcome.refusal;
      if (!refusal) {
        const std::size_t written = count - outcome.deferred;
        note_missing_rows(unwritten_.first(written), outcome.unmatched);
        unwritten_ = unwritten_.subspan(written);
        limit = std::min(options_.batch_size, 2 * written);
      } else if (count > 1 && refusal->index != 0) {
        limit = refusal->index.value_or(count / 2);
      } else {
        HW_TRY(context_.reject(*unwritten_.front().record, refusal->reason));
        unwritten_ = unwritten_.subspan(1);
        limit = std::max<std::size_t>(1, count / 2);
      }
    }
    return {};
  }

  void note_missing_rows(std::span<const Change> written, std::span<const std::size_t> unmatched) {
    if (missing_.empty() && unmatched.empty()) return;
    const std::int64_t deadline_ms = steady_ms() + options_.missing_row_timeout.count();
    for (std::size_t index = 0; index < written.size(); ++index) {
      if (std::ranges::binary_search(unmatched, index)) {
        missing_.on_unmatched(written[index], deadline_ms);
      } else {
        missing_.on_applied(written[index]);
      }
    }
  }

  TaskResult<Outcome> write_transaction(std::span<const Change> changes) {
    const auto connected = database_ ? TaskResult<>() : connect();
    auto outcome = database_ ? database_->write(changes) : std::unexpected(connected.error());
    if (outcome || !outcome.error().is_retriable()) return outcome;
    database_.reset();
    return repeatable(outcome.error().text);
  }

  Options options_;
  SinkContext& context_;
  Planner planner_{options_};
  std::unique_ptr<Database> database_;
  std::vector<Change> changes_;
  std::span<const Change> unwritten_;  // of changes_; a repeated put() continues with them
  MissingRows missing_;
};

}  // namespace

TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context) {
  Config validated = config;
  auto sink = std::make_unique<TableSink>(read_options(validated), context);
  if (auto connected = sink->connect(); !connected) return std::unexpected(connected.error());
  return sink;
}

}  // namespace highwater::connect::jdbc_sink
