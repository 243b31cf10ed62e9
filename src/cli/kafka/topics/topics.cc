#include "cli/kafka/topics/topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/kafka/topics/describe_topics.h"
#include "cli/kafka/topics/topic_options.h"
#include "common/machines/configs/topic_settings.h"
#include "common/protocol/api/internal_topics.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/session.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/topic_filter.h"

namespace highwater::tools {
namespace {

constexpr std::string_view logger = "org.apache.kafka.tools.TopicCommand";

Outcome<configs::ConfigMap> parse_configs(const std::vector<std::string>& words) {
  configs::ConfigMap configs;
  for (const std::string& word : words) {
    const std::vector<std::string_view> pieces = split(word, '=');
    if (pieces.size() != 2)
      return thrown("java.lang.IllegalArgumentException",
                    "requirement failed: Invalid topic config: all configs to be added must be in the format "
                    "\"key=val\".");
    configs.insert_or_assign(std::string(trimmed(pieces[0])), std::string(trimmed(pieces[1])));
  }
  const Result<void> valid = configs::validate_topic_configs({}, configs);
  if (valid) return configs;
  const bool is_value = valid.error().cause == Failure::Cause::invalid_value;
  return thrown(is_value ? "org.apache.kafka.common.config.ConfigException"
                         : "org.apache.kafka.common.errors.InvalidConfigurationException",
                valid.error().text);
}

// What --create and --alter are told about partitions.
struct Shape {
  std::optional<std::int32_t> partitions;
  std::optional<std::int32_t> replication_factor;
  Assignments assignments;
  configs::ConfigMap configs;
};

Outcome<Shape> read_shape(const Options& options) {
  const auto partitions = options.integer("partitions");
  if (!partitions) return std::unexpected(partitions.error());
  const auto factor = options.integer("replication-factor");
  if (!factor) return std::unexpected(factor.error());
  const auto placed = options.text("replica-assignment");
  if (!placed) return std::unexpected(placed.error());
  Shape shape{.partitions = *partitions, .replication_factor = *factor, .assignments = {}, .configs = {}};
  if (placed->has_value() && !(*placed)->empty()) {
    Outcome<Assignments> assignments = parse_assignments(**placed);
    if (!assignments) return std::unexpected(assignments.error());
    shape.assignments = std::move(*assignments);
  }
  Outcome<configs::ConfigMap> configs = parse_configs(options.values("config"));
  if (!configs) return std::unexpected(configs.error());
  shape.configs = std::move(*configs);
  return shape;
}

Outcome<void> create(Session& session, const Options& options, const std::string& name) {
  const Outcome<Shape> shape = read_shape(options);
  if (!shape) return std::unexpected(shape.error());
  if (name.find_first_of("._") != std::string::npos)
    say("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To "
        "avoid issues it is best to use either, but not both.\n");
  const std::int32_t factor = shape->replication_factor.value_or(1);
  if (factor < 1 || factor > INT16_MAX)
    return thrown("java.lang.IllegalArgumentException",
                  fmt::format("The replication factor must be between 1 and {} inclusive", INT16_MAX));
  if (shape->partitions.value_or(1) < 1)
    return thrown("java.lang.IllegalArgumentException", "The partitions must be greater than 0");

  const admin::NewTopic topic{.name = name,
                              .partitions = shape->assignments.empty() ? shape->partitions.value_or(-1) : -1,
                              .replication_factor = static_cast<std::int16_t>(shape->replication_factor.value_or(-1)),
                              .configs = {shape->configs.begin(), shape->configs.end()},
                              .assignments = shape->assignments};
  const Outcome<Uuid> id = session.call("createTopics", admin::create_topic(session.admin(), topic));
  if (!id && id.error().code == api::ErrorCode::topic_already_exists && options.has("if-not-exists")) return {};
  if (!id) return std::unexpected(id.error());
  say("Created topic {}.\n", name);
  return {};
}

Outcome<void> alter(Session& session, const Options& options, const std::vector<std::string>& topics) {
  const Outcome<Shape> shape = read_shape(options);
  if (!shape) return std::unexpected(shape.error());
  if (topics.empty()) return {};
  const auto described = describe_topics(session, topics, {});
  if (!described) return std::unexpected(described.error());
  std::map<std::string, admin::NewPartitions> changes;
  for (const TopicDescription& topic : *described) {
    admin::NewPartitions& added = changes[topic.name];
    added.total = shape->partitions.value_or(0);
    if (!shape->assignments.empty()) added.assignments.emplace();
    for (std::size_t index = topic.partitions.size(); index < shape->assignments.size(); ++index)
      added.assignments->push_back(shape->assignments[index]);
  }
  return session.check("createPartitions", session.wait(admin::create_partitions(session.admin(), changes)));
}

Outcome<void> remove(Session& session, const std::vector<std::string>& topics) {
  return session.check("deleteTopics",
                       session.wait(admin::delete_topics(session.admin(), {topics.begin(), topics.end()})));
}

// The names that match --topic, or all.
Outcome<std::vector<std::string>> choose(const Catalog& catalog, const std::optional<std::string>& pattern,
                                         bool without_internal) {
  const Outcome<TopicFilter> filter = TopicFilter::make(pattern.value_or(".*"));
  if (!filter) return std::unexpected(filter.error());
  std::vector<std::string> chosen;
  for (const auto& [name, topic] : catalog.topics) {
    const Outcome<bool> matches = filter->takes(name);
    if (!matches) return std::unexpected(matches.error());
    if (*matches && !(without_internal && api::is_internal_topic(name))) chosen.push_back(name);
  }
  return chosen;
}

Outcome<void> describe_id(Session& session, const Options& options, const Catalog& catalog, const Uuid& id) {
  std::vector<TopicDescription> plans;
  for (const auto& [name, topic] : catalog.topics) {
    if (topic.id != id || (options.has("exclude-internal") && api::is_internal_topic(name))) continue;
    // Like Apache's tool, which therefore shows no eligible replicas for an id.
    const auto metadata =
        session.call("describeTopics", admin::fetch_metadata(session.admin(), admin::TopicNames{name}));
    if (!metadata) return std::unexpected(metadata.error());
    if (auto status = session.check("describeTopics", metadata->topics); !status) return status;
    plans.push_back(*metadata->topics.at(name));
  }
  if (plans.empty() && !options.has("if-exists"))
    return thrown("java.lang.IllegalArgumentException",
                  fmt::format("TopicId '{}' does not exist as expected", id.to_text()));
  return print_topics(session, options, catalog, plans);
}

Outcome<void> work(Session& session, const Options& options) {
  const Outcome<std::optional<std::string>> pattern = options.text("topic");
  if (!pattern) return std::unexpected(pattern.error());
  if (options.has("create")) return create(session, options, **pattern);
  const Outcome<Catalog> catalog = ask_catalog(session);
  if (!catalog) return std::unexpected(catalog.error());

  if (options.has("describe") && options.has("topic-id")) {
    const Outcome<std::optional<std::string>> text = options.text("topic-id");
    if (!text) return std::unexpected(text.error());
    const std::optional<Uuid> id = Uuid::from_text(**text);
    if (!id) return thrown("java.lang.IllegalArgumentException", "Last unit does not have enough valid bits");
    if (!id->is_zero()) return describe_id(session, options, *catalog, *id);
  }
  const auto topics = choose(*catalog, *pattern, options.has("exclude-internal"));
  if (!topics) return std::unexpected(topics.error());
  if (options.has("list")) {
    say("{}\n", fmt::join(*topics, "\n"));
    return {};
  }
  if (*pattern && !(*pattern)->empty() && topics->empty() && !options.has("if-exists"))
    return thrown("java.lang.IllegalArgumentException",
                  fmt::format("Topic '{}' does not exist as expected", **pattern));
  if (options.has("alter")) return alter(session, options, *topics);
  if (options.has("delete")) return remove(session, *topics);
  const Outcome<std::optional<std::int32_t>> limit = options.integer("partition-size-limit-per-response");
  if (!limit) return std::unexpected(limit.error());
  const Outcome<std::vector<TopicDescription>> plans = describe_topics(session, *topics, *limit);
  if (!plans) return std::unexpected(plans.error());
  return print_topics(session, options, *catalog, *plans);
}

}  // namespace

int run_topics(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(topic_rules(), arguments);
  if (!options) return tell_thrown(options.error());
  if (options->given_none()) return tell_usage(topic_rules(), "Create, delete, describe, or change a topic.");
  if (const auto ended = help_or_version(*options, "This tool helps to create, delete, describe, or change a topic."))
    return *ended;
  if (const Outcome<void> checked = check_topic_options(*options); !checked)
    return tell_refusal(topic_rules(), checked.error());
  const Outcome<Connection> connection = read_connection(*options);
  if (!connection) return tell_thrown(connection.error());
  const Outcome<std::unique_ptr<Session>> session = Session::open(*connection);
  if (!session) return tell_thrown(session.error());
  const Outcome<void> done = work(**session, *options);
  if (done) return success;
  say("Error while executing topic command : {}\n", done.error().text);
  write_log(Weight::error, done.error().as_thrown() + "\n", logger);
  return failed;
}

}  // namespace highwater::tools
