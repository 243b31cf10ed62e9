// The settings of a service's outgoing connections. Errors are recorded in the Settings.
#pragma once

#include <highwater/client.h>

#include <span>

#include "common/http/client/client.h"
#include "service/host/settings.h"

namespace highwater::services {

// `base`, overridden by the Kafka client keys under each prefix in turn. Keys without effect stay unread.
kafka::Config read_kafka_config(Settings& settings, kafka::Config base, std::span<const std::string_view> prefixes);
// In lower case.
std::string security_protocol(const kafka::Config& config);
// USER:PASSWORD of sasl.jaas.config; empty if it has none.
std::string user_info_from_sasl(const kafka::Config& config);
// The same as an Authorization header.
std::string authorization_from_sasl(const kafka::Config& config);

// The key store and trust store keys under the prefix, with the prefix.
Properties read_store_settings(Settings& settings, const std::string& prefix);
// `kafka` supplies the credentials for SASL_INHERIT and SASL_OAUTHBEARER_INHERIT.
http::ClientOptions read_http_client_settings(Settings& settings, const std::string& prefix,
                                              const kafka::Config& kafka);

}  // namespace highwater::services
