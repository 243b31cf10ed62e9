#include "sql/pgwire/catalog/snapshot.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "common/foundation/base/murmur2.h"
#include "common/foundation/base/text.h"
#include "sql/catalog/keyless.h"
#include "sql/syntax/lexer.h"
#include "sql/syntax/parser.h"

namespace highwater::sql::pg {
namespace {

// A source, its index and its constraint have consecutive OIDs. The fourth is for functions.
constexpr Oid oids_per_source = 4;

Oid oid_for(std::string_view name) {
  constexpr Oid first_user_oid = 16'384;
  return first_user_oid + (static_cast<Oid>(murmur2_hash(as_bytes(name))) >> 4U) * oids_per_source;
}

constexpr std::pair<char, std::string_view> keywords_by_category[] = {
    {'R',
     "all analyse analyze and any array as asc asymmetric both case cast check collate column constraint create "
     "current_catalog current_date current_role current_time current_timestamp current_user default deferrable desc "
     "distinct do else end except false fetch for foreign from grant group having in initially intersect into lateral "
     "leading limit localtime localtimestamp not null offset on only or order placing primary references returning "
     "select session_user some symmetric table then to trailing true union unique user using variadic when where "
     "window with"},
    {'T',
     "authorization binary collation concurrently cross current_schema freeze full ilike inner is isnull join left "
     "like natural notnull outer overlaps right similar tablesample verbose"},
    {'C',
     "between bigint bit boolean char character coalesce dec decimal exists extract float greatest grouping inout int "
     "integer interval least national nchar none normalize nullif numeric out overlay position precision real row "
     "setof smallint substring time timestamp treat trim values varchar xmlattributes xmlconcat xmlelement xmlexists "
     "xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable"}};

}  // namespace

Columns Snapshot::Entry::columns() const {
  if (source->has_own_star()) return source->star_columns();
  Columns all = with_role(source->columns, ColumnRole::key);
  if (source->window)
    for (const char* bound : {"WINDOWSTART", "WINDOWEND"}) all.push_back({bound, TypeKind::bigint});
  std::ranges::copy_if(source->columns, std::back_inserter(all),
                       [](const Column& it) { return it.role != ColumnRole::key; });
  if (is_keyless(*source)) std::erase_if(all, is_row_id);
  for (Column& column : all) column.name = source->spelling(column.name);
  return all;
}

std::size_t Snapshot::Entry::key_width() const {
  if (source->kind != SourceKind::table || source->has_own_star() || is_keyless(*source)) return 0;
  return static_cast<std::size_t>(std::ranges::count(source->columns, ColumnRole::key, &Column::role)) +
         (source->window ? 2 : 0);
}

std::string Snapshot::Entry::key_text() const {
  const Columns all = columns();
  std::string text;
  for (const Column& column : std::span(all).first(key_width()))
    text += (text.empty() ? "" : ", ") + quote_name(swap_case(column.name));
  return text;
}

const Snapshot::IndexEntry* Snapshot::Entry::find_index(std::int64_t id) const {
  const auto found = std::ranges::find(indexes, id, &IndexEntry::oid);
  return found != indexes.end() ? &*found : nullptr;
}

std::string Snapshot::Entry::index_definition(const IndexEntry& own) const {
  const Columns all = columns();
  std::string list;
  for (const std::size_t column : own.columns)
    list += (list.empty() ? "" : ", ") + quote_name(swap_case(all[column].name));
  return fmt::format("CREATE {}INDEX {} ON {}.{} USING {} ({})", own.is_unique ? "UNIQUE " : "", quote_name(own.name),
                     quote_name(schema), quote_name(name), own.is_hash ? "hash" : "btree", list);
}

std::string Snapshot::Entry::qualified(std::string_view own) const {
  return (schema_oid == public_schema ? "" : quote_name(schema) + '.') + quote_name(own);
}

std::string Snapshot::Entry::description() const {
  return fmt::format("{} on the topic {}", lower_case(to_sql(source->kind)), source->topic);
}

Snapshot::Snapshot(Properties session) : settings_(std::move(session)) { add_role(setting("session_authorization")); }

Oid Snapshot::add_role(std::string_view name) {
  if (name.empty() || name == roles_.begin()->second) return roles_.begin()->first;
  Oid role = oid_for(name);
  while (roles_.try_emplace(role, name).first->second != name) ++role;
  return role;
}

void Snapshot::add_schema(const std::string& name, std::string_view owner) {
  Oid oid = oid_for(name + '.');
  while (!schemas_.try_emplace(oid, swap_case(name)).second) ++oid;
  own_schemas_[name + '.'] = oid;
  schema_owners_[oid] = add_role(owner.substr(owner.starts_with("User:") ? 5 : 0));
}

Oid Snapshot::schema_owner(Oid schema) const {
  return schema_owners_.contains(schema) ? schema_owners_.at(schema) : roles_.begin()->first;
}

Oid Snapshot::unused_oid(std::string_view name) const {
  Oid oid = oid_for(name);
  while (relations_.contains(oid) || index_owners_.contains(oid)) oid += oids_per_source;
  return oid;
}

void Snapshot::add(Entry entry, std::string_view owner) {
  const std::string& full_name = entry.source->name;
  std::string prefix = full_name.substr(0, full_name.find('.') + 1);
  if (const auto found = own_schemas_.find(prefix); found != own_schemas_.end()) {
    entry.schema_oid = found->second;
    entry.schema = schemas_.at(entry.schema_oid);
  } else {
    prefix.clear();
  }
  entry.name = swap_case(full_name.substr(prefix.size()));
  entry.owner = add_role(owner.substr(owner.starts_with("User:") ? 5 : 0));
  entry.oid = unused_oid(full_name);
  by_name_[full_name] = entry.oid;
  Entry& added = relations_.emplace(entry.oid, entry).first->second;
  if (entry.key_width() > 0) {
    std::vector<std::size_t>& columns = added.indexes.emplace_back(IndexEntry{entry.index(), entry.key_name()}).columns;
    while (columns.size() < entry.key_width()) columns.push_back(columns.size());
  }
  for (const IndexPtr& index : entry.defined_indexes) {
    IndexEntry own{
        unused_oid(prefix + index->name), swap_case(index->name), {}, false, index->is_unique, index->is_hash};
    const Columns all = entry.columns();
    for (const std::string& column : index->columns)
      if (const auto found = std::ranges::find(all, column, &Column::name); found != all.end())
        own.columns.push_back(static_cast<std::size_t>(found - all.begin()));
    index_owners_[own.oid] = entry.oid;
    added.indexes.push_back(std::move(own));
  }
  for (const IndexEntry& index : added.indexes) by_name_.emplace(prefix + swap_case(index.name), index.oid);
}

void Snapshot::add(const DefinedFunctions& all) {
  for (const auto& [name, function] : all)
    for (Oid oid = oid_for(name) + oids_per_source - 1; !functions_.emplace(oid, function).second;)
      oid += oids_per_source;
}

const Snapshot::Entry* Snapshot::find_owner(std::int64_t oid) const {
  if (const auto index = index_owners_.find(static_cast<Oid>(oid)); index != index_owners_.end() && index->first == oid)
    return &relations_.at(index->second);
  const auto found = relations_.find(static_cast<Oid>(oid) / oids_per_source * oids_per_source);
  if (found == relations_.end()) return nullptr;
  const Entry& entry = found->second;
  return oid == entry.oid || ((oid == entry.index() || oid == entry.constraint()) && entry.key_width() > 0) ? &entry
                                                                                                            : nullptr;
}

std::optional<Oid> Snapshot::find_relation(const std::string& name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? std::nullopt : std::optional(found->second);
}

Value Snapshot::view_definition(const Entry& entry) const {
  const std::string& text = entry.source->statement;
  if (entry.view) return Value::string(entry.view->query);
  if (!entry.source->is_view) return {};
  if (!hides_sources) return Value::string(text);
  const SqlResult<Statement> created = parse_statement({text});
  const auto is_visible = [this](const Relation& input) {
    return relations_.contains(find_relation(input.name).value_or(0));
  };
  const bool is_shown = created && created->query && std::ranges::all_of(named_sources(*created->query), is_visible);
  return is_shown ? Value::string(text) : Value();
}

std::string Snapshot::setting(std::string_view name) const {
  const auto found = settings_.find(name);
  return found == settings_.end() ? "" : found->second;
}

const std::map<std::string, char, std::less<>>& postgres_keywords() {
  static const auto all = [] {
    std::map<std::string, char, std::less<>> words;
    for (const auto& [category, text] : keywords_by_category)
      for (const auto word : std::views::split(text, ' '))
        words.emplace(std::string(word.begin(), word.end()), category);
    return words;
  }();
  return all;
}

std::string quote_name(std::string_view name) {
  const bool is_plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789") == std::string_view::npos;
  if (is_plain && !name.empty() && name[0] > '9' && !postgres_keywords().contains(name) &&
      !is_reserved(upper_case(name)))
    return std::string(name);
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

std::optional<std::vector<std::string>> split_name(std::string_view text) {
  constexpr std::size_t max_name_tokens = 9;
  PgResult<TokenList> in = read_tokens(text, max_name_tokens);
  if (!in) return std::nullopt;
  std::vector<std::string> parts;
  do {
    if (!in->peek().is_name() || in->peek().value().empty()) return std::nullopt;
    parts.push_back(in->take().value());
  } while (in->accept("."));
  return in->at_end() ? std::optional(parts) : std::nullopt;
}

}  // namespace highwater::sql::pg
