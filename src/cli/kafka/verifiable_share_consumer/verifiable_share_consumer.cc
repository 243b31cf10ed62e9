#include "cli/kafka/verifiable_share_consumer/verifiable_share_consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/record_io/events.h"
#include "cli/record_io/tool_consumer.h"
#include "cli/record_io/verifiable.h"
#include "client/share/share_consumer.h"
#include "common/foundation/base/text.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/settings.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {
namespace {

using client::AcknowledgeType;
using Json = nlohmann::ordered_json;

constexpr std::array option_rules = {
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::required, "The broker to connect to."},
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic to read."},
    ArgumentRule{"--group-id", "", Takes::text, Need::required, "The share group."},
    ArgumentRule{"--max-messages", "", Takes::integer, Need::none,
                 "Exit after this many acknowledgements (default: -1, no limit)."},
    ArgumentRule{"--verbose", "", Takes::nothing, Need::none, "Print a line for each record."},
    ArgumentRule{"--acknowledgement-mode", "", Takes::text, Need::none,
                 "When acknowledgements are committed: auto, with the next poll; sync or async, after each poll "
                 "(default: auto)."},
    ArgumentRule{"--ack-pattern", "", Takes::text, Need::none,
                 "A list of acknowledgement types (accept, release, reject, renew), applied cyclically by offset. A "
                 "renewed record gets the next type when it is polled again."},
    ArgumentRule{"--offset-reset-strategy", "", Takes::text, Need::none,
                 "Set the group's share.auto.offset.reset: earliest or latest."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A consumer properties file."},
};
constexpr ProgramRule program_rule{"verifiable-share-consumer",
                                   "Reads a topic as a member of a share group and reports events as lines of JSON.",
                                   option_rules,
                                   {}};

constexpr std::array<std::string_view, 5> type_names = {"GAP", "ACCEPT", "RELEASE", "REJECT", "RENEW"};
constexpr Duration poll_wait = Duration::from_ms(200);
constexpr Duration close_wait = Duration::from_seconds(30);

enum class CommitMode : std::uint8_t { with_poll, async, sync };

struct Plan {
  Properties properties;
  client::ShareOptions consumer;
  std::string topic;
  std::string offset_reset;  // empty: the group's setting stays
  CommitMode commit = CommitMode::with_poll;
  std::vector<AcknowledgeType> pattern;  // empty: records are accepted implicitly
  std::int32_t messages = -1;
  bool prints_records = false;
};

std::expected<std::vector<AcknowledgeType>, Misread> read_pattern(std::string_view text) {
  std::vector<AcknowledgeType> pattern;
  if (text.empty()) return pattern;
  for (const std::string_view word : split(text, ',')) {
    const auto matches = [wanted = lower_case(trimmed(word))](std::string_view name) {
      return lower_case(name) == wanted;
    };
    const auto* const found = std::find_if(type_names.begin() + 1, type_names.end(), matches);
    if (found == type_names.end())
      return misread(fmt::format("--ack-pattern takes accept, release, reject and renew, not '{}'", word));
    pattern.push_back(static_cast<AcknowledgeType>(found - type_names.begin()));
  }
  if (std::ranges::count(pattern, AcknowledgeType::renew) == std::ssize(pattern))
    return misread("--ack-pattern needs a type other than 'renew', or no record is ever completed");
  return pattern;
}

std::expected<Plan, Misread> read_plan(const Arguments& arguments) {
  Plan plan;
  plan.topic = *arguments.text("--topic");
  plan.messages = arguments.integer("--max-messages").value_or(-1);
  plan.prints_records = arguments.has("--verbose");
  plan.offset_reset = lower_case(arguments.text("--offset-reset-strategy").value_or(""));
  if (!plan.offset_reset.empty() && plan.offset_reset != "earliest" && plan.offset_reset != "latest")
    return misread("--offset-reset-strategy must be 'earliest' or 'latest'");
  const std::string mode = lower_case(arguments.text("--acknowledgement-mode").value_or("auto"));
  if (mode != "auto" && mode != "sync" && mode != "async")
    return misread("--acknowledgement-mode must be 'auto', 'sync' or 'async'");
  if (mode != "auto") plan.commit = mode == "sync" ? CommitMode::sync : CommitMode::async;
  auto pattern = read_pattern(arguments.text("--ack-pattern").value_or(""));
  if (!pattern) return std::unexpected(pattern.error());
  plan.pattern = std::move(*pattern);
  if (!plan.pattern.empty() && plan.commit == CommitMode::with_poll)
    return misread("--ack-pattern requires --acknowledgement-mode to be 'sync' or 'async', not 'auto'");

  Outcome<Properties> properties = read_command_config(arguments.text("--command-config"));
  if (!properties) return misread(properties.error().text);
  plan.properties = std::move(*properties);
  plan.properties["group.id"] = *arguments.text("--group-id");
  if (!plan.pattern.empty()) plan.properties["share.acknowledgement.mode"] = "explicit";
  // If a reference cannot be resolved, Session::open() reports it.
  SettingReader reader(resolve_settings(plan.properties).value_or(Properties{}));
  plan.consumer = client::read_share_consumer(reader);
  if (reader.wrong()) return misread(wrong_setting(*reader.wrong(), plan.properties).error().text);
  return plan;
}

Json offsets_json(const client::GroupPartition& partition, const std::vector<Offset>& offsets) {
  return {{"topic", partition.topic}, {"partition", partition.index}, {"count", offsets.size()}, {"offsets", offsets}};
}

class VerifiableShareConsumer final : private client::ShareSink {
 public:
  VerifiableShareConsumer(Session& session, Plan plan)
      : session_(&session), plan_(std::move(plan)), consumer_(session.cluster(), plan_.consumer) {
    consumer_.on_acknowledged([this](const client::AcknowledgementResult& done) { print_acknowledged(done); });
  }

