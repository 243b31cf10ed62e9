#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/machines/configs/plugin_settings.h"
#include "common/machines/configs/tiered_topic_rules.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/configs/waiting.h"

namespace highwater::configs {
namespace {

ConfigMap with_url(const std::string& url, ConfigMap more = {}) {
  more.emplace(remote_url_key, url);
  return more;
}

// `more` has no prefix.
ConfigMap with_plugin(const ConfigMap& more) {
  ConfigMap broker = {{"remote.log.storage.system.enable", "true"},
                      {"remote.log.storage.manager.class.name", "io.aiven.kafka.tieredstorage.RemoteStorageManager"},
                      {"rsm.config.storage.backend.class", "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"},
                      {"rsm.config.storage.s3.bucket.name", "bucket"},
                      {"rsm.config.chunk.size", "4194304"}};
  for (const auto& [name, value] : more) broker["rsm.config." + name] = value;
  return broker;
}

TEST_CASE("a URL alone turns tiered storage on") {
  CHECK(!resolve_tiering_settings({}).value().is_enabled);
  const TieringSettings s3 =
      resolve_tiering_settings(with_url("s3://bucket/a/b?endpoint=http://127.0.0.1:9000&region=north")).value();
  CHECK((s3.is_enabled && s3.store.backend == ObjectStoreSettings::Backend::s3 && s3.store.bucket == "bucket"));
  CHECK((s3.format.key_prefix == "a/b/" && s3.store.endpoint == "http://127.0.0.1:9000" && s3.store.region == "north"));
  const TieringSettings local =
      resolve_tiering_settings(with_url("file:///store", {{"offsets.topic.replication.factor", "1"},
                                                          {"rsm.config.storage.s3.api.call.timeout", "4000"}}))
          .value();
  CHECK((local.store.root == "/store" && local.store.call_timeout.ms() == 4000));
  CHECK((local.metadata_topic.replication_factor == 1 && local.metadata_topic.min_isr == 1));
}

TEST_CASE("a bad URL is refused without being shown") {
  for (const char* url :
       {"/sesame", "file://sesame", "s3://", "s3://id:sesame@bucket", "s3://bucket?secret=sesame",
        "s3://bucket?endpoint=sesame", "gs://bucket?region=sesame", "azblob://bucket?sig=sesame",
        "azblob://bucket?endpoint=http://127.0.0.1/?sig=sesame", "s3://bucket?endpoint=http://id:sesame@127.0.0.1"}) {
    const std::string text = resolve_tiering_settings(with_url(url)).error().text;
    CHECK_MESSAGE((text.contains(remote_url_key) && !text.contains("sesame")), text);
  }
  for (const char* key : {"remote.log.storage.system.enable", "rsm.config.storage.root", "rsm.config.key.prefix"})
    CHECK(resolve_tiering_settings(with_url("s3://bucket", {{key, "false"}})).error().text.contains(key));
}

TEST_CASE("the keys of Aiven's plug-in act, and each of the others has a reason") {
  const ConfigMap acting = {{"compression.enabled", "true"},
                            {"key.prefix", "p"},
                            {"encryption.enabled", "TRUE"},
                            {"encryption.key.pair.id", "two"},
                            {"encryption.key.pairs", "one, two"},
                            {"encryption.key.pairs.one.public.key.file", "1.pub"},
                            {"encryption.key.pairs.one.private.key.file", "1.key"},
                            {"encryption.key.pairs.two.public.key.file", "2.pub"},
                            {"encryption.key.pairs.two.private.key.file", "2.key"},
                            {"custom.metadata.fields.include", "REMOTE_SIZE,OBJECT_KEY"},
                            {"fetch.chunk.cache.prefetch.max.size", "16777216"},
                            {"storage.aws.credentials.provider.class",
                             "software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider"}};
  const ConfigMap unused = {{"fetch.chunk.cache.class", "io.aiven.kafka.tieredstorage.fetch.cache.DiskChunkCache"},
                            {"fetch.chunk.cache.size", "17179869184"},
                            {"storage.aws.certificate.check.enabled", "false"},
                            {"storage.root", "/store"},
                            {"no.such.key", "1"}};
  ConfigMap all = acting;
  all.insert(unused.begin(), unused.end());
  const ConfigMap broker = with_plugin(all);
  const TieringSettings settings = resolve_tiering_settings(broker).value();
  const ObjectFormatSettings& format = settings.format;
  CHECK((format.compresses && format.key_prefix == "p" && format.chunk_bytes == 4 << 20));
  CHECK((format.active_key_pair == "two" && format.key_pairs.at(0).private_key_file == "1.key"));
  CHECK((format.stores_remote_size && !format.stores_object_prefix && format.stores_object_key));
  CHECK((format.prefetch_bytes == 16 << 20 && format.chunk_cache_bytes == 128 << 20));
  CHECK(settings.store.provider == ObjectStoreSettings::Provider::web_identity);
  for (const auto& [name, value] : all)
    CHECK_MESSAGE(why_plugin_key_is_unused("rsm.config." + name, broker).has_value() == unused.contains(name), name);
}

ConfigMap with_storage(const std::string& backend, const ConfigMap& keys) {
  ConfigMap more = {{"storage.backend.class", "io.aiven.kafka.tieredstorage.storage." + backend}};
  for (const auto& [name, value] : keys) more["storage." + name] = value;
  ConfigMap broker = with_plugin(more);
  broker.erase("rsm.config.storage.s3.bucket.name");
  return broker;
}

ObjectStoreSettings store_where_all_act(const ConfigMap& broker) {
  for (const auto& [name, value] : broker)
    if (is_tiering_plugin_key(name, broker)) CHECK_MESSAGE(!why_plugin_key_is_unused(name, broker), name);
  return resolve_tiering_settings(broker).value().store;
}

TEST_CASE("the plug-in's keys for Google, Azure and the proxy act") {
  const ObjectStoreSettings gcs =
      store_where_all_act(with_storage("gcs.GcsStorage", {{"gcs.bucket.name", "bucket"},
                                                          {"gcs.endpoint.url", "http://127.0.0.1:1"},
                                                          {"gcs.resumable.upload.chunk.size", "524288"},
                                                          {"gcs.credentials.default", "false"},
                                                          {"proxy.host", "127.0.0.1"},
                                                          {"proxy.port", "1080"},
                                                          {"proxy.username", "user"},
                                                          {"proxy.password", "sesame"},
                                                          {"ssl.truststore.location", "/ca"}}));
  CHECK((gcs.backend == ObjectStoreSettings::Backend::gcs && gcs.is_anonymous && gcs.part_bytes == 524288));
  CHECK((gcs.socks_port == 1080 && gcs.socks_password == "sesame" && gcs.tls.size() == 1));
  const ObjectStoreSettings azure =
      store_where_all_act(with_storage("azure.AzureBlobStorage", {{"azure.container.name", "bucket"},
                                                                  {"azure.endpoint.url", "http://127.0.0.1:1"},
                                                                  {"azure.sas.token", "sig=a"},
                                                                  {"azure.upload.block.size", "102400"}}));
  CHECK((azure.backend == ObjectStoreSettings::Backend::azure && azure.sas_token == "sig=a"));
  CHECK(store_where_all_act(with_url("azblob://bucket/p?account=name")).account == "name");
  const TieringSettings by_url = resolve_tiering_settings(with_url("gs://bucket/p")).value();
  CHECK((by_url.format.key_prefix == "p/" && !by_url.store.is_anonymous && by_url.format.prefetch_bytes > 0));
}

TEST_CASE("keys of Google and Azure that conflict are refused without their values") {
  const auto refuses = [](const char* url, const ConfigMap& keys, const std::string& named) {
    ConfigMap broker = with_url(url);
    for (const auto& [name, value] : keys) broker["rsm.config.storage." + name] = value;
    const std::string text = resolve_tiering_settings(broker).error().text;
    CHECK_MESSAGE((text.contains("rsm.config.storage." + named) && !text.contains("sesame")), text);
  };
  refuses("gs://b", {{"gcs.credentials.json", "sesame"}, {"gcs.credentials.default", "true"}}, "gcs.credentials.json");
  refuses("gs://b", {{"gcs.resumable.upload.chunk.size", "300000"}}, "gcs.resumable.upload.chunk.size");
  refuses("gs://b", {{"proxy.host", "a"}, {"proxy.port", "1"}, {"proxy.password", "sesame"}}, "proxy.username");
  refuses("gs://b", {{"http.proxy.url", "user:sesame@host"}}, "http.proxy.url");
  refuses("azblob://b", {{"azure.account.key", "sesame"}}, "azure.account.name");
  refuses("azblob://b", {{"azure.endpoint.url", "host?sig=sesame"}}, "azure.endpoint.url");
  refuses("azblob://b", {{"azure.connection.string", "sesame"}, {"azure.sas.token", "sesame"}}, "azure.sas.token");
  refuses("azblob://b?account=a", {{"azure.connection.string", "sesame"}}, "azure.connection.string");
}

TEST_CASE("each of Kafka's keys that does not act has a reason") {
  const auto why = [](const std::string& name, const std::string& value, ConfigMap broker = with_url("s3://bucket")) {
    broker[name] = value;
    return why_tiering_key_is_unused(name, broker).value_or("");
  };
  const std::string followers = "remote.log.manager.follower.thread.pool.size";
  CHECK(why(followers, "3").contains("thread pool"));
  CHECK(why(followers, "2").empty());
  CHECK(waiting_settings(Scope::broker, {{followers, "3"}}) == std::vector{followers});
  CHECK(why("remote.log.manager.thread.pool.size", "3").contains("thread pool"));
  CHECK(why("remote.log.storage.manager.class.path", "/jars/*").contains("Java"));
  CHECK(why("remote.log.metadata.manager.class.path", "/jars/*").contains("Java"));
  CHECK(why("remote.log.metadata.manager.listener.name", "OTHER").contains("inter-broker"));
  CHECK(why("remote.log.reader.threads", "3").empty());
  CHECK(why("remote.log.reader.threads", "3", {}).contains("is not true"));
  CHECK(why("log.local.retention.ms", "3", {}).contains("is not true"));
  CHECK(why("remote.log.storage.system.enable", "FALSE", {}).empty());
  CHECK(why("num.io.threads", "3", {}).empty());
  const std::string cache = "remote.log.index.file.cache.";
  CHECK(why(cache + "total.size.bytes", "1000000").empty());
  CHECK(why(cache + "total.size.bytes", "2000000000").contains("67108864"));
  CHECK(
      why(cache + "total.size.bytes", "1000000", with_plugin({{"fetch.indexes.cache.size", "5"}})).ends_with("is set"));
  CHECK(why(cache + "ttl.ms", "5").empty());
  CHECK(why(cache + "ttl.ms", "5", with_plugin({{"fetch.indexes.cache.retention.ms", "6"}})).ends_with("is set"));
}

TEST_CASE("what cannot work is refused by name") {
  const ConfigMap refused = {{"chunk.size", "0"},
                             {"compression.enabled", "yes"},
                             {"compression.heuristic.enabled", "true"},
                             {"custom.metadata.fields.include", "SIZE"},
                             {"segment.format", "iceberg"},
                             {"storage.aws.credentials.provider.class", "com.example.Provider"},
                             {"storage.backend.class", "com.example.Storage"},
                             {"storage.s3.bucket.name", "s3://bucket"},
                             {"storage.s3.endpoint.url", "127.0.0.1:9000"},
                             {"storage.s3.multipart.upload.part.size", "1000"},
                             {"storage.s3.sse.type", "rot13"},
                             {"storage.http.proxy.url", "127.0.0.1:3128"},
                             {"storage.s3.storage.class", "GLACIER"}};
  for (const auto& [name, value] : refused)
    CHECK_MESSAGE(resolve_tiering_settings(with_plugin({{name, value}})).error().text.contains("rsm.config." + name),
                  name);
  CHECK(resolve_tiering_settings(with_plugin({{"storage.aws.access.key.id", "id"}}))
            .error()
            .text.contains("secret.access"));
  CHECK(resolve_tiering_settings(with_plugin({{"encryption.enabled", "true"}})).error().text.contains("key.pair.id"));
  for (const char* key : {"remote.log.storage.manager.class.name", "remote.log.metadata.manager.class.name"}) {
    const KeyFailure error = resolve_tiering_settings(with_url("s3://bucket", {{key, "a.B"}})).error();
    CHECK((error.key == key && error.text.starts_with(key)));
  }
  CHECK(resolve_tiering_settings(with_plugin({{"segment.format", "x"}})).error().key == "rsm.config.segment.format");
  CHECK(resolve_tiering_settings(with_plugin({{"encryption.enabled", "true"}})).error().key ==
        "remote.log.storage.system.enable");
}

TEST_CASE("a controller needs no store") {
  const ConfigMap controller = {{"process.roles", "controller"}, {"remote.log.storage.system.enable", "true"}};
  CHECK((has_tiered_storage(controller) && !resolve_tiering_settings(controller).value().is_enabled));
}

TEST_CASE("a tiered topic keeps Kafka's rules") {
  const auto problem = [](ConfigMap topic, const ConfigMap& broker = with_url("s3://bucket")) {
    topic.emplace("remote.storage.enable", "true");
    const auto checked = validate_topic_on_server({}, topic, broker);
    return checked ? std::string() : checked.error().text;
  };
  CHECK(problem({{"local.retention.ms", "5"}, {"cleanup.policy", ""}}).empty());
  CHECK(problem({}, {}).starts_with("Tiered Storage functionality is disabled"));
  CHECK(problem({{"cleanup.policy", "compact,delete"}}).starts_with("Remote log storage only supports"));
  CHECK(problem({{"local.retention.ms", "-1"}})
            .ends_with("Value must not be -1 as retention.ms value is set as 604800000."));
  CHECK(
      problem({{"local.retention.bytes", "6"}, {"retention.bytes", "5"}}).contains("not be more than retention.bytes"));
  CHECK(problem({{"remote.log.copy.disable", "true"}, {"local.retention.ms", "5"}}).contains("identical value"));
  CHECK(problem({{"remote.log.copy.disable", "true"}, {"local.retention.ms", "5"}, {"retention.ms", "5"}}).empty());
  // A tool cannot know whether the cluster has tiered storage.
  CHECK(validate_topic_configs({}, {{"remote.storage.enable", "true"}}));
}

}  // namespace
}  // namespace highwater::configs
