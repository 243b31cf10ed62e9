#include "toolkit/command/remedy.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "client/health/health.h"
#include "toolkit/framework/cluster_choice.h"

namespace highwater::tools {
namespace {

struct AdvisedCommand {
  std::string_view start;  // ends with a space if a subcommand follows
  const ServiceKind* service = nullptr;
};
constexpr std::array<AdvisedCommand, 10> advised_commands{{{"highwater balance"},
                                                           {"highwater configs"},
                                                           {"highwater consume"},
                                                           {"highwater status"},
                                                           {"highwater group "},
                                                           {"highwater tiered "},
                                                           {"highwater topic "},
                                                           {"highwater connector ", &connect_service},
                                                           {"highwater mirror ", &connect_service},
                                                           {"highwater sql ", &sql_service}}};

std::string command_config_option(const Arguments& arguments) {
  const auto path = arguments.text("--command-config");
  return path ? " --command-config " + client::health::shell_word(*path) : "";
}

std::string url_without_login(std::string url) {
  const std::size_t start = url.contains("://") ? url.find("://") + 3 : 0;
  if (url.find('@', start) != std::string::npos) url.erase(start, url.rfind('@') + 1 - start);
  return url;
}

std::string service_options(const Arguments& arguments, const ServiceKind& service) {
  const ClusterChoice choice = choose_cluster(arguments).value_or(ClusterChoice());
  const auto given = arguments.text("--url") ? arguments.text("--url") : arguments.text(service.option);
  const auto urls = choice.urls(service, given).value_or(std::vector<std::string>());
  std::vector<std::string> shown;
  for (const std::string& each : urls) shown.push_back(url_without_login(each));
  std::string url = urls.empty() ? std::string(service.local_address) : fmt::to_string(fmt::join(shown, ","));
  // The first SQL service may have other work of the same name.
  const bool is_ambiguous = urls.size() > 1 && service.key != connect_service.key;
  if (is_ambiguous) url = "URL";
  std::string options = "--url " + client::health::shell_word(url);
  const auto is_listed = [&](const std::string& each) { return choice.client.has_url(each); };
  if (!choice.profile.empty() && std::ranges::all_of(urls, is_listed)) {
    const bool is_implied = !is_ambiguous && urls == choice.client.urls(service);
    options = connection_options(arguments) + (is_implied ? "" : " " + options);
  }
  if (const std::string cluster = arguments.text("--cluster").value_or(""); !cluster.empty())
    options += " --cluster " + client::health::shell_word(cluster);
  return options + command_config_option(arguments);
}

// `text` follows a command's name.
bool names_its_cluster(std::string_view text) {
  text = text.substr(0, std::min({text.find('\n'), text.find(". "), text.find("highwater ")}));
  return text.contains(" --url ") || text.contains(" --profile ");
}

// The length of a leading name in a shell's quotes, with the space before it.
std::size_t quoted_name_length(std::string_view text) {
  if (!text.starts_with(" '")) return 0;
  constexpr std::string_view escaped_quote = R"('\'')";
  std::size_t end = text.find('\'', 2);
  while (end != std::string_view::npos && text.substr(end).starts_with(escaped_quote))
    end = text.find('\'', end + escaped_quote.size());
  return end == std::string_view::npos ? text.size() : end + 1;
}

}  // namespace

std::string connection_options(const Arguments& arguments) {
  const ClusterChoice choice = choose_cluster(arguments).value_or(ClusterChoice());
  if (!choice.profile.empty()) return "--profile " + client::health::shell_word(choice.profile);
  const char* const unnamed = arguments.has("--url") ? "HOST:PORT" : local_servers;  // a URL does not tell the brokers
  return "--bootstrap-server " + client::health::shell_word(choice.servers.empty() ? unnamed : choice.servers) +
         command_config_option(arguments);
}

std::string with_cluster_named(std::string_view text, const Arguments& arguments) {
  std::string named;
  const auto copy = [&](std::size_t count) {
    named += text.substr(0, count);
    text.remove_prefix(std::min(count, text.size()));
  };
  while (!text.empty()) {
    const auto command = std::ranges::find_if(advised_commands,
                                              [&](const AdvisedCommand& each) { return text.starts_with(each.start); });
    if (command == advised_commands.end()) {
      copy(1);
      continue;
    }
    copy(text.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", command->start.size()));
    if (command->service != nullptr && names_its_cluster(text)) continue;
    named += ' ';
    named +=
        command->service != nullptr ? service_options(arguments, *command->service) : connection_options(arguments);
    copy(quoted_name_length(text));
  }
  return named;
}

void name_cluster_in(highwater::Json& report, const Arguments& arguments) {
  for (highwater::Json& item : report.items()) name_cluster_in(item, arguments);
  for (auto& [name, value] : report.members()) {
    if (name == "remedy" && value.is_string()) {
      value = with_cluster_named(value.text(), arguments);
    } else if (name == "notes") {
      for (highwater::Json& note : value.items()) note = with_cluster_named(note.text(), arguments);
    } else {
      name_cluster_in(value, arguments);
    }
  }
}

}  // namespace highwater::tools
