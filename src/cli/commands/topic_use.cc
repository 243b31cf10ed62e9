#include "cli/commands/topic_use.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/usage/cluster_survey.h"

namespace highwater::tools {

Outcome<usage::Services> services_of(const Target& target, const Arguments& arguments) {
  auto services = usage::read_services(arguments, target.servers);
  if (!services) return terse(services.error().text);
  return std::move(*services);
}

Outcome<usage::UseMap> survey_topic(const Target& target, const Arguments& arguments, const std::string& topic) {
  HW_ASSIGN(const usage::Services services, services_of(target, arguments));
  HW_ASSIGN(usage::ClusterEvidence cluster,
            target.session->call("listTopics", usage::ask_cluster(target.session->admin(), topic)));
  return usage::survey(std::move(cluster), services, topic);
}

void print_uses(const usage::UseMap& map, const std::string& topic) {
  using Row = nlohmann::ordered_json;
  const auto cell = [](const std::string& text) { return text.empty() ? Row() : Row(text); };
  std::vector<Row> rows;
  for (const usage::Use& use : map.uses_of(topic)) {
    const usage::Dependent& dependent = *use.dependent;
    rows.push_back(
        Row{{"used_by", usage::label_of(dependent)},
            {"use", fmt::format("{}{}", usage::name_of(use.role), use.purpose.empty() ? "" : " (" + use.purpose + ")")},
            {"state", cell(dependent.trouble ? dependent.trouble->condition : dependent.state)},
            {"owner", cell(dependent.owner)}});
  }
  write_out("\n" + rows_text(rows, Output::table));
  if (rows.empty() && map.verdict_on(topic).is_unused())
    write_out("No producer, group, connector, query or mirror of this cluster uses it.\n");
  if (const usage::TopicOwner owner = map.owner_of(topic); !owner.principals.empty())
    say("{}\n", shown(fmt::format("Owner: {} ({}).", fmt::join(owner.principals, ", "), owner.reason)));
  for (const usage::Gap& gap : map.gaps()) say("Some uses of the topic may be missing: {}.\n", shown(gap.text));
}

}  // namespace highwater::tools
