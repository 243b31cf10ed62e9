// ACLs, SCRAM users and client quotas.
#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "client/internal/admin.h"
#include "client/internal/rights.h"
#include "common/foundation/crypto/scram.h"
#include "common/protocol/api/acl_names.h"
#include "console/api.h"

namespace highwater::console {
namespace {

namespace names = api::acl_names;
namespace rights = client::rights;

constexpr std::int32_t scram_iterations = 8192;

// The values before `first` are wildcards of filters. With them, deleting one ACL could delete many.
template <class Enum>
Enum read_acl_name(Input& input, const Json& entry, std::string_view key, std::span<const std::string_view> all,
                   Enum first) {
  const auto allowed = all.subspan(static_cast<std::size_t>(first));
  const auto found = std::ranges::find(allowed, input.text(entry, key));
  if (found != allowed.end()) return static_cast<Enum>(std::to_underlying(first) + (found - allowed.begin()));
  input.reject(fmt::format("\"{}\" must be one of {}.", key, fmt::join(allowed, ", ")));
  return first;
}

std::string_view acl_name(std::span<const std::string_view> all, auto value) {
  return names::name_of(all, std::to_underlying(value));
}

Reply get_acls(Call& call) {
  HW_ASSIGN(const auto acls, checked(call.admin().list_acls()));
  Json list = Json::array();
  for (const kafka::Acl& acl : acls)
    list.push(Json::object({{"resource", acl_name(names::resources, acl.resource)},
                            {"name", acl.name},
                            {"pattern", acl_name(names::patterns, acl.pattern)},
                            {"principal", acl.principal},
                            {"host", acl.host},
                            {"operation", acl_name(names::operations, acl.operation)},
                            {"permission", acl_name(names::permissions, acl.permission)}}));
  return list;
}

// `unknown` if there is no such name.
template <class Enum>
Enum find_acl_name(std::span<const std::string_view> all, std::string_view name) {
  const auto found = std::ranges::find(all, name);
  return static_cast<Enum>(found == all.end() ? 0 : found - all.begin());
}

Reply get_explanation(Call& call) {
  Input& input = call.input;
  rights::Question question{find_acl_name<api::AclResource>(names::resources, input.required_query("resource")),
                            input.required_query("name")};
  if (const std::string name = input.query("operation"); !name.empty())
    question.operation = find_acl_name<api::AclOperation>(names::operations, name);
  if (const std::string user = input.query("user"); !user.empty())
    question.principal = rights::with_type("User:", user);
  if (const std::string groups = input.query("groups"); !groups.empty())
    question.groups = rights::group_principals(groups);
  if (const std::string host = input.query("host"); !host.empty()) question.host = host;
  if (const auto valid = rights::check(question); !valid) input.reject(valid.error().text + ".");
  if (input.failed()) return input.error();
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  HW_ASSIGN(const auto explanation, checked(body.run("Reading the ACLs", rights::ask(body.handle(), question))));
  Json verdicts = Json::array();
  for (const rights::Verdict& verdict : explanation.verdicts)
    verdicts.push(Json::object({{"principal", verdict.principal},
                                {"host", verdict.host},
                                {"operation", acl_name(names::operations, verdict.operation)},
                                {"answer", rights::name_of(verdict.answer)},
                                {"reason", verdict.reason}}));
  return Json::object({{"verdicts", verdicts}, {"notes", json_array(explanation.notes)}});
}

Reply get_warnings(Call& call) {
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  HW_ASSIGN(auto acls,
            checked(body.run("Reading the ACLs", client::admin::describe_acls(body.handle(), std::nullopt))));
  HW_ASSIGN(const auto warnings,
            checked(body.run("Checking the ACLs", rights::check_acls(body.handle(), std::move(acls)))));
  return json_array(warnings);
}

Reply change_acls(decltype(&kafka::Admin::create_acls) change, std::string_view action, Call& call) {
  using kafka::Acl;
  Input& input = call.input;
  if (change == &kafka::Admin::create_acls)
    for (const Json& entry : input.list(input.body(), "acls"))
      for (const char* key : {"name", "principal", "host"}) input.new_name(entry, key);
  std::vector<Acl> acls;
  std::set<std::tuple<Acl::Resource, std::string, Acl::Pattern>> resources;
  for (const Json& entry : input.list(input.body(), "acls")) {
    acls.push_back(
        {read_acl_name(input, entry, "resource", names::resources, Acl::Resource::topic), input.text(entry, "name"),
         read_acl_name(input, entry, "pattern", names::patterns, Acl::Pattern::literal), input.text(entry, "principal"),
         input.text(entry, "host"), read_acl_name(input, entry, "operation", names::operations, Acl::Operation::all),
         read_acl_name(input, entry, "permission", names::permissions, Acl::Permission::deny)});
    resources.emplace(acls.back().resource, acls.back().name, acls.back().pattern);
  }
  if (resources.empty() || resources.size() > 1000) input.reject("\"acls\" needs entries for 1 to 1000 resources.");
  if (input.failed()) return input.error();
  for (const Acl& acl : acls)
    call.audit(action,
               fmt::format("{} {} from {} to {} {} {} {}", acl_name(names::permissions, acl.permission), acl.principal,
                           acl.host, acl_name(names::operations, acl.operation), acl_name(names::patterns, acl.pattern),
                           acl_name(names::resources, acl.resource), acl.name));
  return changed((call.admin().*change)(acls));
}

Reply get_users(Call& call) {
  HW_ASSIGN(const auto users, checked(call.admin("Listing users").describe_scram_users()));
  Json list = Json::array();
  for (const auto& [name, credentials] : users)
    for (const auto& [mechanism, iterations] : credentials)
      list.push(Json::object({{"name", name}, {"mechanism", mechanism}, {"iterations", iterations}}));
  return list;
}

std::string read_mechanism(Input& input) {
  std::string mechanism = input.text(input.body(), "mechanism");
  if (!crypto::scram_mechanism(std::string_view(mechanism)))
    input.reject("\"mechanism\" must be SCRAM-SHA-256 or SCRAM-SHA-512.");
  return mechanism;
}

// Quotas and credentials name a user without the type that ACLs have.
void check_new_user(Input& input, const Json& object, std::string_view key) {
  const std::string name = input.new_name(object, key);
  if (name.starts_with("User:")) input.reject("Give the user's name without \"User:\", which only ACLs have.");
  if (name.starts_with("Group:")) input.reject("Only ACLs can name a group. Give the name of a user.");
}

// Sets the password for every mechanism that the user has, or the old one would still work. `mechanism` adds one.
Reply put_user(Call& call) {
  Input& input = call.input;
  const Json& body = input.body();
  const std::string name = input.text(body, "name");
  const std::string password = input.text(body, "password");
  const std::string added = body["mechanism"].is_null() ? "" : read_mechanism(input);
  if (input.failed()) return input.error();
  call.audit("SET PASSWORD", added.empty() ? name : fmt::format("{} ({})", name, added));
  HW_ASSIGN(auto users, checked(call.admin("Reading the user's credentials").describe_scram_users()));
  std::map<std::string, std::int32_t> iterations;  // by mechanism
  for (const kafka::ScramFacts& credential : users[name]) iterations[credential.mechanism] = credential.iterations;
  if (iterations.empty() && added.empty())
    return refuse(404, fmt::format("User '{}' has no password. To add one, give its \"mechanism\".", name));
  if (iterations.empty()) check_new_user(input, body, "name");
  if (input.failed()) return input.error();
  if (!iterations.empty() && call.request.query_flag("if_new"))
    return refuse(409, fmt::format("User '{}' exists already.", name));
  if (!added.empty()) iterations.emplace(added, scram_iterations);
  // A request may name a user only once.
  std::string done;
  for (const auto& [mechanism, count] : iterations) {
    auto result = call.admin(fmt::format("{}Setting the password for {}", done, mechanism))
                      .set_scram_password(name, mechanism, password, count);
    HW_TRY(changed(result));
    done += fmt::format("Only {} has the new password. ", mechanism);
  }
  return Json::object();
}

Reply remove_user(Call& call) {
  const std::string name = call.input.text(call.input.body(), "name");
  const std::string mechanism = read_mechanism(call.input);
  if (call.input.failed()) return call.input.error();
  call.audit("DELETE PASSWORD", fmt::format("{} ({})", name, mechanism));
  return changed(call.admin("Deleting the password").delete_scram_password(name, mechanism));
}

Json entity_json(const kafka::QuotaEntity& entity) {
  Json json = Json::object();
  for (const auto& [type, name] : entity) json.add(type, json_or_null(name));
  return json;
}

Reply get_quotas(Call& call) {
  const std::vector<std::string> kinds[] = {{"user"}, {"user", "client-id"}, {"client-id"}, {"ip"}};
  Json list = Json::array();
  for (const auto& types : kinds) {
    HW_ASSIGN(const auto entries, checked(call.admin().list_quotas(types)));
    for (const kafka::QuotaFacts& entry : entries) {
      Json quotas = Json::object();
      for (const auto& [key, value] : entry.quotas) quotas.add(key, value);
      list.push(Json::object({{"entity", entity_json(entry.entity)}, {"quotas", quotas}}));
    }
  }
  return list;
}

using QuotaValues = std::map<std::string, std::optional<double>>;

QuotaValues read_quotas(Input& input, std::string_view member) {
  QuotaValues values;
  for (const auto& [key, value] : input.members(input.body(), member)) {
    if (!value.is_number() && !value.is_null()) input.reject("A quota must be a number or null.");
    values[key] = value.as_double();
  }
  return values;
}

// The brokers store any name, also one that no client can have.
void check_new_entity(Input& input, const kafka::QuotaEntity& entity) {
  const Json& names = input.body()["entity"];
  for (const auto& [type, name] : entity) {
    if (!name) continue;
    if (name == "*" || name == "<default>")
      input.reject(fmt::format("'{}' is no wildcard here. The default for all has no name.", *name));
    if (type == "user") {
      check_new_user(input, names, type);
    } else if (!name->empty()) {
      input.new_name(names, type);
    }
  }
}

// A null name is the default entity, and a null value removes the quota. `expected` has the values that the caller saw.
Reply patch_quotas(Call& call) {
  Input& input = call.input;
  kafka::QuotaEntity entity;
  for (const auto& member : input.members(input.body(), "entity")) entity[member.key] = input.optional_text(member);
  const QuotaValues changes = read_quotas(input, "quotas"), expected = read_quotas(input, "expected");
  if (entity.empty() || changes.empty()) input.reject("\"entity\" and \"quotas\" are required.");
  if (input.failed()) return input.error();
  call.audit("CHANGE QUOTAS", entity_json(entity).dump());
  HW_ASSIGN(const kafka::Quotas current, checked(call.admin().describe_quotas(entity)));
  if (current.empty()) check_new_entity(input, entity);
  if (input.failed()) return input.error();
  for (const auto& [key, seen] : expected) {
    const auto now = current.contains(key) ? std::optional(current.at(key)) : std::nullopt;
    if (now != seen)
      return refuse(409, fmt::format("Somebody else has {}, so nothing was saved. Open the quota again.",
                                     now ? fmt::format("set {} to {}", key, *now) : "removed " + key));
  }
  return changed(call.admin().change_quotas(entity, changes));
}

}  // namespace

void add_security_routes(Api& api) {
  const http::Accepts acls{.members = "acls{resource name pattern principal host operation permission}"};
  api.add("GET", "/acls", get_acls);
  api.add("GET", "/acls/explanation", get_explanation, {.parameters = "resource name operation user groups host"});
  api.add("GET", "/acls/warnings", get_warnings);
  api.add("POST", "/acls", std::bind_front(change_acls, &kafka::Admin::create_acls, "CREATE ACL"), acls);
  api.add("DELETE", "/acls", std::bind_front(change_acls, &kafka::Admin::delete_acls, "DELETE ACL"), acls);
  api.add("GET", "/users", get_users);
  api.add("PUT", "/users", put_user, {.parameters = "if_new:bool", .members = "name mechanism password"});
  api.add("DELETE", "/users", remove_user, {.members = "name mechanism"});
  api.add("GET", "/quotas", get_quotas);
  api.add("PATCH", "/quotas", patch_quotas, {.members = "entity quotas expected"});
}

}  // namespace highwater::console
