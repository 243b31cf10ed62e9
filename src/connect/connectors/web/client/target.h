// What the connectors that speak HTTP share: TLS keys, and the sorting of failures into retriable and fatal.
#pragma once

#include <string>
#include <string_view>

#include "common/http/client/client.h"
#include "connect/api/connector.h"

// The elements of a list of ConfigKey. A macro, because the names must be literals.
// clang-format off
#define HW_CONNECTOR_TLS_KEYS(prefix)                                                                                 \
  {prefix "ssl.truststore.location", KeyType::path, unset, "Trusted CA certificates; default: the system's."},        \
  {prefix "ssl.truststore.password", KeyType::password, unset, "Password of the trust store."},                       \
  {prefix "ssl.truststore.type", KeyType::string, unset, "Format of the trust store.", "PEM,PKCS12,JKS"},             \
  {prefix "ssl.keystore.location", KeyType::path, unset, "Client certificate and key."},                              \
  {prefix "ssl.keystore.password", KeyType::password, unset, "Password of the key store."},                           \
  {prefix "ssl.keystore.type", KeyType::string, unset, "Format of the key store.", "PEM,PKCS12,JKS"},                 \
  {prefix "ssl.key.password", KeyType::password, unset, "Password of the key."},                                      \
  {prefix "ssl.endpoint.identification.algorithm", KeyType::string, unset, "Empty disables host name verification."}, \
  {prefix "ssl.truststore.certificates", KeyType::string, unset, "Trusted CA certificates as PEM text."},             \
  {prefix "ssl.keystore.certificate.chain", KeyType::string, unset, "The client certificate as PEM text."},           \
  {prefix "ssl.keystore.key", KeyType::password, unset, "The client key as PEM text."}

// The further TLS keys of the Java connectors that take all of Kafka's. Needs validate_tls_versions().
#define HW_CONNECTOR_JAVA_TLS_KEYS(prefix)                                                                            \
  {prefix "ssl.enabled.protocols", KeyType::list, unset, "Must include TLSv1.2, the oldest version that is used."},   \
  refused_key(prefix "ssl.cipher.suites", "Restrict the cipher suites at the server."),                               \
  refused_key(prefix "ssl.engine.factory.class", "Use a key store and a trust store."),                               \
  {prefix "ssl.protocol", KeyType::unused, unset, "TLS 1.2 and 1.3 are used."},                                       \
  {prefix "ssl.provider", KeyType::unused, unset, "It applies only to Java."},                                        \
  {prefix "ssl.keymanager.algorithm", KeyType::unused, unset, "It applies only to Java."},                            \
  {prefix "ssl.trustmanager.algorithm", KeyType::unused, unset, "It applies only to Java."},                          \
  {prefix "ssl.secure.random.implementation", KeyType::unused, unset, "It applies only to Java."}
// clang-format on

namespace highwater::connect::web {

class Target {
 public:
  // `tls_prefix` is that of HW_CONNECTOR_TLS_KEYS.
  static TaskResult<Target> create(const Config& config, std::string_view tls_prefix, http::ClientOptions options,
                                   TaskContext& context);

  // One attempt. Every status is a response.
  TaskResult<http::Response> send(http::ClientRequest request) const;

 private:
  Target(http::ClientOptions options, TaskContext& context) : client_(std::move(options)), context_(&context) {}

  http::Client client_;
  TaskContext* context_;
};

// For an attempt that got no response or a transient one: repeatable after Retry-After, unless its error is fatal.
std::unexpected<TaskError> failure_of(const TaskResult<http::Response>& outcome, std::string_view server);
// Timeouts, throttling and server errors.
bool is_transient(int status);
// Zero without a Retry-After in seconds; at most five minutes.
Milliseconds retry_after(const http::Response& response);
// One bounded line of what a server sent.
std::string excerpt(std::string_view text);
// "SERVER returned 404 Not Found: BODY". For a redirect, it names the other origin.
std::string describe(std::string_view server, const http::Response& response);
// Rejects the key unless `url` is an http or https URL with a host.
void validate_url(Config& config, std::string_view key, std::string_view url);
void validate_tls_versions(Config& config, const std::string& tls_prefix);
// From the keys PREFIXhost, PREFIXport, PREFIXpassword and `user_key`. Empty without a host.
std::string proxy_url(const Config& config, const std::string& prefix, std::string_view user_key);
void validate_proxy(Config& config, const std::string& prefix, std::string_view user_key);
std::string without_final_slashes(std::string_view url);

}  // namespace highwater::connect::web
