// Plain views, schemas and renames, and what depends on what.
#include <fmt/core.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "sql/catalog/database_source.h"
#include "sql/engine/engine.h"
#include "sql/expression/binder.h"
#include "sql/plan/relation.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

using ReadersByName = std::map<std::string, std::vector<std::string>>;

void add_readers(const std::string& name, const ReadersByName& readers, std::set<std::string>& seen,
                 std::vector<std::string>& order) {
  if (!seen.insert(name).second) return;
  if (const auto found = readers.find(name); found != readers.end())
    for (const std::string& reader : found->second) add_readers(reader, readers, seen, order);
  order.push_back(name);
}

std::string quoted_list(const auto& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + quote_identifier(name);
  return text;
}

std::string query_text(const Statement& statement) {
  return statement.text.substr(statement.query_span.begin, statement.query_span.end - statement.query_span.begin);
}

// The columns that a reader of the view finds.
SqlResult<Columns> view_columns(const Statement& statement, const Catalog& catalog) {
  Query reader{.select = {{.kind = SelectItem::Kind::all_columns, .position = statement.position}},
               .from = {.alias = "V", .position = statement.position, .query = statement.query},
               .session_zone = "UTC"};
  for (const ColumnDefinition& column : statement.columns) reader.from.column_names.push_back(column.name);
  const Properties properties;
  HW_ASSIGN(const BoundQuery bound, bind_query(reader, catalog, properties, QueryUse::pull));
  Scope scope = bound.input->row.scope(catalog, properties);
  scope.rules = bound.rules.expressions;
  Columns columns;
  for (const ResultColumn& column : bound.analysis.columns) {
    if (const std::size_t mark = column.name.find(repeated_name_mark); mark != std::string::npos)
      return invalid(fmt::format("The view has two columns named {}. Give one of them another name with AS.",
                                 quote_identifier(column.name.substr(0, mark))));
    HW_ASSIGN(const BoundExpr value, bind_expression(*column.expr, scope));
    columns.push_back({column.name, value.type().is(TypeKind::null) ? Type(TypeKind::string) : value.type()});
  }
  return columns;
}

std::shared_ptr<const PlainView> make_view(const Statement& statement, Columns columns, std::vector<SourcePtr> tables) {
  std::vector<std::string> names;
  for (const Column& column : columns) names.push_back(column.name);
  PlainView view{.query = query_text(statement)};
  const auto is_star = [](const SelectItem& item) { return item.kind != SelectItem::Kind::expression; };
  view.expansion = view.query;
  // As in PostgreSQL, a column that is added to an input later is not one of the view's.
  if (!statement.columns.empty() || std::ranges::any_of(statement.query->select, is_star)) {
    const std::string renamed = quoted_list(statement.columns | std::views::transform(&ColumnDefinition::name));
    view.expansion = fmt::format("SELECT {} FROM ({}) AS V{}", quoted_list(names), view.query,
                                 renamed.empty() ? "" : " (" + renamed + ")");
  }
  for (const NameUse& input : statement.inputs) view.inputs.insert(input.name);
  view.tables = std::move(tables);
  if (!view.tables.empty()) view.written = view.expansion;
  view.shape = std::make_shared<Source>(Source{.name = statement.name,
                                               .kind = SourceKind::table,
                                               .columns = std::move(columns),
                                               .is_view = true,
                                               .shown = std::move(names),
                                               .statement = statement.text});
  return std::make_shared<PlainView>(std::move(view));
}

// The view after a change of one that it reads.
SqlResult<std::shared_ptr<const PlainView>> rebound_view(const PlainView& view, const Catalog& catalog) {
  HW_ASSIGN(const Statement expanded, parse_statement({view.expansion}, nullptr, catalog.view_lookup()));
  const auto shape = std::make_shared<Source>(*view.shape);
  HW_ASSIGN(shape->columns, view_columns(expanded, catalog));
  const auto rebound = std::make_shared<PlainView>(view);
  rebound->shape = shape;
  return rebound;
}

// The select list that gives a table's columns their earlier names. Empty if they still have them.
std::string earlier_names(const Source& earlier, const Source& table) {
  std::string list;
  bool is_needed = false;
  for (const Column& column : earlier.star_columns()) {
    const Column* now = find_successor(column, table.columns);
    is_needed = is_needed || now != table.find(column.name);
    if (now != nullptr)
      list += fmt::format("{}{} AS {}", list.empty() ? "" : ", ", quote_identifier(now->name),
                          quote_identifier(earlier.spelling(column.name)));
  }
  return is_needed ? list : "";
}

