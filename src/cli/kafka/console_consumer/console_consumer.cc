#include "cli/kafka/console_consumer/console_consumer.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>

#include "cli/kafka/console_consumer/consumer_options.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/tool_consumer.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"topic", Takes::text, "topic", "The topic to read."},
    OptionRule{"include", Takes::text, "expression", "A regular expression for the topics to read."},
    OptionRule{"partition", Takes::integer, "number", "Read only this partition of --topic, starting at --offset."},
    OptionRule{"offset", Takes::text, "offset", "With --partition: an offset, earliest or latest (default: latest)."},
    OptionRule{"consumer-property", Takes::text, "a=b", "The former name of --command-property."},
    OptionRule{"command-property", Takes::text, "a=b", "A consumer property. May be repeated."},
    OptionRule{"consumer.config", Takes::text, "file", "The former name of --command-config."},
    OptionRule{"command-config", Takes::text, "file", "A consumer properties file."},
    OptionRule{"formatter", Takes::text, "class",
               "The record formatter: org.apache.kafka.tools.consumer.DefaultMessageFormatter, or in that package "
               "NoOpMessageFormatter, OffsetsMessageFormatter, GroupMetadataMessageFormatter, "
               "TransactionLogMessageFormatter."},
    OptionRule{"property", Takes::text, "a=b", "The former name of --formatter-property."},
    OptionRule{"formatter-property", Takes::text, "a=b",
               "A formatter property: print.timestamp, print.key, print.offset, print.partition, print.headers, "
               "print.value (default: true), key.separator, line.separator, headers.separator, null.literal, "
               "key.deserializer, value.deserializer, headers.deserializer. May be repeated."},
    OptionRule{"formatter-config", Takes::text, "file", "A file of formatter properties."},
    OptionRule{"from-beginning", Takes::nothing, "", "Start at the earliest offset if there is no committed offset."},
    OptionRule{"max-messages", Takes::integer, "number", "Exit after this many records."},
    OptionRule{"timeout-ms", Takes::long_integer, "ms", "Exit if no record arrives for this many ms."},
    OptionRule{"skip-message-on-error", Takes::nothing, "", "Skip records that cannot be formatted."},
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"key-deserializer", Takes::text, "class", "The deserializer of keys, as for key.deserializer."},
    OptionRule{"value-deserializer", Takes::text, "class", "The deserializer of values, as for value.deserializer."},
    OptionRule{"enable-systest-events", Takes::nothing, "",
               "Print an event when the consumer has shut down, for system tests."},
    OptionRule{"isolation-level", Takes::text, "level",
               "read_uncommitted or read_committed (default: read_uncommitted)."},
    OptionRule{"group", Takes::text, "group", "The consumer group to join and to commit offsets for."},
};

constexpr std::string_view purpose_text =
    "This tool helps to read data from Kafka topics and outputs it to standard output.";
constexpr std::string_view schema_properties_text =
    "A formatter property: schema.registry.url, basic.auth.user.info, print.timestamp, print.key, print.offset, "
    "print.partition, print.headers, print.schema.ids, key.separator, line.separator, headers.separator, "
    "schema.id.separator, null.literal, key.deserializer, headers.deserializer. May be repeated.";
constexpr std::string_view logger = "org.apache.kafka.tools.consumer.ConsoleConsumer";

struct Plan {
  client::ConsumerOptions consumer;
  client::TopicSelection topics;
  std::optional<client::GroupPartition> partition;  // instead of the topics
  std::optional<Offset> offset;
  Properties properties;
  std::optional<Formatter> formatter;  // none: records are only counted
  std::optional<std::int32_t> records_max;
  std::optional<Duration> silence_max;
  bool skips_errors = false;
};

Outcome<void> check_options(const Options& options) {
  if (auto one = need_one_of(options, {"topic", "include"}); !one) return one;
  if (options.has("partition")) {
    if (!options.has("topic")) return misused("The topic is required when partition is specified.");
    if (options.count({"from-beginning", "offset"}) == 2)
      return misused("Options from-beginning and offset cannot be specified together.");
  } else if (options.has("offset")) {
    return misused("The partition is required when offset is specified.");
  }
  if (auto given = need(options, {"bootstrap-server"}); !given) return given;
  return check_former_names(options, "consumer.config");
}

