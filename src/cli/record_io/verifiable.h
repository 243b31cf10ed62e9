// How the verifiable tools begin and end: the command line, the file of properties under its two names, the connection.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "cli/record_io/interruption.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

std::unexpected<Misread> misread(std::string text);
// The file that --command-config names, or the option by its former name.
std::expected<Properties, Misread> read_command_config(const Arguments& arguments, const std::string& former_name);

// `read_plan` makes a plan, which has the properties, of the arguments; `work` carries it out and gives false when it
// was interrupted.
template <class ReadPlan, class Work>
int run_verifiable(const ProgramRule& program, std::span<const std::string> words, ReadPlan read_plan, Work work) {
  const auto arguments = Arguments::read(program, words);
  if (!arguments && words.empty())
    return tell_misread(program, {.help = true, .text = arguments.error().usage, .usage = {}}, success);
  if (!arguments) return tell_misread(program, arguments.error(), failed);
  auto plan = read_plan(*arguments);
  if (!plan) return tell_misread(program, plan.error(), failed);
  const Connection connection{
      .servers = *arguments->text("--bootstrap-server"), .properties = plan->properties, .creates_topics = true};
  const auto session = Session::open(connection);
  if (!session) {
    complain("Exception in thread \"main\" {}\n", session.error().as_thrown());
    return failed;
  }
  Interruption interruption((*session)->reactor());
  return work(**session, std::move(*plan)) ? success : interruption.status();
}

}  // namespace highwater::tools
