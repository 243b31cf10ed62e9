// `highwater profile`.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>

#include "cli/commands/cli.h"
#include "client/cluster/setting_keys.h"
#include "client/cluster/settings.h"
#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/cluster_choice.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/profile_store.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr ArgumentRule profile_name_rule{"profile", "", Takes::text, Need::required, "The name of the profile."};
constexpr std::array profile_list_rules = {output_rule};
constexpr std::array profile_name_rules = {profile_name_rule, output_rule};
constexpr std::array profile_show_rules = {
    ArgumentRule{"profile", "", Takes::text, Need::none, "The name of the profile (default: the current profile)."},
    output_rule};
constexpr std::array profile_create_rules = {
    profile_name_rule,
    ArgumentRule{"--bootstrap-server", "-b", Takes::text, Need::none, "The brokers, as comma-separated HOST:PORT."},
    ArgumentRule{"--registry", "", Takes::text, Need::none, "The registry's URL."},
    ArgumentRule{"--connect", "", Takes::text, Need::none, "The URL of each Connect cluster, comma-separated."},
    ArgumentRule{"--sql", "", Takes::text, Need::none, "The URL of each SQL service, comma-separated."},
    ArgumentRule{"--from", "", Takes::text, Need::none,
                 "A client properties file to copy, including its TLS and login settings."},
    ArgumentRule{"--set", "", Takes::text, Need::none, "KEY=VALUE of a client setting. May be repeated."},
    ArgumentRule{"--replace", "", Takes::nothing, Need::none, "Replace the profile if it exists."},
    output_rule,
};
constexpr std::array profile_commands = {
    CommandRule{"list", "List the profiles.\nhighwater profile list", profile_list_rules},
    CommandRule{"create",
                "Save the addresses and the login of a cluster.\n"
                "highwater profile create staging -b staging:9092 --from client.properties",
                profile_create_rules},
    CommandRule{"use", "Set the current profile; 'none' unsets it.\nhighwater profile use staging", profile_name_rules},
    CommandRule{"show", "Show a profile's file and settings, without secrets.\nhighwater profile show staging",
                profile_show_rules},
    CommandRule{"delete", "Delete a profile.\nhighwater profile delete staging", profile_name_rules},
};
constexpr ProgramRule profile_program{
    "highwater profile", "Saves the brokers, services and login of a cluster for all commands.", {}, profile_commands};

// Only values that are known to be harmless are printed: a mistyped key may hold a password.
std::string without_secrets(const std::string& key, const std::string& value) {
  if (key.ends_with(".url")) {
    std::vector<std::string> urls = split_urls(value);
    for (std::string& url : urls)
      url = url.contains("://") ? hide_secrets(key, url) : hide_secrets(key, "://" + url).substr(3);
    return fmt::format("{}", fmt::join(urls, ","));
  }
  constexpr std::array harmless = {".location", ".type", ".mechanism", ".algorithm", ".source", ".class"};
  const bool is_plain = !key.starts_with("ssl.") && !key.starts_with("sasl.") && !client::unknown_setting(key);
  return is_plain || std::ranges::any_of(harmless, [&](const char* end) { return key.ends_with(end); })
             ? hide_secrets(key, value)
             : std::string(hidden_text);
}

// References to secrets stay unresolved.
Outcome<Properties> read_written_settings(const std::string& path) {
  if (::access(path.c_str(), R_OK) != 0)
    return terse(fmt::format("'{}' cannot be read: {}", shown(path), std::strerror(errno)));
  HW_ASSIGN(Properties written, read_properties_file(path));
  return without_source(std::move(written));
}

Outcome<void> list_profiles(Output output) {
  HW_ASSIGN(const std::string current, current_profile());
  std::vector<Json> rows;
  for (const std::string& name : profile_names()) {
    HW_ASSIGN(const std::string path, profile_path(name));
    const Outcome<Properties> settings = read_written_settings(path);
    if (!settings) complain("Warning: {}\n", settings.error().text);
    const SettingReader reader(settings.value_or(Properties()));
    rows.push_back(
        Json{{"profile", name}, {"current", name == current}, {"brokers", reader.list("bootstrap.servers")}});
  }
  write_out(rows.empty() && output == Output::table
                ? "There are no profiles yet: highwater profile create NAME -b HOST:PORT\n"
                : rows_text(rows, output));
  return {};
}

