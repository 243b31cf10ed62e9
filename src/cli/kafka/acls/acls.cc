#include "cli/kafka/acls/acls.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <iostream>

#include "cli/kafka/acls/wanted_acls.h"
#include "client/rights/questions.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "The broker to connect to."},
    OptionRule{"bootstrap-controller", Takes::text, "host:port", "The controller to connect to."},
    OptionRule{"command-config", Takes::text_or_nothing, "file", "A properties file for the admin client."},
    OptionRule{"list", Takes::nothing, "", "List all ACLs, or those of the given resources."},
    OptionRule{"add", Takes::nothing, "", "Add ACLs."},
    OptionRule{"remove", Takes::nothing, "", "Remove ACLs."},
    OptionRule{"topic", Takes::text, "name", "A topic; '*' is every topic."},
    OptionRule{"group", Takes::text, "name", "A group; '*' is every group."},
    OptionRule{"cluster", Takes::nothing, "", "The cluster itself."},
    OptionRule{"transactional-id", Takes::text, "id", "A transactional id; '*' is every one."},
    OptionRule{"delegation-token", Takes::text, "id", "A delegation token; '*' is every one."},
    OptionRule{"user-principal", Takes::text, "user",
               "A user principal as the resource, for operations on that user's delegation tokens."},
    OptionRule{"resource-pattern-type", Takes::text, "type",
               "The pattern type: literal or prefixed (default: literal). --list and --remove also accept any (this "
               "name with any pattern type) and match (all patterns that apply to this name)."},
    OptionRule{"operation", Takes::text, "name",
               "Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, "
               "IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit or All (default: All)."},
    OptionRule{"allow-principal", Takes::text, "User:name", "The principal to allow; User:* is every user."},
    OptionRule{"deny-principal", Takes::text, "User:name", "The principal to deny. Deny ACLs override Allow ACLs."},
    OptionRule{"principal", Takes::text_or_nothing, "User:name", "With --list: only the ACLs of this principal."},
    OptionRule{"allow-host", Takes::text, "address",
               "The host from which --allow-principal is allowed (default: all hosts)."},
    OptionRule{"deny-host", Takes::text, "address",
               "The host from which --deny-principal is denied (default: all hosts)."},
    OptionRule{"producer", Takes::nothing, "", "The ACLs that a producer to --topic needs."},
    OptionRule{"idempotent", Takes::nothing, "",
               "With --producer: also IdempotentWrite, which idempotent producers need on old clusters."},
    OptionRule{"consumer", Takes::nothing, "", "The ACLs that a consumer of --topic in --group needs."},
    OptionRule{"force", Takes::nothing, "", "Do not ask before removing."},
};

constexpr std::string_view purpose_text = "This tool helps to manage acls on kafka.";

Outcome<void> check_options(const Options& options) {
  const bool server = options.has("bootstrap-server"), controller = options.has("bootstrap-controller");
  if (server && controller)
    return misused("Only one of --bootstrap-server or --bootstrap-controller must be specified");
  if (!server && !controller) return misused("One of --bootstrap-server or --bootstrap-controller must be specified");
  if (options.count({"add", "remove", "list"}) != 1)
    return misused("Command must include exactly one action: --list, --add, --remove. ");
  auto fine = exclude(options, "list",
                      {"producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal"});
  if (fine) fine = exclude(options, "producer", {"operation", "deny-principal", "deny-host"});
  if (fine) fine = exclude(options, "consumer", {"operation", "deny-principal", "deny-host"});
  if (!fine) return fine;
  const bool producer = options.has("producer");
  if (options.has("principal") && !options.has("list"))
    return misused("The --principal option is only available if --list is set");
  if (producer && !options.has("topic")) return misused("With --producer you must specify a --topic");
  if (options.has("idempotent") && !producer)
    return misused("The --idempotent option is only available if --producer is set");
  const bool beyond = !producer && (options.has("cluster") || options.has("transactional-id"));
  if (options.has("consumer") && (!options.has("topic") || !options.has("group") || beyond))
    return misused(
        "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should "
        "be specified.");
  return {};
}

std::string lines_of(const AclRules& acls) {
  std::string lines;
  for (const AclRule& rule : acls) lines += fmt::format("{}\t{}", lines.empty() ? "" : "\n", acl_text(rule));
  return lines;
}

