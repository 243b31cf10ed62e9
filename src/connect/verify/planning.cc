#include "connect/verify/planning.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "connect/verify/comparison/rows.h"

namespace highwater::connect::verify {
namespace {

using comparison::Plan;
using comparison::Table;
using Names = std::vector<std::string>;

const Landing::Column* find_landed(const Trace& trace, const std::string& name) {
  const auto& columns = trace.writes.front().columns;
  const auto found = std::ranges::find(columns, name, &Landing::Column::name);
  return found == columns.end() ? nullptr : &*found;
}

std::optional<Marker> marker_of(const Trace& trace, const std::string& name) {
  const Landing::Column* column = find_landed(trace, name);
  return column != nullptr ? Marker::of(column->value) : std::nullopt;
}

std::optional<std::size_t> find_column(const Table& table, const std::string& name) {
  auto found = std::ranges::find(table.columns, name, &comparison::Column::name);
  if (found == table.columns.end())
    found = std::ranges::find(table.columns, http::to_lower(name),
                              [](const comparison::Column& column) { return http::to_lower(column.name); });
  if (found == table.columns.end()) return std::nullopt;
  return static_cast<std::size_t>(found - table.columns.begin());
}

// The landed columns that have values of the source.
Result<Names> value_names(const Trace& trace) {
  Names names;
  std::set<std::size_t> landed;
  for (const Landing::Column& column : trace.writes.front().columns) {
    const auto marker = Marker::of(column.value);
    if (marker) names.push_back(column.name);
    if (marker) landed.insert(marker->column);
  }
  for (const Landing::Column& column : trace.writes.front().columns)
    for (const Marker& marker : markers_in(column.value))
      if (!landed.contains(marker.column) && !marker.is_from_key)
        return failure(fmt::format("the rows arrive nested in the column {}, so the table is not a copy of {}",
                                   column.name, trace.sample.table->name));
  if (names.empty()) return failure("no column of " + trace.sample.table->name + " reaches the sink");
  return names;
}

// The source's key if the copy has it, or else the sink's. Constants of the sink's key tell several tables apart.
Names key_names(const Trace& trace, const Names& values) {
  Names key, sink_key, constants;
  for (const std::size_t place : trace.sample.key) {
    const auto found =
        std::ranges::find_if(values, [&](const auto& name) { return marker_of(trace, name)->column == place; });
    if (found != values.end()) key.push_back(*found);
  }
  for (const Landing::Column& column : trace.writes.front().columns) {
    if (!column.is_key) continue;
    if (Marker::of(column.value)) {
      sink_key.push_back(column.name);
    } else if (column.value.type() == Type::string) {
      constants.push_back(column.name);
    }
  }
  if (key.empty() || key.size() < trace.sample.key.size()) key = sink_key.empty() ? values : sink_key;
  key.insert(key.end(), constants.begin(), constants.end());
  return key;
}

class Planner {
 public:
  Planner(std::span<const Trace> traces, std::shared_ptr<Table> copy) : traces_(traces) {
    plan_.copy.table = std::move(copy);
    plan_.can_look_up = true;
    for (const Trace& trace : traces) {
      plan_.sources.push_back({trace.sample.table});
      result_.layouts.push_back({.event_key = trace.sample.key});
    }
  }

  Result<Planned> run() {
    Names key, values;
    for (const Trace& trace : traces_) {
      HW_ASSIGN(const Names own, value_names(trace));
      const Names own_key = key_names(trace, own);
      if (!key.empty() && key != own_key) return failure("its source tables have different keys");
      key = own_key;
      for (const std::string& name : own)
        if (std::ranges::count(key, name) == 0 && std::ranges::count(values, name) == 0) values.push_back(name);
      read_settings(trace);
    }
    plan_.key_count = key.size();
    for (const std::string& name : key) add_column(name);
    for (const std::string& name : values) add_column(name);
    return std::move(result_);
  }

 private:
  static void keep_first(std::string& reason, const std::string& another) {
    if (reason.empty()) reason = another;
  }

  void read_settings(const Trace& trace) {
    const Sample& sample = trace.sample;
    const Target& target = *trace.target;
    keep_first(plan_.doubt, sample.probe.doubt);
    keep_first(plan_.doubt, target.doubt);
    if (sample.sends_changes && !target.appends.empty())
      keep_first(plan_.doubt, target.appends + ", so each change adds a row");
    keep_first(plan_.keeps_deleted, sample.keeps_deleted);
    keep_first(plan_.deletes_missing, sample.deletes_missing);
    if (!sample.deletes_missing.empty() || std::ranges::any_of(trace.removals, &Landing::removes)) return;
    for (const Landing& removal : trace.removals)
      for (const Landing::Column& column : removal.columns)
        if (const Landing::Column* written = find_landed(trace, column.name);
            written != nullptr && written->value == Value::string("false") && column.value == Value::string("true")) {
          plan_.copy.table->add_unlisted_column(column.name, {.kind = comparison::Kind::text});
          plan_.copy.deleted_column = find_column(*plan_.copy.table, column.name);
          return;
        }
    if (sample.probe.removal.empty()) keep_first(plan_.keeps_deleted, "a transform drops deletes");
    keep_first(plan_.deletes_missing,
               target.deletes_missing.empty()
                   ? "the sink does not treat the source's delete events and tombstones as deletes"
                   : target.deletes_missing);
  }

