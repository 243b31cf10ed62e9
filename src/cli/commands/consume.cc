#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/commands/blocked_readers.h"
#include "cli/commands/cli.h"
#include "cli/commands/held_records.h"
#include "cli/commands/key_separator.h"
#include "cli/commands/record_codec.h"
#include "cli/commands/start_offsets.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/tool_consumer.h"
#include "client/admin/call.h"
#include "client/consumer/topic_event.h"
#include "client/lag/lag_report.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/program/launcher/service_verbs.h"
#include "toolkit/command/progress.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array option_rules = {
    ArgumentRule{"topic", "", Takes::text, Need::required, "The topic to read."},
    ArgumentRule{"--keys", "-k", Takes::text, Need::none,
                 "Also print keys, with this separator between key and value."},
    ArgumentRule{"--partition", "-p", Takes::integer, Need::none, "Read only this partition. May be repeated."},
    ArgumentRule{"--offset", "", Takes::long_integer, Need::at_most_one_of, "Start at this offset of the partition."},
    ArgumentRule{
        "--since", "", Takes::text, Need::at_most_one_of,
        "Start at a time, such as 2026-01-31T09:00 (UTC unless a zone is given), or a duration ago, such as 15m."},
    ArgumentRule{"--last", "-l", Takes::long_integer, Need::at_most_one_of,
                 "Start this many records before the end of each partition."},
    ArgumentRule{"--new", "-n", Takes::nothing, Need::at_most_one_of, "Print only new records."},
    ArgumentRule{"--end", "-e", Takes::nothing, Need::none,
                 "Stop at the current end of the topic, or when the group has reached it."},
    ArgumentRule{"--count", "-c", Takes::long_integer, Need::none, "Stop after this many records."},
    ArgumentRule{"--group", "-g", Takes::text, Need::none,
                 "Join this consumer group and resume from its committed offsets."},
    ArgumentRule{"--committed", "", Takes::nothing, Need::none,
                 "Leave out aborted records, and stop before an open transaction (default, unless the client's file "
                 "sets isolation.level)."},
    ArgumentRule{"--uncommitted", "", Takes::nothing, Need::none,
                 "Also print the records of aborted and open transactions."},
    ArgumentRule{"--schema", "-s", Takes::nothing, Need::none, "Print records that have a registered schema as JSON."},
    ArgumentRule{
        "--decode", "-d", Takes::nothing, Need::none,
        "Print keys and values as the console shows them: by their schemas and with readable dates, or as JSON, "
        "MessagePack, Protobuf, text or hex."},
    ArgumentRule{"--find", "", Takes::text, Need::none,
                 "Print only records that have this text in the key, the value or a header, raw or decoded."},
    registry_rule,
    server_rule,
    config_rule,
    ArgumentRule{"--output", "-o", Takes::text, Need::none,
                 "Output format: table, which prints only the values, or json (default: table)."},
};
constexpr ProgramRule program_rule{"highwater consume",
                                   "Prints the records of a topic, from its beginning until ^C.\n"
                                   "highwater consume orders --last 10 --end\n"
                                   "highwater consume orders --find Köln --decode --end",
                                   option_rules,
                                   {}};

std::string text_of(ByteView bytes) { return {reinterpret_cast<const char*>(bytes.data()), bytes.size()}; }

// "NAME":TEXT. A JSON string cannot hold bytes that are not UTF-8, so those become base64, and NAME_encoding says so.
std::string bytes_member(std::string_view name, const records::Nullable& data) {
  if (!data.present) return fmt::format(R"("{}":null)", name);
  const std::string text = text_of(data.bytes);
  if (is_utf8(text)) return fmt::format(R"("{}":{})", name, json_line(Json(text)));
  return fmt::format(R"("{0}":"{1}","{0}_encoding":"base64")", name, crypto::encode_base64(text));
}

// With --end: how long a partition may be without a leader before it is left out. Elections take less.
constexpr Duration leaderless_max = Duration::from_seconds(3);
constexpr Duration group_check_interval = Duration::from_ms(500);

std::string partitions_text(const PartitionNames& partitions) {
  return client::lag::partitions_text({partitions.begin(), partitions.end()});
}

