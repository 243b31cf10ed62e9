#include "connect/verify/repair/repair.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/verify/comparison/rows.h"
#include "connect/verify/repair/extra_rows.h"
#include "connect/verify/repair/repair_plan.h"

namespace highwater::connect::repair {
namespace {

using comparison::Differences;
using comparison::Outcome;
using comparison::Verdict;

constexpr int max_passes = 5;
constexpr int max_delete_rounds = 100;  // each deletes the leaves of a table that refers to itself
constexpr std::size_t keys_per_request = 1000;
constexpr std::size_t bytes_per_request = 16 << 10;  // they wait in the source's offset

struct TableState {
  Copy* copy = nullptr;
  bool is_chosen = false;
  bool is_compared = false;
  Outcome outcome;               // of the last comparison
  std::optional<Outcome> first;  // once something was requested; without its differences
  std::optional<std::string> full_name;
  Writers writers;
  std::set<std::size_t> whole_sources;  // that have sent all rows
  Doubt doubt = Doubt::none;            // at the last comparison
  Doubt answered = Doubt::none;         // for which all sources have sent all rows
  std::vector<const Extra*> to_delete;  // in `outcome`, during a stage
  bool is_touched = false;              // in this pass
  std::size_t referenced = 0;           // rows that the last stage did not delete for that reason
  std::string failure;
};

Outcome outcome_without_differences(TableState& state) {
  Differences differences = std::exchange(state.outcome.differences, {});
  Outcome outcome = state.outcome;
  state.outcome.differences = std::move(differences);
  return outcome;
}

// The findings of the first comparison that are gone, followed by the present ones.
Outcome with_repaired_rows(const Outcome& first, Outcome last) {
  if (!last.is_complete) return last;
  last.repaired = first.different - std::min(first.different, last.different);
  if (last.more_findings > 0) return last;
  std::vector<std::string> findings;
  for (std::size_t i = 0; i < first.findings.size(); ++i)
    if (findings.size() + last.findings.size() < Outcome::max_findings &&
        std::ranges::count(last.finding_keys, first.finding_keys[i]) == 0)
      findings.push_back(first.findings[i] + " (repaired)");
  last.repaired = std::max<std::uint64_t>(last.repaired, findings.size());
  last.more_findings = last.repaired - findings.size();
  last.findings.insert(last.findings.begin(), findings.begin(), findings.end());
  return last;
}

class Repair {
 public:
  Repair(std::span<const Candidate> candidates, comparison::Pace& pace, Listener& listener,
         const comparison::Settings& comparing, const Settings& settings)
      : pace_(pace), listener_(listener), comparing_(comparing), settings_(settings) {
    for (const Candidate& candidate : candidates) tables_.push_back({candidate.copy, candidate.is_chosen});
  }

  void run() {
    for (std::size_t table = 0; table < tables_.size(); ++table)
      if (tables_[table].is_chosen) examine(table);
    std::size_t last_fingerprint = 0;
    for (int pass = 0; !is_cancelled(); ++pass) {
      const RepairPlan plan = plan_repair(gather_facts(), other_rows_limit_);
      const std::size_t fingerprint = fingerprint_of(plan);
      const bool goes_on = !plan.stages.empty() && pass < max_passes && fingerprint != last_fingerprint;
      if (pass == 0 || goes_on) show(plan, pass == 0);
      if (settings_.is_dry_run) return;
      if (!goes_on) return finish(plan);
      last_fingerprint = fingerprint;
      carry_out(plan);
      for (std::size_t table = 0; table < tables_.size(); ++table)
        if (std::exchange(tables_[table].is_touched, false) && tables_[table].failure.empty()) examine(table);
    }
  }

 private:
  bool is_cancelled() { return !pace_.pause({}); }

  template <class Call>
  auto with_retries(const Call& call) -> decltype(call()) {
    return comparison::retrying(pace_, comparing_.timeout, call);
  }

  // -- Evidence --

