#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/commands/cli.h"
#include "cli/commands/input_lines.h"
#include "cli/commands/record_codec.h"
#include "cli/commands/schema_check.h"
#include "cli/commands/segment_messages.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/outbox.h"
#include "cli/record_io/standard_input.h"
#include "client/admin/key_placement.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "common/program/launcher/service_verbs.h"
#include "common/protocol/api/internal_topics.h"
#include "toolkit/command/progress.h"
#include "toolkit/command/target.h"
#include "toolkit/formats/mapped_file.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    ArgumentRule{"topic", "", Takes::text, Need::required, "The topic to write to."},
    ArgumentRule{"--input", "", Takes::text, Need::none,
                 "What a line is: text, a value; json, a whole record as `consume --json` prints it; "
                 "or bytes, a value that may begin with a byte order mark (default: text)."},
    ArgumentRule{
        "--ignore", "", Takes::text, Need::none,
        "schema writes plain text to a topic that has a schema. With --input json, partition places the records by "
        "their keys, and timestamp gives them the current time. May be repeated."},
    ArgumentRule{"--keys", "-k", Takes::text, Need::none,
                 "Separator between key and value, such as ':' in 'key:value'; '\\t' is a tab."},
    ArgumentRule{"--header", "-H", Takes::text, Need::none,
                 "NAME=VALUE of a header for every record. May be repeated."},
    ArgumentRule{"--tombstones", "-Z", Takes::nothing, Need::none,
                 "With --keys: write an empty value as null, which deletes the key in a compacted topic."},
    ArgumentRule{"--schema", "-s", Takes::nothing, Need::none,
                 "Each line is JSON: encode values with the schema of the subject TOPIC-value, and keys with that of "
                 "TOPIC-key."},
    ArgumentRule{"--schema-version", "", Takes::integer, Need::none, "Version of the value schema (default: latest)."},
    ArgumentRule{"--message", "", Takes::text, Need::none,
                 "Protobuf message type of the value (default: the first in the schema)."},
    ArgumentRule{"--segment", "", Takes::text, Need::none,
                 "Instead of standard input, write the committed records of this log segment, or of a file in which a "
                 "broker saved records that it removed from a log."},
    ArgumentRule{"--partition", "-p", Takes::integer, Need::none,
                 "Partition for all records (default: chosen by each record's key)."},
    registry_rule,
    server_rule,
    config_rule,
    output_rule,
};
constexpr ProgramRule program_rule{"highwater produce",
                                   "Writes each line of standard input as a record.\n"
                                   "highwater produce orders -k '\\t' -H source=import < orders.tsv",
                                   option_rules,
                                   {}};

constexpr std::size_t line_bytes_max = 256 << 20;
constexpr Duration making_max = Duration::from_seconds(10);  // of a topic

class Placement {
 public:
  // `chosen` is that of --partition.
  Placement(std::string topic, std::int32_t partitions, std::optional<std::int32_t> chosen,
            std::optional<admin::KeyPlacement> keys)
      : topic_(std::move(topic)), partitions_(partitions), chosen_(chosen), keys_(std::move(keys)) {}

  Outcome<std::int32_t> partition_of(const InputRecord& record) {
    if (chosen_) return *chosen_;
    if (record.partition) return keep(*record.partition);
    if (!keys_ || !record.message.key) return client::any_partition;
    if (!std::exchange(has_warned_, true) && !keys_->warning().empty()) complain("{}\n", keys_->warning());
    return keys_->partition_of(*record.message.key).value_or(client::any_partition);
  }

 private:
  Outcome<std::int32_t> keep(std::int32_t partition) {
    if (partition < partitions_) return partition;
    // The records before it have kept their partitions, so placing this one by its key could separate equal keys.
    if (partitions_ > 1)
      return terse(
          fmt::format("topic '{}' has no partition {}. Add partitions, or place the records by their keys with "
                      "--ignore partition.",
                      shown(topic_), partition));
    if (!std::exchange(has_warned_, true))
      complain("Warning: topic '{}' has one partition, which gets the records of all partitions.\n", shown(topic_));
    return 0;
  }

  std::string topic_;
  std::int32_t partitions_;
  std::optional<std::int32_t> chosen_;
  std::optional<admin::KeyPlacement> keys_;
  bool has_warned_ = false;
};

