// Names, defaults and bounds: Aiven's docs/configs.rst, and Kafka's TopicBasedRemoteLogMetadataManagerConfig.
#include "common/machines/configs/plugin_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <initializer_list>
#include <set>
#include <span>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/machines/configs/config_rows.h"
#include "common/machines/configs/values.h"
#include "common/machines/configs/waiting.h"

namespace highwater::configs {
namespace {

using Backend = ObjectStoreSettings::Backend;
using Provider = ObjectStoreSettings::Provider;
using Names = std::set<std::string, std::less<>>;

constexpr std::string_view storage_prefix_key = "remote.log.storage.manager.impl.prefix";
constexpr std::string_view metadata_prefix_key = "remote.log.metadata.manager.impl.prefix";
constexpr std::string_view aiven_manager = "io.aiven.kafka.tieredstorage.RemoteStorageManager";
constexpr std::string_view aiven_s3 = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage";
constexpr std::string_view aiven_gcs = "io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage";
constexpr std::string_view aiven_azure = "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage";
constexpr std::string_view aiven_directory = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage";
constexpr std::int64_t encoded_chunk_bytes_max = 63 << 20;  // its stored form must fit one read
constexpr std::int64_t duration_ms_max = std::int64_t{365} * 86'400'000;

// Reads the keys under one prefix, notes which, and keeps the first failure.
class PluginKeys {
 public:
  PluginKeys(const ConfigMap& broker, std::string_view prefix_key, Names& used)
      : broker_(broker), prefix_(ConfigReader(Scope::broker, broker).text(prefix_key)), used_(used) {}

  std::string name(std::string_view key) const { return prefix_ + std::string(key); }
  std::string_view peek(std::string_view key) const {
    const auto found = broker_.find(name(key));
    return found == broker_.end() ? std::string_view() : trim(found->second);
  }
  bool is_set(std::string_view key) const { return !peek(key).empty(); }
  // Also with an empty value.
  void copy(std::string_view key, ConfigMap& to) {
    used_.insert(name(key));
    if (const auto found = broker_.find(name(key)); found != broker_.end()) to.insert(*found);
  }

  // Empty if it is not set.
  std::string text(std::string_view key, ValueType type = ValueType::string, std::string_view allowed = "") {
    const std::string full = name(key);
    used_.insert(full);
    const std::string_view value = peek(key);
    if (value.empty()) return {};
    const auto checked = check_value({.name = full, .type = type, .allowed = allowed}, value);
    if (!checked) fail(full, checked.error().text);
    return std::string(checked ? value : "");
  }
  std::string required(std::string_view key) {
    if (!is_set(key))
      fail({}, fmt::format("Missing required configuration \"{}\" which has no default value.", name(key)));
    return text(key);
  }
  std::optional<bool> flag(std::string_view key) { return parse_boolean(text(key, ValueType::boolean)); }
  std::optional<std::int64_t> number(std::string_view key, std::string_view allowed) {
    return parse_integer(text(key, ValueType::int64, allowed));
  }
  // -1 is a year.
  std::optional<Duration> duration(std::string_view key, std::string_view allowed) {
    return number(key, allowed).transform([](std::int64_t ms) {
      return Duration::from_ms(ms < 0 ? duration_ms_max : std::min(ms, duration_ms_max));
    });
  }

  void refuse(std::string_view key, std::string_view why) {
    fail(name(key), fmt::format("Invalid value {} for configuration {}: {}", peek(key), name(key), why));
  }
  void refuse_url(std::string_view key) {
    fail(name(key), fmt::format("Invalid value for configuration {}: expected an http or https URL", name(key)));
  }
  // The full name of the one that is set; empty if none is.
  std::string one_of(std::initializer_list<std::string_view> choices) {
    std::string chosen;
    for (const std::string_view key : choices) {
      if (!is_set(key)) continue;
      if (!chosen.empty()) fail(chosen, fmt::format("Set only one of {} and {}", chosen, name(key)));
      chosen = name(key);
    }
    return chosen;
  }
  void fail(std::string_view full_name, std::string text) {
    if (outcome_) outcome_ = key_failure(full_name, {std::move(text)});
  }
  const Result<void, KeyFailure>& outcome() const { return outcome_; }