  void examine(std::size_t table) {
    if (is_cancelled()) return;
    TableState& state = tables_[table];
    listener_.on_table(table);
    state.outcome = {};
    comparison::Settings comparing = comparing_;
    comparing.kept_bytes = settings_.kept_bytes;
    for (const TableState& other : tables_) *comparing.kept_bytes -= other.outcome.differences.bytes;
    state.doubt = state.is_chosen ? state.copy->doubt() : Doubt::none;
    state.outcome = comparison::compare(*state.copy, pace_, comparing);
    state.outcome.awaits_rows = state.doubt > state.answered;
    if (Differences& found = state.outcome.differences;
        state.outcome.awaits_rows && state.outcome.is_complete && found.sources.empty()) {
      found.plan = with_retries([&] { return state.copy->plan(); }).value_or(comparison::Plan());
      found.sources.resize(found.plan.sources.size());
    }
    state.is_compared = true;
    report(table, {});
  }

  TaskResult<> read_links(Copy& copy, TableFacts& facts) {
    HW_ASSIGN(const Links links, copy.links());
    facts.is_referenced = links.is_referenced;
    facts.parents.clear();
    for (std::size_t table = 0; table < tables_.size() && !links.parents.empty(); ++table) {
      TableState& other = tables_[table];
      if (!other.full_name) {
        HW_ASSIGN(other.full_name, other.copy->full_name());
      }
      if (std::ranges::count(links.parents, *other.full_name) > 0) facts.parents.push_back(table);
    }
    return {};
  }

  std::vector<TableFacts> gather_facts() {
    std::vector<TableFacts> facts(tables_.size());
    std::vector<std::size_t> open;
    for (std::size_t table = 0; table < tables_.size(); ++table)
      if (tables_[table].is_compared) open.push_back(table);
    while (!open.empty()) {
      const std::size_t table = open.back();
      open.pop_back();
      facts[table] = facts_of(tables_[table]);
      const auto sends = [](const SourceFacts& source) { return source.missing + source.changed > 0; };
      if (std::ranges::none_of(facts[table].sources, sends)) continue;
      for (const std::size_t parent : facts[table].parents) {
        if (tables_[parent].is_compared) continue;
        examine(parent);
        open.push_back(parent);
      }
    }
    return facts;
  }

  TableFacts facts_of(TableState& state) {
    const Differences& differences = state.outcome.differences;
    const comparison::Plan& plan = differences.plan;
    TableFacts facts{.name = state.copy->name(), .is_chosen = state.is_chosen};
    if (differences.sources.empty()) return facts;
    if (const TaskResult<> read = with_retries([&] { return read_links(*state.copy, facts); });
        !read && state.failure.empty())
      state.failure = "its foreign keys cannot be read: " + read.error().text;
    if (plan.copy.deleted_column) facts.is_referenced = false;
    facts.ambiguous_keys = differences.ambiguous;
    if (state.outcome.awaits_rows) facts.doubt = state.doubt;
    const std::vector<Obstacles> obstacles = state.copy->obstacles(plan);
    facts.obstacle = state.failure;
    facts.delete_obstacle = plan.deletes_missing;
    for (std::size_t source = 0; source < differences.sources.size(); ++source) {
      const Differences::Rows& rows = differences.sources[source];
      const auto& [to_rows, to_keys] = obstacles[source];
      const auto has_null = [](const std::string& key) { return comparison::has_null(comparison::split_key(key)); };
      facts.sources.push_back({plan.sources[source].table->name, rows.missing, rows.changed,
                               rows.has_all_keys() && to_keys.empty() && std::ranges::none_of(rows.keys, has_null),
                               state.whole_sources.contains(source), to_rows});
      if (facts.delete_obstacle.empty()) facts.delete_obstacle = to_rows.empty() ? to_keys : to_rows;
    }
    facts.unexamined_rows = differences.extra_count;
    if (state.is_chosen && facts.obstacle.empty() && facts.delete_obstacle.empty()) count_extra_rows(state, facts);
    return facts;
  }

