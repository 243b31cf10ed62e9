#include "cli/kafka/console_share_consumer/console_share_consumer.h"

#include <fmt/format.h>

#include <array>

#include "cli/kafka/console_consumer/consumer_options.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/tool_consumer.h"
#include "client/share/share_consumer.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/settings.h"

namespace highwater::tools {
namespace {

using client::AcknowledgeType;

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"topic", Takes::text, "topic", "REQUIRED: the topic to read."},
    OptionRule{"group", Takes::text, "group", "The share group (default: console-share-consumer)."},
    OptionRule{"release", Takes::nothing, "", "Release the records instead of accepting them."},
    OptionRule{"reject", Takes::nothing, "", "Reject the records instead of accepting them."},
    OptionRule{"reject-message-on-error", Takes::nothing, "", "Reject a record that cannot be printed, and continue."},
    OptionRule{"command-property", Takes::text, "a=b", "A consumer property. May be repeated."},
    OptionRule{"consumer-property", Takes::text, "a=b", "The former name of --command-property."},
    OptionRule{"command-config", Takes::text, "file", "A consumer properties file."},
    OptionRule{"consumer-config", Takes::text, "file", "The former name of --command-config."},
    OptionRule{"formatter", Takes::text, "class", "How records are printed, as for kafka-console-consumer."},
    OptionRule{"formatter-property", Takes::text, "a=b",
               "A formatter property: print.delivery for the delivery count, or any that kafka-console-consumer "
               "accepts. May be repeated."},
    OptionRule{"property", Takes::text, "a=b", "The former name of --formatter-property."},
    OptionRule{"formatter-config", Takes::text, "file", "A file of formatter properties."},
    OptionRule{"key-deserializer", Takes::text, "class", "The deserializer of keys, as for key.deserializer."},
    OptionRule{"value-deserializer", Takes::text, "class", "The deserializer of values, as for value.deserializer."},
    OptionRule{"max-messages", Takes::integer, "number", "Exit after this many records."},
    OptionRule{"timeout-ms", Takes::integer, "ms", "Exit if no record arrives for this many ms."},
    OptionRule{"enable-systest-events", Takes::nothing, "",
               "Print an event when the consumer has shut down, for system tests."},
};

constexpr std::string_view purpose_text = "This tool prints the records of a topic as a member of a share group.";
constexpr std::string_view logger = "org.apache.kafka.tools.consumer.ConsoleShareConsumer";
constexpr std::string_view terminating = "Error processing message, terminating consumer process: ";
constexpr Duration poll_wait = Duration::from_ms(200);
constexpr Duration close_wait = Duration::from_seconds(30);

struct Plan {
  Properties properties;
  std::optional<Formatter> formatter;  // none: records are only counted
  std::string topic;
  AcknowledgeType acknowledgement = AcknowledgeType::accept;
  std::optional<std::int32_t> records_max;
  std::optional<Duration> silence_max;
  bool rejects_errors = false;
};

Outcome<void> check_options(const Options& options) {
  if (!options.has("topic")) return misused("--topic is a required argument");
  if (auto given = need(options, {"bootstrap-server"}); !given) return given;
  if (options.count({"reject", "release"}) == 2)
    return misused("At most one of --reject and --release may be specified.");
  for (const std::string_view once : {"topic", "group", "formatter", "bootstrap-server"})
    if (const auto value = options.text(once); !value) return std::unexpected(value.error());
  return check_former_names(options, "consumer-config");
}

Outcome<Plan> read_plan(const Options& options) {
  if (const Outcome<void> checked = check_options(options); !checked) return std::unexpected(checked.error());
  Outcome<Properties> properties = read_consumer_properties(options, "consumer-config");
  if (!properties) return std::unexpected(properties.error());
  properties->try_emplace("group.id", "console-share-consumer");
  properties->try_emplace("client.id", "console-share-consumer");
  (*properties)["share.acknowledgement.mode"] = "explicit";
  auto formatter = read_formatter(options);
  if (!formatter) return std::unexpected(formatter.error());
  const auto records = options.integer("max-messages"), silence = options.integer("timeout-ms");
  if (!records) return std::unexpected(records.error());
  if (!silence) return std::unexpected(silence.error());
  Plan plan{std::move(*properties), std::move(*formatter), text_of(options, "topic").value_or("")};
  if (options.has("reject")) plan.acknowledgement = AcknowledgeType::reject;
  if (options.has("release")) plan.acknowledgement = AcknowledgeType::release;
  if (records->value_or(-1) != -1) plan.records_max = *records;
  if (silence->value_or(-1) >= 0) plan.silence_max = Duration::from_ms(**silence);
  plan.rejects_errors = options.has("reject-message-on-error");
  return plan;
}

