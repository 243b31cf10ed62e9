#include "sql/pull/pull_operators.h"

#include <fmt/core.h>

#include <algorithm>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "serde/datetime/calendar.h"
#include "sql/execution/relational_operators.h"
#include "sql/pull/key_numbers.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

constexpr std::uint64_t steps_per_tick = 4096;
constexpr std::size_t hash_entry_bytes = 48;
// Each costs a seek in every partition.
constexpr std::size_t max_joined_lookups = 256;

struct RowHash {
  std::size_t operator()(const Row& row) const { return hash_of_row(row); }
};

// The memory of one operator, which is released when the operator ends.
class HeldBytes {
 public:
  explicit HeldBytes(PullState& state) : state_(state) {}
  HeldBytes(const HeldBytes&) = delete;
  HeldBytes& operator=(const HeldBytes&) = delete;
  ~HeldBytes() { state_.resize(bytes_, 0); }

  // Returns whether the query goes on.
  bool change(std::size_t from, std::size_t to) {
    bytes_ += to - from;
    return state_.resize(from, to);
  }
  bool add(std::size_t bytes) { return change(0, bytes); }
  bool add_to(SortedRows& rows, RowView row) {
    const std::size_t before = rows.bytes();
    rows.add(row);
    return change(before, rows.bytes());
  }

 private:
  PullState& state_;
  std::size_t bytes_ = 0;
};

void evaluate_key(PullState& state, const BoundExprs& expressions, RowView row, Row& key) {
  state.evaluate(expressions, row, key);
  unsign_zeros(key);
}

// Evaluates some expressions for many rows. A result is valid until the next call, and no longer than the row.
class RowValues {
 public:
  explicit RowValues(const BoundExprs& expressions) : expressions_(&expressions), count_(expressions.size()) {
    if (count_ > 0) first_ = expressions[0].column().value_or(0);
    for (std::size_t i = 0; i < count_; ++i) are_adjacent_ = are_adjacent_ && expressions[i].column() == first_ + i;
  }

  RowView of(PullState& state, RowView row) {
    if (are_adjacent_) return row.subspan(first_, count_);
    state.evaluate(*expressions_, row, values_);
    return values_;
  }

  // Gives equal values the same hash.
  RowView key_of(PullState& state, RowView row) {
    const RowView key = of(state, row);
    const auto may_have_zero = [](const Value& it) { return serde::is_float(it.type()) || !it.items().empty(); };
    if (std::ranges::none_of(key, may_have_zero)) return key;
    if (are_adjacent_) values_.assign(key.begin(), key.end());
    unsign_zeros(values_);
    return values_;
  }

 private:
  const BoundExprs* expressions_;
  std::size_t count_;
  std::size_t first_ = 0;
  bool are_adjacent_ = true;  // they are the columns from first_ on, and need no copy
  Row values_;
};

using Partitions = std::unordered_map<Row, SortedRows, RowHash>;

Partitions read_partitions(PullState& state, const RowSource& input, const BoundExprs& partition,
                           std::span<const SortKey> keys, std::optional<std::int64_t> limit, HeldBytes& held) {
  Partitions partitions;
  Row key;
  input(state, [&](RowView row) {
    evaluate_key(state, partition, row, key);
    const auto [entry, is_new] = partitions.try_emplace(key, keys, limit);
    if (is_new) held.add(row_bytes(key) + hash_entry_bytes + sizeof(SortedRows));
    return held.add_to(entry->second, row);
  });
  return partitions;
}

// An aggregate that cannot remove a row starts again for each frame.
std::uint64_t repeated_rows(const OverFunction& function, std::span<const OverRow> rows) {
  const auto& [is_range, start, end] = function.frame;
  if (!function.aggregate || function.can_remove || !start || !end) return 0;
  if (!is_range)
    return rows.size() *
           static_cast<std::uint64_t>(std::clamp<RangePosition>(RangePosition{*end} - *start, 0, rows.size()));
  if (*start == *end) return 0;
  std::uint64_t count = 0;
  for (const OverRow& row : rows) {
    const auto first = std::ranges::lower_bound(rows, row.position + *start, {}, &OverRow::position);
    count += static_cast<std::uint64_t>(
        std::ranges::upper_bound(first, rows.end(), row.position + *end, {}, &OverRow::position) - first);
  }
  return count;
}