// A subquery stands for each captured table that has renamed columns.
std::string expansion_in(const PlainView& view, const Catalog& catalog) {
  Properties lists;
  for (const SourcePtr& earlier : view.tables)
    if (const SourcePtr table = catalog.find_source(earlier->name); table && table != earlier)
      if (std::string list = earlier_names(*earlier, *table); !list.empty()) lists[table->name] = std::move(list);
  if (lists.empty()) return view.written;
  std::string text;
  std::size_t copied = 0;
  for (const NameUse& use : parse_statement({view.written}).value_or(Statement()).inputs) {
    if (!lists.contains(use.name)) continue;
    const std::string schema = catalog.schema_of(use.name);
    text += fmt::format("{} (SELECT {} FROM {}) ", view.written.substr(copied, use.span.begin - copied),
                        lists.at(use.name), view.written.substr(use.span.begin, use.span.end - use.span.begin));
    if (use.alias_offset == use.span.end)
      text += fmt::format("AS {} ", quote_identifier(use.name.substr(schema.empty() ? 0 : schema.size() + 1)));
    copied = use.span.end;
  }
  return text + view.written.substr(copied);
}

// No name of a store or a topic has that of a view, so the state of every query stays.
class Renaming {
 public:
  Renaming(std::string from, std::string schema, std::string name)
      : from_(std::move(from)),
        schema_(std::move(schema)),
        name_(std::move(name)),
        to_(schema_.empty() ? name_ : schema_ + '.' + name_) {}

  const std::string& new_name() const { return to_; }

  SqlResult<SourcePtr> of(const Source& source) const {
    const auto renamed = std::make_shared<Source>(source);
    if (source.name == from_) renamed->name = to_;
    HW_ASSIGN(renamed->statement, text(source.statement));
    return renamed;
  }

  SqlResult<std::shared_ptr<const PlainView>> of(const PlainView& view) const {
    HW_ASSIGN(const std::string renamed, text(view.shape->statement));
    HW_ASSIGN(const Statement statement, parse_statement({renamed}));
    return make_view(statement, view.shape->columns, view.tables);
  }

  SqlResult<void> apply_to(PersistentQuery& query) const {
    HW_ASSIGN(query.statement, text(query.statement));
    HW_ASSIGN(query.target, of(*query.target));
    if (query.inputs.erase(from_) > 0) query.inputs.insert(to_);
    if (!query.plan->reads(from_)) return {};
    const auto plan = std::make_shared<Plan>(*query.plan);
    for (AliasedSource& read : plan->analysis.sources) rename(read.source);
    for (Step& step : plan->steps)
      if (auto* read = std::get_if<ReadStep>(&step.operation); read != nullptr && rename(read->source))
        step.detail = quote_identifier(to_);
    query.plan = plan;
    return {};
  }

  template <class Map>
  void move_entry(Map& map) const {
    if (auto entry = map.extract(from_)) map.insert_or_assign(to_, std::move(entry.mapped()));
  }

 private:
  SqlResult<std::string> text(std::string_view script) const {
    SqlResult<std::string> renamed = with_renamed_view(script, from_, schema_, name_);
    if (renamed) return renamed;
    return invalid(fmt::format("Cannot rename {}. {}", quote_identifier(from_), renamed.error().text));
  }

  // A plan keeps the columns that it was made with.
  bool rename(SourcePtr& source) const {
    if (source->name != from_) return false;
    const auto renamed = std::make_shared<Source>(*source);
    renamed->name = to_;
    source = renamed;
    return true;
  }

  std::string from_;
  std::string schema_;
  std::string name_;
  std::string to_;
};

SqlResult<void> check_may_rename(const std::string& name, const PersistentQuery& query) {
  // The stores of such tables are numbered in the order of their names.
  for (const auto& [table, recomputed] : query.plan->recomputed)
    if (table == name || recomputed.plan->reads(name))
      return invalid(fmt::format("Cannot rename {} while a join of a stream computes earlier versions from it.",
                                 quote_identifier(name)));
  if (query.is_being_replaced() &&
      (query.uses(name) || query.inputs.contains(name) || query.latest().inputs.contains(name)))
    return invalid(fmt::format("Cannot rename {} while it or a reader is being rebuilt. Repeat the statement later.",
                               quote_identifier(name)));
  return {};
}

