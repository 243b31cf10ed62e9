// Aggregates that keep all their rows in order. The state is a list of pages, so that a change copies only one. A page
// is a sorted list of entries: the arguments of a row, and then its number of copies.
#include <algorithm>
#include <array>
#include <cmath>

#include "sql/functions/aggregate_definition.h"
#include "sql/functions/scalar.h"
#include "sql/functions/standard_aggregates.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_page_entries = 128;

enum class SortedResult : std::uint8_t { text, array, continuous, discrete, mode };

class SortingAggregate final : public Aggregate {
 public:
  SortingAggregate(const AggregateSetup& setup, SortedResult kind)
      : Aggregate({setup.result, state_type_of(setup.inputs), true}), kind_(kind), fraction_(setup.fraction) {
    if (setup.inputs.size() < 2 || !setup.inputs.back().is(TypeKind::structure)) return;
    for (const Type::Field& key : setup.inputs.back().fields())
      order_.push_back({key.name.contains("DESC"), key.name.ends_with("FIRST")});
  }

  Value initial() const override { return Value::structure({Value::int64(0), Value::array(std::vector<Value>())}); }
  Result<void> add(Value& state, std::span<const Value> row) const override { return update(state, row, 1); }
  Result<void> undo(Value& state, std::span<const Value> row) const override { return update(state, row, -1); }

  Result<void> merge(Value& state, const Value& later) const override {
    Value merged = state;
    for (const Value& page : later[1].items())
      for (const Value& entry : page.items()) HW_TRY(update(merged, arguments_of(entry), copies_of(entry)));
    state = std::move(merged);
    return {};
  }

  Value result(const Value& state) const override {
    Entries entries;
    for (const Value& page : state[1].items())
      for (const Value& entry : page.items()) entries.push_back(&entry);
    if (entries.empty()) return {};
    if (kind_ <= SortedResult::array) return listed(entries);
    if (!order_.empty() && order_[0].descends) std::ranges::reverse(entries);
    return kind_ == SortedResult::mode ? most_frequent(entries) : percentile(entries);
  }

 private:
  struct Direction {
    bool descends = false;
    bool nulls_first = false;
  };
  using Entries = std::vector<const Value*>;

  static Type state_type_of(std::span<const Type> inputs) {
    std::vector<Type::Field> entry;
    for (const Type& input : inputs) entry.push_back({"ARGUMENT" + std::to_string(entry.size()), input});
    entry.push_back({"COPIES", TypeKind::bigint});
    return Type::structure(
        {{"SIZE", TypeKind::bigint}, {"PAGES", Type::array(Type::array(Type::structure(std::move(entry))))}});
  }

  static std::span<const Value> arguments_of(const Value& entry) {
    return entry.items().first(entry.items().size() - 1);
  }
  static std::int64_t copies_of(const Value& entry) { return entry.items().back().as_int(); }

  // Unlike memory_bytes(), it depends only on the values, so a row leaves with the size that it has added.
  static std::int64_t size_of(std::span<const Value> values) {
    std::int64_t size = 0;
    for (const Value& value : values) {
      const bool is_text = value.type() == serde::Type::string || value.type() == serde::Type::bytes;
      size += 8 + (is_text ? std::ssize(value.as_string()) : size_of(value.items()));
    }
    return size;
  }

  // Ties are ordered by the arguments, so that the result does not depend on the order of arrival.
  std::strong_ordering compare(std::span<const Value> left, std::span<const Value> right) const {
    const std::span<const Value> first = left.back().items(), second = right.back().items();
    for (std::size_t i = 0; i < std::min({order_.size(), first.size(), second.size()}); ++i) {
      if (first[i].is_null() != second[i].is_null())
        return first[i].is_null() == order_[i].nulls_first ? std::strong_ordering::less : std::strong_ordering::greater;
      if (const auto order = compare_values(first[i], second[i]); order != 0)
        return order_[i].descends ? 0 <=> order : order;
    }
    const auto order =
        std::lexicographical_compare_three_way(left.begin(), left.end(), right.begin(), right.end(), compare_values);
    return order != 0 || kind_ == SortedResult::mode ? order : compare_scales(left, right);
  }

