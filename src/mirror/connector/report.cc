#include "mirror/connector/report.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/io/linux/clock.h"
#include "service/host/work_problem.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirror::Progress;
using mirroring::ItemKind;

constexpr std::array<std::string_view, 5> state_names{"waiting", "copying", "paused", "failed", "ended"};
// Longer than the election of a new leader on the source.
constexpr std::int64_t cut_off_ms = 20'000;

Json number(std::optional<std::int64_t> value) { return value.value_or(-1) >= 0 ? Json(*value) : Json(); }

struct Lag {
  std::int64_t records = 0, ms = 0, lost = 0;
  std::int64_t unknown = 0, unknown_ms = 0, failed = 0;  // partitions

  void add(const TopicView& topic, std::int64_t now_ms) {
    for (const Progress& partition : topic.partitions) {
      for (const auto& [from, to] : partition.lost) lost += to - from;
      const auto behind = partition.lag(now_ms), age_ms = partition.lag_ms(now_ms);
      records += behind.value_or(0);
      ms = std::max(ms, age_ms.value_or(0));
      unknown += behind ? 0 : 1;
      unknown_ms += age_ms ? 0 : 1;
      failed += partition.state == Progress::State::failed ? 1 : 0;
    }
  }
};

bool is_over(const TopicView& topic) {
  return !topic.partitions.empty() && topic.partitions.front().state == Progress::State::ended;
}

bool is_final(std::string_view state) { return state == "promoted" || state == "failed_over"; }

ItemKind summarized_kind(std::string_view member) {
  if (member == "schemas") return ItemKind::subject;
  return mirroring::kind_named(member.substr(0, member.size() - 1)).value_or(ItemKind::topic);
}

// Empty unless the source is silent. The copier asks it for each partition's end every second.
std::string cut_off_cause(const MirrorView& view, std::int64_t started_ms, std::int64_t now_ms) {
  std::int64_t silent = 0, all = 0, since_ms = now_ms;
  for (const auto& [name, topic] : view.topics) {
    if (!topic.is_in_copier || (topic.state != "mirroring" && topic.state != "promoting")) continue;
    for (const Progress& partition : topic.partitions) {
      ++all;
      if (partition.state == Progress::State::failed || partition.source_end_ms == 0 ||
          now_ms - std::max(partition.source_end_ms, started_ms) < cut_off_ms)
        continue;
      ++silent;
      since_ms = std::min(since_ms, partition.source_end_ms);
    }
  }
  if (silent == 0) return "";
  return fmt::format("The mirror is cut off: its source has not responded for {} s{}.", (now_ms - since_ms) / 1000,
                     silent < all ? fmt::format(", for {} of {} partitions", silent, all) : "");
}

// In the form of a connector's status, whose task goes on with the rest. Null if nothing needs a person.
Json problem_in(const std::string& mirror, const Json& report) {
  std::string cause;
  for (const Json& item : report["inventory"].items())
    if (cause.empty() && item["state"].text() == "conflict")
      cause = fmt::format("{} {}: {}", item["kind"].text(), item["name"].text(), item["reason"].text());
  for (const Json& topic : report["topics"].items())
    for (const Json& partition : topic["partitions"].items())
      if (partition["state"].text() == "failed")
        cause =
            fmt::format("{}-{}: {}", topic["topic"].text(), partition["partition"].text(), partition["error"].text());
  const std::string& cut_off = report["cut_off"].text();
  if ((cause.empty() && cut_off.empty()) || is_final(report["state"].text())) return {};
  return services::work_problem(cause.empty() ? "stalled" : "failed", cause.empty() ? cut_off : cause,
                                "For details, run: highwater mirror status " + services::name_in_command(mirror));
}

}  // namespace

Report::Report(std::string name, const Config& config, std::shared_ptr<mirror::CopierThread> copier)
    : name_(std::move(name)), started_ms_(io::read_wall().ms), copier_(std::move(copier)) {
  for (const auto& [key, value] : config.values()) secrets_.add_from(key, value);
}

void Report::update(MirrorView view) {
  const std::lock_guard lock(mutex_);
  view_ = std::move(view);
}

