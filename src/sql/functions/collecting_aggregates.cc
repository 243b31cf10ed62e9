// Aggregates that keep some of their input values.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <iterator>

#include "common/foundation/base/whole_number.h"
#include "sql/functions/aggregate_definition.h"
#include "sql/types/conversion.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

enum class Duplicates : std::uint8_t { kept, dropped };

// Replaces `removed` items at `index` with `added`.
void splice_items(Value& container, std::size_t index, std::size_t removed, std::span<const Value> added) {
  const std::span<const Value> items = container.items();
  Value result = Value::container(container.type(), items.size() - removed + added.size());
  auto out = std::ranges::copy(items.first(index), result.mutable_items().begin()).out;
  out = std::ranges::copy(added, out).out;
  std::ranges::copy(items.subspan(index + removed), out);
  container = std::move(result);
}

// The state is an array, and merging inserts the later items one by one.
class ArrayAggregate : public Aggregate {
 public:
  using Aggregate::Aggregate;

  Value initial() const final { return Value::array({}); }
  Result<void> add(Value& state, std::span<const Value> row) const override {
    insert(state, row.size() == 1 ? row[0] : Value::structure({row.begin(), row.end()}));
    return {};
  }
  Result<void> merge(Value& state, const Value& later) const final {
    if (state.items().empty()) {
      state = later;
    } else {
      for (const Value& item : later.items()) insert(state, item);
    }
    return {};
  }

 private:
  virtual void insert(Value& state, const Value& item) const = 0;
};

class Collect final : public ArrayAggregate {
 public:
  Collect(const AggregateSetup& setup, Duplicates duplicates)
      : ArrayAggregate({setup.result, setup.result, duplicates == Duplicates::kept}), duplicates_(duplicates) {
    const auto limit = setup.properties.find(duplicates == Duplicates::kept ? "ksql.functions.collect_list.limit"
                                                                            : "ksql.functions.collect_set.limit");
    if (limit != setup.properties.end())
      limit_ = std::min(limit_, whole_number<std::size_t>(limit->second).value_or(limit_));
  }

  Result<void> undo(Value& state, std::span<const Value> row) const override {
    std::size_t end = state.size();
    while (end > 0 && (state[end - 1] != row[0] || compare_scales({&state[end - 1], 1}, row.first(1)) != 0)) --end;
    if (end > 0) splice_items(state, end - 1, 1, {});
    return {};
  }

 private:
  void insert(Value& state, const Value& item) const override {
    if (duplicates_ == Duplicates::dropped && std::ranges::find(state.items(), item) != state.items().end()) return;
    if (state.size() < limit_) splice_items(state, state.size(), 0, {&item, 1});
  }

  Duplicates duplicates_;
  std::size_t limit_ = max_collected_values;
};

class TopK final : public ArrayAggregate {
 public:
  TopK(const AggregateSetup& setup, Duplicates duplicates)
      : ArrayAggregate({type_for(setup), type_for(setup)}), duplicates_(duplicates), count_(setup.count) {}

 private:
  static Type type_for(const AggregateSetup& setup) {
    if (setup.inputs.size() == 1) return setup.result;
    std::vector<Type::Field> fields;
    for (const Type& input : setup.inputs)
      fields.push_back({fields.empty() ? "sort_col" : "col" + std::to_string(fields.size() - 1), input});
    return Type::array(Type::structure(std::move(fields)));
  }

  static Value sort_key(const Value& item) { return item.type() == serde::Type::structure ? item[0] : item; }

  void insert(Value& state, const Value& item) const override {
    const Value key = sort_key(item);
    if (key.is_null()) return;
    const auto after = std::ranges::partition_point(
        state.items(), [&](const Value& kept) { return compare_values(sort_key(kept), key) >= 0; });
    const auto index = static_cast<std::size_t>(after - state.items().begin());
    if (index >= count_ || (duplicates_ == Duplicates::dropped && index > 0 && state[index - 1] == item)) return;
    splice_items(state, index, 0, {&item, 1});
    if (state.size() > count_) splice_items(state, count_, 1, {});
  }

  Duplicates duplicates_;
  std::size_t count_;
};

enum class OffsetEnd : std::uint8_t { earliest, latest };

// Values carry their order of arrival, which decides when sessions merge. Starting at the clock keeps that order across
// restarts.
class ByOffset final : public ArrayAggregate {
 public:
  ByOffset(const AggregateSetup& setup, OffsetEnd end)
      : ArrayAggregate(
            {setup.result, Type::array(Type::structure({{"SEQ", TypeKind::bigint}, {"VAL", setup.inputs[0]}}))}),
        end_(end),
        count_(setup.count),
        ignores_nulls_(setup.ignores_nulls),
        is_single_(setup.result == setup.inputs[0]) {}

