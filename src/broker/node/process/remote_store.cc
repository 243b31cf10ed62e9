#include "broker/node/process/remote_store.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "broker/engine/remote/storage/key_pairs.h"
#include "common/foundation/base/properties.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/io/linux/resource_limits.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/configs/values.h"
#include "common/object_store/azure.h"
#include "common/object_store/directory.h"
#include "common/object_store/gcs.h"
#include "common/object_store/s3.h"
#include "common/object_store/threaded_store.h"

namespace highwater::node {
namespace {

using configs::ObjectStoreSettings;
using object_store::ConnectionOptions;
using object_store::CredentialSource;
using object_store::StoreResult;
using Backend = ObjectStoreSettings::Backend;

CredentialSource source_of(ObjectStoreSettings::Provider provider) {
  using enum ObjectStoreSettings::Provider;
  switch (provider) {
    case environment:
      return CredentialSource::environment;
    case web_identity:
      return CredentialSource::web_identity;
    case profile:
      return CredentialSource::profile;
    case container:
      return CredentialSource::container;
    case instance:
      return CredentialSource::instance;
    case chain:
      break;
  }
  return CredentialSource::chain;
}

// Properties, with or without the plug-in's prefix (Aiven's S3RotatingCredentialsProvider).
StoreResult<object_store::Credentials> read_credentials_file(const ObjectStoreSettings& store) {
  const std::string setting = store.prefix + "storage.aws.credentials.file";
  const auto text = io::read_credential_file(store.credentials_file);
  const auto file = text ? parse_properties(*text) : std::unexpected(text.error());
  if (!file) return object_store::bad_credentials(fmt::format("{}: {}", setting, file.error().text));
  const auto value = [&](const std::string& name) {
    auto found = file->find("rsm.config.storage." + name);
    if (found == file->end()) found = file->find(name);
    return found == file->end() ? std::string() : std::string(configs::trim(found->second));
  };
  object_store::Credentials keys{value("aws.access.key.id"), value("aws.secret.access.key"),
                                 value("aws.session.token")};
  if (keys.key_id.empty() || keys.secret.empty())
    return object_store::bad_credentials(
        fmt::format("{}: {} must set aws.access.key.id and aws.secret.access.key", setting, store.credentials_file));
  return keys;
}

Result<ConnectionOptions> connection_options(const ObjectStoreSettings& store) {
  ConnectionOptions options{.proxy = store.proxy,
                            .uses_proxy_variables = true,
                            .attempts = 3,
                            .part_attempts = 10,
                            .timeout = store.call_timeout,
                            .attempt_timeout = store.attempt_timeout};
  HW_ASSIGN(options.tls, http::load_client_tls(store.tls, store.prefix + "storage."));
  if (!store.socks_host.empty()) {
    const std::string login = fmt::format("{}:{}@", http::escape(store.socks_user), http::escape(store.socks_password));
    const bool is_ipv6 = store.socks_host.contains(':') && !store.socks_host.starts_with('[');
    options.proxy = fmt::format("socks5h://{}{}:{}", store.socks_user.empty() ? "" : login,
                                is_ipv6 ? "[" + store.socks_host + "]" : store.socks_host, store.socks_port);
  }
  if (options.proxy.empty()) return options;
  if (const auto proxy = object_store::proxy_for({}, options, object_store::system_variable); !proxy)
    return failure(fmt::format("{}storage.{}: {}", store.prefix, store.proxy.empty() ? "proxy.host" : "http.proxy.url",
                               proxy.error().text));
  return options;
}

object_store::S3Options s3_options(const ObjectStoreSettings& store, const ConnectionOptions& connection) {
  object_store::S3Options options;
  options.bucket = store.bucket;
  options.region = store.region;
  options.url = store.endpoint;
  const bool has_endpoint = !store.endpoint.empty() ||
                            !object_store::configured_endpoint("s3", object_store::system_context(connection)).empty();
  // AWS's certificate does not cover a bucket with dots. Aiven's keys keep the default of AWS's library.
  options.is_path_style = store.is_path_style.value_or(store.bucket.contains('.') ||
                                                       (has_endpoint && store.location_key == configs::remote_url_key));
  options.credentials.keys = {store.access_key_id, store.secret_access_key, store.session_token};
  options.credentials.source = source_of(store.provider);
  if (!store.credentials_file.empty()) options.credentials.read_keys = [store] { return read_credentials_file(store); };
  options.storage_class = store.storage_class;
  options.part_bytes = static_cast<std::size_t>(store.part_bytes);
  options.encryption = store.encryption;
  options.kms_key_id = store.kms_key_id;
  options.connection = connection;
  return options;
}

// Sends nothing.
StoreResult<std::unique_ptr<object_store::Store>> open_bucket(const ObjectStoreSettings& store,
                                                              const ConnectionOptions& connection) {
  const auto part_bytes = static_cast<std::size_t>(store.part_bytes);
  if (store.backend == Backend::s3) return object_store::open_s3(s3_options(store, connection));
  if (store.backend == Backend::gcs) {
    return object_store::open_gcs({store.bucket,
                                   store.endpoint,
                                   {store.google_credentials, store.credentials_file, store.is_anonymous},
                                   part_bytes,
                                   connection});
  }
  object_store::AzureAccount account{store.account, store.account_key, store.sas_token, store.endpoint};
  if (!store.connection_string.empty()) {
    HW_ASSIGN(account, object_store::parse_connection_string(store.connection_string));
  }
  return object_store::open_azure({store.bucket, account, part_bytes, connection});
}

// The setting that says where the server is.
const std::string& address_setting(const ObjectStoreSettings& store) {
  const bool has_endpoint = !store.endpoint.empty() || !store.connection_string.empty();
  return has_endpoint || store.backend == Backend::gcs ? store.endpoint_key : store.region_key;
}

// The failure names the setting.
Result<void> check_bucket(const ObjectStoreSettings& store, const ConnectionOptions& connection) {
  if (store.backend == Backend::s3 && !store.credentials_file.empty())
    if (const auto keys = read_credentials_file(store); !keys) return failure(keys.error().text);
  const auto opened = open_bucket(store, connection);
  if (opened) return {};
  const object_store::Error& error = opened.error();
  const bool is_address = store.credentials_key.empty() || error.code == object_store::bad_address;
  std::string setting = is_address ? address_setting(store) : store.credentials_key;
  if (error.code == object_store::bad_account && store.connection_string.empty()) setting = store.region_key;
  return failure(fmt::format("{}: {}", setting, error.text));
}

std::string location_of(const ObjectStoreSettings& store) {
  if (store.backend == Backend::s3) return fmt::format("s3://{}/", store.bucket);
  return fmt::format("{}://{}/", store.backend == Backend::gcs ? "gs" : "azblob", store.bucket);
}

std::string credentials_setting(const ObjectStoreSettings& store, std::string_view static_key) {
  if (!store.access_key_id.empty()) return fmt::format("{}storage.aws.{}", store.prefix, static_key);
  if (!store.credentials_file.empty()) return store.prefix + "storage.aws.credentials.file";
  return fmt::format("the AWS credentials of the environment, or set {}storage.aws.access.key.id", store.prefix);
}

using Cause = object_store::Error::Cause;

bool is_about_credentials(const object_store::Error& error) {
  return error.cause == Cause::no_credentials || error.cause == Cause::bad_credentials;
}

std::string google_or_azure_setting(const ObjectStoreSettings& store, const object_store::Error& error) {
  using Kind = object_store::Error::Kind;
  if (error.kind == Kind::denied || is_about_credentials(error))
    return store.credentials_key.empty() ? "the credentials of the environment" : store.credentials_key;
  if (error.code == "notFound" || error.code == "ContainerNotFound") return store.location_key;
  return error.kind == Kind::transient || !error.code.empty() ? "" : address_setting(store);
}

// Empty if no setting is likely to be at fault.
std::string setting_at_fault(const ObjectStoreSettings& store, const object_store::Error& error) {
  using Kind = object_store::Error::Kind;
  if (error.cause == Cause::no_progress)
    return fmt::format("{} and {}storage.s3.api.call.timeout{}", setting_at_fault(store, {}), store.prefix,
                       store.attempt_timeout ? " or .attempt.timeout" : "");
  if (store.backend == Backend::directory) return store.location_key;
  if (error.cause == Cause::certificate) return store.prefix + "storage.ssl.truststore.location";
  if (store.backend != Backend::s3) return google_or_azure_setting(store, error);
  const std::string& code = error.code;
  if (code == "NoSuchBucket" || code == "InvalidBucketName") return store.location_key;
  if (code == "SignatureDoesNotMatch") return credentials_setting(store, "secret.access.key");
  if (code.contains("Token")) return credentials_setting(store, "session.token");
  if (code == "InvalidAccessKeyId" || error.kind == Kind::denied || error.cause == Cause::no_credentials)
    return credentials_setting(store, "access.key.id");
  if (code == "AuthorizationHeaderMalformed" || code == "PermanentRedirect" || code == "InvalidRegion")
    return store.region_key;
  if (code.starts_with("KMS.")) return store.prefix + "storage.s3.sse.kms.key.id";
  if (code == "InvalidStorageClass") return store.prefix + "storage.s3.storage.class";
  if (error.kind == Kind::transient || !code.empty() || is_about_credentials(error)) return "";
  return address_setting(store);
}

std::size_t per_core(std::int64_t threads, std::size_t cores) {
  return std::clamp<std::size_t>((static_cast<std::size_t>(threads) + cores - 1) / cores, 2, 64);
}

Result<object_store::ThreadedOptions> store_options(const configs::TieringSettings& settings, std::size_t cores) {
  const ObjectStoreSettings& store = settings.store;
  object_store::ThreadedOptions options;
  if (store.backend == Backend::directory) {
    auto opened = object_store::open_directory(store.root);
    if (!opened) return failure(fmt::format("{}: {}", store.location_key, opened.error().text));
    // A core opens its store at its first request. By then the path may be an empty mount point, which opening would
    // turn into a new store.
    options.open = [root = store.root, first = std::shared_ptr(std::move(*opened))](
                       const ConnectionOptions&) -> StoreResult<std::unique_ptr<object_store::Store>> {
      HW_TRY(first->get("absent", object_store::Range{0, 1}));
      return object_store::open_directory(root);
    };
    options.location = store.root + (store.root.ends_with('/') ? "" : "/");
  } else {
    HW_ASSIGN(options.connection, connection_options(store));
    HW_TRY(check_bucket(store, options.connection));
    options.open = [store](const ConnectionOptions& connection) { return open_bucket(store, connection); };
    options.location = location_of(store);
  }
  options.advise = [store](const object_store::Error& error) {
    const std::string setting = setting_at_fault(store, error);
    return setting.empty() ? setting : "; check " + setting;
  };
  if (settings.format.masks_key_prefix) options.masked_prefix = settings.format.key_prefix;
  options.timeout = store.call_timeout;
  // The callers limit what is under way. Twice their limits leaves room for prefetching and for dynamic changes.
  options.read_threads = per_core(std::int64_t{2} * settings.reader_threads, cores);
  options.write_threads =
      per_core(std::int64_t{2} * (std::int64_t{settings.copier_threads} + settings.expiration_threads), cores);
  // Leaves a processor to each reactor.
  options.compute_threads = std::clamp<std::size_t>(static_cast<std::size_t>(io::usable_cpus()) / cores, 2, 5) - 1;
  return options;
}

}  // namespace

Result<engine::RemoteStorageDeps> open_remote_store(const configs::ConfigMap& broker, std::size_t cores) {
  engine::RemoteStorageDeps deps;
  if (!configs::has_tiered_storage(broker)) return deps;
  HW_ASSIGN(const configs::TieringSettings settings, configs::resolve_tiering_settings(broker));
  if (!settings.is_enabled) return deps;
  if (!settings.format.key_pairs.empty()) {
    HW_ASSIGN(deps.key_pairs, engine::KeyPairs::load(settings.format.key_pairs, io::read_credential_file));
  }
  HW_ASSIGN(const object_store::ThreadedOptions options, store_options(settings, cores));
  deps.open_store = [options](io::Reactor& reactor) { return object_store::make_threaded_store(reactor, options); };
  return deps;
}

// Unlike the other times of a file, no tool that copies files can set this one.
std::map<std::string, std::int64_t> read_creation_times(std::span<const std::string> directories) {
  std::map<std::string, std::int64_t> times;
  for (const std::string& path : directories) {
    struct statx facts{};
    if (::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &facts) != 0 || (facts.stx_mask & STATX_BTIME) == 0) continue;
    const std::int64_t seconds = facts.stx_btime.tv_sec;
    if (seconds > 0 && seconds <= UINT32_MAX) times[path] = seconds * 1'000'000'000 + facts.stx_btime.tv_nsec;
  }
  return times;
}

Result<configs::ConfigMap> dev_store_settings(const DevOptions& options) {
  if (!options.tiered) return configs::ConfigMap();
  std::error_code error;
  std::filesystem::path logs = std::filesystem::absolute(options.data, error).lexically_normal();
  if (!logs.has_filename()) logs = logs.parent_path();
  const std::string root = logs.string() + "-remote";
  if (!error) std::filesystem::create_directories(root, error);
  if (error) return failure(fmt::format("cannot create {}: {}", root, error.message()));
  // The intervals are short enough to watch.
  return configs::ConfigMap{{std::string(configs::remote_url_key), "file://" + root},
                            {"rlmm.config.remote.log.metadata.topic.num.partitions", "1"},
                            {"remote.log.manager.task.interval.ms", "1000"},
                            {"log.retention.check.interval.ms", "1000"},
                            {"log.initial.task.delay.ms", "1000"}};
}

}  // namespace highwater::node
