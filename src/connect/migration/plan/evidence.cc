#include "connect/migration/plan/evidence.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"

namespace highwater::connect::migration {
namespace {

// In the order of Phase.
constexpr std::array<std::string_view, 7> phase_names{"",      "preparing", "stopping", "starting",
                                                      "moved", "returning", "resuming"};

}  // namespace

std::optional<Release> parse_release(std::string_view version) {
  const std::size_t dot = version.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const std::string_view rest = version.substr(dot + 1);
  const auto first = whole_number<int>(version.substr(0, dot));
  const auto second = whole_number<int>(rest.substr(0, rest.find_first_of(".-")));
  if (!first || !second) return std::nullopt;
  return Release{*first, *second};
}

bool Instance::is_active() const {
  const auto is_alive = [](const Json& job) {
    return job["state"] == "RUNNING" || job["state"] == "PAUSED" || job["state"] == "RESTARTING";
  };
  return is_alive(status["connector"]) || std::ranges::any_of(status["tasks"].items(), is_alive);
}

Progress Progress::from_json(const Json& json) {
  Progress progress{.state = json["state"].text(), .mark = json["mark"]};
  for (std::size_t index = 0; index < phase_names.size(); ++index)
    if (phase_names[index] == json["phase"].text()) progress.phase = static_cast<Phase>(index);
  for (const Json& key : json["edited_keys"].items()) progress.edited_keys.insert(key.text());
  for (const Json& key : json["kept_keys"].items()) progress.kept_keys.insert(key.text());
  progress.origin.group = json["old_group"].text();
  for (const Json& worker : json["old_workers"].items()) progress.origin.workers.insert(worker.text());
  return progress;
}

Json Progress::to_json() const {
  if (phase == Phase::none) return Json::object();
  return Json::object({{"phase", phase_names[static_cast<std::size_t>(phase)]},
                       {"state", state},
                       {"edited_keys", json_array(edited_keys)},
                       {"kept_keys", json_array(kept_keys)},
                       {"mark", mark},
                       {"old_group", origin.group},
                       {"old_workers", json_array(origin.workers)}});
}

bool Evidence::is_unstarted() const {
  if (!on_old) return false;
  // The user may have gone back without the command.
  return progress.phase <= Phase::preparing || (!on_new && on_old->is_active() && progress.phase != Phase::stopping);
}

}  // namespace highwater::connect::migration
