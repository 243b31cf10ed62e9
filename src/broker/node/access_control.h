// Creates a node's authorizers and quota options from its configuration.
#pragma once

#include <memory>

#include "broker/server/network/authorizer.h"
#include "broker/server/network/client_quotas.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Null without authorizer.class.name.
std::unique_ptr<server::Authorizer> make_authorizer(const configs::BrokerSettings& settings,
                                                    const auth::GroupSources* group_sources,
                                                    const metadata::ImageHandle& image, const Logger& log,
                                                    LogLevels& levels);
void warn_if_acls_are_ignored(const configs::BrokerSettings& settings, const metadata::MetadataImage& image,
                              const Logger& log);

// From the keys `prefix`.num and `prefix`.size.seconds.
quota::Window quota_window(const configs::BrokerSettings& settings, const std::string& prefix);
server::ClientQuotas::Options quota_options(const configs::BrokerSettings& settings, server::PreciseClock clock);

}  // namespace highwater::node
