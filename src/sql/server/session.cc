#include "sql/server/session.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/http/server/json_body.h"
#include "sql/pgwire/results.h"
#include "sql/plan/event_time.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/errors.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_statements = 10'000;
constexpr std::size_t max_variables = 1000;
constexpr std::size_t max_written_partitions = 100'000;
constexpr std::size_t bytes_per_token = 256;  // of a syntax tree

SqlResult<void> checked(const Result<void, http::Rejection>& reserved) {
  if (!reserved) return rejected(reserved.error());
  return {};
}

std::size_t memory_of(const Json& json) {
  std::size_t bytes = sizeof(Json::Member) + json.text().size();
  for (const Json& item : json.items()) bytes += memory_of(item);
  for (const auto& [key, value] : json.members()) bytes += key.size() + memory_of(value);
  return bytes;
}

// An estimate. Each character that a variable inserts may be a token.
std::size_t memory_of(std::string_view statement, const Variables& variables) {
  std::size_t tokens = 0;
  for (Lexer lexer(statement); lexer.next().kind != TokenKind::end;) ++tokens;
  std::size_t longest = 0;
  for (const auto& [name, value] : variables) longest = std::max(longest, value.size());
  tokens += longest * static_cast<std::size_t>(std::ranges::count(statement, '$'));
  return 4 * statement.size() + bytes_per_token * std::min(tokens, max_statement_bytes / 2);
}

// It keeps the state whose texts it returns.
ViewLookup views_of(const Session& session) {
  return [&session, latest = LogStatePtr()](const std::string& name) mutable {
    const Catalog& known = session.engine().catalog();
    if (known.has_relation(name) || name.starts_with("PG_") || name.starts_with("INFORMATION_SCHEMA."))
      return known.view_lookup()(name);
    // Another server may have created it a moment ago.
    if (!latest) latest = session.backend.commands.latest_state().value_or(session.state);
    return (latest->sequence > session.state->sequence ? latest : session.state)->engine.catalog().view_lookup()(name);
  };
}

ServerSettings with_owners(ServerSettings settings, Owners* owners) {
  settings.registry_for = [owners](const PersistentQuery& query) { return owners->registry_for(query); };
  return settings;
}

SqlResult<std::span<const Json::Member>> scalars_of(const Json& body, std::string_view name) {
  const Json& object = body[name];
  bool is_valid = (object.is_object() || object.is_null()) && object.size() <= max_variables;
  for (const Json::Member& member : object.members())
    is_valid = is_valid && !member.value.is_array() && !member.value.is_object();
  if (is_valid) return object.members();
  return invalid(
      fmt::format("'{}' must be an object of at most {} strings, numbers or booleans.", name, max_variables));
}

streams::CutLog::Options cut_log_options(const ServerSettings& settings, const Logger& log) {
  kafka::NewTopic topic{.name = settings.cuts_topic()};
  if (settings.command_replicas > 0) topic.replicas = static_cast<std::int16_t>(settings.command_replicas);
  return {settings.runtime, settings.client, std::move(topic),
          [log](const std::string& text) { log.warn("{}", text); }};
}

SqlResult<kafka::Offsets> written_offsets_of(const Json& object) {
  kafka::Offsets ends;
  for (const auto& [name, value] : object.members()) {
    const std::size_t slash = name.rfind('/');
    const auto index = whole_number<std::int32_t>(std::string_view(name).substr(slash + 1));
    if (const auto end = value.as_int(); slash != std::string::npos && index && end)
      ends[{name.substr(0, slash), *index}] = *end;
  }
  if (object.is_object() && ends.size() == object.size() && ends.size() <= max_written_partitions) return ends;
  return invalid(
      fmt::format(R"('writtenOffsets' must be an object of at most {} members such as "TOPIC/PARTITION": OFFSET.)",
                  max_written_partitions));
}

}  // namespace

Backend::Backend(ServerSettings read_settings, ClientsPtr own, services::Context& service)
    : context(service),
      settings(with_owners(std::move(read_settings), &owners)),
      own_clients(std::move(own)),
      clients(settings.client, settings.runtime),
      registry(settings.registry),
      peers(context.peer_client_options()),
      connect(settings.connect),
      processing_log(settings.processing_log, own_clients, context.log()),
      commands(settings, context.log()),
      owners(context, settings, commands, registry),
      servers(settings, context.log()),
      cuts(cut_log_options(settings, context.log())),
      queries(settings, commands, processing_log, servers, cuts, context.log()),
      stalls(commands, queries, cuts),
      open_queries(settings),
      push_state{settings.push_state_bytes} {}

SqlResult<Session> Session::open(Backend& backend, const http::ExchangePtr& exchange, const Json& body) {
  const services::UserPtr user = services::user_of(exchange->request());
  HW_ASSIGN(const ClientsPtr clients, backend.clients.of(*user));
  Session session{backend, exchange, user, clients, backend.registry.for_user(user), backend.commands.state()};
  for (const char* name : {"streamsProperties", "properties"}) {
    HW_ASSIGN(const auto members, scalars_of(body, name));
    for (const auto& [key, value] : members)
      if (!value.is_null()) HW_TRY(set_property(session.overrides, key, value.text()));
  }
  HW_ASSIGN(const auto members, scalars_of(body, "sessionVariables"));
  for (const auto& [key, value] : members) session.variables[upper_case(key)] = value.text();
  session.reports_offsets = body.contains("writtenOffsets");
  if (session.reports_offsets) {
    HW_ASSIGN(const kafka::Offsets written, written_offsets_of(body["writtenOffsets"]));
    session.changes->note_written(written);
  }
  const std::int64_t wanted = body["commandSequenceNumber"].as_int().value_or(-1);
  if (wanted > session.state->sequence || !backend.commands.replayed()) HW_TRY(session.refresh());
  if (wanted > session.state->sequence) return unavailable(fmt::format("There is no command number {} yet.", wanted));
  return session;
}

