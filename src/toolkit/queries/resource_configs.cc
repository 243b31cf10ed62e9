#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {

Outcome<std::vector<ConfigEntry>> describe_resource(Session& session, const ConfigResource& resource) {
  return session.call("describeConfigs", admin::describe_config(session.admin(), resource, {.with_synonyms = true}));
}

Outcome<void> change_resource(Session& session, const ConfigResource& resource,
                              const std::vector<ConfigChange>& changes) {
  return session.call("incrementalAlterConfigs", admin::alter_config(session.admin(), resource, changes));
}

Outcome<std::vector<std::string>> list_resources(Session& session, ConfigKind kind) {
  return session.call("listConfigResources", admin::list_config_resources(session.admin(), kind));
}

std::string_view source_name(api::ConfigSource source) {
  switch (source) {
    case api::ConfigSource::topic:
      return "DYNAMIC_TOPIC_CONFIG";
    case api::ConfigSource::this_broker:
      return "DYNAMIC_BROKER_CONFIG";
    case api::ConfigSource::all_brokers:
      return "DYNAMIC_DEFAULT_BROKER_CONFIG";
    case api::ConfigSource::file:
      return "STATIC_BROKER_CONFIG";
    case api::ConfigSource::by_default:
      return "DEFAULT_CONFIG";
    case api::ConfigSource::logger:
      return "DYNAMIC_BROKER_LOGGER_CONFIG";
    case api::ConfigSource::client_metrics:
      return "DYNAMIC_CLIENT_METRICS_CONFIG";
    case api::ConfigSource::group:
      return "DYNAMIC_GROUP_CONFIG";
  }
  return "UNKNOWN";
}

}  // namespace highwater::tools