SqlResult<void> check_schema_name(const std::string& name, const Catalog& catalog) {
  if (name.starts_with("PG_") || name.contains('.'))
    return invalid("The name of a schema cannot begin with pg_ or contain a dot.");
  const auto is_taken = [&](const auto& entry) { return entry.first.starts_with(name + '.'); };
  if (std::ranges::none_of(catalog.sources, is_taken) && std::ranges::none_of(catalog.views, is_taken)) return {};
  return invalid(fmt::format("Cannot create the schema, because a quoted name of a source begins with '{}.'.", name));
}

}  // namespace

// The statement may have been parsed before another one changed a view.
SqlResult<Statement> Engine::with_current_views(const Statement& statement, const Command& command) const {
  if (!statement.query || (catalog_.views.empty() && !statement.expands_views)) return statement;
  const Catalog planned = statement.kind == StatementKind::create_view ? catalog_ : catalog_for(command);
  HW_ASSIGN(Statement current, parse_statement({statement.text, statement.start}, nullptr, planned.view_lookup()));
  current.or_replace = statement.or_replace;
  current.conditional = statement.conditional;
  return current;
}

void Engine::follow_renamed_columns(Catalog& catalog) {
  for (auto& [name, view] : catalog.views) {
    if (view->tables.empty()) continue;
    if (std::string expansion = expansion_in(*view, catalog); expansion != view->expansion) {
      const auto followed = std::make_shared<PlainView>(*view);
      followed->expansion = std::move(expansion);
      view = followed;
    }
  }
}

// A view that no longer binds keeps its columns, and its reads fail.
void Engine::rebind_views(const std::string& table) {
  if (catalog_.views.empty()) return;
  follow_renamed_columns(catalog_);
  for (const std::string& reader : readers_of({table}) | std::views::reverse)
    if (const auto found = catalog_.views.find(reader); found != catalog_.views.end())
      found->second = rebound_view(*found->second, catalog_).value_or(found->second);
}

std::set<std::string> Engine::inputs_of(const std::string& name) const {
  if (const auto view = catalog_.views.find(name); view != catalog_.views.end()) return view->second->inputs;
  const PersistentQuery* query = query_of(name);
  if (query == nullptr) return {};
  std::set<std::string> inputs = query->inputs;
  inputs.insert(query->latest().inputs.begin(), query->latest().inputs.end());
  return inputs;
}

// With the names themselves.
std::vector<std::string> Engine::readers_of(const std::set<std::string>& names) const {
  ReadersByName readers;
  for (const auto& [name, view] : catalog_.views)
    for (const std::string& input : view->inputs) readers[input].push_back(name);
  for (const auto& [id, query] : queries_) {
    if (query.kind != PersistentQuery::Kind::create_as_select) continue;
    for (const PersistentQuery* version : {&query, &query.latest()})
      for (const std::string& input : version->inputs) readers[input].push_back(query.target->name);
  }
  std::set<std::string> seen;
  std::vector<std::string> order;
  for (const std::string& name : names) add_readers(name, readers, seen, order);
  return order;
}

std::vector<std::string> Engine::dependents_of(const Statement& drop) const {
  if (drop.kind == StatementKind::drop_database) {
    std::set<std::string> tables;
    if (const auto found = catalog_.databases.find(drop.name); found != catalog_.databases.end())
      for (const SourcePtr& table : tables_of(*found->second, catalog_)) tables.insert(table->name);
    std::vector<std::string> readers = readers_of(tables);
    std::erase_if(readers, [&](const std::string& name) { return tables.contains(name); });
    return readers;
  }
  if (drop.kind != StatementKind::drop_schema) {
    std::vector<std::string> readers = readers_of({drop.name});
    readers.pop_back();
    return readers;
  }
  std::set<std::string> members;
  const auto add_members = [&](const auto& all) {
    for (const auto& entry : all)
      if (catalog_.schema_of(entry.first) == drop.name) members.insert(entry.first);
  };
  add_members(catalog_.sources);
  add_members(catalog_.views);
  return readers_of(members);
}

SqlResult<void> Engine::check_schema_exists(const Statement& statement) const {
  if (statement.schema.empty() || catalog_.schemas.contains(statement.schema)) return {};
  return invalid(
      fmt::format("The schema {0} does not exist. Run CREATE SCHEMA {0}; first.", quote_identifier(statement.schema)));
}

