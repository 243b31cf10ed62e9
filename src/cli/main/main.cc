// The program: arguments to verbs, verbs to an exit status.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <functional>
#include <span>

#include "broker/node/format/feature_verbs.h"
#include "broker/node/format/format_verb.h"
#include "broker/node/init/init_verb.h"
#include "broker/node/process/dev_services.h"
#include "broker/node/process/remote_store.h"
#include "broker/node/process/run_node.h"
#include "broker/node/scripts/kafka_scripts.h"
#include "broker/recovery/backup/commands.h"
#include "broker/recovery/offline/accept_loss_command.h"
#include "broker/recovery/offline/journal_command.h"
#include "cli/dispatch/tools.h"
#include "cli/main/keys_verb.h"
#include "cli/main/words.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "common/program/daemon/crash_report.h"
#include "common/program/daemon/orphans.h"
#include "common/program/daemon/version.h"
#include "common/program/launcher/service_verbs.h"

namespace highwater::node {
namespace {

using Verb = std::function<ExitStatus()>;

template <class Value>
CLI::Option* add_choice(CLI::App& app, const std::string& option, Value& value, std::map<std::string, Value> choices,
                        const std::string& description) {
  std::vector<std::string> names;
  for (const auto& [name, unused] : choices) names.push_back(name);
  const auto choose = [&value, choices = std::move(choices)](const std::string& word) {
    value = choices.at(lower_case(word));
  };
  return app.add_option_function<std::string>(option, choose, description)
      ->check([names = std::move(names)](const std::string& word) { return refuse_choice(word, names); });
}

void add_log_options(CLI::App& app, program::LogOptions& log, const std::string& default_level = "info") {
  using Formats = std::map<std::string, program::LogFormat>;
  using Levels = std::map<std::string, LogLevel>;
  add_choice(app, "--log-format", log.format,
             Formats{{"kafka", program::LogFormat::kafka}, {"json", program::LogFormat::json}},
             "Log format: kafka or json (default: kafka)")
      ->option_text("kafka|json");
  add_choice(app, "--log-level", log.threshold,
             Levels{{"trace", LogLevel::trace},
                    {"debug", LogLevel::debug},
                    {"info", LogLevel::info},
                    {"warn", LogLevel::warn},
                    {"error", LogLevel::error},
                    {"fatal", LogLevel::fatal}},
             fmt::format("Lowest level that is logged (default: {})", default_level))
      ->option_text("LEVEL");
}

void add_dev(CLI::App& app, DevOptions& options, Verb& verb) {
  CLI::App* dev = app.add_subcommand("dev", "Run a broker and all services, without any configuration");
  dev->add_option("--data", options.data, "Data directory (default: ./highwater-data)")->option_text("DIR");
  dev->add_option("--port", options.port, "Client port (default: 9092); 0 picks free ports")
      ->check(CLI::Range(0, 65'535))
      ->option_text("N");
  dev->add_option("--nodes", options.nodes, "Number of nodes (default: 1), each with its own port and directory")
      ->check(CLI::Range(1, 9))
      ->option_text("N");
  dev->add_option("--addresses-file", options.addresses_file,
                  "Write all addresses to this file as JSON once all services are ready")
      ->option_text("FILE");
  dev->add_option("--listen", options.listen,
                  "Address to listen on (default: localhost); 0.0.0.0 listens on all interfaces and advertises "
                  "localhost")
      ->option_text("ADDRESS");
  dev->add_flag("--secure", options.secure,
                "Require TLS and a login; creates a CA, an admin user and client files in the directory DIR-security");
  dev->add_flag("--tiered", options.tiered, "Enable tiered storage, with the directory DIR-remote as the remote store");
  dev->add_option("--override", options.overrides, "Set a configuration key; can be repeated")
      ->option_text("KEY=VALUE")
      ->allow_extra_args(false);
  CLI::Option* alone = dev->add_flag("--no-services", options.no_services,
                                     "Do not start the console, Schema Registry, REST proxy, Connect and SQL");
  dev->add_option("--service-override", options.service_overrides, "Set a key of a service, such as registry:KEY=VALUE")
      ->option_text("SERVICE:KEY=VALUE")
      ->check(check_service_override)
      ->excludes(alone)
      ->allow_extra_args(false);
  add_log_options(*dev, options.log, "warn on a terminal, otherwise info");
  dev->callback([&, dev] {
    // A few hundred lines of INFO would push the addresses out of view.
    if (dev->count("--log-level") == 0 && isatty(STDOUT_FILENO) == 1) options.log.threshold = LogLevel::warn;
    verb = [&options] { return run_dev(options); };
  });
}

void add_server(CLI::App& app, ServerOptions& options, Verb& verb) {
  CLI::App* server = app.add_subcommand("server", "Run a node from a server.properties file");
  server->add_option("CONFIG", options.config, "Configuration file in the format of Apache Kafka's server.properties")
      ->required();
  server->add_option("--override", options.overrides, "Set a configuration key; can be repeated")
      ->option_text("KEY=VALUE")
      ->allow_extra_args(false);
  server->add_flag("--format-empty", options.formats_empty,
                   "Format the log directories of a single-node cluster if all are empty");
  add_log_options(*server, options.log);
  server->callback([&] { verb = [&options] { return run_server(options); }; });
}

CLI::App* add_format_arguments(CLI::App& app, FormatArguments& arguments) {
  CLI::App* format = app.add_subcommand("format", "Format the log directories of this node");
  format->add_option("-t,--cluster-id", arguments.cluster_id, "The cluster ID to use")->option_text("ID");
  format->add_option("-c,--config", arguments.config, "The node's server.properties")->option_text("FILE");
  format->add_flag("-g,--ignore-formatted", arguments.ignore_formatted, "Skip directories that are already formatted");
  format
      ->add_option("-r,--release-version", arguments.release_version,
                   "Release that sets the initial feature levels (default: 4.4-IV2)")
      ->option_text("VERSION");
  format->add_option("-f,--feature", arguments.features, "Set the level of a feature; can be repeated")
      ->option_text("NAME=LEVEL")
      ->allow_extra_args(false);
  format->add_option("-S,--add-scram", arguments.credentials, "Add an initial SCRAM credential; can be repeated")
      ->option_text("MECHANISM=[...]")
      ->allow_extra_args(false);
  CLI::Option* standalone =
      format->add_flag("-s,--standalone", arguments.standalone, "Make this controller the only voter of a new quorum");
  CLI::Option* none = format->add_flag("-N,--no-initial-controllers", arguments.no_initial_controllers,
                                       "Format a node that joins an existing quorum");
  CLI::Option* initial = format
                             ->add_option("-I,--initial-controllers", arguments.initial_controllers,
                                          "Comma-separated initial voters, each as id@host:port:directory")
                             ->option_text("LIST");
  standalone->excludes(none)->excludes(initial);
  none->excludes(initial);
  return format;
}

ExitStatus print_random_uuid() {
  print_to(stdout, "{}\n", random_uuid());
  return ExitStatus::clean;
}

ExitStatus format_or_complain(const FormatArguments& arguments) {
  if (!arguments.cluster_id.empty() && !arguments.config.empty()) return run_format(arguments);
  print_to(stderr,
           "highwater format needs a cluster ID and a configuration: highwater format -t ID -c FILE --standalone "
           "(highwater format --random-uuid prints an ID)\n");
  return ExitStatus::error;
}

struct StorageArguments {
  FormatArguments format;
  std::string info_config;
  std::string release_version;
  std::vector<std::string> features;
};

void add_storage(CLI::App& app, StorageArguments& arguments, Verb& verb) {
  CLI::App* storage = app.add_subcommand("storage", "Format and inspect log directories, like kafka-storage");
  storage->require_subcommand(1);
  arguments.format.is_kafka_storage = true;
  add_format_arguments(*storage, arguments.format)->callback([&] {
    verb = [&arguments] { return format_or_complain(arguments.format); };
  });
  CLI::App* info = storage->add_subcommand("info", "Describe the log directories of this node");
  info->add_option("-c,--config", arguments.info_config, "The node's server.properties")
      ->option_text("FILE")
      ->required();
  info->callback([&] { verb = [&arguments] { return run_info(arguments.info_config); }; });
  storage->add_subcommand("random-uuid", "Print a random UUID")->callback([&verb] { verb = print_random_uuid; });
  CLI::App* mapping = storage->add_subcommand("version-mapping", "List the feature levels of a release");
  mapping->add_option("-r,--release-version", arguments.release_version, "The release (default: 4.4-IV2)")
      ->option_text("VERSION");
  mapping->callback([&] { verb = [&arguments] { return run_version_mapping(arguments.release_version); }; });
  CLI::App* dependencies = storage->add_subcommand("feature-dependencies", "List the dependencies of a feature level");
  dependencies->add_option("-f,--feature", arguments.features, "A feature and its level; can be repeated")
      ->option_text("NAME=LEVEL")
      ->allow_extra_args(false)
      ->required();
  dependencies->callback([&] { verb = [&arguments] { return run_feature_dependencies(arguments.features); }; });
}

void add_init(CLI::App& app, InitArguments& arguments, Verb& verb) {
  CLI::App* init =
      app.add_subcommand("init", "Check whether Highwater can take over an Apache Kafka node; changes nothing");
  init->add_option("--from", arguments.from, "The node's server.properties")->option_text("FILE")->required();
  init->add_option("--data", arguments.data, "Use this log directory instead of log.dirs; can be repeated")
      ->option_text("DIR")
      ->allow_extra_args(false);
  init->callback([&] { verb = [&arguments] { return run_init(arguments); }; });
}

void add_accept_loss(CLI::App& app, AcceptLossArguments& arguments, Verb& verb) {
  CLI::App* accept = app.add_subcommand("accept-loss", "Accept the loss of records in the logs of a stopped node");
  accept->add_option("PARTITION", arguments.partitions, "Partitions, each as TOPIC-PARTITION, or __cluster_metadata-0");
  accept->add_option("-c,--config", arguments.config, "The node's server.properties, or the data directory of `dev`")
      ->option_text("FILE")
      ->required();
  accept->add_flag("--all", arguments.all, "All partitions that are marked as suspect (damaged or missing records)");
  accept->add_flag("--dry-run", arguments.is_dry_run,
                   "Change nothing; print where each offset range would be recovered from and which are lost, or how "
                   "much of the metadata log is intact");
  accept
      ->add_option("--backup", arguments.backups,
                   "First recover the lost records that this backup contains; can be repeated")
      ->option_text("DIR")
      ->allow_extra_args(false);
  accept
      ->add_flag("--accept-expiry", arguments.accepts_expiry,
                 "Recover records from a backup even if retention deletes them at the node's start")
      ->needs("--backup");
  accept
      ->add_option(
          "--from", arguments.other_copy,
          "Directory with another copy of the metadata log, which is used if it has more records than this node's")
      ->option_text("DIR");
  accept->callback([&] { verb = [&arguments] { return run_accept_loss_with_backups(arguments, open_remote_store); }; });
}

void add_journal(CLI::App& app, JournalReplayArguments& arguments, Verb& verb) {
  CLI::App* journal = app.add_subcommand("journal", "Replay the journal (write-ahead log) of a stopped node");
  journal->require_subcommand(1);
  CLI::App* replay = journal->add_subcommand("replay",
                                             "After a crash, write the journal's records to the log segments and "
                                             "remove the journal, so that Apache Kafka can use the directories");
  replay->add_option("DIR", arguments.directories, "Log directories, instead of those in the configuration");
  replay->add_option("-c,--config", arguments.config, "The node's server.properties")->option_text("FILE");
  replay->callback([&] { verb = [&arguments] { return run_journal_replay(arguments); }; });
}

void add_backup(CLI::App& app, BackupArguments& arguments, Verb& verb) {
  CLI::App* backup = app.add_subcommand("backup", "Take a consistent copy of a node, which may be running");
  backup->add_option("DIR", arguments.directory, "A new or empty directory for the backup")->required();
  CLI::Option* config =
      backup->add_option("-c,--config", arguments.config, "The node's server.properties")->option_text("FILE");
  CLI::Option* copy = backup->add_flag("--copy", arguments.copies_all, "Copy closed segments instead of linking them");
  backup->add_flag("--verify", arguments.verifies, "Only check that the backup in DIR is complete and undamaged")
      ->excludes(config)
      ->excludes(copy);
  backup->callback([&] { verb = [&arguments] { return run_backup(arguments); }; });
}

void add_restore(CLI::App& app, RestoreArguments& arguments, Verb& verb) {
  CLI::App* restore = app.add_subcommand("restore", "Fill the empty log directories of a node from its backup");
  restore->add_option("DIR", arguments.directory, "The backup")->required();
  restore->add_option("-c,--config", arguments.config, "The node's server.properties")->option_text("FILE")->required();
  restore->add_flag(
      "--whole-cluster", arguments.is_whole_cluster,
      "All nodes are being restored from backups, so this node may lead partitions with its restored logs");
  restore->add_flag(
      "--own-remote-storage", arguments.owns_remote_storage,
      "Allow the node to delete remote objects of tiered topics; use only if no other cluster uses its remote storage");
  restore->add_flag("--accept-expiry", arguments.accepts_expiry,
                    "Restore even if retention deletes some of the restored records at the node's start");
  restore->add_flag("--dry-run", arguments.is_dry_run,
                    "Change nothing; print where each offset range would be restored from, and which are lost");
  restore->callback([&] { verb = [&arguments] { return run_restore(arguments, open_remote_store); }; });
}

// main() runs the tools before these verbs are read; here they are for the help, and for words that come near.
void add_tools(CLI::App& app, Verb& verb) {
  for (CLI::App* own : app.get_subcommands({})) own->group("Nodes");
  const auto add = [&](std::span<const tools::Tool> listed, const char* title) {
    for (const tools::Tool& tool : listed)
      app.add_subcommand(std::string(tool.verb), std::string(tool.meaning))->group(title)->callback([&verb, &tool] {
        verb = [&tool] { return static_cast<ExitStatus>(tool.run({})); };
      });
  };
  add(tools::short_verbs(), "Topics, records and groups");
  for (const program::ServiceVerb& service : program::service_verbs()) {
    const std::string name(service.name);
    app.add_subcommand(name, std::string(service.summary))
        ->group("Services and their clients")
        ->callback([&verb, name] {
          verb = [name] {
            return static_cast<ExitStatus>(program::exec_service_verb("highwater", {&name, 1}).value_or(1));
          };
        });
  }
  add(tools::kafka_tools(), "Apache Kafka tools, also available as kafka-NAME");
  // Room for the longest name. The subcommands keep the formatter that they were created with.
  app.formatter(std::make_shared<CLI::Formatter>());
  app.get_formatter()->column_width(32);
}

// `-t=ID` is -t ID, as argparse4j reads it; CLI11 would take `=ID` for the value.
std::vector<std::string> without_short_equals(const std::vector<std::string>& arguments) {
  constexpr std::string_view letters = "tcrfSI";
  std::vector<std::string> result;
  for (const std::string& word : arguments) {
    const bool joined = word.size() >= 3 && word[0] == '-' && word[2] == '=' && letters.contains(word[1]);
    result.push_back(joined ? word.substr(0, 2) + word.substr(3) : word);
    if (joined && word.size() == 3) result.emplace_back();
  }
  return result;
}

// A pipe or a socket fails because its reader has seen enough.
bool is_output_lost() {
  struct stat output{};
  return (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) && fstat(STDOUT_FILENO, &output) == 0 &&
         !S_ISFIFO(output.st_mode) && !S_ISSOCK(output.st_mode);
}

int run(std::vector<std::string> arguments) {
  CLI::App app("Highwater: a streaming platform compatible with Apache Kafka 4.4", "highwater");
  app.set_version_flag(
      "--version", fmt::format("highwater {} (Kafka 4.4)\ncommit {}", program::release_version, program::build_commit));
  app.require_subcommand(1);
  Verb verb;
  DevOptions dev;
  ServerOptions server;
  FormatArguments format;
  StorageArguments storage;
  InitArguments init;
  AcceptLossArguments accept_loss;
  JournalReplayArguments journal;
  BackupArguments backup;
  RestoreArguments restore;
  bool uuid_asked = false;
  add_dev(app, dev, verb);
  add_server(app, server, verb);
  CLI::App* format_verb = add_format_arguments(app, format);
  format_verb
      ->add_flag(
          "--new-cluster", format.new_cluster,
          "Format any node of a new cluster; the lowest address in controller.quorum.bootstrap.servers votes first")
      ->excludes("--standalone", "--no-initial-controllers", "--initial-controllers");
  format_verb->add_flag("--random-uuid", uuid_asked, "Print a new cluster ID and exit");
  format_verb->callback([&] { verb = [&] { return uuid_asked ? print_random_uuid() : format_or_complain(format); }; });
  add_storage(app, storage, verb);
  add_init(app, init, verb);
  add_accept_loss(app, accept_loss, verb);
  add_journal(app, journal, verb);
  add_backup(app, backup, verb);
  add_restore(app, restore, verb);
  app.add_subcommand("keys", "List all configuration keys, as Markdown")->callback([&verb] { verb = run_keys; });
  add_tools(app, verb);
  arguments = without_short_equals(arguments);
  try {
    app.parse(std::vector<std::string>(arguments.rbegin(), arguments.rend()));  // as CLI11 takes them
  } catch (const CLI::ParseError& error) {
    const bool is_lost = error.get_exit_code() == static_cast<int>(CLI::ExitCodes::RequiredError) ||
                         error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError);
    if (const std::string sentence = is_lost ? unknown_word(app, arguments) : ""; !sentence.empty()) {
      print_to(stderr, "{}\n", printable(sentence));
      return static_cast<int>(ExitStatus::error);
    }
    if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success)) return app.exit(error);  // help, version
    print_to(stderr, "{}\n", printable(refusal(app, error.what())));
    return static_cast<int>(ExitStatus::error);
  }
  const ExitStatus status = verb();
  if (status != ExitStatus::clean || !is_output_lost()) return static_cast<int>(status);
  print_to(stderr, "highwater: the output could not be written\n");
  return static_cast<int>(ExitStatus::error);
}

// Where a caller closed stdin, stdout or stderr, the next file to be opened would get its number, and our log lines.
void take_standard_descriptors() {
  for (int standard = open("/dev/null", O_RDWR); standard >= 0; standard = open("/dev/null", O_RDWR))
    if (standard > STDERR_FILENO) {
      close(standard);
      return;
    }
}

}  // namespace
}  // namespace highwater::node

