#include "connect/connectors/files/s3/access_keys.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/url.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::s3 {
namespace {

using object_store::CredentialSource;

constexpr const char* provider_key = "s3.credentials.provider.class";
constexpr const char* role_key = "s3.credentials.provider.sts.role.arn";
constexpr std::string_view role_provider = "AwsAssumeRoleCredentialsProvider";

std::string provider_name(const Config& config) {
  const std::string& name = config.text(provider_key);
  return name.substr(name.rfind('.') + 1);
}

// The classes of both versions of AWS's library for Java, and Confluent's.
std::optional<CredentialSource> source_of(const Config& config) {
  using enum CredentialSource;
  constexpr std::pair<std::string_view, CredentialSource> providers[] = {
      {"", chain},
      {"DefaultAWSCredentialsProviderChain", chain},
      {"DefaultCredentialsProvider", chain},
      {role_provider, chain},
      {"EnvironmentVariableCredentialsProvider", environment},
      {"WebIdentityTokenCredentialsProvider", web_identity},
      {"WebIdentityTokenFileCredentialsProvider", web_identity},
      {"ProfileCredentialsProvider", profile},
      {"ContainerCredentialsProvider", container},
      {"EC2ContainerCredentialsProviderWrapper", container},
      {"InstanceProfileCredentialsProvider", instance}};
  for (const auto& [name, source] : providers)
    if (provider_name(config) == name) return source;
  return std::nullopt;
}

void validate_credentials(Config& config) {
  if (config.text("aws.access.key.id").empty() != config.text("aws.secret.access.key").empty())
    config.reject("aws.secret.access.key", "set both aws.access.key.id and aws.secret.access.key, or neither");
  if (!source_of(config)) {
    config.reject(provider_key,
                  "Java classes cannot be loaded; remove this setting to use the credentials from the environment, the "
                  "web identity, the profile files and the role of the container or instance");
  }
  if (provider_name(config) == role_provider && config.text(role_key).empty())
    config.reject(role_key, fmt::format("{} needs it", role_provider));
  if (provider_name(config) != role_provider && !config.text(role_key).empty())
    config.reject(role_key, fmt::format("needs {}=io.confluent.connect.s3.auth.{}", provider_key, role_provider));
}

void validate_encryption(Config& config) {
  if (!config.text("s3.sse.kms.key.id").empty() && !config.text("s3.ssea.name").starts_with("aws:kms"))
    config.reject("s3.sse.kms.key.id", "needs s3.ssea.name=aws:kms");
  const std::string& key = config.text("s3.sse.customer.key");
  if (key.empty()) return;
  if (crypto::decode_base64(key).value_or("").size() != 32)
    config.reject("s3.sse.customer.key", "must be 32 bytes in Base64");
  if (config.text("s3.ssea.name") != "AES256") config.reject("s3.sse.customer.key", "needs s3.ssea.name=AES256");
}

}  // namespace

std::vector<ConfigKey> with_access_keys(const std::vector<ConfigKey>& others) {
  using enum KeyType;
  std::vector<ConfigKey> keys = {
      {"s3.bucket.name", string, required, "The bucket, which must exist."},
      {"s3.region", string, "us-west-2", "The bucket's region."},
      {"store.url", string, unset, "Endpoint of an S3-compatible store, or file:///DIRECTORY."},
      {"s3.path.style.access.enabled", boolean, "true", "Put the bucket in the path instead of the host name."},
      {"aws.access.key.id", string, unset, "Access key id; default: the worker's AWS credentials."},
      {"aws.secret.access.key", password, unset, "The secret of aws.access.key.id."},
      {"aws.session.token", password, unset, "Session token for temporary credentials."},
      {provider_key, string, unset, "Credentials provider; default: AWS's provider chain."},
      {role_key, string, unset, "The role that AwsAssumeRoleCredentialsProvider assumes."},
      {"s3.credentials.provider.sts.role.session.name", string, unset, "The name of the role's session."},
      {"s3.credentials.provider.sts.role.external.id", string, unset, "The external id that the role requires."},
      older_key("s3.credentials.provider.aws.access.key.id", "aws.access.key.id"),
      older_key("s3.credentials.provider.aws.secret.access.key", "aws.secret.access.key"),
      refused_key("s3.credentials.provider.",
                  "Use aws.access.key.id, or configure a role with the sts.role.* settings."),
      {"highwater.sts.url", string, unset, "STS endpoint; default: the endpoint of s3.region."},
      {"s3.proxy.url", string, unset, "An HTTP proxy for S3 and STS."},
      {"s3.proxy.user", string, unset, "Proxy user name."},
      {"s3.proxy.password", password, unset, "Proxy password."},
      {"s3.ssea.name", string, unset, "Server-side encryption: AES256 or aws:kms."},
      {"s3.sse.kms.key.id", string, unset, "KMS key id for aws:kms."},
      {"s3.sse.customer.key", password, unset, "Customer-provided AES256 key, in Base64."},
      {"s3.acl.canned", string, unset, "The ACL of new objects, such as bucket-owner-full-control."},
      HW_CONNECTOR_TLS_KEYS("s3."),
      {"s3.part.retries", unused, unset, "Use errors.retry.timeout."},
      {"s3.retry.backoff.ms", unused, unset, "Use errors.retry.delay.max.ms."},
      {"s3.wan.mode", unused, unset, "For Transfer Acceleration, set store.url."},
      {"s3.http.send.expect.continue", unused, unset, "This setting does not affect the stored objects."},
      {"s3.send.digest", unused, unset, "MD5 and SHA-256 checksums are sent with every upload."},
  };
  keys.insert(keys.end(), others.begin(), others.end());
  return keys;
}

