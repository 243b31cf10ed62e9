#include "sql/migration/noted_errors.h"

#include <algorithm>

namespace highwater::sql {

Faults NotedErrors::to_faults(const Plan& plan) const {
  const std::string text = "An earlier release has met it, and the processing log may have its cause";
  Faults faults;
  // A note without a count is for a record that had no key or had expired. ksqlDB's dialect drops rows without a key.
  const bool is_standard = plan.rules.expressions.is_standard;
  if (unreadable > 0 || (is_standard && time_ms != 0 && unwritable + failed_values == 0))
    faults.add({.kind = Fault::Kind::record, .text = text});
  if (!is_standard) return faults;
  if (failed_values > 0) faults.add({.kind = Fault::Kind::value, .text = text});
  for (const auto& [id, run] : runs) {
    if (run.is_changing) faults.add({.kind = Fault::Kind::value, .text = text});
    if (run.rows != 0) faults.list.push_back({.kind = Fault::Kind::rows, .rows = run.rows, .text = text});
  }
  return faults;
}

bool add_noted_errors(const Json& record, std::map<std::string, NotedErrors>& all) {
  const Json &lasting = record["recordErrors"], &open = record["openErrors"];
  if (!open.is_null())
    all[open["group"].text()].runs[open["run"].text()] = {open["count"].as_int().value_or(0),
                                                          open["changing"] == Json(true)};
  if (lasting.is_null()) return !open.is_null();
  NotedErrors& noted = all[lasting["group"].text()];
  if (noted.time_ms != 0) return false;
  const auto count = [&](const char* name) { return static_cast<std::uint64_t>(lasting[name].as_int().value_or(0)); };
  noted.unreadable = count("unreadable");
  noted.unwritable = count("unwritable");
  noted.failed_values = count("failedValues");
  noted.time_ms = std::max<std::int64_t>(lasting["time"].as_int().value_or(0), 1);
  return true;
}

}  // namespace highwater::sql
