#include "cli/main/words.h"

#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"

namespace highwater::node {
namespace {

// What other programs call our verbs.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> other_names = {
    {{"broker", "server"}, {"run", "dev"}, {"serve", "server"}, {"start", "server"}, {"version", "--version"}}};

std::string suggestion(std::string_view nearest) {
  return nearest.empty() ? std::string() : fmt::format("; did you mean {}?", nearest);
}

// "highwater storage"
std::string called(const CLI::App& app) {
  return app.get_parent() == nullptr ? app.get_name() : called(*app.get_parent()) + " " + app.get_name();
}

std::string unknown(const CLI::App& app, std::string_view kind, std::string_view word, std::string_view nearest) {
  return fmt::format("{}: there is no {}{}{}", called(app), kind, word,
                     nearest.empty() ? fmt::format("; see {} --help", called(app)) : suggestion(nearest));
}

std::string unknown_verb(const CLI::App& app, const std::string& word) {
  std::vector<std::string> verbs;
  for (const CLI::App* verb : app.get_subcommands([](const CLI::App*) { return true; }))
    verbs.push_back(verb->get_name());
  NearestWord nearest(lower_case(word));
  for (const std::string& verb : verbs) nearest.offer(verb);
  const auto other = std::ranges::find(other_names, lower_case(word), [](const auto& pair) { return pair.first; });
  const bool is_other_name = other != other_names.end() && app.get_parent() == nullptr;
  return unknown(app, "", word, is_other_name ? other->second : nearest.found());
}

std::string unknown_option(const CLI::App& app, const std::string& word) {
  constexpr std::array<std::string_view, 5> cluster_options = {"--profile", "-b", "--bootstrap-server",
                                                               "--command-config", "--url"};
  if (app.get_parent() == nullptr && std::ranges::count(cluster_options, word) > 0)
    return fmt::format("{0}: {1} goes after the command: {0} COMMAND {1} ...", called(app), word);
  std::vector<std::string> names;
  for (const CLI::Option* option : app.get_options())
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  NearestWord nearest(lower_case(word));
  for (const std::string& name : names) nearest.offer(name);
  return unknown(app, "option ", word, nearest.found());
}

const CLI::App* find_verb(const CLI::App& app, const std::string& word) {
  const auto verbs = app.get_subcommands([&word](const CLI::App* verb) { return verb->get_name() == word; });
  return verbs.empty() ? nullptr : verbs.front();
}

}  // namespace

std::string foreign_command(const std::vector<std::string>& arguments) {
  // rpk's commands.
  constexpr std::pair<std::string_view, std::string_view> equivalents[] = {{"cluster health", "status"},
                                                                           {"cluster info", "status"},
                                                                           {"topic consume", "consume"},
                                                                           {"topic produce", "produce"}};
  if (arguments.size() < 2) return {};
  for (const auto& [theirs, ours] : equivalents)
    if (theirs == arguments[0] + ' ' + arguments[1])
      return fmt::format("highwater: there is no {}; did you mean highwater {}?", theirs, ours);
  return {};
}

std::string refuse_choice(const std::string& word, const std::vector<std::string>& choices) {
  const std::string lower = lower_case(word);
  if (std::ranges::find(choices, lower) != choices.end()) return {};
  NearestWord nearest(lower);
  for (const std::string& choice : choices) nearest.offer(choice);
  return fmt::format("{} is not one of {}{}", word, fmt::join(choices, ", "), suggestion(nearest.found()));
}

std::string unknown_word(const CLI::App& app, const std::vector<std::string>& arguments) {
  const CLI::App* verb = &app;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const std::string& word = arguments[at];
    if (word == "--") return {};
    if (word.size() < 2 || word.front() != '-') {
      const bool expects_verbs = !verb->get_subcommands([](const CLI::App*) { return true; }).empty();
      if (!expects_verbs) continue;  // a value without a name, or one too many, which CLI11 tells
      const CLI::App* next = find_verb(*verb, word);
      if (next == nullptr) return unknown_verb(*verb, word);
      verb = next;
      continue;
    }
    const std::string name = word.starts_with("--") ? word.substr(0, word.find('=')) : word.substr(0, 2);
    const CLI::Option* option = verb->get_option_no_throw(name);
    if (option == nullptr) return unknown_option(*verb, name);
    const bool value_follows = option->get_items_expected_max() > 0 && word.size() == name.size();
    if (value_follows) ++at;
  }
  return {};
}

std::string refusal(const CLI::App& app, const std::string& why) {
  const CLI::App* verb = &app;
  while (!verb->get_subcommands().empty()) verb = verb->get_subcommands().front();
  // Foreign text: CLI11 throws RequiredError for a missing subcommand and for a missing option.
  const bool says_nothing = why == CLI::RequiredError("A subcommand").what();
  return fmt::format("{0}: {1} (see {0} --help)", called(*verb), says_nothing ? "a subcommand is required" : why);
}

}  // namespace highwater::node
