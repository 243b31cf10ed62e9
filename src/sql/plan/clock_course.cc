#include "sql/plan/clock_course.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <utility>

#include "sql/syntax/interval_text.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_clock_probes = 256;
constexpr std::int64_t shortest_clock_step = 60'000;
// Twice as far as a zone's clocks are set back, and as adding months can go back at the end of a month.
constexpr std::int64_t zone_slack = std::int64_t{4} * 3'600'000;
constexpr std::int64_t month_slack = std::int64_t{8} * 86'400'000;

using ClockProbes = std::map<std::string, ClockProbe>;  // by their text

// A value that only rises or only falls with the tried time, but for its jumps.
struct ClockMotion {
  ClockProbe probe;
  Type type;
  ClockProbes beside = {};      // of its other operands, which read the present time
  double rate = 1;              // the most that it moves in a millisecond
  bool counts_months = false;   // it comes from AGE, so its days begin again each month
  bool is_time_of_day = false;  // it is NULL on other days, which only a comparison may see
};

// A date has both. What has neither cannot be followed.
struct ClockCourse {
  std::optional<ClockProbes> steps = {};  // it keeps its value while these do
  std::optional<ClockMotion> motion = {};
};

ExprPtr tried_time() { return make_column("$CLOCK", "TRIED"); }

// The mark keeps a defined function of this name out.
ExprPtr built_in_call(const char* name, Exprs args) {
  const Position at = args.back()->position;
  return make_expr({.kind = ExprKind::call, .text = name, .args = std::move(args), .names = {"&"}, .position = at});
}

ExprPtr call_with_unit(const char* name, std::string_view unit, const ExprPtr& time) {
  return built_in_call(name, {make_literal(ExprKind::string_literal, std::string(unit)), time});
}

std::string literal_in_upper_case(const Expr& expr) {
  return expr.kind == ExprKind::string_literal ? upper_case(expr.text) : "";
}

// The unit whose start changes this part of a time. Empty below a minute.
std::string_view unit_of_part(std::string_view part) {
  if (part == "DOW" || part == "ISODOW" || part == "DOY") return "DAY";
  constexpr std::string_view units[] = {"MINUTE", "HOUR", "DAY", "WEEK", "MONTH", "QUARTER", "YEAR"};
  const auto* found = std::ranges::find(units, part);
  return found != std::end(units) ? *found : "";
}

// The same for a template of TO_CHAR.
std::string_view unit_of_template(std::string_view text) {
  if (text.empty() || text.contains("SS") || text.contains("MS") || text.contains("US")) return "";
  if (text.contains("MI")) return "MINUTE";
  return text.contains("HH") || text.contains("AM") || text.contains("PM") ? "HOUR" : "DAY";
}

void add_probes(ClockProbes& all, const ClockProbes& added) { all.insert(added.begin(), added.end()); }

// For a value that is a step function of the motion.
ClockProbes probes_for(const ExprPtr& value, const ClockMotion& motion) {
  ClockProbes probes = motion.beside;
  probes.emplace(to_sql(*value), ClockProbe{value, motion.probe.jumps, motion.probe.slack});
  return probes;
}

// The motion jumps where the distance between these two times changes.
void add_shift(ClockMotion& motion, const ExprPtr& time, const ExprPtr& origin, std::int64_t slack) {
  motion.probe.jumps.push_back(make_operator(
      ExprKind::arithmetic, {make_call("UNIX_TIMESTAMP", {time}), make_call("UNIX_TIMESTAMP", {origin})}, "-"));
  motion.probe.slack += slack;
}

class ClockAnalysis {
 public:
  ClockAnalysis(const Layout& row, const RelationContext& context)
      : row_(with_tried_time(row)),
        present_(row.expr(row.size() - 1)),
        scope_(context.scope(row_)),
        catalog_(context.catalog),
        has_zone_(context.rules.expressions.zone.id() != "UTC") {}
  ClockAnalysis(const ClockAnalysis&) = delete;
  ClockAnalysis& operator=(const ClockAnalysis&) = delete;