class SharePrinter final : private client::ShareSink {
 public:
  SharePrinter(Session& session, Plan plan, client::ShareOptions options)
      : session_(&session), plan_(std::move(plan)), consumer_(session.cluster(), std::move(options)) {
    consumer_.on_acknowledged([](const client::AcknowledgementResult& done) {
      if (done.result) return;
      const auto error = client::ConsumerError::of(done.result.error(), "Acknowledging " + done.partition.text());
      write_log(Weight::warning, "Records may be delivered again. " + consumer_refusal(error).text, "highwater");
    });
  }

  std::int64_t count() const { return count_; }

  // Returns the exit status, which as in Apache's tool is 0 after an error of the consumer.
  io::Task<int> run() {
    consumer_.subscribe({plan_.topic});
    for (Instant last = now(); !is_enough() && !has_failed_;) {
      if (plan_.records_max && !plan_.properties.contains("share.acquire.mode"))
        consumer_.limit_acquisition(static_cast<std::int32_t>(*plan_.records_max - count_));
      const auto polled = co_await consumer_.poll(*this, now() + poll_wait);
      if (!polled) {
        write_log(Weight::error, terminating, logger, consumer_refusal(polled.error()).as_thrown());
        break;
      }
      // A record counts as processed only when it has reached the output.
      if (!flush_out()) {
        complain("Unable to write to standard out, closing consumer.\n");
        break;
      }
      for (const auto& [partition, offset, type] : std::exchange(printed_, {}))
        (void)consumer_.acknowledge({plan_.topic, partition}, offset, type);
      if (*polled > 0) last = now();
      if (plan_.silence_max && now() - last > *plan_.silence_max) {
        write_log(Weight::error, terminating, logger, "org.apache.kafka.common.errors.TimeoutException");
        break;
      }
      warn_if_unreachable();
    }
    co_return has_failed_ ? failed : success;
  }

  // Runs the reactor.
  void finish() {
    io::TaskGroup closing(session_->reactor().ready());
    closing.spawn(close());
    session_->reactor().run_until([&closing] { return closing.size() == 0; }, close_wait);
  }

 private:
  struct Printed {
    std::int32_t partition = 0;
    Offset offset = 0;
    AcknowledgeType type = AcknowledgeType::accept;
  };

  Instant now() { return session_->reactor().now(); }
  bool is_enough() const { return plan_.records_max && count_ >= *plan_.records_max; }
  io::Task<void> close() { (void)co_await consumer_.close(); }  // the listener reports its errors

  void warn_if_unreachable() {
    const std::optional<client::ConsumerError> error = consumer_.transient_error();
    if (error && error->cause.origin == client::ClientError::Origin::link)
      session_->tell_trouble(no_node, error->cause.link);
  }

  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched,
              const client::ShareDelivery& delivery) override {
    if (is_enough() || has_failed_) return false;
    ++count_;
    text_.clear();
    const Outcome<void> written =
        plan_.formatter ? plan_.formatter->write(fetched, source.topic, source.partition, text_, delivery.count)
                        : Outcome<void>{};
    if (written) {
      write_out(text_);
    } else {
      has_failed_ = !plan_.rejects_errors;
      write_log(
          Weight::error,
          has_failed_ ? "Unknown error when running consumer: " : "Error processing message, rejecting this message: ",
          logger, written.error().as_thrown());
    }
    if (!has_failed_)
      printed_.push_back(
          {source.partition, fetched.record.offset, written ? plan_.acknowledgement : AcknowledgeType::reject});
    return true;
  }

  Session* session_;
  Plan plan_;
  std::int64_t count_ = 0;
  std::string text_;
  std::vector<Printed> printed_;
  bool has_failed_ = false;
  client::ShareConsumer consumer_;
};

int print_records(const Options& options, Plan plan) {
  // If a reference cannot be resolved, Session::open() reports it.
  SettingReader reader(resolve_settings(plan.properties).value_or(Properties{}));
  client::ShareOptions consumer = client::read_share_consumer(reader);
  const Connection connection{.servers = text_of(options, "bootstrap-server").value_or(""),
                              .properties = plan.properties,
                              .creates_topics = true};
  const Outcome<std::unique_ptr<Session>> session =
      reader.wrong() ? wrong_setting(*reader.wrong(), plan.properties) : Session::open(connection);
  if (!session) {
    write_log(Weight::error, "Unknown error when running consumer: ", logger, session.error().as_thrown());
    return failed;
  }
  const Interruption interruption((*session)->reactor());
  SharePrinter printer(**session, std::move(plan), std::move(consumer));
  const std::optional<int> status = (*session)->wait_unless_stopped(printer.run());
  printer.finish();
  complain("Processed a total of {} messages\n", printer.count());
  if (options.has("enable-systest-events")) say("shutdown_complete\n");
  return status.value_or(interruption.status());
}

}  // namespace

int run_console_share_consumer(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  Outcome<Plan> plan = read_plan(*options);
  if (plan) return print_records(*options, std::move(*plan));
  if (plan.error().type.empty() || plan.error().type == terse_type) return tell_refusal(option_rules, plan.error());
  complain("Exception in thread \"main\" {}\n", plan.error().as_thrown());
  return failed;
}

}  // namespace highwater::tools