 private:
  const ConfigMap& broker_;
  std::string prefix_;
  Names& used_;
  Result<void, KeyFailure> outcome_;
};

bool is_http_url(std::string_view text) { return text.starts_with("http://") || text.starts_with("https://"); }

bool is_bucket_name(std::string_view name) {
  return !name.empty() && name.size() <= 255 && !name.contains("..") &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_") ==
             std::string_view::npos;
}

// Takes from `text` what precedes `separator`, and the separator.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view head = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), head.size() + 1));
  return head;
}

// The failure does not quote the URL, which may hold a password.
Result<void, KeyFailure> read_url(std::string_view url, TieringSettings& settings) {
  ObjectStoreSettings& store = settings.store;
  store.location_key = remote_url_key;
  const auto invalid = [](std::string_view why) {
    return key_failure(remote_url_key, {fmt::format("Invalid value for configuration {}: {}", remote_url_key, why)});
  };
  if (url.starts_with("file:///")) {
    store.root = url.substr(std::string_view("file://").size());
    return {};
  }
  const std::string_view scheme = url.substr(0, url.find("://"));
  if (scheme == url || (scheme != "s3" && scheme != "gs" && scheme != "azblob"))
    return invalid(
        "expected s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX or file:///ABSOLUTE/PATH");
  url.remove_prefix(scheme.size() + 3);
  store.backend = Backend::s3;
  if (scheme != "s3") store.backend = scheme == "gs" ? Backend::gcs : Backend::azure;
  std::string_view path = take_until(url, '?');
  store.bucket = take_until(path, '/');
  if (!is_bucket_name(store.bucket))
    return invalid(fmt::format(
        "{}:// must be followed by the bucket's name alone; to specify a server, add ?endpoint=URL", scheme));
  settings.format.key_prefix = std::string(path) + (path.empty() || path.ends_with('/') ? "" : "/");
  while (!url.empty()) {
    std::string_view value = take_until(url, '&');
    const std::string_view name = take_until(value, '=');
    if (name == "region" && scheme == "s3" && !value.empty()) {
      store.region = value;
    } else if (name == "account" && scheme == "azblob" && !value.empty()) {
      store.account = value;
    } else if (name == "endpoint" && is_http_url(value) && !value.contains('@') && !value.contains('?')) {
      store.endpoint = value;
    } else {
      return invalid(
          "the only supported URL parameters are endpoint=http[s]://HOST:PORT, region=NAME for s3 and account=NAME for "
          "azblob");
    }
  }
  store.region_key = store.endpoint_key = remote_url_key;
  return {};
}

void read_location(PluginKeys& keys, TieringSettings& settings) {
  ObjectStoreSettings& store = settings.store;
  const std::string backend = keys.required("storage.backend.class");
  keys.required("chunk.size");
  const auto read_bucket = [&](Backend kind, std::string_view key) {
    store.backend = kind;
    store.bucket = keys.required(key);
    store.location_key = keys.name(key);
    if (!is_bucket_name(store.bucket)) keys.refuse(key, "expected the bucket's name alone");
  };
  if (backend == aiven_s3) {
    read_bucket(Backend::s3, "storage.s3.bucket.name");
  } else if (backend == aiven_gcs) {
    read_bucket(Backend::gcs, "storage.gcs.bucket.name");
  } else if (backend == aiven_azure) {
    read_bucket(Backend::azure, "storage.azure.container.name");
  } else if (backend == aiven_directory) {
    store.root = keys.required("storage.root");
    store.location_key = keys.name("storage.root");
  } else {
    keys.refuse("storage.backend.class", fmt::format("Highwater supports only {}, {}, {} and {}", aiven_s3, aiven_gcs,
                                                     aiven_azure, aiven_directory));
  }
}

void read_credentials(PluginKeys& keys, ObjectStoreSettings& store) {
  constexpr std::pair<std::string_view, Provider> providers[] = {
      {"DefaultCredentialsProvider", Provider::chain},
      {"EnvironmentVariableCredentialsProvider", Provider::environment},
      {"WebIdentityTokenFileCredentialsProvider", Provider::web_identity},
      {"ProfileCredentialsProvider", Provider::profile},
      {"ContainerCredentialsProvider", Provider::container},
      {"InstanceProfileCredentialsProvider", Provider::instance}};
  constexpr std::string_view package = "software.amazon.awssdk.auth.credentials.";
  constexpr std::string_view provider_key = "storage.aws.credentials.provider.class";
  store.access_key_id = keys.text("storage.aws.access.key.id");
  store.secret_access_key = keys.text("storage.aws.secret.access.key");
  if (!store.access_key_id.empty() || !store.secret_access_key.empty()) {
    keys.required("storage.aws.access.key.id");
    keys.required("storage.aws.secret.access.key");
    store.session_token = keys.text("storage.aws.session.token");
  }
  store.credentials_file = keys.text("storage.aws.credentials.file");
  const std::string provider = keys.text(provider_key);
  if ((store.access_key_id.empty() ? 0 : 1) + (store.credentials_file.empty() ? 0 : 1) + (provider.empty() ? 0 : 1) > 1)
    keys.fail(keys.name("storage.aws.credentials.file"),
              fmt::format("Set only one of {}, {} and {}", keys.name("storage.aws.access.key.id"),
                          keys.name("storage.aws.credentials.file"), keys.name(provider_key)));
  if (provider.empty()) return;
  for (const auto& [name, source] : providers) {
    if (provider != std::string(package).append(name)) continue;
    store.provider = source;
    return;
  }
  keys.refuse(provider_key, "Highwater loads no Java classes; remove the key to use AWS's default chain");
}

// Unless the URL has one. The failure does not quote it: Azure's may hold a SAS.
void read_endpoint(PluginKeys& keys, std::string_view key, ObjectStoreSettings& store) {
  if (!store.endpoint.empty()) return;
  store.endpoint = keys.text(key);
  store.endpoint_key = keys.name(key);
  if (!store.endpoint.empty() && !is_http_url(store.endpoint)) keys.refuse_url(key);
}

void read_s3(PluginKeys& keys, ObjectStoreSettings& store) {
  if (store.region.empty()) {
    store.region = keys.text("storage.s3.region");
    store.region_key = keys.name("storage.s3.region");
  }
  read_endpoint(keys, "storage.s3.endpoint.url", store);
  store.is_path_style = keys.flag("storage.s3.path.style.access.enabled");
  store.storage_class = keys.text("storage.s3.storage.class");
  if (store.storage_class == "GLACIER" || store.storage_class == "DEEP_ARCHIVE")
    keys.refuse("storage.s3.storage.class", "objects of this storage class cannot be read until they are restored");
  store.part_bytes =
      keys.number("storage.s3.multipart.upload.part.size", "5242880..2147483639").value_or(store.part_bytes);
  store.attempt_timeout = keys.duration("storage.s3.api.call.attempt.timeout", "1..");
  store.encryption = keys.text("storage.s3.sse.type", ValueType::string, "AES256|aws:kms|aws:kms:dsse");
  store.kms_key_id = keys.text("storage.s3.sse.kms.key.id");
  if (!store.kms_key_id.empty() && store.encryption.empty()) store.encryption = "aws:kms";
  if (!store.kms_key_id.empty() && store.encryption == "AES256")
    keys.refuse("storage.s3.sse.type", fmt::format("{} needs aws:kms", keys.name("storage.s3.sse.kms.key.id")));
  read_credentials(keys, store);
}

void read_gcs(PluginKeys& keys, ObjectStoreSettings& store) {
  constexpr std::string_view chunk_key = "storage.gcs.resumable.upload.chunk.size";
  read_endpoint(keys, "storage.gcs.endpoint.url", store);
  store.part_bytes = keys.number(chunk_key, "262144..2147483647").value_or(store.part_bytes);
  if (store.part_bytes % (256 << 10) != 0) keys.refuse(chunk_key, "it must be a multiple of 262144");
  store.credentials_key =
      keys.one_of({"storage.gcs.credentials.json", "storage.gcs.credentials.path", "storage.gcs.credentials.default"});
  store.google_credentials = keys.text("storage.gcs.credentials.json");
  store.credentials_file = keys.text("storage.gcs.credentials.path");
  const std::optional<bool> uses_default = keys.flag("storage.gcs.credentials.default");
  store.is_anonymous = uses_default == false;
  if (uses_default == true) store.credentials_key.clear();
}

void read_azure(PluginKeys& keys, ObjectStoreSettings& store) {
  constexpr std::string_view connection_key = "storage.azure.connection.string";
  constexpr std::string_view name_key = "storage.azure.account.name";
  store.part_bytes = keys.number("storage.azure.upload.block.size", "102400..2147483647").value_or(store.part_bytes);
  store.connection_string = keys.text(connection_key);
  if (!store.connection_string.empty()) {
    for (const std::string_view other : {"account.name", "account.key", "sas.token", "endpoint.url"})
      keys.one_of({connection_key, fmt::format("storage.azure.{}", other)});
    if (!store.account.empty() || !store.endpoint.empty())
      keys.fail(remote_url_key,
                fmt::format("When {} is set, {} takes no parameters", keys.name(connection_key), remote_url_key));
    store.credentials_key = store.endpoint_key = keys.name(connection_key);
    return;
  }
  read_endpoint(keys, "storage.azure.endpoint.url", store);
  store.account_key = keys.text("storage.azure.account.key");
  // As in the plug-in, a key takes precedence.
  if (store.account_key.empty()) store.sas_token = keys.text("storage.azure.sas.token");
  if (!store.account_key.empty()) store.credentials_key = keys.name("storage.azure.account.key");
  if (!store.sas_token.empty()) store.credentials_key = keys.name("storage.azure.sas.token");
  if (!store.account.empty()) return;
  store.account = store.endpoint.empty() || !store.account_key.empty() ? keys.required(name_key) : keys.text(name_key);
  store.region_key = keys.name(name_key);
}

// The plug-in has the SOCKS5 proxy. It takes every key below `proxy.` for that one, so ours has another prefix.
void read_connection(PluginKeys& keys, ObjectStoreSettings& store) {
  keys.one_of({"storage.http.proxy.url", "storage.proxy.host"});
  store.proxy = keys.text("storage.http.proxy.url");
  if (!store.proxy.empty() && !is_http_url(store.proxy)) keys.refuse_url("storage.http.proxy.url");
  const bool has_login = keys.is_set("storage.proxy.username") || keys.is_set("storage.proxy.password");
  if (has_login || keys.is_set("storage.proxy.host") || keys.is_set("storage.proxy.port")) {
    store.socks_host = keys.required("storage.proxy.host");
    keys.required("storage.proxy.port");
    store.socks_port = static_cast<std::int32_t>(keys.number("storage.proxy.port", "1..65535").value_or(0));
  }
  if (has_login) {
    store.socks_user = keys.required("storage.proxy.username");
    store.socks_password = keys.required("storage.proxy.password");
  }
  for (const std::string_view key :
       {"truststore.location", "truststore.type", "truststore.password", "truststore.certificates", "keystore.location",
        "keystore.type", "keystore.password", "keystore.certificate.chain", "keystore.key", "key.password"})
    keys.copy(fmt::format("storage.ssl.{}", key), store.tls);
}

void read_encryption(PluginKeys& keys, ObjectFormatSettings& format) {
  if (!keys.flag("encryption.enabled").value_or(false)) return;
  format.active_key_pair = keys.required("encryption.key.pair.id");
  for (const std::string& id : parse_list(keys.required("encryption.key.pairs"))) {
    const std::string pair = fmt::format("encryption.key.pairs.{}.", id);
    format.key_pairs.push_back(
        {id, keys.name(pair), keys.required(pair + "public.key.file"), keys.required(pair + "private.key.file")});
  }
  if (std::ranges::find(format.key_pairs, format.active_key_pair, &KeyPairFiles::id) == format.key_pairs.end())
    keys.refuse("encryption.key.pair.id", fmt::format("it is not listed in {}", keys.name("encryption.key.pairs")));
}

bool is_plain_prefix(std::string_view prefix) {
  const std::string path = fmt::format("/{}", prefix);
  return !path.contains("//") && !path.contains("/./") && !path.contains("/../");
}

void read_format(PluginKeys& keys, TieringSettings& settings) {
  ObjectFormatSettings& format = settings.format;
  if (const std::string name = keys.text("segment.format"); !name.empty() && name != "kafka" && name != "KAFKA")
    keys.refuse("segment.format", "Highwater supports only the format kafka");
  if (format.key_prefix.empty()) format.key_prefix = keys.text("key.prefix");
  if (settings.store.backend == Backend::directory && !is_plain_prefix(format.key_prefix))
    keys.refuse("key.prefix", "with file system storage, the prefix must be a relative path without . or ..");
  format.masks_key_prefix = keys.flag("key.prefix.mask").value_or(false);
  format.chunk_bytes =
      static_cast<std::int32_t>(keys.number("chunk.size", "1..1073741823").value_or(format.chunk_bytes));
  format.compresses = keys.flag("compression.enabled").value_or(false);
  format.skips_compressed_segments = keys.flag("compression.heuristic.enabled").value_or(false);
  if (format.skips_compressed_segments && !format.compresses)
    keys.refuse("compression.heuristic.enabled", fmt::format("it needs {}=true", keys.name("compression.enabled")));
  read_encryption(keys, format);
  if ((format.compresses || !format.key_pairs.empty()) && format.chunk_bytes > encoded_chunk_bytes_max)
    keys.refuse("chunk.size",
                fmt::format("with compression or encryption, the value must be at most {}", encoded_chunk_bytes_max));
  for (const std::string& field : parse_list(
           keys.text("custom.metadata.fields.include", ValueType::list, "REMOTE_SIZE|OBJECT_PREFIX|OBJECT_KEY"))) {
    format.stores_remote_size |= field == "REMOTE_SIZE";
    format.stores_object_prefix |= field == "OBJECT_PREFIX";
    format.stores_object_key |= field == "OBJECT_KEY";
  }
  format.upload_bytes_per_second = keys.number("upload.rate.limit.bytes.per.second", "1048576..1000000000");
}

// Our caches are in memory and bounded, so the size of one on disk, or -1, is not taken over.
void read_caches(PluginKeys& keys, const ConfigReader& config, TieringSettings& settings) {
  ObjectFormatSettings& format = settings.format;
  const auto size = [&](std::string_view key, std::int64_t otherwise) {
    return keys.peek(key) == "-1" ? otherwise : keys.number(key, "0..").value_or(otherwise);
  };
  if (!keys.peek("fetch.chunk.cache.class").contains("Disk")) {
    if (keys.peek("fetch.chunk.cache.class").ends_with("MemoryChunkCache")) keys.text("fetch.chunk.cache.class");
    format.chunk_cache_bytes = size("fetch.chunk.cache.size", format.chunk_cache_bytes);
  }
  format.chunk_retention = keys.duration("fetch.chunk.cache.retention.ms", "-1..").value_or(format.chunk_retention);
  // The kernel reads ahead in a directory.
  format.prefetch_bytes = keys.number("fetch.chunk.cache.prefetch.max.size", "0..2147483647")
                              .value_or(settings.store.backend == Backend::directory ? 0 : format.prefetch_bytes);
  format.index_cache_bytes =
      size("fetch.indexes.cache.size",
           std::min(format.index_cache_bytes, config.integer("remote.log.index.file.cache.total.size.bytes")));
  const std::int64_t ttl = config.integer("remote.log.index.file.cache.ttl.ms");
  format.index_retention = keys.duration("fetch.indexes.cache.retention.ms", "-1..")
                               .value_or(Duration::from_ms(ttl < 0 ? duration_ms_max : std::min(ttl, duration_ms_max)));
}

void read_metadata_topic(PluginKeys& keys, RemoteMetadataTopicSettings& topic) {
  const auto number = [&](std::string_view key, std::string_view allowed, auto& value) {
    value = static_cast<std::remove_reference_t<decltype(value)>>(
        keys.number(fmt::format("remote.log.metadata.topic.{}", key), allowed).value_or(value));
  };
  number("num.partitions", "1..2147483647", topic.num_partitions);
  number("replication.factor", "1..32767", topic.replication_factor);
  number("min.isr", "1..32767", topic.min_isr);
  number("retention.ms", "-1..", topic.retention_ms);
  topic.min_isr = std::min<std::int32_t>(topic.min_isr, topic.replication_factor);
}

Result<void, KeyFailure> check_classes(const ConfigReader& config) {
  constexpr std::string_view storage_key = "remote.log.storage.manager.class.name";
  constexpr std::string_view metadata_key = "remote.log.metadata.manager.class.name";
  const std::string storage = config.text(storage_key);
  if (storage.empty() && config.text(remote_url_key).empty())
    return failure(fmt::format("remote.log.storage.system.enable=true needs {}, or {}={} with that plug-in's keys",
                               remote_url_key, storage_key, aiven_manager));
  if (!storage.empty() && storage != aiven_manager)
    return key_failure(storage_key, {fmt::format("{} is set to {}, but Highwater reads and writes only the objects of "
                                                 "{} (the storage format of that plug-in)",
                                                 storage_key, storage, aiven_manager)});
  if (config.text(metadata_key) != find_config(Scope::broker, metadata_key)->default_text)
    return key_failure(
        metadata_key,
        {fmt::format(
            "{} is set to {}, but Highwater keeps the metadata of remote segments only in __remote_log_metadata",
            metadata_key, config.text(metadata_key))});
  return {};
}

Result<void, KeyFailure> read_all(const ConfigMap& broker, TieringSettings& settings, Names& used) {
  const ConfigReader config(Scope::broker, broker);
  HW_TRY(check_classes(config));
  PluginKeys keys(broker, storage_prefix_key, used);
  settings.store.prefix = keys.name("");
  if (const std::string url = config.text(remote_url_key); url.empty()) {
    read_location(keys, settings);
  } else {
    HW_TRY(read_url(url, settings));
    for (const std::string_view key : {"storage.backend.class", "storage.root", "storage.s3.bucket.name",
                                       "storage.gcs.bucket.name", "storage.azure.container.name", "key.prefix"})
      if (keys.is_set(key))
        keys.fail(remote_url_key, fmt::format("Set only one of {} and {}", remote_url_key, keys.name(key)));
    // So that the URL is enough in a cluster of any size.
    settings.metadata_topic.replication_factor =
        static_cast<std::int16_t>(config.integer("offsets.topic.replication.factor"));
    settings.metadata_topic.min_isr = config.int32("transaction.state.log.min.isr");
  }
  if (settings.store.backend == Backend::s3) read_s3(keys, settings.store);
  if (settings.store.backend == Backend::gcs) read_gcs(keys, settings.store);
  if (settings.store.backend == Backend::azure) read_azure(keys, settings.store);
  if (settings.store.backend != Backend::directory) read_connection(keys, settings.store);
  settings.store.call_timeout =
      keys.duration("storage.s3.api.call.timeout", "1..").value_or(settings.store.call_timeout);
  read_format(keys, settings);
  read_caches(keys, config, settings);
  HW_TRY(keys.outcome());
  PluginKeys metadata_keys(broker, metadata_prefix_key, used);
  read_metadata_topic(metadata_keys, settings.metadata_topic);
  return metadata_keys.outcome();
}

// The first whose text is part of the key.
constexpr std::pair<std::string_view, std::string_view> unused_reasons[] = {
    {"certificate.check.enabled", "the server's certificate is always checked"},
    {"checksum.check.enabled", "uploads are always signed with their hash, and batches are checked when read"},
    {"legacy.md5.plugin.enabled", "uploads always have Content-MD5"},
    {"fetch.chunk.cache.", "chunks are cached in memory, with a bounded size and without threads of their own"},
    {".cache.", "indexes and manifests share one bounded cache in memory"},
    {"metrics.", "Highwater does not provide the plug-in's metrics"},
    {"encryption.", "encryption.enabled is not true, or encryption.key.pairs does not list this key pair"},
    {"overwrite.enabled", "Highwater never writes the same segment object twice"},
    {"client.", "__remote_log_metadata is accessed over the inter-broker listener, with that listener's credentials"},
    {"remote.log.metadata.producer.", "__remote_log_metadata is accessed over the inter-broker listener"},
    {"remote.log.metadata.consumer.", "__remote_log_metadata is accessed over the inter-broker listener"},
    {"storage.", "the configured storage backend does not use it"},
    {"", "Highwater's tiered storage has no such setting"}};

// Likewise, for Kafka's keys that are Support::without_effect.
constexpr std::pair<std::string_view, std::string_view> needless_reasons[] = {
    {"class.path", "Highwater loads no Java classes"},
    {"listener.name", "__remote_log_metadata is accessed over the inter-broker listener"},
    {"", "Highwater has no such thread pool"}};

constexpr std::string_view not_enabled = "remote.log.storage.system.enable is not true";

std::string reason_for(std::string_view name, std::span<const std::pair<std::string_view, std::string_view>> reasons) {
  return std::string(std::ranges::find_if(reasons, [&](const auto& row) { return name.contains(row.first); })->second);
}

}  // namespace

