// What Apache Kafka's own classes accept and refuse (golden/configuration/settings.txt, made by
// tests/common/golden/ConfigVerdicts.java) is accepted and refused here, but where the line says why not.
#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "broker/node/config/load.h"

namespace highwater::node {
namespace {

std::string golden() {
  std::ifstream file(HIGHWATER_FIXTURES "/../../golden/configuration/settings.txt");
  REQUIRE(file.good());
  return {std::istreambuf_iterator<char>(file), {}};
}

std::vector<std::string> split(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find(separator, at), text.size());
    parts.emplace_back(text.substr(at, end - at));
    at = end + separator.size();
  }
  return parts;
}

// The node of ConfigVerdicts.java with the settings of a line.
ConfigSources node_with(std::string_view settings) {
  ConfigSources sources;
  sources.preset = {{"process.roles", "broker,controller"},
                    {"node.id", "1"},
                    {"controller.listener.names", "CONTROLLER"},
                    {"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"},
                    {"controller.quorum.voters", "1@localhost:9093"}};
  for (std::string& setting : split(settings, "; ")) {
    if (setting.starts_with('-')) {
      sources.preset.erase(setting.substr(1));
    } else {
      sources.overrides.push_back(std::move(setting));
    }
  }
  return sources;
}

}  // namespace

TEST_CASE("settings are accepted and refused as by apache kafka, or the line says why not") {
  int judged = 0;
  for (const std::string& line : split(golden(), "\n")) {
    const auto columns = split(line, " | ");
    if (line.starts_with('#') || columns.size() < 2) continue;
    ++judged;
    const bool by_apache = columns[0] == "accepted";
    const bool differs = columns.size() > 2;
    const auto loaded = load_config(node_with(columns[1]));
    CHECK_MESSAGE(loaded.has_value() == (by_apache != differs), line << "\n" << (loaded ? "" : loaded.error().text));
  }
  CHECK(judged >= 400);
}

}  // namespace highwater::node
