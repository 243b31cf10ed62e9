#include "cli/kafka/console_producer/console_producer.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <optional>

#include "cli/kafka/console_producer/line_reader.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/outbox.h"
#include "cli/record_io/standard_input.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/session.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"topic", Takes::text, "topic", "REQUIRED: the topic to write to."},
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"sync", Takes::nothing, "", "Wait for the acknowledgement of each message before sending the next."},
    OptionRule{"compression-codec", Takes::text_or_nothing, "codec",
               "The compression codec: none, gzip, snappy, lz4 or zstd. Without a value, gzip is used."},
    OptionRule{"batch-size", Takes::integer, "bytes", "The batch size in bytes (default: 16384)."},
    OptionRule{"message-send-max-retries", Takes::integer, "number",
               "Maximum retries of a batch (default: until delivery.timeout.ms)."},
    OptionRule{"retry-backoff-ms", Takes::long_integer, "ms", "The delay before a retry, in ms (default: 100)."},
    OptionRule{"timeout", Takes::long_integer, "ms",
               "How long a batch may wait for more messages, in ms (default: 1000)."},
    OptionRule{"request-required-acks", Takes::text, "acks",
               "The producer's acks: 0, 1, or -1 for all in-sync replicas (default: -1)."},
    OptionRule{"request-timeout-ms", Takes::integer, "ms", "The request timeout in ms (default: 1500)."},
    OptionRule{"metadata-expiry-ms", Takes::long_integer, "ms",
               "The interval between metadata refreshes, in ms (default: 300000)."},
    OptionRule{"max-block-ms", Takes::long_integer, "ms",
               "How long to wait for the topic's metadata, in ms (default: 60000)."},
    OptionRule{"max-memory-bytes", Takes::long_integer, "bytes",
               "Bytes of memory for undelivered messages (default: 33554432)."},
    OptionRule{"max-partition-memory-bytes", Takes::integer, "bytes", "The former name of --batch-size."},
    OptionRule{"line-reader", Takes::text, "class",
               "The line reader. Only org.apache.kafka.tools.LineMessageReader is supported."},
    OptionRule{"socket-buffer-size", Takes::integer, "bytes",
               "Has no effect: the operating system sizes socket buffers."},
    OptionRule{"property", Takes::text, "a=b", "The former name of --reader-property."},
    OptionRule{"reader-property", Takes::text, "a=b",
               "A line reader property: parse.key, key.separator, parse.headers, headers.delimiter, headers.separator, "
               "headers.key.separator, null.marker, ignore.error. May be repeated."},
    OptionRule{"reader-config", Takes::text, "file", "A file of line reader properties."},
    OptionRule{"producer-property", Takes::text, "a=b", "The former name of --command-property."},
    OptionRule{"command-property", Takes::text, "a=b", "A producer property. May be repeated."},
    OptionRule{"producer.config", Takes::text, "file", "The former name of --command-config."},
    OptionRule{"command-config", Takes::text, "file", "A producer properties file."},
};

constexpr std::string_view purpose_text = "This tool helps to read data from standard input and publish it to Kafka.";
constexpr std::string_view line_reader_class = "org.apache.kafka.tools.LineMessageReader";
constexpr std::string_view schema_properties_text =
    "A reader property: schema.registry.url, basic.auth.user.info; value.schema, value.schema.file or value.schema.id, "
    "value.refs, value.subject.name.strategy, and the same for the key; key.serializer, auto.register, "
    "use.latest.version, use.schema.id, normalize.schemas, parse.key, key.separator, parse.headers, null.marker. May "
    "be repeated.";
constexpr std::size_t line_bytes_max = std::size_t{256} << 20;

// An option, the property that it sets, and what holds where neither says anything.
struct Mapping {
  std::string_view option;
  std::string_view key;
  std::string_view otherwise;
};
constexpr std::array<Mapping, 10> mappings = {{{"timeout", "linger.ms", "1000"},
                                               {"request-required-acks", "acks", "-1"},
                                               {"request-timeout-ms", "request.timeout.ms", "1500"},
                                               {"retry-backoff-ms", "retry.backoff.ms", "100"},
                                               {"batch-size", "batch.size", "16384"},
                                               {"max-block-ms", "max.block.ms", "60000"},
                                               {"message-send-max-retries", "retries", ""},
                                               {"metadata-expiry-ms", "metadata.max.age.ms", ""},
                                               {"max-memory-bytes", "buffer.memory", ""},
                                               {"socket-buffer-size", "send.buffer.bytes", ""}}};

// Which of two names of one option was used.
std::string_view used(const Options& options, std::string_view name, std::string_view former) {
  return options.has(former) ? former : name;
}

bool has_port(std::string_view servers) {
  return !servers.empty() && std::ranges::all_of(split(servers, ','), [](std::string_view server) {
    const std::size_t colon = server.rfind(':');
    return colon != std::string_view::npos && whole_number<std::uint16_t>(trimmed(server.substr(colon + 1)));
  });
}

