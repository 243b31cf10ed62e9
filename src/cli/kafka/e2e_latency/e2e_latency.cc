#include "cli/kafka/e2e_latency/e2e_latency.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/record_io/interruption.h"
#include "cli/record_io/outbox.h"
#include "cli/record_io/tool_consumer.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"topic", Takes::text, "topic",
               "REQUIRED: the topic to write to and read from. It is created if it does not exist."},
    OptionRule{"num-records", Takes::integer, "number", "REQUIRED: how many records to send, one after the other."},
    OptionRule{"producer-acks", Takes::text, "acks", "REQUIRED: the producer's acks, 1 or all."},
    OptionRule{"record-size", Takes::integer, "bytes", "REQUIRED: the size of each value in bytes."},
    OptionRule{"record-key-size", Takes::text_or_nothing, "bytes", "The size of each key in bytes (default: 0)."},
    OptionRule{"record-header-key-size", Takes::text_or_nothing, "bytes",
               "The size of each header key in bytes (default: 0)."},
    OptionRule{"record-header-size", Takes::text_or_nothing, "bytes",
               "The size of each header value in bytes (default: 0); -1 for null."},
    OptionRule{"num-headers", Takes::text_or_nothing, "number", "The number of headers in each record (default: 0)."},
    OptionRule{"command-config", Takes::text_or_nothing, "file",
               "A properties file for the producer and the consumer."},
};

constexpr std::string_view purpose_text =
    "This tool measures end-to-end latency in Kafka by sending messages and timing their reception.";
constexpr std::string_view places =
    "bootstrap-server topic num-records producer-acks record-size [optional] command-config";
constexpr std::array<std::string_view, 6> place_names = {"--bootstrap-server", "--topic",       "--num-records",
                                                         "--producer-acks",    "--record-size", "--command-config"};
constexpr Duration silence_max = Duration::from_seconds(60);

// The former command line had no names. Whoever only asks for help gets it.
Outcome<std::vector<std::string>> with_names(std::span<const std::string> words) {
  const bool named = std::ranges::any_of(words, [](const std::string& word) {
    return word == "--help" || word == "--version" || std::ranges::find(place_names, word) < place_names.end() - 1;
  });
  if (named || words.empty()) return std::vector<std::string>(words.begin(), words.end());
  if (words.size() != place_names.size() && words.size() != place_names.size() - 1)
    return terse(fmt::format("Invalid number of arguments. Expected 5 or 6 positional arguments, but got {}. Usage: {}",
                             words.size(), places));
  std::vector<std::string> result;
  for (std::size_t place = 0; place < words.size(); ++place) {
    result.emplace_back(place_names.at(place));
    result.push_back(words[place]);
  }
  say("WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named "
      "arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, "
      "--command-config\n");
  return result;
}

struct Plan {
  std::string topic;
  std::string acks;
  std::int32_t records = 0;
  std::int32_t value_bytes = 0;
  std::int32_t key_bytes = 0;
  std::int32_t headers = 0;
  std::int32_t header_key_bytes = 0;
  std::int32_t header_value_bytes = 0;
};

Outcome<Plan> read_plan(const Options& options) {
  const auto topic = options.text("topic"), acks = options.text("producer-acks");
  for (const auto* each : {&topic, &acks})
    if (!*each) return std::unexpected(each->error());
  Plan plan{.topic = **topic, .acks = **acks};
  if (plan.acks != "1" && plan.acks != "all")
    return misused(
        "Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or "
        "'all'.");
  struct Number {
    std::string_view name;
    std::int32_t* value;
    std::int32_t least;
    std::string_view must_be;
  };
  for (const auto& [name, value, least, must_be] :
       {Number{"num-records", &plan.records, 1, "a positive integer"},
        Number{"record-size", &plan.value_bytes, 0, "a non-negative integer"},
        Number{"record-key-size", &plan.key_bytes, 0, "a non-negative integer"},
        Number{"record-header-key-size", &plan.header_key_bytes, 0, "a non-negative integer"},
        Number{"record-header-size", &plan.header_value_bytes, -1,
               "a non-negative integer or -1 for null header value"},
        Number{"num-headers", &plan.headers, 0, "a non-negative integer"}}) {
    const auto number = options.integer(name);
    if (!number) return std::unexpected(number.error());
    *value = number->value_or(0);
    if (*value < least) return misused(fmt::format("Value for --{} must be {}.", name, must_be));
  }
  return plan;
}

