#include "broker/node/init/init_verb.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <set>

#include "broker/engine/quorum/metadata_log/sound_prefix.h"
#include "broker/node/config/config_file.h"
#include "broker/node/config/load.h"
#include "broker/node/init/init_directories.h"
#include "broker/node/init/init_keys.h"
#include "broker/node/init/init_warnings.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/linux_reactor.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

constexpr Duration looking_max = Duration::from_seconds(600);

ExitStatus refuse(ExitStatus status, std::string_view sentence) {
  print_to(stderr, "highwater: {}\n", sentence);
  return status;
}

void print_keys(const InitArguments& arguments, const std::vector<KeyVerdict>& verdicts) {
  print_to(stdout, "Keys of {}\n", arguments.from);
  for (const KeyVerdict& verdict : verdicts)
    print_to(
        stdout, "  {:<8} {}\n", fate_name(verdict.fate),
        printable(fmt::format("{}={}{}{}", verdict.key, verdict.value, verdict.why.empty() ? "" : ": ", verdict.why)));
}

// Aiven's plug-in only gets, puts, deletes and aborts, so a role that was made for it is not enough.
void print_store_permissions(const configs::ConfigMap& values) {
  using Backend = configs::ObjectStoreSettings::Backend;
  const auto settings = configs::resolve_tiering_settings(values);
  if (!settings.has_value() || !settings->is_enabled || settings->store.backend == Backend::directory) return;
  std::string_view needed = "s3:ListBucket and s3:ListBucketMultipartUploads";
  if (settings->store.backend == Backend::gcs) needed = "storage.objects.list";
  if (settings->store.backend == Backend::azure) needed = "the permission to list blobs (l in a SAS)";
  print_to(
      stdout,
      "Remote storage\n  warning  Highwater lists the objects in the store, which Aiven's plug-in never does. Grant {} "
      "before the switch to Highwater, or nothing is uploaded and the disks fill. The permissions were not tested\n",
      needed);
}

void print_directories(const std::vector<DirectoryVerdict>& verdicts) {
  print_to(stdout, "Directories\n");
  for (const DirectoryVerdict& verdict : verdicts)
    print_to(stdout, "  {:<8} {}: {}\n", fate_name(verdict.fate), verdict.path, verdict.why);
}

// log.dirs may be readable where other keys are not: directories are told all the same.
DirectoryQuestion question_of(const InitArguments& arguments, const configs::ConfigMap& values,
                              const Result<LoadedConfig, configs::KeyFailure>& loaded) {
  DirectoryQuestion question;
  const auto text = [&values](const char* key) {
    const auto found = values.find(key);
    return found == values.end() ? std::string() : std::string(configs::trim(found->second));
  };
  const std::string dirs = text("log.dirs").empty() ? text("log.dir") : text("log.dirs");
  const std::vector<std::string> named =
      arguments.data.empty() ? configs::parse_list(dirs.empty() ? "/tmp/kafka-logs" : dirs) : arguments.data;
  std::set<std::string> directories(named.begin(), named.end());
  std::string metadata = text("metadata.log.dir");
  if (metadata.empty() && !named.empty()) metadata = named.front();
  if (!metadata.empty()) directories.insert(metadata);
  question.directories.assign(directories.begin(), directories.end());
  if (!loaded) return question;
  // A broker copies that log anew.
  if (loaded->settings.is_controller) question.metadata_directory = metadata;
  question.node_id = loaded->settings.node_id;
  return question;
}

io::Task<void> look(io::Reactor& reactor, DirectoryQuestion question, TakeoverFacts& facts,
                    std::optional<std::vector<DirectoryVerdict>>& outcome) {
  facts.directories = question.directories;
  for (const std::string& directory : facts.directories) {
    const std::string log = directory + "/__cluster_metadata-0";
    auto stored = co_await engine::read_sound_prefix(reactor, log);
    if (stored && stored->image != nullptr)
      facts.metadata_version = std::max(facts.metadata_version, stored->image->metadata_version());
  }
  auto verdicts = co_await judge_directories(reactor.files(), std::move(question));
  outcome.emplace(std::move(verdicts));
}

std::string quoted(const std::string& word) {
  const bool plain = !word.empty() && std::ranges::all_of(word, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("/._-=,:+@").contains(c);
  });
  if (plain) return word;
  std::string text = "'";
  for (const char c : word) text += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return text + "'";
}

