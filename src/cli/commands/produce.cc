#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <nlohmann/json.hpp>

#include "cli/commands/cli.h"
#include "cli/commands/key_separator.h"
#include "cli/commands/record_codec.h"
#include "cli/commands/segment_messages.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/outbox.h"
#include "cli/record_io/standard_input.h"
#include "client/admin/key_placement.h"
#include "common/foundation/base/try.h"
#include "common/program/launcher/service_verbs.h"
#include "common/protocol/api/internal_topics.h"
#include "toolkit/command/progress.h"
#include "toolkit/command/target.h"
#include "toolkit/formats/mapped_file.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    ArgumentRule{"topic", "", Takes::text, Need::required, "The topic to write to."},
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
constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";
constexpr Duration making_max = Duration::from_seconds(10);  // of a topic

struct LineFormat {
  std::optional<std::string> separator;
  bool has_tombstones = false;
  std::vector<client::MessageHeader> headers = {};
};

Outcome<LineFormat> read_line_format(const Arguments& arguments) {
  LineFormat format{arguments.text("--keys").transform(unescape_separator), arguments.has("--tombstones")};
  if (format.separator == "") return terse("--keys/-k is empty: it takes the text between key and value, such as ':'");
  if (format.has_tombstones && !format.separator) return terse("--tombstones needs --keys: a tombstone deletes a key");
  for (const std::string& header : arguments.values("--header")) {
    const auto pair = split_setting(header);
    if (!pair) return terse(fmt::format("A header must be NAME=VALUE, not '{}'.", shown(header)));
    format.headers.push_back({pair->first, pair->second});
  }
  return format;
}

struct Placement {
  std::int32_t partition = client::any_partition;  // of --partition
  std::optional<admin::KeyPlacement> keys = {};

  std::int32_t partition_of(const client::Message& message) const {
    return keys && message.key ? keys->partition_of(*message.key).value_or(partition) : partition;
  }
};

class Writer final : private Outbox::Listener {
 public:
  Writer(Session& session, std::string topic, LineFormat format, const ProducerSettings& settings, RecordCodec* codec)
      : format_(std::move(format)),
        codec_(codec),
        uncommitted_(!settings.transactions.id.empty()),
        input_(session.reactor()),
        progress_(session.reactor(), "written", STDIN_FILENO),
        outbox_(session, std::move(topic), settings, *this) {}

