// The tools of Apache Kafka in this program: under the name of a tool, with or without `.sh`, and as `highwater
// topics`. Beside them the short verbs, which have no other name: `highwater topic`.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace highwater::tools {

struct Tool {
  std::string_view verb;                               // behind `highwater`; Apache's tools have it behind `kafka-` too
  std::string_view meaning;                            // one sentence without its full stop
  int (*run)(std::span<const std::string> arguments);  // gives the exit status
};
// `highwater --help`, "did you mean", completion and man pages tell these.
std::span<const Tool> short_verbs();
std::span<const Tool> kafka_tools();

// Runs the tool that the last part of argv[0] names, as in "kafka-topics.sh": its exit status. Nothing when no tool has
// this name.
std::optional<int> run_called(std::string_view program, std::span<const std::string> arguments);
// By a word of `highwater`, as in "topics".
std::optional<int> run_verb(std::string_view verb, std::span<const std::string> arguments);

}  // namespace highwater::tools
