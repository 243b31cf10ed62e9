#include "mirror/connector/options.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "connect/connectors/web/client/target.h"
#include "mirror/clusters/topics.h"
#include "mirror/connector/registry_client.h"

// clang-format off
#define HW_MIRROR_BEARER_KEYS(prefix)                                                                                  \
  {prefix "bearer.auth.credentials.source", KeyType::string, unset, "The source of the registry's tokens.",            \
   "STATIC_TOKEN,OAUTHBEARER,SASL_OAUTHBEARER_INHERIT"},                                                               \
  {prefix "bearer.auth.token", KeyType::password, unset, "The bearer token for STATIC_TOKEN."},                        \
  {prefix "bearer.auth.issuer.endpoint.url", KeyType::string, unset, "The token endpoint of the OAuth provider."},     \
  {prefix "bearer.auth.client.id", KeyType::string, unset, "The OAuth client id."},                                    \
  {prefix "bearer.auth.client.secret", KeyType::password, unset, "The OAuth client secret."},                          \
  {prefix "bearer.auth.scope", KeyType::string, unset, "The OAuth scope to request."},                                 \
  {prefix "bearer.auth.cache.expiry.buffer.seconds", KeyType::int32, unset,                                            \
   "Seconds before expiry to refresh a token."},                                                                       \
  {prefix "bearer.auth.logical.cluster", KeyType::string, unset, "The id of a registry in Confluent Cloud."},          \
  {prefix "bearer.auth.identity.pool.id", KeyType::string, unset, "The identity pool in Confluent Cloud."},            \
  {prefix "bearer.auth.scope.claim.name", KeyType::unused, unset, "The mirror does not read a token's claims."},       \
  {prefix "bearer.auth.sub.claim.name", KeyType::unused, unset, "The mirror does not read a token's claims."}
// clang-format on