Result<void, KeyFailure> read_plugin_settings(const ConfigMap& broker, TieringSettings& settings) {
  Names used;
  return read_all(broker, settings, used);
}

bool is_tiering_plugin_key(std::string_view name, const ConfigMap& broker) {
  const ConfigReader config(Scope::broker, broker);
  return std::ranges::any_of(std::initializer_list{storage_prefix_key, metadata_prefix_key}, [&](std::string_view key) {
    const std::string prefix = config.text(key);
    return !prefix.empty() && name.starts_with(prefix);
  });
}

std::optional<std::string> why_plugin_key_is_unused(std::string_view name, const ConfigMap& broker) {
  if (!has_tiered_storage(broker)) return std::string(not_enabled);
  const auto resolved = resolve_tiering_settings(broker);
  if (!resolved) return std::nullopt;
  if (!resolved->is_enabled) return "this node is not a broker";
  TieringSettings settings;
  Names used;
  if (!read_all(broker, settings, used) || used.contains(name)) return std::nullopt;
  return reason_for(name, unused_reasons);
}

std::optional<std::string> why_tiering_key_is_unused(std::string_view name, const ConfigMap& broker) {
  const std::span<const ConfigKey> keys = tiering_keys();
  const auto key = std::ranges::find(keys, name, &ConfigKey::name);
  const auto set = broker.find(name);
  if (key == keys.end() || set == broker.end() || is_default(*key, set->second)) return std::nullopt;
  if (key->support == Support::without_effect) return reason_for(name, needless_reasons);
  if (name == "remote.log.storage.system.enable") return std::nullopt;
  if (!has_tiered_storage(broker)) return std::string(not_enabled);
  if (!name.starts_with("remote.log.index.file.cache.")) return std::nullopt;
  TieringSettings settings;
  Names used;
  if (!resolve_tiering_settings(broker) || !read_all(broker, settings, used)) return std::nullopt;
  const PluginKeys plugin(broker, storage_prefix_key, used);
  const bool is_size = name.ends_with(".bytes");
  const std::string_view other = is_size ? "fetch.indexes.cache.size" : "fetch.indexes.cache.retention.ms";
  if (plugin.is_set(other) && used.contains(plugin.name(other))) return fmt::format("{} is set", plugin.name(other));
  if (!is_size || parse_integer(trim(set->second)) == settings.format.index_cache_bytes) return std::nullopt;
  return fmt::format("the index cache is kept in memory, and unless {} is set, its size is limited to {} bytes",
                     plugin.name(other), settings.format.index_cache_bytes);
}

}  // namespace highwater::configs