class Writer final : private Outbox::Listener {
 public:
  Writer(Session& session, std::string topic, const ProducerSettings& settings, InputLines reader, Placement placement,
         SchemaCheck schemas, std::int64_t retained_since)
      : reader_(std::move(reader)),
        placement_(std::move(placement)),
        schemas_(std::move(schemas)),
        retained_since_(retained_since),
        uncommitted_(!settings.transactions.id.empty()),
        input_(session.reactor()),
        progress_(session.reactor(), "written", STDIN_FILENO),
        outbox_(session, std::move(topic), settings, *this) {}

  // With a transactional.id the whole input is one transaction.
  // `segment` replaces the standard input unless it is null.
  io::Task<bool> run(SegmentMessages* segment) {
    const Outcome<void> begun = co_await outbox_.need_transaction();
    if (!begun) refusal_ = begun.error();
    while (segment != nullptr && !refusal_) {
      std::optional<client::Message> message = segment->next();
      if (!message) break;
      InputRecord record{std::move(*message)};
      const std::int32_t partition = placement_.partition_of(record).value_or(client::any_partition);
      co_await outbox_.send(std::move(record.message), partition);
      progress_.tell(written_);
    }
    for (bool ended = segment != nullptr; !ended && !refusal_;) {
      const std::string chunk = co_await input_.next();
      ended = chunk.empty();
      lines_.add(chunk);
      if (ended) lines_.end();
      std::string line;
      while (!refusal_ && lines_.next(line)) {
        Outcome<std::optional<InputRecord>> read = read_placed(std::exchange(line, {}));
        if (!read) refusal_ = read.error();
        if (!read || !*read) continue;
        InputRecord& record = **read;
        const auto zero = record.timestamp ? Outbox::ZeroTime::kept : Outbox::ZeroTime::now;
        co_await outbox_.send(std::move(record.message), record.partition.value_or(client::any_partition), zero);
      }
      progress_.tell(written_);
      if (lines_.waiting() > line_bytes_max) refusal_ = terse("A line is longer than 256 MiB.").error();
    }
    co_await outbox_.drain();
    if (!refusal_) {
      const Outcome<void> committed = co_await outbox_.commit();
      if (!committed) refusal_ = committed.error();
      uncommitted_ = uncommitted_ && !committed;
    }
    const bool finished = co_await finish();
    co_return finished;
  }
  // What was read before ^C is still sent, unless it belongs to a transaction.
  io::Task<bool> finish() {
    co_await outbox_.abort();
    co_await outbox_.drain();
    progress_.end();
    co_return true;
  }

  std::uint64_t written() const { return uncommitted_ ? 0 : written_; }
  const std::optional<Refusal>& refusal() const { return refusal_; }

 private:
  Outcome<void> remove_mark(std::string& line) const {
    if (reader_.number() > 0 || reader_.format().kind == LineFormat::Kind::bytes) return {};
    const Result<void> removed = remove_byte_order_mark(line);
    if (removed) return {};
    return terse(
        fmt::format("The input cannot be read: {}. If it is binary, add --input bytes.", removed.error().text));
  }
  Outcome<std::optional<InputRecord>> read_placed(std::string line) {
    HW_TRY(remove_mark(line));
    HW_ASSIGN(std::optional<InputRecord> record, reader_.read(std::move(line)));
    if (!record) return std::nullopt;
    const Outcome<std::int32_t> partition = placement_.partition_of(*record);
    if (!partition) return at_line(partition.error());
    if (record->timestamp && *record->timestamp < retained_since_)
      return terse(
          fmt::format("Line {}: the record is older than the topic's retention.ms, so it would be deleted again. "
                      "Raise that setting, or add --ignore timestamp.",
                      reader_.number()));
    record->partition = *partition;
    record->message.timestamp = record->timestamp.value_or(0);
    if (const Outcome<void> checked = schemas_.check(record->message); !checked) return at_line(checked.error());
    return record;
  }
  std::unexpected<Refusal> at_line(const Refusal& refusal) const {
    return terse(fmt::format("Line {}: {}", reader_.number(), refusal.text));
  }
  void ended(const Outbox::Sent& /*sent*/, const Outcome<Offset>& offset) override {
    if (offset) {
      ++written_;
    } else if (!refusal_) {
      refusal_ = offset.error();
    }
  }

  InputLines reader_;
  Placement placement_;
  SchemaCheck schemas_;
  std::int64_t retained_since_;
  bool uncommitted_;
  StandardInput input_;
  LineSplitter lines_;
  Progress progress_;
  std::uint64_t written_ = 0;
  std::optional<Refusal> refusal_;
  Outbox outbox_;
};

