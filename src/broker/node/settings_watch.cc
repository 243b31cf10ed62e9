#include "broker/node/settings_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/machines/configs/waiting.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node {
namespace {

using metadata::ResourceType;

// The waiting settings with their values, so that another value is news and another key is not.
configs::ConfigMap waiting(configs::Scope scope, const configs::ConfigMap& set, const NodeSecurity& security) {
  configs::ConfigMap result;
  for (const std::string& name : configs::waiting_settings(scope, set)) result.emplace(name, set.at(name));
  for (const auto& [name, value] : set)
    if (security.is_unused_tls_key(name, value)) result.emplace(name, value);
  return result;
}

std::string quota_entity_text(const metadata::QuotaEntity& entity) {
  std::string text;
  for (const auto& [type, name] : entity)
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", type, name.value_or("<default>"));
  return printable(text);
}

}  // namespace

SettingsWatch::SettingsWatch(engine::MetadataPublisher& publisher, NodeId node, const NodeSecurity& security,
                             Logger log)
    : publisher_(publisher), node_(std::to_string(node)), security_(security), log_(std::move(log)) {}

SettingsWatch::~SettingsWatch() {
  if (following_) publisher_.unsubscribe(*this);
}

void SettingsWatch::start() {
  for (const auto& [resource, values] : publisher_.image()->all_configs()) tell(resource, {}, values);
  warn_of_infinite_quotas(metadata::MetadataImage(), *publisher_.image());
  publisher_.subscribe(*this);
  following_ = true;
}

void SettingsWatch::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  for (const metadata::ConfigResource& resource : delta.configs())
    tell(resource, delta.base()->configs(resource.type, resource.name), image->configs(resource.type, resource.name));
  if (delta.quotas_changed()) warn_of_infinite_quotas(*delta.base(), *image);
}

void SettingsWatch::warn_of_infinite_quotas(const metadata::MetadataImage& before, const metadata::MetadataImage& now) {
  for (const auto& [entity, values] : now.client_quotas()) {
    for (const auto& [key, value] : values) {
      if (!std::isinf(value)) continue;
      const metadata::QuotaValues* const old = before.client_quotas().find(entity);
      if (old == nullptr || !old->contains(key) || !std::isinf(old->at(key)))
        log_.warn("The quota {} of {} is infinite; Apache Kafka 4.4 refuses to set that. Use a large number.", key,
                  quota_entity_text(entity));
    }
  }
}

void SettingsWatch::tell(const metadata::ConfigResource& resource, const configs::ConfigMap& before,
                         const configs::ConfigMap& now) {
  // The settings of the metadata log's name are the controller's marks.
  const bool topic = resource.type == ResourceType::topic && resource.name != api::cluster_metadata_topic;
  const bool broker = resource.type == ResourceType::broker && (resource.name.empty() || resource.name == node_);
  if (!topic && !broker) return;
  const auto scope = topic ? configs::Scope::topic : configs::Scope::broker;
  const configs::ConfigMap names = waiting(scope, now, security_);
  if (names.empty() || names == waiting(scope, before, security_)) return;
  std::string list;
  for (const auto& [name, value] : names) list += (list.empty() ? "" : ", ") + name;
  const std::string who = topic                   ? fmt::format("Topic {}", resource.name)
                          : resource.name.empty() ? std::string("The cluster-wide broker default")
                                                  : fmt::format("Broker {}", resource.name);
  log_.warn("{} is configured with settings that are stored but have no effect yet: {}", who, list);
}

}  // namespace highwater::node