Outcome<void> make_topic(Session& session, const std::string& name) {
  say("Topic \"{}\" does not exist. Will create topic with 1 partition(s) and replication factor = 1\n", name);
  const auto made = session.call(
      "createTopics", admin::create_topic(session.admin(), {.name = name, .partitions = 1, .replication_factor = 1}));
  if (made) return {};
  say("Creation of topic {} failed\n", name);
  return std::unexpected(at_run_time(in_execution(made.error())));
}

// Where the partitions of the topic end.
Outcome<Offsets> find_ends(Session& session, const std::string& topic) {
  for (Attempts attempts = session.attempts();;) {
    const Outcome<Catalog> catalog = ask_catalog(session, {topic});
    if (!catalog) return std::unexpected(catalog.error());
    const Catalog::Topic& found = catalog->topics.at(topic);
    PartitionNames partitions;
    for (const auto& [index, leader] : found.leaders)
      if (leader != no_node) partitions.insert({topic, index});
    if (!partitions.empty()) return ask_all_offsets(session, partitions, OffsetTime::latest);
    // A new topic is known a moment after it was made.
    if (!attempts.again()) return std::unexpected(refused_by_broker(api::ErrorCode::unknown_topic_or_partition));
  }
}

class Measurement final : private Outbox::Listener {
 public:
  Measurement(Session& session, Plan plan, const ProducerSettings& producer, const client::ConsumerOptions& consumer)
      : reactor_(&session.reactor()),
        plan_(std::move(plan)),
        random_(0),
        consumer_(session, consumer),
        outbox_(session, plan_.topic, producer, *this) {}

  io::Task<Outcome<void>> run(const Offsets& ends) {
    for (const auto& [partition, end] : ends) {
      consumer_->assign({{partition.topic, partition.index}});
      (void)consumer_->seek({partition.topic, partition.index}, end);
    }
    for (std::int32_t number = 0; number < plan_.records; ++number) {
      const client::Message message = next_message();
      const Instant begun = reactor_->now();
      co_await outbox_.send(message);
      co_await outbox_.drain();
      if (!delivered_) co_return std::unexpected(in_execution(delivered_.error()));
      const Outcome<void> received = co_await receive(message);
      if (!received) co_return received;
      const Duration latency = reactor_->now() - begun;
      if (number % 1000 == 0) say("{}\t{}\n", number, milliseconds(latency));
      flush_out();
      total_ = total_ + latency;
      latencies_.push_back(latency.ms());
    }
    co_return Outcome<void>{};
  }
  void tell_total() {
    if (latencies_.empty()) return;
    std::ranges::sort(latencies_);
    const auto share = [this](double part) {
      return latencies_[static_cast<std::size_t>(static_cast<double>(latencies_.size()) * part)];
    };
    say("Avg latency: {:.4f} ms\nPercentiles: 50th = {}, 99th = {}, 99.9th = {}\n",
        milliseconds(total_) / static_cast<double>(latencies_.size()), share(0.5), share(0.99), share(0.999));
  }

 private:
  static double milliseconds(Duration duration) { return static_cast<double>(duration.nanoseconds) / 1e6; }

  std::string letters(std::int32_t size) {
    return std::string(static_cast<std::size_t>(size), static_cast<char>('A' + random_.below(26)));
  }
  client::Message next_message() {
    client::Message message;
    message.key = letters(plan_.key_bytes);
    message.value = letters(plan_.value_bytes);
    for (std::int32_t header = 0; header < plan_.headers; ++header) {
      client::MessageHeader& added = message.headers.emplace_back(letters(plan_.header_key_bytes), std::nullopt);
      if (plan_.header_value_bytes >= 0) added.value = letters(plan_.header_value_bytes);
    }
    return message;
  }
  void ended(const Outbox::Sent& /*sent*/, const Outcome<Offset>& offset) override { delivered_ = offset; }

