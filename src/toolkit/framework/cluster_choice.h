// Which cluster a command works on: its brokers, its services and the login. This is the only place that weighs the
// options, the profile, --command-config and the variables against each other; docs/tools/profiles.md states the rules.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr const char* local_servers = "localhost:9092";

struct ServiceKind {
  std::string_view title;
  std::string_view key;     // of its URLs in a profile or a client's file
  std::string_view option;  // in commands that reach several services; its own command has --url
  const char* variable;
  std::string_view local_address;
};
inline constexpr ServiceKind registry_service{"registry", "schema.registry.url", "--registry", "HIGHWATER_REGISTRY_URL",
                                              "localhost:8081"};
inline constexpr ServiceKind connect_service{"Connect worker", "highwater.connect.url", "--connect",
                                             "HIGHWATER_CONNECT_URL", "localhost:8083"};
inline constexpr ServiceKind sql_service{"SQL server", "highwater.sql.url", "--sql", "HIGHWATER_SQL_URL",
                                         "localhost:8088"};
inline constexpr std::array service_kinds{registry_service, connect_service, sql_service};

// A client's properties file.
struct ClientFile {
  Properties written;   // as read_properties_file() returns them
  Properties settings;  // resolved

  std::string servers() const;
  std::vector<std::string> urls(const ServiceKind& service) const;
  // Whether it lists every one of these brokers, or this service.
  bool has_servers(std::string_view given) const;
  bool has_url(std::string_view url) const;
};
// Each path is read once in a process: it may be a pipe, and all parts of a command must see the same cluster.
Outcome<ClientFile> read_client_file(const std::string& path);

// What a command line and its environment say.
struct ClusterRequest {
  std::optional<std::string> servers = {};  // --bootstrap-server
  std::optional<std::string> url = {};      // --url
  std::optional<ClientFile> file = {};      // --command-config
  std::string profile_name = {};            // empty without a profile
  ClientFile profile = {};
  bool is_profile_explicit = false;  // by --profile; otherwise it is the current one
};

struct ClusterChoice {
  std::string profile = {};  // empty if none applies
  bool is_profile_explicit = false;
  std::string servers = {};  // empty if nothing names the brokers
  ClientFile client = {};    // the profile, with --command-config on top
  ClientFile file = {};      // only --command-config

  // Those of the option, or else of the profile or file, or else of the variable. Empty if nothing names the service.
  Outcome<std::vector<std::string>> urls(const ServiceKind& service, const std::optional<std::string>& option) const;
  // A profile's login is only for the addresses that it lists.
  const Properties& settings_for(std::string_view url) const;
};

// Refuses a key that is neither ours, Java's nor librdkafka's. A misspelled one could leave out TLS or a service.
Outcome<void> check_profile_keys(const std::string& name, const Properties& settings);

// Without I/O.
Outcome<ClusterChoice> choose_cluster(const ClusterRequest& request);
// Reads the files. Call it only from the main thread.
Outcome<ClusterChoice> choose_cluster(const Arguments& arguments);

// The URLs between commas. A comma may also be part of a password.
std::vector<std::string> split_urls(std::string_view list);
// Without the keys that are for the services, which a Kafka client does not know.
Properties without_service_keys(Properties settings);

}  // namespace highwater::tools
