#include "mirror/mirror_maker/command/flows.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/auth/providers/config_providers.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "common/http/message.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/config/connector_keys.h"
#include "service/host/client_settings.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::size_t max_clusters = 32;
constexpr std::string_view source_class = "MirrorSourceConnector";
constexpr std::string_view heartbeat_class = "MirrorHeartbeatConnector";
constexpr std::string_view class_names[] = {source_class, heartbeat_class, "MirrorCheckpointConnector"};

bool starts_with_any(std::string_view key, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view prefix) { return key.starts_with(prefix); });
}

bool is_connection_key(std::string_view key) {
  return key == "bootstrap.servers" || key == "security.protocol" || starts_with_any(key, {"ssl.", "sasl."});
}
bool is_client_key(std::string_view key) { return starts_with_any(key, {"producer.", "consumer.", "admin."}); }
bool is_step_key(std::string_view key) { return starts_with_any(key, {"transforms", "predicates"}); }
bool is_listener_key(std::string_view key) {
  return starts_with_any(key, {"listeners", "highwater.http.", "highwater.metrics.", "highwater.login.",
                               "authentication.", "shutdown.graceful.ms"});
}
// Other keys of workers need a cluster's alias.
bool is_key_of_all_workers(std::string_view key) {
  return starts_with_any(key, {"offset.storage.", "config.storage.", "status.storage.", "key.converter",
                               "value.converter", "header.converter", "task.", "worker."});
}

Properties keys_under(Properties properties, const std::string& prefix) { return take_prefix(properties, prefix); }

// With or without the prefixes of clients, under which anything matches.
enum class Match : std::uint8_t { exact, also_prefixes };

bool has_key(std::string_view class_name, std::string_view key, Match match) {
  const ConnectorClass& type = *find_connector_class(class_name);
  const auto applies = [&](const std::vector<ConfigKey>& keys) {
    const auto found = std::ranges::find_if(keys, [&](const ConfigKey& known) { return known.matches(key); });
    return found != keys.end() && found->type != KeyType::unused && (match != Match::exact || found->name == key);
  };
  return applies(worker_keys(type)) || applies(type.keys);
}

bool is_known(std::string_view key, Match match) {
  return std::ranges::any_of(class_names, [&](std::string_view name) { return has_key(name, key, match); });
}

// The worker reads it, or knows why it has no effect.
bool is_judged_by_worker(std::string_view key) {
  const ConnectorClass& type = *find_connector_class(source_class);
  const auto matches = [&](const ConfigKey& known) { return known.matches(key); };
  return key.starts_with("topic.creation.") || key.contains(".override.") || std::ranges::any_of(type.keys, matches) ||
         std::ranges::any_of(worker_keys(type), matches);
}

bool is_key_of_all_flows(std::string_view key) {
  return key != "name" && key != "connector.class" && key != "enabled" && !is_key_of_all_workers(key) &&
         (is_step_key(key) || is_known(key, Match::exact));
}

bool list_matches(const std::string& patterns, std::string_view topic) {
  return std::ranges::any_of(http::split_list(patterns), [&](std::string_view text) {
    const auto pattern = Regex::compile(text);
    return pattern && pattern->matches(topic).value_or(false);
  });
}

// A name that a simple pattern matches.
std::string example_of(std::string_view pattern) {
  return replace_all(replace_all(replace_all(pattern, ".*", "1"), ".+", "1"), "\\.", ".");
}

class Planner {
 public:
  explicit Planner(const MirrorFile& file) : file_(file) {}

  Result<FlowPlan> run(std::span<const std::string> targets) {
    HW_TRY(read_clusters());
    for (const std::string& target : clusters_)
      for (const std::string& source : clusters_)
        if (source != target) review_implied_flow({source, target});
    for (const std::string& target : targets)
      if (std::ranges::count(clusters_, target) == 0) warn(fmt::format("The file does not define cluster {}", target));
    for (const std::string& target : clusters_)
      for (const std::string& source : clusters_)
        if (source != target && (targets.empty() || std::ranges::count(targets, target) > 0))
          HW_TRY(add_flow({source, target}));
    for (const auto& entry : file_.values) check_key(entry.first);
    for (const auto& [key, text] : bad_flags_) {
      // Apache's would run, but copy nothing.
      if (!has_enabled_flow_ && !key.ends_with("heartbeats.enabled")) return failure(text);
      warn(text + ", and is treated as false");
    }
    if (plan_.flows.empty()) return failure("No source->target replication flows.");
    if (!has_enabled_flow_)
      warn(fmt::format("No flow is enabled, so only heartbeats are written. Set {}.enabled=true to copy topics",
                       plan_.flows.front().name()));
    plan_listener();
    return std::move(plan_);
  }

