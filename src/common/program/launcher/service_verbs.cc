#include "common/program/launcher/service_verbs.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>
#include <vector>

#include "common/foundation/base/system_files.h"

namespace highwater::program {

std::span<const ServiceVerb> service_verbs() {
  static constexpr ServiceVerb verbs[] = {
      {"console", "Run the web console"},
      {"registry", "Run the Schema Registry"},
      {"rest", "Run the REST proxy"},
      {"connect", "Run a Connect worker"},
      {"mirror-maker", "Run MirrorMaker 2"},
      {"sql-server", "Run a SQL server"},
      {"schema", "List, register, check and compare schemas"},
      {"connector", "List, create, pause and delete connectors"},
      {"mirror", "Copy topics from any Kafka cluster, with the same offsets"},
      {"sql", "Run SQL statements, in a shell or from a file"},
      {"apply", "Make topics, ACLs, schemas and connectors match a YAML file"},
      {"export", "Print topics, ACLs, schemas and connectors as a YAML file"},
  };
  return verbs;
}

std::string_view resolve_service_alias(std::string_view word) {
  static constexpr std::pair<std::string_view, std::string_view> aliases[] = {
      {"schema-registry-start", "registry"},    {"kafka-rest-start", "rest"},
      {"connect-distributed", "connect"},       {"connect-standalone", "connect"},
      {"ksql-server-start", "sql-server"},      {"ksql", "sql"},
      {"connect-mirror-maker", "mirror-maker"}, {"connect-internal-topics", "connect"},
  };
  for (const auto& [alias, verb] : aliases)
    if (alias == word) return verb;
  return word;
}

std::string services_program_path() { return program_directory() + "/highwater-services"; }

std::optional<int> exec_service_verb(std::string_view program, std::span<const std::string> arguments) {
  std::string_view script = program.substr(program.rfind('/') + 1);
  if (script.ends_with(".sh")) script.remove_suffix(3);
  if (resolve_service_alias(script) != script) return exec_services(script, arguments);
  if (script.starts_with("kafka-") || arguments.empty() ||
      std::ranges::count(service_verbs(), resolve_service_alias(arguments[0]), &ServiceVerb::name) == 0)
    return std::nullopt;
  return exec_services(arguments[0], arguments.subspan(1));
}

int exec_services(std::string_view verb, std::span<const std::string> arguments) {
  std::vector<std::string> words(arguments.begin(), arguments.end());
  words.emplace(words.begin(), verb);
  std::string path = services_program_path();
  std::vector<char*> argv{path.data()};
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  execv(path.c_str(), argv.data());
  std::fprintf(stderr, "highwater: %s needs the program %s: %s\n", words[0].c_str(), path.c_str(),
               std::strerror(errno));
  return 1;
}

}  // namespace highwater::program
