#include "tools/verifiable_consumer/verifiable_consumer.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "client/consumer/fetched_records.h"
#include "tools/frame/arguments.h"
#include "tools/frame/console.h"
#include "tools/frame/words.h"
#include "tools/traffic/consumer_settings.h"
#include "tools/traffic/events.h"
#include "tools/traffic/inbox.h"
#include "tools/traffic/verifiable.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array rules = {
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::required, "A server of the cluster."},
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic to read."},
    ArgumentRule{"--group-protocol", "", Takes::text, Need::none, "classic (default) or consumer."},
    ArgumentRule{"--group-remote-assignor", "", Takes::text, Need::none, "Accepted: the coordinator chooses."},
    ArgumentRule{"--group-id", "", Takes::text, Need::required, "The group."},
    ArgumentRule{"--group-instance-id", "", Takes::text, Need::none, "The name of a static member."},
    ArgumentRule{"--max-messages", "", Takes::integer, Need::none, "How many records to read (-1: until it is ended)."},
    ArgumentRule{"--session-timeout", "", Takes::integer, Need::none, "ms until a silent member is given up."},
    ArgumentRule{"--verbose", "", Takes::nothing, Need::none, "A line for each record."},
    ArgumentRule{"--enable-autocommit", "", Takes::nothing, Need::none,
                 "Commit now and then instead of after each poll."},
    ArgumentRule{"--reset-policy", "", Takes::text, Need::none, "earliest (default), latest or none."},
    ArgumentRule{"--assignment-strategy", "", Takes::text, Need::none,
                 "A class of Kafka's: RangeAssignor or CooperativeStickyAssignor."},
    ArgumentRule{"--consumer.config", "", Takes::text, Need::none, "The former name of --command-config."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A file of properties of the consumer."},
};
constexpr ProgramRule program{
    "verifiable-consumer", "Reads a topic as a member of a group and tells what happens as lines of JSON.", rules, {}};

struct Plan {
  InboxOptions inbox;
  Properties properties;
  std::int32_t messages = -1;
  bool tells_records = false;
  bool commits_itself = false;  // the inbox does, now and then
};

std::expected<Plan, Misread> read_plan(const Arguments& arguments) {
  auto properties = read_command_config(arguments, "--consumer.config");
  if (!properties) return std::unexpected(properties.error());
  (*properties)["group.id"] = *arguments.text("--group-id");
  (*properties)["group.protocol"] = arguments.text("--group-protocol").value_or("classic");
  (*properties)["auto.offset.reset"] = arguments.text("--reset-policy").value_or("earliest");
  const bool commits_itself = arguments.has("--enable-autocommit");
  (*properties)["enable.auto.commit"] = commits_itself ? "true" : "false";
  if (const auto id = arguments.text("--group-instance-id")) (*properties)["group.instance.id"] = *id;
  if (const auto strategy = arguments.text("--assignment-strategy"))
    (*properties)["partition.assignment.strategy"] = *strategy;
  if (const auto timeout = arguments.text("--session-timeout")) (*properties)["session.timeout.ms"] = *timeout;
  Outcome<InboxOptions> inbox = read_consumer_settings(*properties);
  if (!inbox) return misread(inbox.error().text);
  inbox->topic = *arguments.text("--topic");
  return Plan{.inbox = std::move(*inbox),
              .properties = std::move(*properties),
              .messages = arguments.integer("--max-messages").value_or(-1),
              .tells_records = arguments.has("--verbose"),
              .commits_itself = commits_itself};
}

Json text_or_null(const records::Nullable& value) { return value.present ? Json(as_text(value.bytes)) : Json(nullptr); }

class Reader {
 public:
  Reader(Session& session, Plan plan)
      : reactor_(&session.reactor()), plan_(std::move(plan)), inbox_(session, std::move(plan_.inbox)) {}