// Appends the function's result to the sorted rows of one partition.
bool append_over(PullState& state, const OverFunction& function, std::span<const SortKey> keys, std::span<Row> rows) {
  HeldBytes held(state);
  std::vector<OverRow> entries;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    OverRow entry{.arguments = {Row()}};
    state.evaluate(function.arguments, rows[i], entry.arguments[0]);
    if (i > 0) entry.peer_group = entries.back().peer_group + (row_precedes(keys, rows[i - 1], rows[i]) ? 1 : 0);
    if (!keys.empty())
      entry.position = range_position(rows[i][keys[0].column], {keys[0].descends, keys[0].nulls_first});
    if (!held.add(2 * (sizeof(OverRow) + row_bytes(entry.arguments[0])))) return false;
    entries.push_back(std::move(entry));
  }
  if (!state.step(repeated_rows(function, entries))) return false;
  if (const Result<void> done = evaluate_over({&function, 1}, entries, 0, entries.size()); !done)
    return state.fail(invalid(done.error().text + ".").error());
  for (std::size_t i = 0; i < rows.size(); ++i) rows[i].push_back(std::move(entries[i].results[0]));
  return true;
}

class GroupTable {
 public:
  GroupTable(PullState& state, std::size_t key_width, std::span<const PullCall> calls)
      : state_(state), calls_(calls), held_(state), keys_(key_width) {
    for (const PullCall& call : calls) arguments_.emplace_back(call.aggregate.arguments);
  }

  // Returns the group's number.
  std::size_t find(RowView key) {
    const auto [group, is_new] = keys_.add(key);
    if (!is_new) return group;
    for (const PullCall& call : calls_) states_.push_back(call.aggregate.function->initial());
    sizes_.emplace_back();
    held_.add(row_bytes(key) + hash_entry_bytes);
    measure(group);
    return group;
  }

  bool add(std::size_t group, RowView row) {
    Size& size = sizes_[group];
    for (std::size_t i = 0; i < calls_.size(); ++i) {
      const PullCall& call = calls_[i];
      const std::size_t index = (group * calls_.size()) + i;
      if (call.filter && !state_.test(call.filter, row)) continue;
      const RowView arguments = call.is_distinct ? arguments_[i].key_of(state_, row) : arguments_[i].of(state_, row);
      if (call.is_distinct && !is_first(call, arguments, index)) continue;
      if (const Result<void> added = call.aggregate.function->add(states_[index], arguments); !added)
        return state_.fail(invalid(ErrorCause::bad_value, added.error().text + ".").error());
      if (states_[index].type() >= serde::Type::string) size.added_bytes += row_bytes(arguments);
    }
    if (size.added_bytes > 2 * size.measured_bytes) measure(group);
    return state_.is_ok();
  }

  void visit_all(const RowVisitor& visit) const {
    Row row;
    for (std::size_t group = 0; group < keys_.size(); ++group) {
      const RowView key = keys_.key(group);
      row.assign(key.begin(), key.end());
      for (std::size_t i = 0; i < calls_.size(); ++i)
        row.push_back(calls_[i].aggregate.function->result(states_of(group)[i]));
      if (!state_.step() || !visit(row)) return;
    }
  }

 private:
  struct Size {
    std::size_t measured_bytes = 0;
    // Of the arguments since then, unless the state is a number. Measuring a collection for each row would take
    // quadratic time.
    std::size_t added_bytes = 0;
  };

  RowView states_of(std::size_t group) const { return RowView(states_).subspan(group * calls_.size(), calls_.size()); }

  void measure(std::size_t group) {
    const std::size_t bytes = row_bytes(states_of(group));
    held_.change(std::exchange(sizes_[group], Size{bytes}).measured_bytes, bytes);
  }