SqlResult<void> Session::refresh() {
  HW_ASSIGN(state, backend.commands.latest_state());
  return {};
}

Properties with_defaults(Properties all, const Engine& engine, const ServerSettings& settings) {
  all.erase(std::string(owner_property));
  all.erase(std::string(recency_property));
  for (const auto& [name, value] : engine.system_properties())
    if (const auto rule = find_property(name)) all.emplace((*rule)->name, (*rule)->check(value).value_or(value));
  // The file's other streams settings are not stored with a query, so that a restart can change them.
  for (const auto& [name, value] : settings.query_defaults)
    if (name.starts_with("ksql.") || name == "auto.offset.reset" || name == state_ttl_property)
      all.emplace(name, value);
  return all;
}

Properties Session::properties() const { return with_defaults(overrides, engine(), backend.settings); }

SqlResult<Statement> Session::parse(const StatementText& text) const {
  HW_TRY(checked(memory->resize(memory_of(text.text, variables))));
  const bool substitutes = is_enabled(properties(), "ksql.variable.substitution.enable");
  return parse_statement(text, substitutes ? &variables : nullptr, views_of(*this));
}

pg::PgResult<pg::ParsedStatement> Session::parse_postgres(std::string_view text, pg::Parameters parameters) const {
  std::size_t count = 0;
  for (Lexer lexer(text, Spelling::postgres); lexer.next().kind != TokenKind::end;) ++count;
  // A command has a second tree.
  if (const auto fits = checked(memory->resize((4 * text.size()) + (2 * bytes_per_token * count))); !fits)
    return std::unexpected(pg::error_in(text, fits.error()));
  HW_ASSIGN(TokenList tokens, pg::read_tokens(text, count));
  return pg::parse(std::move(tokens), *binding,
                   {parameters, views_of(*this), [this](std::size_t bytes) { return checked(memory->grow(bytes)); }});
}

SqlResult<void> Session::append(Json& list, Json item) const {
  HW_TRY(checked(memory->grow(memory_of(item))));
  list.push(std::move(item));
  return {};
}

http::Headers Session::forwarded_headers() const {
  http::Headers headers = {{"Content-Type", "application/json"}};
  if (const auto authorization = exchange->request().header("Authorization"); authorization && !user->is_anonymous())
    headers.push_back({"Authorization", std::string(*authorization)});
  return headers;
}

SqlResult<void> Session::require_control(const std::string& owner) const {
  HW_ASSIGN(const bool is_owner, is_or_is_in(*user, owner));
  if (owner.empty() || is_owner) return {};
  return require(*user, api::AclOperation::alter_configs, backend.settings.command_topic());
}

SqlResult<DefinedFunctions> Session::visible_functions() const {
  std::map<std::string, bool> by_owner;  // a group costs a request
  DefinedFunctions visible;
  for (const auto& [name, function] : engine().catalog().functions) {
    const auto [entry, is_new] = by_owner.try_emplace(engine().function_owner(name));
    if (is_new) {
      HW_ASSIGN(entry->second, is_granted(require_control(entry->first)));
    }
    if (entry->second) visible.emplace(name, function);
  }
  return visible;
}

SqlResult<void> Session::require_command_permission() const {
  return require(*user, backend.settings.command_permission, backend.settings.command_topic());
}

bool changes_session(StatementKind kind) { return kind >= StatementKind::set && kind <= StatementKind::undefine; }

SqlResult<void> apply_to_session(const Statement& statement, Properties& overrides, Variables& variables) {
  const StatementKind kind = statement.kind;
  if (kind == StatementKind::set) HW_TRY(set_property(overrides, statement.name, statement.value));
  if (kind == StatementKind::unset) {
    HW_ASSIGN(const PropertyRule* rule, find_property(statement.name));
    overrides.erase(std::string(rule->name));
  }
  if (kind == StatementKind::define) variables[upper_case(statement.name)] = statement.value;
  if (kind == StatementKind::undefine) variables.erase(upper_case(statement.name));
  return {};
}

std::string with_session_members(std::string_view own) {
  return fmt::format(
      "{} streamsProperties properties sessionVariables commandSequenceNumber writtenOffsets requestProperties", own);
}

SqlResult<Json> parse_body(const http::Request& request) {
  auto body = http::parse_json_body(request);
  if (!body) return rejected(body.error());
  if (!body->is_object()) return invalid("The request must be a JSON object.");
  return std::move(*body);
}

SqlResult<std::vector<StatementText>> statements_of(const http::Request& request, const Json& body) {
  const Json& script = body[body.contains("sql") ? "sql" : "ksql"];
  if (!script.is_string()) return invalid(R"(The request needs the statements as a string in "ksql" or "sql".)");
  const auto most = static_cast<std::size_t>(std::ranges::count(script.text(), ';')) + 1;
  HW_TRY(checked(request.reserve(3 * most * sizeof(StatementText))));  // a vector doubles
  std::vector<StatementText> statements = split_statements(script.text());
  if (statements.size() <= max_statements) return statements;
  return invalid(fmt::format("A request may have at most {} statements.", max_statements));
}

Json entity(std::string_view type, const Statement& statement, std::initializer_list<Json::Member> members) {
  Json json = Json::object({{"@type", type}, {"statementText", statement.text}});
  for (const auto& [key, value] : members) json.add(key, value);
  json.add("warnings", Json::array());
  return json;
}

Json list_entity(std::string_view type, const Statement& statement, std::string_view name, Json value) {
  Json json = entity(type, statement);
  json.add(name, std::move(value));
  return json;
}

}  // namespace highwater::sql
