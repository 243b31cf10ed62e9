#include "sql/pull/key_ranges.h"

#include <algorithm>
#include <utility>

#include "sql/plan/layout.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_key_boxes = 1'000;

// A range for each key column, in the bytes of that column alone. A row can match only if its key is in some box.
using KeyBox = std::vector<KeyRange>;
using KeyBoxes = std::vector<KeyBox>;

// UTF-16 and UTF-8 disagree only where both of two texts have a character from U+E000 on.
bool sorts_alike_in_utf16(const Value& value) {
  return value.type() != serde::Type::string ||
         std::ranges::all_of(value.as_string(), [](unsigned char byte) { return byte < 0xEE; });
}

// It is ordered and compared by its collation alone.
bool is_usual_text(const Type& type) { return is_text(type) && !is_citext(type) && !is_mysql_enum(type); }

class RangeFinder {
 public:
  RangeFinder(const OrderedKey& key, const Scope& scope, const KeyValueFinder& find_value)
      : keys_(key.columns), order_(key.order), scope_(scope), find_value_(find_value) {}

  std::optional<KeyRanges> find(const ExprPtr& where, const std::optional<ScanPage>& page) const {
    std::vector<KeyRange> ranges;
    std::size_t fixed = keys_.size();  // each range has one value in that many leading columns
    for (const KeyBox& box : where ? boxes_of(*where) : all_keys()) {
      const auto open =
          std::ranges::find_if(box, [](const KeyRange& it) { return it.to != it.from + after_all_columns; });
      fixed = std::min(fixed, static_cast<std::size_t>(open - box.begin()));
      std::string prefix;
      for (auto point = box.begin(); point != open; ++point) prefix += point->from;
      const KeyRange rest = open != box.end() ? *open : KeyRange();
      ranges.push_back({prefix + rest.from, prefix + rest.to});
    }
    std::ranges::sort(ranges, {}, &KeyRange::from);
    KeyRanges found{order_.name(), {}, page ? limit_of(*page, fixed) : std::nullopt, fixed};
    for (KeyRange& range : ranges) {
      found.is_whole = found.is_whole || (range.from.empty() && range.to == unplaced_keys);
      if (found.is_whole && !found.limit) return std::nullopt;
      if (found.ranges.empty() || found.ranges.back().to <= range.from) found.ranges.push_back(range);
      found.ranges.back().to = std::max(found.ranges.back().to, range.to);
    }
    return found;
  }

 private:
  bool has_utf16_order(std::size_t column) const {
    return is_text(keys_[column].type) && effective_collation(keys_[column].type, scope_.rules).empty();
  }

  // Whether the query orders the column's values as the store does, but for has_utf16_order().
  bool shares_order(std::size_t column) const {
    const Type& type = keys_[column].type;
    const std::string own = has_utf16_order(column) ? byte_collation : effective_collation(type, scope_.rules);
    if (order_.collation(column) != own) return false;
    if (scope_.rules.is_postgres) return true;
    if (type.is(TypeKind::string)) return is_usual_text(type) && !ignores_spelling(own);
    return !type.is(TypeKind::bytes) && !type.is(TypeKind::float64) && !type.is_nested();
  }

  std::optional<std::size_t> ordered_column(const Expr& expr) const {
    const auto found = std::ranges::find(keys_, expr.text, &Column::name);
    const auto column = static_cast<std::size_t>(found - keys_.begin());
    if (expr.kind != ExprKind::column || found == keys_.end() || !shares_order(column)) return std::nullopt;
    return column;
  }

  std::optional<RangeLimit> limit_of(const ScanPage& page, std::size_t fixed) const {
    RangeLimit limit{.rows = page.rows};
    std::size_t sorted = fixed;
    for (const SortItem& item : page.order) {
      const std::optional<std::size_t> column = ordered_column(*item.expr);
      if (column && *column < sorted) continue;
      if (column != sorted || item.nulls_first != item.descends ||
          (sorted > fixed && item.descends != limit.descends)) {
        limit.tied_columns = sorted;
        return sorted > fixed ? std::optional(limit) : std::nullopt;
      }
      limit.descends = item.descends;
      limit.has_utf16_order = limit.has_utf16_order || has_utf16_order(sorted);
      ++sorted;
    }
    if (page.has_ties) limit.tied_columns = sorted;
    return limit;
  }

  KeyBoxes all_keys() const { return {KeyBox(keys_.size())}; }

  KeyBoxes boxes_of(const Expr& expr) const {
    if (expr.kind == ExprKind::logical_and) return intersect(boxes_of(*expr.args[0]), boxes_of(*expr.args[1]));
    if (expr.kind == ExprKind::logical_or) {
      KeyBoxes both = boxes_of(*expr.args[0]);
      for (KeyBox& box : boxes_of(*expr.args[1])) both.push_back(std::move(box));
      return both.size() > max_key_boxes ? all_keys() : both;
    }
    for (std::size_t side = 0; side < std::min<std::size_t>(expr.args.size(), 2); ++side) {
      const std::optional<std::size_t> column = ordered_column(*expr.args[side]);
      if (!column || (side == 1 && expr.kind != ExprKind::comparison)) continue;
      KeyBoxes boxes;
      for (KeyRange& range : ranges_of(expr, side, *column))
        boxes.emplace_back(keys_.size())[*column] = std::move(range);
      return boxes.empty() ? all_keys() : boxes;
    }
    return all_keys();
  }