int main(int argc, char** argv) {
  using namespace highwater::node;
  take_standard_descriptors();
  highwater::program::install_crash_report("highwater");
  highwater::program::reap_orphans_if_init();
  std::signal(SIGXFSZ, SIG_IGN);  // a file at its limit of size (ulimit -f) fails the write, not the program
  std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
  if (argc > 1 && std::string_view(argv[0]).ends_with("highwater")) {
    if (const std::string sentence = foreign_command(arguments); !sentence.empty()) {
      highwater::print_to(stderr, "{}\n", sentence);
      return static_cast<int>(ExitStatus::error);
    }
    if (arguments.front() == "help") {
      arguments.erase(arguments.begin());
      arguments.emplace_back("--help");
    }
  }
  if (const auto status = highwater::program::exec_service_verb(argc > 0 ? argv[0] : "", arguments)) return *status;
  if (argc > 0)
    if (const auto status = highwater::tools::run_called(argv[0], arguments)) return *status;
  if (!arguments.empty())
    if (const auto status = highwater::tools::run_verb(arguments.front(), std::span(arguments).subspan(1)))
      return *status;
  switch (argc == 0 ? Script::none : script_called(argv[0])) {
    case Script::server_start:
      return run_server_start(argv[0], std::move(arguments));
    case Script::server_stop:
      return run_server_stop(arguments);
    case Script::storage:
      arguments.insert(arguments.begin(), "storage");
      return run(std::move(arguments));
    case Script::none:
      break;
  }
  return run(std::move(arguments));
}