  // Empty if it was interrupted.
  std::optional<Outcome<void>> run() {
    print("startup_complete");
    if (!plan_.offset_reset.empty()) {
      const Outcome<void> changed = change_resource(*session_, {ConfigKind::group, plan_.consumer.group},
                                                    {{"share.auto.offset.reset", plan_.offset_reset}});
      if (!changed) return changed;
      print("offset_reset_strategy_set", {{"offsetResetStrategy", plan_.offset_reset}});
    }
    return session_->wait_unless_stopped(consume());
  }

  void finish() {
    io::TaskGroup closing(session_->reactor().ready());
    closing.spawn(close());
    session_->reactor().run_until([&closing] { return closing.size() == 0; }, close_wait);
    print("shutdown_complete");
  }

  void print(std::string_view name, const Json& fields = Json::object()) {
    print_event(session_->reactor().wall_now(), name, fields);
    flush_out();
  }

 private:
  io::Task<Outcome<void>> consume() {
    consumer_.subscribe({plan_.topic});
    while (plan_.messages < 0 || acknowledged_ < plan_.messages) {
      const auto count = co_await consumer_.poll(*this, session_->reactor().now() + poll_wait);
      if (!count) co_return std::unexpected(consumer_refusal(count.error()));
      if (*count == 0) continue;
      Json partitions = Json::array();
      for (auto& [partition, offsets] : std::exchange(polled_, {})) {
        std::ranges::sort(offsets);
        if (!plan_.pattern.empty()) acknowledge(partition, offsets);
        partitions.push_back(offsets_json(partition, offsets));
      }
      print("records_consumed", {{"count", *count}, {"partitions", partitions}});
      if (plan_.commit == CommitMode::async) consumer_.commit_async();
      if (plan_.commit == CommitMode::sync) (void)co_await consumer_.commit();  // the listener reports its errors
    }
    co_return Outcome<void>{};
  }

  io::Task<void> close() { (void)co_await consumer_.close(); }

  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched,
              const client::ShareDelivery& /*delivery*/) override {
    const records::Record& record = fetched.record;
    polled_[{source.topic, source.partition}].push_back(record.offset);
    if (plan_.prints_records)
      print_record_event(session_->reactor().wall_now(), source.topic, source.partition, record);
    return true;
  }

  void acknowledge(const client::GroupPartition& partition, const std::vector<Offset>& offsets) {
    std::map<Offset, std::size_t>& renewals = renewals_[partition];
    for (const Offset offset : offsets) {
      const auto renewed = renewals.extract(offset);
      const std::size_t skipped = renewed.empty() ? 0 : renewed.mapped();
      const AcknowledgeType type = plan_.pattern[(static_cast<std::size_t>(offset) + skipped) % plan_.pattern.size()];
      if (type == AcknowledgeType::renew) renewals[offset] = skipped + 1;
      (void)consumer_.acknowledge(partition, offset, type);  // cannot fail for a record of the last poll
    }
  }

  void print_acknowledged(const client::AcknowledgementResult& done) {
    std::vector<Offset> offsets;
    std::map<std::string, std::int64_t> by_type;
    for (const auto& [first, run] : done.acknowledgements.runs()) {
      if (run.type == AcknowledgeType::gap) continue;
      for (Offset offset = first; offset <= run.last; ++offset) offsets.push_back(offset);
      by_type[std::string(type_names.at(static_cast<std::size_t>(run.type)))] += run.last - first + 1;
    }
    if (offsets.empty()) return;
    Json fields = {{"count", offsets.size()},
                   {"partitions", Json::array({offsets_json(done.partition, offsets)})},
                   {"success", done.result.has_value()}};
    if (done.result) {
      acknowledged_ += std::ssize(offsets);
      if (!plan_.pattern.empty()) fields["ackTypeCounts"] = by_type;
    } else {
      const auto error = client::ConsumerError::of(done.result.error(), "Acknowledging " + done.partition.text());
      fields["error"] = consumer_refusal(error).text;
    }
    print("offsets_acknowledged", fields);
  }

  Session* session_;
  Plan plan_;
  std::int64_t acknowledged_ = 0;
  std::map<client::GroupPartition, std::vector<Offset>> polled_;
  std::map<client::GroupPartition, std::map<Offset, std::size_t>> renewals_;  // how often, of unfinished records
  client::ShareConsumer consumer_;
};

}  // namespace

int run_verifiable_share_consumer(std::span<const std::string> words) {
  return run_verifiable(program_rule, words, read_plan, [](Session& session, Plan plan) {
    VerifiableShareConsumer consumer(session, std::move(plan));
    const std::optional<Outcome<void>> done = consumer.run();
    if (!done) consumer.print("shutdown_requested");
    if (done && !*done)
      write_log(Weight::error, "Error during processing, terminating share consumer process: ",
                "org.apache.kafka.tools.VerifiableShareConsumer", done->error().as_thrown());
    consumer.finish();
    if (done) consumer.print("shutdown_requested");  // Apache's tool prints it whenever its process ends
    return done.has_value();
  });
}

}  // namespace highwater::tools
