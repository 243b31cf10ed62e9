#include "connect/connectors/capture/gaps.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::capture {
namespace {

bool recurs(TableEvent event) {
  return event == TableEvent::unlogged_write || event == TableEvent::cascaded || event == TableEvent::unsent;
}

std::unexpected<TaskError> stop_for(const std::string& table, const std::string& problem) {
  return fatal(
      fmt::format("{}. To continue anyway, add {} to highwater.incomplete.tables. Afterwards, `highwater connector "
                  "verify --repair` can repair the target table",
                  problem, table));
}

bool is_plain_field(std::string_view name, std::string_view mode) {
  const auto is_digit = [](char letter) { return letter >= '0' && letter <= '9'; };
  return !name.empty() && !is_digit(name.front()) && std::ranges::all_of(name, [&](char letter) {
    return is_digit(letter) || ((letter | ' ') >= 'a' && (letter | ' ') <= 'z') || (letter == '_' && mode == "avro");
  });
}

// At the start of a character.
std::string shortened_reason(const std::string& reason) {
  if (reason.size() <= Gaps::max_reason_bytes) return reason;
  std::size_t end = Gaps::max_reason_bytes;
  while (end > 0 && (static_cast<unsigned char>(reason[end]) & 0xc0) == 0x80) --end;
  return reason.substr(0, end) + "...";
}

}  // namespace

Gaps::Gaps(const Json& offset, const Options& options, TaskContext& context)
    : options_(options), context_(context), key_gaps_(Json::object()) {
  const Json keys = Json::parse(offset["key_gaps"].text()).value_or(Json());
  if (keys.is_object() && !options.key_columns.empty()) key_gaps_ = keys;
  const Json stored = Json::parse(offset["gaps"].text()).value_or(Json());
  for (const Json& item : stored.items())
    if (item.at(0).text() == all_tables || (entries_.size() < max_gaps && options.tables.admits(item.at(0).text())))
      entries_.push_back({{item.at(0).text(), item.at(2).text(), item.at(4).text()},
                          static_cast<TableEvent>(item.at(1).as_int().value_or(0)),
                          item.at(3).as_bool().value_or(false),
                          item.at(5).as_bool().value_or(false)});
  // The gap outlasts the setting, since removing that brings no change back.
  if (options.skips('c') || options.skips('u') || options.skips('d')) add_closed_for_all(TableEvent::skipped);
  publish();
}

TaskResult<Decision> Gaps::on_event(const std::string& table, TableEvent event, HasKey key,
                                    const std::string& problem) {
  const TablePolicy policy = options_.policy_for(table);
  const Decision decision = decide(event, key, policy);
  if (decision.stops) {
    const bool needs_truncate = policy.is_merged && event != TableEvent::unrecoverable;
    return stop_for(table, needs_truncate
                               ? problem +
                                     ", and highwater.merged.tables forbids a truncate event, which the connector "
                                     "would have to send so that consumers remove the table's outdated rows"
                               : problem);
  }
  if (decision.truncates) on_read(table, Reread::replace);
  if (decision.is_gap) {
    add(table, event, problem);
  } else if (decision != Decision() && !recurs(event) && event != TableEvent::truncated) {
    log().info("{}", problem);
  }
  return decision;
}

TaskResult<> Gaps::report(const std::string& table, const std::string& problem, TableEvent left_by,
                          const std::string& column) {
  if (decide(TableEvent::unrecoverable, HasKey::yes, options_.policy_for(table)).stops) return stop_for(table, problem);
  add(table, left_by, problem, column);
  return {};
}

void Gaps::on_unsent(const std::string& table, const std::string& problem, std::span<SourceOffset> offsets) {
  add(table, TableEvent::unsent, problem);
  for (SourceOffset& one : offsets)
    if (one.partition.contains("server")) one.offset.set("gaps", stored_);
}

void Gaps::on_losses(const std::string& table, const std::map<std::string, std::string>& losses) {
  for (const auto& [column, problem] : losses) add(table, TableEvent::unsent, problem, column);
}

TaskResult<bool> Gaps::on_lost_log(const std::string& table, InSnapshot read) {
  std::string problem = fmt::format("The database's transaction log may have lost changes of {}", table);
  TableEvent event = TableEvent::lost_log;
  if (read == InSnapshot::no || options_.snapshot_queries.contains(table)) {
    problem += ", and the snapshot does not read all its rows";
    event = TableEvent::unrecoverable;
  } else if (options_.merges_topics && !options_.incomplete_tables.empty()) {
    problem +=
        ", and the connector cannot correct that with a truncate event and a new snapshot: its transforms merge "
        "tables, so the event would also remove the rows of the tables listed in highwater.incomplete.tables";
    event = TableEvent::unrecoverable;
  }
  HW_ASSIGN(const Decision decision, on_event(table, event, HasKey::yes, problem));
  return decision.truncates;
}

void Gaps::on_read(const std::string& table, Reread read) {
  remove([&](const Entry& entry) { return entry.gap.table == table && closes_gap(read, entry.event); });
}

void Gaps::on_reading(const std::string& table, FromStart from_start) {
  reading_ = table;
  bool has_cleared = false;
  for (Entry& entry : entries_)
    if (from_start == FromStart::yes && entry.gap.table == table)
      has_cleared = std::exchange(entry.is_after_read_start, false) || has_cleared;
  if (has_cleared) publish();
}

void Gaps::on_reread(const std::string& table, Reread read) {
  reading_.clear();
  remove([&](const Entry& entry) {
    return entry.gap.table == table && !entry.is_after_read_start && closes_gap(read, entry.event);
  });
}

