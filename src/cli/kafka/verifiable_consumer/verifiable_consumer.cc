#include "cli/kafka/verifiable_consumer/verifiable_consumer.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "cli/record_io/events.h"
#include "cli/record_io/tool_consumer.h"
#include "cli/record_io/verifiable.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array option_rules = {
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::required, "The broker to connect to."},
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic to read."},
    ArgumentRule{"--group-protocol", "", Takes::text, Need::none,
                 "The group protocol: classic or consumer (default: classic)."},
    ArgumentRule{"--group-remote-assignor", "", Takes::text, Need::none, "The broker's assignor: uniform or range."},
    ArgumentRule{"--group-id", "", Takes::text, Need::required, "The group."},
    ArgumentRule{"--group-instance-id", "", Takes::text, Need::none, "The instance ID of a static member."},
    ArgumentRule{"--max-messages", "", Takes::integer, Need::none, "How many records to read (default: -1, no limit)."},
    ArgumentRule{"--session-timeout", "", Takes::integer, Need::none, "The session timeout in ms."},
    ArgumentRule{"--verbose", "", Takes::nothing, Need::none, "Print a line for each record."},
    ArgumentRule{"--enable-autocommit", "", Takes::nothing, Need::none,
                 "Commit offsets periodically instead of after each poll."},
    ArgumentRule{"--close-timeout", "", Takes::integer, Need::none,
                 "The time to commit and leave the group on shutdown, in ms (default: 30000)."},
    ArgumentRule{"--reset-policy", "", Takes::text, Need::none,
                 "The offset reset policy: earliest, latest or none (default: earliest)."},
    ArgumentRule{
        "--assignment-strategy", "", Takes::text, Need::none,
        "The assignor class: Kafka's RangeAssignor, RoundRobinAssignor, StickyAssignor or CooperativeStickyAssignor."},
    ArgumentRule{"--consumer.config", "", Takes::text, Need::none, "The former name of --command-config."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A consumer properties file."},
};
constexpr ProgramRule program_rule{"verifiable-consumer",
                                   "Reads a topic as a member of a group and reports events as lines of JSON.",
                                   option_rules,
                                   {}};

struct Plan {
  client::ConsumerOptions consumer;
  client::TopicSelection topics;
  Properties properties;
  std::int32_t messages = -1;
  bool tells_records = false;
  Duration close_timeout;
};