struct Plan {
  client::ConsumerOptions consumer;
  client::TopicSelection topics;
  std::optional<std::string> separator;
  std::optional<std::int64_t> count;
  bool stops_at_end = false;
  bool subscribes = true;              // or else it assigns `partitions`
  client::GroupPartitions partitions;  // with --end: those whose end has yet to be found
  Offsets starts;                      // empty without --offset, --since or --last
  PartitionNames held_back;            // with --end: those with committed records behind an open transaction
  Output output = Output::table;
  OutputCodec* codec = nullptr;  // with --schema, --decode or --find
  bool decodes = false;
};

using Decoded = OutputCodec::Decoded;

class Reader final : private client::RecordSink {
 public:
  Reader(Session& session, Plan plan)
      : session_(&session),
        cluster_(&session.cluster()),
        plan_(std::move(plan)),
        progress_(session.reactor(), "read", STDOUT_FILENO),
        consumer_(session, plan_.consumer) {}

  io::Task<Outcome<void>> run() {
    consumer_->report_topic_events(client::Consumer::Reporting::on);
    if (plan_.subscribes) consumer_->subscribe(plan_.topics);
    for (const client::GroupPartition& partition : plan_.partitions) {
      if (plan_.stops_at_end) {
        unfinished_.try_emplace(partition);
      } else {
        start_reading(partition);
      }
    }
    while (!has_count() && !(plan_.stops_at_end && unfinished_.empty())) {
      const Outcome<void> found = co_await find_ends();
      if (!found) co_return found;
      const Outcome<void> checked = co_await check_group_progress();
      if (!checked) co_return std::unexpected(session_->explain(checked.error(), "fetch"));
      const std::int64_t before = read_;
      const auto polled = co_await consumer_.poll(*this);
      if (!polled) co_return std::unexpected(polled.error());
      if (polled->kind == client::ConsumerEvent::Kind::topic) on_topic_event(polled->topic);
      progress_.tell(static_cast<std::uint64_t>(read_));
      if (!flush_out()) {
        if (errno == EPIPE) co_return Outcome<void>{};  // its reader has seen enough
        co_return terse(fmt::format("The output could not be written: {}", std::strerror(errno)));
      }
      if (refusal_) co_return std::unexpected(*refusal_);
      // It visits every partition, so it waits until the buffered records are printed.
      if (std::cmp_less(read_ - before, plan_.consumer.poll_records_max)) drop_finished();
    }
    if (!left_out_.empty())
      co_return terse(fmt::format("The output is incomplete: no leader for {}", fmt::join(left_out_, ", ")));
    if (has_missed_records_) co_return terse("The output is incomplete: records were removed before they were read");
    if (!plan_.held_back.empty() && !has_count())
      co_return terse(
          fmt::format("The output is incomplete: committed records may follow an open transaction in {}. Run the "
                      "command again when it has ended.",
                      partitions_text(plan_.held_back)));
    co_return plan_.codec == nullptr ? Outcome<void>{} : plan_.codec->check_complete();
  }
  bool finish() { return consumer_.close(); }

 private:
  struct Unfinished {
    Offset end = no_offset;
    Instant give_up_at = Instant::never();
    bool is_read_by_group = false;
  };

  bool has_count() const { return plan_.count && printed_ >= *plan_.count; }

  void start_reading(const client::GroupPartition& partition) {
    consumer_->assign({partition});
    if (const auto start = plan_.starts.find(partition); start != plan_.starts.end())
      (void)consumer_->seek(partition, start->second);  // it is assigned, and the offset is not negative
  }

  void on_topic_event(const client::TopicEvent& event) {
    using enum client::TopicEvent::Kind;
    if (event.kind == offset_missing || (event.kind == partitions_added && plan_.subscribes)) return;
    const auto found = unfinished_.find(event.partition);
    const bool is_gone = event.kind == deleted || event.kind == recreated;
    if (plan_.stops_at_end && !is_gone && (found == unfinished_.end() || event.kind == partitions_added)) return;
    // A group's offset may have been beyond the end from the start.
    const bool has_lost_end = is_gone || (event.kind == log_truncated && found != unfinished_.end() &&
                                          event.position.offset <= found->second.end);
    if (plan_.stops_at_end && has_lost_end) {
      refusal_ = terse("The output is incomplete: " + describe(event)).error();
      return;
    }
    if (plan_.stops_at_end && !plan_.consumer.group) has_missed_records_ = true;
    complain("{}{}.\n", describe(event), event.kind == partitions_added ? "; the new partitions are not read" : "");
  }

