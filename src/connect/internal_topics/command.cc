// connect-internal-topics: creates the topics of a worker that does not create them itself (KIP-1209). The exit
// statuses are those of Apache's tool.
#include <fmt/core.h>

#include <array>
#include <cstdio>

#include "common/auth/providers/references.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "connect/runtime/config/internal_topics.h"
#include "service/host/client_settings.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/properties_file.h"

namespace highwater::services {
namespace {

constexpr int usage_status = 1;
constexpr int bad_file_status = 2;
constexpr int cluster_error_status = 3;

constexpr std::array create_arguments = {tools::ArgumentRule{
    "--worker-config", "", tools::Takes::text, tools::Need::required, "The properties file of a distributed worker."}};
constexpr std::array topic_commands = {
    tools::CommandRule{"create", "Create the offset, config and status topics, unless they exist.", create_arguments}};
constexpr tools::ProgramRule topics_program{
    "connect-internal-topics", "Manages the topics in which Connect workers keep their state.", {}, topic_commands};

class WarningPrinter final : public LogSink {
 public:
  LogLevel threshold() const override { return LogLevel::warn; }
  void write(const LogLine& line) override { fmt::print(stderr, "{}\n", line.text); }
};

Result<connect::InternalTopics> read_worker_file(const std::string& path) {
  auto file = tools::read_properties_file(path);
  if (!file) return failure("Unable to read worker config at " + path);
  HW_ASSIGN(Properties properties, auth::resolve_service_file(tools::without_source(std::move(*file))));
  Settings settings(std::move(properties));
  connect::InternalTopics topics = connect::read_internal_topics(settings);
  constexpr std::array<std::string_view, 1> prefixes = {""};
  topics.config.client = topics.offset.client = topics.status.client =
      read_kafka_config(settings, {{"bootstrap.servers", "localhost:9092"}}, prefixes);
  if (settings.has_bad_values()) return failure(settings.errors().front());
  return topics;
}

// An existing topic that the worker would refuse is an error here too.
kafka::Result<void> create_internal_topic(kafka::Admin& admin, TopicLogOptions options, const Logger& log) {
  const std::string name = options.topic;
  const auto found = admin.describe_topic(name);
  if (!found && found.error().code != api::wire_code(api::ErrorCode::unknown_topic_or_partition))
    return std::unexpected(found.error());
  options.on_failure = [](const std::string& /*reason*/) {};  // create() returns it
  HW_ASSIGN(const auto topic, TopicLog::open(std::move(options), log));
  HW_TRY(topic->create());
  fmt::print("{}: {}\n", found ? "Internal topic already exists" : "Created internal topic", name);
  return {};
}

kafka::Result<void> create_internal_topics(const connect::InternalTopics& topics) {
  WarningPrinter printer;
  const Logger log(printer, "org.apache.kafka.tools.ConnectInternalTopics");
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(topics.config.client));
  for (const TopicLogOptions* options : {&topics.offset, &topics.config, &topics.status})
    HW_TRY(create_internal_topic(admin, *options, log));
  return {};
}

}  // namespace

int connect_internal_topics_command(std::span<const std::string> words) {
  const auto arguments = tools::Arguments::read(topics_program, words);
  if (!arguments) return tools::tell_misread(topics_program, arguments.error(), usage_status);
  const auto topics = read_worker_file(arguments->text("--worker-config").value_or(""));
  if (!topics) {
    fmt::print(stderr, "{}\n", topics.error().text);
    return bad_file_status;
  }
  if (const auto created = create_internal_topics(*topics); !created) {
    fmt::print(stderr, "{}\n", created.error().text);
    return created.error().kind == kafka::Error::Kind::config ? bad_file_status : cluster_error_status;
  }
  fmt::print("Command executed successfully\n");
  return 0;
}

}  // namespace highwater::services