  struct Comparison final : client::RecordSink {
    explicit Comparison(const client::Message& message) : sent(&message) {}
    bool accept(const client::FetchedBatches& /*source*/, const client::FetchedRecord& fetched) override {
      ++count;
      same = same && equal(fetched.record, *sent);
      return true;
    }

    const client::Message* sent;
    std::size_t count = 0;
    bool same = true;
  };

  io::Task<Outcome<void>> receive(const client::Message& sent) {
    const Instant deadline = reactor_->now() + silence_max;
    Comparison received(sent);
    while (received.count == 0 && reactor_->now() < deadline) {
      const auto polled = co_await consumer_.poll(received);
      if (!polled) co_return std::unexpected(polled.error());
    }
    const std::size_t count = received.count;
    if (count == 0)
      co_return thrown("java.lang.RuntimeException",
                       fmt::format("poll() timed out before finding a result (timeout:[{}ms])", silence_max.ms()));
    if (!received.same)
      co_return thrown("java.lang.RuntimeException", "The message read did not match the message sent");
    if (count != 1)
      co_return thrown("java.lang.RuntimeException",
                       fmt::format("Only one result was expected during this test. We found [{}]", count));
    co_return Outcome<void>{};
  }
  static bool equal(const records::Nullable& read, const std::optional<std::string>& sent) {
    return read.present == sent.has_value() && (!sent || std::ranges::equal(read.bytes, as_bytes(*sent)));
  }
  static bool equal(const records::Record& read, const client::Message& sent) {
    if (!equal(read.key, sent.key) || !equal(read.value, sent.value)) return false;
    records::HeaderReader headers(read);
    for (const client::MessageHeader& header : sent.headers) {
      const auto next = headers.next();
      if (!next || !std::ranges::equal(next->key, as_bytes(header.key)) || !equal(next->value, header.value))
        return false;
    }
    return !headers.next();
  }

  io::LinuxReactor* reactor_;
  Plan plan_;
  Random random_;
  Duration total_;
  std::vector<std::int64_t> latencies_;  // ms
  Outcome<Offset> delivered_;
  ToolConsumer consumer_;
  Outbox outbox_;
};

Outcome<int> work(const Options& options, Plan plan) {
  Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  connection->properties["acks"] = plan.acks;
  connection->properties["linger.ms"] = "0";
  const Outcome<ProducerSettings> producer = read_producer_settings(connection->properties);
  if (!producer) return std::unexpected(producer.error());
  connection->properties.erase("group.id");  // it must not commit for anybody
  const auto consumer = read_consumer_settings(connection->properties);
  if (!consumer) return std::unexpected(consumer.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  const Outcome<Catalog> catalog = ask_catalog(**session, {plan.topic});
  if (!catalog) return std::unexpected(catalog.error());
  if (catalog->topics.at(plan.topic).error != api::ErrorCode::none)
    if (const Outcome<void> made = make_topic(**session, plan.topic); !made) return std::unexpected(made.error());
  const Outcome<Offsets> ends = find_ends(**session, plan.topic);
  if (!ends) return std::unexpected(ends.error());
  Interruption interruption((*session)->reactor());
  Measurement measurement(**session, std::move(plan), *producer, *consumer);
  const std::optional<Outcome<void>> done = (*session)->wait_unless_stopped(measurement.run(*ends));
  if (!done) return interruption.status();
  if (!*done) return std::unexpected(done->error());
  measurement.tell_total();
  return success;
}

}  // namespace

int run_e2e_latency(std::span<const std::string> arguments) {
  const Outcome<std::vector<std::string>> words = with_names(arguments);
  if (!words) return tell_thrown(words.error());
  const Outcome<Options> options = Options::read(option_rules, *words);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto given = need(*options, {"bootstrap-server", "topic", "num-records", "producer-acks", "record-size"});
      !given)
    return tell_usage(option_rules, given.error().text);
  Outcome<Plan> plan = read_plan(*options);
  if (!plan) return tell_refusal(option_rules, plan.error());
  const Outcome<int> status = work(*options, std::move(*plan));
  return status ? *status : tell_thrown(status.error());
}

}  // namespace highwater::tools