  void count_extra_rows(TableState& state, TableFacts& facts) {
    const Differences& differences = state.outcome.differences;
    auto writers = with_retries([&] { return find_writers(*state.copy, pace_, differences, state.writers); });
    if (!writers) {
      facts.delete_obstacle = "the topics cannot be read: " + writers.error().text;
      return;
    }
    state.writers = std::move(*writers);
    facts.unexamined_rows -= differences.extra.size();
    for (const Extra& row : differences.extra)
      ++(!source_for(differences.plan, row.key) ? facts.unaddressable_rows
         : state.writers.at(row.digest)         ? facts.own_rows
                                                : facts.other_rows);
  }

  std::vector<const Extra*> rows_to_delete(const Step& step) const {
    const TableState& state = tables_[step.table];
    std::vector<const Extra*> rows;
    for (const Extra& row : state.outcome.differences.extra)
      if (source_for(state.outcome.differences.plan, row.key) &&
          (step.deletes_other_rows || state.writers.at(row.digest)))
        rows.push_back(&row);
    return rows;
  }

  // Equal if the plans ask for the same.
  std::size_t fingerprint_of(const RepairPlan& plan) const {
    const std::hash<std::string> hash;
    std::size_t sum = 0;
    for (const std::vector<Step>& stage : plan.stages) {
      for (const Step& step : stage) {
        sum += hash(fmt::format("{} {}", step.table, step.text));
        if (step.action == Step::Action::delete_rows) {
          for (const Extra* row : rows_to_delete(step)) sum += row->digest;
        } else {
          for (const std::string& key : tables_[step.table].outcome.differences.sources[step.source].keys)
            sum += hash(key);
        }
      }
    }
    return sum;
  }

  // -- Requests --

  // It ends after a stage with a failure, on which later stages may depend.
  void carry_out(const RepairPlan& plan) {
    has_failed_ = false;
    for (const std::vector<Step>& stage : plan.stages)
      if (!has_failed_) stage.front().action == Step::Action::delete_rows ? delete_rows(stage) : send_rows(stage);
  }

  void attempt(std::size_t table, const std::function<TaskResult<>(TableState&)>& work) {
    TableState& state = tables_[table];
    if (!state.failure.empty()) return;
    listener_.on_table(table);
    const TaskResult<> done = work(state);
    if (done) return;
    state.failure = done.error().text;
    has_failed_ = true;
  }

  void wait_for(const std::set<std::size_t>& tables) {
    for (const std::size_t table : tables) {
      attempt(table, [&](TableState& state) {
        return with_retries([&] -> TaskResult<> {
          HW_TRY(state.copy->mark());
          return wait_while(pace_, comparing_.timeout, [&](Milliseconds) { return state.copy->obstacle(); });
        });
      });
    }
  }

  // Without keys, for all rows.
  TaskResult<> request(TableState& state, std::size_t source, std::span<const std::string> keys) {
    const comparison::Plan& plan = state.outcome.differences.plan;
    if (!state.first) state.first = outcome_without_differences(state);
    state.is_touched = true;
    do {
      std::vector<comparison::Key> part;
      for (std::size_t bytes = 0; !keys.empty() && part.size() < keys_per_request && bytes < bytes_per_request;) {
        part.push_back(own_key(plan, plan.sources[source], comparison::split_key(keys.front())));
        bytes += keys.front().size();
        keys = keys.subspan(1);
      }
      HW_TRY(with_retries([&] {
        return wait_while(pace_, comparing_.timeout,
                          [&](Milliseconds) { return state.copy->request_rows(plan, source, part); });
      }));
    } while (!keys.empty());
    return {};
  }

  void send_rows(std::span<const Step> stage) {
    std::set<std::size_t> tables;
    for (const Step& step : stage) {
      tables.insert(step.table);
      attempt(step.table, [&](TableState& state) {
        if (step.action == Step::Action::send_rows)
          return request(state, step.source, state.outcome.differences.sources[step.source].keys);
        state.whole_sources.insert(step.source);
        // After a failure, the table is not compared again.
        if (state.outcome.differences.ambiguous == 0) state.answered = std::max(state.answered, state.doubt);
        return request(state, step.source, {});
      });
    }
    wait_for(tables);
  }

