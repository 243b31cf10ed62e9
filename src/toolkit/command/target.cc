#include "toolkit/command/target.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <nlohmann/json.hpp>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/cluster_choice.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr Duration leader_time_max = Duration::from_seconds(5);

}  // namespace

Outcome<Output> output_of(const Arguments& arguments) {
  const std::string output = arguments.text("--output").value_or("table");
  if (output != "table" && output != "json")
    return terse(fmt::format("--output must be table or json, not '{}'.", output));
  return output == "json" ? Output::json : Output::table;
}

Outcome<std::pair<std::string, std::string>> split_setting(const std::string& setting) {
  const std::size_t equals = setting.find('=');
  if (equals == std::string::npos || equals == 0)
    return terse(fmt::format("A setting must be KEY=VALUE, not '{}'.", shown(setting)));
  return std::pair(setting.substr(0, equals), setting.substr(equals + 1));
}

Outcome<Target> open_target(const Arguments& arguments, MissingTopics missing) {
  Target target;
  HW_ASSIGN(target.output, output_of(arguments));
  if (arguments.text("--group") == "") return terse("--group/-g is empty: it takes the name of a group");
  HW_ASSIGN(ClusterChoice choice, choose_cluster(arguments));
  target.profile = choice.profile;
  target.properties = std::move(choice.client.written);
  target.servers = choice.servers.empty() ? local_servers : choice.servers;
  Outcome<std::unique_ptr<Session>> session =
      Session::open({.servers = target.servers,
                     .properties = target.properties,
                     .creates_topics = missing == MissingTopics::made,
                     .audience = Connection::Audience::people,
                     .config_option = target.profile.empty() ? "--command-config" : "the profile",
                     // With --to, a command works on two topics.
                     .topic = arguments.has("--to") ? "" : arguments.text("topic").value_or(""),
                     .group = arguments.text("group").value_or(arguments.text("--group").value_or(""))});
  // The text only says, as Apache's tools do, that no KafkaAdminClient was created. The cause says why.
  if (!session && session.error().config_error) return terse(*session.error().config_error);
  if (!session) return std::unexpected(session.error());
  target.session = std::move(*session);
  return target;
}

std::vector<std::string> with_command(std::span<const std::string> words) {
  std::vector<std::string> result(words.begin(), words.end());
  if (words.empty() || (words.front().starts_with('-') && words.front() != "-h" && words.front() != "--help"))
    result.insert(result.begin(), "list");
  return result;
}

std::string nearest_name(std::string_view name, const std::set<std::string>& known) {
  NearestWord nearest(name);
  for (const std::string& each : known) nearest.offer(each);
  return nearest.found().empty() ? std::string() : fmt::format(" Did you mean '{}'?", shown(nearest.found()));
}

std::unexpected<Refusal> unknown_name(std::string_view kind, std::string_view name,
                                      const std::set<std::string>& known) {
  return terse(fmt::format("There is no {} '{}'.{}", kind, shown(name), nearest_name(name, known)));
}

std::unexpected<Refusal> unlisted_topic(Session& session, const std::string& name, const std::set<std::string>& known) {
  // Only a request by name is denied, and gets the broker to log the missing ACL.
  constexpr api::ErrorCode denied = api::ErrorCode::topic_authorization_failed;
  const Outcome<Catalog> catalog = ask_catalog(session, {name});
  if (catalog && catalog->topics.contains(name) && catalog->topics.at(name).error == denied)
    return refused_topic(session, name, denied, "describeTopics");
  return unknown_name("topic", name, known);
}

std::unexpected<Refusal> refused_topic(const Session& session, const std::string& name, api::ErrorCode code,
                                       std::string_view call) {
  Refusal refusal =
      terse(fmt::format("Topic '{}': {} ({})", shown(name), api::error_text(code), api::error_name(code))).error();
  refusal.code = code;
  return std::unexpected(session.explain(std::move(refusal), call, name));
}

bool is_secured(Session& session) {
  const auto& security = session.cluster().options().channel.security;
  return security.tls || security.sasl;
}

std::set<std::string> names_of(const Catalog& catalog) {
  std::set<std::string> names;
  for (const auto& [name, topic] : catalog.topics) names.insert(name);
  return names;
}

Outcome<void> reach_leaders(Session& session, const std::string& topic) {
  Outcome<void> reached;
  std::set<NodeId> tried;
  bool is_last = false;
  for (Attempts attempts(session.reactor(), leader_time_max);;) {
    const Outcome<Catalog> catalog = ask_catalog(session, {topic});
    if (!catalog && is_last) return reached;
    if (!catalog) return std::unexpected(catalog.error());
    std::set<NodeId> leaders;
    for (const auto& [name, facts] : catalog->topics)
      for (const auto& [index, leader] : facts.leaders) leaders.insert(leader);
    leaders.erase(no_node);
    if (is_last && leaders == tried) return reached;
    reached = Outcome<void>();
    for (const NodeId leader : leaders)
      if (reached) reached = session.reach(leader);
    if (reached || is_last) return reached;
    // Another one may lead soon. A frozen leader uses up all the time, and has been replaced by then.
    is_last = !attempts.again();
    tried = leaders;
  }
}

void tell_done(Output output, std::string_view participle, std::string_view kind, const std::string& name) {
  if (output == Output::table) return say("{} {} '{}'.\n", participle, kind, shown(name));
  write_out(json_line(nlohmann::ordered_json{{kind, name}, {lower_case(std::string(participle)), true}}) + '\n');
}

int tell_person(const Refusal& refusal) {
  // The code of Apache's tools wraps errors as Java does, which adds nothing.
  if (refusal.cause &&
      (refusal.type == "java.util.concurrent.ExecutionException" || refusal.type == "java.lang.RuntimeException"))
    return tell_person(*refusal.cause);
  // What a reader of Java's traces would find there stands in the cause.
  const Refusal* root = &refusal;
  while (root->cause) root = root->cause.get();
  const std::string_view cause = refusal.cause ? root->text : std::string_view();
  complain("{}{}{}\n", refusal.text, cause.empty() ? "" : ": ", cause);
  return failed;
}

int tell_person(const ProgramRule& program, const Misread& misread) {
  if (misread.help) return tell_misread(program, misread, success);
  complain("{}\n", misread_sentence(program, misread));
  return failed;
}

int end_well() {
  if (flush_out() || errno == EPIPE) return success;  // whoever read it has seen enough
  return tell_person(terse(fmt::format("The output could not be written: {}", std::strerror(errno))).error());
}

}  // namespace highwater::tools