Outcome<Properties> read_properties(const Options& options) {
  Outcome<Properties> file = read_consumer_properties(options, "consumer.config");
  if (!file) return file;
  if (file->contains("group.id") && options.has("partition"))
    return misused("Options group and partition cannot be specified together.");
  if (const auto reset = file->find("auto.offset.reset");
      reset != file->end() && options.has("from-beginning") && reset->second != "earliest")
    return terse(
        fmt::format("Can't simultaneously specify --from-beginning and 'auto.offset.reset={}', please remove "
                    "one option",
                    reset->second));
  file->try_emplace("auto.offset.reset", options.has("from-beginning") ? "earliest" : "latest");
  file->try_emplace("client.id", "console-consumer");
  if (const auto level = text_of(options, "isolation-level")) (*file)["isolation.level"] = *level;
  return file;
}

// Where --partition begins: an offset, or the end that is read from.
Outcome<void> read_offset(const Options& options, Plan& plan) {
  const std::string text = text_of(options, "offset").value_or(options.has("from-beginning") ? "earliest" : "latest");
  const std::string word = lower_case(text);
  if (word == "earliest" || word == "latest") {
    using Reset = client::FetchOptions::Reset;
    plan.consumer.fetch.reset = word == "earliest" ? Reset::earliest : Reset::latest;
    return {};
  }
  const auto offset = whole_number<Offset>(text);
  if (!offset || *offset < 0)
    return misused(
        fmt::format("The provided offset value '{}' is incorrect. Valid values are 'earliest', 'latest', or "
                    "a non-negative long.",
                    text));
  plan.offset = *offset;
  return {};
}

Outcome<Plan> read_plan(const Options& options, const SchemaConsumer* schemas) {
  for (const std::string_view once : {"topic", "include", "offset", "group", "formatter", "bootstrap-server"})
    if (const auto value = options.text(once); !value) return std::unexpected(value.error());
  Outcome<Properties> properties = read_properties(options);
  if (!properties) return std::unexpected(properties.error());
  Outcome<client::ConsumerOptions> consumer = read_consumer_settings(*properties);
  if (!consumer) return std::unexpected(consumer.error());
  Plan plan{.consumer = std::move(*consumer), .properties = std::move(*properties), .formatter = {}};
  const auto topics = select_topics(text_of(options, "topic"), text_of(options, "include"));
  if (!topics) return std::unexpected(topics.error());
  plan.topics = *topics;
  const auto partition = options.integer("partition"), records = options.integer("max-messages");
  const auto silence = options.long_integer("timeout-ms");
  if (!partition) return std::unexpected(partition.error());
  if (!records) return std::unexpected(records.error());
  if (!silence) return std::unexpected(silence.error());
  if (*partition) plan.partition = client::GroupPartition{topics->topics.front(), **partition};
  if (*partition)
    if (auto offset = read_offset(options, plan); !offset) return std::unexpected(offset.error());
  if (*records && **records >= 0) plan.records_max = **records;
  if (*silence && **silence >= 0) {
    plan.silence_max = Duration::from_ms(**silence);
    plan.consumer.fetch.wait_ms_max =
        static_cast<std::int32_t>(std::clamp<std::int64_t>(**silence, 1, plan.consumer.fetch.wait_ms_max));
  }
  plan.skips_errors = options.has("skip-message-on-error");
  auto formatter = read_formatter(options, schemas, plan.properties);
  if (!formatter) return std::unexpected(formatter.error());
  plan.formatter = std::move(*formatter);
  return plan;
}

class Printer final : private client::RecordSink {
 public:
  Printer(Session& session, Plan plan)
      : reactor_(&session.reactor()), plan_(std::move(plan)), consumer_(session, plan_.consumer) {}

  std::int64_t count() const { return count_; }

