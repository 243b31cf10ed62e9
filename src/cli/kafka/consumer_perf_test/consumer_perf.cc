#include "cli/kafka/consumer_perf_test/consumer_perf.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <array>
#include <limits>

#include "cli/record_io/interruption.h"
#include "cli/record_io/producer_settings.h"
#include "cli/record_io/tool_consumer.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"topic", Takes::text, "topic", "The topic to read."},
    OptionRule{"include", Takes::text, "expression", "A regular expression for the topics to read."},
    OptionRule{"group", Takes::text, "group", "Read as a member of this group."},
    OptionRule{"fetch-size", Takes::integer, "bytes",
               "Maximum bytes per partition in a fetch response (default: 1048576)."},
    OptionRule{"command-property", Takes::text, "a=b", "A consumer property. May be repeated."},
    OptionRule{"from-latest", Takes::nothing, "", "Start at the latest offset if there is no committed offset."},
    OptionRule{"socket-buffer-size", Takes::integer, "bytes",
               "Has no effect: the operating system sizes socket buffers."},
    OptionRule{"consumer.config", Takes::text, "file", "The former name of --command-config."},
    OptionRule{"command-config", Takes::text, "file", "A consumer properties file."},
    OptionRule{"print-metrics", Takes::nothing, "", "Has no effect: this consumer has no metrics."},
    OptionRule{"show-detailed-stats", Takes::nothing, "",
               "Print statistics for each reporting interval instead of once at the end."},
    OptionRule{"timeout", Takes::long_integer, "ms", "Exit if no record arrives for this many ms (default: 10000)."},
    OptionRule{"messages", Takes::long_integer, "number", "The former name of --num-records."},
    OptionRule{"num-records", Takes::long_integer, "number", "REQUIRED: how many records to read."},
    OptionRule{"reporting-interval", Takes::long_integer, "ms",
               "The interval of --show-detailed-stats, in ms (default: 5000)."},
    OptionRule{"date-format", Takes::text, "pattern", "The format of times (default: yyyy-MM-dd HH:mm:ss:SSS)."},
    OptionRule{"hide-header", Takes::nothing, "", "Do not print the column headers."},
};

constexpr std::string_view purpose_text = "This tool is used to verify the consumer performance.";
constexpr double mebibyte = 1024.0 * 1024.0;

Outcome<void> check_options(const Options& options) {
  if (auto given = need(options, {"bootstrap-server"}); !given) return given;
  if (auto one = need_one_of(options, {"topic", "include"}); !one) return one;
  if (auto one = need_one_of(options, {"messages", "num-records"}); !one) return one;
  if (auto alone = exclude(options, "consumer.config", {"command-config"}); !alone) return alone;
  if (options.has("messages")) say("Warning: --messages is deprecated. Use --num-records instead.\n");
  if (options.has("consumer.config")) say("Warning: --consumer.config is deprecated. Use --command-config instead.\n");
  return {};
}

// The letters of Java's SimpleDateFormat that make up dates and times; the rest stands as it is.
std::string date_text(std::string_view pattern, WallTime time) {
  const std::time_t seconds = time.ms / 1000;
  std::tm local{};
  localtime_r(&seconds, &local);
  std::string text;
  for (std::size_t at = 0; at < pattern.size();) {
    const char letter = pattern[at];
    const std::size_t end = std::min(pattern.find_first_not_of(letter, at), pattern.size());
    const std::size_t width = end - at;
    at = end;
    const std::int64_t value = letter == 'y'   ? local.tm_year + 1900
                               : letter == 'M' ? local.tm_mon + 1
                               : letter == 'd' ? local.tm_mday
                               : letter == 'H' ? local.tm_hour
                               : letter == 'm' ? local.tm_min
                               : letter == 's' ? local.tm_sec
                               : letter == 'S' ? time.ms % 1000
                                               : -1;
    text += value < 0 ? std::string(width, letter) : fmt::format("{:0{}}", value, width);
  }
  return text;
}

struct Amount {
  std::int64_t records = 0;
  std::uint64_t bytes = 0;
};

std::string rate_text(double amount, double ms) {
  const double rate = amount / (ms / 1000);
  if (rate != rate) return "NaN";
  return rate == std::numeric_limits<double>::infinity() ? "Infinity" : fmt::format("{:.4f}", rate);
}

struct Plan {
  client::ConsumerOptions consumer;
  client::TopicSelection topics;
  Properties properties;
  std::int64_t records = 0;
  Duration silence_max;
  Duration interval;
  std::string date_format;
  bool detailed = false;
};

class Reading final : private client::RecordSink {
 public:
  Reading(Session& session, Plan plan)
      : reactor_(&session.reactor()), plan_(std::move(plan)), consumer_(session, plan_.consumer) {}

  io::Task<Outcome<void>> run() {
    consumer_->subscribe(plan_.topics);
    start_ = last_report_ = reactor_->wall_now();
    joined_ = begun_ = reactor_->now();
    Instant last = begun_;
    while (all_.records < plan_.records && reactor_->now() - last <= plan_.silence_max) {
      const std::int64_t before = all_.records;
      const auto event = co_await consumer_.poll(*this);
      if (!event) co_return std::unexpected(event.error());
      if (event->kind == client::ConsumerEvent::Kind::assigned && !has_joined_) {
        has_joined_ = true;
        joined_ = reactor_->now();
      }
      if (all_.records != before && reactor_->wall_now().ms - last_report_.ms >= plan_.interval.ms()) report();
      if (all_.records != before) last = reactor_->now();
    }
    if (all_.records < plan_.records)
      say("WARNING: Exiting before consuming the expected number of records: timeout ({} ms) exceeded. You can use the "
          "--timeout option to increase the timeout.\n",
          plan_.silence_max.ms());
    co_return Outcome<void>{};
  }
  void finish() { consumer_.close(); }