  ClockCourse course_of(const ExprPtr& expr) {
    if (!first_clock_call(expr, row_, catalog_)) return {.steps = ClockProbes()};
    if (is_clock(*expr, catalog_)) {
      const ExprPtr time = at_time(expr, tried_time(), row_, catalog_);
      return {.motion = ClockMotion{{time}, type_of(*time)}};
    }
    std::vector<ClockCourse> operands;
    std::optional<ClockProbes> steps = ClockProbes();
    for (const ExprPtr& arg : expr->args) {
      const ClockCourse& operand = operands.emplace_back(course_of(arg));
      if (!operand.steps) steps.reset();
      if (steps && operand.steps) add_probes(*steps, *operand.steps);
    }
    ClockCourse course = own_course(expr, operands);
    if (!course.steps) course.steps = std::move(steps);
    return course;
  }

  // The first mistake in an expression that it has looked at.
  const std::optional<Error>& error() const { return error_; }

 private:
  using Operands = std::vector<ClockCourse>;

  Type type_of(const Expr& expr) {
    const SqlResult<BoundExpr> bound = bind_expression(expr, scope_);
    if (!bound && !error_) error_ = bound.error();
    return bound ? bound->type() : Type();
  }

  std::optional<double> constant_number(const Expr& expr) const {
    const SqlResult<BoundExpr> bound = bind_expression(expr, scope_);
    const Value* value = bound && bound->type().is_numeric() ? bound->constant() : nullptr;
    if (value == nullptr || value->is_null() || is_calendar_interval(bound->type())) return std::nullopt;
    return value->as_double();
  }

  ExprPtr at_present(const ExprPtr& expr) const { return at_time(expr, present_, row_, catalog_); }

  // What is known beyond the rule that steps of all operands give steps.
  ClockCourse own_course(const ExprPtr& expr, const Operands& operands) {
    using enum ExprKind;
    const auto is_variable = [](const Expr& it) { return it.kind == lambda_variable; };
    if (!find_all({expr}, is_variable).empty()) return {};
    if (expr->kind == comparison || expr->kind == between || expr->kind == in_list || expr->kind == is_distinct)
      return {.steps = comparison_steps(*expr, operands)};
    const bool is_call = expr->kind == call && !catalog_.functions.contains(expr->text) &&
                         function_kind(expr->text) != FunctionKind::aggregate &&
                         function_kind(expr->text) != FunctionKind::table;
    if (expr->kind == searched_case || expr->kind == simple_case || (is_call && expr->text == "COALESCE"))
      return of_choice(*expr, operands);
    if (!is_call && expr->kind != sign && expr->kind != arithmetic && expr->kind != cast) return {};
    auto found = std::ranges::find_if(operands, [](const ClockCourse& it) { return !it.steps; });
    if (found == operands.end())
      found = std::ranges::find_if(operands, [](const ClockCourse& it) { return it.motion.has_value(); });
    if (found == operands.end()) return {};
    const auto index = static_cast<std::size_t>(found - operands.begin());
    const std::optional<ClockMotion>& operand = found->motion;
    const std::optional<ClockMotion> motion = carried(*expr, operands, [&](std::size_t i) { return i == index; });
    if (!operand || !motion) return {};
    if (expr->kind == sign) return moving(*motion);
    if (expr->kind == arithmetic) return of_arithmetic(*motion, *operand, index);
    return expr->kind == cast ? of_cast(*motion, *operand) : of_call(*motion, *operand, index);
  }

  // The expression over the motions of the chosen operands. The others must have steps.
  template <class Choice>
  std::optional<ClockMotion> carried(Expr expr, const Operands& operands, const Choice& is_chosen) {
    ClockMotion all{.rate = 0};
    for (std::size_t i = 0; i < operands.size(); ++i) {
      const auto& [steps, motion] = operands[i];
      if (motion && !motion->is_time_of_day && is_chosen(i)) {
        expr.args[i] = motion->probe.value;
        std::ranges::copy(motion->probe.jumps, std::back_inserter(all.probe.jumps));
        all.probe.slack = std::max(all.probe.slack, motion->probe.slack);
        all.rate = std::max(all.rate, motion->rate);
        all.counts_months = all.counts_months || motion->counts_months;
        add_probes(all.beside, motion->beside);
      } else if (steps) {
        expr.args[i] = at_present(expr.args[i]);
        add_probes(all.beside, *steps);
      } else {
        return std::nullopt;
      }
    }
    all.probe.value = make_expr(std::move(expr));
    all.type = type_of(*all.probe.value);
    return all;
  }

