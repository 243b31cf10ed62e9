#include "connect/connectors/mysql/schema/catalog.h"

#include <algorithm>
#include <cstddef>

#include "connect/connectors/mysql/schema/names.h"
#include "connect/connectors/mysql/schema/other_statements.h"
#include "connect/connectors/mysql/schema/table_edit.h"
#include "connect/connectors/mysql/schema/table_parser.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_schema {
namespace {

constexpr std::size_t max_gone_tables = 1000;  // whose columns keep their ids
constexpr std::string_view sequence_definition =
    "(next_not_cached_value BIGINT(21) NOT NULL, minimum_value BIGINT(21) NOT NULL, maximum_value BIGINT(21) NOT NULL,"
    " start_value BIGINT(21) NOT NULL, increment BIGINT(21) NOT NULL, cache_size BIGINT(21) UNSIGNED NOT NULL,"
    " cycle_option TINYINT(1) UNSIGNED NOT NULL, cycle_count BIGINT(21) NOT NULL) SEQUENCE=1";

std::string lookup_name(const Server& server, const std::string& name) {
  return server.lower_case_table_names == 0 ? name : lower_case(name);
}

TableId lookup_id(const Server& server, const TableId& id) {
  return {lookup_name(server, id.database), lookup_name(server, id.table)};
}

std::string not_in_history(const TableId& id) { return "the schema history has no definition of " + id.to_string(); }

}  // namespace

// Applies one statement. Each method reads all names before it changes the catalog. An error in a table's clauses
// makes that table unknown; an error that stays in `tokens_` fails the statement.
class Interpreter {
 public:
  Interpreter(Catalog& catalog, std::string_view statement, const Session& session)
      : catalog_(catalog), server_(catalog.server_), session_(session), tokens_(statement, server_, session_) {}

  Result<Effect> run() {
    effect_.database = session_.database;
    while (tokens_.accept("SET STATEMENT")) skip_statement_settings();
    if (tokens_.accept("CREATE")) {
      create();
    } else if (tokens_.accept("ALTER")) {
      alter();
    } else if (tokens_.accept("DROP")) {
      drop();
    } else if (tokens_.accept("RENAME")) {
      if (tokens_.accept("TABLE|TABLES")) rename_tables();
    } else if (tokens_.accept("TRUNCATE")) {
      tokens_.accept("TABLE");
      read_table();
      effect_.kind = Effect::Kind::truncate;
    } else {
      classify_statement(tokens_, effect_);
    }
    if (!readable()) return failure(tokens_.error());
    return std::move(effect_);
  }

 private:
  using Entry = Catalog::Entry;
  using OriginPtr = std::shared_ptr<const Catalog::Origin>;
  using FormerNames = std::map<std::string, std::string>;

  bool readable() const { return tokens_.error().empty(); }

  // The event has the settings of the prefix. But the server parsed the statement under the session's sql_mode, which
  // is then not logged, so the default is assumed.
  void skip_statement_settings() {
    for (; !tokens_.at_end() && !tokens_.accept("FOR"); tokens_.skip()) {
      if (tokens_.at("SQL_MODE")) session_.sql_mode = 0;
    }
  }

  TableId read_table() {
    TableId id = tokens_.table_id();
    if (effect_.tables.empty()) effect_.database = id.database;
    effect_.kind = Effect::Kind::schema;
    effect_.tables.push_back(id);
    return id;
  }

  const Entry* entry(const TableId& id) const {
    const auto found = catalog_.entries_.find(lookup_id(server_, id));
    return found == catalog_.entries_.end() ? nullptr : &found->second;
  }

  const std::string& server_charset() const {
    return session_.server_charset.empty() ? server_.charset : session_.server_charset;
  }

  const std::string& database_charset(const std::string& database) const {
    const auto found = catalog_.database_charsets_.find(lookup_name(server_, database));
    return found == catalog_.database_charsets_.end() ? server_charset() : found->second;
  }

