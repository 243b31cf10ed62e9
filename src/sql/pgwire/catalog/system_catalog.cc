#include "sql/pgwire/catalog/system_catalog.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/pgwire/catalog/functions.h"
#include "sql/pgwire/catalog/tables.h"
#include "sql/types/database_type.h"

namespace highwater::sql::pg {
namespace {

std::pair<ScalarFunctions, CatalogUse> find_overloads(std::string_view name) {
  const std::pair<ScalarFunctions, CatalogUse> groups[] = {{quoting_functions(), CatalogUse::session},
                                                           {session_functions(), CatalogUse::session},
                                                           {relation_functions(), CatalogUse::sources},
                                                           {privilege_functions(), CatalogUse::rights}};
  const auto has_name = [&](const ScalarFunction& it) {
    return it.signature.starts_with(name) && function_name(it.signature) == name;
  };
  for (const auto& [functions, use] : groups)
    if (const auto first = std::ranges::find_if(functions, has_name); first != functions.end())
      return {ScalarFunctions(first, std::find_if_not(first, functions.end(), has_name)), use};
  return {{}, CatalogUse::none};
}

CatalogUse use_of(const Expr& expr, const std::vector<Relation>& sources, const Catalog& defined) {
  if (expr.kind == ExprKind::call && !defined.functions.contains(expr.text)) return find_overloads(expr.text).second;
  if (expr.kind == ExprKind::cast) {
    const std::string& name = (expr.type->arguments.empty() ? *expr.type : expr.type->arguments[0]).name;
    if (!find_system_type(name) || defined.types.contains(name)) return CatalogUse::none;
    return name.starts_with("REG") && name != "REGTYPE" ? CatalogUse::sources : CatalogUse::session;
  }
  const auto has_column = [&](const Relation& relation) {
    const SourcePtr source = defined.find_source(relation.name);
    return source && source->find(expr.text) != nullptr;
  };
  return is_session_keyword(expr) && std::ranges::none_of(sources, has_column) ? CatalogUse::session : CatalogUse::none;
}

// PostgreSQL's information_schema lacks materialized views, so clients that want them add them by a union.
bool adds_views_itself(const Query& query) {
  const auto lists_views = [](const Relation& it) {
    return it.name.ends_with("PG_CLASS") || it.name.ends_with("PG_MATVIEWS");
  };
  return (!query.union_all.empty() && std::ranges::any_of(named_sources(query), lists_views)) ||
         std::ranges::any_of(inputs_of(query), [](const Query* input) { return adds_views_itself(*input); });
}

std::optional<Oid> oid_named(const auto& names, std::string_view wanted) {
  for (const auto& [oid, name] : names)
    if (name == wanted) return oid;
  return std::nullopt;
}

std::optional<std::string> name_with(const auto& names, std::int64_t wanted) {
  for (const auto& [oid, name] : names)
    if (oid == wanted) return quote_name(name);
  return std::nullopt;
}

std::optional<Oid> find_named(const Snapshot& snapshot, Oid type, std::vector<std::string> parts) {
  const std::string name = std::move(parts.back());
  parts.pop_back();
  if (parts.size() == 2 && parts[0] == snapshot.setting("database")) parts.erase(parts.begin());
  const auto may_be_in = [&](std::string_view schema) {
    return parts.empty() || (parts.size() == 1 && parts[0] == schema);
  };
  if (type == oids::regnamespace) return parts.empty() ? oid_named(snapshot.schemas(), name) : std::nullopt;
  if (type == oids::regrole) return parts.empty() ? oid_named(snapshot.roles(), name) : std::nullopt;
  if (type == oids::regproc) {
    for (const auto& [oid, function] : snapshot.functions())
      if (may_be_in("public") && swap_case(function->name) == name) return oid;
    return may_be_in("pg_catalog") ? oid_named(type_function_names(), name) : std::nullopt;
  }
  if (parts.size() > 1) return std::nullopt;
  const std::string prefix = may_be_in("public") ? "" : swap_case(parts[0]) + '.';
  if (const std::optional<Oid> own = snapshot.find_relation(prefix + swap_case(name))) return own;
  return may_be_in("pg_catalog") ? oid_named(system_table_names(), name) : std::nullopt;
}

std::optional<Oid> find_type(std::string_view name) {
  constexpr std::size_t max_type_tokens = 10;
  PgResult<TokenList> in = read_tokens(name, max_type_tokens);
  const std::optional<Oid> type = in ? take_type_name(*in) : std::nullopt;
  return type && in->at_end() ? type : std::nullopt;
}

}  // namespace

bool names_system_table(const Relation& relation, const Catalog& defined) {
  return find_system_table(relation.name) != nullptr &&
         (relation.name.contains('.') || !defined.sources.contains(relation.name));
}

CatalogUse catalog_use(const Query& query, const Catalog& defined) {
  if (query.emit != Emit::none) return CatalogUse::none;
  const std::vector<Relation> sources = named_sources(query);
  const auto is_system = [&](const Relation& relation) { return names_system_table(relation, defined); };
  CatalogUse use = std::ranges::any_of(sources, is_system) ? CatalogUse::sources : CatalogUse::none;
  find_all(expressions_of(query), [&](const Expr& expr) {
    use = std::max(use, use_of(expr, sources, defined));
    return false;
  });
  return use;
}

SystemCatalog::SystemCatalog(const Query& query, Snapshot snapshot) : snapshot_(std::move(snapshot)) {
  snapshot_.has_views_in_information_schema = !adds_views_itself(query);
}

Catalog SystemCatalog::catalog_for(const Query& query, const Catalog& defined) const {
  Catalog catalog{.types = defined.types, .functions = defined.functions, .system = this};
  for (const Relation& relation : named_sources(query)) {
    if (catalog.sources.contains(relation.name)) continue;
    const SourcePtr source = names_system_table(relation, defined)
                                 ? source_of(*find_system_table(relation.name), relation.name)
                                 : defined.find_source(relation.name);
    if (source) catalog.sources[relation.name] = source;
    // One user's function must not change what a tool lists for the others.
    if (names_system_table(relation, defined))
      std::erase_if(catalog.functions, [this](const auto& function) { return !find(function.first).empty(); });
  }
  return catalog;
}

SqlResult<void> SystemCatalog::scan(const PullPlan& plan, const RowVisitor& visit) const {
  std::string error;
  Row row(plan.select.size());
  read_system_table(*find_system_table(plan.table->name), snapshot_, [&](RowView stored) {
    if (plan.where && !plan.where.test(stored, error)) return error.empty();
    for (std::size_t i = 0; i < row.size(); ++i) row[i] = plan.select[i].evaluate(stored, error);
    return error.empty() && visit(row);
  });
  if (!error.empty()) return invalid(ErrorCause::bad_value, error + ".");
  return {};
}

ScalarFunctions SystemCatalog::find(std::string_view name) const { return find_overloads(name).first; }

SqlResult<Value> SystemCatalog::find_object(Oid type, std::string_view name) const {
  if (const std::optional<Oid> number = whole_number<Oid>(name)) return Value::int64(*number);
  std::optional<Oid> oid = type == oids::regtype ? find_type(name) : std::nullopt;
  const auto parts = split_name(name);
  if (!oid && !parts)
    return std::unexpected(Error{ErrorKind::syntax, quote_string(name.substr(0, 200)) + " is not a valid name."});
  if (type != oids::regtype) oid = find_named(snapshot_, type, *parts);
  if (oid) return Value::int64(*oid);
  return invalid(type == oids::regclass ? ErrorCause::unknown_source : ErrorCause::other,
                 fmt::format("{} does not exist.", quote_string(name.substr(0, 200))));
}

std::string SystemCatalog::object_name(Oid type, std::int64_t oid) const {
  const auto id = static_cast<Oid>(oid);
  if (id == 0 || (type == oids::regtype && kind_of(id) != TypeKind::null)) return type_text(id);
  std::optional<std::string> name;
  if (type == oids::regnamespace) name = name_with(snapshot_.schemas(), oid);
  if (type == oids::regrole) name = name_with(snapshot_.roles(), oid);
  if (type == oids::regproc)
    name = snapshot_.functions().contains(id) ? quote_name(swap_case(snapshot_.functions().at(id)->name))
                                              : name_with(type_function_names(), oid);
  if (type == oids::regclass) {
    const Snapshot::Entry* entry = snapshot_.find_owner(oid);
    if (entry == nullptr) name = name_with(system_table_names(), oid);
    if (entry != nullptr && id != entry->constraint())
      name = entry->qualified(id == entry->oid ? entry->name : entry->find_index(id)->name);
  }
  return name.value_or(std::to_string(oid));
}

std::optional<std::string> SystemCatalog::setting(const std::string& name) const {
  const MutexLock lock(mutex_);
  const Properties& all = changed_.contains(name) ? changed_ : snapshot_.settings();
  return all.contains(name) ? std::optional(all.at(name)) : std::nullopt;
}

void SystemCatalog::change(const SettingChange& change) const {
  const MutexLock lock(mutex_);
  changed_[change.name] = change.value;
  pending_.erase({change.name, true});  // a local change is applied last
  pending_[{change.name, change.is_local}] = change;
}

std::vector<SettingChange> SystemCatalog::take_changes() const {
  const MutexLock lock(mutex_);
  std::vector<SettingChange> all;
  for (const auto& [key, change] : std::exchange(pending_, {})) all.push_back(change);
  return all;
}

}  // namespace highwater::sql::pg
