#include "connect/connectors/mysql/schema/table_parser.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_schema {
namespace {

constexpr std::size_t max_index_parts = 64;

bool at_clause_end(const Tokens& tokens) {
  return tokens.at_end() || tokens.at(",|)") || tokens.at("PARTITION BY") || tokens.at("REMOVE PARTITIONING");
}

void skip_clause(Tokens& tokens) {
  while (!at_clause_end(tokens)) tokens.skip();
}

void check_size(Tokens& tokens, const TableEdit& edit) {
  if (edit.definitions.size() > max_columns || edit.adjustments.size() > max_columns ||
      edit.dropped_columns.size() > max_columns) {
    tokens.fail("the statement names more than 4,096 columns");
  }
  if (edit.indexes.size() + edit.dropped_indexes.size() + edit.renamed_indexes.size() > max_columns) {
    tokens.fail("the statement names more than 4,096 indexes and constraints");
  }
}

void add_definition(Tokens& tokens, TableEdit& edit, std::string name, TableEdit::Definition definition) {
  static_cast<ColumnDefinition&>(definition) = read_column(tokens, std::move(name));
  definition.first = tokens.accept("FIRST");
  if (tokens.accept("AFTER")) definition.after = tokens.name();
  const std::vector<Index::Part> parts = {{definition.column.name}};
  if (definition.primary || definition.unique) {
    const Index::Kind kind = definition.primary ? Index::Kind::primary : Index::Kind::unique;
    edit.indexes.push_back({{.kind = kind, .parts = parts}, definition.conditional});
  }
  if (definition.primary && definition.unique && !tokens.server().mariadb) {
    edit.indexes.push_back({{.kind = Index::Kind::unique, .parts = parts}});
  }
  if (definition.references) {
    edit.indexes.push_back(
        {{.name = definition.constraint, .parts = parts, .for_foreign_key = true}, definition.conditional});
  }
  if (definition.versioned && definition.replaces.empty()) edit.versioned = true;
  edit.definitions.push_back(std::move(definition));
}

bool accept_period(Tokens& tokens, TableEdit& edit) {
  if (!tokens.accept("PERIOD FOR") && !tokens.accept("PERIOD IF NOT EXISTS FOR")) return false;
  if (tokens.accept("SYSTEM_TIME")) {  // its columns say AS ROW START and AS ROW END
    tokens.skip();
    return true;
  }
  tokens.name();
  tokens.expect("(");
  edit.period = {tokens.name()};
  tokens.expect(",");
  edit.period->push_back(tokens.name());
  tokens.expect(")");
  return true;
}

// An index, a constraint or a period.
bool accept_table_constraint(Tokens& tokens, TableEdit& edit) {
  if (accept_period(tokens, edit)) return true;
  TableEdit::NewIndex added;
  Index& index = added.index;
  if (tokens.accept("CONSTRAINT")) {
    added.conditional = tokens.accept("IF NOT EXISTS");
    if (!tokens.at("PRIMARY|UNIQUE|FOREIGN|CHECK")) index.name = tokens.name();
  }
  if (tokens.accept("CHECK")) {
    skip_clause(tokens);
    return true;
  }
  if (tokens.accept("PRIMARY KEY")) {
    index.kind = Index::Kind::primary;
  } else if (tokens.accept("UNIQUE INDEX|KEY") || tokens.accept("UNIQUE")) {
    index.kind = Index::Kind::unique;
  } else if (tokens.accept("FOREIGN KEY")) {
    index.for_foreign_key = true;
  } else if (!tokens.accept("FULLTEXT|SPATIAL|VECTOR|CLUSTERING INDEX|KEY") &&
             !tokens.accept("INDEX|KEY|FULLTEXT|SPATIAL") && !(tokens.at("VECTOR (") && tokens.accept("VECTOR"))) {
    return false;
  }
  added.conditional |= tokens.accept("IF NOT EXISTS");
  if (!tokens.at("(|USING")) {
    std::string name = tokens.name();
    if (!index.for_foreign_key || index.name.empty()) index.name = std::move(name);
  }
  if (tokens.accept("USING|TYPE")) index.using_hash = same_name(tokens.next().text, "HASH");
  read_index_parts(tokens, added);
  edit.indexes.push_back(std::move(added));
  return true;
}

void read_elements(Tokens& tokens, TableEdit& edit, const TableEdit::Definition& prototype) {
  tokens.expect("(");
  do {
    if (!accept_table_constraint(tokens, edit)) add_definition(tokens, edit, tokens.column_name(), prototype);
    check_size(tokens, edit);
  } while (tokens.accept(","));
  tokens.expect(")");
}

bool accept_table_option(Tokens& tokens, TableEdit& edit) {
  tokens.accept("DEFAULT");
  if (accept_charset(tokens, edit.charset)) return true;
  if (tokens.accept("WITH SYSTEM VERSIONING")) {
    edit.versioned = true;
  } else if (tokens.accept("COMMENT")) {
    tokens.accept("=");
    edit.comment = tokens.text();
  } else if (tokens.accept("SEQUENCE")) {
    tokens.accept("=");
    edit.is_sequence = tokens.next().text == "1";
  } else if (tokens.accept("ENGINE") || tokens.accept("STORAGE ENGINE")) {
    tokens.accept("=");
    edit.engine = lower_case(tokens.text());
    if (edit.engine == "blackhole") edit.unlogged_by = "ENGINE=BLACKHOLE";
  } else if (tokens.accept("DATA|INDEX DIRECTORY") ||
             tokens.accept("ALGORITHM|LOCK|AUTO_INCREMENT|AUTOEXTEND_SIZE|AVG_ROW_LENGTH|CHECKSUM|TABLE_CHECKSUM|"
                           "COMPRESSION|CONNECTION|DELAY_KEY_WRITE|ENCRYPTION|ENGINE_ATTRIBUTE|INSERT_METHOD|"
                           "KEY_BLOCK_SIZE|MAX_ROWS|MIN_ROWS|PACK_KEYS|PAGE_CHECKSUM|PASSWORD|ROW_FORMAT|"
                           "SECONDARY_ENGINE|SECONDARY_ENGINE_ATTRIBUTE|STATS_AUTO_RECALC|STATS_PERSISTENT|"
                           "STATS_SAMPLE_PAGES|STORAGE|TABLESPACE|TRANSACTIONAL|UNION")) {
    tokens.accept("=");
    tokens.skip();
  } else {
    Tokens ahead = tokens;  // an engine's own option: name = value
    ahead.next();
    if (!tokens.at_name() || !ahead.accept("=")) return false;
    ahead.skip();
    tokens = std::move(ahead);
  }
  return true;
}

bool at_query(Tokens tokens) {
  while (tokens.accept("(")) {
  }
  return tokens.at("SELECT|AS|IGNORE|REPLACE|TABLE|VALUES|WITH") && !tokens.at("WITH SYSTEM VERSIONING") &&
         !tokens.at("REPLACE (");
}

// These stand alone or last in a statement.
bool accept_partition_clause(Tokens& tokens, TableEdit& edit) {
  if (tokens.at("DROP|TRUNCATE PARTITION")) {
    edit.unlogged_by = tokens.at("DROP") ? "DROP PARTITION" : "TRUNCATE PARTITION";
    edit.only_loses_rows = true;
  } else if (tokens.at("DISCARD|IMPORT PARTITION|TABLESPACE")) {
    edit.unlogged_by = tokens.at("DISCARD") ? "DISCARD TABLESPACE" : "IMPORT TABLESPACE";
    edit.only_loses_rows = tokens.at("DISCARD");
  } else if (tokens.accept("EXCHANGE PARTITION")) {
    edit.unlogged_by = "EXCHANGE PARTITION";
    tokens.name();
    tokens.expect("WITH TABLE");
    edit.exchanged_table = tokens.table_id();
  } else if (tokens.accept("CONVERT PARTITION")) {
    edit.unlogged_by = "CONVERT PARTITION";
    tokens.name();
    tokens.expect("TO TABLE");
    edit.table_from_partition = tokens.table_id();
  } else if (tokens.accept("CONVERT TABLE")) {
    edit.unlogged_by = "CONVERT TABLE";
    edit.table_to_partition = tokens.table_id();
  } else if (!tokens.at("ADD|COALESCE|REORGANIZE|ANALYZE|CHECK|OPTIMIZE|REBUILD|REPAIR PARTITION") &&
             !tokens.at("PARTITION BY") && !tokens.at("REMOVE|UPGRADE PARTITIONING") &&
             !tokens.at("SECONDARY_LOAD|SECONDARY_UNLOAD")) {
    return false;
  }
  tokens.skip_rest();
  return true;
}

void read_add(Tokens& tokens, TableEdit& edit) {
  if (tokens.accept("SYSTEM VERSIONING")) {
    edit.versioned = true;
    return;
  }
  if (!tokens.accept("COLUMN") && accept_table_constraint(tokens, edit)) return;
  TableEdit::Definition definition;
  definition.conditional = tokens.accept("IF NOT EXISTS");
  if (tokens.at("(")) return read_elements(tokens, edit, definition);
  add_definition(tokens, edit, tokens.column_name(), definition);
}

void read_drop(Tokens& tokens, TableEdit& edit) {
  if (tokens.accept("PRIMARY KEY")) {
    edit.dropped_indexes.push_back({"PRIMARY"});
  } else if (tokens.at("INDEX|KEY|CONSTRAINT")) {
    const bool maybe_no_index = same_name(tokens.next().text, "CONSTRAINT");
    const bool conditional = tokens.accept("IF EXISTS") || maybe_no_index;
    edit.dropped_indexes.push_back({tokens.column_name(), conditional});
  } else if (tokens.accept("SYSTEM VERSIONING")) {
    edit.versioned = false;
  } else if (tokens.accept("PERIOD FOR") || tokens.accept("PERIOD IF EXISTS FOR")) {
    if (!same_name(tokens.name(), "SYSTEM_TIME")) edit.period.emplace();
  } else if (tokens.accept("FOREIGN|CHECK")) {
    skip_clause(tokens);
  } else {
    tokens.accept("COLUMN");
    const bool conditional = tokens.accept("IF EXISTS");
    edit.dropped_columns.push_back({tokens.column_name(), conditional});
    tokens.accept("RESTRICT|CASCADE");
  }
}

void read_change(Tokens& tokens, TableEdit& edit) {
  const bool renames = same_name(tokens.next().text, "CHANGE");
  tokens.accept("COLUMN");
  TableEdit::Definition definition;
  definition.conditional = tokens.accept("IF EXISTS");
  definition.replaces = tokens.column_name();
  add_definition(tokens, edit, renames ? tokens.column_name() : definition.replaces, definition);
}

void read_alter_column(Tokens& tokens, TableEdit& edit) {
  if (tokens.accept("INDEX|KEY|CHECK|CONSTRAINT")) return skip_clause(tokens);
  tokens.accept("COLUMN");
  TableEdit::Adjustment adjustment;
  adjustment.conditional = tokens.accept("IF EXISTS");
  adjustment.column = tokens.column_name();
  if (tokens.accept("SET DEFAULT")) {
    adjustment.default_value = read_default(tokens);
  } else if (tokens.accept("DROP DEFAULT")) {
    adjustment.default_value.emplace();
  } else {
    adjustment.invisible = tokens.at("SET INVISIBLE");
    tokens.expect("SET VISIBLE|INVISIBLE");
  }
  edit.adjustments.push_back(std::move(adjustment));
}

void read_rename(Tokens& tokens, TableEdit& edit) {
  const bool column = tokens.accept("COLUMN");
  if (!column && !tokens.accept("INDEX|KEY")) {
    tokens.accept("TO|AS|=");
    edit.new_id = tokens.table_id();
    return;
  }
  const bool conditional = tokens.accept("IF EXISTS");
  std::string from = tokens.name();
  tokens.expect("TO");
  if (column) {
    edit.adjustments.push_back({std::move(from), conditional, tokens.name()});
  } else {
    edit.renamed_indexes.push_back({std::move(from), tokens.name()});
  }
}

void read_alter_clause(Tokens& tokens, TableEdit& edit) {
  if (accept_partition_clause(tokens, edit)) return;
  if (tokens.accept("ADD")) return read_add(tokens, edit);
  if (tokens.accept("DROP")) return read_drop(tokens, edit);
  if (tokens.at("CHANGE|MODIFY")) return read_change(tokens, edit);
  if (tokens.accept("ALTER")) return read_alter_column(tokens, edit);
  if (tokens.accept("RENAME")) return read_rename(tokens, edit);
  if (tokens.accept("CONVERT TO")) {
    while (accept_charset(tokens, edit.convert_to)) {
    }
  } else if (tokens.accept("ORDER BY")) {
    do {
      tokens.column_name();
      tokens.accept("ASC|DESC");
    } while (!tokens.at(", ADD|DROP|CHANGE|ALTER|RENAME|CONVERT") && tokens.accept(","));
  } else if (!tokens.accept("FORCE") && !tokens.accept("ENABLE|DISABLE KEYS") &&
             !tokens.accept("WITH|WITHOUT VALIDATION") && !accept_table_option(tokens, edit)) {
    tokens.fail_expecting("a known clause of ALTER TABLE");
  }
}

}  // namespace