  void follow_ids(const Table& table, const FormerNames& former_names) {
    std::vector<cdc::ColumnIds::Successor> columns;
    for (const Column& column : table.columns) {
      const auto former = former_names.find(column.name);
      columns.push_back({column.name, former == former_names.end() ? column.name : former->second});
    }
    auto& all = catalog_.column_ids_;
    if (all.size() > catalog_.entries_.size() + max_gone_tables)
      std::erase_if(all, [&](const auto& one) { return !catalog_.entries_.contains(one.first); });
    std::shared_ptr<const cdc::ColumnIds>& known = all[lookup_id(server_, table.id)];
    cdc::ColumnIds ids = known ? *known : cdc::ColumnIds::with(session_.column_ids);
    ids.follow(columns);
    known = std::make_shared<const cdc::ColumnIds>(std::move(ids));
  }

  static OriginPtr origin_after(const Entry& old, const Table& changed, const FormerNames& renamed) {
    Catalog::Origin origin{old.origin ? old.origin->table : old.table, {}};
    for (const Column& column : changed.columns) {
      const std::string& former = renamed.contains(column.name) ? renamed.at(column.name) : column.name;
      origin.names[column.name] =
          old.origin && old.origin->names.contains(former) ? old.origin->names.at(former) : former;
    }
    return std::make_shared<const Catalog::Origin>(std::move(origin));
  }

  // A tool for online changes alters a copy, which then takes the table's name. Its columns continue the table's.
  bool began_as_copy_of(const Catalog::Origin& origin, const TableId& id) const {
    const auto found = catalog_.column_ids_.find(lookup_id(server_, id));
    if (found == catalog_.column_ids_.end()) return false;
    std::set<std::string_view> last, first;
    for (const cdc::ColumnIds::Column& column : found->second->columns())
      if (!column.name.empty()) last.insert(column.name);
    for (const Column& column : origin.table->columns) first.insert(column.name);
    return first == last;
  }

  void store(TableChange::Kind kind, Table table, std::optional<TableId> previous_id = {},
             FormerNames former_names = {}, OriginPtr origin = {}) {
    if (previous_id) {
      former_names = origin && began_as_copy_of(*origin, table.id) ? origin->names : FormerNames();
      origin.reset();
    }
    const auto is_other_column = [&](const std::string& name) {
      return former_names.contains(name) && former_names.at(name) != name;
    };
    effect_.changes_key = effect_.changes_key || std::ranges::any_of(table.key, is_other_column);
    follow_ids(table, former_names);
    auto stored = std::make_shared<const Table>(std::move(table));
    catalog_.entries_[lookup_id(server_, stored->id)] = {stored->id, stored, "", std::move(origin)};
    effect_.changes.push_back({kind, stored->id, std::move(previous_id), stored});
  }

  void lose(const TableId& id, std::string cause) {
    catalog_.entries_[lookup_id(server_, id)] = {id, nullptr, cause};
    effect_.unknown.push_back({id, std::move(cause)});
  }

  void forget(const TableId& id) { catalog_.entries_.erase(lookup_id(server_, id)); }

  void remove(const TableId& id) {
    if (const Entry* known = entry(id)) {
      effect_.changes.push_back({TableChange::Kind::drop, known->id});
      note_removal(*known);
    }
    forget(id);
  }

  void note_removal(const Entry& known) {
    effect_.removed.push_back(known.table ? known.table : std::make_shared<const Table>(Table{.id = known.id}));
  }

  void note_former_columns(const Table& old, const Table& changed) {
    for (const Column& column : old.columns) {
      if (changed.find(column.name)) continue;
      std::set<std::string>& names = catalog_.former_columns_[lookup_id(server_, old.id)];
      if (names.size() < max_columns) names.insert(lower_case(column.name));
    }
  }

  // Also if there were too many to tell.
  bool restores_column(const Table& old, const Table& changed) const {
    const auto former = catalog_.former_columns_.find(lookup_id(server_, old.id));
    return former != catalog_.former_columns_.end() && std::ranges::any_of(changed.columns, [&](const Column& column) {
             return !old.find(column.name) &&
                    (former->second.size() == max_columns || former->second.contains(lower_case(column.name)));
           });
  }

  // Before the catalog changes. A statement can move a table more than once.
  void note_move(const TableId& from, const TableId& to) {
    const auto earlier = effect_.moved.extract(from);
    if (const Entry* known = entry(from); known && !earlier) {
      note_removal(*known);
      if (known->table) note_former_columns(*known->table, {});
    }
    effect_.moved[to] = earlier ? earlier.mapped() : from;
  }

