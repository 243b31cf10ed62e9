#include "connect/runtime/rest/log_control.h"

#include "connect/api/clocks.h"

namespace highwater::connect {

std::vector<std::string> LogControl::set(std::string_view logger, LogLevel level) {
  constexpr std::size_t max_loggers = 1000;
  const std::lock_guard lock(mutex_);
  if (logger != LogLevels::root && levels_.all().size() < max_loggers) levels_.cell(logger);
  std::vector<std::string> names;
  for (const auto& entry : levels_.all())
    if (logger == LogLevels::root || (entry.first + ".").starts_with(std::string(logger) + "."))
      names.push_back(entry.first);
  const auto before = levels_.all();
  std::erase_if(names, [&](const std::string& name) { return before.at(name) == level; });
  for (const std::string& name : names) {
    levels_.set(name, level);
    modified_ms_[name] = wall_clock_ms();
  }
  return names;
}

Json LogControl::describe() const {
  const std::lock_guard lock(mutex_);
  Json all = Json::object();
  for (const auto& [name, level] : levels_.all())
    all.add(name,
            Json::object({{"level", log_level_name(level)},
                          {"last_modified", modified_ms_.contains(name) ? Json(modified_ms_.at(name)) : Json()}}));
  return all;
}

}  // namespace highwater::connect