  Result<void> add(Value& state, std::span<const Value> row) const override {
    if ((ignores_nulls_ && row[0].is_null()) || (end_ == OffsetEnd::earliest && state.size() >= count_)) return {};
    std::int64_t sequence = next_sequence_.fetch_add(1, std::memory_order_relaxed);
    if (!state.items().empty()) sequence = std::max(sequence, state.items().back()[0].as_int() + 1);
    insert(state, Value::structure({Value::int64(sequence), row[0]}));
    return {};
  }

  Value result(const Value& state) const override {
    if (is_single_) return state.items().empty() ? Value() : state[0][1];
    Value values = state;
    for (Value& item : values.mutable_items()) item = item[1];
    return values;
  }

 private:
  void insert(Value& state, const Value& item) const override {
    std::size_t index = state.size();
    while (index > 0 && state[index - 1][0].as_int() > item[0].as_int()) --index;
    splice_items(state, index, 0, {&item, 1});
    if (state.size() > count_) splice_items(state, end_ == OffsetEnd::latest ? 0 : count_, 1, {});
  }

  OffsetEnd end_;
  std::size_t count_;
  bool ignores_nulls_;
  bool is_single_;
  mutable std::atomic<std::int64_t> next_sequence_{std::chrono::system_clock::now().time_since_epoch() /
                                                   std::chrono::nanoseconds(1)};
};

class ValueCounts : public Aggregate {
 public:
  explicit ValueCounts(const AggregateSetup& setup)
      : Aggregate({setup.result, Type::map(setup.inputs[0], TypeKind::bigint), true}) {}

  Value initial() const override { return Value::map({}); }
  Result<void> add(Value& state, std::span<const Value> row) const override { return adjust(state, row[0], 1); }
  Result<void> undo(Value& state, std::span<const Value> row) const override { return adjust(state, row[0], -1); }
  Result<void> merge(Value& state, const Value& later) const override {
    for (std::size_t i = 0; i < later.size(); ++i) HW_TRY(adjust(state, later.key(i), later.value(i).as_int()));
    return {};
  }

 private:
  static constexpr std::size_t max_entries = 1000;

  static Result<void> adjust(Value& state, const Value& key, std::int64_t change) {
    const Value* found = state.find(key);
    if (found == nullptr) {
      if (change > 0 && state.size() < max_entries)
        splice_items(state, state.items().size(), 0, std::array{key, Value::int64(change)});
      return {};
    }
    const auto index = static_cast<std::size_t>(found - state.items().data());
    if (const std::int64_t count = found->as_int() + change; count > 0) {
      state.mutable_items()[index] = Value::int64(count);
    } else {
      splice_items(state, index - 1, 2, {});
    }
    return {};
  }
};

class OnlyValue final : public ValueCounts {
 public:
  using ValueCounts::ValueCounts;
  Value result(const Value& state) const override { return state.size() == 1 ? state.key(0) : Value(); }
};

constexpr auto collecting_aggregate_table = std::to_array<AggregateDefinition>({
    {"ATTR(T) T", create_aggregate<OnlyValue>},
    {"COLLECT_LIST(T) ARRAY<T>", create_aggregate<Collect, Duplicates::kept>},
    {"COLLECT_SET(T) ARRAY<T>", create_aggregate<Collect, Duplicates::dropped>},
    {"EARLIEST_BY_OFFSET(T, [BOOLEAN]) T", create_aggregate<ByOffset, OffsetEnd::earliest>},
    {"EARLIEST_BY_OFFSET(T, INTEGER, [BOOLEAN]) ARRAY<T>", create_aggregate<ByOffset, OffsetEnd::earliest>},
    {"HISTOGRAM(STRING) MAP<STRING,BIGINT>", create_aggregate<ValueCounts>},
    {"LATEST_BY_OFFSET(T, [BOOLEAN]) T", create_aggregate<ByOffset, OffsetEnd::latest>},
    {"LATEST_BY_OFFSET(T, INTEGER, [BOOLEAN]) ARRAY<T>", create_aggregate<ByOffset, OffsetEnd::latest>},
    {"TOPK(PRIMITIVE, INTEGER) ARRAY<PRIMITIVE>", create_aggregate<TopK, Duplicates::kept>},
    {"TOPK(PRIMITIVE, ANY..., INTEGER) ARRAY<STRUCT>", create_aggregate<TopK, Duplicates::kept>},
    {"TOPKDISTINCT(PRIMITIVE, INTEGER) ARRAY<PRIMITIVE>", create_aggregate<TopK, Duplicates::dropped>},
});

}  // namespace

std::span<const AggregateDefinition> collecting_aggregates() { return collecting_aggregate_table; }

}  // namespace highwater::sql