  void create() {
    const bool replace = tokens_.accept("OR REPLACE");
    if (tokens_.accept("DATABASE|SCHEMA")) return create_database(replace);
    if (tokens_.at("TABLE|SEQUENCE")) return create_table(replace);
    if (tokens_.accept("TEMPORARY TABLE|SEQUENCE")) {
      tokens_.accept("IF NOT EXISTS");
      effect_.verb = Effect::Verb::create_temporary;
      return effect_.tables.push_back(tokens_.table_id());
    }
    tokens_.accept("ONLINE|OFFLINE");
    const bool unique = tokens_.accept("UNIQUE");
    tokens_.accept("FULLTEXT|SPATIAL|VECTOR");
    if (tokens_.accept("INDEX")) create_index(unique ? Index::Kind::unique : Index::Kind::other, replace);
  }

  void alter() {
    if (tokens_.accept("DATABASE|SCHEMA")) return alter_database();
    tokens_.accept("ONLINE|OFFLINE");
    const bool ignore = tokens_.accept("IGNORE");
    tokens_.accept("ONLINE");
    if (!tokens_.accept("TABLE")) return;
    const bool conditional = tokens_.accept("IF EXISTS");
    const TableId id = read_table();
    if (!readable()) return;
    Tokens clauses = tokens_;
    TableEdit edit = read_alter_table(clauses);
    if (conditional && !entry(id)) {
      effect_.verb = Effect::Verb::alter;
      if (edit.new_id) effect_.tables.push_back(*edit.new_id);
      return;
    }
    const auto is_unique = [](const TableEdit::NewIndex& one) { return one.index.kind != Index::Kind::other; };
    if (ignore && std::ranges::any_of(edit.indexes, is_unique)) edit.unlogged_by = "ALTER IGNORE TABLE";
    alter_table(id, std::move(edit), clauses.error());
  }

  void drop() {
    if (tokens_.accept("DATABASE|SCHEMA")) {
      tokens_.accept("IF EXISTS");
      const std::string name = read_database();
      if (readable()) drop_database(name);
    } else if (tokens_.accept("TABLE|TABLES|SEQUENCE")) {
      tokens_.accept("IF EXISTS");
      do {
        read_table();
      } while (tokens_.accept(","));
      if (!readable()) return;
      for (const TableId& id : effect_.tables) remove(id);
    } else if (tokens_.accept("TEMPORARY TABLE|TABLES|SEQUENCE")) {
      tokens_.accept("IF EXISTS");
      effect_.verb = Effect::Verb::drop_temporary;
      do {
        effect_.tables.push_back(tokens_.table_id());
      } while (tokens_.accept(","));
    } else if (tokens_.accept("TRIGGER|VIEW|FUNCTION")) {
      effect_.verb = Effect::Verb::drop_program;
    } else if (tokens_.accept("INDEX")) {
      TableEdit edit;
      const bool conditional = tokens_.accept("IF EXISTS");
      edit.dropped_indexes.push_back({tokens_.name(), conditional});
      tokens_.expect("ON");
      const TableId id = read_table();
      if (readable()) alter_table(id, std::move(edit), "");
    }
  }

  std::string read_database() {
    effect_.kind = Effect::Kind::schema;
    effect_.database = tokens_.database_name();
    return effect_.database;
  }

  std::string read_database_charset() {
    std::string charset;
    while (!tokens_.at_end()) {
      if (!accept_charset(tokens_, charset)) tokens_.skip();
    }
    return charset == "default" ? server_charset() : charset;
  }

  void create_database(bool replace) {
    const bool conditional = tokens_.accept("IF NOT EXISTS");
    const std::string name = read_database();
    const std::string charset = read_database_charset();
    if (!readable() || (conditional && catalog_.database_charsets_.contains(lookup_name(server_, name)))) return;
    if (replace) drop_database(name);
    catalog_.database_charsets_[lookup_name(server_, name)] = charset.empty() ? server_charset() : charset;
  }

  void alter_database() {
    effect_.kind = Effect::Kind::schema;
    const bool unnamed = tokens_.at("DEFAULT|CHARACTER|CHAR|CHARSET|COLLATE|READ|ENCRYPTION|COMMENT");
    const std::string name = unnamed ? session_.database : read_database();
    const std::string charset = read_database_charset();
    if (readable() && !charset.empty()) catalog_.database_charsets_[lookup_name(server_, name)] = charset;
  }