Outcome<void> check_options(const Options& options, bool has_schemas) {
  if (auto given = need(options, {"topic"}); !given) return given;
  struct Renamed {
    std::string_view name, former;
  };
  constexpr std::array<Renamed, 3> renamed = {{{"command-config", "producer.config"},
                                               {"command-property", "producer-property"},
                                               {"reader-property", "property"}}};
  for (const Renamed& each : renamed)
    if (options.count({each.name, each.former}) == 2)
      return misused(fmt::format("Options --{} and --{} cannot be specified together.", each.name, each.former));
  for (const Renamed& each : {renamed[1], renamed[0], renamed[2]})
    if (options.has(each.former) && !(has_schemas && each.former == "property"))
      say("Warning: --{} is deprecated and will be removed in a future version. Use --{} instead.\n", each.former,
          each.name);
  if (options.has("max-partition-memory-bytes"))
    say("Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use --batch-size "
        "instead.\n");
  const auto servers = options.text("bootstrap-server");
  if (!servers) return std::unexpected(servers.error());
  if (!*servers || trimmed(**servers).empty()) return misused("Error while validating the bootstrap address\n");
  if (!has_port(**servers)) return misused("Please provide valid host:port like host1:9091,host2:9092\n");
  return {};
}

Outcome<Properties> read_properties(const Options& options) {
  const auto file = options.text(used(options, "command-config", "producer.config"));
  if (!file) return std::unexpected(file.error());
  Outcome<Properties> properties = read_command_config(*file);
  if (!properties) return properties;
  for (auto& [key, value] : parse_pairs(options.values(used(options, "command-property", "producer-property"))))
    properties->insert_or_assign(key, value);
  properties->try_emplace("client.id", "console-producer");
  const std::vector<std::string> codec = options.values("compression-codec");
  if (options.has("compression-codec"))
    (*properties)["compression.type"] = codec.empty() || codec.front().empty() ? "gzip" : codec.front();
  for (const Mapping& each : mappings) {
    const auto value = options.text(each.option);
    if (!value) return std::unexpected(value.error());
    if (*value) {
      properties->insert_or_assign(std::string(each.key), **value);
    } else if (!each.otherwise.empty()) {
      properties->try_emplace(std::string(each.key), each.otherwise);
    }
  }
  if (options.has("max-partition-memory-bytes"))
    (*properties)["batch.size"] = options.values("max-partition-memory-bytes").front();
  return properties;
}

struct Reader {
  LineReader lines;
  std::unique_ptr<MessageEncoder> encoder = {};  // only with schemas
};

Outcome<Reader> read_reader(const Options& options, const SchemaProducer* schemas, const Properties& client) {
  const auto wanted = options.text("line-reader"), file = options.text("reader-config");
  if (!wanted) return std::unexpected(wanted.error());
  if (*wanted && **wanted != (schemas != nullptr ? schemas->reader_class : line_reader_class))
    return thrown("java.lang.ClassNotFoundException", **wanted);
  if (!file) return std::unexpected(file.error());
  Outcome<Properties> properties = read_command_config(*file);
  if (!properties) return std::unexpected(properties.error());
  for (auto& [key, value] : parse_pairs(options.values(used(options, "reader-property", "property"))))
    properties->insert_or_assign(key, value);
  Reader reader;
  HW_ASSIGN(reader.lines, LineReader::make(*properties));
  if (schemas == nullptr) return reader;
  std::erase_if(*properties, [](const auto& entry) { return LineReader::is_property(entry.first); });
  HW_TRY(schemas->find_registry(options.values("bootstrap-server").front(), client, *properties));
  HW_ASSIGN(reader.encoder, schemas->open(options.values("topic").front(), reader.lines, *properties));
  return reader;
}

void log_failure(const std::string& topic, const Outbox::Sent& sent, const Refusal& refusal) {
  write_log(Weight::error,
            fmt::format("Error when sending message to topic {} with key: {}, value: {} bytes with error:", topic,
                        sent.key_bytes == 0 ? "null" : fmt::format("{} bytes", sent.key_bytes), sent.value_bytes),
            "org.apache.kafka.clients.producer.internals.ErrorLoggingCallback", refusal.as_thrown());
}

// Reads until the end of stdin, or until something cannot go on.
class Copier final : private Outbox::Listener {
 public:
  Copier(Session& session, std::string topic, Reader reader, const ProducerSettings& settings, bool one_by_one)
      : topic_(std::move(topic)),
        reader_(std::move(reader)),
        one_by_one_(one_by_one),
        prompts_(isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1),
        input_(session.reactor()),
        outbox_(session, topic_, settings, *this) {}