  bool is_first(const PullCall& call, RowView arguments, std::size_t state_index) {
    if (!call.distinct_keys.empty()) state_.evaluate(call.distinct_keys, arguments, distinct_key_);
    const RowView key = call.distinct_keys.empty() ? arguments : RowView(distinct_key_);
    const auto [seen, is_new] = distinct_.try_emplace(state_index, key.size());
    if (is_new) held_.add(4 * hash_entry_bytes);
    return seen->second.add(key).second && held_.add(row_bytes(key));
  }

  PullState& state_;
  std::span<const PullCall> calls_;
  HeldBytes held_;
  KeyNumbers keys_;
  Row states_;  // one for each group and call
  std::vector<Size> sizes_;
  std::unordered_map<std::size_t, KeyNumbers> distinct_;  // by the index in states_
  std::vector<RowValues> arguments_;
  Row distinct_key_;
};

class HashJoin {
 public:
  // `held_at` is the position of the held side in a joined row, which is first or last.
  HashJoin(PullState& state, const JoinSide& held, const JoinSide& streamed, std::size_t held_at,
           const BoundExpr& condition)
      : state_(state),
        held_(held),
        streamed_(streamed),
        held_at_(held_at),
        condition_(condition),
        bytes_(state),
        held_key_(held.key),
        streamed_key_(streamed.key),
        keys_(held.key.size()) {}

  // Gives up if the held side exceeds `limit` or the query's memory. Without a limit, the latter fails the query.
  bool build(std::optional<std::size_t> limit) {
    bool fits = true;
    std::size_t total = 0;
    held_.rows(state_, [&](RowView row) {
      const std::size_t bytes = hold(row);
      total += bytes;
      fits = fits && (!limit || (total <= *limit && state_.has_room(bytes)));
      return fits && bytes_.add(bytes);
    });
    return fits;
  }

  void probe(const RowVisitor& visit) {
    if (!state_.is_ok()) return;
    joined_.resize(held_.width + streamed_.width);
    bool continues = true;
    const RowVisitor match_row = [&](RowView row) { return continues = match(row, visit); };
    if (streamed_.scan && keys_.size() <= max_joined_lookups) {
      state_.read(*streamed_.scan, match_row, joined_values());
    } else {
      streamed_.rows(state_, match_row);
    }
    if (!continues || !held_.keeps_unmatched) return;
    std::ranges::fill(streamed_part(), Value());
    for (std::size_t entry = 0; entry < entries_.size(); ++entry) {
      if (entries_[entry].is_matched) continue;
      std::ranges::copy(held_row(entry), held_part().begin());
      if (!state_.step() || !visit(joined_)) return;
    }
  }

 private:
  static constexpr std::uint32_t no_entry = UINT32_MAX;

  struct Entry {
    std::uint32_t next = no_entry;  // with the same key
    bool is_matched = false;
  };
  struct Chain {
    std::uint32_t first = no_entry;
    std::uint32_t last = no_entry;
  };

  std::vector<JoinedValues> joined_values() const {
    std::vector<JoinedValues> all;
    for (std::size_t i = 0; i < streamed_.columns.size(); ++i) {
      if (!streamed_.columns[i] || held_.key[i].type().kind() != streamed_.key[i].type().kind()) continue;
      Row& values = all.emplace_back(streamed_.columns[i]).values;
      for (std::size_t number = 0; number < keys_.size(); ++number) values.push_back(keys_.key(number)[i]);
    }
    return all;
  }

  RowView held_row(std::size_t entry) const { return RowView(rows_).subspan(entry * held_.width, held_.width); }
  std::span<Value> held_part() { return std::span(joined_).subspan(held_at_, held_.width); }
  std::span<Value> streamed_part() {
    return std::span(joined_).subspan(held_at_ == 0 ? held_.width : 0, streamed_.width);
  }

