#include "sql/engine/table_following.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <utility>

#include "sql/catalog/keyless.h"
#include "sql/engine/compatibility.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/model.h"
#include "sql/plan/generated_columns.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

const Column* find_by_id(const Columns& columns, const std::string& id) {
  const auto found = std::ranges::find(columns, id, &Column::id);
  return id.empty() || found == columns.end() ? nullptr : &*found;
}

// Columns with one rank keep their order.
void sort_by(Columns& columns, const std::function<std::size_t(const Column&)>& rank_of) {
  std::multimap<std::size_t, Column> ranked;
  for (const Column& column : columns) ranked.emplace(rank_of(column), column);
  std::ranges::move(ranked | std::views::values, columns.begin());
}

const DatabaseType& database_type_of(const Type& type) {
  return (scalar_of(type).database_type() == DatabaseType() ? type : scalar_of(type)).database_type();
}

// A label or a collation is no new type.
bool has_same_type(const Type& first, const Type& second) {
  return first == second && database_type_of(first).kind == database_type_of(second).kind &&
         database_type_of(first).length == database_type_of(second).length;
}

bool has_same_details(const Column& first, const Column& second) {
  return has_same_type(first.type, second.type) && database_type_of(first.type) == database_type_of(second.type) &&
         first.type.collation().name == second.type.collation().name;
}

// Without its schema, an event lacks the unit of a time and the scale of a number.
bool needs_schema(const Type& type) { return scalar_of(type).is_temporal() || type.contains(TypeKind::decimal); }

// In the database's order, with `shown` and `absent`.
SqlResult<Source> described_table(const Source& table, const cdc::TableDefinition& definition) {
  const auto after = definition.envelope.field_index("after");
  if (!after) return invalid(fmt::format("The records of topic '{}' are no change events.", table.topic));
  const std::span<const serde::Field> fields = definition.envelope.fields()[*after].schema.fields();
  Source described{.name = table.name, .has_envelope = true, .shown = std::vector<std::string>()};
  for (const serde::Field& field : fields) {
    const std::string upper = upper_case(field.name);
    const auto is_alike = [&](const serde::Field& it) { return upper_case(it.name) == upper; };
    // Only then does the case tell two columns apart.
    const std::string name = std::ranges::count_if(fields, is_alike) > 1 ? swap_case(field.name) : upper;
    const std::optional<Type> type = to_type(with_logical_types(field.schema), NameCase::upper, Unsigned64::bigint);
    if (!type || is_system_column(name)) {
      described.absent.push_back(name);
      continue;
    }
    const bool is_key = definition.key && definition.key.field_index(field.name);
    described.columns.push_back({.name = field.name,
                                 .type = *type,
                                 .role = is_key ? ColumnRole::key : ColumnRole::value,
                                 .header_key = name,
                                 .id = cdc::column_id(definition.types, field.name)});
    described.shown->push_back(swap_case(field.name));
  }
  // The types are stated for the exact names.
  described.columns = columns_as_described(std::move(described.columns), definition);
  for (Column& column : described.columns) {
    if (!column.header_key.empty()) column.name = std::exchange(column.header_key, {});
    for (const cdc::ColumnType& entry : definition.types)
      if (column.id.empty() && upper_case(entry.field) == column.name)
        column.id = cdc::column_id(definition.types, entry.field);
  }
  const std::vector<std::string> spellings = *described.shown;
  HW_TRY(settle_unsent_columns(described, nullptr, ColumnOrigin::inferred));
  described.columns = described.star_columns();
  for (std::string& name : *described.shown)
    for (const std::string& spelling : spellings)
      if (described.find(spelling) == nullptr && upper_case(spelling) == name) name = spelling;
  return described;
}

// The declared type, with the labels, the collation and the precision of the database's.
Type with_details(const Column& declared, const Column& now, const cdc::TableDefinition& definition) {
  if (with_microseconds(declared.type).has_form_of(now.type) || declared.type.has_form_of(now.type)) {
    const bool says_more = is_captured_type(declared.type) && database_type_of(now.type) == DatabaseType();
    const Collation& collation = (now.type.collation().name.empty() ? declared : now).type.collation();
    return (says_more ? declared : now).type.with_collation(collation);
  }
  return columns_as_described({{now.name, declared.type}}, definition).front().type;
}

class Follower {
 public:
  Follower(const Source& table, Source described, const cdc::TableDefinition& definition)
      : table_(table), described_(std::move(described)), definition_(definition), result_(table) {}