MirrorView Report::current(mirror::CopierTotals& totals) const {
  std::unique_lock lock(mutex_);
  MirrorView view = view_;
  lock.unlock();
  mirror::TopicProgress copied;
  copier_->with([&](mirror::Copier& copier) {
    copied = copier.progress();
    totals = copier.totals();
  });
  for (auto& [name, partitions] : copied)
    if (const auto topic = view.topics.find(name); topic != view.topics.end()) {
      topic->second.partitions = std::move(partitions);
      topic->second.is_in_copier = true;
    }
  return view;
}

Json Report::text(const std::string& text) const { return text.empty() ? Json() : Json(secrets_.redact(text)); }

Json Report::skipped_settings(const mirroring::Inventory& inventory, const std::string& topic) const {
  const mirroring::Items& items = items_of(inventory, ItemKind::setting);
  const std::string prefix = topic + ' ';
  Json json = Json::object();
  for (auto item = items.lower_bound(prefix); item != items.end() && item->first.starts_with(prefix); ++item)
    json.add(item->first.substr(prefix.size()), text(item->second.reason));
  return json;
}

Json Report::summarize(const mirroring::Items& items, const std::string& error) const {
  std::int64_t copied = 0;
  Json skipped = Json::object();
  for (const auto& [name, item] : items) {
    if (item.state == mirroring::ItemState::copied) {
      copied += item.count;
    } else if (item.state != mirroring::ItemState::pending) {
      skipped.add(name, text(item.reason));
    }
  }
  return Json::object({{"copied", copied}, {"skipped", std::move(skipped)}, {"error", text(error)}});
}

Json Report::list(const mirroring::Inventory& inventory) const {
  Json json = Json::array();
  for (const auto& [kind, items] : inventory) {
    for (const auto& [name, item] : items) {
      Json& entry = json.push(Json::object({{"kind", kind_name(kind)}, {"name", name}}));
      const Json members = item.to_json();
      for (const auto& [key, value] : members.members())
        if (key != "saved") entry.add(key, key == "reason" ? text(item.reason) : value);
    }
  }
  return json;
}

Json Report::describe_partition(const std::string& topic, std::int32_t index, const Progress& progress,
                                std::int64_t now_ms) const {
  const auto& fault = progress.fault;
  const bool has_failed = progress.state == Progress::State::failed;
  Json lost = Json::array();
  for (const auto& [from, to] : progress.lost) lost.push(Json::array({from, to}));
  return Json::object(
      {{"partition", index},
       {"state", state_names.at(static_cast<std::size_t>(progress.state))},
       {"error", text(has_failed ? mirror::describe_fault(topic, index, progress) : progress.obstacle)},
       {"fault", fault ? Json(fault->name()) : Json()},
       {"fault_offset", fault ? number(fault->offset) : Json()},
       {"accept", has_failed && fault->is_acceptable() ? Json(mirror::acceptance_of(topic, index, *fault)) : Json()},
       {"end", progress.point ? Json(progress.point->end) : Json()},
       {"position", progress.point ? Json(progress.point->position) : Json()},
       {"source_end", number(progress.source_end)},
       {"source_end_ms", progress.source_end_ms > 0 ? Json(progress.source_end_ms) : Json()},
       {"lag", number(progress.lag(now_ms))},
       {"lag_ms", number(progress.lag_ms(now_ms))},
       {"checks_tombstones", progress.needs_audit},
       {"target_ms", progress.target_ms},
       {"purged_below", progress.purged_below},
       {"set_aside",
        progress.set_aside ? Json::array({progress.set_aside->first, progress.set_aside->second}) : Json()},
       {"lost", std::move(lost)}});
}