  // Returns the memory that it has taken. A key with a NULL matches nothing, so only the other keys are held.
  std::size_t hold(RowView row) {
    const RowView key = held_key_.key_of(state_, row);
    const bool has_null = std::ranges::any_of(key, &Value::is_null);
    if (has_null && !held_.keeps_unmatched) return 0;
    const auto entry = static_cast<std::uint32_t>(entries_.size());
    entries_.emplace_back();
    rows_.insert(rows_.end(), row.begin(), row.end());
    if (has_null) return row_bytes(row);
    const auto [number, is_new] = keys_.add(key);
    if (is_new) {
      chains_.push_back({entry, entry});
      return row_bytes(row) + row_bytes(key) + hash_entry_bytes;
    }
    entries_[std::exchange(chains_[number].last, entry)].next = entry;
    return row_bytes(row);
  }

  bool match(RowView row, const RowVisitor& visit) {
    const std::optional<std::size_t> number = keys_.find(streamed_key_.key_of(state_, row));
    if (!number && !streamed_.keeps_unmatched) return true;
    std::ranges::copy(row, streamed_part().begin());
    bool is_matched = false;
    for (std::uint32_t entry = number ? chains_[*number].first : no_entry; entry != no_entry;
         entry = entries_[entry].next) {
      if (!state_.step()) return false;
      std::ranges::copy(held_row(entry), held_part().begin());
      if (condition_ && !state_.test(condition_, joined_)) continue;
      is_matched = entries_[entry].is_matched = true;
      if (!visit(joined_)) return false;
    }
    if (is_matched || !streamed_.keeps_unmatched) return true;
    std::ranges::fill(held_part(), Value());
    return visit(joined_);
  }

  PullState& state_;
  const JoinSide& held_;
  const JoinSide& streamed_;
  std::size_t held_at_;
  const BoundExpr& condition_;
  HeldBytes bytes_;
  RowValues held_key_;
  RowValues streamed_key_;
  KeyNumbers keys_;
  std::vector<Chain> chains_;  // by the number of their key
  std::vector<Entry> entries_;
  Row rows_;  // of the entries
  Row joined_;
};

}  // namespace

bool PullState::fail(const Error& error) {
  if (is_ok()) result_ = std::unexpected(error);
  return false;
}

bool PullState::tick() { return is_ok() && (host_.tick() || fail(invalid("The query was closed.").error())); }

bool PullState::step(std::uint64_t count) {
  steps_ += count;
  if (steps_ <= max_steps_) return steps_ % steps_per_tick < count ? tick() : is_ok();
  return fail(invalid(fmt::format("A pull query may produce or compare at most {} rows. Join on equal columns, or "
                                  "select fewer rows with WHERE.",
                                  max_steps_))
                  .error());
}

bool PullState::resize(std::size_t from, std::size_t to) {
  bytes_ += to - from;
  const bool is_in_budget = from == to || host_.resize(bytes_);
  if (to <= from || (is_in_budget && bytes_ <= max_bytes_)) return is_ok();
  const std::string bound =
      is_in_budget ? fmt::format("{} MiB", max_bytes_ >> 20) : "highwater.sql.push.max.state.bytes";
  return fail(invalid(fmt::format("The rows to group, join or sort exceed {}. Select fewer with WHERE or LIMIT, or "
                                  "create a materialized view.",
                                  bound))
                  .error());
}

void PullState::read(std::size_t scan, const RowVisitor& visit, std::span<const JoinedValues> wanted) {
  if (!is_ok()) return;
  if (const SqlResult<void> read = host_.read_joined(scan, wanted, visit); !read) fail(read.error());
  tick();
}

void PullState::check_error() {
  if (!error_.empty()) fail(invalid(ErrorCause::bad_value, std::exchange(error_, {}) + ".").error());
}

const std::vector<Row>& PullState::shared_rows(std::size_t id, const std::function<void(const RowVisitor&)>& read_all) {
  const auto [entry, is_new] = shared_.try_emplace(id);
  std::vector<Row>& rows = entry->second;
  if (!is_new) return rows;
  read_all([&](RowView row) { return resize(0, row_bytes(rows.emplace_back(row.begin(), row.end()))); });
  return rows;
}