  // With a transactional.id the whole input is one transaction.
  // `segment` replaces the standard input unless it is null.
  io::Task<bool> run(SegmentMessages* segment, const Placement& placement) {
    const Outcome<void> begun = co_await outbox_.need_transaction();
    if (!begun) refusal_ = begun.error();
    while (segment != nullptr && !refusal_) {
      std::optional<client::Message> message = segment->next();
      if (!message) break;
      const std::int32_t partition = placement.partition_of(*message);
      co_await outbox_.send(std::move(*message), partition);
      progress_.tell(written_);
    }
    for (bool ended = segment != nullptr; !ended && !refusal_;) {
      const std::string chunk = co_await input_.next();
      ended = chunk.empty();
      if (ended) lines_.end();
      lines_.add(chunk);
      std::string line;
      while (!refusal_ && lines_.next(line)) {
        if (++line_number_ == 1 && line.starts_with(utf8_mark)) line.erase(0, utf8_mark.size());
        if (format_.has_tombstones && !line.contains(*format_.separator)) {
          refusal_ =
              terse(fmt::format("Line {} has no '{}' after its key.", line_number_, shown(*format_.separator))).error();
          break;
        }
        std::optional<client::Message> message = codec_ == nullptr ? message_of(line) : encode(line);
        if (!message) continue;
        const std::int32_t partition = placement.partition_of(*message);
        co_await outbox_.send(std::move(*message), partition);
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
  client::Message message_of(const std::string& line) {
    client::Message message;
    message.headers = format_.headers;
    const std::size_t end = format_.separator ? line.find(*format_.separator) : std::string::npos;
    if (end == std::string::npos) {
      if (format_.separator && !std::exchange(has_warned_of_separator_, true))
        complain("Warning: line {} has no '{}'. Such lines are written without a key.\n", line_number_,
                 shown(*format_.separator));
      message.value = line;
    } else {
      message.key = line.substr(0, end);
      message.value = line.substr(end + format_.separator->size());
      if (format_.has_tombstones && message.value->empty()) message.value.reset();
    }
    return message;
  }
  // Returns nothing for a blank line, and after setting refusal_.
  std::optional<client::Message> encode(const std::string& line) {
    if (line_number_ == 1 && (line.starts_with("\xFF\xFE") || line.starts_with("\xFE\xFF"))) {
      refusal_ = terse("The input is UTF-16: save it as UTF-8.").error();
      return std::nullopt;
    }
    if (line.find_first_not_of(" \t") == std::string::npos) return std::nullopt;
    client::Message message = message_of(line);
    if (!encode_part(RecordCodec::Part::key, message.key) || !encode_part(RecordCodec::Part::value, message.value))
      return std::nullopt;
    return message;
  }
  bool encode_part(RecordCodec::Part part, std::optional<std::string>& text) {
    if (!text) return true;
    auto bytes = codec_->encode(part, *text);
    if (bytes) {
      text = std::move(*bytes);
    } else {
      refusal_ = terse(fmt::format("Line {}{}: {}", line_number_, part == RecordCodec::Part::key ? ", key" : "",
                                   bytes.error().text))
                     .error();
    }
    return bytes.has_value();
  }
  void ended(const Outbox::Sent& /*sent*/, const Outcome<Offset>& offset) override {
    if (offset) {
      ++written_;
    } else if (!refusal_) {
      refusal_ = offset.error();
    }
  }

  LineFormat format_;
  bool has_warned_of_separator_ = false;
  RecordCodec* codec_;  // null without --schema
  std::uint64_t line_number_ = 0;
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

Outcome<std::int32_t> partition_of(const Arguments& arguments, Session& session, const std::string& topic) {
  const std::optional<std::int32_t> partition = arguments.integer("--partition");
  if (!partition) return client::any_partition;
  const Outcome<Catalog> catalog = ask_catalog(session, {topic});
  if (!catalog) return std::unexpected(catalog.error());
  const auto facts = catalog->topics.find(topic);
  if (facts == catalog->topics.end() || !facts->second.leaders.contains(*partition))
    return terse(fmt::format("Topic '{}' has no partition {}", shown(topic), *partition));
  return *partition;
}

// Keys go where the topic's other producers put them, unless the user has chosen a partition or a partitioner.
Outcome<Placement> find_placement(const Arguments& arguments, const Target& target, const std::string& topic) {
  Session& session = *target.session;
  HW_ASSIGN(const std::int32_t partition, partition_of(arguments, session, topic));
  const bool is_chosen = arguments.has("--partition") || target.properties.contains("partitioner.class") ||
                         target.properties.contains("partitioner.ignore.keys");
  if (is_chosen || (!arguments.has("--keys") && !arguments.has("--segment"))) return Placement{partition};
  Placement placement{partition, session.wait(admin::sample_key_placement(session.admin(), topic))};
  if (const std::string_view warning = placement.keys->warning(); !warning.empty()) complain("{}\n", warning);
  return placement;
}

Outcome<int> work(const Arguments& arguments, OpenCodec open_codec, SegmentMessages* segment) {
  HW_ASSIGN(LineFormat format, read_line_format(arguments));
  const auto codec = codec_for(arguments, open_codec);
  if (!codec) return std::unexpected(codec.error());
  const Outcome<Target> target = open_target(arguments, MissingTopics::made);
  if (!target) return std::unexpected(target.error());
  const Outcome<ProducerSettings> settings = read_producer_settings(target->properties);
  if (!settings) return std::unexpected(settings.error());
  const std::string topic = *arguments.text("topic");
  if (api::is_internal_topic(topic))
    return terse(fmt::format("'{}' is an internal topic: only brokers write to it", topic));
  if (const Outcome<void> found = find_topic(*target->session, topic); !found) return std::unexpected(found.error());
  HW_ASSIGN(const Placement placement, find_placement(arguments, *target, topic));
  if (segment == nullptr && isatty(STDIN_FILENO) == 1)
    complain("Each line becomes a record of '{}'; press ^D to finish.\n", shown(topic));
  Session& session = *target->session;
  Interruption interruption(session.reactor());
  Writer writer(session, topic, std::move(format), *settings, codec->get());
  const bool done = session.wait_unless_stopped(writer.run(segment, placement)).has_value();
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
  const Outcome<MappedFile> file = MappedFile::open(path);
  if (!file) return terse(fmt::format("Cannot read '{}'", shown(path)));
  Outcome<SegmentMessages> segment = SegmentMessages::open(file->bytes());
  if (!segment) return terse(fmt::format("{} of '{}'; nothing was written", segment.error().text, shown(path)));
  if (segment->uncommitted() > 0)
    complain("Skipping {} records of transactions without a commit marker in this file.\n", segment->uncommitted());
  return work(arguments, nullptr, &*segment);
}

}  // namespace

int run_produce(std::span<const std::string> words) { return run_produce_with(words, nullptr); }

int run_produce_with(std::span<const std::string> words, OpenCodec open_codec) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_person(program_rule, arguments.error());
  if (arguments->has("--schema") && open_codec == nullptr) return program::exec_services("produce", words);
  const std::optional<std::string> segment = arguments->text("--segment");
  const Outcome<int> status = segment ? work_from_segment(*arguments, *segment) : work(*arguments, open_codec, nullptr);
  return status ? *status : tell_person(status.error());
}

}  // namespace highwater::tools