// A user who may not describe the topic cannot tell whether it exists. Any other lacks the right to create it.
std::unexpected<Refusal> uncreated_topic(Session& session, const std::string& topic, api::ErrorCode code) {
  Outcome<Catalog> catalog = ask_catalog(session, {topic});
  const bool is_hidden = catalog && catalog->topics[topic].error == code;
  return refused_topic(session, topic, code, is_hidden ? "produce" : "createTopics");
}

// The brokers make a topic that is not there, if they may.
Outcome<void> find_topic(Session& session, const std::string& topic) {
  const Outcome<Catalog> catalog = ask_catalog(session);
  if (!catalog) return std::unexpected(catalog.error());
  if (catalog->topics.contains(topic)) return reach_leaders(session, topic);
  for (Attempts attempts(session.reactor(), making_max);;) {
    const std::vector<std::string> wanted(1, topic);
    const client::ClientResult<void> refreshed = session.wait(session.cluster().refresh(wanted));
    const client::TopicFacts* const facts = refreshed ? session.cluster().topic(topic) : nullptr;
    if (facts != nullptr && facts->error == api::ErrorCode::invalid_topic_exception)
      return terse(
          fmt::format("Invalid topic name '{}': use up to 249 letters, digits, '.', '_' and '-'", shown(topic)));
    if (facts != nullptr && facts->error == api::ErrorCode::none && !facts->partitions.empty()) break;
    if (facts != nullptr && client::classify(api::ApiKey::metadata, facts->error) == client::ErrorAction::fail)
      return uncreated_topic(session, topic, facts->error);
    if (!attempts.again()) return unknown_name("topic", topic, names_of(*catalog));
  }
  complain("Created topic '{}'.{}\n", shown(topic), nearest_name(topic, names_of(*catalog)));
  return reach_leaders(session, topic);
}

// Keys go where the topic's other producers put them, unless the user has chosen a partition or a partitioner.
Outcome<Placement> find_placement(const Arguments& arguments, const Target& target, const std::string& topic) {
  Session& session = *target.session;
  const std::optional<std::int32_t> partition = arguments.integer("--partition");
  const bool is_json = arguments.text("--input") == "json";
  std::int32_t partitions = 0;
  if (partition || is_json) {
    HW_ASSIGN(const Catalog catalog, ask_catalog(session, {topic}));
    if (const auto facts = catalog.topics.find(topic); facts != catalog.topics.end())
      partitions = static_cast<std::int32_t>(facts->second.leaders.size());
    if (const std::int32_t index = partition.value_or(0); index < 0 || index >= partitions)
      return terse(fmt::format("Topic '{}' has no partition {}", shown(topic), index));
  }
  const bool is_chosen = partition || target.properties.contains("partitioner.class") ||
                         target.properties.contains("partitioner.ignore.keys");
  if (is_chosen || (!is_json && !arguments.has("--keys") && !arguments.has("--segment")))
    return Placement(topic, partitions, partition, std::nullopt);
  return Placement(topic, partitions, partition, session.wait(admin::sample_key_placement(session.admin(), topic)));
}

// The earliest timestamp that the topic's retention keeps. It is 0 if all are kept, or if the settings are hidden.
std::int64_t find_retained_since(Session& session, const std::string& topic) {
  Properties settings;
  for (const ConfigEntry& entry :
       describe_resource(session, {ConfigKind::topic, topic}).value_or(std::vector<ConfigEntry>()))
    settings[entry.name] = entry.value.value_or("");
  const std::int64_t retention_ms = whole_number<std::int64_t>(settings["retention.ms"]).value_or(-1);
  const bool expires = retention_ms >= 0 && settings["cleanup.policy"].contains("delete") &&
                       settings["message.timestamp.type"] != "LogAppendTime";
  return expires ? std::max<std::int64_t>(io::read_wall().ms - retention_ms, 0) : 0;
}

bool needs_input_codec(const Arguments& arguments) {
  return arguments.has("--schema") || arguments.text("--input") == "json";
}

Outcome<std::unique_ptr<InputCodec>> input_codec_for(const Arguments& arguments, OpenCodec<InputCodec> open_codec) {
  for (const std::string_view option : {"--schema-version", "--message"})
    if (arguments.has(option) && !arguments.has("--schema")) return terse(fmt::format("{} needs --schema", option));
  if (!needs_input_codec(arguments)) return nullptr;
  return open_codec(arguments);
}

