#include "connect/connectors/mysql/source/definition_check.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/remedies.h"
#include "connect/connectors/mysql/schema/names.h"
#include "connect/connectors/mysql/source/transaction_reader.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::Effect;

constexpr int max_checks = 20;
constexpr std::size_t max_later_bytes = 256 << 20;

std::size_t bytes_of(const Statement& statement) { return sizeof(statement) + statement.sql.size(); }

// Sizes are left to the table maps, which have them. The spelling of a statement and of SHOW CREATE TABLE differ.
bool has_same_values(const mysql_schema::Column& left, const mysql_schema::Column& right) {
  const auto charset = [](const mysql_schema::Column& column) {
    return column.charset == "utf8" ? "utf8mb3" : column.charset;
  };
  const bool is_doubtful = mysql_types::has_doubtful_labels(left) || mysql_types::has_doubtful_labels(right);
  return mysql_schema::same_name(left.name, right.name) && left.type == right.type &&
         left.is_unsigned == right.is_unsigned && left.nullable == right.nullable && charset(left) == charset(right) &&
         (is_doubtful || left.labels == right.labels);
}

}  // namespace

bool has_same_rows(const mysql_schema::Table* left, const mysql_schema::Table* right) {
  if (left == nullptr || right == nullptr) return left == right;
  return std::ranges::equal(left->columns, right->columns, has_same_values) &&
         std::ranges::equal(left->key, right->key, mysql_schema::same_name);
}

TaskResult<DefinitionCheck::Present> DefinitionCheck::read_tables(mysql::Connection& connection,
                                                                  std::span<const TableId> tables) const {
  Present present;
  for (const TableId& id : tables) {
    HW_ASSIGN(present[id], read_table(connection, id, server_.dialect));
  }
  return present;
}

// DDL writes to the binlog while it locks its table, so definitions that are equal before and after are those at `end`.
TaskResult<> DefinitionCheck::ask(std::span<const TableId> tables, const Position& position) {
  const auto is_same = [](const auto& left, const auto& right) {
    return left.second && right.second ? is_same_definition(left.second->ddl, right.second->ddl)
                                       : !left.second && !right.second;
  };
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(present_, read_tables(connection, tables));
  for (int attempt = 0; attempt < max_checks; ++attempt) {
    HW_ASSIGN(const Position end, read_log_end(connection));
    HW_ASSIGN(Present again, read_tables(connection, tables));
    if (std::ranges::equal(present_, again, is_same)) return read_statements(position, end.at);
    present_ = std::move(again);
  }
  return retriable("The table " + tables.front().to_string() + " was altered during every check of its definition");
}

TaskResult<> DefinitionCheck::read_statements(const Position& from, const Coordinates& to) {
  for (; !later_.empty() && later_.front().first < from.at; later_.pop_front())
    later_bytes_ -= bytes_of(later_.front().second);
  const auto on_statement = [&](const Statement& statement, const Coordinates& at) {
    const auto effect = mysql_schema::Catalog(server_.dialect).apply(statement.sql, statement.session);
    if (!effect || later_bytes_ > max_later_bytes || (effect->kind == Effect::Kind::dml && effect->unknown.empty()))
      return;
    later_bytes_ += bytes_of(statement);
    later_.emplace_back(at, statement);
  };
  const bool continues = !searched_.file.empty() && searched_ > from.at;
  HW_TRY(scan_log(continues ? Position{.at = searched_, .server = server_.identity} : from, to,
                  {.on_statement = on_statement}, options_, context_));
  searched_ = to;
  if (later_bytes_ <= max_later_bytes) return {};
  return fatal("A table definition cannot be checked, because more than 256 MiB of DDL follow " + from.at.text() +
               "; " + std::string(capture::reset_remedy));
}

DefinitionCheck::Verdict DefinitionCheck::judge(mysql_schema::Catalog catalog, TemporaryTables temporary_tables) const {
  const auto is_asked = [&](const auto& table) { return present_.contains(table->id); };
  for (const auto& [at, statement] : later_) {
    if (temporary_tables.follow(statement, at).value_or(false)) continue;
    const auto effect = catalog.apply(statement.sql, statement.session);
    if (effect && std::ranges::any_of(effect->removed, is_asked)) return Verdict::unknown;
  }
  Verdict verdict = Verdict::agrees;
  for (const auto& [id, present] : present_) {
    if (present && !has_same_rows(catalog.find(id).get(), present->table.get())) return Verdict::differs;
    if (!present) verdict = Verdict::unknown;
  }
  return verdict;
}

}  // namespace highwater::connect::mysql_source
