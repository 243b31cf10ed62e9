#include "connect/verify/comparison/table_comparison.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/verify/comparison/rows.h"

namespace highwater::connect::comparison {
namespace {

constexpr int max_rounds = 3;
constexpr int max_redefinitions = 50;  // within one step
constexpr std::uint64_t enough_differences = 1000;

// The rows of one end with one key.
struct Version {
  std::uint32_t count = 0;
  std::uint32_t end = 0;  // the index of the last source that has one
  std::uint64_t digest = 0;
  std::vector<std::uint32_t> column_digests;

  bool same_as(const Version& other) const { return count == other.count && digest == other.digest; }
};

struct Suspect {
  std::uint64_t key_hash = 0;
  Version source, copy;
  Version later;  // the source's, read after the copy's
  bool has_changed = false;
};

using Suspects = std::map<std::string, Suspect>;
using Slot = Version Suspect::*;

void add_to(Version& version, const Row& row, std::size_t end) {
  version = {version.count + 1, static_cast<std::uint32_t>(end), version.digest + row.digest, row.column_digests};
}

// Of the first `count` columns. Digests are comparable only under one signature.
std::string signature(const Plan& plan, std::span<const End> ends, std::size_t count) {
  std::string text;
  for (const End& end : ends)
    for (std::size_t i = 0; i < count; ++i)
      text += fmt::format("{} {} {};", plan.columns[i].name, end.fields[i].column.has_value(),
                          end.fields[i].rule.signature());
  return text;
}

void drop_columns(Plan& plan, const std::set<std::string>& names) {
  for (std::size_t i = plan.columns.size(); i-- > plan.key_count;) {
    if (!names.contains(plan.columns[i].name)) continue;
    const auto at = static_cast<std::ptrdiff_t>(i);
    plan.columns.erase(plan.columns.begin() + at);
    plan.copy.fields.erase(plan.copy.fields.begin() + at);
    for (End& source : plan.sources) source.fields.erase(source.fields.begin() + at);
  }
}

bool are_comparable(const Version& source, const Version& copy) {
  return source.count == 1 && copy.count == 1 && source.column_digests.size() == copy.column_digests.size();
}

// Of merged tables, a row has only the columns of its own.
std::vector<std::size_t> differing_columns(const Plan& plan, const Version& source, const Version& copy) {
  std::vector<std::size_t> columns;
  if (!are_comparable(source, copy)) return columns;
  const auto is_foreign = [&](std::size_t i) {
    return source.end < plan.sources.size() && source.column_digests.size() == plan.columns.size() &&
           !plan.sources[source.end].fields[i].column;
  };
  for (std::size_t i = 0; i < source.column_digests.size(); ++i)
    if (source.column_digests[i] != copy.column_digests[i] && !is_foreign(i)) columns.push_back(i);
  return columns;
}

bool is_copy_of(const Plan& plan, const Version& source, const Version& copy) {
  return source.same_as(copy) || (are_comparable(source, copy) && source.column_digests != copy.column_digests &&
                                  differing_columns(plan, source, copy).empty());
}

std::string describe(const Plan& plan, const std::string& key, const Suspect& suspect) {
  std::string text;
  for (std::size_t i = 0; const auto& part : split_key(key)) {
    const std::string shown = part ? printable(std::string_view(*part).substr(0, 200)) : "NULL";
    text += fmt::format("{}{}={}", i == 0 ? "" : ", ", plan.columns[i].name, shown);
    ++i;
  }
  if (suspect.copy.count == 0) return text + ": missing in the copy";
  if (suspect.source.count == 0) return text + ": only in the copy";
  if (suspect.source.count > 1 || suspect.copy.count > 1)
    return fmt::format("{}: rows with this key: {} in the source, {} in the copy", text, suspect.source.count,
                       suspect.copy.count);
  text += ": differs in";
  for (const std::size_t column : differing_columns(plan, suspect.source, suspect.copy))
    if (column < plan.columns.size()) text += (text.ends_with(": differs in") ? " " : ", ") + plan.columns[column].name;
  return text;
}

class Comparison {
 public:
  Comparison(Route& route, Pace& pace, const Settings& settings)
      : route_(route), pace_(pace), settings_(settings), skipped_(settings.skipped_columns) {}

