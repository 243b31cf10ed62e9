#include "connect/connectors/jdbc/sink/row_remover.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/jdbc/sink/planner.h"
#include "connect/connectors/jdbc/sink/side_tables.h"

namespace highwater::connect::jdbc_sink {
namespace {

using origins::RemovalTarget;

class RowRemover final : public RemovalTarget {
 public:
  RowRemover(std::string table, bool has_own_name, const Options& options, const TaskContext& context,
             origins::TableGaps& gaps)
      : table_(std::move(table)), has_own_name_(has_own_name), options_(options), context_(context), gaps_(gaps) {}

  TaskResult<Facts> inspect() override { return as_repeatable(read_facts()); }
  TaskResult<bool> remove_all(const Scope& scope) override { return as_repeatable(truncate(scope)); }
  TaskResult<> mark(std::span<const origins::MarkedRow> rows) override { return as_repeatable(insert_marks(rows)); }
  TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) override {
    return as_repeatable(delete_rows(scope, catch_up));
  }

 private:
  // A new connection has no temporary table.
  TaskResult<Facts> read_facts() {
    database_.reset();
    marks_statements_.clear();
    problem_.clear();
    HW_ASSIGN(database_, dialect_.open(options_, context_));
    HW_ASSIGN(state_, database_->inspect(table_));
    marks_ = {marks_table_for(state_, dialect_)};
    if (state_.columns.empty() && !options_.creates_tables) return missing_table({.table = table_});
    if (state_.columns.empty()) return Facts{.has_rows = false};
    Facts facts{.origins = origins_in(state_.comment),
                .has_keys = options_.has_row_keys(),
                .replaces_rows = options_.replaces_rows(),
                .began_empty = std::ranges::any_of(state_.columns, &TableState::Column::is_own),
                .writers = has_own_name_ ? Writers::only_this_topic : Writers::unknown};
    HW_ASSIGN(facts.has_rows, finds_row(fmt::format("SELECT 1 FROM {} LIMIT 1", table_)));
    HW_TRY(read_list(facts));
    return facts;
  }

  TaskResult<> read_list(Facts& facts) {
    list_ = {};
    if (facts.origins.list.empty()) return {};
    const std::string list = state_.qualifier + dialect_.quote_name(facts.origins.list);
    HW_ASSIGN(const Database::Answer probe, database_->run(fmt::format("SELECT 1 FROM {} LIMIT 1", list)));
    if (probe.refusal) {
      facts.origins.list.clear();
      facts.origins.first_has_rest = false;
      return {};
    }
    HW_ASSIGN(const TableState state, database_->inspect(list));
    list_ = {list, key_columns_of_list(state)};
    if (facts.origins.first_has_rest && facts.origins.since_us == 0) return {};
    HW_ASSIGN(facts.has_unlisted_rows, finds_row(sql_for({}).find_unlisted_row()));
    return {};
  }

  // True also if the user may not look.
  TaskResult<bool> finds_row(const std::string& sql) {
    HW_ASSIGN(const Database::Answer answer, database_->run(sql));
    return answer.refusal || answer.number != 0;
  }

  FateSql sql_for(const Scope& scope) const { return {table_, list_, marks_, scope.origin, scope.rest, dialect_}; }

  // Returns false if the table has changed since inspect().
  TaskResult<bool> lock() {
    HW_TRY(database_->begin({table_}));
    HW_ASSIGN(const TableState current, database_->inspect(table_));
    return current == state_;
  }

  TaskResult<> claim_and_commit(const Scope& scope) {
    // The first origin no longer has the rows that others have displaced.
    if (origins::TableOrigins known = origins_in(state_.comment);
        known.first == scope.origin && std::exchange(known.since_us, 0) != 0)
      HW_TRY(database_->set_comment(table_, with_origins(state_.comment, known)));
    if (scope.claims_table)
      HW_TRY(database_->set_comment(table_,
                                    with_origins(state_.comment, {.first = scope.origin, .first_has_rest = true})));
    return database_->end(Database::Ending::commit);
  }

  // The server refuses TRUNCATE for a table that another references, and needs a further right for it.
  TaskResult<bool> truncate(const Scope& scope) {
    HW_ASSIGN(bool is_done, lock());
    if (is_done) {
      HW_ASSIGN(const Database::Answer answer, database_->run("TRUNCATE TABLE " + table_));
      is_done = !answer.refusal;
    }
    HW_TRY(is_done ? claim_and_commit(scope) : database_->end(Database::Ending::roll_back));
    return is_done;
  }

