#include "connect/connectors/files/s3/cloud_keys.h"

#include <fmt/core.h>

#include <string>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/object_store/azure.h"
#include "common/object_store/gcs.h"
#include "connect/connectors/files/s3/access_keys.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::s3 {
namespace {

using object_store::failed;
using object_store::StoreResult;

constexpr const char* json_key = "gcs.credentials.json";
constexpr const char* path_key = "gcs.credentials.path";
constexpr const char* account_key = "azblob.account.key";
constexpr const char* sas_key = "azblob.sas.token";

void validate_location(Config& config, const char* bucket_key, const char* proxy_key) {
  if (config.text(bucket_key).empty() ||
      config.text(bucket_key).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") != std::string::npos)
    config.reject(bucket_key, "may contain only lower-case letters, digits, dots and hyphens");
  for (const char* key : {"store.url", proxy_key})
    if (!config.text(key).empty()) web::validate_url(config, key, config.text(key));
}

StoreResult<object_store::ConnectionOptions> connection_of(const Config& config, const std::string& prefix,
                                                           SinkContext& context) {
  auto tls = http::load_client_tls(config.values(), prefix);
  if (!tls) return failed(tls.error().text);
  return object_store::ConnectionOptions{.tls = std::move(*tls),
                                         .proxy = proxy_of(config, prefix),
                                         .is_cancelled = [&context] { return context.is_cancelled(); }};
}

std::unexpected<object_store::Error> withheld(const char* key) {
  return failed(fmt::format(
      "a restricted connector (highwater.restricted=true) cannot use the worker's credentials; set {}", key));
}

// An external account could send any file of the worker to any server.
object_store::GoogleCredentialOptions google_credentials(const Config& config) {
  return {.json = config.text(json_key), .file = config.text(path_key), .allows_external_account = false};
}

object_store::AzureAccount azure_account(const Config& config) {
  return {config.text("azblob.account.name"), config.text(account_key), config.text(sas_key), config.text("store.url")};
}

}  // namespace

std::vector<ConfigKey> gcs_access_keys() {
  using enum KeyType;
  std::vector<ConfigKey> keys = {
      {"gcs.bucket.name", string, required, "The bucket, which must exist."},
      {"store.url", string, unset, "Custom storage endpoint; default: Google's."},
      {path_key, path, unset, "Service account key file; default: the worker's Google credentials."},
      {json_key, password, unset, "Service account key as JSON text."},
      refused_key("gcs.credentials.provider.class", "Remove this setting to use the worker's Google credentials."),
      refused_key("gcs.acl.canned", "Use the bucket's permissions."),
      refused_key("gcs.ssea.name", "Set a default encryption key on the bucket."),
      {"gcs.proxy.url", string, unset, "An HTTP proxy for the bucket and the token service."},
      {"gcs.proxy.user", string, unset, "Proxy user name."},
      older_key("gcs.proxy.username", "gcs.proxy.user"),
      {"gcs.proxy.password", password, unset, "Proxy password."},
      HW_CONNECTOR_TLS_KEYS("gcs."),
  };
  add_unused_keys(keys, {"gcs.part.retries", "gcs.retry.backoff.ms"},
                  "Use errors.retry.timeout and errors.retry.delay.max.ms.");
  return keys;
}

void validate_gcs_access(Config& config) {
  validate_location(config, "gcs.bucket.name", "gcs.proxy.url");
  if (config.text(json_key).empty()) return;
  if (!config.text(path_key).empty())
    return config.reject(json_key, fmt::format("cannot be combined with {}", path_key));
  if (const auto checked = object_store::check_google_credentials(google_credentials(config)); !checked)
    config.reject(json_key, checked.error().text);
}

StoreResult<std::unique_ptr<object_store::Store>> open_gcs_bucket(const Config& config, SinkContext& context) {
  object_store::GcsOptions options{config.text("gcs.bucket.name"), config.text("store.url"),
                                   google_credentials(config)};
  if (!options.credentials.file.empty()) {
    auto resolved = context.files().resolve(options.credentials.file);
    if (!resolved) return failed(resolved.error().text);
    options.credentials.file = std::move(*resolved);
  } else if (options.credentials.json.empty() && context.is_restricted()) {
    return withheld(json_key);
  }
  HW_ASSIGN(options.connection, connection_of(config, "gcs.", context));
  options.on_parts_kept = [&context, has_warned = false](const object_store::Error& error) mutable {
    if (!std::exchange(has_warned, true))
      context.log().warn(
          "The uploaded parts of finished files could not be deleted and stay in .uploads; add a lifecycle rule that "
          "deletes them: {}",
          error.text);
  };
  return object_store::open_gcs(options);
}

std::vector<ConfigKey> azure_access_keys() {
  using enum KeyType;
  return {
      {"azblob.account.name", string, required, "The storage account."},
      {"azblob.container.name", string, "default", "The container, which must exist."},
      {"store.url", string, unset, "The account's endpoint, if it is not in Azure's public cloud."},
      {account_key, password, unset, "Storage account key; default: the worker's Azure credentials."},
      {sas_key, password, unset, "A shared access signature, instead of the key."},
      refused_key("azblob.credentials.provider.", "Remove this setting to use the worker's Azure credentials."),
      {"azblob.proxy.url", string, unset, "An HTTP proxy for the container and the token service."},
      {"azblob.proxy.user", string, unset, "Proxy user name."},
      {"azblob.proxy.password", password, unset, "Proxy password."},
      HW_CONNECTOR_TLS_KEYS("azblob."),
      {"azblob.retry.", unused, unset, "Use errors.retry.timeout and errors.retry.delay.max.ms."},
  };
}

void validate_azure_access(Config& config) {
  validate_location(config, "azblob.container.name", "azblob.proxy.url");
  if (!config.text(account_key).empty() && !config.text(sas_key).empty())
    config.reject(sas_key, fmt::format("cannot be combined with {}", account_key));
  const auto checked = object_store::checked_account(azure_account(config));
  if (checked) return;
  const char* key = config.text(account_key).empty() ? sas_key : account_key;
  if (checked.error().code == object_store::bad_account) key = "azblob.account.name";
  if (checked.error().code == object_store::bad_address) key = "store.url";
  config.reject(key, checked.error().text);
}

StoreResult<std::unique_ptr<object_store::Store>> open_azure_container(const Config& config, SinkContext& context) {
  object_store::AzureOptions options{config.text("azblob.container.name"), azure_account(config)};
  if (options.account.key.empty() && options.account.sas.empty() && context.is_restricted())
    return withheld(account_key);
  HW_ASSIGN(options.connection, connection_of(config, "azblob.", context));
  return object_store::open_azure(options);
}

}  // namespace highwater::connect::s3
