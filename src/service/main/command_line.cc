#include "service/main/command_line.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/auth/providers/references.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/utf8.h"
#include "common/program/text_file.h"
#include "service/host/service.h"

namespace highwater::services {
namespace {

constexpr std::string_view queries_file_key = "ksql.queries.file";

Result<void> apply_option(CommandLine& line, const std::string& name, const std::string& value) {
  constexpr std::array<std::string_view, 6> levels{"trace", "debug", "info", "warn", "error", "fatal"};
  const std::string word = http::to_lower(value);
  if (name == "--override") {
    const std::size_t equals = value.find('=');
    if (equals == 0 || equals == std::string::npos) return failure("--override needs KEY=VALUE");
    line.overrides[value.substr(0, equals)] = value.substr(equals + 1);
  } else if (name == "--queries-file") {
    if (value.empty()) return failure("--queries-file needs a file");
    line.overrides[std::string(queries_file_key)] = value;
    line.has_queries_file = true;
  } else if (name == "--log-format") {
    if (word != "kafka" && word != "json") return failure("--log-format needs kafka or json");
    line.log.format = word == "json" ? program::LogFormat::json : program::LogFormat::kafka;
  } else if (name == "--log-level") {
    const auto level = std::ranges::find(levels, word);
    if (level == levels.end()) return failure("--log-level needs trace, debug, info, warn, error or fatal");
    line.log.threshold = static_cast<LogLevel>(level - levels.begin());
  } else {
    NearestWord nearest(name);
    for (const char* known : {"--override", "--log-format", "--log-level", "--help", "-daemon"}) nearest.offer(known);
    return failure("there is no option " + name +
                   (nearest.found().empty() ? "; see --help" : fmt::format("; did you mean {}?", nearest.found())));
  }
  return {};
}

}  // namespace

Result<CommandLine> CommandLine::parse(std::span<const std::string> words) {
  CommandLine line;
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string& word = words[at];
    if (word == "-h" || word == "--help") {
      line.wants_help = true;
    } else if (word == "-daemon") {
      line.is_daemon = true;
    } else if (!word.starts_with('-')) {
      line.files.push_back(word);
    } else {
      const std::size_t equals = word.find('=');
      std::string value = word.substr(equals + 1);
      if (equals == std::string::npos) value = ++at < words.size() ? words[at] : "";
      if (const auto applied = apply_option(line, word.substr(0, equals), value); !applied)
        return std::unexpected(applied.error());
    }
  }
  return line;
}

Result<Properties> CommandLine::load_properties() const {
  auto properties = load_unresolved();
  return properties ? auth::resolve_service_file(std::move(*properties)) : properties;
}

Result<Properties> CommandLine::load_unresolved() const {
  Properties properties = overrides;
  if (!files.empty()) {
    const auto text = program::read_text_file(files[0]);
    if (!text) return std::unexpected(text.error());
    auto parsed = parse_properties(*text, is_utf8(*text) ? TextEncoding::utf_8 : TextEncoding::latin_1);
    if (!parsed) return failure(files[0] + ", " + parsed.error().text);
    properties.merge(*parsed);
  }
  return properties;
}

std::string service_help(const ServiceSpec& spec) {
  return fmt::format(
      "Run the {} service\nUsage: highwater {} [OPTIONS] [FILE]{}\n\n"
      "Positionals:\n"
      "  FILE                        A properties file. The defaults are port {} and a cluster at localhost:9092\n{}\n"
      "Options:\n"
      "  -h,--help                   Print this help message and exit\n"
      "  --override KEY=VALUE        Set a configuration key; may be repeated\n{}"
      "  --log-format kafka|json     kafka (default) or json\n"
      "  --log-level LEVEL           The lowest level to log (default: info); debug logs every request\n"
      "  -daemon                     Run in the background and log to $LOG_DIR (default: ./logs)\n",
      spec.title, spec.verb, spec.takes_extra_files ? " [CONNECTOR...]" : "", spec.port,
      spec.takes_extra_files ? "  CONNECTOR                   A connector's file, for a standalone worker\n" : "",
      spec.verb == "sql-server"
          ? "  --queries-file FILE         Run the queries of this file, and accept no other statements\n"
          : "");
}

}  // namespace highwater::services