SqlResult<void> Engine::check_no_view_reads(const std::string& name) const {
  std::vector<std::string> readers;
  for (const auto& [reader, view] : catalog_.views)
    if (view->inputs.contains(name)) readers.push_back(reader);
  if (readers.empty()) return {};
  return invalid(fmt::format("Cannot drop {} while views read it. First drop {}, or add CASCADE.",
                             quote_identifier(name), quoted_list(readers)));
}

SqlResult<Applied> Engine::define_view(const Statement& statement, const Command& command) {
  const std::string& name = statement.name;
  HW_TRY(check_schema_exists(statement));
  const bool exists = catalog_.views.contains(name);
  if (catalog_.sources.contains(name) || (exists && !statement.or_replace))
    return invalid(ErrorCause::duplicate_source, fmt::format("{} already exists. Drop it{}.", quote_identifier(name),
                                                             exists ? ", or use CREATE OR REPLACE" : " first"));
  if (statement.query->emit != Emit::none)
    return invalid("A plain view cannot have EMIT. Add it when you read the view.");
  HW_ASSIGN(Columns columns, view_columns(statement, catalog_));
  std::vector<SourcePtr> tables;
  for (const NameUse& input : statement.inputs)
    if (SourcePtr table = catalog_.find_source(input.name); table && table->has_envelope)
      tables.push_back(std::move(table));
  const std::shared_ptr<const PlainView> view = make_view(statement, std::move(columns), std::move(tables));
  Catalog changed = catalog_;
  changed.views[name] = view;
  const std::vector<std::string> readers = readers_of({name});
  if (std::ranges::any_of(readers, [&](const std::string& reader) { return view->inputs.contains(reader); }))
    return invalid("A view cannot read itself, or a view that reads it.");
  // A view at the limits of a query could not be read.
  if (const auto read = parse_statement({"SELECT * FROM " + quote_identifier(name)}, nullptr, changed.view_lookup());
      !read)
    return invalid(read.error().text);
  if (exists && catalog_.views.at(name)->expansion != view->expansion) {
    // Only plain views follow the new definition.
    std::set<std::string> affected{name};
    for (const std::string& reader : readers | std::views::reverse) {
      const auto found = changed.views.find(reader);
      if (reader == name || found == changed.views.end()) continue;
      const auto rebound = rebound_view(*found->second, changed);
      if (!rebound)
        return invalid(fmt::format("Cannot replace {}, because a view that reads it would fail. Drop it with CASCADE.",
                                   quote_identifier(name)));
      found->second = *rebound;
      affected.insert(reader);
    }
    const auto is_affected = [&](const std::string& input) { return affected.contains(input); };
    for (const auto& [id, query] : queries_)
      if (std::ranges::any_of(query.inputs, is_affected) || std::ranges::any_of(query.latest().inputs, is_affected))
        return invalid(
            fmt::format("Cannot replace {} while a materialized view or another persistent query reads it. "
                        "Drop it with CASCADE, and create both again.",
                        quote_identifier(name)));
  }
  catalog_ = std::move(changed);
  source_owners_.emplace(name, command.user);
  return Applied{fmt::format("View {} {}.", quote_identifier(name), exists ? "replaced" : "created")};
}

SqlResult<Applied> Engine::drop_view(const Statement& statement) {
  const std::string name = quote_identifier(statement.name);
  if (const SourcePtr source = catalog_.find_source(statement.name))
    return invalid(fmt::format("{} is not a plain view. Use DROP {}.", name,
                               source->is_view ? "MATERIALIZED VIEW" : to_sql(source->kind)));
  if (!catalog_.views.contains(statement.name)) {
    const std::string text = fmt::format("The view {} does not exist.", name);
    if (statement.conditional) return Applied{.message = text, .changed = false};
    return invalid(ErrorCause::unknown_source, text);
  }
  HW_TRY(check_no_view_reads(statement.name));
  for (const auto& [id, query] : queries_) {
    if (!query.inputs.contains(statement.name) && !query.latest().inputs.contains(statement.name)) continue;
    return invalid(fmt::format("Cannot drop {} while query {} reads it. First terminate that{}.", name, id,
                               query.kind == PersistentQuery::Kind::insert ? "" : ", or add CASCADE"));
  }
  catalog_.views.erase(statement.name);
  source_owners_.erase(statement.name);
  return Applied{fmt::format("View {} dropped.", name)};
}

