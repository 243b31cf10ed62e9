// The broker's keys for schema validation, named as in Confluent Server. Columns as in own_keys.cc.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;

constexpr ConfigKey registry_rows[] = {
    {"confluent.basic.auth.credentials.source", string, "URL", "~URL|USER_INFO", low, read_only, built,
     "Source of the basic authentication credentials for the Schema Registry. `USER_INFO` requires "
     "`confluent.basic.auth.user.info`. If that key is not set, the user and password in the URL are used."},
    {"confluent.basic.auth.user.info", password, nullptr, "", medium, read_only, built,
     "`user:password` for the Schema Registry."},
    {"confluent.bearer.auth.cache.expiry.buffer.seconds", int32, "300", "0..32767", low, read_only, built,
     "A token for the Schema Registry is renewed this long before it expires, if its lifetime is long enough."},
    {"confluent.bearer.auth.client.id", string, nullptr, "", low, read_only, built,
     "OAuth client id for the Schema Registry."},
    {"confluent.bearer.auth.client.secret", password, nullptr, "", low, read_only, built,
     "The secret of `confluent.bearer.auth.client.id`."},
    {"confluent.bearer.auth.credentials.source", string, "STATIC_TOKEN",
     "~STATIC_TOKEN|OAUTHBEARER|SASL_OAUTHBEARER_INHERIT", low, read_only, built,
     "Source of the token for the Schema Registry: `confluent.bearer.auth.token`, an OAuth login as "
     "`confluent.bearer.auth.client.id`, or the inter-broker listener's login."},
    {"confluent.bearer.auth.identity.pool.id", string, nullptr, "", low, read_only, built,
     "The identity pool, for a Schema Registry in Confluent Cloud."},
    {"confluent.bearer.auth.issuer.endpoint.url", string, nullptr, "", low, read_only, built,
     "The token endpoint of the OAuth provider, for the Schema Registry."},
    {"confluent.bearer.auth.logical.cluster", string, nullptr, "", low, read_only, built,
     "The id of a Schema Registry in Confluent Cloud."},
    {"confluent.bearer.auth.scope", string, nullptr, "", low, read_only, built,
     "The scope of the tokens for the Schema Registry."},
    {"confluent.bearer.auth.token", password, nullptr, "", low, read_only, built,
     "Bearer token for the Schema Registry."},
    {"confluent.missing.id.cache.ttl.sec", int32, "5", "0..", low, read_only, built,
     "How long the broker caches that a schema id is not registered before it queries the Schema Registry again."},
    {"confluent.schema.registry.max.cache.size", int32, "10000", "500..", low, read_only, built,
     "Number of (topic, schema id) pairs that each core caches; the limit applies separately to registered and "
     "unregistered ids."},
    {"confluent.schema.registry.url", password, nullptr, "", medium, read_only, built,
     "URLs of the Schema Registry for topics with schema validation, separated by commas. A URL may include a user "
     "name and password."},
    {"confluent.ssl.endpoint.identification.algorithm", string, "https", "", low, read_only, built,
     "Algorithm that verifies the Schema Registry's host name against its certificate; empty disables the check."},
    {"confluent.ssl.key.password", password, nullptr, "", low, read_only, built,
     "Password of the private key for TLS connections to the Schema Registry."},
    {"confluent.ssl.keystore.certificate.chain", password, nullptr, "", low, read_only, built,
     "Client certificate chain in PEM format for TLS connections to the Schema Registry."},
    {"confluent.ssl.keystore.key", password, nullptr, "", low, read_only, built,
     "Private key in PEM format for TLS connections to the Schema Registry."},
    {"confluent.ssl.keystore.location", string, nullptr, "", low, read_only, built,
     "Key store file with the client certificate for TLS connections to the Schema Registry."},
    {"confluent.ssl.keystore.password", password, nullptr, "", low, read_only, built,
     "Password of the key store for TLS connections to the Schema Registry."},
    {"confluent.ssl.keystore.type", string, "JKS", "", low, read_only, built,
     "Format of the key store for TLS connections to the Schema Registry."},
    {"confluent.ssl.truststore.certificates", password, nullptr, "", low, read_only, built,
     "Trusted certificates in PEM format for TLS connections to the Schema Registry."},
    {"confluent.ssl.truststore.location", string, nullptr, "", low, read_only, built,
     "Trust store for the Schema Registry, used instead of the system's CA certificates."},
    {"confluent.ssl.truststore.password", password, nullptr, "", low, read_only, built,
     "Password of the trust store for TLS connections to the Schema Registry."},
    {"confluent.ssl.truststore.type", string, "JKS", "", low, read_only, built,
     "Format of the trust store for TLS connections to the Schema Registry."},
    {"highwater.schema.validation.wait.ms", int32, "250", "0..60000", low, read_only, built,
     "How long a batch waits for the lookup of a schema id before it gets a retriable error. Later responses on the "
     "same connection are delayed meanwhile."},
};

}  // namespace

std::span<const ConfigKey> registry_keys() { return registry_rows; }

}  // namespace highwater::configs