void PullState::release_shared(std::size_t first, std::size_t end) {
  std::size_t bytes = 0;
  for (auto entry = shared_.lower_bound(first); entry != shared_.end() && entry->first < end;
       entry = shared_.erase(entry))
    for (const Row& row : entry->second) bytes += row_bytes(row);
  resize(bytes, 0);
}

bool PullState::test(const BoundExpr& predicate, RowView row) {
  const bool matches = predicate.test(row, error_);
  check_error();
  return matches;
}

void PullState::evaluate(const BoundExprs& expressions, RowView row, Row& values) {
  values.resize(expressions.size());
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = expressions[i].evaluate(row, error_);
  check_error();
}

RowSource share_rows(RowSource input, std::size_t id) {
  return [source = std::make_shared<RowSource>(std::move(input)), id](PullState& state, const RowVisitor& visit) {
    for (const Row& row : state.shared_rows(id, [&](const RowVisitor& hold) { (*source)(state, hold); }))
      if (!state.step() || !visit(row)) return;
  };
}

RowSource unshare_rows(RowSource input, std::size_t first, std::size_t end) {
  return [input = std::move(input), first, end](PullState& state, const RowVisitor& visit) {
    input(state, visit);
    state.release_shared(first, end);
  };
}

RowSource look_up_rows(RowSource input, std::size_t id, BoundExpr value) {
  return
      [input = std::move(input), id, value = BoundExprs{std::move(value)}](PullState& state, const RowVisitor& visit) {
        const std::vector<Row>& rows = state.shared_rows(id, [&](const RowVisitor& hold) { input(state, hold); });
        Row wanted;
        state.evaluate(value, {}, wanted);
        const SortKey keys[] = {{}};
        const auto precedes = [&](const Row& first, const Row& second) { return row_precedes(keys, first, second); };
        for (const Row& row : std::ranges::equal_range(rows, wanted, precedes))
          if (!state.step() || !visit(row)) return;
      };
}

RowSource filter_rows(RowSource input, BoundExpr predicate) {
  return [input = std::move(input), predicate = std::move(predicate)](PullState& state, const RowVisitor& visit) {
    input(state, [&](RowView row) { return state.test(predicate, row) ? visit(row) : state.is_ok(); });
  };
}

RowSource project_rows(RowSource input, BoundExprs columns) {
  return [input = std::move(input), columns = std::move(columns)](PullState& state, const RowVisitor& visit) {
    RowValues values(columns);
    input(state, [&](RowView row) {
      const RowView projected = values.of(state, row);
      return state.is_ok() && visit(projected);
    });
  };
}

RowSource concatenate_rows(std::vector<RowSource> inputs) {
  return [inputs = std::move(inputs)](PullState& state, const RowVisitor& visit) {
    bool continues = true;
    for (const RowSource& input : inputs)
      if (continues && state.is_ok()) input(state, [&](RowView row) { return continues = visit(row); });
  };
}

RowSource explode_rows(RowSource input, BoundExprs arrays) {
  return [input = std::move(input), arrays = std::move(arrays)](PullState& state, const RowVisitor& visit) {
    Row lists;
    Row exploded;
    input(state, [&](RowView row) {
      state.evaluate(arrays, row, lists);
      for (std::size_t i = 0; std::ranges::any_of(lists, [&](const Value& list) { return i < list.size(); }); ++i) {
        exploded.assign(row.begin(), row.end());
        for (const Value& list : lists) exploded.push_back(i < list.size() ? list[i] : Value());
        if (!state.step() || !visit(exploded)) return false;
      }
      return true;
    });
  };
}

