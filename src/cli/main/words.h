// Words of the command line that nobody knows are told with the nearest one that somebody does.
#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace highwater::node {

// "" when `word` is one of the choices, in any case; else what it could be.
std::string refuse_choice(const std::string& word, const std::vector<std::string>& choices);

// One sentence about the first of the arguments that is neither a verb nor an option where it stands; "" when all are
// known.
std::string unknown_word(const CLI::App& app, const std::vector<std::string>& arguments);

// The sentence for arguments that CLI11 refuses: the name of the command, and `why`.
std::string refusal(const CLI::App& app, const std::string& why);

// A sentence that names our command for that of another program, or empty.
std::string foreign_command(const std::vector<std::string>& arguments);

}  // namespace highwater::node