void Gaps::close(const std::function<bool(const std::string&)>& is_chosen) {
  for (Entry& entry : entries_)
    if (is_chosen(entry.gap.table) && !std::exchange(entry.is_closed, true)) has_changed_ = true;
  publish();
}

void Gaps::set_lasting(TableEvent cause, std::vector<TableGap> gaps) {
  if (lasting_[cause] == gaps) return;
  lasting_[cause] = std::move(gaps);
  publish();
}

void Gaps::set_left_out(std::vector<cdc::Gap> gaps) {
  Json keys = Json::object();
  for (const cdc::Gap& one : gaps)
    if (one.column.empty() && keys.size() < max_gaps) keys.set(one.table, shortened_reason(one.reason));
  if (keys != key_gaps_) {
    key_gaps_ = std::move(keys);
    has_changed_ = true;
    context_.request_commit();
  }
  if (left_out_ == gaps) return;
  left_out_ = std::move(gaps);
  publish();
}

std::vector<cdc::Gap> Gaps::listed() const {
  std::vector<cdc::Gap> all = left_out_;
  for (const Entry& entry : entries_) {
    all.push_back(entry.gap);
    if (entry.event == TableEvent::skipped) all.back().cause = cdc::skipped_operations_cause;
  }
  // A foreign key that has acted leaves an entry. Until then, no change is missing.
  for (const auto& [cause, gaps] : lasting_)
    for (const TableGap& gap : gaps)
      if (cause != TableEvent::cascaded) all.push_back({gap.table, gap.reason});
  // Consumers would not find a column whose field has another name.
  for (cdc::Gap& one : all)
    if (options_.field_name_mode != "none" && !is_plain_field(one.column, options_.field_name_mode)) one.column.clear();
  return all;
}

std::vector<cdc::Gap> Gaps::unaccepted() const {
  std::vector<cdc::Gap> gaps = listed();
  std::erase_if(gaps, [this](const cdc::Gap& gap) { return options_.incomplete_tables.matches(gap.table); });
  return gaps;
}

void Gaps::add_to(Json& offset) const {
  if (!entries_.empty()) offset.add("gaps", stored_);
  if (key_gaps_.size() > 0) offset.add("key_gaps", key_gaps_.dump());
}

// The first reason stays, since it tells from when on a copy is incomplete.
void Gaps::add(const std::string& table, TableEvent event, const std::string& problem, const std::string& column) {
  const auto known = std::ranges::find_if(entries_, [&](const Entry& one) {
    return one.event == event && one.gap.table == table && one.gap.column == column;
  });
  const bool is_after_read_start = table == reading_ && closes_gap(Reread::replace, event);
  if (!recurs(event)) log().warn("{}", problem);
  if (known != entries_.end()) {
    if (!known->is_closed && (!is_after_read_start || known->is_after_read_start)) return;
    if (std::exchange(known->is_closed, false)) known->gap.reason = shortened_reason(problem);
    known->is_after_read_start = known->is_after_read_start || is_after_read_start;
    has_changed_ = true;
    return publish();
  }
  if (entries_.size() >= max_gaps) {
    // Gaps that recur would displace each other at every event.
    const auto oldest = std::ranges::find_if(entries_, [&](const Entry& one) {
      return one.gap.table != all_tables && (!recurs(event) || !recurs(one.event) || one.is_closed);
    });
    if (oldest == entries_.end()) return widen(table);
    entries_.erase(oldest);
    add_closed_for_all(TableEvent::unrecoverable);
  }
  if (recurs(event)) log().warn("{}", problem);
  entries_.push_back({{table, shortened_reason(problem), column}, event, is_after_read_start});
  has_changed_ = true;
  publish();
}

// Only readers of the topics get such a gap, and only a reset of the offsets ends it.
void Gaps::add_closed_for_all(TableEvent event) {
  if (std::ranges::none_of(entries_, [&](const Entry& it) { return it.event == event && it.gap.table == all_tables; }))
    entries_.push_back({.gap = {all_tables}, .event = event, .is_closed = true});
}

// Without room for another gap, those of the table must stand for it.
void Gaps::widen(const std::string& table) {
  bool has_widened = false;
  for (Entry& entry : entries_)
    if (entry.gap.table == table && !entry.gap.column.empty()) {
      entry.gap.column.clear();
      entry.is_closed = false;
      entry.gap.reason += ". The table has further gaps";
      has_changed_ = has_widened = true;
    }
  if (has_widened) publish();
}

void Gaps::remove(const std::function<bool(const Entry&)>& is_healed) {
  if (std::erase_if(entries_, is_healed) == 0) return;
  has_changed_ = true;
  publish();
}

void Gaps::publish() {
  Json stored = Json::array();
  std::vector<TableGap> shown;
  for (const Entry& entry : entries_) {
    Json item = Json::array({entry.gap.table, static_cast<std::int64_t>(entry.event), entry.gap.reason});
    if (entry.is_after_read_start || !entry.gap.column.empty() || entry.is_closed) item.push(entry.is_after_read_start);
    if (!entry.gap.column.empty() || entry.is_closed) item.push(entry.gap.column);
    if (entry.is_closed) item.push(true);
    stored.push(std::move(item));
    if (!entry.is_closed) shown.push_back({entry.gap.table, entry.gap.reason});
  }
  for (const auto& [cause, gaps] : lasting_) shown.insert(shown.end(), gaps.begin(), gaps.end());
  for (const cdc::Gap& one : left_out_)
    if (options_.is_copy || !one.column.empty()) shown.push_back({one.table, one.reason});
  // Sinks find the gaps in the committed offset.
  if (std::string text = stored.dump(); std::exchange(stored_, text) != text && has_changed_) context_.request_commit();
  context_.report_gaps(shown);
}

}  // namespace highwater::connect::capture
