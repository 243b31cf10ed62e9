// Asks the brokers for the lineages of topics.
#pragma once

#include <highwater/admin.h>

#include <set>
#include <string>

#include "common/protocol/api/lineage.h"  // IWYU pragma: export

namespace highwater::client {

// An error is transient. Brokers that refuse the question, as Apache's do without DESCRIBE_CONFIGS, restore no topics.
inline kafka::Results<std::string, api::Lineage> find_lineages(kafka::Admin& admin,
                                                               const std::set<std::string>& topics) {
  const std::string key(api::lineage_key);
  kafka::Results<std::string, api::Lineage> lineages;
  for (const auto& [topic, settings] : admin.describe_settings_of(kafka::Owner::topic, topics, {{key}})) {
    kafka::Result<api::Lineage>& lineage = lineages[topic];
    if (!settings && settings.error().is_transient()) lineage = std::unexpected(settings.error());
    if (settings && settings->contains(key)) lineage = api::Lineage::parse(settings->at(key).value.value_or(""));
  }
  return lineages;
}

}  // namespace highwater::client
