#include "connect/connectors/mysql/schema/other_statements.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_schema {
namespace {

constexpr std::size_t max_written_tables = 256;

struct Reference {
  TableId id;
  std::string alias;  // or the table's name
};

Reference read_reference(Tokens& tokens) {
  Reference reference{tokens.table_id()};
  if (tokens.accept("PARTITION")) tokens.skip();
  const bool has_alias =
      tokens.accept("AS") ||
      (tokens.at_name() &&
       !tokens.at("SET|WHERE|LIMIT|RETURNING|ORDER|FROM|USING|ON|JOIN|STRAIGHT_JOIN|INNER|CROSS|LEFT|"
                  "RIGHT|NATURAL|USE|FORCE|IGNORE|FOR|BEFORE"));
  reference.alias = has_alias ? tokens.name() : reference.id.table;
  return reference;
}

// The tables of an UPDATE or DELETE, up to its next part. None if they are too many.
std::vector<Reference> read_references(Tokens& tokens) {
  std::vector<Reference> tables;
  bool expects_table = true;
  while (!tokens.at_end() && !tokens.at("SET|WHERE|LIMIT|RETURNING|FROM") && tables.size() <= max_written_tables) {
    if (tokens.accept("FOR ORDER|GROUP|JOIN")) continue;  // of an index hint
    if (tokens.accept("FOR PORTION OF")) {
      while (!tokens.at_end() && !tokens.accept("TO")) tokens.skip();
      continue;
    }
    if (tokens.at("ORDER BY") || (tokens.at("USING") && !tokens.at("USING ("))) break;
    if (tokens.accept(",|JOIN|STRAIGHT_JOIN")) {
      expects_table = true;
    } else if (expects_table && !tokens.at("( SELECT|WITH|VALUES|TABLE") && tokens.accept("(")) {
      continue;
    } else if (std::exchange(expects_table, false) && tokens.at_name()) {
      tables.push_back(read_reference(tokens));
    } else {
      tokens.skip();
    }
  }
  if (tables.size() > max_written_tables) tables.clear();
  return tables;
}

// All of them, unless each target is one of their aliases.
std::vector<TableId> chosen_tables(const std::vector<Reference>& references, const std::vector<std::string>& targets) {
  std::vector<bool> is_chosen(references.size(), targets.empty());
  for (const std::string& target : targets) {
    const auto is_meant = [&](const Reference& reference) { return same_name(reference.alias, target); };
    const bool is_known = std::ranges::any_of(references, is_meant);
    for (std::size_t i = 0; i < references.size(); ++i)
      if (!is_known || is_meant(references[i])) is_chosen[i] = true;
  }
  std::vector<TableId> tables;
  for (std::size_t i = 0; i < references.size(); ++i)
    if (is_chosen[i]) tables.push_back(references[i].id);
  return tables;
}

void read_update(Tokens& tokens, Effect& effect) {
  const std::vector<Reference> references = read_references(tokens);
  std::vector<std::string> targets;
  for (bool has_more = references.size() > 1 && tokens.accept("SET"); has_more; has_more = tokens.accept(",")) {
    std::string column = tokens.name();
    targets.emplace_back();
    while (tokens.accept(".")) targets.back() = std::exchange(column, tokens.name());
    effect.set_columns.push_back(std::move(column));
    while (!tokens.at_end() && !tokens.at(",|WHERE|ORDER|LIMIT")) tokens.skip();
  }
  effect.tables = chosen_tables(references, targets);
}

// DELETE FROM t, DELETE a FROM t a JOIN u, or DELETE FROM a USING t a JOIN u.
void read_delete(Tokens& tokens, Effect& effect) {
  if (tokens.at("HISTORY FROM")) tokens.next();
  tokens.accept("FROM");
  Tokens whole = tokens;
  whole.table_id();
  if (whole.at_end()) effect.verb = Effect::Verb::delete_all;
  std::vector<Reference> references = read_references(tokens);
  std::vector<std::string> targets;
  if (tokens.accept("FROM|USING"))
    for (const Reference& target : std::exchange(references, read_references(tokens))) targets.push_back(target.alias);
  effect.tables = chosen_tables(references, targets);
  // After USING and a parenthesis, the tables are not read, so the targets may be aliases.
  if (targets.empty() && whole.at(".|,|USING")) effect.tables.clear();
}

void read_written_tables(Tokens& tokens, Effect& effect) {
  if (tokens.accept("WITH")) {
    while (!tokens.at_end() && !tokens.at("UPDATE|DELETE|SELECT")) tokens.skip();
  }
  if (tokens.accept("LOAD")) {
    while (!tokens.at_end() && !tokens.accept("INTO TABLE")) tokens.skip();
    return effect.tables.push_back(tokens.table_id());
  }
  const bool is_update = tokens.at("UPDATE");
  const bool is_delete = tokens.at("DELETE");
  if (!tokens.accept("INSERT|REPLACE|UPDATE|DELETE")) return;
  while (tokens.accept("LOW_PRIORITY|HIGH_PRIORITY|DELAYED|IGNORE|INTO") || (is_delete && tokens.accept("QUICK"))) {
  }
  if (is_update) return read_update(tokens, effect);
  if (is_delete) return read_delete(tokens, effect);
  effect.tables.push_back(tokens.table_id());
}

void classify_xa(Tokens& tokens, Effect& effect) {
  using enum Effect::Kind;
  constexpr std::pair<std::string_view, Effect::Kind> verbs[] = {{"START|BEGIN", xa_start},
                                                                 {"END", xa_end},
                                                                 {"PREPARE", xa_prepare},
                                                                 {"COMMIT", xa_commit},
                                                                 {"ROLLBACK", xa_rollback}};
  for (const auto& [verb, kind] : verbs) {
    if (!tokens.accept(verb)) continue;
    effect.kind = kind;
    const std::string_view xid = tokens.rest();
    while (!tokens.at_end() && !tokens.at(Token::Kind::word)) tokens.next();
    effect.name = xid.substr(0, xid.size() - tokens.rest().size());
    effect.name.erase(effect.name.find_last_not_of(' ') + 1);
    return;
  }
  tokens.fail_expecting("a known XA statement");
}

}  // namespace