  // Until enough was read, or nobody listens; the status for the shell.
  io::Task<int> run() {
    if (plan_.partition) {
      consumer_->assign({*plan_.partition});
      if (plan_.offset) (void)consumer_->seek(*plan_.partition, *plan_.offset);
    } else {
      consumer_->subscribe(plan_.topics);
    }
    Instant last = reactor_->now();
    while (!is_enough()) {
      const std::int64_t before = count_;
      const auto polled = co_await consumer_.poll(*this);
      if (!polled)
        write_log(Weight::error, "Error processing message, terminating consumer process: ", logger,
                  polled.error().as_thrown());
      if (!polled || has_failed_) co_return failed;
      if (!flush_out()) {
        complain("Unable to write to standard out, closing consumer.\n");
        co_return success;
      }
      if (count_ != before) last = reactor_->now();
      if (plan_.silence_max && reactor_->now() - last > *plan_.silence_max) {
        write_log(Weight::error, "Error processing message, terminating consumer process: ", logger,
                  "org.apache.kafka.common.errors.TimeoutException");
        co_return success;
      }
    }
    co_return success;
  }
  void finish() { consumer_.close(); }

 private:
  bool is_enough() const { return plan_.records_max && count_ >= *plan_.records_max; }

  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched) override {
    if (is_enough()) return false;
    ++count_;
    text_.clear();
    const Outcome<void> written =
        plan_.formatter ? plan_.formatter->write(fetched, source.topic, source.partition, text_) : Outcome<void>{};
    if (written) {
      write_out(text_);
    } else if (plan_.skips_errors) {
      write_log(Weight::error, "Error processing message, skipping this message: ", logger,
                written.error().as_thrown());
    } else {
      write_log(Weight::error, "Unknown error when running consumer: ", logger,
                fmt::format("{} ({}-{})", written.error().as_thrown(), source.topic, source.partition));
      has_failed_ = true;
    }
    return !has_failed_;
  }

  io::LinuxReactor* reactor_;
  Plan plan_;
  std::int64_t count_ = 0;
  std::string text_;
  bool has_failed_ = false;
  ToolConsumer consumer_;
};

int print_records(const Options& options, Plan plan) {
  const Connection connection{
      .servers = *text_of(options, "bootstrap-server"), .properties = plan.properties, .creates_topics = true};
  const auto session = Session::open(connection);
  if (!session) {
    write_log(Weight::error, "Unknown error when running consumer: ", logger, session.error().as_thrown());
    return failed;
  }
  Interruption interruption((*session)->reactor());
  Printer printer(**session, std::move(plan));
  const std::optional<int> status = (*session)->wait_unless_stopped(printer.run());
  printer.finish();
  flush_out();
  complain("Processed a total of {} messages\n", printer.count());
  if (options.has("enable-systest-events")) say("shutdown_complete\n");
  return status.value_or(interruption.status());
}

int run_consumer(OptionRules rules, std::span<const std::string> arguments, const SchemaConsumer* schemas) {
  const Outcome<Options> options = Options::read(rules, arguments);
  if (!options) return tell_usage(rules, options.error().text);
  if (const auto ended = help_or_version(*options, schemas != nullptr ? schemas->purpose : purpose_text)) return *ended;
  if (const Outcome<void> checked = check_options(*options); !checked) return tell_refusal(rules, checked.error());
  Outcome<Plan> plan = read_plan(*options, schemas);
  if (plan) return print_records(*options, std::move(*plan));
  if (plan.error().type.empty() || plan.error().type == terse_type) return tell_refusal(rules, plan.error());
  complain("Exception in thread \"main\" {}\n", plan.error().as_thrown());
  return failed;
}

}  // namespace

int run_console_consumer(std::span<const std::string> arguments) {
  return run_consumer(option_rules, arguments, nullptr);
}

int run_schema_consumer(std::span<const std::string> arguments, const SchemaConsumer& schemas) {
  auto rules = option_rules;
  for (OptionRule& rule : rules) {
    if (rule.name == "formatter") rule.meaning = schemas.formatter_class;
    if (rule.name == "formatter-property") rule.meaning = "An alias of --property.";
    if (rule.name == "value-deserializer") rule.meaning = "Has no effect: a value's schema gives its type.";
    if (rule.name == "property") rule.meaning = schema_properties_text;
  }
  return run_consumer(rules, arguments, &schemas);
}

}  // namespace highwater::tools
