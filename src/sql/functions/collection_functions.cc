// Functions on arrays, maps and lists of arguments.
#include <algorithm>
#include <array>
#include <unordered_set>

#include "sql/functions/scalar.h"

namespace highwater::sql {
namespace {

using ValueSet = std::unordered_set<Value, serde::ValueHash>;

std::vector<Value> items_of(std::span<const Value> collections) {
  std::vector<Value> items;
  for (const Value& collection : collections)
    items.insert(items.end(), collection.items().begin(), collection.items().end());
  return items;
}

Value first_argument(const Call& call) { return call[0]; }

Value concatenate_collections(const Call& call) {
  if (call[0].is_null() && call[1].is_null()) return {};
  return call.match.result.is(TypeKind::map) ? Value::map(items_of(call.args)) : Value::array(items_of(call.args));
}

Value unseen_items(std::span<const Value> arrays, ValueSet seen) {
  std::vector<Value> items = items_of(arrays);
  std::erase_if(items, [&](const Value& item) { return !seen.insert(item).second; });
  return Value::array(std::move(items));
}

Value array_union(const Call& call) { return unseen_items(call.args, {}); }
Value array_except(const Call& call) {
  return unseen_items(call.args.first(1), ValueSet(call[1].items().begin(), call[1].items().end()));
}

Value array_intersect(const Call& call) {
  ValueSet wanted(call[1].items().begin(), call[1].items().end());
  std::vector<Value> items = items_of(call.args.first(1));
  std::erase_if(items, [&](const Value& item) { return wanted.erase(item) == 0; });
  return Value::array(std::move(items));
}

Value array_contains(const Call& call) {
  return Value::boolean(std::ranges::find(call[0].items(), call[1]) != call[0].items().end());
}

Value array_remove(const Call& call) {
  std::vector<Value> items = items_of(call.args.first(1));
  std::erase(items, call[1]);
  return call[0].is_null() ? Value() : Value::array(std::move(items));
}

Value array_join(const Call& call) {
  if (call[0].is_null()) return {};
  std::string out;
  for (std::size_t i = 0; i < call[0].size() && out.size() <= max_result_bytes; ++i) {
    if (i > 0) out += call.has(1) ? call.text(1) : ",";
    out += value_text(call[0][i], call.match.types[0].element());
  }
  return Value::string(out);
}

Value extreme_of(std::span<const Value> values, std::strong_ordering wanted) {
  Value best;
  for (const Value& value : values) {
    if (!value.is_null() && (best.is_null() || compare_values(value, best) == wanted)) best = value;
  }
  return best;
}

SqlResult<void> refuse_ambiguous_numbers(SignatureMatch& match, std::span<const Argument> arguments) {
  for (const Argument& argument : arguments) {
    if (match.result.is(TypeKind::decimal) && argument.constant == nullptr && !argument.type.is(TypeKind::decimal)) {
      return invalid("The arguments mix DECIMAL and " + argument.type.text() + ". CAST them to one type.");
    }
  }
  return {};
}

Value array_sort(const Call& call) {
  const std::string direction = call.has(1) ? upper_case(call.text(1)) : "ASC";
  const bool ascends = direction == "ASC" || direction == "ASCENDING";
  if (!ascends && direction != "DESC" && direction != "DESCENDING")
    return call.fail("The direction must be ASC or DESC");
  std::vector<Value> items = items_of(call.args.first(1));
  std::ranges::sort(items, [&](const Value& left, const Value& right) {
    if (left.is_null() || right.is_null()) return !left.is_null();
    return ascends ? compare_values(left, right) < 0 : compare_values(left, right) > 0;
  });
  return Value::array(std::move(items));
}

Value array_slice(const Call& call) {
  const auto items = call[0].items();
  const std::int64_t begin = call[1].is_null() ? 0 : call.integer(1) - 1;
  const std::int64_t end = call[2].is_null() ? std::ssize(items) : call.integer(2);
  if (call[0].is_null() || begin < 0 || begin > end || end > std::ssize(items)) return {};
  return Value::array({items.begin() + begin, items.begin() + end});
}

Value generate_series(const Call& call) {
  const __int128_t distance = __int128_t{call.integer(1)} - call.integer(0);
  const std::int64_t step = call.integer_or(2, distance < 0 ? -1 : 1);
  if (step == 0 || distance * step < 0)
    return call.fail("The step must be nonzero and have the sign of end minus start");
  if (distance / step >= max_result_elements) return call.too_large();
  Value series = Value::container(serde::Type::array, static_cast<std::size_t>(distance / step) + 1);
  std::int64_t index = 0;
  for (Value& item : series.mutable_items()) item = Value::integer(call[0].type(), call.integer(0) + (step * index++));
  return series;
}

Value map_of_arrays(const Call& call) {
  std::vector<Value> items;
  for (std::size_t i = 0; i < call[0].size(); ++i)
    items.insert(items.end(), {call[0][i], i < call[1].size() ? call[1][i] : Value()});
  return Value::map(std::move(items));
}

template <std::size_t first>
Value alternate_items(const Call& call) {
  std::vector<Value> items;
  for (std::size_t i = first; i < call[0].items().size(); i += 2) items.push_back(call[0][i]);
  return Value::array(std::move(items));
}

Value map_entries(const Call& call) {
  std::vector<Value> entries(call[0].size());
  for (std::size_t i = 0; i < entries.size(); ++i) entries[i] = Value::structure({call[0].key(i), call[0].value(i)});
  if (call[1].as_bool())
    std::ranges::sort(entries, [](const Value& a, const Value& b) { return compare_values(a[0], b[0]) < 0; });
  return Value::array(std::move(entries));
}

SqlResult<void> type_of_entries(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  match.result = Type::array(Type::structure({{"K", match.types[0].key()}, {"V", match.types[0].element()}}));
  return {};
}

Value first_not_null(const Call& call) {
  const auto found = std::ranges::find_if_not(call.args, &Value::is_null);
  return found == call.args.end() ? Value() : *found;
}

Value cube_rows(const Call& call) {
  std::vector<Value> rows{Value::container(serde::Type::array, call[0].size())};
  for (std::size_t column = call[0].size(); column-- > 0;) {
    if (call[0][column].is_null()) continue;
    const std::size_t count = rows.size();
    if (2 * count * call[0].size() > max_result_elements) return call.too_large();
    for (std::size_t i = 0; i < count; ++i) {
      rows.push_back(rows[i]);
      rows.back().mutable_items()[column] = call[0][column];
    }
  }
  return Value::array(std::move(rows));
}

constexpr auto array_table = std::to_array<ScalarFunction>({
    {"ARRAY_CONCAT(ARRAY<T>, ARRAY<T>) ARRAY<T>", concatenate_collections, Evaluation::takes_nulls},
    {"ARRAY_CONTAINS(ARRAY<T>, T) BOOLEAN", array_contains, Evaluation::takes_nulls},
    {"ARRAY_DISTINCT(ARRAY<T>) ARRAY<T>", array_union},
    {"ARRAY_EXCEPT(ARRAY<T>, ARRAY<T>) ARRAY<T>", array_except},
    {"ARRAY_INTERSECT(ARRAY<T>, ARRAY<T>) ARRAY<T>", array_intersect},
    {"ARRAY_JOIN(ARRAY<PRIMITIVE>, [STRING]) STRING", array_join, Evaluation::takes_nulls},
    {"ARRAY_LENGTH(ARRAY<T>) INTEGER",
     [](const Call& call) { return wrap_integer(TypeKind::integer, call[0].size()); }},
    {"ARRAY_MAX(ARRAY<PRIMITIVE>) PRIMITIVE",
     [](const Call& call) { return extreme_of(call[0].items(), std::strong_ordering::greater); }},
    {"ARRAY_MIN(ARRAY<PRIMITIVE>) PRIMITIVE",
     [](const Call& call) { return extreme_of(call[0].items(), std::strong_ordering::less); }},
    {"ARRAY_REMOVE(ARRAY<T>, T) ARRAY<T>", array_remove, Evaluation::takes_nulls},
    {"ARRAY_SORT(ARRAY<PRIMITIVE>, [STRING]) ARRAY<PRIMITIVE>", array_sort},
    {"ARRAY_UNION(ARRAY<T>, ARRAY<T>) ARRAY<T>", array_union},
    {"GENERATE_SERIES(INTEGER, INTEGER, [INTEGER]) ARRAY<INTEGER>", generate_series},
    {"GENERATE_SERIES(BIGINT, BIGINT, [INTEGER]) ARRAY<BIGINT>", generate_series},
    {"SLICE(ARRAY<T>, INTEGER, INTEGER) ARRAY<T>", array_slice, Evaluation::takes_nulls},
});

constexpr auto map_table = std::to_array<ScalarFunction>({
    {"AS_MAP(ARRAY<K>, ARRAY<T>) MAP<K,T>", map_of_arrays},
    {"ENTRIES(MAP<K,T>, BOOLEAN) ARRAY<STRUCT>", map_entries, Evaluation::strict, type_of_entries},
    {"MAP_KEYS(MAP<K,T>) ARRAY<K>", alternate_items<0>},
    {"MAP_UNION(MAP<K,T>, MAP<K,T>) MAP<K,T>", concatenate_collections, Evaluation::takes_nulls},
    {"MAP_VALUES(MAP<K,T>) ARRAY<T>", alternate_items<1>},
});

constexpr auto conditional_table = std::to_array<ScalarFunction>({
    {"AS_VALUE(T) T", first_argument},
    {"COALESCE(T, T...) T", first_not_null, Evaluation::takes_nulls},
    {"GREATEST(PRIMITIVE, PRIMITIVE...) PRIMITIVE",
     [](const Call& call) { return extreme_of(call.args, std::strong_ordering::greater); }, Evaluation::takes_nulls,
     refuse_ambiguous_numbers},
    {"IFNULL(T, T) T", first_not_null, Evaluation::takes_nulls},
    {"LEAST(PRIMITIVE, PRIMITIVE...) PRIMITIVE",
     [](const Call& call) { return extreme_of(call.args, std::strong_ordering::less); }, Evaluation::takes_nulls,
     refuse_ambiguous_numbers},
    {"NULLIF(T, T) T", [](const Call& call) { return call[0] == call[1] ? Value() : call[0]; },
     Evaluation::takes_nulls},
});

// NULL_IF_EMPTY makes ARRAY_AGG of COLLECT_LIST.
constexpr auto conditional_override_table = std::to_array<ScalarFunction>({
    {"GREATEST(PRIMITIVE, PRIMITIVE...) PRIMITIVE",
     [](const Call& call) { return extreme_of(call.args, std::strong_ordering::greater); }, Evaluation::takes_nulls},
    {"LEAST(PRIMITIVE, PRIMITIVE...) PRIMITIVE",
     [](const Call& call) { return extreme_of(call.args, std::strong_ordering::less); }, Evaluation::takes_nulls},
    {"NULL_IF_EMPTY(ARRAY<T>) ARRAY<T>", [](const Call& call) { return call[0].size() > 0 ? call[0] : Value(); }},
});

constexpr auto row_producing_table = std::to_array<ScalarFunction>({
    {"CUBE_EXPLODE(ARRAY<T>) ARRAY<T>", cube_rows},
    {"EXPLODE(ARRAY<T>) T", first_argument},
});

}  // namespace

ScalarFunctions array_functions() { return array_table; }
ScalarFunctions map_functions() { return map_table; }
ScalarFunctions conditional_functions() { return conditional_table; }
ScalarFunctions conditional_overrides() { return conditional_override_table; }
ScalarFunctions table_functions() { return row_producing_table; }

}  // namespace highwater::sql
