#include "services/connectors/postgres_sink/sink.h"

#include <algorithm>
#include <map>
#include <vector>

#include "foundation/base/try.h"
#include "services/connectors/postgres_sink/database.h"

namespace highwater::connect::postgres_sink {
namespace {

constexpr std::size_t max_statements = 1000;

struct Planned {
  Schema key;
  std::optional<Schema> row;
  Statement statement;
};

class TableSink final : public SinkTask {
 public:
  TableSink(Options options, SinkContext& context) : options_(std::move(options)), context_(context) {}

  TaskResult<> connect() {
    HW_ASSIGN(database_, Database::open(options_, context_));
    return {};
  }

  TaskResult<> put(std::span<Record> records) override {
    if (unwritten_.empty()) HW_TRY(plan(records));
    return write();
  }

 private:
  TaskResult<> plan(std::span<const Record> records) {
    if (planned_.size() > max_statements) {
      database_.reset();
      planned_.clear();
    }
    changes_.clear();
    parameters_.text.clear();
    parameters_.starts.clear();
    for (const Record& record : records) {
      const auto added = add(record);
      if (added) continue;
      if (auto skipped = context_.reject(record, added.error().text); !skipped) return skipped;
    }
    unwritten_ = changes_;
    return {};
  }

  Result<void> add(const Record& record) {
    const Schema* schema = &record.value.schema;
    const Value* row = &record.value.value;
    if (options_.is_debezium && !row->is_null() && schema->name().ends_with(".Envelope")) {
      const auto after = schema->field_index("after");
      const auto operation = schema->field_index("op");
      if (!after || !operation) return failure("the change event has no after or op field");
      if ((*row)[*operation].as_string() == "t") return failure("truncate events are not supported");
      schema = &schema->fields()[*after].schema;
      row = &(*row)[*after];
    }
    if (row->is_null() && !options_.deletes) {
      if (options_.is_debezium) return {};
      return failure("the value is null; see delete.enabled");
    }
    if (options_.key_mode == KeyMode::record_key && record.key.value.is_null()) return failure("the key is null");
    const auto statement = statement_for(record, row->is_null() ? nullptr : schema);
    if (!statement) return std::unexpected(statement.error());
    const std::size_t first = parameters_.starts.size();
    if (auto appended = append_parameters(parameters_, **statement, record, *row, options_); !appended) return appended;
    changes_.push_back({&record, *statement, first});
    return {};
  }

  Result<const Statement*> statement_for(const Record& record, const Schema* row) {
    for (auto [entry, end] = planned_.equal_range(record.topic); entry != end; ++entry) {
      const Planned& known = entry->second;
      if (known.key == record.key.schema && (row == nullptr ? !known.row : known.row == *row)) return &known.statement;
    }
    auto statement = Statement::plan(record, row, options_);
    if (!statement) return std::unexpected(statement.error());
    Planned planned{record.key.schema, row == nullptr ? std::nullopt : std::optional(*row), std::move(*statement)};
    return &planned_.emplace(record.topic, std::move(planned))->second.statement;
  }

  // Transactions shrink around a refused change and then grow again, so many refusals do not cost quadratic time.
  TaskResult<> write() {
    for (std::size_t limit = options_.batch_size; !unwritten_.empty();) {
      const std::size_t count = std::min(limit, unwritten_.size());
      HW_ASSIGN(const std::optional<Refusal> refusal, write_transaction(unwritten_.first(count)));
      if (!refusal) {
        unwritten_ = unwritten_.subspan(count);
        limit = std::min(options_.batch_size, 2 * count);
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

  TaskResult<std::optional<Refusal>> write_transaction(std::span<const Change> changes) {
    const auto connected = database_ ? TaskResult<>() : connect();
    auto outcome = database_ ? database_->write(changes, parameters_) : std::unexpected(connected.error());
    if (outcome || !outcome.error().is_retriable()) return outcome;
    database_.reset();
    return repeatable(outcome.error().text);
  }

  Options options_;
  SinkContext& context_;
  std::multimap<std::string, Planned> planned_;  // by topic
  std::optional<Database> database_;
  std::vector<Change> changes_;
  std::span<const Change> unwritten_;  // of changes_; a repeated put() continues with them
  Parameters parameters_;
};

}  // namespace

TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context) {
  Config validated = config;
  auto sink = std::make_unique<TableSink>(read_options(validated), context);
  if (auto connected = sink->connect(); !connected) return std::unexpected(connected.error());
  return sink;
}

}  // namespace highwater::connect::postgres_sink
