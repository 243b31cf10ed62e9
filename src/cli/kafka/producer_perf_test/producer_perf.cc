#include "cli/kafka/producer_perf_test/producer_perf.h"

#include <fmt/format.h>

#include <array>
#include <filesystem>

#include "cli/kafka/producer_perf_test/latencies.h"
#include "cli/record_io/interruption.h"
#include "cli/record_io/outbox.h"
#include "cli/record_io/pace.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/uuid.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/text_file.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::none, "The broker to connect to."},
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic to write to."},
    ArgumentRule{"--num-records", "", Takes::long_integer, Need::required, "How many records to write."},
    ArgumentRule{"--record-size", "", Takes::integer, Need::one_of, "The size of each record in bytes."},
    ArgumentRule{"--payload-file", "", Takes::text, Need::one_of,
                 "A file of values, from which each record's value is chosen at random."},
    ArgumentRule{"--payload-monotonic", "", Takes::nothing, Need::one_of, "Use increasing integers from 0 as values."},
    ArgumentRule{"--payload-delimiter", "", Takes::text, Need::none,
                 "The delimiter of the values in --payload-file (default: a newline)."},
    ArgumentRule{"--throughput", "", Takes::number, Need::required, "Maximum records per second; -1 for no limit."},
    ArgumentRule{"--producer-props", "", Takes::several, Need::none, "The former name of --command-property."},
    ArgumentRule{"--command-property", "", Takes::several, Need::none, "Producer properties, such as a=b c=d."},
    ArgumentRule{"--producer.config", "", Takes::text, Need::none, "The former name of --command-config."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A producer properties file."},
    ArgumentRule{"--print-metrics", "", Takes::nothing, Need::none, "Has no effect: this producer has no metrics."},
    ArgumentRule{"--transactional-id", "", Takes::text, Need::none,
                 "Write in transactions with this ID. If only --transaction-duration-ms is given, the ID is "
                 "'performance-producer-' followed by a random suffix."},
    ArgumentRule{"--transaction-duration-ms", "", Takes::long_integer, Need::none,
                 "Write in transactions, and commit each after this many ms (default: 3000)."},
    ArgumentRule{"--warmup-records", "", Takes::long_integer, Need::none,
                 "The number of initial records to exclude from the steady-state statistics (default: 0)."},
    ArgumentRule{"--reporting-interval", "", Takes::long_integer, Need::none,
                 "The interval between progress lines, in ms (default: 5000)."},
    ArgumentRule{"--record-key-range", "", Takes::integer, Need::none,
                 "The number of distinct keys, which are integers from 0."},
    ArgumentRule{"--key-distribution", "", Takes::text, Need::none,
                 "How keys are chosen: none, range (each key in turn) or random (default: none)."},
    ArgumentRule{"--random-seed", "", Takes::long_integer, Need::none,
                 "The seed of random keys and values (default: 0)."},
};
constexpr ProgramRule program_rule{
    "kafka-producer-perf-test", "This tool is used to verify the producer performance.", option_rules, {}};

constexpr Duration transaction_duration = Duration::from_seconds(3);

struct Plan {
  std::string topic;
  std::int64_t records = 0;
  std::int64_t warmup = 0;
  std::optional<std::int32_t> record_size;
  std::vector<std::string> payloads;
  double rate = -1;
  Duration interval;
  std::optional<Duration> transaction;  // that was asked for
  Properties properties;
  ProducerSettings settings;
  std::int32_t key_count = 0;  // 0: records have no key
  bool has_random_keys = false;
  std::uint64_t seed = 0;
};

std::unexpected<Misread> misread(std::string text) {
  return std::unexpected(Misread{.text = std::move(text), .usage = {}});
}

std::expected<void, Misread> check_key_options(const Arguments& arguments) {
  const std::string distribution = arguments.text("--key-distribution").value_or("none");
  if (distribution != "none" && distribution != "range" && distribution != "random")
    return misread(fmt::format("argument --key-distribution: invalid choice: '{}' (choose from {{none,range,random}})",
                               distribution));
  const std::optional<std::int32_t> range = arguments.integer("--record-key-range");
  if (range.value_or(1) <= 0) return misread("--record-key-range should be greater than zero.");
  if (distribution != "none" && !range)
    return misread("--record-key-range is required when --key-distribution is 'range' or 'random'.");
  if (distribution == "none" && range)
    return misread("--key-distribution must be 'range' or 'random' when --record-key-range is specified.");
  return {};
}