  Outcome run() {
    TaskResult<> done;
    for (int starts = 0; starts == 0 || (must_restart_ && starts < max_redefinitions); ++starts) {
      must_restart_ = false;
      outcome_ = {};
      suspects_.clear();
      done = compare_all();
    }
    for (const std::string& doubt : doubts_) outcome_.note(Verdict::unknown, doubt);
    if (done) return std::move(outcome_);
    outcome_.note(Verdict::unknown, done.error().text);
    if (!is_settling_) return std::move(outcome_);
    for (const auto& [key, suspect] : suspects_) add_finding(key, suspect, " (this may be lag)");
    return std::move(outcome_);
  }

 private:
  TaskResult<> compare_all() {
    HW_TRY(repeating([&] { return fill_filter(); }));
    if (!plan_.keeps_deleted.empty())
      outcome_.note(Verdict::equal, "rows that are only in the copy do not count, because " + plan_.keeps_deleted);
    outcome_.is_complete = filter_->is_empty();
    for (std::uint64_t first = 0; !outcome_.is_complete; first = last_hash_ + 1) {
      HW_TRY(repeating([&] { return collect(first); }));
      HW_ASSIGN(Suspects differences, settle());
      HW_TRY(conclude(std::move(differences)));
      outcome_.is_complete = last_hash_ == UINT64_MAX;
      if (outcome_.is_complete || !has_seen_enough()) continue;
      outcome_.note(Verdict::unknown, "more rows may differ; they were not examined");
      break;
    }
    if (outcome_.lag > 0 && outcome_.lag >= outcome_.checked)
      outcome_.note(Verdict::unknown, "no row could be verified, because all rows changed during every comparison");
    return {};
  }

  // A repair needs all differences, unless it sends a whole table and then compares again.
  bool has_seen_enough() const {
    if (settings_.kept_bytes)
      return !std::ranges::all_of(outcome_.differences.sources, &Differences::Rows::has_all_keys);
    return outcome_.different >= enough_differences || outcome_.more_findings >= enough_differences;
  }

  // -- Definitions and outages --

  // Returns whether they have changed.
  TaskResult<bool> read_definitions() {
    HW_ASSIGN(Plan plan, route_.plan());
    drop_columns(plan, skipped_);
    const std::size_t count = plan.columns.size();
    const std::string before =
        std::exchange(signature_, signature(plan, plan.sources, count) + signature(plan, {&plan.copy, 1}, count));
    if (filter_ && signature(plan, plan.sources, plan.key_count) != signature(plan_, plan_.sources, plan_.key_count))
      return restart("the key of the table keeps changing");
    plan_ = std::move(plan);
    return signature_ != before;
  }

  std::unexpected<TaskError> restart(std::string reason) {
    must_restart_ = true;
    is_settling_ = false;
    filter_.reset();
    return fatal(std::move(reason));
  }

  // Runs the step with the present definitions. It starts again after an outage, and if it fails and they have changed.
  TaskResult<> repeating(const std::function<TaskResult<>()>& step) {
    Milliseconds waited{0};
    for (int redefinitions = 0;;) {
      const TaskResult<bool> read = read_definitions();
      TaskResult<> done = read ? step() : std::unexpected(read.error());
      if (done || must_restart_) return done;
      if (read && !done.error().is_retriable()) {
        HW_TRY(pace_.pause({}));
        const TaskResult<bool> has_changed = read_definitions();
        if (has_changed.value_or(false) && ++redefinitions < max_redefinitions) continue;
        if (!has_changed) done = std::unexpected(has_changed.error());
      }
      if (!done.error().is_retriable() || waited >= settings_.timeout) return done;
      pace_.report("waiting to try again: " + done.error().text);
      HW_TRY(pace_.pause(outage_delay));
      waited += outage_delay;
      if (std::exchange(is_redefined_, false) && ++redefinitions >= max_redefinitions) return done;
    }
  }

  // -- Passes over all rows --

  RowVisitor visitor(std::function<bool(const Row&)> wants, std::function<void(const Row&)> visit) const {
    return {[this](std::size_t bytes) { return pace_.on_read(bytes); }, std::move(wants), std::move(visit)};
  }

  TaskResult<> fill_filter() {
    filter_.reset();
    DifferenceFilter filter(settings_.filter_sums);
    const auto all = [](const Row&) { return true; };
    outcome_.checked = 0;
    for (const End& source : plan_.sources) {
      pace_.report("reading " + source.table->name);
      HW_TRY(scan_rows(plan_, source, visitor(all, [&](const Row& row) {
                         ++outcome_.checked;
                         filter.add(row);
                       })));
    }
    pace_.report("reading the copy");
    HW_TRY(scan_rows(plan_, plan_.copy, visitor(all, [&](const Row& row) { filter.subtract(row); })));
    filter_ = std::move(filter);
    return {};
  }