  // A partition is read as soon as its end is known, so one without a leader does not hold up the others.
  io::Task<Outcome<void>> find_ends() {
    if (!plan_.stops_at_end || plan_.partitions.empty() || cluster_->reactor().now() < next_lookup_)
      co_return Outcome<void>{};
    (void)co_await cluster_->refresh(plan_.topics.topics);  // a failure shows as missing leaders
    const client::ListedOffsets ends = co_await client::list_offsets(
        *cluster_, plan_.partitions, client::latest_timestamp, plan_.consumer.fetch.isolation);
    next_lookup_ = cluster_->reactor().now() + plan_.consumer.fetch.backoff;
    for (const auto& [partition, end] : ends) {
      if (end) {
        unfinished_[partition].end = *end;
        plan_.partitions.erase(partition);
        if (!plan_.subscribes) start_reading(partition);
      } else if (!is_retriable(classify(api::ApiKey::list_offsets, end.error()))) {
        co_return std::unexpected(consumer_refusal(
            client::ConsumerError::of(end.error(), "Looking up the end offset of " + to_text(partition))));
      }
    }
    co_return Outcome<void>{};
  }

  // Another member's partition is finished when it has no records, or when the group has committed its end.
  io::Task<Outcome<void>> check_group_progress() {
    if (!plan_.consumer.group || cluster_->reactor().now() < next_group_check_) co_return Outcome<void>{};
    client::GroupPartitions others;
    for (const auto& [partition, state] : unfinished_)
      if (state.end != no_offset && !consumer_->buffer().contains(partition)) others.insert(partition);
    if (others.empty()) co_return Outcome<void>{};
    const auto committed = co_await consumer_->committed(others);
    if (!committed) co_return std::unexpected(consumer_refusal(committed.error()));
    const client::ListedOffsets firsts =
        co_await client::list_offsets(*cluster_, others, client::earliest_timestamp, plan_.consumer.fetch.isolation);
    const client::ListedOffsets lasts =
        co_await client::list_offsets(*cluster_, others, client::latest_timestamp, client::Isolation::read_uncommitted);
    next_group_check_ = cluster_->reactor().now() + group_check_interval;
    for (const auto& [partition, first] : firsts) {
      Unfinished& state = unfinished_.at(partition);
      // An offset beyond the log's end is out of range: the member that gets the partition starts anew.
      const auto offset = committed->find(partition);
      state.is_read_by_group =
          first.value_or(no_offset) >= state.end || (offset != committed->end() && offset->second >= state.end &&
                                                     offset->second <= lasts.at(partition).value_or(no_offset));
    }
    co_return Outcome<void>{};
  }

  void drop_finished() {
    const Instant now = cluster_->reactor().now();
    for (auto each = unfinished_.begin(); each != unfinished_.end();) {
      auto& [partition, state] = *each;
      const bool has_leader = cluster_->leader(partition.topic, partition.index).has_value();
      state.give_up_at = has_leader ? Instant::never() : std::min(state.give_up_at, now + leaderless_max);
      const bool is_read =
          state.is_read_by_group || (state.end != no_offset && consumer_->buffer().contains(partition) &&
                                     consumer_->buffer().position(partition).value_or(no_offset) >= state.end);
      if (!is_read && now < state.give_up_at) {
        ++each;
        continue;
      }
      if (!is_read) left_out_.push_back(to_text(partition));
      if (plan_.partitions.erase(partition) == 0) (void)consumer_->pause({partition});
      each = unfinished_.erase(each);
    }
  }

