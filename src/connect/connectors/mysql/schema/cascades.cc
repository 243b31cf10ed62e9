#include "connect/connectors/mysql/schema/cascades.h"

#include <utility>

#include "connect/connectors/mysql/schema/column_parser.h"
#include "connect/connectors/mysql/schema/names.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_schema {
namespace {

Cascade::Action read_action(Tokens& tokens) {
  if (tokens.accept("CASCADE")) return Cascade::Action::remove;
  if (tokens.accept("SET NULL|DEFAULT")) return Cascade::Action::update;
  if (!tokens.accept("NO ACTION")) tokens.next();
  return Cascade::Action::none;
}

std::vector<std::string> read_names(Tokens& tokens) {
  std::vector<std::string> names;
  for (bool has_more = tokens.accept("("); has_more; has_more = tokens.accept(",")) names.push_back(tokens.name());
  if (!names.empty()) tokens.accept(")");
  return names;
}

Cascade read_foreign_key(Tokens& tokens) {
  Cascade key{tokens.table_id(), read_names(tokens)};
  tokens.accept("MATCH FULL|PARTIAL|SIMPLE");
  while (tokens.at("ON DELETE|UPDATE")) {
    if (tokens.accept("ON DELETE")) key.on_delete = read_action(tokens);
    if (tokens.accept("ON UPDATE")) key.on_update = read_action(tokens) != Cascade::Action::none;
  }
  return key;
}

// A name that no key has may be that of any key whose name is unknown.
void remove_dropped_keys(Tokens tokens, std::vector<Cascade>& keys) {
  while (!tokens.at_end()) {
    if (!tokens.accept("DROP FOREIGN KEY") && !tokens.accept("DROP CONSTRAINT")) {
      tokens.next();
      continue;
    }
    tokens.accept("IF EXISTS");
    const std::string name = tokens.name();
    if (std::erase_if(keys, [&](const Cascade& key) { return same_name(key.name, name); }) == 0)
      std::erase_if(keys, [](const Cascade& key) { return key.name.empty(); });
  }
}

}  // namespace

std::vector<Cascade> read_cascades(std::string_view statement, const Server& server, const Session& session) {
  std::vector<Cascade> cascades;
  for (Tokens tokens(statement, server, session); !tokens.at_end();) {
    std::vector<std::string> own;
    std::string name;
    if (tokens.accept("DROP FOREIGN KEY")) continue;
    if (tokens.accept("CONSTRAINT") && !tokens.at("FOREIGN KEY") && tokens.at_name()) name = tokens.name();
    if (tokens.accept("FOREIGN KEY")) {
      while (!tokens.at_end() && !tokens.at("(")) tokens.next();
      own = read_names(tokens);
    }
    if (!tokens.accept("REFERENCES")) {
      tokens.next();
      continue;
    }
    Cascade key = read_foreign_key(tokens);
    const bool is_ignored = own.empty() && !server.mariadb && server.version < first_with_inline_references;
    key.own_columns = std::move(own);
    key.name = std::move(name);
    if (!is_ignored && (key.on_delete != Cascade::Action::none || key.on_update)) cascades.push_back(std::move(key));
  }
  return cascades;
}

void StatedCascades::follow(std::string_view statement, const Server& server, Session session, const Effect& effect) {
  follow_moves(effect.moved);
  for (const auto& table : effect.removed)
    if (!effect.moved.contains(table->id)) keys_.erase(table->id);
  const auto changed = effect.changes.empty() ? nullptr : effect.changes.back().table;
  if (!changed) return;
  std::vector<Cascade>& keys = keys_[changed->id];
  session.database = effect.database;
  if (effect.changes.back().kind == TableChange::Kind::create) keys.clear();
  if (!keys.empty()) remove_dropped_keys(Tokens(statement, server, session), keys);
  for (Cascade& key : read_cascades(statement, server, session)) keys.push_back(std::move(key));
  // Other engines ignore foreign keys.
  if (keys.empty() || changed->engine != "innodb") keys_.erase(changed->id);
}

// Keys follow both their tables. The server renames those that it has named after the table.
void StatedCascades::follow_moves(const std::map<TableId, TableId>& moved) {
  if (moved.empty()) return;
  std::map<TableId, TableId> new_ids;
  for (const auto& [to, from] : moved) new_ids[from] = to;
  for (auto& [id, keys] : std::exchange(keys_, {})) {
    const auto own = new_ids.find(id);
    for (Cascade& key : keys) {
      if (const auto parent = new_ids.find(key.parent); parent != new_ids.end()) key.parent = parent->second;
      if (own != new_ids.end() && key.name.contains("_ibfk_")) key.name.clear();
    }
    keys_[own != new_ids.end() ? own->second : id] = std::move(keys);
  }
}

std::span<const Cascade> StatedCascades::of(const TableId& table) const {
  const auto found = keys_.find(table);
  return found == keys_.end() ? std::span<const Cascade>() : found->second;
}

}  // namespace highwater::connect::mysql_schema
