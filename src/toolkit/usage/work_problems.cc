#include "toolkit/usage/work_problems.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "common/foundation/base/utf8.h"

namespace highwater::usage {
namespace {

// No exit status changes, because a service of an earlier release ran in the same way.
void note_unchecked_owners(std::span<const Dependent> dependents, client::health::Health& cluster,
                           std::vector<std::string>& notes) {
  using client::health::examples_max;
  std::size_t count = 0;
  for (const Dependent& work : dependents) {
    if (!work.warning || work.warning->condition == "expiring") continue;
    cluster.skipped.insert("owners");
    const bool is_service = work.kind == Kind::service;
    if (!is_service && ++count > examples_max) continue;
    const std::string subject = is_service ? work.name +
                                                 " cannot check owners, so connectors and queries keep running when "
                                                 "the user who owns them loses a permission"
                                           : fmt::format(
                                                 "The permissions of the owner of {} are not checked, so it keeps "
                                                 "running if its owner loses a permission",
                                                 label_of(work));
    notes.push_back(printable(fmt::format("{}. {}. {}", subject, work.warning->reason, work.warning->remedy)));
  }
  if (count > examples_max) notes.push_back(fmt::format("The same applies to {} more.", count - examples_max));
}

}  // namespace

std::vector<std::string> add_work_problems(std::span<const Dependent> dependents, std::span<const Gap> gaps,
                                           client::health::Health& cluster) {
  using client::health::examples_max;
  using client::health::Problem;
  std::vector<std::string> notes;
  std::vector<Problem> problems;
  std::map<std::string, std::vector<const Dependent*>> by_code;
  for (const Dependent& work : dependents)
    if (work.trouble) by_code[fmt::format("{}_{}", name_of(work.kind), work.trouble->condition)].push_back(&work);
  for (auto& [code, all] : by_code) {
    const std::string& condition = all.front()->trouble->condition;
    const std::size_t rest = all.size() - std::min(all.size(), examples_max);
    const auto add = [&](const std::string& summary, const std::string& remedy, std::size_t count,
                         const std::string& name) {
      if (condition == "retrying") return notes.push_back(summary);
      // A gap may be accepted for good, and must not keep the cluster degraded.
      if (condition == "incomplete") return notes.push_back(fmt::format("{}. {}", summary, printable(remedy)));
      problems.push_back({.code = code, .summary = summary, .count = count, .remedy = printable(remedy), .work = name});
    };
    for (const Dependent* const work : std::span(all).first(all.size() - rest))
      add(printable(fmt::format("{} {} {}: {}", label_of(*work), condition == "failed" ? "has" : "is", condition,
                                work->trouble->reason)),
          work->trouble->remedy, 1, work->name);
    if (rest > 0)
      add(printable(fmt::format("{} more of this kind: {} {}", rest, condition, name_of(all.front()->kind))),
          "List them with highwater connector list, or SHOW QUERIES", rest, "");
  }
  note_unchecked_owners(dependents, cluster, notes);
  for (std::size_t count = 0; const Dependent& work : dependents)
    if (work.warning && work.warning->condition == "expiring" && ++count <= examples_max)
      notes.push_back(printable(fmt::format("{}: {}. {}", label_of(work), work.warning->reason, work.warning->remedy)));
  for (const Gap& gap : gaps) {
    if (gap.is_failure) {
      problems.push_back({.code = "service_unreachable",
                          .summary = printable(gap.text),
                          .count = 1,
                          .remedy = std::string(unreachable_service_remedy)});
    } else if (gap.prevents_deletion && gap.source != "groups" && gap.topics.empty()) {
      cluster.skipped.insert(gap.source);
      notes.push_back(printable(fmt::format("Not checked: {}.", gap.text)));
    }
  }
  if (!problems.empty() && cluster.status == client::health::Status::healthy)
    cluster.status = client::health::Status::degraded;
  for (Problem& problem : problems) cluster.problems.push_back(std::move(problem));
  return notes;
}

}  // namespace highwater::usage
