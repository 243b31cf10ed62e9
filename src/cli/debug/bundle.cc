#include "cli/debug/bundle.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <utility>

#include "client/admin/configs.h"
#include "client/admin/diagnostics.h"
#include "client/admin/live_view.h"
#include "client/admin/timed_calls.h"
#include "client/health/health.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/config_table.h"
#include "common/program/daemon/version.h"
#include "toolkit/activity/summary.h"

namespace highwater::tools {
namespace {

using Document = highwater::Json;

constexpr Duration part_time_max = Duration::from_seconds(10);
constexpr std::size_t log_bytes_max = 4 << 20;

io::Task<io::Done> wait_for_parts(admin::TimedCalls& calls) {
  co_await calls.wait(part_time_max);
  co_return {};
}

std::unexpected<admin::Error> no_response() {
  return std::unexpected(admin::Error{.cause = client::ClientError::of(link::LinkError::timed_out)});
}

template <class T>
admin::Result<Document> document_of(const admin::Result<T>& result, Document (*convert)(const T&)) {
  if (!result) return std::unexpected(result.error());
  return convert(*result);
}

Document scope_notes() {
  Document notes = Document::array();
  notes.push(
      "The services were not checked: this bundle covers only the Kafka cluster. For connectors, queries and mirrors, "
      "run highwater status.");
  return notes;
}

Document brokers_health_json(const client::health::Health& health) {
  Document json = client::health::to_json(health);
  for (const char* const service : {"connect", "sql"}) json.find("skipped")->push(service);
  Document& notes = json.add("notes", scope_notes());
  for (const std::string& note : health.notes) notes.push(note);
  return json;
}

std::string_view setting_origin(api::ConfigSource source) {
  if (source == api::ConfigSource::by_default) return "default";
  return source == api::ConfigSource::file ? "file" : "stored";
}

Document setting_json(const admin::ConfigEntry& entry) {
  if (entry.sensitive) return hidden_value;
  return entry.value ? Document(*entry.value) : Document();
}

Document broker_settings_json(const admin::ConfigEntries& entries) {
  const Document none = Document::object();
  Document json = Document::object({{"stored", none}, {"file", none}, {"default", none}});
  for (const admin::ConfigEntry& entry : entries)
    json.find(setting_origin(entry.source))->add(entry.name, setting_json(entry));
  return json;
}

Document bundled_topic(const admin::TopicDescription& topic, const admin::Result<admin::ConfigEntries>& settings) {
  Document json = Document::object({{"name", topic.name}});
  Document& own = json.add("settings", settings ? Document::object() : Document());
  for (const admin::ConfigEntry& entry : settings.value_or(admin::ConfigEntries()))
    if (entry.source == api::ConfigSource::topic) own.add(entry.name, setting_json(entry));
  Document& partitions = json.add("partitions", Document::array());
  for (const admin::PartitionDescription& partition : topic.partitions)
    partitions.push(fmt::format("{}: leader {}, epoch {}, replicas {}, ISR {}", partition.index, partition.leader,
                                partition.leader_epoch, fmt::join(partition.replicas, ","),
                                fmt::join(partition.isr, ",")));
  return json;
}

std::unexpected<Refusal> unreadable_file(const std::string& path, std::string_view reason) {
  return terse(printable(fmt::format("'{}' cannot be read: {}", path, reason)));
}

// Of a file or a pipe.
Outcome<std::string> read_last_lines(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"), std::fclose);
  if (file == nullptr) return unreadable_file(path, std::strerror(errno));
  (void)std::fseek(file.get(), -static_cast<long>(log_bytes_max + 1), SEEK_END);  // fails if it is short, or a pipe
  std::string text;
  std::array<char, 65536> buffer{};
  while (const std::size_t count = std::fread(buffer.data(), 1, buffer.size(), file.get())) {
    const std::string_view chunk(buffer.data(), count);
    // Segments are named *.log too.
    if (chunk.contains('\0'))
      return unreadable_file(path,
                             "it is not a text file, and may hold records of a topic, which a bundle must not contain");
    text += chunk;
    if (text.size() > log_bytes_max)
      text.erase(0, std::min(text.find('\n', text.size() - log_bytes_max), text.size()) + 1);
  }
  if (std::ferror(file.get()) != 0) return unreadable_file(path, std::strerror(errno));
  return text;
}

// A line of a PEM key that lacks its continuation is read as a key.
bool is_setting_name(std::string_view key) {
  return key.contains('.') &&
         key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string_view::npos;
}

}  // namespace

Outcome<void> Bundle::add_cluster(Session& session) {
  session.limit_calls(part_time_max);
  HW_ASSIGN(const admin::ClusterDescription cluster,
            session.call("describeCluster", admin::view_cluster(session.admin())));
  add_json("top.json", session.wait(activity::ask_summary(session.admin(), activity::window_max)));
  add_topics(session);
  add_nodes(session, cluster.nodes);
  const auto health = session.wait(client::health::check_health(session.admin(), Duration::from_seconds(5),
                                                                {.depth = client::health::Depth::production}));
  add_json("status.json", document_of(health, brokers_health_json));
  return {};
}

void Bundle::add_nodes(Session& session, const std::vector<admin::Node>& nodes) {
  admin::Result<admin::Results<NodeId, admin::NodeDiagnostics>> reports = no_response();
  admin::Results<NodeId, admin::ConfigEntries> settings;
  admin::TimedCalls calls(session.reactor());
  calls.add(admin::describe_diagnostics(session.admin()), reports);
  for (const admin::Node& node : nodes) {
    if (node.is_fenced) {
      add_missing(fmt::format("broker {}", node.id),
                  "the broker is down. To collect its log and properties file, run this command on its host with --log "
                  "and --config");
      continue;
    }
    settings[node.id] = no_response();
    calls.add(admin::describe_config(session.admin(), {admin::ConfigKind::broker, std::to_string(node.id)}),
              settings[node.id]);
  }
  session.wait(wait_for_parts(calls));
  for (const auto& [node, entries] : settings) {
    const std::string folder = fmt::format("brokers/{}/", node);
    add_json(folder + "settings.json", document_of(entries, broker_settings_json));
    const admin::Result<admin::NodeDiagnostics> report =
        reports && reports->contains(node) ? reports->at(node) : no_response();
    if (!report) {
      const bool is_denied = report.error().is(api::ErrorCode::cluster_authorization_failed);
      add_missing(fmt::format("the version, log and metrics of broker {}", node),
                  is_denied ? "reading them needs ALTER on the cluster" : activity::node_failure_text(report.error()));
      continue;
    }
    versions_.add(std::to_string(node), report->version);
    files_[folder + "log.txt"] = redactor_.text(report->log);
    files_[folder + "metrics.txt"] = redactor_.text(report->metrics);
  }
}

void Bundle::add_topics(Session& session) {
  const auto metadata = session.wait(admin::view_metadata(session.admin(), std::nullopt));
  if (!metadata) return add_json("topics.json", std::unexpected(metadata.error()));
  std::set<admin::ConfigResource> resources;
  for (const auto& [name, topic] : metadata->topics)
    if (topic) resources.insert({admin::ConfigKind::topic, name});
  admin::Results<admin::ConfigResource, admin::ConfigEntries> settings;
  for (const admin::ConfigResource& resource : resources) settings[resource] = no_response();
  admin::TimedCalls calls(session.reactor());
  calls.add(admin::describe_configs(session.admin(), std::move(resources)), settings);
  session.wait(wait_for_parts(calls));
  if (const admin::Status first = admin::first_error(settings); !first)
    add_missing("the settings of some topics", activity::node_failure_text(first.error()));
  Document topics = Document::array();
  for (const auto& [resource, entries] : settings)
    topics.push(bundled_topic(*metadata->topics.at(resource.name), entries));
  add_json("topics.json", std::move(topics));
}

Outcome<void> Bundle::add_log_file(const std::string& path) {
  HW_ASSIGN(std::string lines, read_last_lines(path));
  add_local(path, "log", redactor_.text(std::move(lines)));
  return {};
}

// Comments are left out, and so are the values of unknown keys: both may be secrets.
Outcome<void> Bundle::add_properties_file(const std::string& path) {
  HW_ASSIGN(const std::string text, read_last_lines(path));
  const Result<Properties> properties = parse_properties(text);
  if (!properties) return unreadable_file(path, properties.error().text);
  std::string lines;
  for (const auto& [key, value] : *properties) {
    const configs::ConfigKey* const known = configs::find_config(configs::Scope::broker, key);
    if (known == nullptr && (value.empty() || !is_setting_name(key))) continue;
    lines +=
        printable(fmt::format(
            "{}={}", key, known == nullptr || known->sensitive() ? std::string(hidden_value) : redactor_.text(value))) +
        '\n';
  }
  add_local(path, "properties", std::move(lines));
  return {};
}

void Bundle::add_local(const std::string& source, const char* extension, std::string content) {
  const std::string path = fmt::format("files/{}.{}", sources_.size() + 1, extension);
  sources_.add(path, source);
  files_[path] = std::move(content);
}

void Bundle::add_json(const std::string& path, admin::Result<Document> json) {
  if (!json) return add_missing(path, activity::node_failure_text(json.error()));
  redactor_.strings_of(*json);
  files_[path] = json->dump_indented() + '\n';
}

void Bundle::add_missing(const std::string& what, const std::string& reason) {
  missing_.push_back(printable(redactor_.text(what + ": " + reason)));
}

void Bundle::add_manifest(WallTime now) {
  Document json = Document::object({{"time", now.ms},
                                    {"command_version", program::release_version},
                                    {"command_commit", program::build_commit},
                                    {"broker_versions", versions_},
                                    {"files", sources_},
                                    {"notes", scope_notes()}});
  Document& missing = json.add("missing", Document::array());
  for (const std::string& line : missing_) missing.push(line);
  add_json("manifest.json", std::move(json));
}

}  // namespace highwater::tools
