#include "toolkit/service_client/connector_status.h"

#include <vector>

#include "client/health/health.h"

namespace highwater::services {

// Foreign text: the format of Java's Throwable.printStackTrace.
std::string trace_summary(std::string_view trace) {
  const auto line_at = [&](std::size_t start) { return trace.substr(start, trace.find('\n', start) - start); };
  std::string summary(line_at(0));
  if (const std::size_t root = trace.rfind("\nCaused by: "); root != std::string_view::npos)
    summary.append(summary.ends_with('.') ? " " : ". ").append(line_at(root + 1));
  return summary;
}

Json connector_problem(const Json& status) {
  if (!status["problem"].is_null()) return status["problem"];
  std::vector<const Json*> jobs{&status["connector"]};
  for (const Json& task : status["tasks"].items()) jobs.push_back(&task);
  for (const Json* job : jobs) {
    const std::string& state = (*job)["state"].text();
    const std::string cause = trace_summary((*job)["trace"].text());
    if (state == "PAUSED" && !cause.empty()) return Json::object({{"kind", "held"}, {"cause", cause}});
    if (state != "FAILED") continue;
    const std::string name = client::health::shell_word(status["name"].text());
    return Json::object({{"kind", "failed"},
                         {"cause", cause},
                         {"remedy", "Remove the cause, then run: highwater connector restart " + name}});
  }
  return {};
}

}  // namespace highwater::services
