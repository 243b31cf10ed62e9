#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/commands/acl_changes.h"
#include "cli/commands/cli.h"
#include "cli/commands/user_overview.h"
#include "client/rights/questions.h"
#include "common/foundation/base/try.h"
#include "toolkit/command/target.h"
#include "toolkit/formats/acl_names.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/usage/survey.h"

namespace highwater::tools {
namespace {

namespace rights = client::rights;
using Json = nlohmann::ordered_json;

constexpr std::array explain_rules = {
    ArgumentRule{"--topic", "", Takes::text, Need::at_most_one_of, "A topic."},
    ArgumentRule{"--group", "", Takes::text, Need::at_most_one_of, "A consumer, share or streams group."},
    ArgumentRule{"--transactional-id", "", Takes::text, Need::at_most_one_of, "A transactional ID."},
    ArgumentRule{"--cluster", "", Takes::nothing, Need::at_most_one_of, "The cluster."},
    ArgumentRule{"--user", "", Takes::text, Need::none,
                 "A user name (default: every principal that appears in an ACL)."},
    ArgumentRule{"--operation", "", Takes::text, Need::none,
                 "An operation, such as Read or DescribeConfigs (default: all operations)."},
    ArgumentRule{"--member-of", "", Takes::text, Need::none,
                 "The user's groups, comma-separated; write a comma within a name as '\\,' (default: the groups in the "
                 "LDAP directory)."},
    ArgumentRule{"--host", "", Takes::text, Need::none, "The client's IP address (default: any)."},
    usage::connect_rule,
    usage::sql_rule,
    server_rule,
    config_rule,
    output_rule};
constexpr std::array check_rules = {server_rule, config_rule, output_rule};

Outcome<rights::Question> read_question(const Arguments& arguments) {
  rights::Question question{
      .resource = AclResource::cluster, .name = "kafka-cluster", .host = arguments.text("--host")};
  for (const auto& [option, resource] :
       {std::pair("--topic", AclResource::topic), std::pair("--group", AclResource::group),
        std::pair("--transactional-id", AclResource::transactional_id)}) {
    if (const auto name = arguments.text(option)) {
      question.resource = resource;
      question.name = *name;
    }
  }
  if (const auto user = arguments.text("--user")) question.principal = rights::with_type("User:", *user);
  if (const auto groups = arguments.text("--member-of")) question.groups = rights::group_principals(*groups);
  if (std::optional<std::string> name = arguments.text("--operation")) {
    std::erase(*name, '_');
    question.operation = find_acl_operation(*name);
  }
  if (const auto valid = rights::check(question); !valid) return terse(valid.error().text);
  return question;
}

Outcome<bool> explain(const Arguments& arguments) {
  HW_ASSIGN(const rights::Question question, read_question(arguments));
  const bool has_resource = question.resource != AclResource::cluster || arguments.has("--cluster");
  if (!has_resource && (!question.principal || question.operation))
    return terse("Name a resource with --topic, --group, --transactional-id or --cluster, or only a user with --user.");
  if (has_resource && (arguments.has("--connect") || arguments.has("--sql")))
    return terse(
        "--connect and --sql list the connectors and queries that a user owns, and cannot be combined with a "
        "resource.");
  HW_ASSIGN(const Target target, open_target(arguments));
  if (!has_resource) {
    HW_TRY(show_user(target, arguments, question));
    return true;
  }
  HW_ASSIGN(const rights::Explanation explanation,
            target.session->call("describeAcls", rights::ask(target.session->admin(), question)));
  std::vector<Json> rows;
  for (const rights::Verdict& verdict : explanation.verdicts)
    rows.push_back(Json{{"principal", verdict.principal},
                        {"host", verdict.host},
                        {"operation", acl_operation_name(std::to_underlying(verdict.operation))},
                        {"answer", rights::name_of(verdict.answer)},
                        {"reason", verdict.reason}});
  if (target.output == Output::json) {
    write_out(json_line(Json{{"verdicts", rows}, {"notes", explanation.notes}}) + '\n');
  } else {
    write_out(rows.empty() ? "No rule allows access to any user.\n" : rows_text(rows, target.output));
    for (const std::string& note : explanation.notes) say("{}\n", shown(note));
  }
  const auto is_allowed = [](const rights::Verdict& verdict) { return verdict.answer == rights::Answer::allowed; };
  return !question.principal || !question.operation || std::ranges::all_of(explanation.verdicts, is_allowed);
}

Outcome<bool> check(const Arguments& arguments) {
  HW_ASSIGN(const Target target, open_target(arguments));
  Session& session = *target.session;
  HW_ASSIGN(admin::AclBindings acls, session.call("describeAcls", admin::describe_acls(session.admin(), std::nullopt)));
  HW_ASSIGN(const auto warnings, session.call("describeCluster", rights::check_acls(session.admin(), std::move(acls))));
  if (target.output == Output::json) {
    write_out(json_line(Json{{"warnings", warnings}}) + '\n');
  } else {
    for (const std::string& warning : warnings) say("{}\n", shown(warning));
    if (warnings.empty()) write_out("No ACL has a warning.\n");
  }
  return warnings.empty();
}

// False gives the exit status 1.
Outcome<bool> run_acl_command(const Arguments& arguments) {
  const std::string_view command = arguments.command();
  if (command == "explain") return explain(arguments);
  if (command == "check") return check(arguments);
  HW_TRY(command == "list"     ? list_acl_rules(arguments)
         : command == "delete" ? delete_acl_rules(arguments)
                               : add_acl_rules(arguments));
  return true;
}

}  // namespace

int run_acl(std::span<const std::string> words) {
  const std::array commands = {
      CommandRule{"list",
                  "List the ACLs: all, or those that apply to a resource or name a user.\n"
                  "highwater acl list --topic orders",
                  acl_list_rules()},
      CommandRule{"allow",
                  "Add Allow ACLs. Users and resources may be repeated.\nhighwater acl allow --user alice --consumer "
                  "--topic orders --group readers",
                  acl_add_rules()},
      CommandRule{"deny",
                  "Add Deny ACLs, which override Allow ACLs.\nhighwater acl deny --user bob --operation Write --topic "
                  "pay. --prefixed",
                  acl_add_rules()},
      CommandRule{"delete",
                  "Delete the ACLs that match all options.\n"
                  "highwater acl delete --user alice --topic orders",
                  acl_delete_rules()},
      CommandRule{
          "explain",
          "Show who may use a resource, and by which rule. With --user and --operation, the exit status is 0 only if "
          "it is allowed. With only --user, show the user's permissions and the objects that the user owns.\n"
          "highwater acl explain --user alice --topic orders",
          explain_rules},
      CommandRule{"check",
                  "List the ACLs whose principal, host or topic name cannot match anything, such as "
                  "the literal topic name 'pay.*'. The exit status is 1 if there are any.\nhighwater acl check",
                  check_rules},
  };
  const ProgramRule program{"highwater acl", "Lists, changes, explains and checks ACLs.", {}, commands};
  const auto arguments = Arguments::read(program, with_command(words));
  if (!arguments) return tell_person(program, arguments.error());
  const Outcome<bool> is_fine = run_acl_command(*arguments);
  if (!is_fine) return tell_person(is_fine.error());
  const int status = end_well();
  return *is_fine ? status : failed;
}

}  // namespace highwater::tools