  void begin(const client::FetchedBatches& source) override {
    const auto found = unfinished_.find({source.topic, source.partition});
    // A group commits what it skips, so it prints the newer records that came with the last ones.
    source_end_ = found == unfinished_.end() || plan_.consumer.group ? INT64_MAX : found->second.end;
  }
  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched) override {
    if (has_count()) return false;
    if (fetched.record.offset >= source_end_) return true;
    ++read_;
    const records::Record& record = fetched.record;
    const Outcome<std::optional<Decoded>> decoded = plan_.codec == nullptr
                                                        ? std::optional(Decoded{})
                                                        : plan_.codec->decode({source.topic, source.partition}, record);
    if (!decoded) {
      refusal_ = terse(fmt::format("Cannot decode {}-{} at offset {}: {}", source.topic, source.partition,
                                   record.offset, decoded.error().text))
                     .error();
      return false;
    }
    if (!*decoded) return true;
    if (++printed_ == 1 && !plan_.decodes && has_schema_id(as_text(record.value.bytes)) && isatty(STDOUT_FILENO) == 1)
      complain("These values seem to have a schema: --schema prints them as JSON, and --decode with readable dates.\n");
    write_out(plan_.output == Output::json ? json({source.topic, source.partition}, record, **decoded)
                                           : line(record, **decoded));
    return true;
  }
  static std::string bare(const records::Nullable& data, const std::optional<std::string>& decoded) {
    return decoded ? *decoded : data.present ? text_of(data.bytes) : "null";
  }
  // Decoded JSON is inserted as text, so that its numbers keep every digit.
  static std::string member(std::string_view name, const records::Nullable& data,
                            const std::optional<std::string>& decoded) {
    return decoded ? fmt::format(R"("{}":{})", name, *decoded) : bytes_member(name, data);
  }
  std::string line(const records::Record& record, const Decoded& decoded) const {
    const std::string value = bare(record.value, decoded.value);
    if (!plan_.separator) return value + '\n';
    return bare(record.key, decoded.key) + *plan_.separator + value + '\n';
  }
  static std::string json(const PartitionName& partition, const records::Record& record, const Decoded& decoded) {
    std::vector<std::string> headers;
    records::HeaderReader reader(record);
    while (const auto header = reader.next())
      headers.push_back(fmt::format("{{{},{}}}", bytes_member("key", {.bytes = header->key, .present = true}),
                                    bytes_member("value", header->value)));
    return fmt::format(R"({{"topic":{},"partition":{},"offset":{},"timestamp":{},{},{},"headers":[{}]}})",
                       json_line(Json(partition.topic)), partition.index, record.offset, record.timestamp,
                       member("key", record.key, decoded.key), member("value", record.value, decoded.value),
                       fmt::join(headers, ",")) +
           '\n';
  }

  Session* session_;
  client::Cluster* cluster_;
  Plan plan_;
  std::int64_t read_ = 0;
  std::int64_t printed_ = 0;
  std::map<client::GroupPartition, Unfinished> unfinished_;  // with --end
  std::vector<std::string> left_out_;
  bool has_missed_records_ = false;
  Instant next_lookup_;
  Instant next_group_check_;
  Offset source_end_ = INT64_MAX;
  std::optional<Refusal> refusal_;
  Progress progress_;
  ToolConsumer consumer_;
};

Outcome<PartitionNames> choose_partitions(const Arguments& arguments, const std::string& topic, std::size_t count) {
  PartitionNames chosen;
  for (const std::string& text : arguments.values("--partition")) {
    const std::int32_t index = whole_number<std::int32_t>(text).value_or(-1);
    if (index < 0 || std::cmp_greater_equal(index, count))
      return terse(fmt::format("Topic '{}' has no partition {}: its last one is {}.", topic, text, count - 1));
    chosen.insert({topic, index});
  }
  if (!chosen.empty()) return chosen;
  if (arguments.has("--offset") && count > 1)
    return terse(fmt::format("--offset needs --partition, because topic '{}' has {} partitions.", topic, count));
  for (std::int32_t index = 0; std::cmp_less(index, count); ++index) chosen.insert({topic, index});
  return chosen;
}

// Says where the output will stop or wait. A group reads the held records in its next run, so they are not awaited.
Outcome<void> check_open_transactions(Session& session, const PartitionNames& partitions, Plan& plan) {
  if (plan.consumer.fetch.isolation != client::Isolation::read_committed) return {};
  const Offsets high_watermarks = find_held_partitions(session, partitions);
  HeldRecords held{.open = admin::keys_of(high_watermarks), .incomplete = {}};
  if (!held.open.empty() && plan.stops_at_end && !plan.consumer.group) {
    HW_ASSIGN(held, await_held_records(session, high_watermarks, plan.consumer));
  }
  if (!held.open.empty() && plan.stops_at_end)
    complain("The output ends before an open transaction in {}.\n", partitions_text(held.open));
  warn_of_open_transactions(session, held.open);
  plan.held_back = std::move(held.incomplete);
  return {};
}

