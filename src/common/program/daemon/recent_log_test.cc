#include "common/program/daemon/recent_log.h"

#include <doctest/doctest.h>

namespace highwater::program {
namespace {

TEST_CASE("a warning outlasts a burst of other lines, and is listed once") {
  RecentLog log(100);
  log.add_warning("WARN fenced\n");
  for (int index = 0; index < 1000; ++index) {
    log.add("INFO " + std::to_string(index) + "\n");
    const std::string text = log.text();
    REQUIRE(text.starts_with("WARN fenced\n"));
    REQUIRE(text.rfind("WARN") == 0);
  }
  log.add_warning("ERROR late\n");
  CHECK(log.text().starts_with("WARN fenced\n# Before this line"));
  CHECK(log.text().ends_with("INFO 999\nERROR late\n"));
  CHECK(log.text().find("ERROR") == log.text().rfind("ERROR"));
}

TEST_CASE("both buffers are bounded, and keep their latest lines") {
  RecentLog log(100);
  log.add_warning(std::string(500, 'x') + "\n");
  for (int index = 0; index < 1000; ++index) log.add_warning("WARN " + std::to_string(index) + "\n");
  for (int index = 0; index < 1000; ++index) log.add("INFO\n");
  CHECK(log.text().starts_with("WARN 989\n"));
  CHECK(log.text().contains("WARN 999\n"));
  CHECK(log.text().size() < 400);
}

}  // namespace
}  // namespace highwater::program
