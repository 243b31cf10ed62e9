#include "sql/catalog/catalog.h"

#include "common/foundation/base/nearest_word.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"

namespace highwater::sql {

std::vector<IndexPtr> Catalog::indexes_of(const std::string& view) const {
  std::vector<IndexPtr> found;
  for (const auto& [name, index] : indexes)
    if (index->view == view) found.push_back(index);
  return found;
}

SourcePtr Catalog::find_source(const std::string& name) const {
  const auto found = sources.find(name);
  return found == sources.end() ? nullptr : found->second;
}

SqlResult<SourcePtr> Catalog::require_source(const std::string& name, Position position) const {
  if (SourcePtr source = find_source(name)) return source;
  if (views.contains(name))
    return invalid(quote_identifier(name) + " is a plain view, not a stream, a table or a materialized view.",
                   position);
  return invalid(ErrorCause::unknown_source,
                 "The stream or table " + quote_identifier(name) + " does not exist." + suggest_key(name, sources),
                 position);
}

std::string Catalog::schema_of(const std::string& name) const {
  const std::size_t dot = name.find('.');
  return dot != std::string::npos && schemas.contains(name.substr(0, dot)) ? name.substr(0, dot) : "";
}

std::set<std::string> Catalog::sources_behind(const std::string& view) const {
  std::set<std::string> found{view};
  for (std::vector<std::string> open{view}; !open.empty();) {
    const auto next = views.find(open.back());
    open.pop_back();
    if (next == views.end()) continue;
    for (const std::string& input : next->second->inputs)
      if (found.insert(input).second) open.push_back(input);
  }
  std::erase_if(found, [this](const std::string& name) { return !sources.contains(name); });
  return found;
}

ViewLookup Catalog::view_lookup() const {
  return [this](const std::string& name) { return views.contains(name) ? &views.at(name)->expansion : nullptr; };
}

CustomTypes Catalog::custom_types() const {
  return
      [this](const std::string& name) { return types.contains(name) ? std::optional(types.at(name)) : std::nullopt; };
}

SqlResult<Type> Catalog::resolve(const TypeName& name) const { return resolve_type(name, custom_types()); }

SqlResult<Columns> Catalog::resolve(const std::vector<ColumnDefinition>& definitions) const {
  // A custom type may have had the name first.
  const auto with_postgres_names = [this](const std::string& name) -> std::optional<Type> {
    if (types.contains(name)) return types.at(name);
    if (name == "TIMESTAMPTZ") return instant_type();
    if (name == "TEXT") return Type(TypeKind::string);
    return captured_type_named(name).transform([](const Type& it) { return Type(it.kind()); });
  };
  Columns columns;
  for (const ColumnDefinition& column : definitions) {
    HW_ASSIGN(Type type, resolve_type(column.type, with_postgres_names));
    if (!column.collation.empty() && column.collation != "default") {
      if (!has_text(type)) return invalid("COLLATE applies to text, not to " + type.text() + ".", column.position);
      if (const Result<Collator> collator = Collator::open(column.collation); !collator)
        return invalid("This server cannot use that collation, because " + collator.error().text + ".",
                       column.position);
      type = type.with_collation({column.collation, Collation::Origin::column});
    }
    columns.push_back(
        {column.name, type, column.role == ColumnRole::primary_key ? ColumnRole::key : column.role, column.header_key});
  }
  return columns;
}

std::string suggest_name(std::string_view unknown, const std::vector<std::string_view>& candidates) {
  constexpr std::size_t max_compared_bytes = 256;  // the edit distance is quadratic
  if (unknown.size() > max_compared_bytes) return {};
  NearestWord nearest(unknown);
  for (const std::string_view candidate : candidates) {
    if (upper_case(candidate) == upper_case(unknown)) return did_you_mean(candidate);
    nearest.offer(candidate);
  }
  return did_you_mean(nearest.found());
}

std::string suggest_column(std::string_view unknown, const Columns& columns) {
  std::vector<std::string_view> names;
  for (const Column& column : columns) names.emplace_back(column.name);
  return suggest_name(unknown, names);
}

}  // namespace highwater::sql
