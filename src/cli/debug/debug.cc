#include "cli/debug/debug.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "cli/debug/archive.h"
#include "cli/debug/bundle.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr std::array bundle_rules = {
    ArgumentRule{"--file", "-f", Takes::text, Need::none,
                 "The archive to create (default: highwater-bundle-TIME.tar.gz)."},
    ArgumentRule{"--log", "", Takes::text, Need::none, "Add the end of a node's log, from a file or pipe. Repeatable."},
    ArgumentRule{"--config", "", Takes::text, Need::none, "Add a node's properties file, without secrets. Repeatable."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array debug_commands = {
    CommandRule{"bundle",
                "Write versions, settings, status, metrics and recent log lines to one archive, without secrets or "
                "records.\nhighwater debug bundle --file incident.tar.gz",
                bundle_rules},
};
constexpr ProgramRule debug_program{
    "highwater debug", "Collects what a bug report needs.\nhighwater debug bundle", {}, debug_commands};

std::string bundle_name(WallTime now) {
  const std::time_t seconds = now.ms / 1000;
  std::tm utc{};
  std::array<char, 64> name{};
  return {name.data(),
          std::strftime(name.data(), name.size(), "highwater-bundle-%Y%m%d-%H%M%S", ::gmtime_r(&seconds, &utc))};
}

// Replaces no file, and leaves no partial one.
Outcome<void> create_private_file(const std::string& path, ByteView content) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  int error = file < 0 ? errno : 0;
  while (error == 0 && !content.empty()) {
    const ssize_t count = ::write(file, content.data(), content.size());
    if (count >= 0) content = content.subspan(static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR) error = errno;
  }
  if (file >= 0 && ::close(file) != 0) error = errno;
  if (error == 0) return {};
  if (file >= 0) ::unlink(path.c_str());
  return terse(printable(
      fmt::format("'{}' cannot be created: {}. Specify another path with --file.", path, std::strerror(error))));
}

void print_bundle(const Bundle& bundle, const std::string& path, Output output) {
  if (output == Output::json) {
    highwater::Json json = highwater::Json::object({{"file", path}});
    highwater::Json& missing = json.add("missing", highwater::Json::array());
    for (const std::string& line : bundle.missing()) missing.push(line);
    return write_out(json.dump() + '\n');
  }
  for (const std::string& line : bundle.missing()) say("Missing: {}\n", line);
  say("Wrote {} with {} files. The archive contains the names of hosts, users, clients, topics and groups.\n",
      printable(path), bundle.files().size());
}

Outcome<void> write_bundle(const Arguments& arguments) {
  HW_ASSIGN(const Target target, open_target(arguments));
  Bundle bundle;
  for (const std::string& path : arguments.values("--log")) HW_TRY(bundle.add_log_file(path));
  for (const std::string& path : arguments.values("--config")) HW_TRY(bundle.add_properties_file(path));
  if (const Outcome<void> added = bundle.add_cluster(*target.session); !added) {
    if (bundle.files().empty())
      return terse(added.error().text +
                   "\nTo bundle the files of a node that is down, name them with --log and --config.");
    bundle.add_missing("the cluster", added.error().text);
  }
  const WallTime now = target.session->reactor().wall_now();
  bundle.add_manifest(now);
  const std::string path = arguments.text("--file").value_or(bundle_name(now) + ".tar.gz");
  HW_TRY(create_private_file(path, tar_gz_of(bundle_name(now), bundle.files(), now)));
  print_bundle(bundle, path, target.output);
  return {};
}

}  // namespace

int run_debug(std::span<const std::string> words) {
  const auto arguments = Arguments::read(debug_program, words);
  if (!arguments) return tell_person(debug_program, arguments.error());
  const Outcome<void> done = write_bundle(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