  void delete_rows(std::span<const Step> stage) {
    for (const Step& step : stage) tables_[step.table].to_delete = rows_to_delete(step);
    for (int round = 0; round < max_delete_rounds; ++round) {
      std::set<std::size_t> tables;
      for (const Step& step : stage) {
        attempt(step.table, [&](TableState& state) -> TaskResult<> {
          HW_ASSIGN(const bool has_requested, delete_unreferenced_rows(state));
          if (has_requested) tables.insert(step.table);
          return {};
        });
      }
      if (tables.empty()) break;
      wait_for(tables);
    }
    for (const Step& step : stage)
      tables_[step.table].referenced = std::exchange(tables_[step.table].to_delete, {}).size();
  }

  // Returns whether there were any.
  TaskResult<bool> delete_unreferenced_rows(TableState& state) {
    if (state.to_delete.empty()) return false;
    const comparison::Plan& plan = state.outcome.differences.plan;
    pace_.report("checking the rows to delete");
    HW_ASSIGN(Deletable rows, with_retries([&] { return find_deletable(*state.copy, pace_, plan, state.to_delete); }));
    state.to_delete = std::move(rows.referenced);
    std::map<std::size_t, std::vector<std::string>> keys;  // by source
    for (const Extra* row : rows.now) {
      const std::optional<std::size_t> writer = state.writers.at(row->digest);
      if (!writer) --other_rows_limit_;
      keys[writer.value_or(source_for(plan, row->key).value_or(0))].push_back(row->key);
    }
    for (const auto& [source, list] : keys) HW_TRY(request(state, source, list));
    return !keys.empty();
  }

  // -- Results --

  void show(const RepairPlan& plan, bool shows_omissions) {
    for (const std::vector<Step>& stage : plan.stages) {
      ++stages_shown_;
      for (const Step& step : stage) listener_.on_plan(step.table, stages_shown_, step.text);
    }
    if (!shows_omissions) return;
    for (const Omission& omission : plan.omissions) listener_.on_plan(omission.table, 0, omission.text);
  }

  void report(std::size_t table, const std::vector<std::string>& notes) {
    TableState& state = tables_[table];
    if (!state.is_chosen) return;
    Outcome outcome = outcome_without_differences(state);
    if (state.first) outcome = with_repaired_rows(*state.first, std::move(outcome));
    for (const std::string& note : notes) outcome.note(Verdict::equal, note);
    listener_.on_result(table, outcome);
  }

  // `plan` has what remains.
  void finish(const RepairPlan& plan) {
    std::map<std::size_t, std::vector<std::string>> notes;
    for (const Omission& omission : plan.omissions) notes[omission.table].push_back(omission.text);
    for (const std::vector<Step>& stage : plan.stages) {
      for (const Step& step : stage) {
        const std::size_t referenced = step.action == Step::Action::delete_rows ? tables_[step.table].referenced : 0;
        std::string note = "some rows were not repaired; see the logs of the source and the sink";
        if (referenced > 0)
          note = fmt::format("the repair keeps {} that only the copy has, because of a foreign key from other rows",
                             rows_text(referenced));
        if (std::ranges::count(notes[step.table], note) == 0) notes[step.table].push_back(std::move(note));
      }
    }
    for (const auto& [table, list] : notes) report(table, list);
  }

  comparison::Pace& pace_;
  Listener& listener_;
  const comparison::Settings& comparing_;
  const Settings& settings_;
  std::uint64_t other_rows_limit_ = settings_.other_rows_limit;  // what is left of it
  std::vector<TableState> tables_;
  std::size_t stages_shown_ = 0;
  bool has_failed_ = false;  // in this pass
};

}  // namespace

void repair_copies(std::span<const Candidate> candidates, comparison::Pace& pace, Listener& listener,
                   const comparison::Settings& comparing, const Settings& settings) {
  Repair(candidates, pace, listener, comparing, settings).run();
}

}  // namespace highwater::connect::repair