void classify_statement(Tokens& tokens, Effect& effect) {
  using enum Effect::Kind;
  if (tokens.accept("BEGIN") || tokens.accept("START TRANSACTION")) {
    effect.kind = begin;
  } else if (tokens.accept("COMMIT")) {
    effect.kind = commit;
  } else if (tokens.accept("SAVEPOINT")) {
    effect.kind = savepoint;
    effect.name = tokens.name();
  } else if (tokens.accept("ROLLBACK TO") || tokens.accept("ROLLBACK WORK TO")) {
    effect.kind = rollback_to_savepoint;
    tokens.accept("SAVEPOINT");
    effect.name = tokens.name();
  } else if (tokens.accept("ROLLBACK")) {
    effect.kind = rollback;
  } else if (tokens.accept("XA")) {
    classify_xa(tokens, effect);
  } else if (tokens.at("INSERT|REPLACE|UPDATE|DELETE|WITH|SELECT|DO|CALL|(") || tokens.at("LOAD DATA|XML")) {
    effect.kind = dml;
    Tokens body = tokens;
    read_written_tables(body, effect);
    if (!body.error().empty()) effect.tables.clear();
  } else if (!tokens.at_end() &&
             !tokens.at("GRANT|REVOKE|SET|FLUSH|ANALYZE|OPTIMIZE|REPAIR|CHECK|INSTALL|UNINSTALL|RELEASE|USE|CACHE|LOAD|"
                        "LOCK|UNLOCK|RESET|PURGE")) {
    tokens.fail_expecting("a known statement");
  }
}

}  // namespace highwater::connect::mysql_schema
