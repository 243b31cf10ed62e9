#include "connect/verify/repair/extra_rows.h"

#include <algorithm>
#include <string_view>

#include "common/foundation/base/try.h"
#include "connect/verify/comparison/rows.h"

namespace highwater::connect::repair {
namespace {

using comparison::End;
using comparison::Key;
using comparison::Plan;
using comparison::Row;
using ExtraByKey = std::map<std::string_view, const Extra*>;
using Digests = std::map<const Extra*, std::uint64_t>;

// Of the end's rows with these keys.
TaskResult<Digests> read_digests(comparison::Pace& pace, const Plan& plan, const End& end, const ExtraByKey& rows) {
  Digests digests;
  if (rows.empty()) return digests;
  const comparison::RowVisitor visitor{[&](std::size_t bytes) { return pace.on_read(bytes); },
                                       [&](const Row& row) { return rows.contains(row.key); },
                                       [&](const Row& row) { digests[rows.at(row.key)] = row.digest; }};
  bool looks_up = can_look_up(plan, end);
  for (auto next = rows.begin(); looks_up && next != rows.end();) {
    std::vector<Key> keys;
    for (; next != rows.end() && keys.size() < comparison::keys_per_lookup; ++next)
      keys.push_back(comparison::split_key(next->first));
    // A key of the copy may be no value of a source's type.
    const TaskResult<> found = find_rows(plan, end, keys, visitor);
    if (!found && found.error().is_retriable()) return std::unexpected(found.error());
    looks_up = found.has_value();
  }
  if (!looks_up) HW_TRY(scan_rows(plan, end, visitor));
  return digests;
}

}  // namespace

bool is_same_row(const Plan& plan, const Extra& row, const SentRow& sent) {
  if (row.key != sent.key || row.column_digests.size() != plan.columns.size()) return false;
  std::size_t compared = 0;
  for (std::size_t i = plan.key_count; i < plan.columns.size(); ++i) {
    const auto value = sent.values.find(plan.columns[i].name);
    if (value == sent.values.end() || !plan.copy.fields[i].column) continue;
    if (comparison::column_digest(value->second) != row.column_digests[i]) return false;
    ++compared;
  }
  return compared > 0 || plan.key_count == plan.columns.size();
}

TaskResult<Writers> find_writers(Copy& copy, comparison::Pace& pace, const comparison::Differences& differences,
                                 const Writers& known) {
  Writers writers;
  ExtraByKey open;
  for (const Extra& row : differences.extra) {
    const auto found = known.find(row.digest);
    writers[row.digest] = found == known.end() ? std::nullopt : found->second;
    if (found == known.end()) open[row.key] = &row;
  }
  if (open.empty()) return writers;
  pace.report("looking for the records of the rows that only the copy has");
  HW_TRY(copy.read_sent_rows(
      pace, [&](const std::string& key) { return open.contains(key); },
      [&](const SentRow& sent) {
        const Extra& row = *open.at(sent.key);
        if (is_same_row(differences.plan, row, sent)) writers[row.digest] = sent.source;
      }));
  return writers;
}

std::optional<std::size_t> source_for(const Plan& plan, const std::string& key) {
  const Key parts = comparison::split_key(key);
  for (std::size_t source = 0; source < plan.sources.size() && !comparison::has_null(parts); ++source)
    if (!own_key(plan, plan.sources[source], parts).empty()) return source;
  return std::nullopt;
}

TaskResult<Deletable> find_deletable(Copy& copy, comparison::Pace& pace, const Plan& plan,
                                     const std::vector<const Extra*>& rows) {
  ExtraByKey remaining;
  for (const Extra* row : rows) remaining[row->key] = row;
  // A source sends no delete for a row that it has, but it does not know the rows of the other sources.
  for (std::size_t source = 0; plan.sources.size() > 1 && source < plan.sources.size(); ++source) {
    HW_ASSIGN(const Digests found, read_digests(pace, plan, plan.sources[source], remaining));
    for (const auto& entry : found) remaining.erase(entry.first->key);
  }
  HW_ASSIGN(const Digests present, read_digests(pace, plan, plan.copy, remaining));
  std::erase_if(remaining, [&](const auto& entry) {
    const auto found = present.find(entry.second);
    return found == present.end() || found->second != entry.second->digest;
  });
  Digests referenced;
  End parents = plan.copy;
  HW_ASSIGN(parents.table, copy.referenced_rows());
  // Where a delete only marks the row, its children keep their parent.
  if (parents.table && !parents.deleted_column) {
    if (!std::ranges::equal(parents.table->columns, plan.copy.table->columns, {}, &comparison::Column::name,
                            &comparison::Column::name))
      return fatal("the table " + plan.copy.table->name + " was altered meanwhile");
    HW_ASSIGN(referenced, read_digests(pace, plan, parents, remaining));
  }
  Deletable result;
  for (const auto& entry : remaining)
    (referenced.contains(entry.second) ? result.referenced : result.now).push_back(entry.second);
  return result;
}

}  // namespace highwater::connect::repair
