#include "services/console/traffic.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>

#include "io/linux/clock.h"
#include "services/console/upstream.h"

namespace highwater::console {
namespace {

constexpr Duration history_length = Duration::from_seconds(3600);
constexpr std::size_t metric_line_bytes_max = 1 << 20;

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
      http_(scrape_options(context)) {}

void Traffic::add_line(std::string_view line, Figures& figures) {
  // The series without labels are the sums over all topics.
  constexpr std::pair<std::string_view, Figure> series[] = {
      {"kafka_server_brokertopicmetrics_messagesin_total ", records_in},
      {"kafka_server_brokertopicmetrics_bytesin_total ", bytes_in},
      {"kafka_server_brokertopicmetrics_bytesout_total ", bytes_out},
      {"highwater_request_duration_seconds_sum{request=\"Produce\"}", produce_seconds},
      {"highwater_request_duration_seconds_count{request=\"Produce\"}", produces},
      {"kafka_consumergroup_lag_sum{", lag}};
  for (const auto& [prefix, figure] : series)
    if (line.starts_with(prefix))
      figures[figure] += std::strtod(std::string(line.substr(line.rfind(' ') + 1)).c_str(), nullptr);
}

Result<Traffic::Figures> Traffic::scrape(const std::string& url) const {
  Figures figures{};
  std::string pending;
  const auto read_lines = [&](std::string_view bytes) {
    pending += bytes;
    std::size_t start = 0;
    for (std::size_t end = 0; (end = pending.find('\n', start)) != std::string::npos; start = end + 1)
      add_line(std::string_view(pending).substr(start, end - start), figures);
    pending.erase(0, start);
    return pending.size() < metric_line_bytes_max;
  };
  const std::string target = url.ends_with("/metrics") ? url : url + "/metrics";
  const kafka::BlockingScope blocking;
  const auto response = http_.send({.url = target, .on_data = read_lines});
  if (!response) return failure(response.error().text);
  if (!response->ok()) return failure(fmt::format("{} responded with status {}", target, response->status));
  return figures;
}

// Null if there is no earlier sample to compare with.
Result<Json> Traffic::sample_metrics(double seconds) {
  const auto previous = std::exchange(figures_, {});
  std::string problem;
  std::optional<Figures> sum;
  for (const std::string& url : urls_) {
    const auto figures = scrape(url);
    if (!figures) {
      problem = figures.error().text;
      continue;
    }
    figures_[url] = *figures;
    if (!previous.contains(url)) continue;
    if (!sum) sum.emplace();
    for (std::size_t i = 0; i < figure_count; ++i)  // counters start at zero after a restart
      (*sum)[i] += i == lag ? (*figures)[i] : std::max((*figures)[i] - previous.at(url)[i], 0.0);
  }
  {
    const std::lock_guard lock(mutex_);
    problem_ = problem;
  }
  if (figures_.empty()) return failure(problem);
  if (!sum) return Json();
  const Figures& total = *sum;
  return Json::object(
      {{"records_in", total[records_in] / seconds},
       {"bytes_in", total[bytes_in] / seconds},
       {"bytes_out", total[bytes_out] / seconds},
       {"produce_ms", total[produces] > 0 ? Json(1000 * total[produce_seconds] / total[produces]) : Json()},
       {"lag", total[lag]}});
}

// This costs the brokers more than a scrape, so it runs only for an hour after somebody has looked.
Json Traffic::sample_offsets(double seconds) {
  const auto previous = std::exchange(high_watermarks_, {});
  if (io::read_monotonic() > viewed_until_.load()) return {};
  kafka::Config config = context_.client_config();
  config["request.timeout.ms"] = "5000";
  config["retries"] = "0";
  const auto client = clients_.acquire("", config);
  if (!client) return {};
  kafka::Admin admin = (*client)->with({.waits_for_leaders = false});
  const auto metadata = admin.describe_all_topics();
  if (!metadata) return {};
  kafka::Partitions partitions;
  for (const auto& [name, topic] : metadata->topics)
    if (topic && !topic->is_internal) partitions.merge(partitions_of(*topic));
  double records = 0;
  for (const auto& [partition, offset] : admin.list_offsets(partitions, kafka::latest)) {
    if (!offset) continue;
    high_watermarks_[partition] = *offset;
    if (previous.contains(partition))
      records += static_cast<double>(std::max<Offset>(*offset - previous.at(partition), 0));
  }
  return previous.empty() && !partitions.empty() ? Json() : Json::object({{"records_in", records / seconds}});
}

void Traffic::sample() {
  const Instant now = io::read_monotonic();
  const double seconds = static_cast<double>((now - std::exchange(sampled_at_, now)).us()) / 1e6;
  auto scraped = sample_metrics(seconds);
  if (scraped) high_watermarks_.clear();
  Json point = scraped ? std::move(*scraped) : sample_offsets(seconds);
  if (point.is_null()) return;
  point.add("time", io::read_wall().ms);
  const std::lock_guard lock(mutex_);
  points_.push_back(std::move(point));
  if (std::ssize(points_) > history_length.ms() / interval_.ms()) points_.pop_front();
}

Json Traffic::history(std::int64_t after_ms) {
  viewed_until_ = io::read_monotonic() + history_length;
  Json points = Json::array();
  const std::lock_guard lock(mutex_);
  for (const Json& point : points_)
    if (point["time"].as_int() > after_ms) points.push(point);
  return Json::object({{"interval_ms", interval_.ms()},
                       {"has_metrics", !urls_.empty()},
                       {"problem", problem_.empty() ? Json() : Json(problem_)},
                       {"points", points}});
}

}  // namespace highwater::console