  std::size_t bytes_of(const std::string& key) const {
    return sizeof(Suspects::value_type) + 112 + key.size() + (3 * sizeof(std::uint32_t) * plan_.columns.size());
  }

  // The rows that differ and whose key hashes are from `first` to last_hash_, which is as high as the memory allows.
  TaskResult<> collect(std::uint64_t first) {
    suspects_.clear();
    last_hash_ = UINT64_MAX;
    std::size_t bytes = 0;
    const auto collect_end = [&](const End& end, std::size_t index, Slot slot) {
      const bool adds = slot == &Suspect::source || plan_.keeps_deleted.empty();
      const auto wants = [&](const Row& row) {
        return row.key_hash >= first && row.key_hash <= last_hash_ && filter_->may_differ(row.key_hash) &&
               (adds || suspects_.contains(row.key));
      };
      return scan_rows(plan_, end, visitor(wants, [&](const Row& row) {
                         const auto [entry, is_new] = suspects_.try_emplace(row.key, Suspect{row.key_hash});
                         add_to(entry->second.*slot, row, index);
                         if (is_new) bytes += bytes_of(row.key);
                         if (bytes > settings_.suspect_bytes && suspects_.size() > 1) bytes = shrink_range(first);
                       }));
    };
    pace_.report("looking for the rows that differ");
    for (std::size_t i = 0; i < plan_.sources.size(); ++i) HW_TRY(collect_end(plan_.sources[i], i, &Suspect::source));
    HW_TRY(collect_end(plan_.copy, 0, &Suspect::copy));
    drop_equal(&Suspect::source);
    return {};
  }

  // Returns the bytes that remain.
  std::size_t shrink_range(std::uint64_t first) {
    last_hash_ -= (last_hash_ - first) / 4;
    std::erase_if(suspects_, [&](const auto& entry) { return entry.second.key_hash > last_hash_; });
    std::size_t bytes = 0;
    for (const auto& entry : suspects_) bytes += bytes_of(entry.first);
    return bytes;
  }

  // -- Reading the suspects again --

  void drop_equal(Slot source) {
    std::erase_if(suspects_, [&](const auto& entry) {
      const Version& version = entry.second.*source;
      return is_copy_of(plan_, version, entry.second.copy) || (version.count == 0 && !plan_.keeps_deleted.empty());
    });
  }

  // False if a key has a null.
  TaskResult<bool> look_up(const End& end, const std::function<void(const Row&)>& visit) {
    for (auto next = suspects_.begin(); next != suspects_.end();) {
      std::vector<Key> keys;
      const auto first = next;
      for (; next != suspects_.end() && keys.size() < keys_per_lookup; ++next) keys.push_back(split_key(next->first));
      if (std::ranges::any_of(keys, has_null)) return false;
      // By its collation, a server may also give the row of a key that another lookup has.
      const auto wants = [&](const Row& row) {
        return row.key >= first->first && (next == suspects_.end() || row.key < next->first) &&
               suspects_.contains(row.key);
      };
      HW_TRY(find_rows(plan_, end, keys, visitor(wants, visit)));
    }
    return true;
  }

  // An error leaves the earlier versions, for the report.
  TaskResult<> read_again(std::span<const End> ends, Slot slot) {
    for (const bool looks_up : {true, false}) {
      if (suspects_.empty()) break;
      for (auto& entry : suspects_) entry.second.later = {};
      bool is_complete = true;
      for (std::size_t i = 0; i < ends.size() && is_complete; ++i) {
        const auto visit = [&](const Row& row) { add_to(suspects_.at(row.key).later, row, i); };
        if (!looks_up || !can_look_up(plan_, ends[i])) {
          HW_TRY(
              scan_rows(plan_, ends[i], visitor([&](const Row& row) { return suspects_.contains(row.key); }, visit)));
          continue;
        }
        // A key of one end may be no value of the other's type.
        const TaskResult<bool> found = look_up(ends[i], visit);
        if (!found && found.error().is_retriable()) return std::unexpected(found.error());
        is_complete = found.value_or(false);
      }
      if (is_complete) break;
    }
    if (slot != &Suspect::later)
      for (auto& entry : suspects_) entry.second.*slot = std::move(entry.second.later);
    return {};
  }

