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
  const std::size_t bytes = sizeof(Prepared) + max_name_bytes + text.size() + columns.size() +
                            sizeof(Oid) * types.size() + (declare ? declare->name.size() : 0) +
                            (fetch ? fetch->cursor.size() : 0);
  total += bytes - std::exchange(counted, bytes);
}

std::vector<Oid> Prepared::parameter_types() const {
  std::vector<Oid> all = types;
  all.resize(parameters, oids::unspecified);
  return all;
}

PgResult<std::optional<Message>> Portal::take_message() {
  std::optional<Message> message = first_message(received.view());
  while (!message) {
    if (failure) return std::unexpected(*failure);
    const std::size_t before = received.view().size();
    HW_TRY(reply->read(received.tail()));
    if (received.view().size() == before) return std::nullopt;
    message = first_message(received.view());
  }
  received.consume(message->whole.size());
  return message;
}

void Portal::finish() {
  phase = Phase::done;
  reply.reset();
  received.clear();
  source.reset();
}

void Portal::fail(PgError error) {
  finish();
  phase = Phase::started;
  failure = std::move(error);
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
      (window.size() < script.rest.view().size() && !Lexer(window.substr(end), Spelling::postgres).next().is(";")))
    return pg_error(sqlstate::program_limit,
                    fmt::format("The statement is longer than {} bytes.", max_statement_bytes));
  auto statement = std::make_shared<Prepared>(prepared_bytes_);
  HW_ASSIGN(statement->kind, classify(part.statement));
  statement->text = part.statement;
  statement->parameters = part.parameters;
  if (!part.statement.empty()) script.characters_before += count_characters(window.substr(0, part.offset));
  statement->characters_before = script.characters_before;
  const Token first = Lexer(part.statement, Spelling::postgres).next();
  if (first.is_any({"fetch", "move"})) {
    HW_ASSIGN(statement->fetch, parse_fetch(part.statement));
  } else if (first.is("declare")) {
    HW_ASSIGN(DeclareStatement declare, parse_declare(part.statement));
    statement->text.erase(0, declare.offset);
    statement->declare = std::move(declare.options);
    statement->characters_before += count_characters(part.statement.substr(0, declare.offset));
  } else if (first.is("copy")) {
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
  return pg_error(sqlstate::unknown_portal, "The portal or cursor does not exist.");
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
  HW_TRY(check_room(name, portals_.size(), max_portals, "portals and cursors"));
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

PgResult<void> PreparedObjects::check_new_cursor(const std::string& name) const {
  if (portals_.contains(name)) return pg_error(sqlstate::duplicate_portal, "The cursor exists already.");
  return check_room(name, portals_.size() - portals_.count(""), max_portals, "portals and cursors");
}

void PreparedObjects::add_cursor(const Portal& declaration, std::string_view description, std::size_t depth) {
  const Prepared& declared = *declaration.statement;
  const auto query = std::make_shared<Prepared>(prepared_bytes_);
  query->text = declared.text;
  query->kind = declared.kind;
  query->characters_before = declared.characters_before;
  query->parameters = declared.parameters;
  query->types = declared.types;
  query->columns = column_signature(description);
  query->count();
  portals_[declared.declare.value().name] = std::make_shared<Portal>(Portal{.statement = query,
                                                                            .arguments = declaration.arguments,
                                                                            .description = std::string(description),
                                                                            .cursor = declared.declare,
                                                                            .zone = declaration.zone,
                                                                            .depth = depth,
                                                                            .snapshot = declaration.reply->snapshot()});
}

void PreparedObjects::roll_back_cursors(std::size_t depth) {
  std::erase_if(portals_, [&](const auto& entry) { return entry.second->depth >= std::max<std::size_t>(depth, 1); });
}

void PreparedObjects::leave_blocks(std::size_t depth) {
  for (const auto& [name, portal] : portals_) portal->depth = std::min(portal->depth, depth);
  if (depth == 0)
    std::erase_if(portals_, [](const auto& entry) { return !entry.second->cursor || !entry.second->cursor->is_held; });
}

void PreparedObjects::read_ahead() {
  std::size_t bytes = 0;
  for (const auto& [name, portal] : portals_) bytes += portal->cursor ? portal->received.view().size() : 0;
  for (const auto& [name, portal] : portals_) {
    while (portal->cursor && portal->reply && bytes < max_cursor_bytes) {
      const std::size_t before = portal->received.view().size();
      // A reply that is read beyond its end fails too, but nobody reads that far.
      if (PgResult<void> read = portal->reply->read(portal->received.tail()); !read) {
        portal->failure = std::move(read.error());
        portal->reply.reset();
      }
      if (portal->received.view().size() == before) break;
      bytes += portal->received.view().size() - before;
    }
  }
}

void PreparedObjects::expire_portals(Instant now, Duration timeout) {
  for (const auto& [name, portal] : portals_)
    if (portal->reply && now >= portal->last_read + timeout && !portal->reply->is_complete())
      portal->fail({sqlstate::canceled,
                    "The query was ended, because no rows were fetched for highwater.http.write.timeout.ms."});
}

std::size_t PreparedObjects::memory_bytes() const {
  std::size_t bytes = prepared_bytes_;
  for (const auto& [name, portal] : portals_) bytes += portal->memory_bytes();
  return bytes;
}

}  // namespace highwater::sql::pg