std::expected<void, Misread> check_options(const Arguments& arguments) {
  const std::int64_t records = *arguments.long_integer("--num-records");
  if (records <= 0) return misread("--num-records should be greater than zero.");
  if (arguments.long_integer("--warmup-records").value_or(0) >= records)
    return misread(
        "The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records.");
  if (arguments.integer("--record-size").value_or(1) <= 0) return misread("--record-size should be greater than zero.");
  if (!arguments.has("--bootstrap-server") && !arguments.has("--command-property") &&
      !arguments.has("--producer-props") && !arguments.has("--producer.config") && !arguments.has("--command-config"))
    return misread(
        "At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or "
        "--command-config "
        "must be specified.");
  if (arguments.has("--command-property") && arguments.has("--producer-props"))
    return misread("--command-property and --producer-props cannot be specified together.");
  if (arguments.has("--command-config") && arguments.has("--producer.config"))
    return misread("--command-config and --producer.config cannot be specified together.");
  if (arguments.long_integer("--transaction-duration-ms").value_or(1) <= 0)
    return misread("--transaction-duration-ms should be greater than zero.");
  if (arguments.long_integer("--reporting-interval").value_or(1) <= 0)
    return misread("--reporting-interval should be greater than zero.");
  return check_key_options(arguments);
}

Outcome<std::vector<std::string>> read_payloads(const Arguments& arguments) {
  std::vector<std::string> payloads;
  const auto path = arguments.text("--payload-file");
  if (!path) return payloads;
  say("Reading payloads from: {}\n", std::filesystem::absolute(*path).string());
  Outcome<std::string> text = read_text_file(*path);
  if (!text || text->empty())
    return thrown("java.lang.IllegalArgumentException", "File does not exist or empty file provided.");
  if (const Result<void> removed = remove_byte_order_mark(*text); !removed)
    return thrown("java.lang.IllegalArgumentException", fmt::format("{}: {}", *path, removed.error().text));
  std::string delimiter = arguments.text("--payload-delimiter").value_or("\n");
  if (delimiter == "\\n" || delimiter.empty()) delimiter = "\n";
  for (std::size_t begin = 0; begin < text->size();) {
    const std::size_t end = std::min(text->find(delimiter, begin), text->size());
    payloads.push_back(text->substr(begin, end - begin));
    if (delimiter == "\n" && payloads.back().ends_with('\r')) payloads.back().pop_back();
    begin = end + delimiter.size();
  }
  say("Number of records read: {}\n", payloads.size());
  return payloads;
}