  TaskResult<> read_copy_again() {
    HW_TRY(read_again({&plan_.copy, 1}, &Suspect::copy));
    drop_equal(&Suspect::source);
    return {};
  }

  // Until the copy has what the sources have now. With `polls_copy`, it also ends when no suspect is left.
  TaskResult<> wait_for_copy(bool polls_copy) {
    HW_TRY(route_.mark());
    Milliseconds next_read{200};
    return wait_while(pace_, settings_.timeout, [&](Milliseconds waited) -> TaskResult<std::string> {
      HW_ASSIGN(const std::string obstacle, route_.obstacle());
      if (obstacle.empty() || !polls_copy || waited < next_read) return obstacle;
      HW_TRY(read_copy_again());
      next_read = 2 * waited;
      return suspects_.empty() ? "" : obstacle;
    });
  }

  // Leaves the suspects that still differ, and says of each whether it has changed.
  TaskResult<> run_round() {
    HW_TRY(route_.watch());
    HW_TRY(read_again(plan_.sources, &Suspect::source));
    HW_TRY(wait_for_copy(can_look_up(plan_, plan_.copy)));
    if (suspects_.empty()) return {};
    // The sink may have added a column.
    HW_ASSIGN(is_redefined_, read_definitions());
    if (is_redefined_) return retriable("the definition of the table keeps changing");
    pace_.report(fmt::format("comparing {} rows again", suspects_.size()));
    HW_TRY(read_copy_again());
    HW_TRY(read_again(plan_.sources, &Suspect::later));
    drop_equal(&Suspect::later);
    if (suspects_.empty()) return {};
    for (auto& [key, suspect] : suspects_) suspect.has_changed = !suspect.source.same_as(suspect.later);
    HW_ASSIGN(knows_changes_, route_.changed_keys([&](const std::string& key) {
      if (const auto found = suspects_.find(key); found != suspects_.end()) found->second.has_changed = true;
    }));
    // A column may have been replaced while it was read.
    HW_ASSIGN(is_redefined_, read_definitions());
    if (is_redefined_) return retriable("the definition of the table keeps changing");
    return {};
  }

  // Returns the suspects that are differences.
  TaskResult<Suspects> settle() {
    is_settling_ = true;
    for (int round = 0; round < max_rounds && !suspects_.empty(); ++round) {
      HW_TRY(repeating([&] { return run_round(); }));
      const auto has_changed = [](const auto& entry) { return entry.second.has_changed; };
      if (knows_changes_ && std::ranges::none_of(suspects_, has_changed)) break;
    }
    if (!suspects_.empty() && !knows_changes_)
      return fatal(
          "the rows that differ may only be lagging: the topic keeps getting records whose keys cannot be read, so it "
          "is unknown whether those records change these rows");
    is_settling_ = false;
    outcome_.lag += std::erase_if(suspects_, [](const auto& entry) { return entry.second.has_changed; });
    return std::exchange(suspects_, {});
  }

  // -- Results --

  void add_finding(const std::string& key, const Suspect& suspect, std::string_view remark = {}) {
    if (outcome_.findings.size() < Outcome::max_findings) {
      outcome_.findings.push_back(describe(plan_, key, suspect).append(remark));
      outcome_.finding_keys.push_back(key);
    } else {
      ++outcome_.more_findings;
    }
  }

  TaskResult<> skip_doubtful_columns(const Suspects& differences) {
    const std::size_t before = skipped_.size();
    for (const auto& entry : differences)
      for (const std::size_t index : differing_columns(plan_, entry.second.source, entry.second.copy))
        if (const ComparedColumn& column = plan_.columns[index];
            !column.doubt.empty() && skipped_.insert(column.name).second)
          doubts_.push_back(fmt::format("the column {} cannot be compared, because {}", column.name, column.doubt));
    if (skipped_.size() > before)
      return restart(
          "the comparison was restarted too often, because each attempt discovered more columns that cannot be "
          "compared and had to be excluded");
    return {};
  }