  // With a transactional.id the whole input is one transaction.
  io::Task<Outcome<void>> run() {
    const Outcome<void> begun = co_await outbox_.need_transaction();
    if (!begun) co_return begun;
    for (bool ended = false; !ended && !refusal_;) {
      prompt();
      std::string chunk = co_await input_.next();
      ended = chunk.empty();
      if (ended) lines_.end();
      lines_.add(chunk);
      std::string line;
      while (!refusal_ && lines_.next(line)) {
        co_await send(std::move(line));
      }
      if (lines_.waiting() > line_bytes_max)
        co_return thrown("org.apache.kafka.common.KafkaException", "A line is longer than 256 MiB");
    }
    co_await outbox_.drain();
    if (refusal_) co_return std::unexpected(*refusal_);
    Outcome<void> committed = co_await outbox_.commit();
    co_return committed;
  }
  io::Task<bool> finish() {
    co_await outbox_.abort();
    co_await outbox_.drain();
    co_return true;
  }

 private:
  void ended(const Outbox::Sent& sent, const Outcome<Offset>& offset) override {
    if (!offset && one_by_one_ && !refusal_) refusal_ = in_execution(offset.error());
    if (!offset && !one_by_one_) log_failure(topic_, sent, offset.error());
  }
  void prompt() {
    if (!prompts_) return;
    write_out(">");
    flush_out();
  }
  Outcome<client::Message> read_message(std::string line) {
    if (const Result<void> removed = reader_.lines.line_number() == 0 ? remove_byte_order_mark(line) : Result<void>();
        !removed)
      return thrown("org.apache.kafka.common.KafkaException", "The input cannot be read: " + removed.error().text);
    Outcome<client::Message> message = reader_.lines.read(line);
    if (!message || !reader_.encoder) return message;
    const Outcome<void> encoded = reader_.encoder->encode(*message);
    if (encoded) return message;
    return thrown(encoded.error().type,
                  fmt::format("Stopped at line {}: {}", reader_.lines.line_number(), encoded.error().text));
  }
  io::Task<void> send(std::string line) {
    Outcome<client::Message> message = read_message(std::move(line));
    if (!message) {
      refusal_ = message.error();
      co_return;
    }
    co_await outbox_.send(std::move(*message));
    if (one_by_one_) co_await outbox_.drain();
  }

  std::string topic_;
  Reader reader_;
  bool one_by_one_;
  bool prompts_;
  StandardInput input_;
  LineSplitter lines_;
  std::optional<Refusal> refusal_;
  Outbox outbox_;
};

int tell_trace(const Refusal& refusal) {
  complain("{}\n", refusal.as_thrown());
  return failed;
}

int copy(const Options& options, const SchemaProducer* schemas) {
  Outcome<Properties> properties = read_properties(options);
  if (!properties) return tell_trace(properties.error());
  Outcome<Reader> reader = read_reader(options, schemas, *properties);
  if (!reader) return tell_trace(reader.error());
  const Outcome<ProducerSettings> settings = read_producer_settings(*properties);
  if (!settings) return tell_trace(settings.error());
  const Connection connection{.servers = options.values("bootstrap-server").front(),
                              .properties = std::move(*properties),
                              .creates_topics = true};
  const auto session = Session::open(connection);
  if (!session) return tell_trace(session.error());
  const auto topic = options.text("topic");
  if (!topic) return tell_trace(topic.error());

  Interruption interruption((*session)->reactor());
  Copier copier(**session, **topic, std::move(*reader), *settings, options.has("sync"));
  const std::optional<Outcome<void>> done = (*session)->wait_unless_stopped(copier.run());
  if (!done) {
    // What was read before ^C is still sent. A worker may sit in a read of the terminal: nobody waits for it.
    (*session)->wait(copier.finish());
    flush_out();
    _exit(interruption.status());
  }
  if (*done) return success;
  (*session)->wait(copier.finish());
  tell_trace(done->error());
  flush_out();
  _exit(failed);
}

int run_producer(OptionRules rules, std::span<const std::string> arguments, const SchemaProducer* schemas) {
  const Outcome<Options> options = Options::read(rules, arguments);
  if (!options) return tell_usage(rules, options.error().text);
  if (const auto ended = help_or_version(*options, schemas != nullptr ? schemas->purpose : purpose_text)) return *ended;
  if (const Outcome<void> checked = check_options(*options, schemas != nullptr); !checked)
    return tell_refusal(rules, checked.error());
  return copy(*options, schemas);
}

}  // namespace

int run_console_producer(std::span<const std::string> arguments) {
  return run_producer(option_rules, arguments, nullptr);
}

int run_schema_producer(std::span<const std::string> arguments, const SchemaProducer& schemas) {
  auto rules = option_rules;
  for (OptionRule& rule : rules) {
    if (rule.name == "line-reader") rule.meaning = schemas.reader_class;
    if (rule.name == "reader-property") rule.meaning = "An alias of --property.";
    if (rule.name == "property") rule.meaning = schema_properties_text;
  }
  // Confluent's releases before 8.0 have this name, and so do most guides.
  std::vector<std::string> words(arguments.begin(), arguments.end());
  for (std::string& word : words)
    if (word == "--broker-list" || word.starts_with("--broker-list="))
      word.replace(0, word.find('='), "--bootstrap-server");
  return run_producer(rules, words, &schemas);
}

}  // namespace highwater::tools