Outcome<Plan> read_plan(const Arguments& arguments) {
  Outcome<std::vector<std::string>> payloads = read_payloads(arguments);
  if (!payloads) return std::unexpected(payloads.error());
  for (const auto& [former, name] :
       {std::pair<std::string_view, std::string_view>{"--producer-props", "--command-property"},
        {"--producer.config", "--command-config"}})
    if (arguments.has(former))
      say("Option {} has been deprecated and will be removed in a future version. Use {} instead.\n", former, name);
  Outcome<Properties> properties = read_command_config(
      arguments.text(arguments.has("--producer.config") ? "--producer.config" : "--command-config"));
  if (!properties) return std::unexpected(properties.error());
  for (const std::string& pair :
       arguments.values(arguments.has("--producer-props") ? "--producer-props" : "--command-property")) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos || equals + 1 == pair.size())
      return thrown("java.lang.IllegalArgumentException", "Invalid property: " + pair);
    properties->insert_or_assign(pair.substr(0, equals), pair.substr(equals + 1));
  }
  properties->try_emplace("client.id", "perf-producer-client");
  if (const auto servers = arguments.text("--bootstrap-server")) (*properties)["bootstrap.servers"] = *servers;
  if (const auto id = arguments.text("--transactional-id")) (*properties)["transactional.id"] = *id;
  const Outcome<ProducerSettings> settings = read_producer_settings(*properties);
  if (!settings) return std::unexpected(settings.error());
  std::optional<Duration> transaction;
  if (const auto ms = arguments.long_integer("--transaction-duration-ms")) transaction = Duration::from_ms(*ms);
  return Plan{.topic = *arguments.text("--topic"),
              .records = *arguments.long_integer("--num-records"),
              .warmup = std::max<std::int64_t>(arguments.long_integer("--warmup-records").value_or(0), 0),
              .record_size = arguments.integer("--record-size"),
              .payloads = std::move(*payloads),
              .rate = *arguments.number("--throughput"),
              .interval = Duration::from_ms(arguments.long_integer("--reporting-interval").value_or(5'000)),
              .transaction = transaction,
              .properties = std::move(*properties),
              .settings = *settings,
              .key_count = arguments.integer("--record-key-range").value_or(0),
              .has_random_keys = arguments.text("--key-distribution") == "random",
              .seed = static_cast<std::uint64_t>(arguments.long_integer("--random-seed").value_or(0))};
}

class Load final : private Outbox::Listener {
 public:
  Load(Session& session, Plan plan)
      : reactor_(&session.reactor()),
        plan_(std::move(plan)),
        random_(plan_.seed),
        all_(plan_.records, plan_.interval, Latencies::Part::all, reactor_->now()),
        outbox_(session, plan_.topic, plan_.settings, *this) {}

  io::Task<Outcome<void>> run() {
    Outcome<void> ready = co_await outbox_.need_transaction();
    if (plan_.warmup > 0)
      say("Warmup first {} records. Steady state results will print after the complete test summary.\n", plan_.warmup);
    Pace pace(*reactor_, plan_.rate);
    for (std::int64_t number = 0; ready && number < plan_.records; ++number) {
      if (plan_.warmup > 0 && number == plan_.warmup) {
        steady_.emplace(plan_.records - plan_.warmup, plan_.interval, Latencies::Part::steady_state, reactor_->now());
        all_.hush();
      }
      ready = co_await outbox_.need_transaction();
      if (!ready) break;
      client::Message message;
      message.value = payload(number);
      if (plan_.key_count > 0) message.key = key(number);
      co_await outbox_.send(std::move(message));
      ready = co_await outbox_.commit_after(plan_.transaction.value_or(transaction_duration));
      co_await pace.wait();
    }
    if (ready) ready = co_await outbox_.commit();
    co_await outbox_.drain();
    co_return ready;
  }
  void tell_total() {
    write_out(all_.total(reactor_->now()));
    if (steady_) write_out(steady_->total(reactor_->now()));
  }

 private:
  std::string key(std::int64_t number) {
    if (!plan_.has_random_keys) return std::to_string(number % plan_.key_count);
    return std::to_string(random_.below(static_cast<std::uint64_t>(plan_.key_count)));
  }
  std::string payload(std::int64_t number) {
    if (!plan_.payloads.empty()) return plan_.payloads[random_.below(plan_.payloads.size())];
    if (!plan_.record_size) return std::to_string(number);
    std::string text(static_cast<std::size_t>(*plan_.record_size), 'A');
    for (std::size_t at = 0; at < text.size();) {
      // A draw is enough for twelve letters.
      std::uint64_t draw = random_.next();
      for (int letters = 0; letters < 12 && at < text.size(); ++letters, draw /= 26)
        text[at++] = static_cast<char>('A' + draw % 26);
    }
    return text;
  }
  void ended(const Outbox::Sent& sent, const Outcome<Offset>& offset) override {
    if (!offset) return complain("{}\n", offset.error().as_thrown());
    const Instant now = reactor_->now();
    const std::string progress = all_.add(now - sent.at, sent.value_bytes, now);
    write_out(progress);
    if (steady_) write_out(steady_->add(now - sent.at, sent.value_bytes, now));
    if (!progress.empty()) flush_out();
  }

  io::LinuxReactor* reactor_;
  Plan plan_;
  Random random_;
  Latencies all_;
  std::optional<Latencies> steady_;
  Outbox outbox_;
};

Outcome<int> run_load(const Arguments& arguments) {
  Outcome<Plan> plan = read_plan(arguments);
  if (!plan) return std::unexpected(plan.error());
  const Connection connection{
      .servers = plan->properties["bootstrap.servers"], .properties = plan->properties, .creates_topics = true};
  const auto session = Session::open(connection);
  if (!session) return std::unexpected(session.error());
  std::string& transactional_id = plan->settings.transactions.id;
  Random& random = (*session)->reactor().random();
  if (plan->transaction && transactional_id.empty())
    transactional_id = "performance-producer-" + Uuid::from_halves(random.next(), random.next()).to_text();
  Interruption interruption((*session)->reactor());
  Load load(**session, std::move(*plan));
  const std::optional<Outcome<void>> done = (*session)->wait_unless_stopped(load.run());
  if (done && !*done) return std::unexpected(done->error());
  load.tell_total();
  return done ? success : interruption.status();
}

}  // namespace

int run_producer_perf_test(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments && words.empty())
    return tell_misread(program_rule, {.help = true, .text = arguments.error().usage, .usage = {}}, success);
  if (!arguments) return tell_misread(program_rule, arguments.error(), failed);
  if (const auto checked = check_options(*arguments); !checked)
    return tell_misread(program_rule, checked.error(), failed);
  const Outcome<int> status = run_load(*arguments);
  if (status) return *status;
  complain("Exception in thread \"main\" {}\n", status.error().as_thrown());
  return failed;
}

}  // namespace highwater::tools
