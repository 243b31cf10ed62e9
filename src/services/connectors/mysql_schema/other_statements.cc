#include "services/connectors/mysql_schema/other_statements.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace highwater::connect::mysql_schema {
namespace {

constexpr std::size_t max_written_tables = 256;

// The tables of an UPDATE or DELETE, with those that it only joins and with aliases that DELETE lists as targets.
std::vector<TableId> read_table_references(Tokens& tokens) {
  std::vector<TableId> tables;
  bool expects_table = true;
  while (!tokens.at_end() && !tokens.at("SET|WHERE|LIMIT|RETURNING") && tables.size() <= max_written_tables) {
    if (tokens.accept("FOR ORDER|GROUP|JOIN")) continue;  // of an index hint
    if (tokens.at("ORDER BY")) break;
    if (!tokens.at("USING (") && tokens.accept(",|FROM|USING|JOIN|STRAIGHT_JOIN")) {
      expects_table = true;
    } else if (expects_table && !tokens.at("( SELECT|WITH|VALUES|TABLE") && tokens.accept("(")) {
      continue;
    } else if (std::exchange(expects_table, false) && tokens.at_name()) {
      tables.push_back(tokens.table_id());
    } else {
      tokens.skip();
    }
  }
  if (tables.size() > max_written_tables) tables.clear();
  return tables;
}

std::vector<TableId> read_written_tables(Tokens& tokens) {
  if (tokens.accept("WITH")) {
    while (!tokens.at_end() && !tokens.at("UPDATE|DELETE|SELECT")) tokens.skip();
  }
  if (tokens.accept("LOAD")) {
    while (!tokens.at_end() && !tokens.accept("INTO TABLE")) tokens.skip();
    return {tokens.table_id()};
  }
  const bool one_table = tokens.accept("INSERT|REPLACE");
  if (!one_table && !tokens.accept("UPDATE|DELETE")) return {};
  while (tokens.accept("LOW_PRIORITY|HIGH_PRIORITY|DELAYED|IGNORE|INTO") || (!one_table && tokens.accept("QUICK"))) {
  }
  return one_table ? std::vector{tokens.table_id()} : read_table_references(tokens);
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
    effect.tables = read_written_tables(body);
    if (!body.error().empty()) effect.tables.clear();
  } else if (!tokens.at_end() &&
             !tokens.at("GRANT|REVOKE|SET|FLUSH|ANALYZE|OPTIMIZE|REPAIR|CHECK|INSTALL|UNINSTALL|RELEASE|USE|CACHE|LOAD|"
                        "LOCK|UNLOCK|RESET|PURGE")) {
    tokens.fail_expecting("a known statement");
  }
}

}  // namespace highwater::connect::mysql_schema