  void drop_database(const std::string& name) {
    const std::string database = lookup_name(server_, name);
    catalog_.database_charsets_.erase(database);
    auto next = catalog_.entries_.lower_bound({database, ""});
    while (next != catalog_.entries_.end() && next->first.database == database) {
      effect_.changes.push_back({TableChange::Kind::drop, next->second.id});
      note_removal(next->second);
      next = catalog_.entries_.erase(next);
    }
  }

  void create_table(bool replace) {
    const bool sequence = same_name(tokens_.next().text, "SEQUENCE");
    const bool conditional = tokens_.accept("IF NOT EXISTS");
    const TableId id = read_table();
    if (!readable() || (conditional && entry(id))) return;
    if (conditional) effect_.verb = Effect::Verb::create_if_absent;
    if (replace) remove(id);
    if (session_.failed) return;
    Tokens clauses = sequence ? Tokens(sequence_definition, server_, session_) : tokens_;
    if (clauses.accept("LIKE") || clauses.accept("( LIKE"))
      return copy_table(effect_.original.emplace(clauses.table_id()), id);
    TableEdit edit = read_create_table(clauses);
    if (!clauses.error().empty()) return lose(id, clauses.error());
    if (edit.has_query) {
      effect_.kind = Effect::Kind::dml;
      return lose(id, "CREATE TABLE ... SELECT was logged as a statement, which does not give the columns");
    }
    const std::string& charset = database_charset(id.database);
    Result<Table> table = apply_edit({.id = id, .charset = charset}, std::move(edit), charset, server_, session_);
    if (!table) return lose(id, table.error().text);
    store(TableChange::Kind::create, std::move(*table));
  }

  void copy_table(const TableId& from, const TableId& to) {
    const Entry* original = entry(from);
    if (!original || !original->table) return lose(to, original ? original->cause : not_in_history(from));
    Table copy = *original->table;
    copy.id = to;
    for (Index& index : copy.indexes) index.for_foreign_key = false;
    store(TableChange::Kind::create, std::move(copy));
  }

  void create_index(Index::Kind kind, bool replace) {
    TableEdit edit;
    TableEdit::NewIndex& added = edit.indexes.emplace_back();
    added.conditional = tokens_.accept("IF NOT EXISTS");
    added.index = {.name = tokens_.name(), .kind = kind};
    if (replace) edit.dropped_indexes.push_back({added.index.name, true});
    if (tokens_.accept("USING|TYPE")) added.index.using_hash = same_name(tokens_.next().text, "HASH");
    tokens_.expect("ON");
    const TableId id = read_table();
    if (!readable()) return;
    Tokens clauses = tokens_;
    skip_lock_wait(clauses);
    read_index_parts(clauses, added);
    alter_table(id, std::move(edit), clauses.error());
  }

  Result<Table> edited(const TableId& id, TableEdit edit, const std::string& syntax_error) const {
    if (!syntax_error.empty()) return failure(syntax_error);
    if (session_.failed) return failure("the server logged ALTER TABLE with an error, so its effect is not known");
    const Entry* old = entry(id);
    if (!old || !old->table) return failure(old ? old->cause : not_in_history(id));
    // MySQL takes this default from the session's database.
    if (edit.convert_to == "default")
      edit.convert_to = database_charset(server_.mariadb ? id.database : session_.database);
    return apply_edit(*old->table, std::move(edit), database_charset(id.database), server_, session_);
  }

