// The command line of `highwater mirror`.
#include <algorithm>

#include "common/foundation/base/try.h"
#include "mirror/cli/commands.h"
#include "toolkit/command/remedy.h"
#include "toolkit/comparison/report.h"
#include "toolkit/service_client/connect_endpoints.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::services {
namespace {

using tools::ArgumentRule;
using tools::Need;
using tools::Takes;

constexpr ArgumentRule name_rule{"name", "", Takes::text, Need::required, "The name of the mirror."};
constexpr ArgumentRule source_rule{"--source", "", Takes::text, Need::required,
                                   "A Kafka client's properties file for the cluster to copy from."};
constexpr ArgumentRule source_login_rule{
    "--source", "", Takes::text, Need::none,
    "A client properties file for the source cluster (default: the mirror's credentials)."};
constexpr ArgumentRule source_server_rule{"--source-server", "", Takes::text, Need::none,
                                          "HOST:PORT of the source, instead of the file's bootstrap.servers."};
constexpr ArgumentRule timeout_rule{"--timeout", "", Takes::integer, Need::none,
                                    "Seconds to wait for the mirror (default: 60)."};
constexpr ArgumentRule yes_rule{"--yes", "-y", Takes::nothing, Need::none, "Do not ask for confirmation."};
constexpr ArgumentRule shared_creation_rules[] = {
    source_rule,
    source_server_rule,
    {"--exclude-topics", "", Takes::text, Need::none, "A regular expression for topics to exclude."},
    {"--groups", "", Takes::text, Need::none,
     "A regular expression for the groups whose offsets are copied (default: all)."},
    {"--acls", "", Takes::nothing, Need::none, "Also copy the ACLs of the topics and groups."},
    {"--target-registry", "", Takes::text, Need::none,
     "URL of the target's Schema Registry, as seen from the worker (default: HIGHWATER_REGISTRY_URL, or "
     "localhost:8081)."},
    {"--set", "", Takes::text, Need::none, "A connector setting, as KEY=VALUE; can be repeated."},
    {"--owner", "", Takes::text, Need::none,
     "The mirror's owner, such as Group:NAME, who needs ALTER on the target cluster (default: you; an existing mirror "
     "that a group owns keeps its owner)."},
    {"--allow-empty", "", Takes::nothing, Need::none, "Create the mirror even if no topic matches yet."},
    {"--set-aside", "", Takes::nothing, Need::none,
     "Move target records that the source lacks into a file, and continue from the last common offset."},
    {"--replace", "", Takes::nothing, Need::none,
     "Update the mirror if it exists. A promoted or failed-over mirror starts copying again."},
    yes_rule,
    timeout_rule};

struct MirrorCommand {
  std::string_view name;
  std::string_view meaning;
  Result<int> (*run)(const mirror_cli::Invocation& call);
  std::vector<ArgumentRule> rules;
};

std::vector<ArgumentRule> worker_rules() {
  return with_endpoint_rules(
      {output_format_rule, connect_cluster_rule},
      "A Connect worker of the target cluster (default: HIGHWATER_CONNECT_URL, or localhost:8083).");
}

std::vector<ArgumentRule> creation_rules(std::vector<ArgumentRule> own) {
  own.insert(own.end(), std::begin(shared_creation_rules), std::end(shared_creation_rules));
  return own;
}

std::vector<MirrorCommand> mirror_commands() {
  using tools::comparison::topic_rule;
  std::vector<MirrorCommand> commands{
      {"list",
       "List the mirrors with their state and lag.\n"
       "highwater mirror list",
       mirror_cli::list_mirrors,
       {}},
      {"create",
       "Start copying topics from another cluster, with the same offsets.\n"
       "highwater mirror create move --source old.properties --topics 'orders.*'",
       mirror_cli::create_mirror,
       creation_rules({name_rule,
                       {"--topics", "", Takes::text, Need::required,
                        "A regular expression for whole topic names; can be repeated."}})},
      {"status",
       "Show each partition's lag, and what is not copied.\n"
       "highwater mirror status move --wait",
       mirror_cli::show_status,
       {name_rule,
        {"--wait", "", Takes::nothing, Need::none,
         "First wait until all current source records are copied; exit with status 1 after --timeout."},
        timeout_rule}},
      {"verify",
       "Compare the records, settings, groups, schemas and ACLs of both clusters.\n"
       "highwater mirror verify move",
       mirror_cli::verify_mirror,
       {name_rule,
        topic_rule,
        {"--rate", "", Takes::long_integer, Need::none,
         "Bytes per second to read from both clusters (default: 33554432)."},
        source_login_rule,
        source_server_rule,
        {"--bootstrap-server", "-b", Takes::text, Need::none,
         "A broker of the target cluster (default: the worker's bootstrap servers)."},
        {"--target-registry", "", Takes::text, Need::none,
         "URL of the target's Schema Registry, as seen from this machine (default: the mirror's setting)."}}},
      {"pause",
       "Pause copying.\n"
       "highwater mirror pause move",
       mirror_cli::pause_mirror,
       {name_rule, timeout_rule}},
      {"resume",
       "Resume copying after a pause or a failure.\n"
       "highwater mirror resume move",
       mirror_cli::resume_mirror,
       {name_rule,
        {"--accept-loss", "", Takes::nothing, Need::none,
         "Skip the records that the source removed before they were copied."},
        yes_rule,
        timeout_rule}},
      {"promote",
       "Copy the remaining records from an idle source, and make the target topics writable.\n"
       "highwater mirror promote move --dry-run",
       mirror_cli::promote_mirror,
       {name_rule,
        topic_rule,
        {"--dry-run", "", Takes::nothing, Need::none,
         "Only report whether promotion is safe now, and which clients still use the source."},
        source_login_rule,
        source_server_rule,
        timeout_rule}},
      {"failover",
       "Make the target topics writable without waiting for the source, and report what is missing.\n"
       "highwater mirror failover move",
       mirror_cli::fail_over,
       {name_rule, topic_rule, yes_rule, timeout_rule}},
      {"failback",
       "After promote or failover, mirror the topics back to their old source.\n"
       "highwater mirror failback move --to-url http://old:8083 --source new.properties",
       mirror_cli::fail_back,
       creation_rules(
           {name_rule,
            {"--to-url", "", Takes::text, Need::required,
             "The URL of a Connect worker of the original source cluster."},
            {"--to-command-config", "", Takes::text, Need::none, "Like --command-config, for the worker of --to-url."},
            {"--name", "", Takes::text, Need::none, "The name of the reverse mirror (default: NAME-back)."},
            {"--topics", "", Takes::text, Need::none,
             "A regular expression for the topics to copy back (default: those of the original mirror)."}})},
      {"hand-over",
       "Change the owner of a mirror. Its progress is kept.\n"
       "highwater mirror hand-over move --to Group:platform",
       mirror_cli::hand_mirror_over,
       {name_rule, {"--to", "", Takes::text, Need::none, "The new owner, as Group:NAME or User:NAME (default: you)."}}},
      {"delete",
       "Delete a mirror. Its topics remain.\n"
       "highwater mirror delete move",
       mirror_cli::delete_mirror,
       {name_rule, yes_rule}}};
  const std::vector<ArgumentRule> common = worker_rules();
  for (MirrorCommand& command : commands) command.rules.insert(command.rules.end(), common.begin(), common.end());
  return commands;
}

Result<int> run_mirror_command(const MirrorCommand& command, const tools::Arguments& arguments) {
  HW_TRY(check_output_format(arguments));
  if (arguments.text("name") == "" || arguments.text("--name") == "") return failure("The mirror's name is empty.");
  for (const char* option :
       {"--source", "--source-server", "--bootstrap-server", "--topic", "--target-registry", "--owner"})
    if (arguments.text(option) == "") return failure(std::string(option) + " is empty.");
  if (arguments.integer("--timeout").value_or(1) < 1) return failure("--timeout must be at least 1.");
  HW_ASSIGN(ConnectEndpoints endpoints, ConnectEndpoints::open(arguments));
  HW_ASSIGN(const Endpoint* const worker, endpoints.choose_highwater_worker());
  const Result<int> status = command.run({*worker, arguments, arguments.text("name").value_or("")});
  return status ? status : failure(tools::with_cluster_named(status.error().text, arguments));
}

}  // namespace

int mirror_command(std::span<const std::string> words) {
  const std::vector<MirrorCommand> commands = mirror_commands();
  std::vector<tools::CommandRule> rules;
  for (const MirrorCommand& command : commands) rules.push_back({command.name, command.meaning, command.rules});
  const std::vector<ArgumentRule> common = worker_rules();
  const tools::ProgramRule program{"highwater mirror", "Copy topics from any Kafka cluster, with the same offsets.",
                                   common, rules};
  const auto arguments = tools::Arguments::read(program, words);
  if (!arguments) return report(program, arguments.error());
  const auto status =
      run_mirror_command(*std::ranges::find(commands, arguments->command(), &MirrorCommand::name), *arguments);
  return status ? *status : report(status.error());
}

}  // namespace highwater::services