  // The first operand is compared with each other.
  std::optional<ClockProbes> comparison_steps(const Expr& expr, const Operands& operands) const {
    ClockProbes probes;
    for (std::size_t i = 1; i < operands.size(); ++i) {
      const bool moves_first = operands[0].motion && operands[i].steps;
      const std::optional<ClockMotion>& motion = operands[moves_first ? 0 : i].motion;
      const std::optional<ClockProbes>& steps = operands[moves_first ? i : 0].steps;
      if (!steps) return std::nullopt;
      add_probes(probes, *steps);
      if (!motion) {
        const std::optional<ClockProbes>& own = operands[i].steps;
        if (!own) return std::nullopt;
        add_probes(probes, *own);
        continue;
      }
      Exprs sides{motion->probe.value, at_present(expr.args[moves_first ? i : 0])};
      if (!moves_first) std::swap(sides[0], sides[1]);
      std::vector<std::string> tests{"<", ">"};
      if (expr.kind == ExprKind::between) tests = {i == 1 ? ">=" : "<="};
      if (expr.kind == ExprKind::comparison && expr.text != "=" && expr.text != "<>") tests = {expr.text};
      for (const std::string& test : tests)
        add_probes(probes, probes_for(make_operator(ExprKind::comparison, sides, test), *motion));
    }
    return probes;
  }

  // A local time may become an instant without a written cast.
  ClockCourse moving(ClockMotion motion) const {
    if (has_zone_ && motion.type.is(TypeKind::timestamp) && !is_instant(motion.type))
      add_shift(motion, cast_by_name(motion.probe.value, "TIMESTAMPTZ"), motion.probe.value, zone_slack);
    return {.motion = std::move(motion)};
  }

  // For a motion that takes only multiples of `step`.
  ClockCourse stepping(const ClockMotion& motion, double step) const {
    constexpr double rounding_error = 1.001;
    ClockCourse course = moving(motion);
    if (motion.rate * shortest_clock_step <= step * rounding_error)
      course.steps = probes_for(motion.probe.value, motion);
    return course;
  }

  // For a value that changes only when `time` enters another unit.
  static ClockCourse cycling(const ClockMotion& motion, const ExprPtr& time, std::string_view unit) {
    if (unit.empty() || motion.rate > 1) return {};
    return {.steps = probes_for(call_with_unit("DATE_TRUNC", unit, time), motion)};
  }

  // Each row takes one branch until a condition changes.
  ClockCourse of_choice(const Expr& expr, const Operands& operands) {
    const auto is_result = [&](std::size_t i) {
      const bool is_compared =
          expr.kind == ExprKind::simple_case && (i == 0 || (i % 2 == 1 && i + 1 < operands.size()));
      return operands[i].motion && !is_compared;
    };
    if (std::ranges::none_of(operands, [](const ClockCourse& it) { return it.motion.has_value(); })) return {};
    const std::optional<ClockMotion> motion = carried(expr, operands, is_result);
    return motion && (motion->type.is_temporal() || motion->type.is_numeric()) ? moving(*motion) : ClockCourse();
  }

  ClockCourse of_arithmetic(ClockMotion motion, const ClockMotion& operand, std::size_t index) const {
    const ExprPtr value = motion.probe.value;
    const Expr& other = *value->args[1 - index];
    if (value->text == "+" || value->text == "-") {
      if (!motion.type.is_temporal()) return moving(motion);
      if (!operand.type.is_temporal() || motion.type.is(TypeKind::time)) return {};
      const bool has_months = may_have_months(other, scope_);
      if (operand.type.is(TypeKind::timestamp) && (has_months || (has_zone_ && is_instant(motion.type))))
        add_shift(motion, value, operand.probe.value, has_months ? month_slack : zone_slack);
      return moving(motion);
    }
    const bool divides = value->text == "/";
    if (value->text == "%" || (divides && index == 1)) return {};
    const double factor = std::abs(constant_number(other).value_or(0));
    motion.rate = factor == 0 ? std::numeric_limits<double>::infinity() : motion.rate * (divides ? 1 / factor : factor);
    return divides && is_whole(motion.type) ? stepping(motion, 1) : moving(motion);
  }

