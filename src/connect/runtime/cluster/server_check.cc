#include "connect/runtime/cluster/server_check.h"

#include <algorithm>

#include "connect/runtime/cluster/check_context.h"
#include "connect/runtime/cluster/copy_check.h"
#include "connect/runtime/config/capture_advice.h"
#include "connect/runtime/tasks/source_offsets.h"

namespace highwater::connect {
namespace {

constexpr Milliseconds check_limit{8000};

bool has_source_offsets(const TaskEnvironment& environment, const ConnectorConfig& config) {
  if (config.type->is_sink()) return false;
  const auto store = open_offset_store(environment, config);
  if (!store) return false;
  const auto offsets = (*store)->read(config.common.text("name"));
  return offsets && !offsets->empty();
}

void add_errors(const TaskEnvironment& environment, const Properties& given, const ConfigErrors& errors,
                ConnectorConfig& parsed) {
  const bool has_run = has_source_offsets(environment, parsed);
  const ConnectorPtr stored = environment.configs.find(parsed.common.text("name"));
  for (const auto& [key, text] : errors) {
    const bool is_changed = stored && trimmed_value(stored->config, key) != trimmed_value(given, key);
    (has_run && !is_changed ? parsed.warnings : parsed.errors)[key] = parsed.secrets.redact(text);
  }
}

// A new connector may be meant to replace the other one, and its task refuses to start while that exists. The task of
// one that has run cannot tell that its offset is from another slot. The other may be another team's, so it is not
// named.
void check_shared_slot(const TaskEnvironment& environment, const Properties& given, ConnectorConfig& parsed) {
  const auto slot = slot_of(given);
  const std::string& name = parsed.common.text("name");
  const auto shares_slot = [&](const auto& other) {
    return other.first != name && slot_of(other.second->config) == slot;
  };
  if (!slot || std::ranges::none_of(environment.configs.snapshot().connectors, shares_slot)) return;
  const ConnectorPtr stored = environment.configs.find(name);
  const bool is_moved = stored && trimmed_value(stored->config, "slot.name") != trimmed_value(given, "slot.name") &&
                        slot_of(stored->config) != slot;
  (is_moved ? parsed.errors : parsed.warnings)
      .emplace("slot.name",
               "Another connector has the same slot.name on this server. A slot has one reader, and the task of a "
               "second one fails; give each connector its own slot.name, or delete the other connector.");
}

}  // namespace

std::string deletion_note(const TaskEnvironment& environment, const std::string& name, const Properties& config) {
  if (!slot_of(config)) return "";
  const auto connectors = environment.configs.snapshot().connectors;
  std::vector<ReplicationSlot> others;
  for (const auto& [other, state] : connectors)
    if (const auto slot = other == name ? std::nullopt : slot_of(state->config)) others.push_back(*slot);
  return deletion_note(config, others);
}

void check_new_name(const TaskEnvironment& environment, ConnectorConfig& parsed) {
  const std::string& name = parsed.common.text("name");
  if ((name == "." || name == "..") && !environment.configs.find(name))
    parsed.errors.emplace("name",
                          "Invalid value for configuration name: It cannot be '.' or '..', because clients "
                          "remove those from a URL");
}

void check_server(const TaskEnvironment& environment, const Properties& given, ConnectorConfig& parsed) {
  if (!parsed.errors.empty() || parsed.type->check_server == nullptr) return;
  Config config = parsed.own;
  CheckContext context(parsed, check_limit);
  if (const TaskResult<> checked = parsed.type->check_server(config, context); !checked) {
    const std::string cause = context.is_cancelled() ? "it did not answer in time" : checked.error().text;
    parsed.warnings.emplace("connector.class", "The settings were not checked against the external system: " +
                                                   parsed.secrets.redact(cause));
  }
  for (const auto& [key, text] : config.warnings()) parsed.warnings.emplace(key, parsed.secrets.redact(text));
  if (!config.errors().empty()) add_errors(environment, given, config.errors(), parsed);
  add_copy_risks(parsed);
  check_shared_slot(environment, given, parsed);
}

}  // namespace highwater::connect
