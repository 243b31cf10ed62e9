// `highwater mirror-maker`, and `connect-mirror-maker`, which has Apache's exit statuses.
#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/auth/providers/config_providers.h"
#include "common/foundation/base/try.h"
#include "mirror/mirror_maker/command/service.h"
#include "service/main/command_line.h"
#include "service/main/service_process.h"
#include "service/main/verbs.h"

namespace highwater::connect::mirror_maker {
namespace {

struct ExitStatuses {
  int help, usage, unreadable_file, bad_configuration, failed;
};

constexpr std::string_view help_text =
    "Run MirrorMaker 2: copy topics and the offsets of groups between Kafka clusters\n"
    "Usage: highwater mirror-maker [OPTIONS] FILE\n\n"
    "Positionals:\n"
    "  FILE                        The properties file of Apache's connect-mirror-maker\n\n"
    "Options:\n"
    "  -h,--help                   Print this help message and exit\n"
    "  --clusters CLUSTER...       Run only the flows into these clusters\n"
    "  --override KEY=VALUE        Set a configuration key; may be repeated\n"
    "  --log-format kafka|json     kafka (default) or json\n"
    "  --log-level LEVEL           The lowest level to log (default: info)\n"
    "  -daemon                     Run in the background and log to $LOG_DIR (default: ./logs)\n";

// Removes the option and its values from the words.
Result<std::vector<std::string>> take_targets(std::vector<std::string>& words) {
  constexpr std::string_view joined = "--clusters=";
  std::vector<std::string> targets;
  const auto option = std::ranges::find_if(
      words, [&](const std::string& word) { return word == "--clusters" || word.starts_with(joined); });
  if (option == words.end()) return targets;
  auto end = std::next(option);
  if (option->starts_with(joined)) {
    targets.push_back(option->substr(joined.size()));
  } else {
    for (; end != words.end() && !end->starts_with('-'); ++end) targets.push_back(*end);
  }
  words.erase(option, end);
  if (targets.empty()) return failure("--clusters needs at least one alias");
  return targets;
}

Result<MirrorFile> load_file(const services::CommandLine& line) {
  HW_ASSIGN(const Properties raw, line.load_unresolved());
  HW_ASSIGN(Properties values, line.load_properties());
  HW_ASSIGN(const auto providers, auth::ConfigProviders::read(values, auth::ReferenceSource::server_file));
  MirrorFile file{values, values};
  // A reference keeps its secret out of the config topic.
  for (auto& [key, value] : file.stored)
    if (const auto given = raw.find(key); given != raw.end() && given->second != value)
      if (const auto resolved = providers.resolve(key, given->second); resolved && resolved->text == value)
        value = given->second;
  return file;
}

int run_mirror_maker(std::span<const std::string> arguments, const ExitStatuses& statuses) {
  const auto fail = [](int status, std::string_view message) {
    services::print_error("mirror-maker", message);
    return status;
  };
  std::vector<std::string> words(arguments.begin(), arguments.end());
  const auto targets = take_targets(words);
  if (!targets) return fail(statuses.usage, targets.error().text);
  const auto line = services::CommandLine::parse(words);
  if (!line) return fail(statuses.usage, line.error().text);
  if (line->wants_help) {
    fmt::print("{}", help_text);
    return statuses.help;
  }
  if (line->has_queries_file) return fail(statuses.usage, "there is no option --queries-file; see --help");
  if (line->files.size() != 1)
    return fail(arguments.empty() ? 1 : statuses.usage, "expected one properties file, before --clusters; see --help");
  const auto file = load_file(*line);
  if (!file)
    return fail(access(line->files[0].c_str(), R_OK) == 0 ? statuses.bad_configuration : statuses.unreadable_file,
                file.error().text);
  const auto plan = plan_flows(*file, *targets);
  if (!plan) return fail(statuses.bad_configuration, plan.error().text);
  if (line->is_daemon)
    if (const auto detached = services::detach_from_terminal("mirror-maker"); !detached)
      return fail(statuses.failed, detached.error().text);
  services::ServiceProcess process(line->log);
  const int status = process.start(service_spec(), service_launch(*file, *plan, *targets));
  if (status == services::bad_configuration_status) return statuses.bad_configuration;
  return status == 0 && process.run() == 0 ? 0 : statuses.failed;
}

}  // namespace
}  // namespace highwater::connect::mirror_maker

namespace highwater::services {

int mirror_maker_command(std::span<const std::string> words) {
  return connect::mirror_maker::run_mirror_maker(words, {0, 1, bad_configuration_status, bad_configuration_status, 1});
}

int connect_mirror_maker_command(std::span<const std::string> words) {
  return connect::mirror_maker::run_mirror_maker(words, {255, 255, 255, 2, 3});
}

}  // namespace highwater::services