  static KeyBoxes intersect(const KeyBoxes& left, const KeyBoxes& right) {
    if (left.size() * right.size() > max_key_boxes) return left.size() < right.size() ? left : right;
    KeyBoxes both;
    for (const KeyBox& first : left) {
      for (const KeyBox& second : right) {
        KeyBox box;
        for (std::size_t i = 0; i < first.size(); ++i)
          box.push_back({std::max(first[i].from, second[i].from), std::min(first[i].to, second[i].to)});
        if (std::ranges::all_of(box, [](const KeyRange& it) { return it.from < it.to; }))
          both.push_back(std::move(box));
      }
    }
    return both;
  }

  // The column is the operand `side`. Returns none if the term does not confine it.
  std::vector<KeyRange> ranges_of(const Expr& term, std::size_t side, std::size_t column) const {
    if (term.kind == ExprKind::like) return ranges_of_pattern(term, column);
    const bool compares = term.kind == ExprKind::comparison && term.text != "<>";
    if ((!compares && term.kind != ExprKind::between && term.kind != ExprKind::in_list) ||
        term.args.size() > max_key_boxes)
      return {};
    // MySQL sorts an enum by its labels, but `<` compares their texts.
    if (is_mysql_enum(keys_[column].type) && term.text != "=" && term.kind != ExprKind::in_list) return {};
    std::vector<KeyRange> points;
    for (std::size_t i = 0; i < term.args.size(); ++i) {
      if (i == side) continue;
      const std::string bytes = bytes_of(column, equal_value(term.args[side], column, term.args[i]));
      if (bytes.empty()) return {};
      points.push_back({bytes, bytes + after_all_columns});
    }
    if (term.kind == ExprKind::between && points[0].from < points[1].to) return {{points[0].from, points[1].to}};
    if (!compares || term.text == "=") return points;
    const bool is_inclusive = term.text.ends_with('=');
    if (term.text.starts_with(side == 0 ? '<' : '>')) return {{.to = is_inclusive ? points[0].to : points[0].from}};
    return {{.from = is_inclusive ? points[0].from : points[0].to}};
  }

  // Only the order of bytes keeps the texts with one beginning together.
  std::vector<KeyRange> ranges_of_pattern(const Expr& like, std::size_t column) const {
    const Expr& pattern = *like.args[1];
    if (pattern.kind != ExprKind::string_literal || order_.collation(column) != byte_collation ||
        !keys_[column].type.is(TypeKind::string) || keys_[column].type.database_type() != DatabaseType() ||
        (!like.text.empty() && like.text != "\\"))
      return {};
    const std::string start = pattern.text.substr(0, pattern.text.find_first_of("%_\\"));
    KeyRange range{.to = {}};
    order_.append_column(column, Value::string(start), range.from);
    order_.append_column(column, Value::string(start + '\xff'), range.to);
    return {range};
  }

  // Empty if the value is no bound.
  std::string bytes_of(std::size_t column, const Value& value) const {
    std::string bytes;
    const bool is_bound = !value.is_null() && (!has_utf16_order(column) || sorts_alike_in_utf16(value)) &&
                          order_.append_column(column, value, bytes);
    return is_bound ? bytes : std::string();
  }

  // A value of the column that can take the place of the operand in comparisons, or NULL.
  Value equal_value(const ExprPtr& key, std::size_t column, const ExprPtr& operand) const {
    const Type& type = keys_[column].type;
    const SqlResult<BoundExpr> bound = bind_expression(*operand, {.rules = scope_.rules});
    if (!bound || bound->constant() == nullptr || bound->constant()->is_null() || type.is_nested()) return {};
    const Type& given = bound->type();
    if (const std::string& name = given.collation().name;
        has_text(type) && !name.empty() && order_.collation(column) != name)
      return {};
    const bool has_own_type =
        (type.is(TypeKind::string) && operand->kind == ExprKind::string_literal) ||
        (is_usual_text(type) && is_usual_text(given) && given.database_type() == DatabaseType()) ||
        (given == type && given.database_type() == type.database_type());
    if (!has_own_type && type.is(TypeKind::string)) return {};
    const Value value =
        has_own_type ? canonical_value(*bound->constant(), type.database_type()) : find_value_(column, *operand);
    // A conversion may have rounded or wrapped it.
    const std::optional<Slot> slot = scope_.find(*key);
    const SqlResult<BoundExpr> equals =
        bind_expression(*make_operator(ExprKind::comparison, {key, operand}, "="), scope_);
    if (!slot || !equals) return {};
    Row row(slot->index + 1);
    row.back() = value;
    std::string error;
    return equals->test(row, error) && error.empty() ? value : Value();
  }

  const Columns& keys_;
  const KeyOrder& order_;
  const Scope& scope_;
  const KeyValueFinder& find_value_;
};

}  // namespace

bool may_narrow_by(const std::string& column, const ExprPtr& where, const std::optional<ScanPage>& page) {
  const auto is_named = [&](const Expr& it) { return it.kind == ExprKind::column && it.text == column; };
  return !find_all({where, page && !page->order.empty() ? page->order[0].expr : nullptr}, is_named).empty();
}

std::optional<KeyRanges> find_key_ranges(const OrderedKey& key, const ExprPtr& where,
                                         const std::optional<ScanPage>& page, const Scope& scope,
                                         const KeyValueFinder& find_value) {
  return RangeFinder(key, scope, find_value).find(where, page);
}

void RangeCounter::count(const Row& key) {
  if (!limit_ || ++rows_ < limit_->rows || last_) return;
  if (!limit_->has_utf16_order || std::ranges::all_of(key, sorts_alike_in_utf16)) last_ = tied_bytes(key);
}

std::string RangeCounter::tied_bytes(const Row& key) const {
  std::string bytes;
  for (std::size_t i = 0; i < limit_->tied_columns; ++i) order_.append_column(i, key[i], bytes);
  return bytes;
}

}  // namespace highwater::sql
