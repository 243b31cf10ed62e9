#include "cli/tiered/tiered.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "broker/node/process/remote_store.h"
#include "cli/tiered/commands.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/tiering_settings.h"
#include "toolkit/command/target.h"
#include "toolkit/comparison/report.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr int bad_configuration = 78;

constexpr ArgumentRule store_rule{"--config", "-c", Takes::text, Need::none,
                                  "A broker's server.properties, or a file with its remote storage settings."};
constexpr ArgumentRule override_rule{"--override", "", Takes::text, Need::none,
                                     "KEY=VALUE that overrides a setting of the --config file; can be repeated."};
constexpr std::array verify_rules = {
    store_rule,
    override_rule,
    comparison::topic_rule,
    comparison::content_rule,
    comparison::rate_rule,
    ArgumentRule{"--for-apache", "", Takes::nothing, Need::none,
                 "Also check that Apache Kafka brokers could locate all records in remote storage."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array restore_rules = {
    store_rule,
    override_rule,
    comparison::topic_rule,
    ArgumentRule{"--topic-id", "", Takes::text, Need::none, "Only the topic that had this id; can be repeated."},
    ArgumentRule{
        "--all", "", Takes::nothing, Need::none,
        "Create the topics that exist only in the remote store, even if the cluster already has tiered topics."},
    ArgumentRule{"--from-cluster", "", Takes::text, Need::none,
                 "Create only topics that were saved by the cluster with this ID."},
    ArgumentRule{"--from-prefix", "", Takes::text, Need::none,
                 "The key prefix of the original cluster in the remote store, if it differs."},
    ArgumentRule{"--replication-factor", "", Takes::short_integer, Need::none,
                 "The replication factor (default: that of the original topic)."},
    ArgumentRule{"--set", "", Takes::text, Need::none, "KEY=VALUE, a setting of the created topics; can be repeated."},
    ArgumentRule{"--skip-offsets", "", Takes::long_integer, Need::none,
                 "The number of offsets to leave unused after the restored records (default: 1000000000)."},
    ArgumentRule{"--accept-partial-transactions", "", Takes::nothing, Need::none,
                 "Create a topic even if its last transactions may be restored only in part."},
    ArgumentRule{"--accept-loss", "", Takes::nothing, Need::none,
                 "Restore a topic even if some of its objects are missing or damaged."},
    ArgumentRule{"--accept-expiry", "", Takes::nothing, Need::none,
                 "Restore even if retention deletes some of the restored records at once."},
    ArgumentRule{"--take-over", "", Takes::nothing, Need::none,
                 "Let this cluster delete the remote objects that it shares with the original cluster. The original "
                 "cluster and all copies of it must be permanently shut down."},
    ArgumentRule{"--dry-run", "", Takes::nothing, Need::none, "Only print what would be restored."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array tiered_commands = {
    CommandRule{"verify",
                "Compares the remote log metadata with the remote store. Exits with 1 if they differ or cannot be "
                "compared.\nhighwater tiered verify -c server.properties",
                verify_rules},
    CommandRule{"restore",
                "Rebuilds lost remote log metadata, or creates the store's topics in a new cluster.\nhighwater tiered "
                "restore -c server.properties --dry-run",
                restore_rules},
};
constexpr ProgramRule tiered_program{
    "highwater tiered", "Verifies the remote store of tiered topics, or restores from it.", {}, tiered_commands};

int refuse_configuration(const Failure& problem) {
  complain("{}\n", printable(problem.text));
  return bad_configuration;
}

}  // namespace

int run_tiered(std::span<const std::string> words) {
  const auto arguments = Arguments::read(tiered_program, words);
  if (!arguments) return tell_person(tiered_program, arguments.error());
  const auto keys = tiered::read_store_keys(*arguments);
  if (!keys) return refuse_configuration(keys.error());
  if (!configs::has_tiered_storage(*keys))
    return refuse_configuration(
        {fmt::format("No remote store is configured. Specify a broker's properties file with -c, or --override {}=URL.",
                     configs::remote_url_key)});
  auto settings = configs::resolve_tiering_settings(*keys);
  if (!settings) return refuse_configuration(settings.error());
  const auto store = node::open_remote_store(*keys, 1);
  if (!store) return refuse_configuration(store.error());
  const Outcome<Target> target = open_target(*arguments);
  if (!target) return tell_person(target.error());
  settings->format.prefetch_bytes = 0;  // it would exceed --rate, and lookups read little
  engine::RemoteStorage storage(target->session->reactor(), *store, settings->format, 1);
  tiered::Bucket bucket(*target->session, storage, settings->format);
  const tiered::Command command{*arguments, *target->session, bucket, target->output, settings->task_interval};
  const Result<int> status = arguments->command() == "verify" ? tiered::verify(command) : tiered::restore(command);
  if (status) return *status;
  complain("{}\n", printable(status.error().text));
  return 1;
}

}  // namespace highwater::tools
