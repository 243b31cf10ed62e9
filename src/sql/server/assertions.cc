#include <fmt/core.h>

#include "common/foundation/base/whole_number.h"
#include "common/io/linux/wait.h"
#include "sql/formats/registry_denial.h"
#include "sql/server/statements.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t default_timeout_ms = 1000;
constexpr std::int64_t max_timeout_ms = 3'600'000;

// Repeats `check`, which returns what is wrong, until that is empty or the statement's time is over.
SqlResult<void> wait_for(const Session& session, const Statement& statement,
                         const std::function<SqlResult<std::string>()>& check) {
  const std::int64_t timeout = statement.timeout.value_or(default_timeout_ms);
  if (timeout > max_timeout_ms) return invalid("TIMEOUT may be at most one hour.", statement.position);
  for (const Instant deadline = io::deadline_after(kafka::Milliseconds(timeout));;) {
    HW_ASSIGN(const std::string problem, check());
    if (problem.empty()) return {};
    if (io::has_passed(deadline) || session.exchange->wait_closed(Duration::from_ms(100))) return invalid(problem);
  }
}

std::string existence_problem(const Statement& statement, const std::string& what, bool exists) {
  if (exists != statement.negated) return "";
  return what + (exists ? " exists." : " does not exist.");
}

SqlResult<bool> schema_exists(serde::Registry& registry, const Statement& statement) {
  const auto id = static_cast<std::int32_t>(statement.schema_id.value_or(0));
  auto found = statement.schema_id ? registry.by_id(id, statement.name) : registry.by_version(statement.name);
  if (found && statement.schema_id && !statement.name.empty()) {
    const serde::SchemaText text{found->schema->format(), found->schema->canonical(), found->references};
    found = registry.lookup(statement.name, text);
  }
  if (found || found.error().kind == serde::Error::Kind::not_found) return found.has_value();
  const bool is_denied = lacks_permission(found.error());
  return std::unexpected(Error{is_denied ? ErrorKind::denied : ErrorKind::unavailable, found.error().text});
}

}  // namespace

SqlResult<Json> assert_topic(Session& session, const Statement& statement) {
  std::map<std::string, std::int32_t> wanted;
  for (const WithProperty& property : statement.properties) {
    const std::string name = upper_case(property.name);
    const auto number = whole_number<std::int32_t>(property.value->text);
    if (!number || statement.negated || (name != "PARTITIONS" && name != "REPLICAS"))
      return invalid(
          "ASSERT TOPIC accepts only the properties PARTITIONS and REPLICAS, with integer values, and none with NOT "
          "EXISTS.",
          property.position);
    wanted[name] = *number;
  }
  ClusterEnvironment environment(*session.clients, nullptr);
  HW_TRY(wait_for(session, statement, [&]() -> SqlResult<std::string> {
    HW_ASSIGN(const std::optional<TopicSettings> topic, environment.describe_topic(statement.name));
    for (const auto& [name, number] : wanted) {
      if (!topic) break;
      const std::int32_t actual = name == "PARTITIONS" ? topic->partitions : topic->replicas;
      if (actual != number) return fmt::format("Topic {} has {}={}, not {}.", statement.name, name, actual, number);
    }
    return existence_problem(statement, "Topic " + statement.name, topic.has_value());
  }));
  return entity("assert_topic", statement, {{"topicName", statement.name}, {"exists", !statement.negated}});
}

SqlResult<Json> assert_schema(Session& session, const Statement& statement) {
  const RegistryPtr& registry = session.registry;
  if (!registry) return invalid("ASSERT SCHEMA needs ksql.schema.registry.url in the server's properties file.");
  if (statement.schema_id > INT32_MAX) return invalid("The schema id is too large.", statement.position);
  HW_TRY(wait_for(session, statement, [&]() -> SqlResult<std::string> {
    HW_ASSIGN(const bool exists, schema_exists(*registry, statement));
    return existence_problem(statement, "The schema", exists);
  }));
  return entity("assert_schema", statement,
                {{"subject", statement.name.empty() ? Json() : Json(statement.name)},
                 {"id", statement.schema_id ? Json(*statement.schema_id) : Json()},
                 {"exists", !statement.negated}});
}

}  // namespace highwater::sql