Outcome<int> work(const Arguments& arguments, OpenCodec<InputCodec> open_codec, SegmentMessages* segment) {
  HW_ASSIGN(LineFormat format, read_line_format(arguments));
  HW_ASSIGN(const std::unique_ptr<InputCodec> codec, input_codec_for(arguments, open_codec));
  const Outcome<Target> target = open_target(arguments, MissingTopics::made);
  if (!target) return std::unexpected(target.error());
  const Outcome<ProducerSettings> settings = read_producer_settings(target->properties);
  if (!settings) return std::unexpected(settings.error());
  const std::string topic = *arguments.text("topic");
  if (api::is_internal_topic(topic))
    return terse(fmt::format("'{}' is an internal topic: only brokers write to it", topic));
  SchemaCheck schemas;
  if (format.checks_schema) {
    HW_ASSIGN(schemas, SchemaCheck::open(arguments, target->servers));
  }
  if (const Outcome<void> found = find_topic(*target->session, topic); !found) return std::unexpected(found.error());
  HW_ASSIGN(Placement placement, find_placement(arguments, *target, topic));
  if (segment == nullptr && isatty(STDIN_FILENO) == 1)
    complain("Each line becomes a record of '{}'; press ^D to finish.\n", shown(topic));
  Session& session = *target->session;
  const bool keeps_timestamps = format.kind == LineFormat::Kind::json && format.keeps_timestamps;
  const std::int64_t retained_since = keeps_timestamps ? find_retained_since(session, topic) : 0;
  Interruption interruption(session.reactor());
  Writer writer(session, topic, *settings, InputLines(std::move(format), codec.get()), std::move(placement),
                std::move(schemas), retained_since);
  const bool done = session.wait_unless_stopped(writer.run(segment)).has_value();
  if (!done) session.wait(writer.finish());
  if (target->output == Output::json)
    write_out(json_line({{"topic", topic}, {"written", writer.written()}}) + '\n');
  else
    complain("{} record{} written to '{}'\n", writer.written(), writer.written() == 1 ? "" : "s", shown(topic));
  if (writer.refusal()) tell_person(*writer.refusal());
  const int status = !done ? interruption.status() : writer.refusal() ? failed : success;
  if (done && !writer.refusal()) return status;
  // A worker may sit in a read of the terminal: nobody waits for it.
  flush_out();
  _exit(status);
}

Outcome<int> work_from_segment(const Arguments& arguments, const std::string& path) {
  if (arguments.has("--keys") || arguments.has("--schema") || arguments.has("--header"))
    return terse("--segment writes records unchanged, and cannot be combined with --keys, --header and --schema");
  if (arguments.has("--input") || arguments.has("--registry"))
    return terse("--segment replaces the standard input, and cannot be combined with --input and --registry");
  const Outcome<MappedFile> file = MappedFile::open(path);
  if (!file) return terse(fmt::format("Cannot read '{}'", shown(path)));
  Outcome<SegmentMessages> segment = SegmentMessages::open(file->bytes());
  if (!segment) return terse(fmt::format("{} of '{}'; nothing was written", segment.error().text, shown(path)));
  if (segment->aborted() > 0) complain("Skipping {} records of aborted transactions.\n", segment->aborted());
  const Outcome<int> status = work(arguments, nullptr, &*segment);
  if (!status || *status != 0 || segment->undecided() == 0) return status;
  return terse(
      fmt::format("All committed records were written, but {} others were not: their transactions have no "
                  "marker in '{}', so they may have been aborted. Keep the file until you have checked them "
                  "with kafka-dump-log",
                  segment->undecided(), shown(path)));
}

}  // namespace

int run_produce(std::span<const std::string> words) { return run_produce_with(words, nullptr); }

int run_produce_with(std::span<const std::string> words, OpenCodec<InputCodec> open_codec) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_person(program_rule, arguments.error());
  if (needs_input_codec(*arguments) && open_codec == nullptr) return program::exec_services("produce", words);
  const std::optional<std::string> segment = arguments->text("--segment");
  const Outcome<int> status = segment ? work_from_segment(*arguments, *segment) : work(*arguments, open_codec, nullptr);
  return status ? *status : tell_person(status.error());
}

}  // namespace highwater::tools