 private:
  void warn(std::string text) { plan_.warnings.push_back(std::move(text)); }

  Result<void> read_clusters() {
    if (!file_.values.contains("clusters"))
      return failure(R"(Missing required configuration "clusters" which has no default value.)");
    for (const std::string_view alias : http::split_list(file_.values.at("clusters"))) {
      if (std::ranges::count(clusters_, alias) > 0) continue;
      if (alias.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") != alias.npos)
        return failure(fmt::format("clusters: '{}' is not valid in a topic name; separate aliases by commas", alias));
      clusters_.emplace_back(alias);
    }
    if (clusters_.size() > max_clusters) return failure(fmt::format("clusters: at most {} are allowed", max_clusters));
    return {};
  }

  // The flow's own value, or else the file's.
  std::string flow_value(const std::string& flow, const std::string& key, std::string_view fallback) const {
    for (const std::string& name : {flow + "." + key, key})
      if (file_.values.contains(name)) return std::string(trimmed_value(file_.values, name));
    return std::string(fallback);
  }

  // As in Apache's, whatever is not true is false.
  bool read_flag(const std::string& key, bool fallback) {
    if (!file_.values.contains(key)) return fallback;
    const std::string value = http::to_lower(trimmed_value(file_.values, key));
    if (value != "true" && value != "false") bad_flags_[key] = fmt::format("{}: '{}' is not true or false", key, value);
    return value == "true";
  }

  bool has_heartbeats(const std::string& flow) {
    return read_flag(flow + ".emit.heartbeats.enabled", read_flag("emit.heartbeats.enabled", true));
  }

  // In Apache's, the bare key reaches only the flows that exist for their heartbeats.
  bool is_enabled(const std::string& flow) {
    return read_flag(flow + ".enabled",
                     read_flag("enabled", false) && has_heartbeats(flow) && !looping_.contains(flow));
  }

  // 1.0.0 ignored the bare key, so a file that names only the opposite flow may not mean this one.
  void review_implied_flow(const Flow& flow) {
    const Flow back{flow.target, flow.source};
    const std::string name = flow.name();
    if (file_.values.contains(name + ".enabled") || !file_.values.contains(back.name() + ".enabled") ||
        !is_enabled(name) || !is_enabled(back.name()))
      return;
    if (check_loop(flow) && check_loop(back))
      return warn(
          fmt::format("The setting enabled=true also enables {0}. To prevent that, set {0}.enabled=false", name));
    looping_.insert(name);
    warn(fmt::format("The setting enabled=true has no effect on {}, which would copy records back and forth", name));
  }

  // Whether a client of the cluster has a protocol that reads this key of a connection.
  bool is_used_by(const std::string& alias, std::string_view key) const {
    if (!starts_with_any(key, {"ssl.", "sasl."})) return true;
    std::string protocols = flow_value(alias, "security.protocol", "");
    for (const char* client : {"producer", "consumer", "admin"})
      protocols += trimmed_value(file_.values, fmt::format("{}.{}.security.protocol", alias, client));
    return http::to_lower(protocols).contains(key.substr(0, key.find('.')));
  }

  // The keys under the alias, and those of the whole file that its protocol uses.
  Properties cluster_keys(const Properties& file, const std::string& alias) const {
    Properties keys = keys_under(file, alias + ".");
    // With the alias "source", source.cluster.alias is still a key of all flows.
    std::erase_if(keys,
                  [&](const auto& entry) { return is_key_of_all_flows(fmt::format("{}.{}", alias, entry.first)); });
    for (const auto& [key, value] : file)
      if (is_connection_key(key) && is_used_by(alias, key)) keys.emplace(key, value);
    std::erase_if(keys, [](const auto& entry) { return auth::is_provider_key(entry.first); });
    return keys;
  }

  Result<void> add_flow(Flow flow) {
    const bool copies = is_enabled(flow.name());
    if (!has_heartbeats(flow.name()) && !copies) return {};
    has_enabled_flow_ |= copies;
    for (const std::string& alias : {flow.target, copies ? flow.source : flow.target})
      if (flow_value(alias, "bootstrap.servers", "").empty())
        return failure(fmt::format("{}.bootstrap.servers is missing: host:port of that cluster's brokers", alias));
    if (copies) HW_TRY(check_loop(flow));
    plan_worker(flow);
    for (const std::string_view name : class_names) flow.connectors.push_back(plan_connector(flow, name, copies));
    plan_.flows.push_back(std::move(flow));
    return {};
  }

  // Without prefixes, a copy cannot be told from an original.
  Result<void> check_loop(const Flow& flow) {
    const std::string back = flow.target + "->" + flow.source;
    const auto has_no_prefix = [this](const std::string& name) {
      return flow_value(name, "replication.policy.separator", ".").empty() &&
             flow_value(name, "source.cluster.alias", name).empty();
    };
    const auto keeps_names = [&](const std::string& name) {
      return (flow_value(name, "replication.policy.class", "").ends_with("IdentityReplicationPolicy") ||
              has_no_prefix(name)) &&
             flow_value(name, "transforms", "").empty();
    };
    if (!is_enabled(back) || !keeps_names(flow.name()) || !keeps_names(back)) return {};
    const auto is_same = [&](const std::string& key, std::string_view fallback) {
      return flow_value(flow.name(), key, fallback) == flow_value(back, key, fallback);
    };
    const auto copies = [this](const std::string& name, std::string_view topic) {
      return list_matches(flow_value(name, "topics", ".*"), topic) &&
             !list_matches(flow_value(name, "topics.exclude", flow_value(name, "topics.blacklist", "")), topic);
    };
    const std::string patterns = flow_value(flow.name(), "topics", ".*");
    std::string shared;
    if (is_same("topics", ".*") && is_same("topics.exclude", "") && is_same("topics.blacklist", "")) {
      if (!patterns.empty()) shared = "the same topics";
    } else {
      // Two flows of all topics may be kept apart by their exclusions. Heartbeats get a prefix if there is one.
      for (const std::string_view pattern : http::split_list(patterns))
        if (const std::string topic = example_of(pattern);
            pattern != ".*" && !topic.ends_with("heartbeats") && copies(flow.name(), topic) && copies(back, topic))
          shared = "the topic " + topic;
    }
    if (shared.empty() && has_no_prefix(flow.name()) && has_no_prefix(back) && copies(flow.name(), "heartbeats") &&
        copies(back, "heartbeats"))
      shared = "the topic heartbeats";
    if (shared.empty()) return {};
    return failure(fmt::format(
        "{} and {} would copy {} back and forth endlessly. If topics are not renamed, give each flow its own topics",
        flow.name(), back, shared));
  }

  void plan_worker(Flow& flow) const {
    flow.worker = cluster_keys(file_.values, flow.target);
    for (const auto& [key, value] : file_.values)
      if (is_key_of_all_workers(key)) flow.worker[key] = value;  // as in Apache's, they override a cluster's own
    flow.worker.emplace("group.id", flow.source + "-mm2");
    for (const auto& [key, name] : {std::pair{"config", "configs"}, {"offset", "offsets"}, {"status", "status"}})
      flow.worker.emplace(fmt::format("{}.storage.topic", key), fmt::format("mm2-{}.{}.internal", name, flow.source));
    for (const char* key : {"key.converter", "value.converter", "header.converter"})
      flow.worker.emplace(key, "org.apache.kafka.connect.converters.ByteArrayConverter");
    flow.worker.emplace("connector.client.config.override.policy", "All");
  }

  void add_cluster(Properties& config, const std::string& side, const std::string& alias) const {
    for (const auto& [key, value] : cluster_keys(file_.stored, alias)) {
      if (is_connection_key(key)) config[fmt::format("{}.cluster.{}", side, key)] = value;
      if (is_client_key(key)) config[fmt::format("{}.{}", side, key)] = value;
    }
  }

  Properties plan_connector(const Flow& flow, std::string_view name, bool copies) {
    Properties config{
        {"source.cluster.alias", flow.source}, {"target.cluster.alias", flow.target}, {"enabled", "false"}};
    if (copies || name == heartbeat_class) {
      for (const auto& [key, value] : file_.stored)
        if (is_key_of_all_flows(key) && (is_step_key(key) || has_key(name, key, Match::exact))) config[key] = value;
      if (name != heartbeat_class) add_cluster(config, "source", flow.source);
      add_cluster(config, "target", flow.target);
      for (const auto& [key, value] : keys_under(file_.stored, flow.name() + ".")) {
        if (is_step_key(key) || key.contains(".converter.") || has_key(name, key, Match::also_prefixes)) {
          config[key] = value;
        } else if (name == source_class && !is_known(key, Match::also_prefixes)) {
          if (is_judged_by_worker(key)) {
            config[key] = value;
          } else {
            warn_about_unknown(flow.name() + ".", key);
          }
        }
      }
    }
    config["enabled"] = copies ? "true" : "false";
    if (name == heartbeat_class && config.contains("emit.heartbeats.enabled"))
      config["emit.heartbeats.enabled"] = has_heartbeats(flow.name()) ? "true" : "false";
    // Heartbeats and checkpoints are delivered at least once.
    if (name != source_class) config.erase("exactly.once.support");
    config["name"] = name;
    config["connector.class"] = find_connector_class(name)->name;
    return config;
  }

  bool has_alias(const std::string& key) const {
    return std::ranges::any_of(clusters_, [&](const std::string& target) {
      return key.starts_with(target + ".") || std::ranges::any_of(clusters_, [&](const std::string& source) {
               return source != target && key.starts_with(fmt::format("{}->{}.", source, target));
             });
    });
  }

  void check_key(const std::string& key) {
    // As in Apache's, only the keys of the connection pass from a cluster to its consumers.
    for (const std::string& alias : clusters_)
      for (const char* name : {"isolation.level", "auto.offset.reset"})
        if (key == fmt::format("{}.{}", alias, name))
          warn(fmt::format("The setting {} has no effect on replication; use {}.consumer.{}", key, alias, name));
    // Our nodes need no REST requests between them.
    if (key == "clusters" || key == "enabled" || key == "dedicated.mode.enable.internal.rest" ||
        auth::is_provider_key(key) || is_listener_key(key) || is_key_of_all_workers(key) || is_key_of_all_flows(key) ||
        has_alias(key))
      return;
    if (is_connection_key(key)) {
      const auto uses_key = [&](const std::string& alias) { return is_used_by(alias, key); };
      if (std::ranges::none_of(clusters_, uses_key) && !trimmed_value(file_.values, key).empty())
        warn(fmt::format("The setting {} has no effect: no cluster's security.protocol uses it", key));
    } else if (key.contains("->")) {
      warn(fmt::format("The setting {} has no effect: it does not name two aliases listed in 'clusters'", key));
    } else if (is_client_key(key) || starts_with_any(key, {"exactly.once.source", "offset.flush", "scheduled."})) {
      warn(fmt::format("The setting {0} has no effect without the alias of a cluster, as in {1}.{0}", key,
                       clusters_.empty() ? "A" : clusters_.back()));
    } else {
      warn_about_unknown("", key);
    }
  }

  // A worker would refuse a misspelled filter. This file may have run with it for years.
  void warn_about_unknown(const std::string& prefix, const std::string& key) {
    NearestWord nearest(key);
    for (const std::string_view name : class_names) {
      const ConnectorClass& type = *find_connector_class(name);
      for (const auto& keys : {type.keys, worker_keys(type)})
        for (const ConfigKey& one : keys)
          if (one.acts() && one.name != "name" && !one.name.ends_with('.') && !one.name.ends_with(".alias"))
            nearest.offer(one.name);
    }
    warn(fmt::format("The setting {}{} is unknown and has no effect{}", prefix, key,
                     nearest.found().empty() ? "" : fmt::format(". Did you mean {}?", nearest.found())));
  }

  void plan_listener() {
    Properties& listener = plan_.listener;
    services::Settings worker(plan_.flows.front().worker);
    constexpr std::string_view no_prefix[] = {""};
    for (const auto& [key, value] : services::read_kafka_config(worker, {}, no_prefix))
      if (is_connection_key(key)) listener[key] = value;
    bool has_login = http::to_lower(trimmed_value(listener, "security.protocol")).contains("sasl");
    for (const auto& [key, value] : file_.values) {
      if (is_listener_key(key)) listener[key] = value;
      has_login |= starts_with_any(key, {"highwater.login.", "authentication."});
    }
    // Several processes may share a machine, and no route changes anything.
    listener.emplace("listeners", "http://localhost:0");
    if (!has_login) listener["authentication.method"] = "NONE";
  }

  const MirrorFile& file_;
  std::vector<std::string> clusters_;
  std::set<std::string> looping_;  // flows that the bare key enabled does not reach
  bool has_enabled_flow_ = false;
  Properties bad_flags_;  // a sentence for each key
  FlowPlan plan_;
};

}  // namespace

Result<FlowPlan> plan_flows(const MirrorFile& file, std::span<const std::string> targets) {
  return Planner(file).run(targets);
}

}  // namespace highwater::connect::mirror_maker
