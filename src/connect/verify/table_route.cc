#include "connect/verify/table_route.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "connect/verify/comparison/rows.h"
#include "connect/verify/planning.h"

namespace highwater::connect::verify {

TaskResult<Trace> trace(const Feed& feed, const Connector& sink, Target& target,
                        const std::function<bool(const std::string&)>& reads) {
  Trace result;
  HW_ASSIGN(result.sample, feed.source->sample(feed.table));
  if (result.sample.table->columns.empty()) return result;
  Probe& probe = result.sample.probe;
  const Result<void> followed = [&] -> Result<void> {
    HW_TRY(apply_transforms(feed.connector->config(), probe));
    if (!probe.write || !reads(probe.write->topic)) return {};
    result.topic = probe.write->topic;
    HW_TRY(apply_transforms(sink.config(), probe));
    if (!probe.write) return {};
    HW_ASSIGN(result.writes, target.landings(*probe.write));
    for (const Record& record : probe.removal)
      for (Landing& landing : target.landings(record).value_or(std::vector<Landing>()))
        result.removals.push_back(std::move(landing));
    return {};
  }();
  if (!followed) return fatal("the pipeline cannot be judged, because " + followed.error().text);
  return result;
}

TableRoute::TableRoute(Writers writers, Connector& sink, Target& target, std::string copy, OnWait on_wait)
    : feeds_(std::move(writers.feeds)),
      other_writers_(std::move(writers.others)),
      sink_(sink),
      target_(target),
      copy_(std::move(copy)),
      topics_(sink, std::move(writers.topics)),
      on_wait_(std::move(on_wait)) {}

TaskResult<comparison::Plan> TableRoute::plan() {
  HW_TRY(sink_.check_unchanged());
  std::vector<Trace> traces;
  std::vector<Places> event_keys;
  for (const Feed& feed : feeds_) {
    HW_TRY(feed.connector->check_unchanged());
    HW_ASSIGN(Trace traced, trace(feed, sink_, target_, [](const std::string&) { return true; }));
    for (std::vector<Landing>* landings : {&traced.writes, &traced.removals})
      std::erase_if(*landings, [&](const Landing& landing) { return landing.table != copy_; });
    if (traced.writes.empty()) return fatal("the table " + feed.table.full_name() + " no longer exists");
    event_keys.push_back(traced.sample.key);
    traces.push_back(std::move(traced));
  }
  HW_ASSIGN(std::shared_ptr<comparison::Table> copy, target_.open(copy_));
  auto planned = make_plan(traces, std::move(copy), target_);
  if (!planned) return fatal("the pipeline cannot be judged, because " + planned.error().text);
  key_parts_ = std::move(planned->key_parts);
  event_keys_ = std::move(event_keys);
  planned->plan.other_writers = other_writers_;
  return std::move(planned->plan);
}

TaskResult<> TableRoute::watch() {
  HW_ASSIGN(watched_, topics_.ends());
  return {};
}

bool TableRoute::is_for_another_table(const Record& record) {
  const auto landings = target_.landings(record);
  return landings && std::ranges::count(*landings, copy_, &Landing::table) == 0;
}

// A record does not tell which table it is from, so it counts for each.
TaskResult<bool> TableRoute::changed_keys(const std::function<void(const std::string&)>& on_key) {
  bool knows_all = true;
  HW_TRY(topics_.read_since(watched_, [&](const Record* record) {
    for (const std::vector<KeyPart>& parts : key_parts_) {
      const auto key = record != nullptr ? key_of_record(*record, parts) : std::nullopt;
      if (key) on_key(*key);
      knows_all = knows_all && (key || (record != nullptr && is_for_another_table(*record)));
    }
  }));
  return knows_all;
}

TaskResult<> TableRoute::mark() {
  marked_.reset();
  for (const Feed& feed : feeds_) HW_TRY(feed.source->mark(feed.table));
  return {};
}

TaskResult<std::string> TableRoute::obstacle() {
  if (!marked_) {
    for (const Feed& feed : feeds_) {
      HW_ASSIGN(std::string behind, feed.source->obstacle(feed.table));
      if (behind.empty()) continue;
      HW_TRY(feed.connector->check_running());
      on_wait_(feed.connector->connector_name());
      return behind;
    }
    HW_ASSIGN(marked_, topics_.ends());
  }
  HW_ASSIGN(const std::int64_t offsets, topics_.uncommitted(*marked_));
  if (offsets == 0) return "";
  HW_TRY(sink_.check_running());
  on_wait_(sink_.connector_name());
  return fmt::format("the sink {} has {} offsets to commit", sink_.connector_name(), offsets);
}

TaskResult<> TableRoute::request_rows(const comparison::Plan& plan, std::size_t source, std::span<const Key> keys) {
  if (!target_.refuses_repeats.empty()) return fatal(target_.refuses_repeats + ", so it cannot take a row again");
  const comparison::End& end = plan.sources[source];
  const Places places = comparison::key_columns(plan, end);
  const auto keeps_value = [](const comparison::Field& field) { return field.rule.keeps_value(); };
  if (!keys.empty() &&
      (places != event_keys_[source] || !std::ranges::all_of(std::span(end.fields).first(plan.key_count), keeps_value)))
    return fatal(fmt::format("the copy's rows do not have the key of {} as it is", end.table->name));
  std::vector<comparison::Column> columns;
  for (const std::size_t place : places) columns.push_back(end.table->columns[place]);
  return feeds_[source].source->request_rows(feeds_[source].table, columns, keys);
}

}  // namespace highwater::connect::verify
