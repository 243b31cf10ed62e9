#include "console/traffic.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/secret_text.h"
#include "common/io/linux/clock.h"
#include "console/upstream.h"

namespace highwater::console {
namespace {

constexpr std::int64_t hour_ms = 3'600'000;
constexpr std::size_t metric_line_bytes_max = 1 << 20;
constexpr std::size_t history_bytes_max = 64 << 20;  // for the topics, and again for the groups

http::ClientOptions scrape_options(services::Context& context) {
  http::ClientOptions options = context.read_http_client_options("highwater.console.metrics.");
  options.timeout = options.connect_timeout = Duration::from_seconds(5);
  return options;
}

}  // namespace

Traffic::Traffic(services::Context& context, AdminPool& clients)
    : context_(context),
      clients_(clients),
      urls_(read_urls(context.settings(), "highwater.console.metrics.urls")),
      interval_(
          Duration::from_ms(context.settings().integer("highwater.console.metrics.interval.ms", 5000, 500, 600'000))),
      length_(Duration::from_ms(
          context.settings().integer("highwater.console.metrics.history.ms", hour_ms, interval_.ms(), hour_ms))),
      http_(scrape_options(context)),
      lags_(length_, interval_, history_bytes_max),
      topics_(static_cast<std::size_t>(length_.ms() / interval_.ms()), history_bytes_max) {}

Result<NodeFigures> Traffic::scrape(const std::string& url) const {
  NodeFigures figures;
  std::string pending;
  const auto read_lines = [&](std::string_view bytes) {
    pending += bytes;
    std::size_t start = 0;
    for (std::size_t end = 0; (end = pending.find('\n', start)) != std::string::npos; start = end + 1)
      figures.add_line(std::string_view(pending).substr(start, end - start));
    pending.erase(0, start);
    return pending.size() < metric_line_bytes_max;
  };
  const std::string target = url.ends_with("/metrics") ? url : url + "/metrics";
  const kafka::BlockingScope blocking;
  const auto response = http_.send({.url = target, .on_data = read_lines});
  if (!response) return failure(response.error().text);
  if (!response->ok())
    return failure(fmt::format("{} responded with status {}", hide_secrets("", url), response->status));
  return figures;
}

kafka::Result<AdminPtr> Traffic::own_client() {
  kafka::Config config = context_.client_config();
  config["request.timeout.ms"] = "5000";
  config["retries"] = "0";
  return clients_.acquire("", config);
}

// A node that was not scraped leaves no gap once the cluster has fenced it.
Coverage Traffic::coverage_of(const Scrapes& scrapes) {
  if (scrapes.size() == urls_.size()) return Coverage::all_running_brokers;
  const auto client = own_client();
  if (!client) return Coverage::partial;
  const auto cluster = (*client)->describe_cluster();
  const auto scraped = std::ranges::count_if(scrapes, [](const auto& entry) { return entry.second.is_broker(); });
  return cluster && scraped >= std::ssize(cluster->brokers) ? Coverage::all_running_brokers : Coverage::partial;
}

// Null if there is no earlier sample to compare with.
Result<Json> Traffic::sample_metrics(double seconds, History::Round& topics) {
  const auto previous = std::exchange(figures_, {});
  std::string problem;
  for (const std::string& url : urls_) {
    auto figures = scrape(url);
    if (figures)
      figures_[url] = std::move(*figures);
    else
      problem = figures.error().text;
  }
  {
    const std::lock_guard lock(mutex_);
    problem_ = problem;
  }
  if (figures_.empty()) return failure(problem);
  if (previous.empty()) return Json();
  Json point = traffic_point(previous, figures_, seconds, coverage_of(figures_));
  topics = topic_rates(previous, figures_, seconds, point);
  return point;
}

// This costs the brokers more than a scrape, so it runs only for an hour after somebody has looked.
Json Traffic::sample_offsets(double seconds, History::Round& topics) {
  const auto previous = std::exchange(high_watermarks_, {});
  if (io::read_monotonic() > viewed_until_.load()) return {};
  const auto point = [](Json rate) { return Json::object({{"records_in", std::move(rate)}}); };
  const auto client = own_client();
  if (!client) return point({});
  kafka::Admin admin = (*client)->with({.waits_for_leaders = false});
  const auto metadata = admin.describe_all_topics();
  if (!metadata) return point({});
  kafka::Partitions partitions;  // one without a leader takes no records
  for (const auto& [name, topic] : metadata->topics)
    if (topic && !topic->is_internal)
      for (const auto& partition : topic->partitions)
        if (partition.leader != no_node) partitions.insert({name, partition.index});
  double records = 0;
  for (const auto& [partition, offset] : admin.list_offsets(partitions, kafka::latest)) {
    if (!offset) {
      high_watermarks_.clear();
      topics = {};
      return point({});
    }
    high_watermarks_[partition] = *offset;
    if (!previous.contains(partition)) continue;
    const auto added = static_cast<double>(std::max<Offset>(*offset - previous.at(partition), 0));
    records += added;
    std::optional<double>& rate = topics.values[{partition.topic, "records_in"}];
    rate = rate.value_or(0) + added / seconds;
  }
  return previous.empty() && !partitions.empty() ? Json() : point(records / seconds);
}

void Traffic::sample() {
  const Instant now = io::read_monotonic();
  const double seconds = static_cast<double>((now - std::exchange(sampled_at_, now)).us()) / 1e6;
  History::Round topics;
  auto scraped = sample_metrics(seconds, topics);
  if (scraped) high_watermarks_.clear();
  Json point = scraped ? std::move(*scraped) : sample_offsets(seconds, topics);
  const std::int64_t time_ms = io::read_wall().ms;
  lags_.sample(group_lags(figures_), [this] { return own_client(); });
  if (point.is_null()) return;
  point.add("time", time_ms);
  const std::lock_guard lock(mutex_);
  topics_.add(time_ms, topics);
  points_.push_back(std::move(point));
  if (std::ssize(points_) > length_.ms() / interval_.ms()) points_.pop_front();
}

Json Traffic::history(std::int64_t after_ms) {
  viewed_until_ = io::read_monotonic() + length_;
  Json points = Json::array();
  const std::lock_guard lock(mutex_);
  for (const Json& point : points_)
    if (point["time"].as_int() > after_ms) points.push(point);
  return Json::object({{"interval_ms", interval_.ms()},
                       {"has_metrics", !urls_.empty()},
                       {"problem", problem_.empty() ? Json() : Json(problem_)},
                       {"points", points}});
}

Json Traffic::topic_history(const std::string& topic) {
  viewed_until_ = io::read_monotonic() + length_;
  const std::lock_guard lock(mutex_);
  Json reply =
      Json::object({{"interval_ms", interval_.ms()}, {"has_metrics", !urls_.empty()}, {"is_full", topics_.is_full()}});
  reply.add("times", json_array(topics_.times()));
  for (const char* figure : topic_figures) reply.add(figure, values_json(topics_.values({topic, figure})));
  return reply;
}

}  // namespace highwater::console