void skip_lock_wait(Tokens& tokens) {
  if (tokens.accept("WAIT")) tokens.next();
  tokens.accept("NOWAIT");
}

void read_index_parts(Tokens& tokens, TableEdit::NewIndex& added) {
  Index& index = added.index;
  tokens.expect("(");
  do {
    Index::Part part;
    if (tokens.at("(")) {
      tokens.skip();
    } else {
      part.column = tokens.name();
    }
    if (tokens.accept("(")) {
      part.prefix = tokens.integer();
      tokens.expect(")");
    }
    part.descending = tokens.at("DESC") && !tokens.server().mariadb;
    tokens.accept("ASC|DESC");
    added.without_overlaps = tokens.accept("WITHOUT OVERLAPS");
    if (!added.without_overlaps) index.parts.push_back(std::move(part));
    if (index.parts.size() > max_index_parts) tokens.fail("an index has more than 64 parts");
  } while (tokens.accept(","));
  tokens.expect(")");
  if (index.parts.empty()) tokens.fail("an index has no column");
  for (; !at_clause_end(tokens); tokens.skip()) index.using_hash |= tokens.at("USING|TYPE HASH");
}

TableEdit read_create_table(Tokens& tokens) {
  TableEdit edit;
  if (tokens.at("(") && !at_query(tokens)) read_elements(tokens, edit, {});
  bool in_partitioning = false;
  while (!tokens.at_end()) {
    edit.has_query = at_query(tokens);
    if (edit.has_query) break;
    in_partitioning |= tokens.at("PARTITION BY");
    // MySQL ends the CREATE TABLE of a CREATE TABLE ... SELECT with START TRANSACTION, and then logs the rows.
    if (tokens.accept(",") || tokens.accept("START TRANSACTION") || accept_table_option(tokens, edit)) continue;
    if (!in_partitioning) tokens.fail_expecting("a known table option");
    tokens.skip();
  }
  return edit;
}

TableEdit read_alter_table(Tokens& tokens) {
  TableEdit edit;
  skip_lock_wait(tokens);
  while (!tokens.at_end()) {
    read_alter_clause(tokens, edit);
    check_size(tokens, edit);
    tokens.accept(",");
  }
  return edit;
}

}  // namespace highwater::connect::mysql_schema
