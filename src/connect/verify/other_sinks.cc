#include "connect/verify/other_sinks.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace highwater::connect::verify {
namespace {

bool is_same_source_table(const Feed& a, const Feed& b) {
  constexpr const char* address_keys[] = {"database.hostname", "database.port", "database.dbname", "connection.url"};
  return a.table.full_name() == b.table.full_name() && std::ranges::all_of(address_keys, [&](const char* key) {
           return a.connector->config().own.text(key) == b.connector->config().own.text(key);
         });
}

}  // namespace

OtherSinks::OtherSinks(const TaskEnvironment& environment, std::span<const SinkAndSources> candidates,
                       comparison::Pace& pace, const std::stop_token& cancellation, OnWriter on_writer)
    : pace_(pace), on_writer_(std::move(on_writer)) {
  for (const SinkAndSources& candidate : candidates) surveys_.emplace_back(environment, candidate, cancellation);
}

void OtherSinks::run_surveys() {
  for (Survey& survey : surveys_) {
    if (!survey.run(pace_, Milliseconds(0))) continue;
    for (const auto& [table, feeds] : survey.copies)
      if (const auto name = feeds.front().target->full_name(table)) copies_.emplace(*name, Written{&survey, &feeds});
  }
}

TableRoute::Writers OtherSinks::writers_beside(std::span<const Feed> feeds) {
  TableRoute::Writers writers;
  if (surveys_.empty()) return writers;
  if (!std::exchange(has_run_, true)) run_surveys();
  const TaskResult<std::string> name = feeds.front().target->full_name(feeds.front().copy);
  if (!name) return writers;
  for (auto [entry, end] = copies_.equal_range(*name); entry != end; ++entry) {
    Survey& survey = *entry->second.survey;
    const std::string sink = fmt::format("the sink {} writes the table too", survey.sink().connector_name());
    if (!survey.is_complete())
      writers.others = sink + ", and not all source connectors of that sink are included in this verification";
    for (const Feed& feed : *entry->second.feeds) {
      const auto is_same = [&](const Feed& known) { return is_same_source_table(known, feed); };
      if (std::ranges::any_of(feeds, is_same) || std::ranges::any_of(writers.feeds, is_same)) continue;
      TaskResult<> runs = on_writer_(*feed.sink);
      if (runs) runs = feed.sink->check_running();
      if (runs) runs = feed.connector->check_running();
      if (runs) {
        writers.feeds.push_back(feed);
      } else {
        writers.others = sink + ", and " + runs.error().text;
      }
    }
  }
  return writers;
}

}  // namespace highwater::connect::verify
