// WITH RECURSIVE in a view. One task stores the rows of all inputs, and computes the whole result again before it
// commits a change of them. So deletions and cycles need no rules of their own.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <unordered_map>
#include <unordered_set>

#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/formats/internal_format.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_recursion_bytes = 256 << 20;
constexpr std::int64_t max_recursion_steps = 50'000'000;  // rows that enter a stage

struct RecursionKeyHash {
  std::size_t operator()(const Row& row) const {
    std::size_t hash = 0;
    for (const Value& value : row) hash = (hash * 31) + serde::ValueHash()(value);
    return hash;
  }
};

// One computation of the result. After an error, it takes no more rows.
class RecursionRun {
 public:
  using Copies = std::unordered_map<std::string, std::int64_t>;  // by a row's bytes

  explicit RecursionRun(const RecursionStep& step) : step_(step), partners_(step.stages.size()) {}

  bool is_ok() const { return error_.empty(); }
  const std::string& error() const { return error_; }

  void add_input(std::size_t input, const Row& row) {
    if (input == 0) return add_result(row);
    for (std::size_t index = 0; index < step_.stages.size(); ++index) {
      if (step_.stages[index].input != input) continue;
      Row key = evaluate(step_.stages[index].input_key, row);
      if (std::ranges::none_of(key, &Value::is_null) && hold(key) && hold(row))
        partners_[index][std::move(key)].push_back(row);
    }
  }

  Copies finish() {
    while (is_ok() && !added_.empty())
      for (const Row& row : std::exchange(added_, {})) pass(0, row);
    return std::move(result_);
  }

 private:
  using Kind = RecursionStage::Kind;

  void fail(std::string_view cause) {
    if (is_ok()) error_ = cause;
  }

  void fail_at_limit(std::string_view limit) {
    fail(
        fmt::format("A recursive query needs more than {}. If its rows can form a cycle, use UNION without ALL and "
                    "without a column that grows, or limit the depth",
                    limit));
  }

  bool hold(const Row& row) {
    bytes_ += 2 * sizeof(Row);
    for (const Value& value : row) bytes_ += value.memory_bytes();
    if (bytes_ > max_recursion_bytes) fail_at_limit(fmt::format("{} MiB", max_recursion_bytes >> 20));
    return is_ok();
  }

  Row evaluate(const BoundExprs& expressions, const Row& row) {
    Row values;
    values.reserve(expressions.size());
    for (const BoundExpr& expression : expressions)
      values.push_back(is_ok() ? expression.evaluate(row, error_) : Value());
    return values;
  }

  bool passes(const RecursionStage& stage, const Row& row) {
    return is_ok() && (!stage.condition || stage.condition.test(row, error_));
  }

  void add_result(const Row& row) {
    if (step_.is_distinct) {
      const auto [key, is_new] = seen_.insert(step_.distinct_keys.empty() ? row : evaluate(step_.distinct_keys, row));
      if (!is_new || !hold(*key)) return;
    }
    if (!hold(row)) return;
    std::string bytes;
    encode_internal(row, bytes);
    ++result_[std::move(bytes)];
    added_.push_back(row);
  }

  void pass(std::size_t index, const Row& row) {
    if (++steps_ > max_recursion_steps) fail_at_limit(fmt::format("{} steps", max_recursion_steps));
    if (!is_ok()) return;
    if (index == step_.stages.size()) return add_result(row);
    const RecursionStage& stage = step_.stages[index];
    switch (stage.kind) {
      case Kind::filter:
        if (passes(stage, row)) pass(index + 1, row);
        return;
      case Kind::project:
        return pass(index + 1, evaluate(stage.values, row));
      case Kind::explode:
        return explode(index, row);
      case Kind::join:
        return join(index, row);
    }
  }

  void explode(std::size_t index, Row row) {
    const Row lists = evaluate(step_.stages[index].values, row);
    const std::size_t width = row.size();
    for (std::size_t at = 0; std::ranges::any_of(lists, [&](const Value& list) { return at < list.size(); }); ++at) {
      row.resize(width);
      for (const Value& list : lists) row.push_back(at < list.size() ? list[at] : Value());
      pass(index + 1, row);
    }
  }

  void join(std::size_t index, Row row) {
    const RecursionStage& stage = step_.stages[index];
    const auto found = partners_[index].find(evaluate(stage.values, row));
    const std::size_t width = row.size();
    bool has_partner = false;
    for (const Row& partner : found == partners_[index].end() ? std::span<const Row>() : found->second) {
      row.resize(width);
      row.insert(row.end(), partner.begin(), partner.end());
      ++steps_;
      if (!passes(stage, row)) continue;
      has_partner = true;
      pass(index + 1, row);
    }
    if (has_partner || !stage.keeps_unmatched) return;
    row.resize(width);
    row.resize(width + stage.input_width);
    pass(index + 1, row);
  }

  const RecursionStep& step_;
  std::vector<std::unordered_map<Row, std::vector<Row>, RecursionKeyHash>> partners_;  // by stage
  std::unordered_set<Row, RecursionKeyHash> seen_;
  std::vector<Row> added_;  // by the last iteration
  Copies result_;
  std::size_t bytes_ = 0;
  std::int64_t steps_ = 0;
  std::string error_;
};

