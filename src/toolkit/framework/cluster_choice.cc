#include "toolkit/framework/cluster_choice.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <utility>

#include "client/cluster/librdkafka_keys.h"
#include "client/cluster/setting_keys.h"
#include "common/foundation/base/setting_reader.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/profile_store.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

std::string_view without_final_slashes(std::string_view url) { return url.substr(0, url.find_last_not_of('/') + 1); }

bool names_an_address(const ClientFile& file) {
  return !file.servers().empty() ||
         std::ranges::any_of(service_kinds, [&](const ServiceKind& service) { return !file.urls(service).empty(); });
}

// The option that gives an address which the profile does not list, or empty.
std::string_view option_outside_profile(const ClusterRequest& request) {
  if (request.servers && !request.profile.has_servers(*request.servers)) return "--bootstrap-server";
  const std::vector<std::string> urls = split_urls(request.url.value_or(""));
  const auto is_listed = [&](const std::string& url) { return request.profile.has_url(url); };
  if (request.url && (urls.empty() || !std::ranges::all_of(urls, is_listed))) return "--url";
  if (!request.file) return {};
  if (!request.profile.has_servers(request.file->servers())) return "--command-config";
  for (const ServiceKind& service : service_kinds)
    for (const std::string& url : request.file->urls(service))
      if (!request.profile.has_url(url)) return "--command-config";
  return {};
}

Outcome<bool> profile_applies(const ClusterRequest& request) {
  const std::string& name = request.profile_name;
  if (name.empty()) return false;
  const std::string_view outside = option_outside_profile(request);
  if (request.is_profile_explicit) {
    if (outside.empty()) return true;
    return terse(fmt::format(
        "{} names an address that is not in profile '{}': leave out either that option or --profile.", outside, name));
  }
  if (!request.file) return outside.empty();
  if (request.servers || request.url || names_an_address(*request.file)) return false;
  return terse(
      fmt::format("The --command-config file names no cluster (it has no bootstrap.servers). Add --profile {} to use "
                  "the current profile, or "
                  "--profile {} to connect to {}.",
                  name, no_profile, local_servers));
}

Outcome<ClientFile> read_profile(const std::string& name) {
  HW_ASSIGN(const std::string path, existing_profile_path(name));
  HW_ASSIGN(ClientFile profile, read_client_file(path));
  if (list_items(profile.servers()).empty())
    return terse(fmt::format("Profile '{}' has no bootstrap.servers: add that key to {}", name, shown(path)));
  return profile;
}

Outcome<void> add_profile(const Arguments& arguments, ClusterRequest& request) {
  static const Outcome<std::string> current = current_profile();  // another terminal may change it meanwhile
  const std::optional<std::string> option = arguments.text("--profile");
  request.is_profile_explicit = option.has_value();
  HW_ASSIGN(const std::string name, option ? Outcome<std::string>(*option) : current);
  if (name == no_profile) return {};
  HW_ASSIGN(request.profile, read_profile(name));
  request.profile_name = name;
  return {};
}

}  // namespace

std::string ClientFile::servers() const { return SettingReader(settings).word("bootstrap.servers", ""); }

std::vector<std::string> ClientFile::urls(const ServiceKind& service) const {
  return split_urls(SettingReader(settings).word(service.key, ""));
}

bool ClientFile::has_servers(std::string_view given) const {
  const std::vector<std::string> own = list_items(lower_case(servers()));
  return std::ranges::all_of(list_items(lower_case(given)),
                             [&](const std::string& server) { return std::ranges::count(own, server) > 0; });
}

bool ClientFile::has_url(std::string_view url) const {
  return std::ranges::any_of(service_kinds, [&](const ServiceKind& service) {
    return std::ranges::count(urls(service), without_final_slashes(url), without_final_slashes) > 0;
  });
}

Outcome<ClientFile> read_client_file(const std::string& path) {
  static std::map<std::string, ClientFile> files;
  if (const auto known = files.find(path); known != files.end()) return known->second;
  if (::access(path.c_str(), R_OK) != 0)
    return terse(fmt::format("'{}' cannot be read: {}", shown(path), std::strerror(errno)));
  HW_ASSIGN(Properties written, read_properties_file(path));
  Outcome<Properties> settings = resolve_settings(written);
  if (!settings) return terse(fmt::format("{}: {}", shown(path), settings.error().text));
  return files[path] = ClientFile{std::move(written), std::move(*settings)};
}