  std::optional<std::size_t> copy_column(const std::string& name) const {
    for (const Trace& trace : traces_) {
      const auto marker = marker_of(trace, name);
      if (!marker || !trace.target->follows_source_names || !trace.sample.columns[marker->column].names_itself)
        continue;
      if (const auto found = find_column(*plan_.copy.table, trace.sample.table->columns[marker->column].name))
        return found;
    }
    return find_column(*plan_.copy.table, traces_.front().target->column_name(name));
  }

  void add_column(const std::string& name) {
    const bool is_key = plan_.columns.size() < plan_.key_count;
    plan_.columns.push_back({name});
    for (const Trace& trace : traces_)
      if (const auto marker = marker_of(trace, name))
        plan_.copy.table->add_unlisted_column(name, trace.sample.table->columns[marker->column].type);
    plan_.copy.fields.push_back({.column = copy_column(name)});
    bool is_first = true;
    for (std::size_t i = 0; i < traces_.size(); ++i) {
      comparison::Field& field = plan_.sources[i].fields.emplace_back();
      RecordColumn part;
      if (const auto marker = marker_of(traces_[i], name)) {
        part = pair_column(traces_[i], *marker, std::exchange(is_first, false));
        field = {.column = marker->column, .rule = part.rule};
      } else if (is_key) {
        part.constant = field.constant = find_landed(traces_[i], name)->value.as_string();
      }
      if (is_key) {
        result_.layouts[i].key.push_back(std::move(part));
      } else if (part.path) {
        result_.layouts[i].values[plan_.columns.back().name] = std::move(part);
      }
    }
    const comparison::ComparedColumn& column = plan_.columns.back();
    if (is_key && !column.doubt.empty())
      keep_first(plan_.doubt, fmt::format("its key column {} cannot be compared: {}", column.name, column.doubt));
  }

  // For the last of the plan's columns.
  RecordColumn pair_column(const Trace& trace, const Marker& marker, bool is_first) {
    const comparison::Column& source = trace.sample.table->columns[marker.column];
    comparison::ComparedColumn& column = plan_.columns.back();
    comparison::Field& copy = plan_.copy.fields.back();
    const comparison::ColumnType& copy_type = copy.column ? plan_.copy.table->columns[*copy.column].type : source.type;
    RecordColumn part{.type = source.type, .conversion = trace.sample.columns[marker.column].conversion};
    if (marker.is_from_key) part.conversion.max_length = SIZE_MAX;
    comparison::Conversion conversion = part.conversion;
    trace.target->complete(conversion);
    const comparison::Rules rules = comparison::rules_for(source.type, copy_type, conversion);
    if (is_first) {
      column.name = source.name;
      copy.rule = rules.copy;
    }
    column.is_sent = column.is_sent && trace.sample.columns[marker.column].is_sent;
    keep_first(column.loss, trace.sample.columns[marker.column].loss);
    if (marker.is_converted) keep_first(column.doubt, "a transform converts it");
    if (copy.rule.signature() != rules.copy.signature())
      keep_first(column.doubt, "its type differs between the tables");
    if (!rules.is_certain)
      keep_first(column.doubt,
                 fmt::format("its type is {}{} in the source and {}{} in the copy", source.type.name,
                             source.type.is_array ? "[]" : "", copy_type.name, copy_type.is_array ? "[]" : ""));
    part.rule = rules.source;
    const bool is_key = plan_.columns.size() <= plan_.key_count;
    if (!is_key && !column.doubt.empty()) return part;
    if (is_key) plan_.can_look_up = plan_.can_look_up && rules.can_look_up;
    const Record& record = *trace.sample.probe.write;
    part.path = path_to_column(record.key, marker.column);
    part.is_in_key = part.path.has_value();
    if (!part.is_in_key) part.path = path_to_column(record.value, marker.column);
    return part;
  }

  std::span<const Trace> traces_;
  Planned result_;
  Plan& plan_ = result_.plan;
};

}  // namespace

Result<Planned> make_plan(std::span<const Trace> traces, std::shared_ptr<Table> copy) {
  return Planner(traces, std::move(copy)).run();
}

repair::Obstacles repair_obstacles(const Plan& plan, std::size_t source, const RecordLayout& layout,
                                   const Target& target) {
  const comparison::End& end = plan.sources[source];
  const Table& copy = *plan.copy.table;
  if (!target.refuses_repeats.empty())
    return {target.refuses_repeats + ", so it cannot accept the rows that a repair sends again"};
  if (!target.appends.empty()) return {target.appends + ", so it would add each row again"};
  if (layout.event_key.empty()) return {end.table->name + " has no key"};
  if (copy.columns.empty() && !target.creates_tables) return {"the sink does not create tables; create " + copy.name};
  for (std::size_t i = 0; i < plan.columns.size() && !copy.columns.empty(); ++i)
    if (end.fields[i].column && !plan.copy.fields[i].column && !plan.columns[i].is_sent)
      return {
          fmt::format("the source does not send the generated column {}; generate it in {} too, or add it to "
                      "column.exclude.list",
                      plan.columns[i].name, copy.name)};
  for (std::size_t i = 0; i < plan.columns.size() && !copy.columns.empty(); ++i)
    if (end.fields[i].column && !plan.copy.fields[i].column && !target.adds_columns)
      return {fmt::format("the sink does not add columns; add one for {} to {}", plan.columns[i].name, copy.name)};
  const auto keeps_value = [](const comparison::Field& field) { return field.rule.keeps_value(); };
  if (comparison::key_columns(plan, end) != layout.event_key ||
      !std::ranges::all_of(std::span(end.fields).first(plan.key_count), keeps_value))
    return {.to_keys = fmt::format("the target table does not store the key of {} unchanged", end.table->name)};
  return {};
}

}  // namespace highwater::connect::verify
