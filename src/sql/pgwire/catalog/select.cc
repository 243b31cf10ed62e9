#include "sql/pgwire/catalog/select.h"

#include <algorithm>
#include <set>

namespace highwater::sql::pg {
namespace {

constexpr std::size_t entry_bytes = 64;  // of a container

bool all_hold(const Terms& conditions) {
  return std::ranges::all_of(conditions, [](const Term& condition) { return condition().as_bool(); });
}

}  // namespace

void remove_duplicates(std::vector<Tuple>& rows) {
  std::set<Tuple> seen;
  std::erase_if(rows, [&](const Tuple& row) { return !seen.insert(row).second; });
}

std::vector<const Tuple*> BoundSelect::candidates(Input& input) {
  if (input.is_lateral || input.rows == nullptr) {
    input.rows = &computed_.emplace_back(input.compute());
    input.index.reset();
    run_.hold(entry_bytes);
  }
  std::vector<const Tuple*> found;
  if (!input.key || input.rows->empty()) {
    for (const Tuple& row : *input.rows) found.push_back(&row);
    return found;
  }
  if (!input.index) {
    input.index.emplace();
    run_.hold(input.rows->size() * entry_bytes);
    for (const Tuple& row : *input.rows) {
      input.current = &row;
      input.index->emplace((*input.key)(), &row);
    }
  }
  for (auto [entry, end] = input.index->equal_range((*input.probe)()); entry != end; ++entry)
    found.push_back(entry->second);
  return found;
}

void BoundSelect::join(std::size_t level) {
  if (level == inputs.size()) return add_joined();
  Input& input = inputs[level];
  bool has_partner = false;
  for (const Tuple* row : candidates(input)) {
    input.current = row;
    if (!run_.step()) return;
    if (!all_hold(input.on)) continue;
    has_partner = true;
    if (all_hold(input.where)) join(level + 1);
  }
  input.current = nullptr;
  if (input.is_optional && !has_partner && all_hold(input.where)) join(level + 1);
}

void BoundSelect::add_joined() {
  const std::size_t group =
      is_grouped ? group_of_key_.emplace(values_of(group_by), groups_.size()).first->second : groups_.size();
  if (group == groups_.size()) groups_.emplace_back();
  Joined& joined = groups_[group].emplace_back();
  for (const Input& input : inputs) joined.push_back(input.current);
  run_.hold(entry_bytes + joined.capacity() * sizeof(void*));
}

void BoundSelect::point_to(const Joined& joined) {
  for (std::size_t i = 0; i < joined.size(); ++i) inputs[i].current = joined[i];
}

void BoundSelect::enter(std::size_t group) {
  group_ = group;
  if (!groups_[group].empty()) point_to(groups_[group][0]);
}

Tuple BoundSelect::values_of(const Terms& terms) {
  Tuple values;
  for (std::size_t i = 0; i < terms.size() && !run_.error(); ++i)
    run_.hold(values.emplace_back(terms[i]()).memory_bytes());
  return values;
}

// Empty after an error.
std::vector<std::size_t> BoundSelect::sorted(std::size_t count, const std::vector<SortKey>& keys,
                                             const std::function<void(std::size_t)>& visit) {
  Terms terms;
  for (const SortKey& key : keys) terms.push_back(key.term);
  std::vector<Tuple> values;
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < count && run_.step(); ++i) {
    visit(i);
    values.push_back(values_of(terms));
    positions.push_back(i);
  }
  if (run_.error()) return {};
  std::ranges::sort(positions, [&](std::size_t left, std::size_t right) {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const Value& a = values[left][i];
      const Value& b = values[right][i];
      if (a != b) return a.is_null() || b.is_null() ? a.is_null() == keys[i].nulls_first : (a < b) != keys[i].descends;
    }
    return left < right;
  });
  return positions;
}

Value BoundSelect::collect(const Term& term, const std::vector<SortKey>& keys) {
  const std::vector<Joined>& members = groups_[group_];
  Tuple values;
  for (const std::size_t member : sorted(members.size(), keys, [&](std::size_t i) { point_to(members[i]); })) {
    point_to(members[member]);
    run_.hold(values.emplace_back(term()).memory_bytes());
  }
  return values.empty() ? Value() : Value::array(std::move(values));
}

Value BoundSelect::number_in(const RowNumbering& numbering) const { return numbering.numbers[group_]; }

void BoundSelect::cut_page(std::vector<Tuple>& result) {
  const auto count_of = [&](const std::optional<Term>& term, std::int64_t fallback) {
    const Value count = term ? (*term)() : Value();
    if (count.as_int() < 0) run_.fail(sqlstate::data_exception, "A number of rows must not be negative.");
    return std::clamp<std::int64_t>(count.is_null() ? fallback : count.as_int(), 0, std::ssize(result));
  };
  result.erase(result.begin(), result.begin() + count_of(offset, 0));
  result.erase(result.begin() + count_of(limit, INT64_MAX), result.end());
}

std::vector<Tuple> BoundSelect::rows() {
  for (Input& input : inputs) {
    input.current = nullptr;
    if (input.compute) input.rows = nullptr;
  }
  computed_.clear();
  groups_.clear();
  group_of_key_.clear();
  join(0);
  if (is_grouped && group_by.empty()) groups_.resize(1);
  std::vector<std::vector<Joined>> kept;
  for (std::size_t group = 0; group < groups_.size(); ++group)
    if (enter(group); all_hold(having)) kept.push_back(std::move(groups_[group]));
  groups_ = std::move(kept);
  const auto visit = [this](std::size_t group) { enter(group); };
  for (RowNumbering& numbering : numberings) {
    if (!run_.hold(groups_.size() * sizeof(Value))) return {};
    numbering.numbers.resize(groups_.size());
    std::map<Tuple, std::int64_t> counts;
    for (const std::size_t group : sorted(groups_.size(), numbering.order, visit)) {
      enter(group);
      numbering.numbers[group] = Value::int64(++counts[values_of(numbering.partition)]);
    }
  }
  std::vector<Tuple> result;
  for (const std::size_t group : sorted(groups_.size(), order, visit)) {
    enter(group);
    result.push_back(values_of(items));
  }
  if (run_.error()) return {};
  if (is_distinct) remove_duplicates(result);
  cut_page(result);
  return result;
}

}  // namespace highwater::sql::pg
