// What the commands print and ask.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "mirror/cli/commands.h"

namespace highwater::mirror_cli {

// `rows` are objects with the same members. A null reads "unknown".
void print_table(const Json& rows);
// On one line, as the short commands print it.
void print_json(const Json& value);
// As text that cannot control a terminal.
void print_line(std::string_view line);
void print_warnings(const std::vector<std::string>& warnings);
// "Paused mirror 'NAME'.", or {"mirror":"NAME","paused":true}.
int tell_done(const Invocation& call, std::string_view participle, std::string_view detail = {});

// "1 topic", "2 topics".
std::string counted(std::size_t count, std::string_view noun);
// "orders-0", for entries of a report.
std::string partition_name(const Json& topic, const Json& partition);
// The pattern that matches just these topics.
std::string topics_pattern(const std::vector<std::string>& topics);

}  // namespace highwater::mirror_cli