  Source run() {
    result_.columns.clear();
    for (const Column& column : table_.star_columns()) follow_column(column);
    for (const Column& now : described_.columns)
      if (find_by_id(result_.columns, now.id) == nullptr && gains(now)) add(now);
    if (is_in_database_order()) sort_by(result_.columns, [&](const Column& it) { return place_of(it); });
    result_.shown.emplace();
    for (const Column& column : result_.columns) result_.shown->push_back(spelling_of(column));
    // The rows of a store go by position, so its columns keep their order.
    sort_by(result_.columns, [&](const Column& it) { return earlier_place_of(it); });
    if (has_all_columns()) result_.absent = described_.absent;
    result_.described = described_.columns;
    add_row_id(result_);
    return std::move(result_);
  }

 private:
  bool is_first() const { return table_.described.empty(); }
  bool is_inferred() const { return table_.value_format.schema_id.has_value(); }

  // Whether the table has not left out a column on purpose.
  bool has_all_columns() const {
    if (is_first()) return is_inferred();
    return std::ranges::all_of(table_.described,
                               [&](const Column& it) { return find_by_id(table_.columns, it.id) != nullptr; });
  }

  bool is_in_database_order() const {
    const Columns star = table_.star_columns();
    return is_first() ? is_inferred() : std::ranges::equal(star, table_.described, {}, &Column::id, &Column::id);
  }

  const Column* find_now(const Column& column) const {
    if (const Column* same = find_by_id(described_.columns, column.id)) return same;
    const auto is_free = [&](const Column* it) {
      return it != nullptr && find_by_id(table_.columns, it->id) == nullptr;
    };
    for (const std::string& name : {column.name, upper_case(column.name)})
      if (const Column* named = described_.find(name); is_free(named)) return named;
    const auto renamed = std::ranges::find_if(described_.columns, [&](const Column& it) {
      return column.id.empty() && is_same_column(it, column) && table_.find(it.name) == nullptr;
    });
    return renamed == described_.columns.end() ? nullptr : &*renamed;
  }

  void follow_column(const Column& column) {
    const Column* before = find_by_id(table_.described, column.id);
    const Column* now = find_now(column);
    if (now == nullptr) {
      // A declared column may be ahead of its migration.
      const bool stays = (before == nullptr && !is_inferred() && column.role != ColumnRole::key) ||
                         column.name == table_.timestamp_column;
      if (stays && std::ranges::count(described_.absent, column.name) == 0) keep(column, column);
      return;
    }
    Column next = *now;
    const bool was_known = before != nullptr || is_inferred();
    if (before != nullptr ? before->name == now->name : upper_case(column.name) == upper_case(now->name))
      next.name = column.name;
    if (before != nullptr && has_same_details(*before, *now)) {
      next.type = column.type;
    } else if (!was_known || (before != nullptr && has_same_type(before->type, now->type))) {
      next.type = with_details(column, *now, definition_);
    }
    if (column.name == table_.timestamp_column) result_.timestamp_column = next.name;
    keep(column, std::move(next));
  }

  void keep(const Column& earlier, Column next) {
    places_[next.name] = static_cast<std::size_t>(table_.find(earlier.name) - table_.columns.data());
    if (next.name == earlier.name) spellings_[next.name] = table_.spelling(earlier.name);
    add(std::move(next));
  }

  void add(Column column) {
    if (result_.find(column.name) == nullptr) result_.columns.push_back(std::move(column));
  }

  bool gains(const Column& now) const {
    if (now.role == ColumnRole::key) return true;
    if (!definition_.has_schemas && needs_schema(now.type)) return false;
    return is_first() ? is_inferred() : find_by_id(table_.described, now.id) == nullptr;
  }

  std::size_t place_of(const Column& column) const {
    const Column* now = find_by_id(described_.columns, column.id);
    return now == nullptr ? SIZE_MAX : static_cast<std::size_t>(now - described_.columns.data());
  }

  std::size_t earlier_place_of(const Column& column) const {
    const auto found = places_.find(column.name);
    return found == places_.end() ? SIZE_MAX : found->second;
  }

  std::string spelling_of(const Column& column) const {
    const auto found = spellings_.find(column.name);
    return found == spellings_.end() ? described_.spelling(column.name) : found->second;
  }

  const Source& table_;
  const Source described_;
  const cdc::TableDefinition& definition_;
  Source result_;
  // Of the columns that the table had, by their new names.
  std::map<std::string, std::size_t> places_;
  Properties spellings_;
};

// Its own type, where a plan that has not known it would compare in another way.
bool changes_meaning(const Type& before, const Type& after) {
  using Kind = DatabaseType::Kind;
  const Kind earlier = database_type_of(before).kind, later = database_type_of(after).kind;
  return earlier != later && earlier != Kind::unknown && later != Kind::unknown;
}