  void tell_total() const {
    const double elapsed = static_cast<double>((reactor_->now() - begun_).ms());
    const std::int64_t join_ms = (joined_ - begun_).ms();
    const double fetching = elapsed - static_cast<double>(join_ms);
    const double megabytes = static_cast<double>(all_.bytes) / mebibyte;
    const auto records = static_cast<double>(all_.records);
    say("{}, {}, {:.4f}, {}, {}, {}, {}, {:.0f}, {}, {}\n", date_text(plan_.date_format, start_),
        date_text(plan_.date_format, reactor_->wall_now()), megabytes, rate_text(megabytes, elapsed), all_.records,
        rate_text(records, elapsed), join_ms, fetching, rate_text(megabytes, fetching), rate_text(records, fetching));
  }

 private:
  bool accept(const client::FetchedBatches& /*source*/, const client::FetchedRecord& fetched) override {
    ++all_.records;
    all_.bytes += fetched.record.payload_size();
    return true;
  }
  void report() {
    const WallTime now = reactor_->wall_now();
    const double elapsed = static_cast<double>(now.ms - last_report_.ms);
    const std::int64_t join_ms = std::exchange(join_told_, true) ? 0 : (joined_ - begun_).ms();
    const double fetching = elapsed - static_cast<double>(join_ms);
    const double megabytes = static_cast<double>(all_.bytes - reported_.bytes) / mebibyte;
    const auto records = static_cast<double>(all_.records - reported_.records);
    if (plan_.detailed)
      say("{}, 0, {:.4f}, {}, {}, {}, {}, {:.0f}, {}, {}\n", date_text(plan_.date_format, now),
          static_cast<double>(all_.bytes) / mebibyte, rate_text(megabytes, elapsed), all_.records,
          rate_text(records, elapsed), join_ms, fetching, fetching <= 0 ? "0.0000" : rate_text(megabytes, fetching),
          fetching <= 0 ? "0.0000" : rate_text(records, fetching));
    flush_out();
    last_report_ = now;
    reported_ = all_;
  }

  io::LinuxReactor* reactor_;
  Plan plan_;
  Amount all_;
  Amount reported_;
  WallTime start_;
  WallTime last_report_;
  Instant begun_;
  Instant joined_;
  bool has_joined_ = false;
  bool join_told_ = false;
  ToolConsumer consumer_;
};

Outcome<Plan> read_plan(const Options& options) {
  const auto file = options.text(options.has("consumer.config") ? "consumer.config" : "command-config");
  const auto servers = options.text("bootstrap-server"), topic = options.text("topic"),
             include = options.text("include"), group = options.text("group"), date = options.text("date-format"),
             size = options.text("fetch-size");
  for (const auto* each : {&file, &servers, &topic, &include, &group, &date, &size})
    if (!*each) return std::unexpected(each->error());
  const auto records = options.long_integer(options.has("messages") ? "messages" : "num-records"),
             silence = options.long_integer("timeout"), interval = options.long_integer("reporting-interval");
  for (const auto* each : {&records, &silence, &interval})
    if (!*each) return std::unexpected(each->error());
  if (interval->value_or(1) <= 0)
    return thrown("java.lang.IllegalArgumentException", "Reporting interval must be greater than 0.");
  Outcome<Properties> properties = read_command_config(*file);
  if (!properties) return std::unexpected(properties.error());
  for (const auto& [key, value] : parse_pairs(options.values("command-property")))
    properties->insert_or_assign(key, value);
  if (*group) (*properties)["group.id"] = **group;
  (*properties)["max.partition.fetch.bytes"] = size->value_or("1048576");
  (*properties)["auto.offset.reset"] = options.has("from-latest") ? "latest" : "earliest";
  properties->try_emplace("client.id", "perf-consumer-client");
  Outcome<client::ConsumerOptions> consumer = read_consumer_settings(*properties);
  if (!consumer) return std::unexpected(consumer.error());
  const auto topics = select_topics(*topic, *include);
  if (!topics) return std::unexpected(topics.error());
  return Plan{.consumer = std::move(*consumer),
              .topics = *topics,
              .properties = std::move(*properties),
              .records = **records,
              .silence_max = Duration::from_ms(silence->value_or(10'000)),
              .interval = Duration::from_ms(interval->value_or(5'000)),
              .date_format = date->value_or("yyyy-MM-dd HH:mm:ss:SSS"),
              .detailed = options.has("show-detailed-stats")};
}

Outcome<int> measure(const Options& options) {
  Outcome<Plan> plan = read_plan(options);
  if (!plan) return std::unexpected(plan.error());
  const bool detailed = plan->detailed;
  if (!options.has("hide-header"))
    say("{}, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, "
        "fetch.MB.sec, "
        "fetch.nMsg.sec\n",
        detailed ? "time, threadId" : "start.time, end.time");
  const Connection connection{
      .servers = options.values("bootstrap-server").front(), .properties = plan->properties, .creates_topics = true};
  const auto session = Session::open(connection);
  if (!session) return std::unexpected(session.error());
  Interruption interruption((*session)->reactor());
  Reading reading(**session, std::move(*plan));
  const auto done = (*session)->wait_unless_stopped(reading.run());
  const bool has_failed = done && !*done;
  if (!detailed && !has_failed) reading.tell_total();
  flush_out();
  reading.finish();
  if (has_failed) return std::unexpected(done->error());
  return done ? success : interruption.status();
}

}  // namespace

int run_consumer_perf_test(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const Outcome<void> checked = check_options(*options); !checked)
    return tell_refusal(option_rules, checked.error());
  const Outcome<int> status = measure(*options);
  return status ? *status : tell_thrown(status.error());
}

}  // namespace highwater::tools
