#include "cli/kafka/metadata_quorum/new_controller.h"

#include <fmt/format.h>

#include <map>
#include <optional>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/text_file.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::string_view doubt = "Is this a valid controller configuration file?";

std::string text_of(const Properties& properties, std::string_view key) {
  const auto found = properties.find(key);
  return found == properties.end() ? "" : found->second;
}

Outcome<Uuid> read_directory_id(const Properties& properties) {
  std::string directory = text_of(properties, "metadata.log.dir");
  if (directory.empty()) directory = std::string(split(trimmed(text_of(properties, "log.dirs")), ',').front());
  if (directory.empty()) return terse(fmt::format("Neither metadata.log.dir nor log.dirs were found. {}", doubt));
  const Outcome<std::string> text = read_text_file(directory + "/meta.properties");
  const auto meta = text ? parse_properties(*text) : Result<Properties>(failure(""));
  if (!meta) return terse(fmt::format("Unable to read meta.properties from {}", directory));
  const std::optional<Uuid> id = Uuid::from_text(text_of(*meta, "directory.id"));
  if (!id) return terse(fmt::format("No directory id found in {}", directory));
  return *id;
}

// "NAME://host:port" by name; a later list wins.
void add_listeners(std::string_view list, std::map<std::string, NewController::Listener>& listeners) {
  for (const std::string_view piece : split(list, ',')) {
    const std::string_view text = trimmed(piece);
    const std::size_t name_end = text.find("://"), colon = text.rfind(':');
    const auto port = whole_number<std::uint16_t>(text.substr(std::min(colon + 1, text.size())));
    if (name_end == std::string_view::npos || !port) continue;
    std::string_view host = text.substr(name_end + 3, colon - name_end - 3);
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    const std::string name(text.substr(0, name_end));
    listeners[lower_case(name)] = {name, std::string(host), *port};
  }
}

}  // namespace

std::string NewController::Listener::text() const {
  return host.find(':') == std::string::npos ? fmt::format("{}://{}:{}", name, host, port)
                                             : fmt::format("{}://[{}]:{}", name, host, port);
}

Outcome<std::vector<NewController::Listener>> read_controller_listeners(const Properties& properties,
                                                                        const std::string& own_host) {
  std::map<std::string, NewController::Listener> listeners;
  add_listeners(text_of(properties, "listeners"), listeners);
  add_listeners(text_of(properties, "advertised.listeners"), listeners);
  const std::string names = text_of(properties, "controller.listener.names");
  if (names.empty()) return terse(fmt::format("controller.listener.names was not found. {}", doubt));
  std::vector<NewController::Listener> chosen;
  for (const std::string_view name : split(names, ',')) {
    const auto found = listeners.find(lower_case(std::string(trimmed(name))));
    if (found == listeners.end())
      return terse(fmt::format("Cannot find information about controller listener name: {}", trimmed(name)));
    chosen.push_back(found->second);
    if (std::string& host = chosen.back().host; host.empty() || host == "0.0.0.0" || host == "::") host = own_host;
  }
  return chosen;
}

Outcome<NewController> read_new_controller(const Properties& properties) {
  NewController controller;
  const auto id = whole_number<NodeId>(trimmed(text_of(properties, "node.id")));
  if (!id) return terse(fmt::format("node.id not found in configuration file. {}", doubt));
  if (*id < 0) return terse(fmt::format("node.id was negative in configuration file. {}", doubt));
  if (text_of(properties, "process.roles").find("controller") == std::string::npos)
    return terse(fmt::format("process.roles did not contain 'controller' in configuration file. {}", doubt));
  const Outcome<Uuid> directory = read_directory_id(properties);
  if (!directory) return std::unexpected(directory.error());
  controller.id = *id;
  controller.directory = *directory;
  HW_ASSIGN(controller.listeners, read_controller_listeners(properties, "localhost"));
  return controller;
}

}  // namespace highwater::tools
