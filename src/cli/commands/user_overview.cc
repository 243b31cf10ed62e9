#include "cli/commands/user_overview.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/commands/topic_use.h"
#include "client/rights/questions.h"
#include "common/foundation/base/try.h"
#include "toolkit/formats/acl_names.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/usage/cluster_survey.h"

namespace highwater::tools {
namespace {

using Rows = std::vector<nlohmann::ordered_json>;

// For a service's endpoint, --user would name the login.
Arguments without_user(const Arguments& arguments) {
  static constexpr std::array rules = {usage::connect_rule, usage::sql_rule, server_rule, config_rule};
  static constexpr ProgramRule program{"highwater acl", "", rules, {}};
  std::vector<std::string> words;
  for (const ArgumentRule& rule : rules)
    if (const auto value = arguments.text(rule.name)) words.push_back(fmt::format("{}={}", rule.name, *value));
  if (const auto profile = arguments.text("--profile")) words.push_back("--profile=" + *profile);
  return Arguments::read(program, words).value_or(Arguments());
}

Rows right_rows(const client::rights::UserRights& user) {
  Rows rows;
  for (const client::rights::Right& right : user.rights) {
    std::vector<std::string_view> operations;
    for (const AclOperation operation : right.operations)
      operations.push_back(acl_operation_name(std::to_underlying(operation)));
    rows.push_back({{"resource", acl_resource_name(std::to_underlying(right.target.resource))},
                    {"pattern", acl_pattern_name(std::to_underlying(right.target.pattern))},
                    {"name", right.target.name},
                    {"host", right.host},
                    {"answer", client::rights::name_of(right.answer)},
                    {"operations", operations},
                    {"through", right.principals}});
  }
  return rows;
}

Rows owned_rows(const usage::UseMap& map, const std::set<std::string>& topics,
                const std::set<std::string>& principals) {
  Rows rows;
  const auto add = [&](std::string_view kind, const std::string& name, const std::string& owner,
                       const std::string& state) {
    if (!principals.contains(owner)) return;
    rows.push_back({{"kind", kind}, {"name", name}, {"owner", owner}, {"state", nullptr}});
    if (!state.empty()) rows.back()["state"] = state;
  };
  for (const usage::Dependent& work : map.dependents())
    add(usage::name_of(work.kind), work.name, work.owner, work.trouble ? work.trouble->condition : work.state);
  for (const std::string& topic : topics)
    for (const std::string& owner : map.owner_of(topic).principals) add("topic", topic, owner, "");
  return rows;
}

}  // namespace

Outcome<void> show_user(const Target& target, const Arguments& arguments, const client::rights::Question& question) {
  Session& session = *target.session;
  HW_ASSIGN(const usage::Services services, services_of(target, without_user(arguments)));
  HW_ASSIGN(client::rights::UserRights user,
            session.call("describeAcls", client::rights::ask_rights(session.admin(), question)));
  HW_ASSIGN(usage::ClusterEvidence cluster, session.call("listTopics", usage::ask_cluster(session.admin(), {})));
  const std::set<std::string> topics = cluster.topics;
  const usage::UseMap map = usage::survey(std::move(cluster), services);
  std::set<std::string> principals(user.groups.begin(), user.groups.end());
  principals.insert(*question.principal);
  const Rows rights = right_rows(user);
  const Rows owned = owned_rows(map, topics, principals);
  for (const usage::Gap& gap : map.gaps())
    if ((gap.source == "connect" || gap.source == "sql") && gap.topics.empty())
      user.notes.push_back(fmt::format("The list of owned objects may be incomplete: {}.", gap.text));
  if (target.output == Output::json) {
    const nlohmann::ordered_json all{{"principal", *question.principal},
                                     {"groups", user.groups},
                                     {"rights", rights},
                                     {"owns", owned},
                                     {"notes", user.notes}};
    write_out(json_line(all) + '\n');
    return {};
  }
  write_out(rights.empty() ? "No ACL applies to the user.\n" : rows_text(rights, Output::table));
  write_out(owned.empty() ? "\nNo objects owned by the user were found.\n" : "\n" + rows_text(owned, Output::table));
  if (!user.notes.empty()) write_out("\n");
  for (const std::string& note : user.notes) say("{}\n", shown(note));
  return {};
}

}  // namespace highwater::tools