Json Report::describe() const {
  mirror::CopierTotals totals;
  const MirrorView view = current(totals);
  const std::int64_t now_ms = io::read_wall().ms;
  // What a topic lacked at its failover counts only once no topic is mirrored any more.
  const bool are_all_over = std::ranges::all_of(
      view.topics, [](const auto& entry) { return entry.second.state == "refused" || is_over(entry.second); });
  Lag lag;
  Json topics = Json::array();
  for (const auto& [name, topic] : view.topics) {
    if (are_all_over || !is_over(topic)) lag.add(topic, now_ms);
    Json& entry = topics.push(Json::object({{"topic", name},
                                            {"state", topic.state},
                                            {"error", text(topic.error)},
                                            {"source_topic_id", topic.source_id.empty() ? Json() : topic.source_id},
                                            {"skipped_settings", skipped_settings(view.inventory, name)}}));
    Json& partitions = entry.add("partitions", Json::array());
    for (const Progress& progress : topic.partitions)
      partitions.push(describe_partition(name, static_cast<std::int32_t>(partitions.size()), progress, now_ms));
  }
  const bool is_known = view.state != "checking" && lag.unknown == 0;
  Json json = Json::object({{"state", view.state},
                            {"checked", view.is_checked},
                            {"listed", view.is_listed},
                            {"now_ms", now_ms},
                            {"groups_ms", view.groups_ms ? Json(*view.groups_ms) : Json()},
                            {"request", view.request},
                            {"refused", text(view.refusal)},
                            {"message", text(view.message)},
                            {"source_cluster_id", view.source_cluster_id.empty() ? Json() : view.source_cluster_id},
                            {"target_cluster_id", view.target_cluster_id},
                            {"target_servers", view.target_servers},
                            {"target_offsets_topic", text(view.target_offsets_topic)},
                            {"lag", is_known ? Json(lag.records) : Json()},
                            {"lag_ms", is_known && lag.unknown_ms == 0 ? Json(lag.ms) : Json()},
                            {"failed_partitions", lag.failed}});
  json.add("cut_off", text(cut_off_cause(view, started_ms_, now_ms)));
  json.add("topics", std::move(topics));
  for (const auto& [member, error] : view.errors)
    json.add(member, error ? summarize(items_of(view.inventory, summarized_kind(member)), *error) : Json());
  json.add("inventory", list(view.inventory));
  json.add("problem", problem_in(name_, json));
  return json;
}

void Report::write_metrics(metrics::TextWriter& out, Activity activity) const {
  mirror::CopierTotals totals;
  const MirrorView view = current(totals);
  const std::int64_t now_ms = io::read_wall().ms;
  const metrics::Labels mirror{{"mirror", name_}};
  std::int64_t lost = 0, refused = 0;
  for (const auto& [name, topic] : view.topics) {
    Lag lag;
    lag.add(topic, now_ms);
    lost += lag.lost;
    refused += topic.state == "refused" ? 1 : 0;
    if (topic.partitions.empty() || is_over(topic)) continue;
    const metrics::Labels labels = mirror.with("topic", name);
    if (lag.unknown == 0)
      out.gauge("highwater_mirror_lag_records", "Offsets of the source topic that are not yet copied.")
          .add(labels, lag.records);
    if (lag.unknown_ms == 0)
      out.gauge("highwater_mirror_lag_seconds", "Time since the target topic was last fully caught up.")
          .add(labels, static_cast<double>(lag.ms) / 1000);
    out.gauge("highwater_mirror_unknown_lag_partitions",
              "Partitions whose lag is unknown because the source does not respond.")
        .add(labels, lag.unknown);
    out.gauge("highwater_mirror_failed_partitions", "Partitions whose copying has stopped after an error.")
        .add(labels, lag.failed);
  }
  const bool is_paused = activity == Activity::paused && !is_final(view.state);
  out.gauge("highwater_mirror_state", "1 for the mirror's current state, given by the state label.")
      .add(mirror.with("state", is_paused ? std::string_view("paused") : view.state), 1);
  out.gauge("highwater_mirror_refused_topics", "Topics that match but cannot be mirrored.").add(mirror, refused);
  out.counter("highwater_mirror_records_total", "Records that were copied.").add(mirror, totals.records);
  out.counter("highwater_mirror_bytes_total", "Bytes of the batches that were copied.").add(mirror, totals.bytes);
  out.counter("highwater_mirror_lost_offsets_total",
              "Offsets that the source removed before they were copied, and whose loss was accepted.")
      .add(mirror, lost);
  for (const auto& [kind, error] : view.errors)
    if (error)
      out.gauge("highwater_mirror_sync_failing",
                "1 while groups, connectors, schemas, ACLs or settings cannot be copied.")
          .add(mirror.with("kind", kind), error->empty() ? 0 : 1);
  std::int64_t conflicts = 0;
  for (const auto& entry : view.inventory)
    conflicts += std::ranges::count(entry.second, mirroring::ItemState::conflict,
                                    [](const auto& one) { return one.second.state; });
  out.gauge("highwater_mirror_conflicts",
            "Topics, groups, schemas and other items with a conflict that an operator must resolve.")
      .add(mirror, conflicts);
}

}  // namespace highwater::connect::offset_mirror
