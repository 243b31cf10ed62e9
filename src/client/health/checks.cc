#include "client/health/checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::client::health {

Problem& report(Health& health, const Rule& rule, std::string subject) {
  health.status = std::max(health.status, rule.severity);
  std::vector<Problem>& all = rule.severity == advice_only ? health.advice : health.problems;
  auto problem = std::ranges::find_if(all, [&](const Problem& one) {
    return one.code == rule.code && one.summary == rule.summary && one.remedy == rule.remedy;
  });
  if (problem == all.end())
    problem = all.insert(problem, {.severity = rule.severity,
                                   .code = std::string(rule.code),
                                   .summary = std::string(rule.summary),
                                   .remedy = std::string(rule.remedy)});
  if (++problem->count <= examples_max && !subject.empty()) problem->examples.push_back(std::move(subject));
  return *problem;
}

void add_command(Problem& problem, const Observation& seen, std::string_view tool, std::string_view arguments) {
  std::string command = fmt::format("highwater {} {} {}", tool, seen.options.connection, arguments);
  if (problem.commands.size() < examples_max && std::ranges::count(problem.commands, command) == 0)
    problem.commands.push_back(std::move(command));
}

std::string shell_word(std::string_view text) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/=@+";
  if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos) return std::string(text);
  const bool needs_escapes = printable(text) != text;
  std::string word = needs_escapes ? "$'" : "'";
  for (const char each : text) {
    if (needs_escapes && !plain.contains(each)) {
      word += fmt::format("\\{:03o}", static_cast<unsigned char>(each));
    } else if (each == '\'' || each == '\\') {
      word += {'\'', '\\', each, '\''};  // fish takes a backslash as an escape even within quotes
    } else {
      word += each;
    }
  }
  return word + '\'';
}

const admin::ConfigEntry* find_setting(const admin::ConfigEntries& entries, std::string_view key) {
  const auto found = std::ranges::find(entries, key, &admin::ConfigEntry::name);
  return found != entries.end() && found->value ? &*found : nullptr;
}

std::optional<std::size_t> number_of(const admin::ConfigEntries& entries, std::string_view key) {
  const admin::ConfigEntry* const entry = find_setting(entries, key);
  return entry != nullptr ? whole_number<std::size_t>(*entry->value) : std::nullopt;
}

bool is_behind(const admin::QuorumDescription& quorum, const admin::QuorumReplica& voter) {
  return voter.id != quorum.leader && voter.last_caught_up_timestamp < leader_time_of(quorum) - voter_lag_max_ms;
}

}  // namespace highwater::client::health