Outcome<std::vector<std::string>> ClusterChoice::urls(const ServiceKind& service,
                                                      const std::optional<std::string>& option) const {
  if (option) return split_urls(*option);
  const std::vector<std::string> of_variable = split_urls(environment_variable(service.variable));
  if (profile.empty()) {
    // If --bootstrap-server overrides the file's brokers, its services may be those of another cluster.
    const bool is_for_cluster = file.servers().empty() || file.has_servers(servers);
    return is_for_cluster && !file.urls(service).empty() ? file.urls(service) : of_variable;
  }
  const auto is_listed = [&](const std::string& url) { return client.has_url(url); };
  if (is_profile_explicit || std::ranges::all_of(of_variable, is_listed))
    return is_profile_explicit || of_variable.empty() ? client.urls(service) : of_variable;
  return terse(
      fmt::format("The environment variable {} names a {} that is not in the current profile. Add --profile {} to use "
                  "the profile's URL, or --profile {} to use the variable's.",
                  service.variable, service.title, profile, no_profile));
}

const Properties& ClusterChoice::settings_for(std::string_view url) const {
  return client.has_url(url) ? client.settings : file.settings;
}

Outcome<void> check_profile_keys(const std::string& name, const Properties& settings) {
  for (const auto& [key, value] : without_service_keys(without_source(settings)))
    if (const auto unknown = client::unknown_setting(key); unknown && !client::librdkafka_advice(key))
      return terse(fmt::format("Profile '{}' has an unknown key. {}", shown(name), shown(*unknown)));
  return {};
}

Outcome<ClusterChoice> choose_cluster(const ClusterRequest& request) {
  ClusterChoice choice;
  if (request.file) choice.client = choice.file = *request.file;
  HW_ASSIGN(const bool applies, profile_applies(request));
  if (applies) {
    HW_TRY(check_profile_keys(request.profile_name, request.profile.settings));
    choice.profile = request.profile_name;
    choice.is_profile_explicit = request.is_profile_explicit;
    choice.client.written.insert(request.profile.written.begin(), request.profile.written.end());
    choice.client.settings.insert(request.profile.settings.begin(), request.profile.settings.end());
    // Each of two files may declare its own config providers.
    if (request.file) choice.client.written = choice.client.settings;
  }
  choice.servers = request.servers.value_or(applies ? request.profile.servers() : choice.file.servers());
  return choice;
}

Outcome<ClusterChoice> choose_cluster(const Arguments& arguments) {
  ClusterRequest request{.servers = arguments.text("--bootstrap-server"), .url = arguments.text("--url")};
  // An empty value usually comes from a variable that a script never set. To take the default would be a guess.
  if (request.servers == "") return terse("--bootstrap-server/-b is empty: it takes HOST:PORT, such as localhost:9092");
  if (const auto path = arguments.text("--command-config")) {
    HW_ASSIGN(request.file, read_client_file(*path));
    if (!request.servers && !request.url && request.file->settings.contains("bootstrap.servers") &&
        request.file->servers().empty())
      return terse(fmt::format("bootstrap.servers is empty in '{}'", shown(*path)));
  }
  // A broken current profile does not stop a command that has its own address.
  const bool has_address = request.servers || request.url || (request.file && names_an_address(*request.file));
  if (const Outcome<void> added = add_profile(arguments, request);
      !added && (request.is_profile_explicit || !has_address))
    return std::unexpected(added.error());
  HW_ASSIGN(ClusterChoice choice, choose_cluster(request));
  static bool is_announced = false;
  if (!choice.profile.empty() && !choice.is_profile_explicit && isatty(STDERR_FILENO) == 1 &&
      !std::exchange(is_announced, true))
    complain("Using profile '{}'.\n", choice.profile);
  return choice;
}

std::vector<std::string> split_urls(std::string_view list) {
  std::vector<std::string> urls;
  for (std::size_t start = 0, end = 0; start < list.size(); start = end + 1) {
    end = std::min(list.find(',', start), list.size());
    while (list.find('@', end) < list.find("://", end)) end = std::min(list.find(',', end + 1), list.size());
    if (const std::string_view url = trimmed(list.substr(start, end - start)); !url.empty()) urls.emplace_back(url);
  }
  return urls;
}

Properties without_service_keys(Properties settings) {
  std::erase_if(settings, [](const auto& entry) {
    std::string_view key = entry.first;
    if (std::ranges::count(service_kinds, key, &ServiceKind::key) > 0 || key.starts_with("schema.registry.ssl."))
      return true;
    if (constexpr std::string_view prefix = "schema.registry."; key.starts_with(prefix))
      key.remove_prefix(prefix.size());
    return key == "basic.auth.user.info" || key == "basic.auth.credentials.source" || key.starts_with("bearer.auth.");
  });
  return settings;
}

}  // namespace highwater::tools
