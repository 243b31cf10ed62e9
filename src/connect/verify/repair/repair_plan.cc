#include "connect/verify/repair/repair_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace highwater::connect::repair {
namespace {

using Indexes = std::set<std::size_t>;

std::uint64_t rows_to_send(const TableFacts& table) {
  std::uint64_t count = 0;
  for (const SourceFacts& source : table.sources) count += source.missing + source.changed;
  return count;
}

std::uint64_t extra_rows(const TableFacts& table) {
  return table.own_rows + table.other_rows + table.unaddressable_rows + table.unexamined_rows;
}

bool lacks_rows(const TableFacts& table) {
  return std::ranges::any_of(table.sources, [](const SourceFacts& source) { return source.missing > 0; });
}

// With a key in two sources, the sink would learn something wrong.
bool sends_all(const TableFacts& table) { return table.doubt != Doubt::none && table.ambiguous_keys == 0; }

std::string own_obstacle(const TableFacts& table) {
  for (const SourceFacts& source : table.sources)
    if (table.obstacle.empty() && (source.missing + source.changed > 0 || sends_all(table)) && !source.obstacle.empty())
      return source.obstacle;
  return table.obstacle;
}

Indexes ancestors_of(std::span<const TableFacts> tables, std::size_t table) {
  Indexes found;
  for (std::vector<std::size_t> open{table}; !open.empty();) {
    const std::size_t next = open.back();
    open.pop_back();
    for (const std::size_t parent : tables[next].parents)
      if (found.insert(parent).second) open.push_back(parent);
  }
  return found;
}

// For each of `members`, the length of the longest chain of members above it. Those in one cycle have the same.
std::map<std::size_t, std::size_t> depths_of(std::span<const TableFacts> tables, const Indexes& members) {
  std::map<std::size_t, Indexes> ancestors;
  for (const std::size_t table : members) ancestors[table] = ancestors_of(tables, table);
  std::vector<std::pair<std::vector<std::size_t>, std::size_t>> above;
  for (const std::size_t table : members) {
    std::vector<std::size_t>& list = above.emplace_back(std::vector<std::size_t>(), table).first;
    for (const std::size_t ancestor : ancestors[table])
      if (members.contains(ancestor) && !ancestors[ancestor].contains(table)) list.push_back(ancestor);
  }
  // A table has more members above it than any of those.
  std::ranges::sort(above, {}, [](const auto& entry) { return entry.first.size(); });
  std::map<std::size_t, std::size_t> depths;
  for (const auto& [list, table] : above) {
    std::size_t& depth = depths[table];
    for (const std::size_t ancestor : list) depth = std::max(depth, depths[ancestor] + 1);
  }
  return depths;
}

class RepairPlanner {
 public:
  RepairPlanner(std::span<const TableFacts> tables, std::uint64_t limit) : tables_(tables), limit_(limit) {}

  RepairPlan run() {
    find_obstacles();
    for (std::size_t table = 0; table < tables_.size(); ++table)
      if (may_delete(table)) other_rows_ += tables_[table].other_rows;
    const Indexes needed = needed_tables();
    for (const std::size_t table : needed) {
      if (!obstacles_[table].empty()) {
        leave(table, "cannot be repaired, because " + obstacles_[table]);
        continue;
      }
      if (tables_[table].is_chosen) plan_deletes(table);
      plan_sends(table);
    }
    add_stages(deletes_);
    std::ranges::reverse(plan_.stages);
    add_stages(sends_);
    return std::move(plan_);
  }

 private:
  using Steps = std::map<std::size_t, std::vector<Step>>;  // by table

  // The sink could not write a row whose parent stays missing.
  void find_obstacles() {
    for (const TableFacts& table : tables_) obstacles_.push_back(own_obstacle(table));
    for (bool has_changed = true; std::exchange(has_changed, false);) {
      for (std::size_t table = 0; table < tables_.size(); ++table) {
        for (const std::size_t parent : tables_[table].parents) {
          if (!obstacles_[table].empty() || obstacles_[parent].empty()) continue;
          if (rows_to_send(tables_[table]) == 0 || !lacks_rows(tables_[parent])) continue;
          obstacles_[table] = fmt::format("its foreign key needs the missing rows of {}", tables_[parent].name);
          has_changed = true;
        }
      }
    }
  }

