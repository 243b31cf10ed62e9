#include "cli/kafka/verifiable_producer/verifiable_producer.h"

#include <fmt/format.h>

#include <array>
#include <deque>
#include <nlohmann/json.hpp>

#include "cli/record_io/events.h"
#include "cli/record_io/outbox.h"
#include "cli/record_io/pace.h"
#include "cli/record_io/verifiable.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic to write to."},
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::one_of, "The broker to connect to."},
    ArgumentRule{"--max-messages", "", Takes::integer, Need::none,
                 "How many messages to write (default: -1, no limit)."},
    ArgumentRule{"--throughput", "", Takes::integer, Need::none,
                 "Maximum messages per second (default: -1, no limit)."},
    ArgumentRule{"--acks", "", Takes::integer, Need::none, "The producer's acks: 0, 1 or -1 (default: -1)."},
    ArgumentRule{"--producer.config", "", Takes::text, Need::none, "The former name of --command-config."},
    ArgumentRule{"--message-create-time", "", Takes::long_integer, Need::none,
                 "The time of the first message, in ms since 1970."},
    ArgumentRule{"--value-prefix", "", Takes::integer, Need::none,
                 "An integer that is prefixed to each value, followed by a dot."},
    ArgumentRule{"--repeating-keys", "", Takes::integer, Need::none,
                 "Use keys that cycle from 0 to this number minus 1."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A producer properties file."},
};
constexpr Duration transaction_longest = Duration::from_seconds(1);  // with a transactional.id

constexpr ProgramRule program_rule{"verifiable-producer",
                                   "Writes increasing numbers and reports the result of each as a line of JSON.",
                                   option_rules,
                                   {}};

struct Plan {
  std::string topic;
  std::int64_t messages = -1;
  std::int32_t rate = -1;
  std::optional<std::int32_t> prefix;
  std::optional<std::int32_t> keys;
  std::optional<std::int64_t> create_time;
  Properties properties;
  ProducerSettings settings;
};

std::expected<Plan, Misread> read_plan(const Arguments& arguments) {
  const std::int32_t acks = arguments.integer("--acks").value_or(-1);
  if (acks < -1 || acks > 1)
    return misread(fmt::format("argument --acks: invalid choice: '{}' (choose from {{0,1,-1}})", acks));
  auto properties = read_command_config(arguments, "--producer.config");
  if (!properties) return std::unexpected(properties.error());
  properties->try_emplace("acks", std::to_string(acks));
  const Outcome<ProducerSettings> settings = read_producer_settings(*properties);
  if (!settings) return misread(settings.error().text);
  auto create_time = arguments.long_integer("--message-create-time");
  if (create_time == -1) create_time.reset();
  return Plan{.topic = *arguments.text("--topic"),
              .messages = arguments.integer("--max-messages").value_or(-1),
              .rate = arguments.integer("--throughput").value_or(-1),
              .prefix = arguments.integer("--value-prefix"),
              .keys = arguments.integer("--repeating-keys"),
              .create_time = create_time,
              .properties = std::move(*properties),
              .settings = *settings};
}

class Writer final : private Outbox::Listener {
 public:
  Writer(Session& session, Plan plan)
      : reactor_(&session.reactor()),
        plan_(std::move(plan)),
        start_(reactor_->wall_now()),
        outbox_(session, plan_.topic, plan_.settings, *this) {}

  io::Task<bool> run() {
    print_event(reactor_->wall_now(), "startup_complete");
    Pace pace(*reactor_, plan_.rate);
    for (std::int64_t number = 0; plan_.messages < 0 || number < plan_.messages; ++number) {
      client::Message message;
      if (plan_.keys) message.key = std::to_string(number % std::max(*plan_.keys, 1));
      message.value = plan_.prefix ? fmt::format("{}.{}", *plan_.prefix, number) : std::to_string(number);
      if (plan_.create_time) {
        message.timestamp = *plan_.create_time;
        *plan_.create_time += reactor_->wall_now().ms - start_.ms;
      }
      Outcome<void> ready = co_await outbox_.commit_after(transaction_longest);
      if (ready) ready = co_await outbox_.need_transaction();
      if (!ready) {
        complain("{}\n", ready.error().as_thrown());
        break;
      }
      underway_.push_back({message.key, *message.value});
      co_await outbox_.send(std::move(message));
      co_await pace.wait();
    }
    co_return true;
  }
  // What is on its way still arrives.
  io::Task<bool> finish() {
    co_await outbox_.drain();
    const Outcome<void> committed = co_await outbox_.commit();
    if (!committed) complain("{}\n", committed.error().as_thrown());
    co_return committed.has_value();
  }
  void tell_end() {
    const WallTime now = reactor_->wall_now();
    print_event(now, "shutdown_complete");
    const auto elapsed = static_cast<double>(std::max<std::int64_t>(now.ms - start_.ms, 1));
    print_event(now, "tool_data",
                {{"sent", sent_},
                 {"acked", acked_},
                 {"target_throughput", plan_.rate},
                 {"avg_throughput", 1000 * static_cast<double>(acked_) / elapsed}});
  }

 private:
  struct Underway {
    std::optional<std::string> key;
    std::string value;
  };

  // Ends are told in the order of the messages.
  void ended(const Outbox::Sent& sent, const Outcome<Offset>& offset) override {
    const Underway message = std::move(underway_.front());
    underway_.pop_front();
    ++sent_;
    nlohmann::ordered_json fields = {{"key", nullptr}, {"value", message.value}};
    if (message.key) fields["key"] = *message.key;
    if (offset) {
      ++acked_;
      fields["offset"] = *offset;
      fields["topic"] = plan_.topic;
      fields["partition"] = sent.partition;
    } else {
      fields["topic"] = plan_.topic;
      fields["exception"] = fmt::format("class {}", offset.error().type);
      fields["message"] = offset.error().text;
    }
    print_event(reactor_->wall_now(), offset ? "producer_send_success" : "producer_send_error", fields);
    if (underway_.empty()) flush_out();
  }

  io::LinuxReactor* reactor_;
  Plan plan_;
  WallTime start_;
  std::int64_t sent_ = 0;
  std::int64_t acked_ = 0;
  std::deque<Underway> underway_;
  Outbox outbox_;
};

}  // namespace

int run_verifiable_producer(std::span<const std::string> words) {
  return run_verifiable(program_rule, words, read_plan, [](Session& session, Plan plan) {
    Writer writer(session, std::move(plan));
    const std::optional<bool> done = session.wait_unless_stopped(writer.run());
    session.wait(writer.finish());
    writer.tell_end();
    return done.has_value();
  });
}

}  // namespace highwater::tools
