// The main function of all test programs. Beside doctest's options, the first argument may be one of:
//   --module=PATH,...     only the cases of these folders in src; --folder=PATH for a folder outside src
//   --fuzz=FILE FINDINGS  replays the fuzz target of that source file
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>

#include "common/foundation/base/invariants.h"
#include "common/foundation/base/planted.h"
#include "tests/fuzz/replay.h"

namespace {

std::optional<std::string> value_of(std::string_view argument, std::string_view option) {
  if (!argument.starts_with(option)) return std::nullopt;
  return std::string(argument.substr(option.size()));
}

// doctest's own filters would count the other cases as skipped, and a skipped case fails the gate.
void keep_cases_of(const std::string& root, const std::string& folders) {
  std::erase_if(doctest::detail::getRegisteredTests(), [&](const doctest::detail::TestCase& test) {
    const std::string_view file = test.m_file.c_str();
    std::istringstream list(folders);
    for (std::string folder; std::getline(list, folder, ',');)
      if (file.substr(0, file.rfind('/')).ends_with(root + folder)) return false;
    return true;
  });
}

int replay(const std::string& file, const std::string& findings_folder) {
  for (const highwater::fuzz::Target& target : highwater::fuzz::targets())
    if (target.file.ends_with(file)) return highwater::fuzz::replay(target, findings_folder) ? 0 : 1;
  std::fprintf(stderr, "%s registers no fuzz target in this program\n", file.c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
#ifdef HIGHWATER_PLANTS
  // A deliberate bug, which some test should catch (sim/planted.sh).
  if (const char* const name = std::getenv("HIGHWATER_PLANT")) highwater::planted_bug = name;
#endif
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (const auto file = value_of(first, "--fuzz=")) return replay(*file, argc > 2 ? argv[2] : "");
  highwater::violation_handler = [](highwater::Violation violation, const char* file, int line) {
    ADD_FAIL_CHECK_AT(file, line, "broken invariant: " << std::string(violation));
  };
  if (const auto module = value_of(first, "--module=")) keep_cases_of("src/", *module);
  if (const auto folder = value_of(first, "--folder=")) keep_cases_of("", *folder);
  if (doctest::detail::getRegisteredTests().empty()) {
    std::fprintf(stderr, "This program has no test case for %s\n", std::string(first).c_str());
    return 1;
  }
  return doctest::Context(argc, argv).run();
}