  // The chosen ones that differ, and the parents that lack rows.
  Indexes needed_tables() const {
    Indexes needed;
    std::vector<std::size_t> open;
    for (std::size_t table = 0; table < tables_.size(); ++table) {
      const TableFacts& facts = tables_[table];
      if (!facts.is_chosen ||
          (rows_to_send(facts) + extra_rows(facts) + facts.ambiguous_keys == 0 && !sends_all(facts)))
        continue;
      needed.insert(table);
      open.push_back(table);
    }
    while (!open.empty()) {
      const TableFacts& child = tables_[open.back()];
      open.pop_back();
      for (const std::size_t parent : child.parents)
        if (rows_to_send(child) > 0 && lacks_rows(tables_[parent]) && needed.insert(parent).second)
          open.push_back(parent);
    }
    return needed;
  }

  bool may_delete(std::size_t table) const {
    return tables_[table].is_chosen && obstacles_[table].empty() && tables_[table].delete_obstacle.empty();
  }

  void leave(std::size_t table, std::string text) { plan_.omissions.push_back({table, std::move(text)}); }

  void keep(std::size_t table, std::uint64_t rows, std::string_view reason) {
    if (rows > 0)
      leave(table, fmt::format("the repair keeps {} that only the copy has, because {}", rows_text(rows), reason));
  }

  void plan_deletes(std::size_t table) {
    const TableFacts& facts = tables_[table];
    if (!may_delete(table)) return keep(table, extra_rows(facts), facts.delete_obstacle);
    keep(table, facts.unaddressable_rows, "their keys are not valid values for the key columns of any source table");
    keep(table, facts.unexamined_rows, "there are too many such rows to examine in one repair");
    const std::string others = rows_text(facts.other_rows) + " that this pipeline is not known to have written";
    const bool deletes_others = facts.other_rows > 0 && other_rows_ <= limit_;
    if (facts.other_rows > 0 && !deletes_others)
      leave(table,
            fmt::format(
                "the repair keeps {}; to delete such rows, add --delete-other-rows {} (the maximum number to delete)",
                others, other_rows_));
    if (facts.own_rows == 0 && !deletes_others) return;
    std::string text = "delete ";
    if (facts.own_rows > 0) text += rows_text(facts.own_rows) + " that this pipeline wrote";
    if (deletes_others) text += (facts.own_rows > 0 ? " and " : "") + others;
    if (facts.is_referenced) text += ", except those that a foreign key still refers to";
    deletes_[table].push_back({Step::Action::delete_rows, table, 0, deletes_others, std::move(text)});
  }

  void plan_sends(std::size_t table) {
    const TableFacts& facts = tables_[table];
    if (facts.ambiguous_keys > 0)
      leave(table, fmt::format("skip {} whose key occurs in several source rows", rows_text(facts.ambiguous_keys)));
    for (std::size_t index = 0; index < facts.sources.size(); ++index) {
      const SourceFacts& source = facts.sources[index];
      if (sends_all(facts)) {
        sends_[table].push_back(
            {Step::Action::send_table, table, index, false,
             fmt::format("send all rows of {} again, so that the sink can record {}", source.name,
                         facts.doubt == Doubt::source_tables ? "which source tables write to the target table"
                                                             : "which source table each row comes from")});
        continue;
      }
      if (source.missing + source.changed == 0) continue;
      if (!source.has_keys && source.was_sent_whole) {
        leave(table, fmt::format("all rows of {} were sent again, and some still differ", source.name));
        continue;
      }
      std::string text =
          fmt::format("send {} of {} again", source.has_keys ? rows_text(source.missing + source.changed) : "all rows",
                      source.name);
      if (!facts.is_chosen) text += ", because a foreign key refers to this table";
      sends_[table].push_back(
          {source.has_keys ? Step::Action::send_rows : Step::Action::send_table, table, index, false, std::move(text)});
    }
  }

  // Parents first.
  void add_stages(Steps& steps) {
    Indexes members;
    for (const auto& entry : steps) members.insert(entry.first);
    const std::size_t first = plan_.stages.size();
    for (const auto& [table, depth] : depths_of(tables_, members)) {
      plan_.stages.resize(std::max(plan_.stages.size(), first + depth + 1));
      for (Step& step : steps[table]) plan_.stages[first + depth].push_back(std::move(step));
    }
  }

  std::span<const TableFacts> tables_;
  std::uint64_t limit_;
  std::uint64_t other_rows_ = 0;  // of all tables that can get deletes
  std::vector<std::string> obstacles_;
  Steps deletes_, sends_;
  RepairPlan plan_;
};

}  // namespace

RepairPlan plan_repair(std::span<const TableFacts> tables, std::uint64_t other_rows_limit) {
  return RepairPlanner(tables, other_rows_limit).run();
}

std::string rows_text(std::uint64_t count) { return fmt::format("{} row{}", count, count == 1 ? "" : "s"); }

}  // namespace highwater::connect::repair