std::expected<Plan, Misread> read_plan(const Arguments& arguments) {
  if (arguments.integer("--close-timeout").value_or(0) < 0) return misread("--close-timeout cannot be negative.");
  auto properties = read_command_config(arguments, "--consumer.config");
  if (!properties) return std::unexpected(properties.error());
  (*properties)["group.id"] = *arguments.text("--group-id");
  (*properties)["group.protocol"] = arguments.text("--group-protocol").value_or("classic");
  (*properties)["auto.offset.reset"] = arguments.text("--reset-policy").value_or("earliest");
  (*properties)["enable.auto.commit"] = arguments.has("--enable-autocommit") ? "true" : "false";
  if (const auto id = arguments.text("--group-instance-id")) (*properties)["group.instance.id"] = *id;
  if (const auto strategy = arguments.text("--assignment-strategy"))
    (*properties)["partition.assignment.strategy"] = *strategy;
  if (const auto assignor = arguments.text("--group-remote-assignor"))
    (*properties)["group.remote.assignor"] = *assignor;
  if (const auto timeout = arguments.text("--session-timeout")) (*properties)["session.timeout.ms"] = *timeout;
  Outcome<client::ConsumerOptions> consumer = read_consumer_settings(*properties);
  if (!consumer) return misread(consumer.error().text);
  return Plan{.consumer = std::move(*consumer),
              .topics = {.topics = {*arguments.text("--topic")}},
              .properties = std::move(*properties),
              .messages = arguments.integer("--max-messages").value_or(-1),
              .tells_records = arguments.has("--verbose"),
              .close_timeout = Duration::from_ms(arguments.integer("--close-timeout").value_or(30'000))};
}

class Reader final : private client::RecordSink {
 public:
  Reader(Session& session, Plan plan)
      : reactor_(&session.reactor()), plan_(std::move(plan)), consumer_(session, plan_.consumer) {}

  io::Task<Outcome<void>> run() {
    print_event(reactor_->wall_now(), "startup_complete");
    consumer_->subscribe(plan_.topics);
    while (!is_enough()) {
      const auto event = co_await consumer_.poll(*this);
      if (!event) co_return std::unexpected(event.error());
      const bool is_assigned = event->kind == client::ConsumerEvent::Kind::assigned;
      print_partitions(is_assigned ? "partitions_assigned" : "partitions_revoked", event->partitions);
      if (polled_ > 0) co_await finish_poll();
      flush_out();
    }
    co_return Outcome<void>{};
  }
  void finish() {
    consumer_->acknowledge_event();
    print_partitions("partitions_revoked", consumer_->buffer().assignment());
    consumer_.close(plan_.close_timeout);
    print_event(reactor_->wall_now(), "shutdown_complete");
  }
  void tell_stop() { print_event(reactor_->wall_now(), "shutdown_requested"); }

 private:
  bool is_enough() const { return plan_.messages >= 0 && count_ >= plan_.messages; }

  void print_partitions(std::string_view name, const client::GroupPartitions& partitions) {
    if (partitions.empty()) return;
    Json list = Json::array();
    for (const auto& [topic, index] : partitions) list.push_back({{"topic", topic}, {"partition", index}});
    print_event(reactor_->wall_now(), name, {{"partitions", list}});
  }

  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched) override {
    ++polled_;
    const records::Record& record = fetched.record;
    const client::GroupPartition partition{source.topic, source.partition};
    if (is_enough()) {
      first_surplus_.try_emplace(partition, record.offset);
      return true;
    }
    ++count_;
    Summary& summary = summaries_[partition];
    if (summary.count++ == 0) summary.first = record.offset;
    summary.last = record.offset;
    if (plan_.tells_records) print_record_event(reactor_->wall_now(), source.topic, source.partition, record);
    return true;
  }

  io::Task<void> finish_poll() {
    for (const auto& [partition, offset] : first_surplus_) (void)consumer_->seek(partition, offset);
    Json consumed = Json::array(), committed = Json::array();
    client::OffsetsToCommit offsets;
    for (const auto& [partition, summary] : std::exchange(summaries_, {})) {
      consumed.push_back({{"topic", partition.topic},
                          {"partition", partition.index},
                          {"count", summary.count},
                          {"minOffset", summary.first},
                          {"maxOffset", summary.last}});
      committed.push_back({{"topic", partition.topic}, {"partition", partition.index}, {"offset", summary.last + 1}});
      offsets[partition].offset = summary.last + 1;
    }
    print_event(reactor_->wall_now(), "records_consumed",
                {{"count", std::exchange(polled_, 0)}, {"partitions", consumed}});
    if (plan_.consumer.auto_commit) co_return;
    const auto result = co_await consumer_->commit(std::move(offsets));
    Json fields = {{"offsets", committed}};
    if (!result) fields["error"] = consumer_refusal(result.error()).text;
    fields["success"] = result.has_value();
    print_event(reactor_->wall_now(), "offsets_committed", fields);
  }

  struct Summary {
    std::int64_t count = 0;
    Offset first = no_offset;
    Offset last = no_offset;
  };

  io::LinuxReactor* reactor_;
  Plan plan_;
  std::int64_t count_ = 0;
  // Of the current poll. Apache's count includes records beyond --max-messages; they must not be committed.
  std::int64_t polled_ = 0;
  std::map<client::GroupPartition, Summary> summaries_;
  client::PartitionOffsets first_surplus_;
  ToolConsumer consumer_;
};

}  // namespace

int run_verifiable_consumer(std::span<const std::string> words) {
  return run_verifiable(program_rule, words, read_plan, [](Session& session, Plan plan) {
    Reader reader(session, std::move(plan));
    const auto done = session.wait_unless_stopped(reader.run());
    if (!done) reader.tell_stop();
    if (done && !*done)
      write_log(Weight::error,
                "Error during processing, terminating consumer process: ", "org.apache.kafka.tools.VerifiableConsumer",
                done->error().as_thrown());
    reader.finish();
    if (done) reader.tell_stop();  // Apache's says it whenever its process ends
    return done.has_value();
  });
}

}  // namespace highwater::tools
