#include "sql/testing/command.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <system_error>

#include "common/foundation/base/utf8_text.h"
#include "sql/syntax/error.h"
#include "sql/testing/case_runner.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_file_bytes = std::size_t{256} << 20;

constexpr std::string_view test_usage = R"(Usage: highwater sql test [--verbose] FILE...

Runs SQL statements on given input records and checks their output, without a cluster.
Prints PASS or FAIL, the file and the name of each case. Exits with 1 unless all pass.

  --verbose   also print the error that satisfied an expectedException

A FILE is {"tests": [{"name": ..., "statements": [...], "inputs": [...], "outputs": [...]}]}.
See docs/sql/sql-testing.md for the format.
)";

Result<std::vector<Json>> load_cases(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  for (std::array<char, 65536> chunk{}; file;) {
    file.read(chunk.data(), chunk.size());
    bytes.append(chunk.data(), static_cast<std::size_t>(file.gcount()));
    if (bytes.size() > max_file_bytes)
      return failure(fmt::format("the file is larger than {} MiB", max_file_bytes >> 20));
  }
  if (!file.eof()) return failure("cannot read the file: " + std::generic_category().message(errno));
  HW_ASSIGN(const std::string text, decode_utf8_file(bytes));
  HW_ASSIGN(Json document, Json::parse(text, {.max_values = 10'000'000, .allow_comments = true}));
  if (document["tests"].items().empty()) return failure(R"(the file has no cases: expected {"tests": [...]})");
  std::vector<Json> cases;
  for (Json& test : document.find("tests")->items()) {
    for (Json& variant : expand_case(std::move(test))) cases.push_back(std::move(variant));
  }
  return cases;
}

std::string one_field(std::string text) {
  std::ranges::replace_if(text, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return text;
}

void print_verdict(bool passed, const std::string& file, const std::string& name, const std::string& why) {
  const std::string line = fmt::format("{}\t{}\t{}{}{}\n", passed ? "PASS" : "FAIL", one_field(file), one_field(name),
                                       why.empty() ? "" : "\t", one_field(why));
  std::fputs(line.c_str(), stdout);
  std::fflush(stdout);
}

bool run_file(const std::string& file, bool verbose) {
  const auto cases = load_cases(file);
  if (!cases) {
    print_verdict(false, file, "-", cases.error().text);
    return false;
  }
  bool passed = true;
  for (const Json& test : *cases) {
    const Result<std::string> outcome = run_case(test);
    const std::string& why = outcome ? *outcome : outcome.error().text;
    print_verdict(outcome.has_value(), file, test["name"].text(), verbose || !outcome ? why : "");
    passed = passed && outcome;
  }
  return passed;
}

}  // namespace

int test_command(std::span<const std::string> words) {
  std::vector<std::string> files(words.begin(), words.end());
  const bool verbose = std::erase(files, "--verbose") > 0;
  if (std::erase(files, "--help") + std::erase(files, "-h") > 0) {
    fmt::print("{}", test_usage);
    return 0;
  }
  const auto option = std::ranges::find_if(files, [](const std::string& word) { return word.starts_with('-'); });
  if (files.empty() || option != files.end()) {
    fmt::print(stderr, "{}\n\n{}", files.empty() ? "Name at least one file." : "Unknown option " + *option, test_usage);
    return 1;
  }
  bool passed = true;
  for (const std::string& file : files) passed = run_file(file, verbose) && passed;
  return passed && std::ferror(stdout) == 0 ? 0 : 1;
}

}  // namespace highwater::sql
