#include "cli/commands/acl_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/kafka/acls/acls.h"
#include "cli/kafka/acls/wanted_acls.h"
#include "client/rights/questions.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/question.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

template <class... Further>
constexpr auto acl_rules_with(Further... further) {
  return std::array{
      ArgumentRule{"--user", "", Takes::text, Need::none, "A user name, or a principal such as Group:payments."},
      ArgumentRule{"--topic", "", Takes::text, Need::none, "A topic; '*' is the ACL for all topics."},
      ArgumentRule{"--group", "", Takes::text, Need::none, "A consumer, share or streams group."},
      ArgumentRule{"--transactional-id", "", Takes::text, Need::none, "A transactional ID."},
      ArgumentRule{"--cluster", "", Takes::nothing, Need::none, "The cluster."},
      ArgumentRule{"--prefixed", "", Takes::nothing, Need::none, "Treat the resource names as prefixes."},
      ArgumentRule{"--operation", "", Takes::text, Need::none,
                   "Comma-separated operations, such as Read, Write or All."},
      ArgumentRule{"--host", "", Takes::text, Need::none, "The client's IP address."},
      further...,
      server_rule,
      config_rule,
      output_rule};
}
constexpr auto acl_filter_rules = acl_rules_with();
constexpr auto acl_creation_rules = acl_rules_with(
    ArgumentRule{"--producer", "", Takes::nothing, Need::none,
                 "Select the operations that are needed to produce to --topic."},
    ArgumentRule{"--consumer", "", Takes::nothing, Need::none,
                 "Select the operations that are needed to consume from --topic as a member of --group."});
constexpr auto acl_deletion_rules =
    acl_rules_with(ArgumentRule{"--deny", "", Takes::nothing, Need::none, "Delete Deny ACLs instead of Allow ACLs."},
                   ArgumentRule{"--dry-run", "", Takes::nothing, Need::none, "Show the ACLs without deleting them."},
                   no_question_rule);

bool names_resource(const Arguments& arguments) {
  return arguments.has("--topic") || arguments.has("--group") || arguments.has("--transactional-id") ||
         arguments.has("--cluster");
}

// The same request in the options of kafka-acls. `pattern` applies without --prefixed.
Outcome<Options> as_kafka_options(const Arguments& arguments, std::string_view pattern) {
  for (const ArgumentRule& rule : acl_filter_rules)
    for (const std::string& value : arguments.values(rule.name))
      if (list_items(value).empty()) return terse(fmt::format("{} is empty.", rule.name));
  if (arguments.has("--cluster") && arguments.has("--prefixed"))
    return terse("--prefixed does not apply to --cluster.");
  const std::string_view side = arguments.command() == "deny" ? "deny" : "allow";
  std::vector<std::string> words{
      fmt::format("--resource-pattern-type={}", arguments.has("--prefixed") ? "prefixed" : pattern)};
  for (const char* option : {"--topic", "--group", "--transactional-id"})
    for (const std::string& name : arguments.values(option)) words.push_back(fmt::format("{}={}", option, name));
  for (const char* flag : {"--cluster", "--producer", "--consumer"})
    if (arguments.has(flag)) words.emplace_back(flag);
  for (const std::string& user : arguments.values("--user"))
    words.push_back(fmt::format("--{}-principal={}", side,
                                user.starts_with("Group:") ? user : client::rights::with_type("User:", user)));
  for (const std::string& host : arguments.values("--host")) words.push_back(fmt::format("--{}-host={}", side, host));
  for (const std::string& names : arguments.values("--operation"))
    for (std::string& name : list_items(names)) {
      std::erase(name, '_');
      if (find_acl_operation(name) == AclOperation::unknown)
        return terse(
            fmt::format("There is no operation '{}'. Common ones are Read, Write, Describe and All.", shown(name)));
      words.push_back("--operation=" + name);
    }
  return Options::read(acls_option_rules(), words);
}

void keep_rules(AclBindings& bindings, const auto& is_kept) {
  for (auto& [resource, rules] : bindings) std::erase_if(rules, [&](const AclRule& rule) { return !is_kept(rule); });
  std::erase_if(bindings, [](const auto& entry) { return entry.second.empty(); });
}

