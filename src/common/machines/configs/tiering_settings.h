// The settings of tiered storage: Kafka's `remote.*` keys, the `rlmm.config.*` keys of its metadata manager, the
// `rsm.config.*` keys of Aiven's plug-in, and highwater.remote.storage.url.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/machines/configs/key_failure.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::configs {

// Where the objects are.
struct ObjectStoreSettings {
  enum class Backend : std::uint8_t { directory, s3, gcs, azure };
  enum class Provider : std::uint8_t { chain, environment, web_identity, profile, container, instance };

  Backend backend = Backend::directory;
  std::string root;  // of a directory

  std::string bucket;    // or container
  std::string region;    // empty: AWS_REGION, AWS_DEFAULT_REGION, the profile's, or us-east-1
  std::string endpoint;  // empty: the environment's, or the region's
  std::optional<bool> is_path_style;
  std::string storage_class;
  std::string encryption;  // by the server
  std::string kms_key_id;
  std::int64_t part_bytes = 25 << 20;

  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;
  std::string credentials_file;  // of AWS or Google
  Provider provider = Provider::chain;

  std::string google_credentials;  // JSON
  bool is_anonymous = false;

  std::string account;  // of Azure
  std::string account_key;
  std::string sas_token;
  std::string connection_string;

  std::string proxy;  // an http or https URL
  std::string socks_host;
  std::int32_t socks_port = 0;
  std::string socks_user;
  std::string socks_password;
  ConfigMap tls;  // the keys PREFIXstorage.ssl.*, with their full names

  Duration call_timeout = Duration::from_seconds(60);
  std::optional<Duration> attempt_timeout;

  // The keys that messages name.
  std::string location_key;  // of the root or the bucket
  std::string region_key;    // or that of Azure's account
  std::string endpoint_key;
  std::string credentials_key;  // of Google or Azure; empty for those of the environment
  std::string prefix;           // "rsm.config."
};

struct KeyPairFiles {
  std::string id;
  std::string setting;  // for messages: "rsm.config.encryption.key.pairs.ID."
  std::string public_key_file;
  std::string private_key_file;
};

// What is written, and how it is cached.
struct ObjectFormatSettings {
  std::string key_prefix;
  bool masks_key_prefix = false;  // in messages
  std::int32_t chunk_bytes = 1 << 20;
  bool compresses = false;
  bool skips_compressed_segments = false;  // compression.heuristic.enabled
  std::string active_key_pair;             // empty: no encryption
  std::vector<KeyPairFiles> key_pairs;

  // custom.metadata.fields.include
  bool stores_remote_size = false;
  bool stores_object_prefix = false;
  bool stores_object_key = false;

  // For the whole node.
  std::optional<std::int64_t> upload_bytes_per_second;
  std::int64_t chunk_cache_bytes = 128 << 20;
  std::int64_t index_cache_bytes = 64 << 20;  // with the manifests
  std::int64_t prefetch_bytes = 4 << 20;      // per reader
  Duration chunk_retention = Duration::from_ms(600'000);
  Duration index_retention = Duration::from_ms(900'000);
};

// __remote_log_metadata, when it is created.
struct RemoteMetadataTopicSettings {
  std::int32_t num_partitions = 50;
  std::int16_t replication_factor = 3;
  std::int32_t min_isr = 2;
  std::int64_t retention_ms = -1;
};

struct RemoteQuotaSettings {
  std::int64_t bytes_per_second = INT64_MAX;
  std::int32_t windows = 11;
  Duration window = Duration::from_seconds(1);
};

struct TieringSettings {
  // A broker with has_tiered_storage(). If false, `store`, `format` and `metadata_topic` mean nothing.
  bool is_enabled = false;
  ObjectStoreSettings store;
  ObjectFormatSettings format;
  RemoteMetadataTopicSettings metadata_topic;

  Duration task_interval = Duration::from_ms(30'000);  // remote.log.manager.task.*
  Duration retry_backoff = Duration::from_ms(500);
  Duration retry_backoff_max = Duration::from_ms(30'000);
  double retry_jitter = 0.2;
  std::optional<Duration> upload_interval;  // at least ten task intervals
  std::int32_t custom_metadata_max_bytes = 128;
  std::int32_t reader_max_pending = 100;

  // These may change while the node runs. Counts are for the whole node.
  std::int32_t copier_threads = 10;
  std::int32_t expiration_threads = 10;
  std::int32_t reader_threads = 10;
  RemoteQuotaSettings copy_quota;
  RemoteQuotaSettings fetch_quota;
  Duration fetch_max_wait = Duration::from_ms(500);
  Duration list_offsets_timeout = Duration::from_ms(30'000);
};

inline constexpr std::string_view remote_url_key = "highwater.remote.storage.url";

// remote.log.storage.system.enable=true, or a URL.
bool has_tiered_storage(const ConfigMap& broker);

// `broker` is BrokerSettings::text, with or without dynamic values on top. Cannot fail for a text that
// resolve_broker_settings() accepted. The failure's key is in `broker`: the one at fault, or else the one that turns
// tiered storage on.
Result<TieringSettings, KeyFailure> resolve_tiering_settings(const ConfigMap& broker);

}  // namespace highwater::configs
