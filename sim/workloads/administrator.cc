#include <fmt/core.h>

#include <array>
#include <map>

#include "client/admin/configs.h"
#include "client/admin/users.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

constexpr std::uint64_t topic_count = 3;
constexpr std::uint64_t user_count = 3;
constexpr std::int64_t partitions_max = 12;

// Settings whose values differ with every write: base + a number that grows.
struct Setting {
  const char* key;
  std::int64_t base;
};
constexpr std::array<Setting, 6> topic_settings = {{{"retention.ms", 600'000'000},
                                                    {"retention.bytes", 1'000'000'000},
                                                    {"segment.bytes", 2'000'000},
                                                    {"delete.retention.ms", 86'400'000},
                                                    {"max.message.bytes", 1'000'000},
                                                    {"flush.messages", 1'000'000'000'000}}};
constexpr std::array<Setting, 3> broker_settings = {{{"log.retention.ms", 700'000'000},
                                                     {"message.max.bytes", 1'100'000},
                                                     {"log.cleaner.delete.retention.ms", 90'000'000}}};
constexpr std::array<const char*, 2> quota_keys = {"producer_byte_rate", "consumer_byte_rate"};

std::string topic_name(std::uint64_t number) { return fmt::format("a{}", number); }
std::string user_name(std::uint64_t number) { return fmt::format("u{}", number); }
std::string partitions_key(const std::string& topic) { return topic + " partitions"; }
std::string text_of(double value) { return fmt::format("{}", value); }

std::string setting_key(const client::admin::ConfigResource& owner, const std::string& key) {
  return fmt::format("{} {} {}", owner.kind == client::admin::ConfigKind::topic ? "topic" : "broker", owner.name, key);
}

// The source that a value has when it was set on this resource itself.
api::ConfigSource own_source(const client::admin::ConfigResource& owner) {
  if (owner.kind == client::admin::ConfigKind::topic) return api::ConfigSource::topic;
  return owner.name.empty() ? api::ConfigSource::all_brokers : api::ConfigSource::this_broker;
}

class Administrator : public io::sim::Program {
 public:
  Administrator(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(1, 120);
      co_await one_act();
    }
    co_await look_at_everything();
    client_.finished();
  }

  io::Task<void> one_act() {
    switch (client_.random().below(12)) {
      case 0:
        co_await make_topic();
        break;
      case 1:
        co_await add_partition();
        break;
      case 2:
      case 3:
      case 4:
        co_await change_setting();
        break;
      case 5:
      case 6: {
        const client::admin::ConfigResource owner = draw_owner();
        co_await read_settings(owner);
        break;
      }
      case 7:
        co_await change_quota();
        break;
      case 8:
        co_await change_scram();
        break;
      case 9:
        co_await read_quotas(client_.random().below(user_count));
        break;
      case 10:
        co_await read_scram(client_.random().below(user_count));
        break;
      default:
        co_await look_at_topic(client_.random().below(topic_count));
    }
  }

  std::string unique(std::int64_t base) {
    return fmt::format("{}", base + static_cast<std::int64_t>(client_.workload().next_unique++));
  }

  client::admin::ConfigResource draw_owner() { return owner_of(client_.random().below(topic_count + 2)); }

  // The topics, then all brokers together, then the one broker.
  client::admin::ConfigResource owner_of(std::uint64_t number) {
    if (number < topic_count) return {client::admin::ConfigKind::topic, topic_name(number)};
    return {client::admin::ConfigKind::broker, number == topic_count ? std::string() : client_.workload().node};
  }

  // ----- Topics

  io::Task<void> make_topic() {
    client::admin::NewTopic topic{.name = topic_name(client_.random().below(topic_count)), .partitions = 1};
    client_.workload().bounds.asked(partitions_key(topic.name), 1);
    co_await client_.create(std::move(topic));
  }

  io::Task<void> add_partition() {
    Rising& bounds = client_.workload().bounds;
    const std::string topic = topic_name(client_.random().below(topic_count));
    const std::string key = partitions_key(topic);
    const std::int64_t total = bounds.floor(key) + 1;
    if (total < 2 || total > partitions_max) co_return;
    bounds.asked(key, total);
    const auto answer =
        co_await client::admin::create_partitions(client_.admin(), topic, static_cast<std::int32_t>(total));
    const client::Certainty certainty = certainty_of_change(answer);
    if (certainty == client::Certainty::written) bounds.certain(key, total);
    client_.after(certainty);
  }

  io::Task<bool> look_at_topic(std::uint64_t number) {
    Rising& bounds = client_.workload().bounds;
    const std::string topic = topic_name(number);
    const std::int64_t floor = bounds.floor(partitions_key(topic));
    const TopicSight sight = co_await client_.look_at(topic);
    if (sight.exists()) client_.check(bounds.read(partitions_key(topic), sight.partitions, floor));
    co_return sight.told;
  }

  // ----- Settings

  io::Task<void> change_setting() {
    const client::admin::ConfigResource owner = draw_owner();
    std::vector<client::admin::ConfigChange> changes;
    std::vector<Registers::Ticket> tickets;
    // Several keys of one request come into effect together, or not at all.
    const std::uint64_t count = 1 + client_.random().below(2);
    const std::uint64_t first = client_.random().next();
    for (std::uint64_t i = 0; i < count; ++i) {
      const Setting setting = owner.kind == client::admin::ConfigKind::topic
                                  ? topic_settings[(first + i) % topic_settings.size()]
                                  : broker_settings[(first + i) % broker_settings.size()];
      client::admin::ConfigChange change{.key = setting.key, .value = std::nullopt};
      if (client_.random().below(4) != 0) change.value = unique(setting.base);
      tickets.push_back(client_.workload().registers.begin_write(
          setting_key(owner, change.key), change.value.value_or(Registers::absent), client_.now()));
      changes.push_back(std::move(change));
    }
    const auto answer = co_await client::admin::alter_config(client_.admin(), owner, changes);
    const client::Certainty certainty = certainty_of_change(answer);
    for (const Registers::Ticket& ticket : tickets) {
      client_.check(client_.workload().registers.end_write(ticket, certainty, client_.now()));
    }
    client_.after(certainty);
  }

  io::Task<bool> read_settings(client::admin::ConfigResource owner) {
    const Instant begin = client_.now();
    std::vector<std::string> keys;
    if (owner.kind == client::admin::ConfigKind::topic) {
      for (const Setting& setting : topic_settings) keys.push_back(setting.key);
    } else {
      for (const Setting& setting : broker_settings) keys.push_back(setting.key);
    }
    const client::admin::ConfigQuery query{.keys = keys};
    auto described = co_await client::admin::describe_config(client_.admin(), owner, query);
    if (!described.has_value()) {
      if (!described.error().from_broker()) client_.after(client::Certainty::unknown);
      co_return described.error().is(api::ErrorCode::unknown_topic_or_partition);
    }
    for (const std::string& key : keys) {
      const auto found = std::ranges::find(*described, key, &client::admin::ConfigEntry::name);
      const bool set = found != described->end() && found->source == own_source(owner);
      const std::string value = set ? found->value.value_or("") : std::string(Registers::absent);
      client_.check(client_.workload().registers.read(setting_key(owner, key), value, begin, client_.now()));
    }
    co_return true;
  }

  // ----- Users

  io::Task<void> change_quota() {
    const std::string user = user_name(client_.random().below(user_count));
    const std::string key = quota_keys[client_.random().below(quota_keys.size())];
    std::optional<double> quota;
    if (client_.random().below(4) != 0) quota = 1e9 + static_cast<double>(client_.workload().next_unique++);
    const std::string value = quota ? text_of(*quota) : std::string(Registers::absent);
    const Registers::Ticket ticket =
        client_.workload().registers.begin_write(fmt::format("quota {} {}", user, key), value, client_.now());
    const client::admin::QuotaEntity entity{{"user", user}};
    const client::admin::QuotaChanges changes{{key, quota}};
    const auto answer = co_await client::admin::alter_quotas(client_.admin(), entity, changes);
    end_write(ticket, certainty_of_change(answer));
  }

  io::Task<void> change_scram() {
    const std::string user = user_name(client_.random().below(user_count));
    client::admin::ScramChange change{.mechanism = crypto::ScramMechanism::sha_256,
                                      .iterations = 0,
                                      .salt = {1, 2, 3, 4, 5, 6, 7, 8},
                                      .salted_password = std::vector<std::uint8_t>(32, 9)};
    // 4,096 to 16,384 iterations are allowed: after so many writes there are no new numbers left.
    const std::uint64_t number = client_.workload().next_scram++;
    if (client_.random().below(4) != 0 && number <= 12'000)
      change.iterations = 4'096 + static_cast<std::int32_t>(number);
    const std::string value =
        change.iterations == 0 ? std::string(Registers::absent) : fmt::format("{}", change.iterations);
    const Registers::Ticket ticket = client_.workload().registers.begin_write("scram " + user, value, client_.now());
    const auto answer = co_await client::admin::alter_scram(client_.admin(), user, std::vector(1, change));
    client::Certainty certainty = certainty_of_change(answer);
    end_write(ticket, certainty);
  }

  void end_write(const Registers::Ticket& ticket, client::Certainty certainty) {
    client_.check(client_.workload().registers.end_write(ticket, certainty, client_.now()));
    client_.after(certainty);
  }

  io::Task<bool> read_quotas(std::uint64_t number) {
    const std::string user = user_name(number);
    const Instant begin = client_.now();
    const client::admin::QuotaEntity entity{{"user", user}};
    const auto described = co_await client::admin::describe_quotas(client_.admin(), entity);
    if (!described) co_return unanswered(described);
    std::map<std::string, double> quotas;
    for (const auto& entry : *described) quotas.insert(entry.quotas.begin(), entry.quotas.end());
    for (const char* key : quota_keys) {
      const auto found = quotas.find(key);
      const std::string value = found == quotas.end() ? std::string(Registers::absent) : text_of(found->second);
      client_.check(
          client_.workload().registers.read(fmt::format("quota {} {}", user, key), value, begin, client_.now()));
    }
    co_return true;
  }

  io::Task<bool> read_scram(std::uint64_t number) {
    const std::string user = user_name(number);
    const Instant begin = client_.now();
    const auto described = co_await client::admin::describe_scram(client_.admin(), std::vector(1, user));
    if (!described) co_return unanswered(described);
    std::string value(Registers::absent);
    for (const auto& [name, credentials] : *described) {
      if (!credentials) co_return false;
      for (const auto& credential : *credentials) value = fmt::format("{}", credential.iterations);
    }
    client_.check(client_.workload().registers.read("scram " + user, value, begin, client_.now()));
    co_return true;
  }

  // True when there is nothing to wait for: this node does not have the API.
  template <class Answer>
  bool unanswered(const Answer& answer) {
    if (answer.error().from_broker()) return false;
    if (answer.error().is_unsupported()) return true;
    client_.cluster().disconnect();
    return false;
  }

  // ----- The end

  // In a healed world everything is told, and is what the registers allow.
  io::Task<void> look_at_everything() {
    for (std::uint64_t i = 0; i < topic_count; ++i) co_await insist(Subject::topic, i);
    for (std::uint64_t i = 0; i < topic_count + 2; ++i) co_await insist(Subject::settings, i);
    for (std::uint64_t i = 0; i < user_count; ++i) {
      co_await insist(Subject::quotas, i);
      co_await insist(Subject::scram, i);
    }
  }

  enum class Subject : std::uint8_t { topic, settings, quotas, scram };

  io::Task<void> insist(Subject subject, std::uint64_t number) {
    for (int attempt = 0; attempt < final_attempts_max; ++attempt) {
      const bool told = co_await look(subject, number);
      if (told) co_return;
      co_await client_.between_attempts();
    }
    client_.check(fmt::format("in a healed world: subject {} number {} of an administrator is not told",
                              static_cast<int>(subject), number),
                  Checker::answered);
  }

  io::Task<bool> look(Subject subject, std::uint64_t number) {
    switch (subject) {
      case Subject::topic:
        return look_at_topic(number);
      case Subject::settings:
        return read_settings(owner_of(number));
      case Subject::quotas:
        return read_quotas(number);
      case Subject::scram:
        break;
    }
    return read_scram(number);
  }

  AdminClient client_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_administrator(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Administrator>(process, workload, random);
}

}  // namespace highwater::sim
