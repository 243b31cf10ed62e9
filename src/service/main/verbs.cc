#include "service/main/verbs.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <exception>

#include "common/io/linux/paths.h"
#include "common/program/daemon/crash_report.h"
#include "common/program/daemon/orphans.h"
#include "common/program/daemon/version.h"
#include "common/program/launcher/service_verbs.h"
#include "service/main/dev_services.h"
#include "service/main/service_process.h"

namespace highwater::services {
namespace {

int fail_with(int status, std::string_view verb, std::string_view message) {
  print_error(verb, message);
  return status;
}

int run_service(const ServiceSpec& spec, const std::string& invoked_as, const CommandLine& line) {
  if (line.wants_help) {
    fmt::print("{}", service_help(spec));
    return 0;
  }
  if (line.files.size() > 1 && !spec.takes_extra_files)
    return fail_with(1, spec.verb, "expected one properties file; see --help");
  auto properties = line.load_properties();
  if (!properties) return fail_with(bad_configuration_status, spec.verb, properties.error().text);
  if (line.is_daemon)
    if (const auto detached = detach_from_terminal(spec.verb); !detached)
      return fail_with(1, spec.verb, detached.error().text);
  ServiceProcess process(line.log);
  Launch launch{
      std::move(*properties), invoked_as, {line.files.begin() + (line.files.empty() ? 0 : 1), line.files.end()}};
  if (const int status = process.start(spec, std::move(launch)); status != 0) return status;
  return process.run();
}

int dispatch(std::span<const Verb> verbs, const std::string& name, std::span<const std::string> words) {
  auto verb = std::ranges::find(verbs, name, &Verb::name);
  if (verb == verbs.end()) verb = std::ranges::find(verbs, program::resolve_service_alias(name), &Verb::name);
  if (verb == verbs.end() && name != "dev")
    return fail_with(1, name, "this program has no such command; see highwater --help");
  if (name != "dev" && verb->command != nullptr) return verb->command(words);
  const auto line = CommandLine::parse(words);
  if (!line) return fail_with(1, name, line.error().text);
  if (line->has_queries_file && (name == "dev" || verb->name != "sql-server"))
    return fail_with(1, name, "there is no option --queries-file; see --help");
  return name == "dev" ? run_dev_services(verbs, *line) : run_service(verb->service(), name, *line);
}

}  // namespace

Result<void> detach_from_terminal(std::string_view verb) {
  const char* configured = std::getenv("LOG_DIR");
  const std::string directory = configured != nullptr && *configured != '\0' ? configured : "logs";
  const std::string path = fmt::format("{}/{}.out", directory, verb);
  static_cast<void>(io::paths::make_directories(directory));  // open() reports the failure
  const io::Descriptor log(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
  if (!log.valid()) return failure(fmt::format("cannot write {}: {}; set LOG_DIR", path, std::strerror(errno)));
  if (daemon(1, 0) != 0) return failure(fmt::format("cannot run in the background: {}", std::strerror(errno)));
  dup2(log.get(), STDOUT_FILENO);
  dup2(log.get(), STDERR_FILENO);
  return {};
}

int run_program(std::span<const Verb> verbs, int argc, char** argv) {
  program::install_crash_report("highwater-services");
  program::reap_orphans_if_init();
  std::signal(SIGXFSZ, SIG_IGN);
  const std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (words.empty() || words[0] == "--help" || words[0] == "-h") {
    fmt::print("highwater-services implements these commands:\n");
    for (const Verb& verb : verbs) fmt::print("  highwater {}\n", verb.name);
    return words.empty() ? 1 : 0;
  }
  if (words[0] == "--version") {
    fmt::print("highwater-services {}\ncommit {}\n", program::release_version, program::build_commit);
    return 0;
  }
  try {
    return dispatch(verbs, words[0], std::span(words).subspan(1));
  } catch (const std::exception& exception) {
    return fail_with(1, words[0], exception.what());
  }
}

}  // namespace highwater::services