  static bool is_plain_number(const Type& type) { return type.is_numeric() && !is_interval_type(type); }
  static bool is_whole(const Type& type) { return is_plain_number(type) && type.kind() <= TypeKind::bigint; }

  ClockCourse of_cast(ClockMotion motion, const ClockMotion& operand) const {
    if (is_plain_number(operand.type) && is_plain_number(motion.type))
      return is_whole(motion.type) ? stepping(motion, 1) : moving(motion);
    if (!operand.type.is_temporal() || !motion.type.is_temporal()) return {};
    if (motion.type.is(TypeKind::date)) return stepping(motion, shortest_clock_step);
    const ExprPtr& time = operand.probe.value;
    if (operand.type.is(TypeKind::date)) return motion.type.is(TypeKind::time) ? ClockCourse() : moving(motion);
    if (has_zone_ && is_instant(operand.type) && !is_instant(motion.type))
      add_shift(motion, cast_by_name(time, "TIMESTAMP"), time, zone_slack);
    if (motion.type.is(TypeKind::timestamp)) return moving(motion);
    const ExprPtr present =
        rewrite(time, [&](const ExprPtr& node) { return same_expr(*node, *tried_time()) ? present_ : nullptr; });
    const ExprPtr is_same_day =
        make_operator(ExprKind::comparison, {cast_by_name(time, "DATE"), cast_by_name(present, "DATE")}, "=");
    motion.probe.value = make_operator(ExprKind::searched_case, {is_same_day, motion.probe.value});
    motion.is_time_of_day = true;
    return moving(motion);
  }

  ClockCourse of_call(ClockMotion motion, const ClockMotion& operand, std::size_t index) const {
    const ExprPtr call = motion.probe.value;
    const std::string& name = call->text;
    if (name == "GREATEST" || name == "LEAST" || name == "UNIX_TIMESTAMP") return moving(motion);
    if (name == "FLOOR" || name == "CEIL" || name == "CEILING" || name == "ROUND" || name == "TRUNC") {
      const std::optional<double> digits = call->args.size() == 1 ? 0.0 : constant_number(*call->args[1]);
      return index == 0 && digits ? stepping(motion, std::pow(10, -*digits)) : ClockCourse();
    }
    if (name == "AGE") return of_age(motion, operand);
    if (name == "DATE") return of_cast(motion, operand);
    if (name == "TO_CHAR" && index == 0 && operand.type.is_temporal() && call->args.size() == 2)
      return cycling(motion, call->args[0], unit_of_template(literal_in_upper_case(*call->args[1])));
    if (index != 1) return {};
    const std::string first = literal_in_upper_case(*call->args[0]);
    if (name == "TIMEZONE") {
      if (first != "UTC" && operand.type.is(TypeKind::timestamp)) add_shift(motion, call, call->args[1], zone_slack);
      return moving(motion);
    }
    if (name == "DATE_TRUNC") return stepping(motion, unit_of_part(first).empty() ? 0 : shortest_clock_step);
    if (name == "DATE_BIN") return stepping(motion, bin_size(call->args[0]));
    if ((name != "DATE_PART" && name != "EXTRACT") || call->args.size() != 2) return {};
    if (first == "EPOCH") {
      motion.rate /= 1000;
      return moving(motion);
    }
    if (first == "YEAR" || (first == "DAY" && !operand.type.is_temporal() && !operand.counts_months))
      return stepping(motion, shortest_clock_step);
    return cycling(motion, call->args[1], unit_of_part(first));
  }

  double bin_size(const ExprPtr& size) const {
    const ExprPtr interval = size->kind == ExprKind::string_literal ? cast_by_name(size, "INTERVAL") : size;
    return constant_number(*cast_by_name(interval, milliseconds_cast)).value_or(0);
  }

