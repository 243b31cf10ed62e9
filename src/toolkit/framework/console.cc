#include "toolkit/framework/console.h"

#include <fmt/chrono.h>

#include <chrono>
#include <cstdio>
#include <ctime>

namespace highwater::tools {

void write_out(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stdout); }

void write_error(std::string_view text) {
  std::fflush(stdout);  // what was said before it stands before it on a terminal
  std::fwrite(text.data(), 1, text.size(), stderr);
}

bool flush_out() { return std::fflush(stdout) == 0 && std::ferror(stdout) == 0; }

void write_log(Weight weight, std::string_view text, std::string_view logger, std::string_view thrown) {
  const auto now = std::chrono::system_clock::now();
  const std::time_t seconds = std::chrono::system_clock::to_time_t(now);
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count() % 1000;
  std::tm local{};
  localtime_r(&seconds, &local);
  complain("[{:%F %T},{:03}] {} {} ({})\n{}{}", local, ms, weight == Weight::error ? "ERROR" : "WARN", text, logger,
           thrown, thrown.empty() ? "" : "\n");
}

}  // namespace highwater::tools
