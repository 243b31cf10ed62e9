#include "console/lag_history.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/io/linux/clock.h"
#include "console/group_lags.h"

namespace highwater::console {
namespace {

constexpr std::size_t watched_groups_max = 100;
constexpr std::size_t charted_topics_max = 8;
// No further group is asked for after this, so that the other charts keep their pace.
constexpr Duration lag_sampling_time = Duration::from_seconds(5);

kafka::Result<lag::GroupLag> sample_group(const kafka::Result<AdminPtr>& client, const std::string& group) {
  if (!client) return std::unexpected(client.error());
  const kafka::Admin admin =
      (*client)->with({.timeout = kafka::Milliseconds(lag_sampling_time.ms()), .waits_for_leaders = false});
  return read_group_lag(admin, {.id = group}, LagDepth::counts);
}

// As in the brokers' metrics, a topic has no sum while one of its partitions is unavailable.
std::map<std::string, double> unread_by_topic(const lag::GroupLag& group) {
  std::map<std::string, double> sums;
  for (const auto& [name, partition] : group.partitions)
    if (partition.unread) sums[name.topic] += static_cast<double>(*partition.unread);
  for (const auto& [name, partition] : group.partitions)
    if (partition.basis == lag::Basis::unavailable) sums.erase(name.topic);
  return sums;
}

}  // namespace

LagHistory::LagHistory(Duration length, Duration interval, std::size_t bytes_max)
    : length_(length),
      interval_(interval),
      history_(static_cast<std::size_t>(length.ms() / interval.ms()), bytes_max) {}

void LagHistory::watch(const std::string& group) {
  watched_[group].viewed_at = io::read_monotonic();
  if (watched_.size() > watched_groups_max)
    watched_.erase(std::ranges::min_element(
        watched_, [](const auto& a, const auto& b) { return a.second.viewed_at < b.second.viewed_at; }));
}

// The most recently viewed first.
std::vector<std::string> LagHistory::watched_without(const History::Round& round) {
  const Instant now = io::read_monotonic();
  const std::lock_guard lock(mutex_);
  std::erase_if(watched_, [&](const auto& entry) { return now - entry.second.viewed_at > length_; });
  std::vector<std::string> groups;
  for (const auto& [group, watch] : watched_) {
    const auto next = round.values.lower_bound({group, ""});
    if (next == round.values.end() || next->first.first != group) groups.push_back(group);
  }
  std::ranges::sort(
      groups, [this](const auto& a, const auto& b) { return watched_.at(b).viewed_at < watched_.at(a).viewed_at; });
  return groups;
}

void LagHistory::sample(History::Round round, const std::function<kafka::Result<AdminPtr>()>& client) {
  const Instant start = io::read_monotonic();
  const std::int64_t time_ms = io::read_wall().ms;
  std::map<std::string, std::string> problems;  // has every group that is sampled on demand
  for (const std::string& group : watched_without(round)) {
    problems[group] = "";
    if (io::read_monotonic() - start > lag_sampling_time) continue;
    const auto lags = sample_group(client(), group);
    if (!lags) {
      problems[group] = lags.error().text;
      continue;
    }
    for (const auto& [topic, unread] : unread_by_topic(*lags)) round.values[{group, topic}] = unread;
  }
  const std::lock_guard lock(mutex_);
  history_.add(time_ms, round);
  for (auto& [group, watch] : watched_) {
    watch.is_on_demand = problems.contains(group);
    watch.problem = std::move(problems[group]);
  }
}

// The samples were taken with the console's credentials, so the caller's rights are checked here.
Reply LagHistory::get(Call& call) {
  const std::string group = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  const services::User& user = *call.caller.user;
  const auto allowed = user.may({api::AclOperation::describe, api::AclResource::group, group});
  if (!allowed) return refuse(503, allowed.error().text);
  if (!*allowed) return refuse(403, "The chart needs DESCRIBE on the group.");

  std::unique_lock lock(mutex_);
  const std::vector<std::string> topics = history_.parts(group);
  lock.unlock();
  const auto visible = user.may_each(api::AclOperation::describe, api::AclResource::topic, topics);
  if (!visible) return refuse(503, visible.error().text);

  lock.lock();
  watch(group);
  std::vector<std::pair<double, std::string>> ranked;  // by the negated peak
  for (std::size_t i = 0; i < topics.size(); ++i)
    if ((*visible)[i])
      ranked.emplace_back(-std::ranges::max(history_.values({group, topics[i]})).value_or(0), topics[i]);
  std::ranges::sort(ranked);
  const std::size_t omitted = ranked.size() - std::min(ranked.size(), charted_topics_max);
  ranked.resize(ranked.size() - omitted);
  // A line keeps its colour while the lags change.
  std::ranges::sort(ranked, {}, &std::pair<double, std::string>::second);
  Json reply = Json::object({{"interval_ms", interval_.ms()},
                             {"is_full", history_.is_full()},
                             {"problem", text_or_null(watched_[group].problem)},
                             {"on_demand", watched_[group].is_on_demand},
                             {"omitted", omitted}});
  reply.add("times", json_array(history_.times()));
  Json& lines = reply.add("topics", Json::array());
  for (const auto& [peak, topic] : ranked)
    lines.push(Json::object({{"name", topic}, {"lag", values_json(history_.values({group, topic}))}}));
  return reply;
}

}  // namespace highwater::console