  // Null if the keys cannot be marked.
  TaskResult<const Statement*> marks_statement_for(const Statement& statement) {
    if (const auto found = marks_statements_.find(&statement); found != marks_statements_.end()) return &found->second;
    const std::optional<KeyColumns> keys = key_columns_of(statement, state_, dialect_);
    if (!keys || keys->empty() || (!marks_.keys.empty() && names_of(*keys) != names_of(marks_.keys))) return nullptr;
    if (marks_.keys.empty()) {
      HW_TRY(database_->begin({}));
      HW_ASSIGN(const Database::Answer answer, database_->run(create_marks_sql(marks_.name, *keys, dialect_)));
      if (answer.refusal) problem_ = "a temporary table cannot be created: " + answer.refusal->reason;
      if (answer.refusal) return nullptr;
      marks_.keys = *keys;
    }
    return &marks_statements_.emplace(&statement, marks_statement(statement, marks_.name, *keys)).first->second;
  }

  TaskResult<> insert_marks(std::span<const origins::MarkedRow> rows) {
    std::deque<Value> values;
    std::vector<Change> changes;
    for (const auto& [record, mark] : rows) {
      if (!problem_.empty()) return {};
      const Change change = planner_.plan(*record).value().value();
      HW_ASSIGN(const Statement* const statement, marks_statement_for(*change.statement));
      if (statement != nullptr) changes.push_back({record, &values.emplace_back(marks_row(change, mark)), statement});
      if (statement == nullptr && mark == origins::marks::later && problem_.empty())
        problem_ = "the key columns of the records after the truncate event differ from those of the table";
    }
    if (changes.empty()) return {};
    HW_TRY(database_->prepare(changes));
    // No row has a key that its columns refuse.
    std::span<const Change> rest = changes;
    for (std::size_t limit = rest.size(); !rest.empty();) {
      const std::size_t count = std::min(limit, rest.size());
      HW_ASSIGN(const auto outcome, database_->attempt(rest.first(count), Database::Ending::stay_open));
      if (!outcome) return retriable("the target tables are being altered concurrently");
      const bool is_split = outcome->refusal && count > 1;
      if (!is_split && outcome->refusal && outcome->refusal->cause == Refusal::Cause::table)
        problem_ =
            "the sink cannot insert a record's key into the temporary table that it uses to determine which rows a "
            "truncate event removes: " +
            outcome->refusal->reason;
      if (!is_split) rest = rest.subspan(count);
      limit = is_split ? count / 2 : 2 * count;
    }
    return {};
  }

  TaskResult<Outcome> delete_rows(const Scope& scope, const std::function<TaskResult<>()>& catch_up) {
    HW_ASSIGN(const bool is_unchanged, lock());
    if (!is_unchanged) return Outcome{Outcome::Kind::again};
    Database::Answer answer;
    if (scope.has_other_tasks) {
      HW_ASSIGN(answer, database_->run(dialect_.side_tables.exclude_writers(table_)));
    }
    HW_TRY(catch_up());
    if (!problem_.empty()) return Outcome{.kind = Outcome::Kind::impossible, .reason = problem_};
    const FateSql sql = sql_for(scope);
    std::vector<std::int64_t> counts;
    for (const std::string& statement : {sql.remove_rows(), sql.count_rows_of_rivals(origins_in(state_.comment)),
                                         sql.remove_list_rows(), sql.forget_rival(), sql.count_doubtful_rows()}) {
      if (answer.refusal) break;
      HW_ASSIGN(answer, statement.empty() ? Database::Answer() : database_->run(statement));
      counts.push_back(answer.number);
    }
    if (answer.refusal && answer.refusal->cause != Refusal::Cause::conflict)
      return fatal(fmt::format("Cannot apply a truncate event to the table {}: {}", table_, answer.refusal->reason));
    if (answer.refusal) return Outcome{.kind = Outcome::Kind::refused, .reason = answer.refusal->reason};
    if (counts.front() > 0) {
      HW_ASSIGN(const Database::Answer keys, database_->count_cascades(table_));
      if (keys.refusal || keys.number > 0) HW_TRY(gaps_.report_rows(table_, "cascade", cascade_gap));
    }
    if (counts[1] > 0) HW_TRY(gaps_.report_unknown_origins(table_));
    HW_TRY(answer.number == 0 ? claim_and_commit(scope) : database_->end(Database::Ending::commit));
    return Outcome{.doubtful = answer.number, .removed = counts.front()};
  }

  std::string table_;
  bool has_own_name_;
  const Options& options_;
  const TaskContext& context_;
  origins::TableGaps& gaps_;
  const Dialect& dialect_ = dialect_of(options_);
  Planner planner_{options_};
  std::map<const Statement*, Statement> marks_statements_;
  std::unique_ptr<Database> database_;  // its end rolls back what was not committed
  TableState state_;
  SideTable list_, marks_;
  std::string problem_;  // why the marks are incomplete
};

}  // namespace

std::unique_ptr<RemovalTarget> open_row_remover(std::string table, const Record& truncate, const Options& options,
                                                const TaskContext& context, origins::TableGaps& gaps) {
  return std::make_unique<RowRemover>(std::move(table), has_own_table(truncate, options), options, context, gaps);
}

}  // namespace highwater::connect::jdbc_sink