RowSource window_rows(RowSource input, BoundExpr time, const TableWindow& window) {
  return [input = std::move(input), time = BoundExprs{std::move(time)}, window](PullState& state,
                                                                                const RowVisitor& visit) {
    Row value;
    Row windowed;
    input(state, [&](RowView row) {
      state.evaluate(time, row, value);
      const std::int64_t at = value[0].as_int();
      if (value[0].is_null() || at < -max_window_lifetime || at > max_window_lifetime) return true;
      const std::int64_t last = at - datetime::floor_mod(at - window.offset, window.slide);
      for (std::int64_t start = last; start + window.size > at; start -= window.slide) {
        windowed.assign(row.begin(), row.end());
        for (const std::int64_t bound : {start, start + window.size, start + window.size - 1})
          windowed.push_back(Value::timestamp(bound));
        if (!state.step() || !visit(windowed)) return false;
      }
      return true;
    });
  };
}

RowSource page_rows(RowSource input, std::optional<std::int64_t> limit, std::int64_t offset) {
  return [input = std::move(input), limit, offset](PullState& state, const RowVisitor& visit) {
    if (limit == 0) return;
    std::int64_t count = -offset;
    input(state, [&](RowView row) { return ++count <= 0 || (visit(row) && limit != count); });
  };
}

RowSource sort_rows(RowSource input, std::vector<SortKey> keys, std::optional<std::int64_t> limit) {
  return [input = std::move(input), keys = std::move(keys), limit](PullState& state, const RowVisitor& visit) {
    HeldBytes held(state);
    ExternalSort rows(keys, limit, state.max_bytes() / runs_per_limit, [&] { return state.open_spill_file(); });
    const auto succeeds = [&](const SqlResult<void>& result) { return result || state.fail(result.error()); };
    input(state, [&](RowView row) {
      const std::size_t before = rows.bytes();
      const bool is_added = succeeds(rows.add(row));
      return held.change(before, rows.bytes()) && is_added;
    });
    if (state.is_ok()) succeeds(rows.visit_all([&](RowView row) { return state.step() && visit(row); }));
  };
}

RowSource rank_rows(RowSource input, BoundExprs partition, std::vector<SortKey> keys, std::int64_t limit) {
  return [input = std::move(input), partition = std::move(partition), keys = std::move(keys), limit](
             PullState& state, const RowVisitor& visit) {
    HeldBytes held(state);
    for (auto& [key, rows] : read_partitions(state, input, partition, keys, limit, held)) {
      for (std::int64_t number = 0; Row & row : rows.take()) {
        row.push_back(Value::int64(++number));
        if (!state.step() || !visit(row)) return;
      }
    }
  };
}

RowSource over_rows(RowSource input, BoundExprs partition, std::vector<SortKey> keys, OverFunction function) {
  return [input = std::move(input), partition = std::move(partition), keys = std::move(keys),
          function = std::move(function)](PullState& state, const RowVisitor& visit) {
    HeldBytes held(state);
    for (auto& [key, sorted] : read_partitions(state, input, partition, keys, std::nullopt, held)) {
      std::vector<Row> rows = sorted.take();
      if (!append_over(state, function, keys, rows)) return;
      for (const Row& row : rows)
        if (!state.step() || !visit(row)) return;
    }
  };
}

// It holds its input, so that no table is read during the scan of another.
RowSource apply_rows(RowSource input, BoundExprs arguments, std::vector<std::shared_ptr<OuterValue>> values,
                     RowSource inner) {
  return [input = std::move(input), arguments = std::move(arguments), values = std::move(values),
          inner = std::move(inner)](PullState& state, const RowVisitor& visit) {
    HeldBytes held(state);
    std::vector<Row> rows;
    input(state, [&](RowView row) { return held.add(row_bytes(rows.emplace_back(row.begin(), row.end()))); });
    Row current, previous;
    Value result;
    std::size_t result_bytes = 0;
    for (Row& stored : rows) {
      Row row = std::move(stored);
      state.evaluate(arguments, row, current);
      if (state.is_ok() && (result.is_null() || current != previous || compare_scales(current, previous) != 0)) {
        for (std::size_t i = 0; i < values.size(); ++i) values[i]->value = current[i];
        held.change(std::exchange(result_bytes, 0), 0);
        Row items;
        inner(state, [&](RowView found) {
          const std::size_t bytes = items.emplace_back(found[0]).memory_bytes();
          result_bytes += bytes;
          return held.add(bytes);
        });
        result = Value::array(std::move(items));
        previous = current;
      }
      row.push_back(result);
      if (!state.step() || !visit(row)) return;
    }
  };
}