namespace highwater::connect::offset_mirror {
namespace {

constexpr std::int64_t longest_interval_s = 365 * 86'400;

ConfigKey interval_key(std::string_view name, const char* seconds, std::string_view documentation) {
  return {name, KeyType::int64, seconds, documentation, {}, 1, longest_interval_s};
}

Ends parse_ends(Config& config, std::string_view key) {
  Ends ends;
  if (config.text(key).empty()) return ends;
  const Json json = Json::parse(config.text(key)).value_or(Json());
  bool is_valid = json.is_object();
  for (const auto& [topic, offsets] : json.members()) {
    is_valid &= offsets.is_array();
    for (const Json& offset : offsets.items()) is_valid &= ends[topic].emplace_back(offset.as_int().value_or(-1)) >= 0;
  }
  if (!is_valid) config.reject(key, R"(expected the end offsets of each topic's partitions, as in {"orders":[17,4]})");
  return ends;
}

}  // namespace

Options::Options(Config& config)
    : topics(config, "topics"),
      request(config.text("mirror.request")),
      continue_at(parse_ends(config, "mirror.continue.at")) {
  const std::string& state = config.text("mirror.state");
  if (state == "pause") wanted = Wanted::pause;
  if (state == "promote") wanted = Wanted::promote;
  if (state == "failover") wanted = Wanted::failover;
  if (wanted >= Wanted::promote && config.text("mirror.state.others") == "pause") wanted_of_others = Wanted::pause;
  for (const std::string& text : config.list("mirror.state.topics")) {
    auto pattern = Regex::compile(text);
    if (pattern) {
      wanted_topics.push_back(std::move(*pattern));
    } else {
      config.reject("mirror.state.topics",
                    fmt::format("{} is not a regular expression: {}", text, pattern.error().text));
    }
  }
  const std::string& from = config.text("mirror.start");
  start = from == "latest" ? kafka::latest : whole_number<std::int64_t>(from).value_or(kafka::earliest);
  if (start < 0 && from != "earliest" && from != "latest")
    config.reject("mirror.start", "expected earliest, latest or a time in milliseconds since 1970");
  for (const std::string& entry : config.list("mirror.accept.loss")) {
    const std::size_t at = entry.rfind('@');
    if (at == std::string::npos || !whole_number<std::int64_t>(std::string_view(entry).substr(at + 1)))
      config.reject("mirror.accept.loss", "expected TOPIC-PARTITION@OFFSET, as shown in the partition's error");
    accepted_losses.insert(entry);
  }
}

Wanted Options::wanted_of(const std::string& topic) const {
  const auto matches = [&](const Regex& pattern) { return pattern.matches(topic).value_or(false); };
  return wanted_topics.empty() || std::ranges::any_of(wanted_topics, matches) ? wanted : wanted_of_others;
}

std::vector<ConfigKey> mirror_keys() {
  std::vector<ConfigKey> keys{
      {"mirror.state", KeyType::string, "mirror", "The requested state: mirror, pause, promote or failover.",
       "mirror,pause,promote,failover"},
      {"mirror.state.topics", KeyType::list, unset,
       "Regular expressions for the topics that mirror.state applies to (default: all)."},
      {"mirror.state.others", KeyType::string, "mirror",
       "The state of the other topics while some are promoted or failed over: mirror or pause.", "mirror,pause"},
      {"mirror.request", KeyType::string, unset, "An arbitrary value. Changing it retries a rejected promotion."},
      {"mirror.start", KeyType::string, "earliest",
       "Where copying starts: earliest, latest or a timestamp in milliseconds."},
      {"mirror.follow.deletions", KeyType::boolean, "false",
       "Also delete on the target the records that the source has deleted."},
      {"mirror.accept.loss", KeyType::list, unset,
       "Missing source records to skip so that copying continues, as TOPIC-PARTITION@OFFSET."},
      {"mirror.continue.at", KeyType::string, unset,
       "The end offsets, in JSON, of existing target topics to which this mirror appends instead of copying from the "
       "start."},
      {"mirror.continue.acls", KeyType::string, unset,
       "The target ACLs, in JSON, that an earlier mirror copied and this mirror keeps in sync."},
      {"mirror.restart", KeyType::string, unset,
       "An arbitrary value. Changing it makes a promoted or failed-over mirror resume copying."},
      {"mirror.set.aside", KeyType::string, unset,
       "A trigger with an arbitrary value. Each time it changes, the target records that differ from the source are "
       "moved into a file on the target's brokers."},
      {"mirror.promote.quiet.ms",
       KeyType::int64,
       "3000",
       "How long the source must receive no new records before a promotion.",
       {},
       0,
       INT32_MAX},
      {"replication.factor",
       KeyType::int32,
       "-1",
       "Replication factor of new topics; -1 uses the broker's default.",
       {},
       -1,
       INT16_MAX},
      {"sync.topic.configs.enabled", KeyType::boolean, "true", "Copy changes of topic settings."},
      {"sync.group.offsets.enabled", KeyType::boolean, "true", "Copy the offsets of groups and of source connectors."},
      {"sync.topic.acls.enabled", KeyType::boolean, "false", "Copy the ACLs of topics, groups and transactional ids."},
      interval_key("refresh.topics.interval.seconds", "5", "How often to check for new topics and partitions."),
      interval_key("sync.topic.configs.interval.seconds", "60", "How often topic settings are copied."),
      interval_key("sync.group.offsets.interval.seconds", "5", "How often the offsets of groups are copied."),
      interval_key("sync.topic.acls.interval.seconds", "60", "How often ACLs are copied."),
      interval_key("sync.schemas.interval.seconds", "5",
                   "How often schemas are copied. Records wait for their schemas."),
      {"sync.schemas.before.records", KeyType::boolean, "true",
       "Copy records only after their schemas. If false, copying continues while a registry is down."},
      {"connectors.exclude", KeyType::list, unset, "Regular expressions for the source connectors to exclude."},
      {"source.offset.storage.topic", KeyType::string, unset,
       "The offsets topic of the source's Connect workers (default: connect-offsets, or the only similarly named "
       "topic)."},
      {"source.status.storage.topic", KeyType::string, unset,
       "The status topic of the source's Connect workers (default: derived from the offsets topic's name)."},
      {"subjects.exclude", KeyType::list, unset, "Regular expressions for the subjects to exclude."},
      {"source.schema.registry.url", KeyType::string, unset, "The registry from which schemas are copied."},
      {"source.schema.registry.basic.auth.user.info", KeyType::password, unset,
       "USER:PASSWORD for the source registry."},
      HW_MIRROR_BEARER_KEYS("source.schema.registry."),
      HW_CONNECTOR_TLS_KEYS("source.schema.registry."),
      {"target.schema.registry.url", KeyType::string, unset, "The registry to which schemas are copied."},
      {"target.schema.registry.basic.auth.user.info", KeyType::password, unset,
       "USER:PASSWORD for the target registry."},
      HW_MIRROR_BEARER_KEYS("target.schema.registry."),
      HW_CONNECTOR_TLS_KEYS("target.schema.registry.")};
  mirroring::add_topic_filter_keys(keys);
  mirroring::add_group_filter_keys(keys);
  mirroring::add_setting_keys(keys);
  mirroring::add_client_keys(keys);
  for (ConfigKey& key : keys) {
    if (key.name == "config.properties.exclude") key.default_value = unset;  // but see is_local_setting()
    // The target's own services need topics with these names.
    if (key.name == "topics.exclude")
      key.default_value =
          R"(mm2.*\.internal, .*\.replica, __.*, _schemas, _schema_encoders, _confluent.*, _redpanda.*, )"
          "connect-(configs?|offsets?|status)";
    // Offsets stay the same, so sinks can continue.
    if (key.name == "groups.exclude") key.default_value = "console-consumer-.*, __.*";
    if (key.name == "admin.timeout.ms") key.default_value = "15000";
  }
  return keys;
}

void validate_mirror(Config& config) {
  mirroring::NameFilter::check(config);
  mirroring::check_source_and_client_keys(config);
  const Options parsed(config);
  if (config.integer("replication.factor") == 0) config.reject("replication.factor", "expected -1 or at least 1");
  for (const char* key : {"subjects.exclude", "connectors.exclude"})
    for (const std::string& text : config.list(key))
      if (const auto pattern = Regex::compile(text); !pattern)
        config.reject(key, fmt::format("{} is not a regular expression: {}", text, pattern.error().text));
  constexpr std::string_view source = "source.schema.registry.url", target = "target.schema.registry.url";
  if (config.text(source).empty() && config.text(target).empty()) return;
  for (const std::string_view key : {source, target}) {
    if (config.list(key).empty()) config.reject(key, "copying schemas needs the registries of both sides");
    for (const std::string& url : config.list(key)) web::validate_url(config, key, url);
  }
  for (const std::string side : {"source", "target"}) {
    http::ClientOptions options;
    if (const auto added = add_registry_login(config, side, options); !added)
      config.reject(side + ".schema.registry.bearer.auth.credentials.source", added.error().text);
  }
}

}  // namespace highwater::connect::offset_mirror