  TaskResult<> conclude(Suspects differences) {
    if (differences.empty()) return {};
    const auto is_extra = [](const auto& entry) { return entry.second.source.count == 0; };
    if (std::ranges::any_of(differences, is_extra) && route_.find_other_writers())
      return restart("the set of connectors that write to the table keeps changing");
    if (!plan_.doubt.empty()) {
      suspects_ = std::move(differences);
      for (const auto& [key, suspect] : suspects_) add_finding(key, suspect, " (this may be intended)");
      return fatal("the table cannot be verified, because " + plan_.doubt);
    }
    HW_TRY(skip_doubtful_columns(differences));
    if (!plan_.other_writers.empty()) set_extra_rows_aside(differences);
    if (differences.empty()) return {};
    explain(differences);
    for (const auto& [key, suspect] : differences) add_finding(key, suspect);
    if (settings_.kept_bytes) keep(differences);
    outcome_.different += differences.size();
    outcome_.verdict = Verdict::different;
    return {};
  }

  void keep(const Suspects& differences) {
    Differences& kept = outcome_.differences;
    kept.plan = plan_;
    kept.sources.resize(plan_.sources.size());
    const auto fits = [&](std::size_t bytes) {
      if (kept.bytes + bytes > *settings_.kept_bytes) return false;
      kept.bytes += bytes;
      return true;
    };
    for (const auto& [key, suspect] : differences) {
      if (suspect.source.count > 1) {
        ++kept.ambiguous;
      } else if (suspect.source.count == 1) {
        Differences::Rows& rows = kept.sources[suspect.source.end];
        ++(suspect.copy.count == 0 ? rows.missing : rows.changed);
        if (rows.keys.size() < Differences::max_keys && fits(sizeof(std::string) + key.size()))
          rows.keys.push_back(key);
      } else {
        ++kept.extra_count;
        if (!fits(sizeof(Differences::Extra) + key.size() + (sizeof(std::uint32_t) * plan_.columns.size()))) continue;
        kept.extra.push_back({key, suspect.copy.digest, suspect.copy.column_digests});
        if (suspect.copy.count > 1) kept.extra.back().column_digests.clear();
      }
    }
  }

  void set_extra_rows_aside(Suspects& differences) {
    std::erase_if(differences, [&](const auto& entry) {
      if (entry.second.source.count > 0) return false;
      note_once("rows that are only in the copy cannot be verified, because " + plan_.other_writers, Verdict::unknown);
      add_finding(entry.first, entry.second, " (it may come from another source)");
      return true;
    });
  }

  void note_once(std::string text, Verdict verdict = Verdict::equal) {
    if (std::ranges::count(outcome_.notes, text) == 0) outcome_.note(verdict, std::move(text));
  }

  void explain(const Suspects& differences) {
    if (plan_.copy.table->columns.empty()) return note_once("the table " + plan_.copy.table->name + " does not exist");
    std::set<std::size_t> columns;
    for (const auto& [key, suspect] : differences) {
      for (const std::size_t column : differing_columns(plan_, suspect.source, suspect.copy)) columns.insert(column);
      if (suspect.source.count == 0 && !plan_.deletes_missing.empty())
        note_once("deletions do not reach the copy, because " + plan_.deletes_missing);
      if (suspect.source.count > 1 && plan_.sources.size() > 1)
        note_once("several tables write rows with the same key to " + plan_.copy.table->name);
    }
    for (const std::size_t column : columns)
      if (!plan_.copy.fields[column].column) note_once("the copy has no column for " + plan_.columns[column].name);
    for (std::size_t i = 0; i < plan_.columns.size(); ++i)
      if (!plan_.columns[i].loss.empty() && (i < plan_.key_count || columns.contains(i)))
        note_once(fmt::format("the values of the column {} may differ in the copy, because the change events lack {}",
                              plan_.columns[i].name, plan_.columns[i].loss));
  }

  Route& route_;
  Pace& pace_;
  const Settings& settings_;
  std::set<std::string> skipped_;
  std::vector<std::string> doubts_;  // about the columns that were added to skipped_
  Plan plan_;
  std::string signature_;
  std::optional<DifferenceFilter> filter_;
  Suspects suspects_;
  std::uint64_t last_hash_ = UINT64_MAX;
  Outcome outcome_;
  bool must_restart_ = false;
  bool is_redefined_ = false;  // the last round has failed for that reason
  bool is_settling_ = false;   // so suspects_ is complete
  bool knows_changes_ = true;  // of the last round
};

}  // namespace

void Outcome::note(Verdict found, std::string text) {
  verdict = std::max(verdict, found);
  notes.push_back(std::move(text));
}

Outcome compare(Route& route, Pace& pace, const Settings& settings) { return Comparison(route, pace, settings).run(); }

}  // namespace highwater::connect::comparison