TableChange::Kind change_of(const Column& before, const Column& now, const Source& read, const Source& current) {
  using enum TableChange::Kind;
  if (!is_same_column(before, now) || before.role != now.role ||
      before.generation.expression != now.generation.expression)
    return converted;
  // A plan from before the first definition may not have known the database's type, and goes on as it did.
  if ((read.derived || !read.described.empty()) && changes_meaning(before.type, now.type) &&
      !is_precise_time(before.type))
    return converted;
  if (before.type.has_form_of(now.type)) return none;
  if (is_finer(before.type, now.type)) return read.derived || !read.described.empty() ? converted : none;
  return is_readable_as(before.type, now.type, current.value_format.kind) ? widened : converted;
}

}  // namespace

SqlResult<void> infer_described_columns(Source& table, const StatedDefinition& definition) {
  HW_ASSIGN(Source described, described_table(table, definition.table));
  const auto unreadable = std::ranges::find_if(described.columns, needs_schema, &Column::type);
  if (!definition.table.has_schemas && unreadable != described.columns.end())
    return invalid(
        fmt::format("The events in topic '{}' have no schemas, which the column {} needs. Declare the columns.",
                    table.topic, quote_identifier(unreadable->name)));
  table.columns = table.described = described.columns;
  sort_by(table.columns, [](const Column& it) { return it.role == ColumnRole::key ? 0 : 1; });
  add_row_id(table);
  table.shown = std::move(described.shown);
  table.absent = std::move(described.absent);
  table.described_ms = definition.time_ms;
  return {};
}

SqlResult<std::optional<Source>> follow_definition(const Source& table, const StatedDefinition& definition) {
  // Another server may have seen a later one.
  if (definition.table.is_dropped || (!table.described.empty() && definition.time_ms < table.described_ms))
    return std::nullopt;
  HW_ASSIGN(Source described, described_table(table, definition.table));
  Source followed = Follower(table, std::move(described), definition.table).run();
  // The stored form decides, since the table has been through it.
  HW_ASSIGN(const Source stored, source_from_json(source_to_json(followed)));
  if (source_to_json(stored) == source_to_json(table)) return std::nullopt;
  followed.described_ms = definition.time_ms;
  return followed;
}

bool stores_same_rows(const Source& before, const Source& after) {
  return std::ranges::equal(before.columns, after.columns, [&](const Column& first, const Column& second) {
    return first.type == second.type && change_of(first, second, before, after) == TableChange::Kind::none &&
           (database_type_of(first.type).kind == DatabaseType::Kind::padded) ==
               (database_type_of(second.type).kind == DatabaseType::Kind::padded);
  });
}

SourcePtr with_names_of(const Source& read, const SourcePtr& current) {
  if (!current || current.get() == &read || current->described.empty()) return current;
  const auto named = std::make_shared<Source>(*current);
  std::vector<const Column*> earlier(current->columns.size());
  bool is_renamed = false;
  for (const Column& column : read.columns) {
    const Column* now = find_successor(column, current->columns);
    if (now == nullptr) continue;
    const Column*& entry = earlier[static_cast<std::size_t>(now - current->columns.data())];
    if (entry == nullptr || is_same_column(column, *now)) entry = &column;
  }
  for (std::size_t i = 0; i < earlier.size(); ++i) {
    Column& column = named->columns[i];
    is_renamed = is_renamed || (earlier[i] != nullptr && earlier[i]->name != column.name);
    if (earlier[i] != nullptr) column.name = earlier[i]->name;
    if (earlier[i] == nullptr && read.find(column.name) != nullptr) column.name += "_" + column.id;
  }
  // An expression names the inputs of its own time.
  for (std::size_t i = 0; is_renamed && i < earlier.size(); ++i)
    if (earlier[i] != nullptr && !earlier[i]->generation.expression.empty())
      named->columns[i].generation = earlier[i]->generation;
  named->shown = read.shown;
  named->timestamp_column = read.timestamp_column;
  return named;
}

TableChange find_table_change(const Plan& plan, const Source& read, const Source& current) {
  using enum TableChange::Kind;
  TableChange worst;
  const auto note = [&](TableChange::Kind kind, const std::string& column) {
    if (kind > worst.kind) worst = {kind, read.name, column};
  };
  if (read.topic != current.topic) note(converted, "");
  for (const Column& key : current.columns_of(RecordPart::key))
    if (const Column* before = read.find(key.name); before == nullptr || before->role != ColumnRole::key)
      note(converted, key.name);
  for (const Column& column : with_generation_inputs(read, columns_read(plan, read.name))) {
    const Column* now = current.find(column.name);
    // Only the planner can tell whether the query needs a key column.
    note(now != nullptr                   ? change_of(column, *now, read, current)
         : column.role == ColumnRole::key ? converted
                                          : lost,
         column.name);
  }
  return worst;
}

}  // namespace highwater::sql
