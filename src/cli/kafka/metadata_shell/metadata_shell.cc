#include "cli/kafka/metadata_shell/metadata_shell.h"

#include <array>

#include "cli/kafka/metadata_shell/commands.h"
#include "cli/kafka/metadata_shell/line_input.h"
#include "cli/kafka/metadata_shell/metadata_file.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"

namespace highwater::tools {
namespace {

constexpr std::array program_arguments = {
    ArgumentRule{"--snapshot", "-s", Takes::text, Need::required,
                 "A .checkpoint file of a metadata log, or its first .log segment."},
    ArgumentRule{"command", "", Takes::several, Need::none,
                 "The command to run: ls, cat, find or tree, followed by paths. Without it, the shell is interactive."},
};
constexpr ProgramRule program_rule{
    "kafka-metadata-shell", "Browse the metadata in a snapshot or log of a stopped node.", program_arguments, {}};

void run_shell(const metadata::ImageHandle& image) {
  say("Starting...\n[ Kafka Metadata Shell ]\n");
  Commands commands(make_tree(image), Commands::Mode::shell);
  LineInput input;
  std::string line;
  for (auto end = input.next(">> ", line); end != LineInput::End::closed; end = input.next(">> ", line)) {
    if (end == LineInput::End::interrupted) {
      say("\n");
      continue;
    }
    if (!line.empty()) commands.remember(line);
    commands.fit_to(LineInput::screen_width());
    if (!commands.run(split_line(line))) return;
  }
}

Outcome<void> work(const Arguments& arguments) {
  const std::string path = *arguments.text("--snapshot");
  const Outcome<DirectoryLock> lock = DirectoryLock::take(path);
  if (!lock) return std::unexpected(lock.error());
  const std::vector<std::string> command = arguments.values("command");
  if (command.empty()) say("Loading...\n");
  const Outcome<metadata::ImageHandle> image = read_metadata(path);
  if (!image) return std::unexpected(image.error());
  if (command.empty()) {
    run_shell(*image);
  } else {
    Commands(make_tree(*image), Commands::Mode::one_command).run(command);
  }
  return {};
}

}  // namespace

int run_metadata_shell(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_misread(program_rule, arguments.error(), failed);
  const Outcome<void> done = work(*arguments);
  if (done) return success;
  complain("Unexpected error: {}\n{}\n", done.error().text, done.error().as_thrown());
  return failed;
}

}  // namespace highwater::tools