  // An age is compared with months of 30 days. So it jumps when it gains a month, and when a month begins.
  ClockCourse of_age(ClockMotion motion, const ClockMotion& operand) const {
    const ExprPtr& time = operand.probe.value;
    if (has_zone_ && operand.type.is(TypeKind::timestamp))
      add_shift(motion, cast_by_name(time, "TIMESTAMP"), time, zone_slack);
    motion.probe.jumps.push_back(call_with_unit("DATE_TRUNC", "MONTH", time));
    motion.probe.jumps.push_back(call_with_unit("DATE_TRUNC", "MONTH", motion.probe.value));
    motion.probe.slack += month_slack;
    motion.counts_months = true;
    return moving(motion);
  }

  const Layout row_;
  const ExprPtr present_;
  const Scope scope_;
  const Catalog& catalog_;
  const bool has_zone_;
  std::optional<Error> error_;
};

}  // namespace

bool is_clock(const Expr& expr, const Catalog& catalog) {
  return expr.kind == ExprKind::call && expr.args.empty() && !catalog.functions.contains(expr.text) &&
         (expr.text == "NOW" || expr.text == "PROCTIME" || expr.text == "MZ_NOW");
}

bool reads_clock(const ExprPtr& expr, const Catalog& catalog) {
  return !find_all({expr}, [&](const Expr& node) { return is_clock(node, catalog); }).empty();
}

ExprPtr first_clock_call(const ExprPtr& expr, const Layout& row, const Catalog& catalog) {
  if (!reads_clock(expr, catalog)) return nullptr;
  for (const ExprPtr& found : find_all({expr}, [&](const Expr& it) { return is_clock(it, catalog) || row.find(it); }))
    if (!row.find(*found)) return found;
  return nullptr;
}

ExprPtr at_time(const ExprPtr& expr, const ExprPtr& time, const Layout& row, const Catalog& catalog) {
  return rewrite(expr, [&](const ExprPtr& node) -> ExprPtr {
    if (row.find(*node)) return node;
    if (!is_clock(*node, catalog)) return nullptr;
    const ExprPtr column = make_column(time->qualifier, time->text, node->position);
    return node->text == "MZ_NOW" ? make_call("UNIX_TIMESTAMP", {column}, node->position) : column;
  });
}

bool may_have_months(const Expr& expr, const Scope& scope) {
  const SqlResult<BoundExpr> bound = bind_expression(expr, scope);
  if (!bound) return is_interval_of_months(expr);
  if (expr.kind == ExprKind::string_literal) return read_interval_text(expr.text).value_or(Interval()).months != 0;
  if (!is_calendar_interval(bound->type())) return false;
  if (const Value* constant = bound->constant())
    return !constant->is_null() && interval_of(*constant).value_or(Interval()).months != 0;
  return (expr.kind != ExprKind::arithmetic && expr.kind != ExprKind::sign) ||
         std::ranges::any_of(expr.args, [&](const ExprPtr& it) { return may_have_months(*it, scope); });
}

Layout with_tried_time(Layout row) {
  const Type type = row.type(row.size() - 1);
  row.add(tried_time(), type);
  return row;
}

SqlResult<std::vector<ClockProbe>> find_clock_probes(const Exprs& expressions, const Layout& row,
                                                     const RelationContext& context) {
  ClockProbes all;
  for (const ExprPtr& expr : expressions) {
    ClockAnalysis analysis(row, context);
    const std::optional<ClockProbes> steps = analysis.course_of(expr).steps;
    if (const std::optional<Error>& error = analysis.error(); error && !steps) return std::unexpected(*error);
    if (!steps) return changes_all_the_time(first_clock_call(expr, row, context.catalog)->position);
    add_probes(all, *steps);
    if (all.size() > max_clock_probes)
      return invalid(fmt::format("A clause may have at most {} comparisons with the current time.", max_clock_probes),
                     expr->position);
  }
  std::vector<ClockProbe> probes;
  for (const auto& [text, probe] : all) probes.push_back(probe);
  return probes;
}

std::unexpected<Error> changes_all_the_time(Position at) {
  return invalid(
      "This value would change all the time, so it cannot be kept up to date. Compare it, as in NOW() - opened > "
      "INTERVAL '1 day'; truncate the clock, as in CURRENT_DATE or DATE_TRUNC('minute', NOW()); or select the column, "
      "and compute this in the query that reads the result.",
      at);
}

}  // namespace highwater::sql
