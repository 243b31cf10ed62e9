#include "cli/commands/tool_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <system_error>
#include <vector>

#include "common/foundation/base/try.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/cluster_choice.h"
#include "toolkit/framework/profile_store.h"

namespace highwater::tools {
namespace {

// They read only files, or also take their address in other ways.
constexpr std::array<std::string_view, 4> tools_without_default = {"dump-log", "e2e-latency", "metadata-shell",
                                                                   "producer-perf-test"};

// "topic" for --topic=a and -topic; empty for a word that is no option.
std::string_view option_name_in(std::string_view word) {
  if (!word.starts_with('-')) return {};
  word.remove_prefix(word.starts_with("--") ? 2 : 1);
  return word.substr(0, word.find('='));
}

// Whether the word asks for help, or may name a cluster. Options may be abbreviated.
bool needs_no_address(std::string_view verb, std::string_view word) {
  const std::string_view name = option_name_in(word);
  if (name == "broker-list") return verb.ends_with("producer");  // elsewhere it takes ids
  const bool is_former_config_option = name.ends_with(".config") || name == "config-file";
  return name.starts_with("bo") || name == "b" || name == "C" || is_former_config_option ||
         word.contains("bootstrap.servers=") || name == "h" || name == "help" || name == "version";
}

Outcome<std::vector<std::string>> with_address(std::string_view verb, std::span<const std::string> words) {
  std::vector<std::string> kept, choosing;
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string_view name = option_name_in(words[at]);
    const bool is_file = name == "command-config" || (verb == "cluster" && name == "c");
    if (!is_file && name != "profile") {
      kept.push_back(words[at]);
      continue;
    }
    const std::size_t equals = words[at].find('=');
    if (equals == std::string::npos && at + 1 == words.size()) return terse(fmt::format("--{} needs a value", name));
    const std::string value = equals == std::string::npos ? words[++at] : words[at].substr(equals + 1);
    choosing.push_back((is_file ? "--command-config=" : "--profile=") + value);
  }
  static constexpr std::array rules = {config_rule};
  const auto arguments = Arguments::read({"highwater tool", "", rules, {}}, choosing);
  if (!arguments) return terse(arguments.error().text);
  HW_ASSIGN(const ClusterChoice choice, choose_cluster(*arguments));
  std::optional<std::string> file = arguments->text("--command-config");
  if (std::error_code problem; file && !std::filesystem::is_regular_file(*file, problem))
    return terse("This tool needs --bootstrap-server when --command-config is a pipe.");
  if (!choice.profile.empty()) {
    if (file) return terse("This tool takes either --profile or --command-config.");
    HW_ASSIGN(file, profile_path(choice.profile));
  }
  std::vector<std::string> added{"--bootstrap-server", choice.servers.empty() ? local_servers : choice.servers};
  if (file) added.insert(added.end(), {"--command-config", *file});
  // Only kafka-cluster has these options after its command.
  kept.insert(verb == "cluster" ? kept.end() : kept.begin(), added.begin(), added.end());
  return kept;
}

}  // namespace

int run_with_address(std::string_view verb, int (*tool)(std::span<const std::string>),
                     std::span<const std::string> words) {
  const bool is_complete =
      std::ranges::any_of(words, [&](const std::string& word) { return needs_no_address(verb, word); });
  if (words.empty() || is_complete || std::ranges::count(tools_without_default, verb) > 0) return tool(words);
  const auto completed = with_address(verb, words);
  return completed ? tool(*completed) : tell_person(completed.error());
}

}  // namespace highwater::tools