  Result<void> update(Value& state, std::span<const Value> row, std::int64_t change) const {
    if (row[0].is_null() && kind_ != SortedResult::array) return {};
    const auto is_before = [&](const Value& entry) { return compare(arguments_of(entry), row) < 0; };
    const std::span<const Value> pages = state[1].items();
    const auto page = std::partition_point(pages.begin(), pages.end() - (pages.empty() ? 0 : 1),
                                           [&](const Value& it) { return is_before(it.items().back()); });
    std::vector<Value> entries;
    if (!pages.empty()) entries.assign(page->items().begin(), page->items().end());
    auto place = std::ranges::partition_point(entries, is_before);
    const std::int64_t before =
        place != entries.end() && compare(arguments_of(*place), row) == 0 ? copies_of(*place) : 0;
    const std::int64_t after = std::max<std::int64_t>(before + change, 0);
    // Copies take room only in a result that lists them.
    const std::int64_t added = kind_ <= SortedResult::array ? after - before : int{after > 0} - int{before > 0};
    const std::int64_t size = state[0].as_int() + (added * size_of(row));
    if (size > std::int64_t{max_result_bytes})
      return failure("The values of a group exceed " + std::to_string(max_result_bytes >> 20) + " MiB");
    if (before > 0) place = entries.erase(place);
    std::vector<Value> entry(row.begin(), row.end());
    entry.push_back(Value::int64(after));
    if (after > 0) entries.insert(place, Value::structure(std::move(entry)));
    const std::ptrdiff_t index = page - pages.begin();
    const std::span<Value> parts = state.mutable_items();
    parts[0] = Value::int64(size);
    replace_page(parts[1], index, std::move(entries));
    return {};
  }

  static void replace_page(Value& pages, std::ptrdiff_t index, std::vector<Value> entries) {
    if (pages.size() > 0 && !entries.empty() && entries.size() <= max_page_entries) {
      pages.mutable_items()[static_cast<std::size_t>(index)] = Value::array(std::move(entries));
      return;
    }
    std::vector<Value> all(pages.items().begin(), pages.items().end());
    if (!all.empty()) all.erase(all.begin() + index);
    const std::size_t half = entries.size() / 2;
    for (const std::span<Value> part : {std::span(entries).subspan(half), std::span(entries).first(half)})
      if (!part.empty()) all.insert(all.begin() + index, Value::array(std::vector<Value>(part.begin(), part.end())));
    pages = Value::array(std::move(all));
  }

  Value listed(const Entries& entries) const {
    std::vector<Value> items;
    std::string text;
    for (const Value* entry : entries) {
      for (std::int64_t copy = 0; copy < copies_of(*entry); ++copy) {
        if (kind_ == SortedResult::array) {
          items.push_back((*entry)[0]);
          continue;
        }
        if ((entry != entries[0] || copy > 0) && !(*entry)[1].is_null()) text += (*entry)[1].as_string();
        text += (*entry)[0].as_string();
      }
    }
    return kind_ == SortedResult::array ? Value::array(std::move(items)) : Value::string(text);
  }

  // Where different values may be equal, the ordering has their key after the direction.
  bool compare_equal(const Value& left, const Value& right) const { return order_.size() > 1 && left[1] == right[1]; }

  Value most_frequent(const Entries& entries) const {
    const Value* best = entries[0];
    std::int64_t most = 0, copies = 0;
    for (std::size_t i = 0; i < entries.size(); ++i) {
      if (i > 0 && !compare_equal(*entries[i], *entries[i - 1])) copies = 0;
      copies += copies_of(*entries[i]);
      if (copies > most) best = entries[i];
      most = std::max(most, copies);
    }
    return (*best)[0];
  }

  Value percentile(const Entries& entries) const {
    double rows = 0;
    for (const Value* entry : entries) rows += static_cast<double>(copies_of(*entry));
    const auto at = [&](double index) -> Value {
      for (const Value* entry : entries)
        if ((index -= static_cast<double>(copies_of(*entry))) < 0) return (*entry)[0];
      return (*entries.back())[0];
    };
    if (kind_ == SortedResult::discrete) return at(std::ceil(fraction_ * rows) - 1);
    const double position = fraction_ * (rows - 1);
    const double low = at(std::floor(position)).as_double();
    const double high = at(std::ceil(position)).as_double();
    return Value::float64(low == high ? low : low + ((position - std::floor(position)) * (high - low)));
  }

  SortedResult kind_;
  double fraction_;
  std::vector<Direction> order_;  // of the fields of the last argument
};

constexpr auto sorting_table = std::to_array<AggregateDefinition>({
    {"ARRAY_AGG(T, ORDERING) ARRAY<T>", create_aggregate<SortingAggregate, SortedResult::array>},
    {"MEDIAN(DOUBLE) DOUBLE", create_aggregate<SortingAggregate, SortedResult::continuous>},
    {"MODE(PRIMITIVE, [ORDERING]) PRIMITIVE", create_aggregate<SortingAggregate, SortedResult::mode>},
    {"PERCENTILE_CONT(DOUBLE, ORDERING, FRACTION) DOUBLE",
     create_aggregate<SortingAggregate, SortedResult::continuous>},
    {"PERCENTILE_DISC(PRIMITIVE, ORDERING, FRACTION) PRIMITIVE",
     create_aggregate<SortingAggregate, SortedResult::discrete>},
    {"STRING_AGG(STRING, STRING, [ORDERING]) STRING", create_aggregate<SortingAggregate, SortedResult::text>},
});

}  // namespace

std::span<const AggregateDefinition> sorting_aggregates() { return sorting_table; }

bool sorts_its_values(std::string_view name) {
  return std::ranges::any_of(sorting_table,
                             [&](const AggregateDefinition& it) { return function_name(it.signature) == name; });
}

}  // namespace highwater::sql