void validate_access(Config& config) {
  for (const char* key : {"s3.bucket.name", "s3.region"}) {
    const std::string& name = config.text(key);
    if (name.empty() || name.starts_with('.') ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") != std::string::npos)
      config.reject(key, "may contain only lower-case letters, digits, dots and hyphens");
  }
  if (const auto directory = local_bucket(config)) {
    if (!directory->starts_with('/'))
      config.reject("store.url", "a directory must be written as file:///absolute/path");
    for (const char* key : {"s3.ssea.name", "s3.sse.kms.key.id", "s3.sse.customer.key", "s3.acl.canned"})
      if (!config.text(key).empty()) config.reject(key, "a local directory has no encryption and no ACLs");
    return;
  }
  for (const char* key : {"store.url", "highwater.sts.url", "s3.proxy.url"})
    if (!config.text(key).empty()) web::validate_url(config, key, config.text(key));
  validate_credentials(config);
  validate_encryption(config);
}

std::optional<std::string> local_bucket(const Config& config) {
  constexpr std::string_view scheme = "file://";
  const std::string& url = config.text("store.url");
  if (!url.starts_with(scheme)) return std::nullopt;
  if (url.size() == scheme.size()) return "";
  return url.substr(scheme.size()) + "/" + config.text("s3.bucket.name");
}

std::string proxy_of(const Config& config, const std::string& prefix) {
  const std::string& text = config.text(prefix + "proxy.url");
  const std::string& user = config.text(prefix + "proxy.user");
  const auto url = http::Url::parse(text);
  if (!url || user.empty()) return text;
  return fmt::format("{}://{}:{}@{}", url->scheme, http::escape(user),
                     http::escape(config.text(prefix + "proxy.password")),
                     url->origin().substr(url->scheme.size() + 3));
}

Result<object_store::S3Options> access_options(const Config& config) {
  object_store::S3Options options{
      .bucket = config.text("s3.bucket.name"),
      .region = config.text("s3.region"),
      .url = config.text("store.url"),
      .is_path_style = config.flag("s3.path.style.access.enabled"),
      .credentials = {.keys = {config.text("aws.access.key.id"), config.text("aws.secret.access.key"),
                               config.text("aws.session.token")},
                      .source = source_of(config).value_or(CredentialSource::chain),
                      .sts_url = config.text("highwater.sts.url")},
      .encryption = config.text("s3.ssea.name"),
      .kms_key_id = config.text("s3.sse.kms.key.id"),
      .customer_key = crypto::decode_base64(config.text("s3.sse.customer.key")).value_or(""),
      .acl = config.text("s3.acl.canned"),
      .region_setting = "s3.region",
      .connection = {.proxy = proxy_of(config, "s3.")}};
  // S3 refuses a request that names both kinds of encryption.
  if (!options.customer_key.empty()) options.encryption.clear();
  if (!config.text(role_key).empty()) {
    options.credentials.role = {config.text(role_key), config.text("s3.credentials.provider.sts.role.session.name"),
                                config.text("s3.credentials.provider.sts.role.external.id")};
  }
  HW_ASSIGN(options.connection.tls, http::load_client_tls(config.values(), "s3."));
  return options;
}

}  // namespace highwater::connect::s3
