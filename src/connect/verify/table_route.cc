#include "connect/verify/table_route.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "connect/api/table_sink.h"
#include "connect/verify/comparison/rows.h"

namespace highwater::connect::verify {
namespace {

bool is_for_another_table(const Feed& feed, const Record& record) {
  const auto landings = feed.target->landings(record);
  return landings && std::ranges::count(*landings, feed.copy, &Landing::table) == 0;
}

bool writes_row(const Feed& feed, const Record& record) {
  return std::ranges::any_of(feed.target->landings(record).value_or(std::vector<Landing>()),
                             [&](const Landing& landing) { return landing.table == feed.copy && !landing.removes; });
}

}  // namespace

SinkGaps sink_gaps_of(const Feed& feed) { return {feed.sink->environment().offsets, feed.sink->config()}; }

std::vector<SinkGaps::Gap> read_sink_gaps(const Feed& feed) {
  std::vector<SinkGaps::Gap> gaps = sink_gaps_of(feed).read().value_or(std::vector<SinkGaps::Gap>());
  std::erase_if(gaps, [&](const auto& gap) { return gap.table != feed.copy && gap.table != feed.topic; });
  return gaps;
}

TaskResult<Trace> trace(const Feed& feed, const std::function<bool(const std::string&)>& reads) {
  Target& target = *feed.target;
  Trace result{.target = &target};
  HW_ASSIGN(result.sample, feed.source->sample(feed.table));
  if (result.sample.table->columns.empty()) return result;
  Probe& probe = result.sample.probe;
  const Result<void> followed = [&] -> Result<void> {
    HW_TRY(apply_transforms(feed.connector->config(), probe));
    if (!probe.write || !reads(probe.write->topic)) return {};
    result.topic = probe.write->topic;
    HW_TRY(apply_transforms(feed.sink->config(), probe));
    if (!probe.write) return {};
    HW_ASSIGN(result.writes, target.landings(*probe.write));
    for (const Record& record : probe.removal)
      for (Landing& landing : target.landings(record).value_or(std::vector<Landing>()))
        result.removals.push_back(std::move(landing));
    return {};
  }();
  if (!followed) return fatal("the pipeline cannot be verified, because " + followed.error().text);
  return result;
}

TableRoute::TableRoute(Writers writers, Hooks hooks) : writers_(std::move(writers)), hooks_(std::move(hooks)) {
  make_readers();
}

void TableRoute::make_readers() {
  readers_.clear();
  for (const Feed& feed : feeds()) {
    if (std::ranges::any_of(readers_, [&](const Reader& reader) { return &reader.sink == feed.sink; })) continue;
    std::set<std::string> topics;
    std::vector<std::size_t> places;
    for (std::size_t i = 0; i < feeds().size(); ++i) {
      if (feeds()[i].sink != feed.sink) continue;
      topics.insert(feeds()[i].topic);
      places.push_back(i);
    }
    readers_.push_back({*feed.sink, Topics(*feed.sink, std::move(topics)), std::move(places)});
  }
}

std::string TableRoute::name() const {
  const auto text = join_items(feeds(), " + ", [&](const Feed& feed) { return feed.table.full_name(); });
  return text + " -> " + replace_all(replace_all(feeds().front().copy, "\"", ""), "`", "");
}

TaskResult<comparison::Plan> TableRoute::plan() {
  std::vector<Trace> traces;
  for (const Feed& feed : feeds()) {
    HW_TRY(feed.sink->check_unchanged());
    HW_TRY(feed.connector->check_unchanged());
    HW_ASSIGN(Trace traced, trace(feed, [](const std::string&) { return true; }));
    for (std::vector<Landing>* landings : {&traced.writes, &traced.removals})
      std::erase_if(*landings, [&](const Landing& landing) { return landing.table != feed.copy; });
    if (traced.writes.empty()) return fatal("the table " + feed.table.full_name() + " no longer exists");
    traces.push_back(std::move(traced));
  }
  HW_ASSIGN(std::shared_ptr<comparison::Table> copy, feeds().front().target->open(feeds().front().copy));
  HW_ASSIGN(auto planned, or_fatal(make_plan(traces, std::move(copy)), "the pipeline cannot be verified, because "));
  layouts_ = std::move(planned.layouts);
  planned.plan.other_writers = writers_.others;
  return std::move(planned.plan);
}

bool TableRoute::find_other_writers() {
  if (std::exchange(knows_writers_, true)) return false;
  const Writers found = hooks_.find_writers(feeds());
  if (found.feeds.empty() && found.others.empty()) return false;
  if (writers_.others.empty()) writers_.others = found.others;
  const std::size_t own_count = feeds().size();
  writers_.feeds.insert(writers_.feeds.end(), found.feeds.begin(), found.feeds.end());
  if (const auto joined = plan(); !found.feeds.empty() && !joined && !joined.error().is_retriable()) {
    writers_.feeds.resize(own_count);
    writers_.others = fmt::format("the sink {} writes the table too, and {}",
                                  found.feeds.front().sink->connector_name(), joined.error().text);
  }
  make_readers();
  return true;
}

TaskResult<> TableRoute::watch() {
  for (Reader& reader : readers_) {
    HW_ASSIGN(reader.watched, reader.topics.ends());
  }
  return {};
}

// A record need not tell which table it is from, so it counts for each.
TaskResult<bool> TableRoute::changed_keys(const std::function<void(const std::string&)>& on_key) {
  bool knows_all = true;
  for (Reader& reader : readers_) {
    HW_TRY(reader.topics.read_since(
        reader.watched, Topics::Reading::all, [&](const Record* record, const TypedValue&) -> TaskResult<> {
          for (const std::size_t feed : reader.feeds) {
            const auto key = record != nullptr ? key_of_record(*record, layouts_[feed]) : std::nullopt;
            if (key) on_key(*key);
            knows_all = knows_all && (key || (record != nullptr && is_for_another_table(feeds()[feed], *record)));
          }
          return {};
        }));
  }
  return knows_all;
}

TaskResult<> TableRoute::mark() {
  are_sources_past_marks_ = false;
  for (const Feed& feed : feeds()) HW_TRY(feed.source->mark(feed.table));
  return {};
}

TaskResult<std::string> TableRoute::obstacle() {
  if (!are_sources_past_marks_) {
    for (const Feed& feed : feeds()) {
      HW_ASSIGN(std::string behind, feed.source->obstacle(feed.table));
      if (behind.empty()) continue;
      HW_TRY(feed.connector->check_running());
      hooks_.on_wait(feed.connector->connector_name());
      return behind;
    }
    for (Reader& reader : readers_) {
      HW_ASSIGN(reader.marked, reader.topics.ends());
    }
    are_sources_past_marks_ = true;
  }
  for (Reader& reader : readers_) {
    HW_ASSIGN(std::string behind, reader.topics.obstacle(reader.marked));
    if (behind.empty()) continue;
    hooks_.on_wait(reader.sink.connector_name());
    return behind;
  }
  return "";
}

TaskResult<std::string> TableRoute::full_name() { return feeds().front().target->full_name(feeds().front().copy); }

TaskResult<repair::Links> TableRoute::links() { return feeds().front().target->links(feeds().front().copy); }

TaskResult<std::shared_ptr<comparison::Table>> TableRoute::referenced_rows() {
  return feeds().front().target->open_referenced(feeds().front().copy);
}

repair::Doubt TableRoute::doubt() {
  const auto has_gap = [this](std::string_view cause) {
    return std::ranges::any_of(readers_, [&](const Reader& reader) {
      return std::ranges::count(read_sink_gaps(feeds()[reader.feeds.front()]), cause, &SinkGaps::Gap::cause) > 0;
    });
  };
  if (!has_gap(origins_gap) && !has_gap(adopted_gap)) return repair::Doubt::none;
  find_other_writers();
  if (has_gap(origins_gap)) return repair::Doubt::origins_of_rows;
  return feeds().size() > 1 ? repair::Doubt::source_tables : repair::Doubt::none;
}

std::vector<repair::Obstacles> TableRoute::obstacles(const comparison::Plan& plan) {
  std::vector<repair::Obstacles> result;
  for (std::size_t i = 0; i < plan.sources.size(); ++i) {
    const Feed& feed = feeds()[i];
    repair::Obstacles& found = result.emplace_back(repair_obstacles(plan, i, layouts_[i], *feed.target));
    TaskResult<> can_run = feed.source->check_requests();
    if (can_run) can_run = feed.sink->check_running(Connector::Halt::is_no_obstacle);
    if (!can_run) found.to_rows = can_run.error().text;
  }
  return result;
}

TaskResult<> TableRoute::read_sent_rows(comparison::Pace& pace, const std::function<bool(const std::string&)>& wants,
                                        const std::function<void(const repair::SentRow&)>& visit) {
  for (Reader& reader : readers_) {
    HW_ASSIGN(const kafka::Offsets starts, reader.topics.starts());
    HW_TRY(reader.topics.read_since(
        starts, Topics::Reading::committed, [&](const Record* record, const TypedValue& event) -> TaskResult<> {
          if (record == nullptr) return {};
          for (const std::size_t i : reader.feeds) {
            const Feed& feed = feeds()[i];
            const auto key = feed.topic == record->origin->topic ? key_of_record(*record, layouts_[i]) : std::nullopt;
            if (key && wants(*key) && writes_row(feed, *record) &&
                may_be_from(event, feed.connector->config().own.text("topic.prefix"), feed.table.schema,
                            feed.table.name))
              visit({i, *key, values_of_record(*record, layouts_[i])});
          }
          return pace.on_read(record->origin->value.value_or("").size());
        }));
  }
  return {};
}

TaskResult<std::string> TableRoute::request_rows(const comparison::Plan& plan, std::size_t source,
                                                 std::span<const Key> keys) {
  const Feed& feed = feeds()[source];
  HW_TRY(feed.sink->check_running());
  const comparison::End& end = plan.sources[source];
  const auto columns = map_items(key_columns(plan, end), [&](std::size_t place) { return end.table->columns[place]; });
  return feed.source->request_rows(feed.table, columns, keys, feed.sink->connector_name());
}

}  // namespace highwater::connect::verify
