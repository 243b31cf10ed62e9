// From a server.properties file and --override arguments to typed settings and the warnings that belong in the log.
// Files and environment are read here and nowhere later.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

struct ConfigSources {
  configs::ConfigMap preset;           // of `highwater dev`; never warned about
  std::string file;                    // empty: none
  std::vector<std::string> overrides;  // "key=value", the last one wins
};

struct LoadedConfig {
  configs::BrokerSettings settings;
  std::vector<std::string> warnings;  // one line each: unknown keys, and what has no effect (yet)
  std::vector<std::string> reading;   // of these, what is to be said of how the file was read
};

// The failure is one sentence that names the file or key and the way out (exit status 78). All sentences are printable.
Result<LoadedConfig, configs::KeyFailure> load_config(const ConfigSources& sources);

// For a server alone; whoever only reads its file asks nothing of this machine. Log directories get the names that Java
// has for them (their text stays as it was written); hosts of max.connections.per.ip.overrides must have an address.
Result<void> fit_to_machine(configs::BrokerSettings& settings);

// The text of a file with its references resolved, before anybody looks at what the keys mean.
Result<configs::ConfigMap> read_config_file(const std::string& path);

// Whether a key is for a plug-in, to which Apache Kafka passes it on.
bool is_plugin_key(std::string_view name);

// A sentence per key that is unknown (with the nearest known name), not acted upon yet, or names classes of Java.
std::vector<std::string> config_warnings(const configs::ConfigMap& values);

// The configuration of `highwater dev`: one node that is a whole cluster, with its logs in `data`. Port 0 lets the
// system choose. Clients are told the address `listen`, or localhost when that is every address of the machine.
configs::ConfigMap dev_preset(const std::string& data, std::uint16_t port, const std::string& listen = "localhost");
// The same for one of several nodes: the first is the one above and keeps its data and ports; the others have the ports
// behind, and their logs beside `data`. The first three are controllers too, on the ports behind those for clients.
// What the cluster keeps has up to three copies.
struct DevMember {
  int number = 1;  // from 1
  int nodes = 1;

  bool is_controller() const { return number <= controllers(); }
  int controllers() const { return nodes < 3 ? nodes : 3; }
  // Behind the first port.
  int client_port() const { return number == 1 ? 0 : number; }
  int controller_port() const { return number == 1 ? 1 : nodes + number - 1; }
  int ports() const { return nodes + controllers(); }
};
configs::ConfigMap dev_member(const std::string& data, std::uint16_t port, const std::string& listen, DevMember member);

}  // namespace highwater::node