  void alter_table(const TableId& id, TableEdit edit, const std::string& syntax_error) {
    effect_.verb = Effect::Verb::alter;
    const std::optional<TableId> new_id = edit.new_id == id ? std::nullopt : edit.new_id;
    if (new_id) effect_.tables.push_back(*new_id);
    effect_.unlogged_by = edit.unlogged_by;
    effect_.only_loses_rows = edit.only_loses_rows;
    if (new_id) note_move(id, *new_id);
    if (!edit.unlogged_by.empty()) effect_.unlogged_rows.push_back(id);
    for (const auto& other : {edit.exchanged_table, edit.table_from_partition, edit.table_to_partition}) {
      if (!other) continue;
      effect_.tables.push_back(*other);
      effect_.unlogged_rows.push_back(*other);
    }
    if (edit.table_from_partition) copy_table(id, *edit.table_from_partition);
    if (edit.table_to_partition) remove(*edit.table_to_partition);

    const Entry* old = entry(id);
    effect_.changes_values = changes_values(old && old->table ? *old->table : Table(), edit);
    effect_.adds_columns = std::ranges::any_of(edit.definitions, [](const auto& one) { return one.replaces.empty(); });
    if (old && !new_id) effect_.altered = old->table;
    const FormerNames renamed = old && old->table ? former_names(*old->table, edit) : FormerNames();
    Result<Table> table = edited(id, std::move(edit), syntax_error);
    const OriginPtr origin = table ? origin_after(*old, *table, renamed) : nullptr;
    if (table) {
      effect_.drops_columns = std::ranges::any_of(
          old->table->columns, [&](const Column& column) { return !table->find(column.name).has_value(); });
      effect_.changes_key = changes_key(*old->table, *table);
      effect_.changes_values = effect_.changes_values || restores_column(*old->table, *table);
      note_former_columns(*old->table, *table);
    }
    if (!table) lose(id, table.error().text);
    if (new_id) forget(id);
    if (table) {
      store(TableChange::Kind::alter, std::move(*table), new_id ? std::optional(id) : std::nullopt, renamed, origin);
    } else if (new_id) {
      lose(*new_id, table.error().text);
    }
  }

  void rename_tables() {
    effect_.verb = Effect::Verb::rename;
    const bool conditional = tokens_.accept("IF EXISTS");
    do {
      read_table();
      skip_lock_wait(tokens_);
      tokens_.expect("TO");
      read_table();
    } while (tokens_.accept(","));
    if (!readable()) return;
    for (std::size_t i = 0; i < effect_.tables.size(); i += 2) {
      if (!conditional || entry(effect_.tables[i])) rename_table(effect_.tables[i], effect_.tables[i + 1]);
    }
  }

  void rename_table(const TableId& from, const TableId& to) {
    note_move(from, to);
    // It may be a view or a temporary table. For another table, the first row event finds no definition.
    if (!entry(from)) return;
    const Entry old = *entry(from);
    forget(from);
    if (!old.table) return lose(to, old.cause);
    Table renamed = *old.table;
    renamed.id = to;
    store(TableChange::Kind::alter, std::move(renamed), old.id, {}, old.origin);
  }

  Catalog& catalog_;
  const Server& server_;
  Session session_;
  Tokens tokens_;
  Effect effect_;
};

Result<Effect> Catalog::apply(std::string_view statement, const Session& session) {
  return Interpreter(*this, statement, session).run();
}

std::shared_ptr<const Table> Catalog::find(const TableId& id) const {
  const auto found = entries_.find(lookup_id(server_, id));
  return found == entries_.end() ? nullptr : found->second.table;
}

std::string_view Catalog::why_unknown(const TableId& id) const {
  const auto found = entries_.find(lookup_id(server_, id));
  return found == entries_.end() ? std::string_view() : found->second.cause;
}

bool Catalog::has_database(const std::string& name) const {
  return database_charsets_.contains(lookup_name(server_, name));
}

std::vector<std::shared_ptr<const Table>> Catalog::tables() const {
  std::vector<std::shared_ptr<const Table>> known;
  for (const auto& [id, entry] : entries_) {
    if (entry.table) known.push_back(entry.table);
  }
  return known;
}

cdc::OtherIds Catalog::other_ids(const Table& table) const {
  const auto found = column_ids_.find(lookup_id(server_, table.id));
  if (found == column_ids_.end()) return {};
  std::vector<std::string> names;
  names.reserve(table.columns.size());
  for (const Column& column : table.columns) names.push_back(column.name);
  return found->second->other_ids(names);
}

void Catalog::set_labels(const TableId& id, std::string_view column, std::vector<std::string> labels) {
  const std::shared_ptr<const Table> old = find(id);
  const std::optional<std::size_t> position = old ? old->find(column) : std::nullopt;
  if (!position || old->columns[*position].labels.empty() || old->columns[*position].labels == labels) return;
  Table changed = *old;
  changed.columns[*position].labels = std::move(labels);
  entries_[lookup_id(server_, id)].table = std::make_shared<const Table>(std::move(changed));
}

}  // namespace highwater::connect::mysql_schema
