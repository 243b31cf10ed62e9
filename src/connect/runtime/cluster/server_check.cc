#include "connect/runtime/cluster/server_check.h"

#include "connect/runtime/cluster/check_context.h"
#include "connect/runtime/cluster/copy_check.h"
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

}  // namespace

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
  add_copy_risks(environment, parsed);
}

}  // namespace highwater::connect