RowSource lateral_rows(RowSource input, BoundExprs arguments, std::vector<std::shared_ptr<OuterValue>> values,
                       LateralSide inner) {
  return [input = std::move(input), arguments = std::move(arguments), values = std::move(values),
          inner = std::move(inner)](PullState& state, const RowVisitor& visit) {
    HeldBytes held(state);
    std::vector<Row> rows;
    input(state, [&](RowView row) { return held.add(row_bytes(rows.emplace_back(row.begin(), row.end()))); });
    Row current;
    bool continues = true;
    for (Row& stored : rows) {
      Row row = std::move(stored);
      state.evaluate(arguments, row, current);
      if (!continues || !state.step()) return;
      for (std::size_t i = 0; i < values.size(); ++i) values[i]->value = current[i];
      row.resize(row.size() + inner.width);
      const std::span<Value> appended = std::span(row).last(inner.width);
      bool is_matched = false;
      inner.rows(state, [&](RowView found) {
        std::ranges::copy(found, appended.begin());
        if (inner.condition && !state.test(inner.condition, row)) return state.is_ok();
        is_matched = true;
        return continues = state.step() && visit(row);
      });
      if (is_matched || !inner.keeps_unmatched) continue;
      std::ranges::fill(appended, Value());
      continues = state.is_ok() && visit(row);
    }
  };
}

RowSource recurse_rows(RowSource first, RowSource next, std::shared_ptr<std::vector<Row>> last,
                       RecursionOptions options) {
  return [first = std::move(first), next = std::move(next), last = std::move(last), options = std::move(options)](
             PullState& state, const RowVisitor& visit) {
    HeldBytes held(state);
    std::unordered_set<Row, RowHash> seen;
    std::size_t last_bytes = 0;
    for (const RowSource* input = &first; input == &first || !last->empty(); input = &next) {
      std::vector<Row> rows;
      std::size_t bytes = 0;
      (*input)(state, [&](RowView row) {
        if (options.is_distinct) {
          Row key(row.begin(), row.end());
          if (!options.keys.empty()) state.evaluate(options.keys, row, key);
          if (!seen.insert(std::move(key)).second) return true;
        }
        const std::size_t size = row_bytes(rows.emplace_back(row.begin(), row.end()));
        bytes += size;
        return held.add(options.is_distinct ? 2 * size + hash_entry_bytes : size);
      });
      held.change(std::exchange(last_bytes, bytes), 0);
      *last = std::move(rows);
      for (const Row& row : *last)
        if (!state.step() || !visit(row)) return;
    }
  };
}

RowSource group_rows(RowSource input, BoundExprs key, std::vector<PullCall> calls) {
  return [input = std::move(input), key = std::move(key), calls = std::move(calls)](PullState& state,
                                                                                    const RowVisitor& visit) {
    GroupTable table(state, key.size(), calls);
    RowValues values(key);
    if (key.empty()) table.find({});
    input(state, [&](RowView row) { return table.add(table.find(values.key_of(state, row)), row); });
    table.visit_all(visit);
  };
}

// Nothing tells the size of a side before it is read.
RowSource join_rows(JoinSide first, JoinSide second, BoundExpr condition) {
  return [first = std::move(first), second = std::move(second), condition = std::move(condition)](
             PullState& state, const RowVisitor& visit) {
    const auto join = [&](const JoinSide& held, const JoinSide& streamed, std::optional<std::size_t> limit) {
      HashJoin table(state, held, streamed, &held == &first ? 0 : first.width, condition);
      const bool fits = table.build(limit);
      if (fits) table.probe(visit);
      return fits;
    };
    if (!join(first, second, state.max_bytes() / runs_per_limit) && !join(second, first, state.max_bytes()))
      join(first, second, std::nullopt);
  };
}

}  // namespace highwater::sql
