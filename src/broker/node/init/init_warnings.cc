#include "broker/node/init/init_warnings.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <optional>

#include "broker/node/config/takeover_warnings.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/descriptor.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/waiting.h"

namespace highwater::node {
namespace {

constexpr const char* finding_old_clients =
    " Only Apache Kafka can list such clients: on 3.9, set each broker's kafka.request.logger to INFO, and look for "
    "requestApiVersionDeprecated in its log. The guide's page \"Moving from Apache Kafka\" has the commands.";
constexpr const char* missing_scripts =
    "Highwater lacks the scripts connect-plugin-path, kafka-jmx, kafka-mirror-maker, kafka-replica-verification, "
    "kafka-share-consumer-perf-test, trogdor and zookeeper-*. Its kafka-run-class runs only its own tools. Keep Apache "
    "Kafka installed for the others.";

// A service's variables are in its unit, not in the operator's shell, so only the running JVM shows them. Nothing if no
// such process can be seen.
std::optional<std::string> options_of_running_node(const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    const io::Descriptor file(::open((directory + "/.lock").c_str(), O_RDONLY | O_CLOEXEC));
    struct flock holder{};
    holder.l_type = F_WRLCK;
    if (::fcntl(file.get(), F_GETLK, &holder) != 0 || holder.l_type == F_UNLCK || holder.l_pid <= 0) continue;
    std::ifstream command_line(fmt::format("/proc/{}/cmdline", holder.l_pid), std::ios::binary);
    std::string words((std::istreambuf_iterator<char>(command_line)), std::istreambuf_iterator<char>());
    std::ranges::replace(words, '\0', ' ');
    if (!words.empty()) return words;
  }
  return std::nullopt;
}

}  // namespace

void print_takeover_warnings(const configs::ConfigMap& values, const std::vector<KeyVerdict>& keys,
                             const TakeoverFacts& facts) {
  const auto print = [](const char* weight, const std::string& text) {
    print_to(stdout, "  {:<8} {}\n", weight, printable(text));
  };
  print_to(stdout, "What stops working\n");
  if (const auto warning = old_clients_warning(facts.metadata_version))
    print("warning", *warning + finding_old_clients);
  if (facts.metadata_version == 0)
    print("note", std::string("The cluster's version could not be read. Highwater refuses clients that use the "
                              "protocol versions that Kafka 4.0 removed.") +
                      finding_old_clients);
  const std::optional<std::string> running = options_of_running_node(facts.directories);
  const std::vector<std::string> of_jvm = jvm_warnings(running.value_or(java_options_of_environment()), values);
  for (const std::string& warning : of_jvm) print("warning", warning);
  if (!running && of_jvm.empty())
    print("note",
          "No running JVM was found, so look for JMX_PORT and -javaagent in the node's environment. Highwater has no "
          "JMX: its metrics need highwater.http.listeners.");
  for (const KeyVerdict& key : keys) {
    if (const auto warning = reporter_warning(key.key, key.value)) print("warning", *warning);
    const configs::ConfigKey* const known = configs::find_config(configs::Scope::broker, key.key);
    if (key.fate == KeyFate::waits && known != nullptr && !configs::is_default(*known, values.at(key.key)))
      print("warning", fmt::format("{}={} has no effect: Java plug-ins do not load.", key.key, key.value));
  }
  print("note", missing_scripts);
}

}  // namespace highwater::node