Outcome<void> add(Session& session, const Options& options) {
  const Outcome<AclBindings> bindings = acls_to_add(options);
  if (!bindings) return std::unexpected(bindings.error());
  for (const auto& [target, wanted] : *bindings) {
    const Outcome<AclBindings> found = describe_acls(session, {target});
    if (!found) return std::unexpected(found.error());
    const auto there = found->find(target);
    AclRules missing;
    for (const AclRule& rule : wanted) {
      if (there != found->end() && there->second.contains(rule)) {
        say("Acl (pattern={}, entry={}) already exists.\n", acl_text(target), acl_text(rule));
      } else {
        missing.insert(rule);
      }
    }
    if (missing.empty()) continue;
    say("Adding ACLs for resource `{}`: \n {}\n\n", acl_text(target), lines_of(missing));
    if (const auto created = create_acls(session, target, missing); !created) return created;
  }
  // The ACLs are stored, so a failure to check them is no error.
  if (!options.has("bootstrap-server")) return {};
  if (const auto warnings = session.wait(client::rights::check_acls(session.admin(), *bindings)))
    for (const std::string& warning : *warnings) complain("Warning: {}\n", shown(warning));
  return {};
}

Outcome<bool> confirm(const Options& options, const std::string& question) {
  if (options.has("force")) return true;
  say("{}\n", question);
  flush_out();
  if (isatty(STDIN_FILENO) != 1)
    return thrown("java.lang.NullPointerException", "Cannot ask for confirmation without a terminal: use --force");
  std::string answer;
  std::getline(std::cin, answer);
  return lower_case(answer) == "y";
}

Outcome<void> remove(Session& session, const Options& options) {
  const Outcome<AclBindings> bindings = wanted_acls(options);
  if (!bindings) return std::unexpected(bindings.error());
  for (const auto& [filter, unwanted] : *bindings) {
    const Outcome<bool> sure = confirm(
        options,
        unwanted.empty()
            ? fmt::format("Are you sure you want to delete all ACLs for resource filter `{}`? (y/n)", acl_text(filter))
            : fmt::format("Are you sure you want to remove ACLs: \n {}\n from resource filter `{}`? (y/n)",
                          lines_of(unwanted), acl_text(filter)));
    if (!sure) return std::unexpected(sure.error());
    if (!*sure) continue;
    if (const auto deleted = delete_acls(session, filter, unwanted); !deleted) return deleted;
  }
  return {};
}

void print_acls(const AclBindings& bindings) {
  for (const auto& [target, found] : bindings)
    say("Current ACLs for resource `{}`:\n{}\n\n", acl_text(target), lines_of(found));
}

Outcome<void> list(Session& session, const Options& options) {
  const Outcome<std::set<AclTarget>> filters = named_targets(options);
  if (!filters) return std::unexpected(filters.error());
  const auto principals = named_principals(options, "principal");
  if (!principals) return std::unexpected(principals.error());
  const Outcome<AclBindings> bindings = describe_acls(session, *filters);
  if (!bindings) return std::unexpected(bindings.error());
  if (principals->empty()) print_acls(*bindings);
  for (const std::string& principal : *principals) {
    say("ACLs for principal `{}`\n", shown(principal));
    AclBindings theirs = *bindings;
    for (auto& [target, found] : theirs)
      std::erase_if(found, [&principal](const AclRule& rule) { return rule.principal != principal; });
    std::erase_if(theirs, [](const auto& entry) { return entry.second.empty(); });
    print_acls(theirs);
  }
  return {};
}

Outcome<void> work(const Options& options) {
  const Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  if (options.has("add")) return add(**session, options);
  return options.has("remove") ? remove(**session, options) : list(**session, options);
}

}  // namespace

OptionRules acls_option_rules() { return option_rules; }

int run_acls(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto fine = check_options(*options); !fine) return tell_usage(option_rules, fine.error().text);
  const Outcome<void> done = work(*options);
  if (done) return success;
  if (done.error().type.empty()) return tell_usage(option_rules, done.error().text);
  say("Error while executing ACL command: {}\n{}\n", done.error().text, done.error().as_thrown());
  return failed;
}

}  // namespace highwater::tools
