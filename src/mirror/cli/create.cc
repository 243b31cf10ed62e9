// `create` and `failback`: builds a connector's configuration, and waits until its task has accepted the topics.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <tuple>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/api/config.h"
#include "mirror/cli/listing.h"
#include "mirror/cli/mirror.h"
#include "mirror/cli/output.h"
#include "mirror/cli/reverse_options.h"
#include "mirror/cli/source_file.h"
#include "mirror/clusters/filters.h"
#include "toolkit/command/remedy.h"
#include "toolkit/framework/profile_store.h"
#include "toolkit/service_client/confirmation.h"
#include "toolkit/service_client/served_cluster.h"

namespace highwater::mirror_cli {
namespace {

using tools::Arguments;

// The key is a list, so the worker would split such a pattern.
bool has_comma_in_brackets(std::string_view pattern) {
  int depth = 0;
  for (const char c : pattern) {
    if (c == ',' && depth > 0) return true;
    depth +=
        static_cast<int>(std::string_view("{[(").contains(c)) - static_cast<int>(std::string_view("}])").contains(c));
  }
  return false;
}

Result<void> add_filters(const Endpoint& worker, const Arguments& arguments, Properties& config) {
  constexpr std::pair<const char*, const char*> filters[] = {
      {"--topics", "topics"}, {"--exclude-topics", "topics.exclude"}, {"--groups", "groups"}};
  for (const auto& [option, key] : filters) {
    if (!arguments.has(option)) continue;
    // An exclusion adds to those that apply already, by default the internal topics.
    std::string patterns;
    if (key == std::string_view("topics.exclude")) {
      HW_ASSIGN(const connect::Config present, topic_keys(worker, config));
      patterns = present.text(key);
    }
    for (const std::string& pattern : arguments.values(option)) {
      if (has_comma_in_brackets(pattern))
        return failure(fmt::format("{} {}: commas separate patterns, so a comma is not allowed inside brackets.",
                                   option, pattern));
      patterns += (patterns.empty() ? "" : ",") + pattern;
    }
    config[key] = std::move(patterns);
  }
  if (connect::trim(config["topics"]).empty()) return failure("--topics is empty: it takes a regular expression.");
  return {};
}

// The URL is as the other worker reached it.
bool is_on_other_machine(const std::string& registry, const Properties& config) {
  const auto is_loopback = [](const std::string& urls) {
    const auto url = http::Url::parse(connect::trim(urls.substr(0, urls.find(','))));
    return url && url->is_loopback();
  };
  const std::string servers(connect::trimmed_value(config, "source.cluster.bootstrap.servers"));
  return is_loopback(registry) && !is_loopback("http://" + servers);
}

// The file and the options take precedence over what a forward mirror knew. A login stays with its registry.
Result<void> add_registries(const Arguments& arguments, const SourceFile& source, const ReverseOptions& reverse,
                            Properties& config) {
  const auto known = reverse.source_registry.find("source.schema.registry.url");
  const bool is_known = known != reverse.source_registry.end() && !known->second.empty();
  for (const auto& [key, value] : source.registry) config["source." + key] = value;
  if (source.registry.empty() && is_known && !is_on_other_machine(known->second, config)) {
    config.insert(reverse.source_registry.begin(), reverse.source_registry.end());
  } else if (source.registry.empty()) {
    if (arguments.has("--target-registry"))
      return failure("--target-registry needs schema.registry.url in the --source file.");
    if (is_known)
      print_warnings(
          {"Schemas are not copied back: the original mirror's Schema Registry address is a loopback address on its "
           "worker's host. Add "
           "schema.registry.url to the --source file, and repeat the command with --replace."});
    return {};
  }
  if (is_known && !arguments.has("--target-registry"))
    config.insert(reverse.target_registry.begin(), reverse.target_registry.end());
  if (const auto url = arguments.text("--target-registry")) config.emplace("target.schema.registry.url", *url);
  return {};
}

// If the mirror copies schemas, and no option has named the registry of the cluster that `worker` serves.
Result<void> add_default_registry(const Endpoint& worker, const Arguments& arguments, Properties& config) {
  constexpr const char* key = "target.schema.registry.url";
  if (!config.contains("source.schema.registry.url") || config.contains(key)) return {};
  // In a failback, the profile or file describes the new source.
  std::vector<std::string> urls = tools::split_urls(tools::environment_variable(tools::registry_service.variable));
  if (!arguments.has("--to-url")) {
    HW_ASSIGN(urls, services::named_urls(arguments, tools::registry_service, "--target-registry"));
  }
  const Endpoint local = services::anonymous_local_endpoint(tools::registry_service);
  for (std::string& url : urls)
    if (!url.contains("://")) url.insert(0, worker.url.starts_with("https") ? "https://" : "http://");
  config[key] = urls.empty() ? local.url : fmt::format("{}", fmt::join(urls, ","));
  // The local registry of a worker on another machine cannot be asked from here.
  if (!urls.empty() || !http::Url::parse(worker.url).value_or(http::Url()).is_loopback()) return {};
  const std::string served = services::served_cluster_id(local, tools::registry_service).value_or("");
  if (served.empty() || services::served_cluster_id(worker, tools::connect_service).value_or(served) == served)
    return {};
  return failure(
      fmt::format("The registry at {} serves another cluster than the worker at {}. Specify the correct registry with "
                  "--target-registry.",
                  local.url, worker.url));
}

// For keys that the task applies once for each value.
std::string new_token() { return std::to_string(std::chrono::system_clock::now().time_since_epoch().count()); }

Result<void> add_options(const Endpoint& worker, const Arguments& arguments, const ReverseOptions& reverse,
                         Properties& config) {
  config["connector.class"] = mirror_class;
  HW_TRY(add_filters(worker, arguments, config));
  HW_ASSIGN(const SourceFile source,
            read_source_file(arguments.text("--source").value_or(""), arguments.text("--source-server")));
  print_warnings(source.warnings);
  for (const auto& [key, value] : source.cluster) config["source.cluster." + key] = value;
  HW_TRY(add_registries(arguments, source, reverse, config));
  if (arguments.has("--set-aside")) config["mirror.set.aside"] = new_token();
  if (arguments.has("--acls")) config["sync.topic.acls.enabled"] = "true";
  for (const std::string& setting : arguments.values("--set")) {
    const std::size_t equals = setting.find('=');
    if (equals == 0 || equals == std::string::npos) return failure("--set needs KEY=VALUE.");
    config[setting.substr(0, equals)] = setting.substr(equals + 1);
  }
  return {};
}

// Of the topics that have ended, for mirror.continue.at.
Json recorded_ends(const Json& report) {
  Json ends = Json::object();
  for (const Json& topic : report["topics"].items()) {
    if (!has_ended(topic)) continue;
    Json& of_topic = ends.add(topic["topic"].text(), Json::array());
    for (const Json& partition : topic["partitions"].items()) of_topic.push(partition["end"]);
  }
  return ends;
}

// For mirror.continue.acls: the old source has them too, and must lose those that were revoked since.
Result<std::string> copied_acls(const Invocation& call, const Json& report) {
  HW_ASSIGN(const Json stored, call.worker.call("GET", "/connectors/" + http::escape(call.name) + "/offsets"));
  Json acls = Json::array();
  for (const Json& entry : stored["offsets"].items())
    if (auto acl = Json::parse(entry["partition"]["acl"].text()); acl && acl->is_array()) acls.push(std::move(*acl));
  // Only the inventory has those that both sides had from the start, and a mirror that ended in 1.0.0 has none.
  const mirroring::Inventory inventory = inventory_of(report);
  for (const auto& [name, item] : items_of(inventory, mirroring::ItemKind::acl))
    if (item.state == mirroring::ItemState::copied) acls.push(name);
  return acls.dump();
}

void tell_set_aside(const Json& earlier, const Json& report) {
  std::set<std::string> known;
  for (const Json& topic : earlier["topics"].items())
    for (const Json& partition : topic["partitions"].items())
      known.insert(partition_name(topic, partition) + partition["set_aside"].dump());
  for (const Json& topic : report["topics"].items()) {
    for (const Json& partition : topic["partitions"].items()) {
      const Json& range = partition["set_aside"];
      const std::string name = partition_name(topic, partition);
      if (range.is_null() || known.contains(name + range.dump())) continue;
      print_warnings(
          {fmt::format("{0}: offsets {1} to {2} are set aside (moved to a file) in *.{0}.*.set-aside.log in the "
                       "leader's log directory, and kept for highwater.set.aside.retention.ms.",
                       name, range.at(0).text(), range.at(1).as_int().value_or(0) - 1)});
    }
  }
}

// Only a mirror that has ended as a whole restarts.
void warn_of_ended_topics(const Json& report) {
  if (has_ended(report)) return;
  std::vector<std::string> ended;
  for (const Json& topic : report["topics"].items())
    if (has_ended(topic)) ended.push_back(topic["topic"].text());
  if (ended.empty()) return;
  print_warnings({fmt::format(
      "These topics are promoted or failed over, and stay so: {}. To copy one again, create another mirror for it.",
      fmt::join(ended, ", "))});
}

void print_worker_warnings(const Invocation& call, const Properties& config) {
  Json body = Json::object({{"name", call.name}});
  for (const auto& [key, value] : config) body.set(key, value);
  const Json result = call.worker.call("PUT", fmt::format("/connector-plugins/{}/config/validate", mirror_class), body)
                          .value_or(Json());
  for (const Json& key : result["configs"].items())
    if (key["definition"]["group"].text() == connect::warnings_group)
      print_warnings({key["definition"]["documentation"].text()});
}

// Returns the report of a task that has accepted the configuration.
Result<Json> await_start(const Invocation& call, const Mirror& mirror, const Properties& config) {
  HW_ASSIGN(auto view, mirror.wait(call.arguments, [&](const Json& report) {
    if (has_ended(report) && config.contains("mirror.restart")) return false;
    return report["state"].text() != "checking" && report["checked"].as_bool() != false;
  }));
  if (!view)
    return failure(
        fmt::format("The worker has not checked the source in time. It must be able to reach {}; increase --timeout to "
                    "wait longer.",
                    connect::trimmed_value(config, "source.cluster.bootstrap.servers")));
  if (view->has_failed()) return failure(view->message);
  HW_ASSIGN(const connect::Config keys, topic_keys(call.worker, config));
  const connect::mirroring::NameFilter filter(keys, "topics");
  const auto matches = [&](const Json& topic) { return filter.matches(topic["topic"].text()); };
  if (std::ranges::none_of(view->report["topics"].items(), matches) && !call.arguments.has("--allow-empty"))
    return failure(fmt::format(
        "No topic visible to the mirror's user on the source matches '{}'. The pattern is a regular expression for the "
        "whole name, as in 'orders.*'. Use --allow-empty to create the mirror anyway and wait for matching topics.",
        config.at("topics")));
  return std::move(view->report);
}

// A task that has just started does not show yet whether its mirror has ended.
Json settled_report(const Mirror& mirror) {
  constexpr Duration start_time_max = Duration::from_seconds(15);
  MirrorView view = mirror.view().value_or(MirrorView());
  const std::string& wanted = mirror.config()["mirror.state"].text();
  const bool is_starting = view.state == "starting" || view.state == "unassigned" || view.state == "checking";
  if (!is_starting || (wanted != "promote" && wanted != "failover")) return std::move(view.report);
  auto settled =
      mirror.wait_for(start_time_max, [](const Json& report) { return report["state"].text() != "checking"; });
  return std::move(settled).value_or(std::nullopt).value_or(std::move(view)).report;
}

Result<bool> decide_restart(const Arguments& arguments, const Json& earlier) {
  if (earlier["state"].text() != "promoted" || arguments.command() != "create") return has_ended(earlier);
  HW_TRY(services::confirm(arguments,
                           "The mirror is promoted. It will resume copying and make its topics read-only again."));
  return true;
}

Result<int> start(const Invocation& call, const Arguments& worker_options, Properties config) {
  Mirror mirror(call.worker, call.name);
  const Result<Mirror> existing = Mirror::open(call.worker, call.name);
  if (existing && !call.arguments.has("--replace"))
    return failure(fmt::format("Mirror '{}' already exists. Use --replace to change it.", call.name));
  const Json earlier = existing ? settled_report(*existing) : Json();
  HW_ASSIGN(const bool restarts, decide_restart(call.arguments, earlier));
  if (restarts) {
    config["mirror.restart"] = new_token();
    // A failback knows later ends.
    if (call.arguments.command() == "create") config["mirror.continue.at"] = recorded_ends(earlier).dump();
    config.erase("mirror.state");
    config.erase("mirror.state.topics");
    config.erase("mirror.state.others");
  }
  const std::string owner = call.arguments.text("--owner").value_or("");
  HW_TRY(existing ? mirror.replace(config, owner) : mirror.create(config, owner));
  print_worker_warnings(call, config);
  Result<Json> report = await_start(call, mirror, config);
  if (report && !existing && has_ended(*report))
    report = failure(
        "A deleted connector with this name had left offsets behind. They have been removed; repeat the command.");
  if (!report) {
    const Result<void> undone = existing ? mirror.replace(properties_of(existing->config())) : mirror.remove();
    if (!undone)
      return failure(fmt::format("{}\nThe change could not be undone: {}", report.error().text, undone.error().text));
    // The next command would otherwise see the refused configuration's task, or none.
    if (has_ended(earlier)) std::ignore = mirror.wait(call.arguments, has_ended);
    return failure(
        fmt::format("{}\nMirror '{}' was not {}.", report.error().text, call.name, existing ? "changed" : "created"));
  }
  // A stopped, failed or slow task could not show it before, so the user has not been asked about a restart.
  if (has_ended(*report) && (earlier.is_null() || earlier["state"].text() == "checking"))
    return failure(
        fmt::format("Mirror '{}' has ended, and copies nothing. Repeat the command to restart it.", call.name));
  std::size_t accepted = 0;
  std::string refusals;
  for (const Json& topic : (*report)["topics"].items()) {
    if (topic["state"].text() != "refused") {
      ++accepted;
    } else {
      refusals += fmt::format("{}: {}\n", topic["topic"].text(), topic["error"].text());
    }
  }
  tell_set_aside(earlier, *report);
  warn_of_ended_topics(*report);
  const char* const changed = restarts ? "Restarted" : "Updated";
  const int status = tell_done(call, existing ? changed : "Created", " with " + counted(accepted, "topic"));
  tell_left_out(mirror, worker_options);
  if (!refusals.empty()) return failure(refusals);
  return status;
}

// The second worker gets no credentials that were given for the first.
Result<Arguments> other_worker_options(const Arguments& arguments) {
  if (arguments.text("--to-url") == "") return failure("--to-url is empty: it takes the URL of a Connect worker.");
  std::vector<std::string> words{"--url=" + arguments.text("--to-url").value_or("")};
  if (const auto path = arguments.text("--to-command-config")) words.push_back("--command-config=" + *path);
  const auto rules = services::with_endpoint_rules({});
  const auto own = Arguments::read({"highwater mirror", "", rules, {}}, words);
  if (!own) return failure(own.error().text);
  return *own;
}

Result<Endpoint> open_other_worker(const Arguments& options) {
  auto worker = Endpoint::open(options, tools::connect_service);
  if (!worker) return failure("The worker of --to-url: " + worker.error().text);
  if (const auto reached = worker->call("GET", "/connectors"); !reached)
    return failure(
        fmt::format("The request to the worker of --to-url failed: {} To configure the connection to this worker, use "
                    "--to-url and --to-command-config.",
                    reached.error().text));
  return worker;
}

}  // namespace

Result<int> create_mirror(const Invocation& call) {
  Properties config;
  // A new password or pattern must not resume a mirror, or withdraw what was decided about it.
  if (call.arguments.has("--replace"))
    if (const Result<Mirror> existing = Mirror::open(call.worker, call.name))
      for (const char* key :
           {"mirror.state", "mirror.state.topics", "mirror.state.others", "mirror.accept.loss", "mirror.continue.at"})
        if (existing->config().contains(key)) config[key] = existing->config()[key].text();
  HW_TRY(add_options(call.worker, call.arguments, {}, config));
  HW_TRY(add_default_registry(call.worker, call.arguments, config));
  return start(call, call.arguments, config);
}

Result<int> fail_back(const Invocation& call) {
  HW_ASSIGN(const Mirror forward, Mirror::open(call.worker, call.name));
  HW_ASSIGN(const Json report, forward.report());
  const Json ends = recorded_ends(report);
  std::vector<std::string> ended;
  for (const auto& [topic, offsets] : ends.members()) ended.push_back(topic);
  if (ended.empty())
    return failure(
        fmt::format("Mirror '{}' is neither promoted nor failed over, so there is nothing to fail back.", call.name));
  ReverseOptions reverse = reverse_options(properties_of(forward.config()));
  Properties config = reverse.kept;
  config["mirror.continue.at"] = ends.dump();
  if (config.contains("sync.topic.acls.enabled")) {
    HW_ASSIGN(config["mirror.continue.acls"], copied_acls(call, report));
  }
  // The pattern also brings back topics that were created since, but must not reach those that are still mirrored.
  if (!has_ended(report)) config["topics"] = topics_pattern(ended);
  HW_TRY(add_options(call.worker, call.arguments, reverse, config));
  std::erase_if(reverse.dropped, [&](const std::string& key) { return config.contains(key); });
  if (!reverse.dropped.empty())
    print_warnings(
        {fmt::format("These settings are specific to one cluster and are not carried over: {}. Use --set for those "
                     "that the reverse mirror needs.",
                     fmt::join(reverse.dropped, ", "))});
  HW_ASSIGN(const Arguments options, other_worker_options(call.arguments));
  HW_ASSIGN(const Endpoint worker, open_other_worker(options));
  HW_TRY(add_default_registry(worker, call.arguments, config));
  const Result<int> status =
      start({worker, call.arguments, call.arguments.text("--name").value_or(call.name + "-back")}, options, config);
  return status ? status : failure(tools::with_cluster_named(status.error().text, options));
}

}  // namespace highwater::mirror_cli