Outcome<AclBindings> find_acls(Session& session, const Arguments& arguments, std::string_view pattern) {
  HW_ASSIGN(const Options options, as_kafka_options(arguments, pattern));
  HW_ASSIGN(std::set<AclTarget> resources, named_targets(options));
  if (arguments.has("--cluster")) resources.insert({AclResource::cluster, "kafka-cluster", AclPattern::literal});
  HW_ASSIGN(AclBindings found, describe_acls(session, resources));
  if (arguments.has("--prefixed"))
    std::erase_if(found, [](const auto& entry) { return entry.first.pattern != AclPattern::prefixed; });
  const std::vector<std::string> users = options.values("allow-principal"), hosts = options.values("allow-host"),
                                 operations = options.values("operation");
  keep_rules(found, [&](const AclRule& rule) {
    return (users.empty() || std::ranges::count(users, rule.principal) > 0) &&
           (hosts.empty() || std::ranges::count(hosts, rule.host) > 0) &&
           (operations.empty() || std::ranges::count(operations, rule.operation, find_acl_operation) > 0);
  });
  return found;
}

void print_acl_rows(const AclBindings& bindings, Output output) {
  std::vector<Json> rows;
  for (const auto& [resource, rules] : bindings)
    for (const AclRule& rule : rules)
      rows.push_back(Json{{"principal", rule.principal},
                          {"permission", acl_permission_name(std::to_underlying(rule.permission))},
                          {"operation", acl_operation_name(std::to_underlying(rule.operation))},
                          {"resource", acl_resource_name(std::to_underlying(resource.resource))},
                          {"name", resource.name},
                          {"pattern", acl_pattern_name(std::to_underlying(resource.pattern))},
                          {"host", rule.host}});
  write_out(rows.empty() && output == Output::table ? "No ACL matches.\n" : rows_text(rows, output));
}

Outcome<void> check_new_rules(const Arguments& arguments) {
  if (!arguments.has("--user") || !names_resource(arguments))
    return terse("Name a --user, and a resource with --topic, --group, --transactional-id or --cluster.");
  const bool produces = arguments.has("--producer"), consumes = arguments.has("--consumer");
  if ((produces || consumes) == arguments.has("--operation"))
    return terse("Give either --operation, or --producer or --consumer.");
  if (!produces && !consumes) return {};
  if (arguments.command() == "deny")
    return terse("'acl deny' does not accept --producer or --consumer: name each operation with --operation.");
  if (!arguments.has("--topic") || consumes != arguments.has("--group") || arguments.has("--cluster") ||
      (!produces && arguments.has("--transactional-id")))
    return terse("--producer takes --topic and optionally --transactional-id; --consumer takes --topic and --group.");
  return {};
}

}  // namespace

std::span<const ArgumentRule> acl_list_rules() { return acl_filter_rules; }
std::span<const ArgumentRule> acl_add_rules() { return acl_creation_rules; }
std::span<const ArgumentRule> acl_delete_rules() { return acl_deletion_rules; }

Outcome<void> list_acl_rules(const Arguments& arguments) {
  HW_ASSIGN(const Target target, open_target(arguments));
  HW_ASSIGN(const AclBindings found, find_acls(*target.session, arguments, "match"));
  print_acl_rows(found, target.output);
  return {};
}

Outcome<void> add_acl_rules(const Arguments& arguments) {
  HW_TRY(check_new_rules(arguments));
  HW_ASSIGN(const Options options, as_kafka_options(arguments, "literal"));
  HW_ASSIGN(const AclBindings wanted, acls_to_add(options));
  HW_ASSIGN(const Target target, open_target(arguments));
  Session& session = *target.session;
  HW_TRY(session.call("createAcls", admin::create_acl_bindings(session.admin(), wanted)));
  print_acl_rows(wanted, target.output);
  // The ACLs are stored, so a failure to check them is no error.
  if (const auto warnings = session.wait(client::rights::check_acls(session.admin(), wanted)))
    for (const std::string& warning : *warnings) complain("Warning: {}\n", shown(warning));
  return {};
}

Outcome<void> delete_acl_rules(const Arguments& arguments) {
  if (!arguments.has("--user") && !names_resource(arguments))
    return terse("Name a --user, or a resource with --topic, --group, --transactional-id or --cluster.");
  HW_ASSIGN(const Target target, open_target(arguments));
  Session& session = *target.session;
  HW_ASSIGN(AclBindings found, find_acls(session, arguments, "literal"));
  // To take away a user's rights must not lift a denial.
  const AclPermission permission = arguments.has("--deny") ? AclPermission::deny : AclPermission::allow;
  keep_rules(found, [&](const AclRule& rule) { return rule.permission == permission; });
  if (found.empty())
    return terse(
        "No ACL matches, so nothing was deleted. See highwater acl list. To delete prefixed ACLs, add --prefixed; to "
        "delete Deny ACLs, add --deny.");
  print_acl_rows(found, target.output);
  if (arguments.has("--dry-run")) return {};
  HW_TRY(require_consent(arguments, "This deletes the listed ACLs."));
  return session.call("deleteAcls", admin::delete_acl_bindings(session.admin(), found));
}

}  // namespace highwater::tools