Outcome<void> show_profile(const std::optional<std::string>& given, Output output) {
  HW_ASSIGN(const std::string name, given ? Outcome<std::string>(*given) : current_profile());
  if (name == no_profile) return terse("No profile is current: name one, or run highwater profile use NAME.");
  HW_ASSIGN(const std::string path, existing_profile_path(name));
  HW_ASSIGN(const Properties written, read_written_settings(path));
  if (output == Output::table) say("# {}\n", shown(path));
  Json settings = Json::object();
  for (const auto& [key, value] : written) {
    settings[key] = without_secrets(key, value);
    if (output == Output::table) say("{}={}\n", shown(key), shown(without_secrets(key, value)));
  }
  if (output == Output::json)
    write_out(json_line(Json{{"profile", name}, {"file", path}, {"settings", settings}}) + '\n');
  return {};
}

Outcome<void> check_profile(const std::string& name, const Properties& written) {
  HW_ASSIGN(const Properties settings, resolve_settings(written));
  HW_TRY(check_profile_keys(name, settings));
  for (const std::string& warning : client::setting_warnings(without_service_keys(settings)))
    complain("{}\n", shown(warning));
  const ClientFile profile{written, settings};
  const std::vector<std::string> servers = list_items(profile.servers());
  if (servers.empty()) return terse("A profile needs brokers: add -b HOST:PORT, or bootstrap.servers to the file.");
  for (const std::string& server : servers)
    if (!client::parse_server(server))
      return terse(fmt::format("'{}' is not HOST:PORT, as in localhost:9092", shown(server)));
  for (const ServiceKind& service : service_kinds)
    for (const std::string& url : profile.urls(service))
      if (const auto parsed = http::Url::parse(url.contains("://") ? url : "http://" + url); !parsed)
        return terse(fmt::format("{}: {}", service.key, parsed.error().text));
  return {};
}

Outcome<void> create_profile(const Arguments& arguments, const std::string& name) {
  if (profile_names().contains(name) && !arguments.has("--replace"))
    return terse(fmt::format("Profile '{}' already exists. Use --replace to replace it.", name));
  Properties settings;
  if (const auto path = arguments.text("--from")) {
    HW_ASSIGN(settings, read_written_settings(*path));
  }
  for (const std::string& setting : arguments.values("--set")) {
    HW_ASSIGN(const auto pair, split_setting(setting));
    settings[pair.first] = pair.second;
  }
  if (const auto servers = arguments.text("--bootstrap-server")) settings["bootstrap.servers"] = *servers;
  for (const ServiceKind& service : service_kinds)
    if (const auto urls = arguments.text(service.option)) settings[std::string(service.key)] = *urls;
  // A profile is used from any directory.
  const SettingReader reader(settings);
  for (auto& [key, value] : settings) {
    if (!key.ends_with(".location") || value.contains("${")) continue;
    std::error_code problem;
    if (const auto path = std::filesystem::absolute(reader.word(key, ""), problem); !problem) value = path.string();
  }
  HW_TRY(check_profile(name, settings));
  return save_profile(name, settings);
}

Outcome<void> use_profile(const std::string& name) {
  if (name != no_profile) HW_TRY(existing_profile_path(name));
  HW_TRY(save_current_profile(name));
  HW_ASSIGN(const std::string current, current_profile());
  if (current != name) complain("Warning: HIGHWATER_PROFILE={} takes precedence in this shell.\n", shown(current));
  return {};
}

Outcome<void> delete_profile(const std::string& name) {
  HW_ASSIGN(const std::string path, existing_profile_path(name));
  if (::unlink(path.c_str()) != 0)
    return terse(fmt::format("'{}' cannot be deleted: {}", shown(path), std::strerror(errno)));
  if (saved_current_profile().value_or("") != name) return {};
  complain("The deleted profile was the current profile. Commands now use {}.\n", local_servers);
  return save_current_profile(no_profile);
}

Outcome<void> run_profile_command(const Arguments& arguments) {
  HW_ASSIGN(const Output output, output_of(arguments));
  const std::string_view command = arguments.command();
  if (command == "list") return list_profiles(output);
  if (command == "show") return show_profile(arguments.text("profile"), output);
  const std::string name = *arguments.text("profile");
  if (command == "create") {
    HW_TRY(create_profile(arguments, name));
    tell_done(output, "Created", "profile", name);
    if (output == Output::table) say("Add --profile {0} to a command, or run: highwater profile use {0}\n", name);
    return {};
  }
  HW_TRY(command == "use" ? use_profile(name) : delete_profile(name));
  tell_done(output, command == "use" ? "Selected" : "Deleted", "profile", name);
  return {};
}

}  // namespace

int run_profile(std::span<const std::string> words) {
  const auto arguments = Arguments::read(profile_program, with_command(words));
  if (!arguments) return tell_person(profile_program, arguments.error());
  const Outcome<void> done = run_profile_command(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