  io::Task<bool> run() {
    print_event(reactor_->wall_now(), "startup_complete");
    while (!is_enough()) {
      const Inbox::Polled polled = co_await inbox_.poll();
      tell_change(polled.change);
      std::map<PartitionName, Offset> taken;
      Json summaries = Json::array();
      std::int64_t polled_records = 0;
      for (const client::FetchedBatches& fetched : polled.result.fetched)
        polled_records += take(fetched, taken, summaries);
      if (polled_records == 0) continue;
      print_event(reactor_->wall_now(), "records_consumed", {{"count", polled_records}, {"partitions", summaries}});
      if (!plan_.commits_itself) {
        const auto committed = co_await inbox_.commit();
        tell_commit(taken, committed);
      }
      flush_out();
    }
    co_return true;
  }
  io::Task<bool> finish() {
    tell_change({.revoked = std::exchange(assigned_, {})});
    const bool closed = co_await inbox_.close();
    print_event(reactor_->wall_now(), "shutdown_complete");
    co_return closed;
  }
  void tell_stop() { print_event(reactor_->wall_now(), "shutdown_requested"); }

 private:
  bool is_enough() const { return plan_.messages >= 0 && count_ >= plan_.messages; }

  void tell_change(const client::GroupChange& change) {
    const auto tell = [this](std::string_view name, const client::GroupPartitions& partitions) {
      Json list = Json::array();
      for (const client::GroupPartition& one : partitions)
        list.push_back({{"topic", one.topic}, {"partition", one.index}});
      print_event(reactor_->wall_now(), name, {{"partitions", list}});
    };
    client::GroupPartitions gone = change.revoked;
    gone.insert(change.lost.begin(), change.lost.end());
    if (!gone.empty()) tell("partitions_revoked", gone);
    if (!change.added.empty()) tell("partitions_assigned", change.added);
    for (const client::GroupPartition& one : gone) assigned_.erase(one);
    assigned_.insert(change.added.begin(), change.added.end());
    if (!gone.empty() || !change.added.empty()) flush_out();
  }

  // How many records the poll brought, also beyond those wanted.
  std::int64_t take(const client::FetchedBatches& fetched, std::map<PartitionName, Offset>& taken, Json& summaries) {
    client::FetchedRecords records(fetched, &shelf_);
    Offset first = no_offset, last = no_offset;
    std::int64_t count = 0, polled = 0;
    for (auto record = records.next(); record && *record; record = records.next()) {
      ++polled;
      if (is_enough()) continue;
      const records::Record& one = (*record)->record;
      if (first == no_offset) first = one.offset;
      last = one.offset;
      ++count;
      ++count_;
      if (plan_.tells_records)
        print_event(reactor_->wall_now(), "record_data",
                    {{"key", text_or_null(one.key)},
                     {"value", text_or_null(one.value)},
                     {"topic", fetched.topic},
                     {"partition", fetched.partition},
                     {"offset", one.offset}});
    }
    if (count == 0) return polled;
    taken[{fetched.topic, fetched.partition}] = last + 1;
    inbox_.take({fetched.topic, fetched.partition}, last + 1);
    summaries.push_back({{"topic", fetched.topic},
                         {"partition", fetched.partition},
                         {"count", count},
                         {"minOffset", first},
                         {"maxOffset", last}});
    return polled;
  }

  void tell_commit(const std::map<PartitionName, Offset>& taken,
                   const client::ClientResult<Inbox::Committed>& committed) {
    Json offsets = Json::array();
    for (const auto& [partition, offset] : taken)
      offsets.push_back({{"topic", partition.topic}, {"partition", partition.index}, {"offset", offset}});
    std::string error;
    if (!committed) error = "The coordinator did not answer";
    if (committed)
      for (const auto& [partition, code] : *committed)
        if (code != api::ErrorCode::none) error = refused_by_broker(code).text;
    Json fields = {{"offsets", offsets}};
    if (!error.empty()) fields["error"] = error;
    fields["success"] = error.empty();
    print_event(reactor_->wall_now(), "offsets_committed", fields);
  }

  io::LinuxReactor* reactor_;
  Plan plan_;
  std::int64_t count_ = 0;
  client::GroupPartitions assigned_;
  compress::ContextShelf shelf_;
  Inbox inbox_;
};

}  // namespace

int run_verifiable_consumer(std::span<const std::string> words) {
  return run_verifiable(program, words, read_plan, [](Session& session, Plan plan) {
    Reader reader(session, std::move(plan));
    const std::optional<bool> done = session.wait_unless_stopped(reader.run());
    if (!done) reader.tell_stop();
    session.wait(reader.finish());
    if (done) reader.tell_stop();  // Apache's says it whenever its process ends
    return done.has_value();
  });
}

}  // namespace highwater::tools