Outcome<Plan> read_plan(const Arguments& arguments, Target& target) {
  const std::string topic = *arguments.text("topic");
  const Outcome<Catalog> catalog = ask_catalog(*target.session);
  if (!catalog) return std::unexpected(catalog.error());
  const auto found = catalog->topics.find(topic);
  if (found == catalog->topics.end()) return unlisted_topic(*target.session, topic, names_of(*catalog));
  if (const Outcome<void> reached = reach_leaders(*target.session, topic); !reached)
    return std::unexpected(reached.error());
  if (const auto group = arguments.text("--group")) target.properties["group.id"] = *group;
  if (arguments.has("--committed") && arguments.has("--uncommitted"))
    return terse("--committed contradicts --uncommitted");
  if (arguments.has("--committed") || !target.properties.contains("isolation.level"))
    target.properties["isolation.level"] = "read_committed";
  if (arguments.has("--uncommitted")) target.properties["isolation.level"] = "read_uncommitted";
  const std::string reset = arguments.has("--new") ? "latest" : "earliest";
  if (const std::string given = std::exchange(target.properties["auto.offset.reset"], reset);
      !given.empty() && given != reset)
    complain(
        "The setting auto.offset.reset={} has no effect: this command reads from the beginning, or with --new from the "
        "end\n",
        given);
  Outcome<client::ConsumerOptions> consumer = read_consumer_settings(target.properties);
  if (!consumer) return std::unexpected(consumer.error());
  Plan plan{.consumer = std::move(*consumer),
            .separator = arguments.text("--keys").transform(unescape_separator),
            .count = arguments.long_integer("--count"),
            .stops_at_end = arguments.has("--end"),
            .output = target.output};
  plan.topics.topics = {topic};
  const bool chooses_records = arguments.has("--partition") || has_start_option(arguments);
  if (chooses_records && plan.consumer.group)
    return terse(
        "A group reads from its committed offsets, so --partition, --offset, --since and --last do not apply. To "
        "change its offsets, use highwater group reset.");
  plan.subscribes = plan.consumer.group || (!chooses_records && !plan.stops_at_end);
  HW_ASSIGN(PartitionNames partitions, choose_partitions(arguments, topic, found->second.leaders.size()));
  HW_TRY(check_open_transactions(*target.session, partitions, plan));
  if (plan.subscribes && !plan.stops_at_end) return plan;
  plan.partitions = std::move(partitions);
  HW_ASSIGN(plan.starts, find_start_offsets(*target.session, arguments, plan.partitions, plan.consumer));
  return plan;
}

bool needs_output_codec(const Arguments& arguments) {
  return arguments.has("--schema") || arguments.has("--decode") || arguments.has("--find");
}

Outcome<std::unique_ptr<OutputCodec>> output_codec_for(const Arguments& arguments, OpenCodec<OutputCodec> open_codec) {
  if (arguments.text("--find") == "") return terse("--find is empty: it takes the text to search for");
  if (needs_output_codec(arguments)) return open_codec(arguments);
  if (arguments.has("--registry")) return terse("--registry needs --schema, --decode or --find");
  return nullptr;
}

Outcome<int> work(const Arguments& arguments, OpenCodec<OutputCodec> open_codec) {
  if (const auto count = arguments.long_integer("--count"); count && *count < 0)
    return terse(fmt::format("--count/-c takes the number of records to read, not {}", *count));
  const auto codec = output_codec_for(arguments, open_codec);
  if (!codec) return std::unexpected(codec.error());
  Outcome<Target> target = open_target(arguments);
  if (!target) return std::unexpected(target.error());
  Outcome<Plan> plan = read_plan(arguments, *target);
  if (!plan) return std::unexpected(plan.error());
  plan->codec = codec->get();
  plan->decodes = arguments.has("--schema") || arguments.has("--decode");
  Session& session = *target->session;
  Interruption interruption(session.reactor());
  Reader reader(session, std::move(*plan));
  const auto done = session.wait_unless_stopped(reader.run());
  const bool is_committed = reader.finish();
  if (done && !*done) return std::unexpected(done->error());
  if (!done) return interruption.status();
  return is_committed ? success : failed;
}

}  // namespace

int run_consume(std::span<const std::string> words) { return run_consume_with(words, nullptr); }

int run_consume_with(std::span<const std::string> words, OpenCodec<OutputCodec> open_codec) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_person(program_rule, arguments.error());
  if (needs_output_codec(*arguments) && open_codec == nullptr) return program::exec_services("consume", words);
  const Outcome<int> status = work(*arguments, open_codec);
  return status ? *status : tell_person(status.error());
}

}  // namespace highwater::tools
