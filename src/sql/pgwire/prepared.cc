#include "sql/pgwire/prepared.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "sql/syntax/parser.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_name_bytes = 256;

PgResult<void> check_room(const std::string& name, std::size_t count, std::size_t limit, std::string_view what) {
  if (name.empty() || (name.size() <= max_name_bytes && count < limit)) return {};
  return pg_error(
      sqlstate::program_limit,
      fmt::format("A connection may have at most {} {}, with names of up to {} bytes.", limit, what, max_name_bytes));
}

}  // namespace

void Prepared::count() {
  const std::size_t bytes =
      sizeof(Prepared) + max_name_bytes + text.size() + columns.size() + sizeof(Oid) * types.size();
  total += bytes - std::exchange(counted, bytes);
}

std::vector<Oid> Prepared::parameter_types() const {
  std::vector<Oid> all = types;
  all.resize(parameters, oids::unspecified);
  return all;
}

PgResult<void> Script::assign(std::string_view text, Encoding encoding) {
  HW_ASSIGN(rest.tail(), to_utf8(text, oids::text, Format::text, encoding));
  return is_utf8(rest.view()) ? PgResult<void>() : pg_error(sqlstate::invalid_encoding, "The query is not UTF-8.");
}

PgResult<PreparedPtr> PreparedObjects::take_statement(Script& script) {
  // The window bounds the work of one step.
  const std::string_view window = script.rest.view().substr(0, 2 * max_statement_bytes);
  const ScriptPart part = first_statement(window);
  const std::size_t end = part.offset + part.statement.size();
  if (end > max_statement_bytes ||
      (window.size() < script.rest.view().size() && !PgLexer(window.substr(end)).next().is(";")))
    return pg_error(sqlstate::program_limit,
                    fmt::format("The statement is longer than {} bytes.", max_statement_bytes));
  auto statement = std::make_shared<Prepared>(prepared_bytes_);
  HW_ASSIGN(statement->kind, classify(part.statement));
  statement->text = part.statement;
  statement->parameters = part.parameters;
  if (!part.statement.empty()) script.characters_before += count_characters(window.substr(0, part.offset));
  statement->characters_before = script.characters_before;
  if (PgLexer(part.statement).next().is("copy")) {
    if (part.parameters > 0) return pg_error(sqlstate::undefined_parameter, "COPY has no parameters.");
    HW_ASSIGN(CopyStatement copy, parse_copy(part.statement));
    statement->text = std::move(copy.query);
    statement->copy = std::move(copy.options);
    statement->characters_before += count_characters(part.statement.substr(0, copy.offset));
  }
  script.characters_before += count_characters(part.statement);
  script.rest.consume(end);
  return statement;
}

PgResult<std::string> PreparedObjects::parse(FieldReader& in, Encoding encoding) {
  const std::string name(in.text());
  const std::string_view text = in.text();
  std::vector<Oid> types = read_oids(in);
  if (name.empty()) statements_.erase(name);
  HW_TRY(check_complete(in));
  Script script;
  HW_TRY(script.assign(text, encoding));
  HW_TRY(check_room(name, statements_.size(), max_prepared_statements, "prepared statements"));
  if (statements_.contains(name))
    return pg_error(sqlstate::duplicate_statement, "The prepared statement exists already.");
  HW_ASSIGN(const PreparedPtr statement, take_statement(script));
  HW_ASSIGN(const PreparedPtr second, take_statement(script));
  if (second->kind != StatementClass::empty)
    return pg_error(sqlstate::syntax_error, "Only one statement can be prepared at a time.");
  std::ranges::replace(types, oids::unknown, oids::unspecified);
  statement->parameters = std::max(statement->parameters, types.size());
  statement->types = std::move(types);
  statement->count();
  statements_[name] = statement;
  return name;
}

PgResult<PreparedPtr> PreparedObjects::find_statement(std::string_view name) const {
  if (const auto found = statements_.find(name); found != statements_.end()) return found->second;
  return pg_error(sqlstate::unknown_statement, "The prepared statement does not exist.");
}

PgResult<PortalPtr> PreparedObjects::find_portal(std::string_view name) const {
  if (const auto found = portals_.find(name); found != portals_.end()) return found->second;
  return pg_error(sqlstate::unknown_portal, "The portal does not exist.");
}

PgResult<void> PreparedObjects::bind(std::string_view body) {
  FieldReader in(body);
  const std::string name(in.text());
  const std::string_view source = in.text();
  const std::string_view rest = in.bytes(body.size() - name.size() - source.size() - 2);
  HW_TRY(check_complete(in));
  HW_ASSIGN(const PreparedPtr statement, find_statement(source));
  HW_ASSIGN(const Arguments arguments, Arguments::parse(rest));
  if (arguments.parameters.size() != statement->parameters)
    return pg_error(sqlstate::protocol_violation, fmt::format("Bind has {} parameters, but the statement needs {}.",
                                                              arguments.parameters.size(), statement->parameters));
  HW_TRY(check_room(name, portals_.size(), max_portals, "portals"));
  if (!name.empty() && portals_.contains(name))
    return pg_error(sqlstate::duplicate_portal, "The portal exists already.");
  portals_[name] = std::make_shared<Portal>(Portal{statement, std::string(rest)});
  return {};
}

PortalPtr PreparedObjects::bind_simple(PreparedPtr statement) {
  return portals_[""] = std::make_shared<Portal>(Portal{.statement = std::move(statement), .owes_description = true});
}

void PreparedObjects::close_named_statements() {
  std::erase_if(statements_, [](const auto& entry) { return !entry.first.empty(); });
}

void PreparedObjects::close_portal(const PortalPtr& portal) {
  std::erase_if(portals_, [&](const auto& entry) { return entry.second == portal; });
}

void PreparedObjects::expire_portals(Instant now, Duration timeout) {
  for (const auto& [name, portal] : portals_)
    if (portal->reply && now >= portal->last_read + timeout && !portal->reply->is_complete())
      *portal = {.statement = portal->statement, .phase = Portal::Phase::expired};
}

std::size_t PreparedObjects::memory_bytes() const {
  std::size_t bytes = prepared_bytes_;
  for (const auto& [name, portal] : portals_) bytes += portal->memory_bytes();
  return bytes;
}

}  // namespace highwater::sql::pg
