#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <nlohmann/json.hpp>

#include "client/consumer/fetched_records.h"
#include "foundation/base/whole_number.h"
#include "tools/cli/cli.h"
#include "tools/cli/progress.h"
#include "tools/cli/target.h"
#include "tools/frame/console.h"
#include "tools/frame/endings.h"
#include "tools/questions/offsets.h"
#include "tools/traffic/consumer_settings.h"
#include "tools/traffic/inbox.h"
#include "tools/traffic/interruption.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array rules = {
    ArgumentRule{"topic", "", Takes::text, Need::required, "What to read."},
    ArgumentRule{"--keys", "-k", Takes::text, Need::none, "Print keys too, and this between key and value."},
    ArgumentRule{"--new", "-n", Takes::nothing, Need::none, "Only records that come from now on."},
    ArgumentRule{"--end", "-e", Takes::nothing, Need::none, "Stop where the topic ended when the command began."},
    ArgumentRule{"--count", "-c", Takes::long_integer, Need::none, "Stop after this many records."},
    ArgumentRule{"--group", "-g", Takes::text, Need::none,
                 "Go on where this group stopped, and share the work with its members."},
    server_rule,
    config_rule,
    ArgumentRule{"--output", "-o", Takes::text, Need::none, "table (the bare values, default) or json."},
};
constexpr ProgramRule program{
    "highwater consume", "Prints the records of a topic, from its beginning until ^C.", rules, {}};

std::string text_of(ByteView bytes) { return {reinterpret_cast<const char*>(bytes.data()), bytes.size()}; }
Json json_of(const records::Nullable& value) { return value.present ? Json(text_of(value.bytes)) : Json(); }

struct Plan {
  InboxOptions inbox;
  std::optional<std::string> separator;
  std::optional<std::int64_t> count;
  std::optional<Offsets> ends;  // where to stop
  Output output = Output::table;
};

class Reader {
 public:
  Reader(Session& session, Plan plan)
      : plan_(std::move(plan)),
        progress_(session.reactor(), "read", STDOUT_FILENO),
        inbox_(session, std::move(plan_.inbox)) {}

  // False when what it prints does not arrive any more.
  io::Task<bool> run() {
    while (!is_enough()) {
      const Inbox::Polled polled = co_await inbox_.poll();
      for (const client::FetchedBatches& fetched : polled.result.fetched) print(fetched);
      progress_.tell(static_cast<std::uint64_t>(printed_));
      if (flush_out()) continue;
      if (errno != EPIPE)
        trouble_ = terse(fmt::format("The output could not be written: {}", std::strerror(errno))).error();
      co_return false;
    }
    co_return true;
  }
  // Nothing when its reader has seen enough.
  const std::optional<Refusal>& trouble() const { return trouble_; }
  io::Task<bool> finish() {
    const bool closed = co_await inbox_.close();
    co_return closed;
  }

 private:
  bool is_enough() const {
    if (plan_.count && printed_ >= *plan_.count) return true;
    return plan_.ends && std::ranges::all_of(*plan_.ends, [this](const auto& end) {
             return inbox_.consumer().position(end.first.topic, end.first.index) >= end.second;
           });
  }

  void print(const client::FetchedBatches& fetched) {
    client::FetchedRecords records(fetched, &shelf_);
    for (auto record = records.next(); record && *record; record = records.next()) {
      if (plan_.count && printed_ >= *plan_.count) return;
      const records::Record& one = (*record)->record;
      const PartitionName partition{fetched.topic, fetched.partition};
      if (plan_.ends)
        if (const auto end = plan_.ends->find(partition); end != plan_.ends->end() && one.offset >= end->second) return;
      ++printed_;
      write_out(plan_.output == Output::json ? json(partition, one) : line(one));
      inbox_.take(partition, one.offset + 1);
    }
  }
  std::string line(const records::Record& record) const {
    const std::string value = record.value.present ? text_of(record.value.bytes) : "null";
    if (!plan_.separator) return value + '\n';
    return (record.key.present ? text_of(record.key.bytes) : "null") + *plan_.separator + value + '\n';
  }
  static std::string json(const PartitionName& partition, const records::Record& record) {
    Json headers = Json::array();
    records::HeaderReader reader(record);
    while (const auto header = reader.next())
      headers.push_back(Json{{"key", text_of(header->key)}, {"value", json_of(header->value)}});
    return json_line(Json{{"topic", partition.topic},
                          {"partition", partition.index},
                          {"offset", record.offset},
                          {"timestamp", record.timestamp},
                          {"key", json_of(record.key)},
                          {"value", json_of(record.value)},
                          {"headers", headers}}) +
           '\n';
  }

  Plan plan_;
  std::int64_t printed_ = 0;
  std::optional<Refusal> trouble_;
  Progress progress_;
  compress::ContextShelf shelf_;
  mutable Inbox inbox_;
};

Outcome<Plan> read_plan(const Arguments& arguments, Target& target) {
  const std::string topic = *arguments.text("topic");
  const Outcome<Catalog> catalog = ask_catalog(*target.session);
  if (!catalog) return std::unexpected(catalog.error());
  const auto found = catalog->topics.find(topic);
  if (found == catalog->topics.end()) return unknown_name("topic", topic, names_of(*catalog));
  if (const Outcome<void> reached = reach_leaders(*target.session, topic); !reached)
    return std::unexpected(reached.error());
  if (const auto group = arguments.text("--group")) target.properties["group.id"] = *group;
  target.properties["auto.offset.reset"] = arguments.has("--new") ? "latest" : "earliest";
  Outcome<InboxOptions> inbox = read_consumer_settings(target.properties);
  if (!inbox) return std::unexpected(inbox.error());
  Plan plan{.inbox = std::move(*inbox),
            .separator = arguments.text("--keys"),
            .count = arguments.long_integer("--count"),
            .ends = {},
            .output = target.output};
  plan.inbox.topic = topic;
  if (!arguments.has("--end")) return plan;
  if (plan.inbox.group) return terse("--end and --group do not go together: other members may read the end.");
  PartitionNames partitions;
  for (const auto& [index, leader] : found->second.leaders) partitions.insert({topic, index});
  const Outcome<Offsets> ends = ask_all_offsets(*target.session, partitions, OffsetTime::latest);
  if (!ends) return std::unexpected(ends.error());
  plan.ends = *ends;
  return plan;
}

Outcome<int> work(const Arguments& arguments) {
  if (const auto count = arguments.long_integer("--count"); count && *count < 0)
    return terse(fmt::format("--count/-c takes the number of records to read, not {}", *count));
  Outcome<Target> target = open_target(arguments);
  if (!target) return std::unexpected(target.error());
  Outcome<Plan> plan = read_plan(arguments, *target);
  if (!plan) return std::unexpected(plan.error());
  Session& session = *target->session;
  Interruption interruption(session.reactor());
  Reader reader(session, std::move(*plan));
  const std::optional<bool> done = session.wait_unless_stopped(reader.run());
  session.limit_calls(Duration::from_seconds(5));
  session.wait(reader.finish());
  if (reader.trouble()) return std::unexpected(*reader.trouble());
  return done ? success : interruption.status();
}

}  // namespace

int run_consume(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program, words);
  if (!arguments) return tell_person(program, arguments.error());
  const Outcome<int> status = work(*arguments);
  return status ? *status : tell_person(status.error());
}

}  // namespace highwater::tools