void print_commands(const InitArguments& arguments, const LoadedConfig& loaded,
                    const std::vector<DirectoryVerdict>& verdicts) {
  const auto any = [&verdicts](DirectoryFate fate) {
    return std::ranges::find(verdicts, fate, &DirectoryVerdict::fate) != verdicts.end();
  };
  std::string start = quoted(arguments.from);
  std::string dirs;
  for (const std::string& directory : arguments.data) dirs += (dirs.empty() ? "" : ",") + directory;
  if (!dirs.empty()) start += " --override " + quoted("log.dirs=" + dirs);
  std::string replayed = arguments.data.empty() ? " -c " + quoted(arguments.from) : "";
  for (const std::string& directory : arguments.data) replayed += " " + quoted(directory);
  print_to(stdout, "To switch to Highwater\n");
  if (any(DirectoryFate::in_use))
    print_to(stdout, "  kafka-server-stop.sh --node-id={}    # Apache's script; wait until the process exits\n",
             loaded.settings.node_id);
  if (any(DirectoryFate::to_format)) {
    const bool some = any(DirectoryFate::taken_over) || any(DirectoryFate::in_use);
    const bool joins = !loaded.settings.is_controller;
    print_to(stdout, "  highwater format -t {} -c {}{}{}\n",
             some || joins ? "CLUSTER_ID" : "$(highwater format --random-uuid)", quoted(arguments.from),
             loaded.settings.quorum.voters.empty() && loaded.settings.is_controller ? " --standalone" : "",
             some    ? " --ignore-formatted    # CLUSTER_ID as shown above"
             : joins ? "    # CLUSTER_ID is in meta.properties of the controller"
                     : "");
    if (!dirs.empty()) print_to(stdout, "    # set log.dirs={} in the file first: format accepts no overrides\n", dirs);
  }
  print_to(stdout, "  highwater server {}\n", start);
  print_to(stdout, "To switch back to Apache Kafka\n");
  print_to(stdout, "  kill -TERM PID    # highwater's process; wait until it exits with status 0\n");
  print_to(stdout, "  highwater journal replay{}    # needed only after a crash\n", replayed);
  print_to(stdout, "  kafka-server-start.sh {}    # Apache's script, from the release that ran before\n", start);
}

ExitStatus tell(const InitArguments& arguments, const configs::ConfigMap& values) {
  const std::vector<KeyVerdict> keys = judge_keys(values);
  const bool key_refused = std::ranges::find(keys, KeyFate::refused, &KeyVerdict::fate) != keys.end();
  const auto loaded = load_config({{}, arguments.from, {}});
  print_keys(arguments, keys);
  const auto explains_failure = [&loaded](const KeyVerdict& key) {
    return key.fate == KeyFate::refused && key.key == loaded.error().key;
  };
  if (!loaded && std::ranges::none_of(keys, explains_failure)) print_to(stdout, "  refused  {}\n", loaded.error().text);
  if (loaded && !loaded->reading.empty())
    print_to(stdout, "Notes on the file\n  {}\n", fmt::join(loaded->reading, "\n  "));
  if (loaded) print_store_permissions(values);
  const auto names_nothing = [](const KeyVerdict& key) {
    return key.fate == KeyFate::refused && names_directories(key.key);
  };
  if (arguments.data.empty() && std::ranges::any_of(keys, names_nothing)) return ExitStatus::bad_configuration;

  auto reactor = io::make_linux_reactor({});
  if (!reactor) return refuse(ExitStatus::error, reactor.error().text);
  std::optional<std::vector<DirectoryVerdict>> directories;
  TakeoverFacts facts;
  io::TaskGroup tasks((*reactor)->ready());
  const DirectoryQuestion question = question_of(arguments, values, loaded);
  tasks.spawn(look(**reactor, question, facts, directories));
  (*reactor)->run_until([&directories] { return directories.has_value(); }, looking_max);
  if (!directories) return refuse(ExitStatus::error, "reading the directories took longer than ten minutes");
  print_directories(*directories);
  print_takeover_warnings(values, keys, facts);
  if (key_refused || !loaded) return ExitStatus::bad_configuration;
  if (std::ranges::find(*directories, DirectoryFate::refused, &DirectoryVerdict::fate) != directories->end())
    return ExitStatus::error;
  print_commands(arguments, *loaded, *directories);
  print_to(stdout, "Nothing was changed.\n");
  return ExitStatus::clean;
}

}  // namespace

ExitStatus run_init(const InitArguments& arguments) {
  const auto values = read_config_file(arguments.from);
  if (!values) return refuse(ExitStatus::bad_configuration, values.error().text);
  return tell(arguments, *values);
}

}  // namespace highwater::node