// The key of a change is the number of its input. See docs/dev/formats/sql.md for the store.
class RecursionOperator {
 public:
  RecursionOperator(streams::ProcessorContext& context, RecursionStep step, std::vector<StepInput> inputs,
                    ProcessingLog log)
      : context_(streams::TaskContext::of(context)),
        state_(context, step.store, std::nullopt),
        step_(std::move(step)),
        inputs_(std::move(inputs)),
        log_(std::move(log)) {
    state_.open({});
    std::string_view changed = state_.get("c");
    if (!changed.empty()) changed_at_ = take_number(changed);
    context_.on_flush([this] { flush(); });
  }

  void process(const RowChange& change) {
    const auto input = static_cast<std::size_t>((*change.key)[0].as_int());
    if (inputs_[input].changes && same_rows(change.old_row, change.new_row)) return;
    if (inputs_[input].changes && change.old_row != nullptr) count(input, *change.old_row, -1);
    if (change.new_row != nullptr) count(input, *change.new_row, 1);
    changed_at_ = std::max(changed_at_.value_or(0), change.timestamp);
  }

 private:
  void put(std::string_view name, std::int64_t copies, std::string_view row) {
    std::string value;
    if (copies > 0) {
      append_number(value, copies);
      value += row;
    }
    state_.put(name, value);
  }

  void count(std::size_t input, const Row& row, int sign) {
    std::string bytes, name = "i";
    encode_internal(row, bytes);
    append_number(name, static_cast<std::int64_t>(input));
    append_digest(name, bytes);
    std::string_view stored = state_.get(name);
    put(name, take_number(stored) + sign, bytes);
  }

  void flush() {
    if (!changed_at_) return;
    std::string time;
    // Nobody reads the result of a part of a cut.
    if (context_.task().follows_cuts() && context_.task().is_within_cut()) {
      append_number(time, *changed_at_);
    } else {
      compute(*std::exchange(changed_at_, std::nullopt));
    }
    state_.put("c", time);
  }

  void compute(std::int64_t timestamp) {
    RecursionRun run(step_);
    state_.scan("i", [&](std::string_view name, std::string_view value) {
      name.remove_prefix(1);
      const std::size_t input = std::min(static_cast<std::size_t>(take_number(name)), inputs_.size() - 1);
      const std::int64_t copies = take_number(value);
      state_.decode(value, inputs_[input].width, row_);
      for (std::int64_t copy = 0; copy < copies && run.is_ok(); ++copy) run.add_input(input, row_);
      return run.is_ok();
    });
    RecursionRun::Copies result = run.finish();
    report(run.error());
    if (run.is_ok()) replace_result(std::move(result), timestamp);
  }

  // Reads fail meanwhile, and the view's topic keeps the last result.
  void report(const std::string& error) {
    const std::string earlier(state_.get("e"));
    if (earlier == error) return;
    if (!earlier.empty()) log_({.text = earlier, .span = ProcessingError::Span::ends});
    if (!error.empty()) log_({.text = error, .span = ProcessingError::Span::begins});
    state_.put("e", error);
  }

  void replace_result(RecursionRun::Copies result, std::int64_t timestamp) {
    // The copies before and after. Their order does not depend on a hash.
    std::map<std::string, std::pair<std::int64_t, std::int64_t>> changes;
    state_.scan("r", [&](std::string_view /*name*/, std::string_view value) {
      const std::int64_t before = take_number(value);
      const auto found = result.extract(std::string(value));
      if (const std::int64_t after = found ? found.mapped() : 0; after != before)
        changes[std::string(value)] = {before, after};
      return true;
    });
    for (const auto& [bytes, after] : result) changes[bytes] = {0, after};
    const Row key;
    const RowChange change{.key = &key, .timestamp = timestamp};
    for (const bool adds : {false, true}) {
      for (const auto& [bytes, copies] : changes) {
        const auto [before, after] = copies;
        if (adds != (after > before)) continue;
        std::string name = "r";
        append_digest(name, bytes);
        put(name, after, bytes);
        state_.decode(bytes, inputs_[0].width, row_);
        for (std::int64_t left = std::abs(after - before); left > 0; --left)
          forward(context_, adds ? change.adding(&row_) : change.removing(&row_));
      }
    }
  }

  streams::TaskContext& context_;
  KeyedState state_;
  RecursionStep step_;
  std::vector<StepInput> inputs_;
  ProcessingLog log_;
  std::optional<std::int64_t> changed_at_;  // the latest timestamp, while the result is outdated
  Row row_;
};

}  // namespace

streams::NodeId add_recursion(const RecursionStep& step, std::span<const StepInput> inputs,
                              const OperatorContext& context) {
  streams::NodeId all{};
  for (std::size_t index = 0; index < inputs.size(); ++index) {
    const streams::NodeId numbered = transform_rows(
        context.graph, inputs[index].node,
        [key = Row{Value::int64(static_cast<std::int64_t>(index))}](RowChange change, streams::Output& out) {
          change.key = &key;
          forward(out, change);
        });
    all = index == 0 ? numbered : context.graph.merge(all, numbered);
  }
  return add_operator<RecursionOperator>(context.graph, all, step.store, step,
                                         std::vector(inputs.begin(), inputs.end()), context.log);
}

}  // namespace highwater::sql