SqlResult<Applied> Engine::rename_view(const Statement& statement) {
  const std::string& name = statement.name;
  if (statement.conditional && !catalog_.has_relation(name))
    return Applied{.message = fmt::format("The view {} does not exist.", quote_identifier(name)), .changed = false};
  if (!catalog_.views.contains(name)) {
    HW_ASSIGN(const SourcePtr source, catalog_.require_source(name, statement.position));
    if (!source->is_view)
      return unsupported(fmt::format("Renaming a stream or a table is not supported. To read {} by another name, use "
                                     "CREATE VIEW.",
                                     quote_identifier(name)),
                         statement.position);
  }
  const Renaming renaming(name, catalog_.schema_of(name), statement.value);
  const std::string& new_name = renaming.new_name();
  if (catalog_.has_relation(new_name) || catalog_.indexes.contains(new_name))
    return invalid(ErrorCause::duplicate_source, quote_identifier(new_name) + " already exists.");
  if (catalog_.schema_of(new_name) != catalog_.schema_of(name))
    return invalid("RENAME cannot change the schema of a view.");
  Engine changed = *this;
  for (auto& [id, query] : changed.queries_) {
    HW_TRY(check_may_rename(name, query));
    if (!query.uses(name) && !query.inputs.contains(name)) continue;
    HW_TRY(renaming.apply_to(query));
    if (query.kind == PersistentQuery::Kind::insert || query.target->name == new_name) continue;
    SourcePtr& target = changed.catalog_.sources.at(query.target->name);
    HW_ASSIGN(target, renaming.of(*target));
  }
  for (auto& [key, view] : changed.catalog_.views) {
    if (key != name && !view->inputs.contains(name)) continue;
    HW_ASSIGN(view, renaming.of(*view));
  }
  if (const SourcePtr source = catalog_.find_source(name)) {
    HW_ASSIGN(changed.catalog_.sources[name], renaming.of(*source));
  }
  for (auto& [key, query] : changed.ended_views_)
    if (query.uses(name)) HW_TRY(renaming.apply_to(query));
  for (auto& [key, index] : changed.catalog_.indexes)
    if (index->view == name)
      index = std::make_shared<Index>(Index{index->name, new_name, index->columns, index->is_unique, index->is_hash});
  renaming.move_entry(changed.catalog_.sources);
  renaming.move_entry(changed.catalog_.views);
  renaming.move_entry(changed.ended_views_);
  renaming.move_entry(changed.source_owners_);
  follow_renamed_columns(changed.catalog_);
  Applied applied{fmt::format("{} is now {}.", quote_identifier(name), quote_identifier(new_name))};
  *this = std::move(changed);
  return applied;
}

SqlResult<Applied> Engine::change_schema(const Statement& statement, const Command& command) {
  const std::string& name = statement.name;
  const std::string subject = "Schema " + quote_identifier(name);
  const bool creates = statement.kind == StatementKind::create_schema;
  const bool is_built_in = name == "PUBLIC" || name == "PG_CATALOG" || name == "INFORMATION_SCHEMA";
  if ((is_built_in || catalog_.schemas.contains(name)) == creates) {
    const std::string text = subject + (creates ? " already exists." : " does not exist.");
    if (statement.conditional) return Applied{.message = text, .changed = false};
    return invalid(text);
  }
  if (creates) {
    HW_TRY(check_schema_name(name, catalog_));
    catalog_.schemas.insert(name);
    schema_owners_[name] = command.user;
    note_schema_source(name, command);
    return Applied{subject + " created."};
  }
  if (is_built_in) return invalid(subject + " cannot be dropped.");
  if (!dependents_of(statement).empty())
    return invalid(subject + " is not empty. To drop its contents too, add CASCADE.");
  catalog_.schemas.erase(name);
  schema_owners_.erase(name);
  return Applied{subject + " dropped."};
}

void Engine::note_dropped_view(const Source& view) {
  const auto noted = std::make_shared<Source>(view);
  noted->statement.clear();
  SourcePtr& entry = catalog_.dropped_views[view.topic];
  for (const Column& column : entry ? entry->columns : Columns())
    if (view.find(column.name) == nullptr) noted->columns.push_back(column);
  entry = noted;
}

}  // namespace highwater::sql
