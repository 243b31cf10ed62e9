#include "streams/runtime/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "client/internal/settings.h"
#include "common/auth/providers/references.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/whole_number.h"
#include "streams/operators/plan.h"

namespace highwater::streams {
namespace {

struct NumberSetting {
  std::string_view name;
  std::int64_t Settings::* member;
  std::int64_t lowest = 0;
  std::int64_t highest = std::int64_t{1} << 50;
};

constexpr NumberSetting number_settings[] = {
    {"num.stream.threads", &Settings::threads, 1, 1'024},
    {"num.standby.replicas", &Settings::standbys, 0, 100},
    {"replication.factor", &Settings::replication_factor, -1, 32'767},
    {"commit.interval.ms", &Settings::commit_interval_ms},
    {"state.checkpoint.interval.ms", &Settings::checkpoint_interval_ms},
    {"repartition.purge.interval.ms", &Settings::purge_interval_ms},
    {"state.cleanup.delay.ms", &Settings::cleanup_delay_ms},
    {"max.task.idle.ms", &Settings::max_idle_ms, -1},
    {"highwater.time.order.timeout.ms", &Settings::order_timeout_ms},
    {"highwater.window.idle.close.ms", &Settings::idle_close_ms},
    {"windowstore.changelog.additional.retention.ms", &Settings::additional_retention_ms},
    {"statestore.cache.max.bytes", &Settings::cache_bytes},
    {"cache.max.bytes.buffering", &Settings::cache_bytes},
    {"rocksdb.block.cache.bytes", &Settings::block_cache_bytes, 1 << 20},
    {"rocksdb.compaction.interval.ms", &Settings::compaction_interval_ms, 1'000},
};
constexpr std::array<std::string_view, 5> text_settings{"application.id", "application.server", "state.dir",
                                                        "processing.guarantee", "highwater.cache.skips.versions"};
constexpr std::string_view writers_prefix = "highwater.writers.";

std::string text_setting(const Config& config, const std::string& key, const std::string& otherwise = "") {
  return config.contains(key) ? config.at(key) : otherwise;
}

Result<void> read_writers(Settings& settings, const std::string& key, std::string value) {
  std::erase(value, ' ');
  std::set<std::string>& writers = settings.writers[key.substr(writers_prefix.size())];
  for (const auto id : std::views::split(value, ',')) writers.emplace(id.begin(), id.end());
  if (std::ranges::all_of(writers, is_valid_name)) return {};
  return failure(Error::Kind::config, key + " must list application ids, separated by commas");
}

Result<void> read_setting(Settings& settings, const std::string& key, const std::string& value) {
  if (std::ranges::count(text_settings, key) > 0) return {};
  if (key.starts_with(writers_prefix)) return read_writers(settings, key, value);
  NearestWord nearest(key);
  for (const NumberSetting& known : number_settings) {
    nearest.offer(known.name);
    if (known.name != key) continue;
    const auto number = whole_number<std::int64_t>(value);
    if (!number || *number < known.lowest || *number > known.highest)
      return failure(Error::Kind::config,
                     fmt::format("{}={} is not a whole number from {} to {}", key, value, known.lowest, known.highest));
    settings.*known.member = *number;
    return {};
  }
  const std::pair<std::string_view, Config*> prefixes[] = {{"consumer.", &settings.consumer},
                                                           {"producer.", &settings.producer},
                                                           {"admin.", &settings.admin},
                                                           {"topic.", &settings.topic}};
  for (const auto& [prefix, target] : prefixes) {
    if (!key.starts_with(prefix)) continue;
    (*target)[key.substr(prefix.size())] = value;
    return {};
  }
  if (const auto unknown = client::unknown_setting(key)) {
    for (const std::string_view name : text_settings) nearest.offer(name);
    if (nearest.found().empty()) return failure(Error::Kind::config, *unknown);
    return failure(Error::Kind::config, fmt::format("There is no setting {}. Did you mean {}?", key, nearest.found()));
  }
  for (Config* target : {&settings.consumer, &settings.producer, &settings.admin}) target->emplace(key, value);
  return {};
}

Result<void> complete_client_settings(Settings& settings) {
  Config fixed{{"group.id", settings.application_id},
               {"group.protocol", "classic"},
               {"enable.auto.commit", "false"},
               {"partition.assignment.strategy", "highwater-streams"}};
  if (settings.is_exactly_once) fixed["isolation.level"] = "read_committed";
  for (const auto& [key, value] : fixed)
    if (settings.consumer.emplace(key, value).first->second != value)
      return failure(Error::Kind::config, fmt::format("This application needs {}={}: remove the setting", key, value));
  if (settings.producer.contains("transactional.id"))
    return failure(Error::Kind::config, "Remove transactional.id and set processing.guarantee=exactly_once_v2");
  if (text_setting(settings.producer, "acks") == "0")
    return failure(Error::Kind::config, "acks=0 cannot guarantee that results are written: use acks=all");
  settings.creates_sinks = text_setting(settings.producer, "allow.auto.create.topics") != "false";
  settings.consumer.insert({{"auto.offset.reset", "earliest"},
                            {"allow.auto.create.topics", "false"},
                            {"client.id", settings.application_id},
                            {"max.poll.records", "1000"},
                            {"fetch.max.bytes", "4194304"},
                            {"session.timeout.ms", "10000"},
                            {"heartbeat.interval.ms", "1000"}});
  // Each full batch wakes the producer's thread and costs a request.
  settings.producer.insert({{"client.id", settings.application_id}, {"linger.ms", "20"}, {"batch.size", "262144"}});
  if (!settings.producer.contains("max.request.size")) settings.producer.emplace("buffer.memory", "16777216");
  if (settings.is_exactly_once) {
    const std::string usual = std::to_string(std::max<std::int64_t>(10'000, 2 * settings.commit_interval_ms));
    const std::string& timeout = settings.producer.emplace("transaction.timeout.ms", usual).first->second;
    if (whole_number<std::int64_t>(timeout).value_or(max_time) <= settings.commit_interval_ms)
      return failure(Error::Kind::config, "transaction.timeout.ms must be greater than commit.interval.ms");
    settings.backlog_commit_interval_ms = std::clamp(whole_number<std::int64_t>(timeout).value_or(max_time) / 10,
                                                     settings.commit_interval_ms, settings.backlog_commit_interval_ms);
  }
  settings.impatient_admin = settings.admin;
  settings.impatient_admin.insert({{"default.api.timeout.ms", "5000"}, {"request.timeout.ms", "5000"}});
  settings.restore_consumer = settings.consumer;
  for (const char* key : {"group.id", "group.instance.id", "partition.assignment.strategy"})
    settings.restore_consumer.erase(key);
  settings.restore_consumer["auto.offset.reset"] = "earliest";
  settings.restore_consumer["isolation.level"] = "read_committed";
  return {};
}

}  // namespace

Result<Settings> Settings::read(const Config& config) {
  const auto resolved = auth::resolve_client_settings({config.begin(), config.end()});
  if (!resolved) return failure(Error::Kind::config, resolved.error().text);
  const Config values(resolved->begin(), resolved->end());
  Settings settings{.application_id = text_setting(values, "application.id"),
                    .server = text_setting(values, "application.server")};
  const std::string guarantee = text_setting(values, "processing.guarantee", "at_least_once");
  settings.is_exactly_once = guarantee == "exactly_once_v2";
  if (!settings.is_exactly_once && guarantee != "at_least_once")
    return failure(Error::Kind::config,
                   "processing.guarantee=" + guarantee + " is not at_least_once or exactly_once_v2");
  if (settings.is_exactly_once) settings.commit_interval_ms = 100;
  for (const auto& [key, value] : values)
    if (const Result<void> read = read_setting(settings, key, value); !read) return std::unexpected(read.error());
  if (values.contains("commit.interval.ms")) settings.backlog_commit_interval_ms = settings.commit_interval_ms;
  const std::string skips = text_setting(values, "highwater.cache.skips.versions", "false");
  settings.skips_versions = skips == "true";
  if (!settings.skips_versions && skips != "false")
    return failure(Error::Kind::config, "highwater.cache.skips.versions=" + skips + " is not true or false");
  settings.has_order_timeout = values.contains("highwater.time.order.timeout.ms");
  if (settings.max_idle_ms < 0) settings.order_timeout_ms = 0;
  if (!is_valid_name(settings.application_id))
    return failure(Error::Kind::config,
                   "Set application.id to a name that consists of ASCII letters, digits, '.', '_' or '-'");
  const std::string root = text_setting(values, "state.dir", "highwater-state");
  if (root.empty()) return failure(Error::Kind::config, "state.dir is empty: name a directory");
  settings.directory = root + "/" + settings.application_id;
  if (const Result<void> completed = complete_client_settings(settings); !completed)
    return std::unexpected(completed.error());
  return settings;
}

}  // namespace highwater::streams
