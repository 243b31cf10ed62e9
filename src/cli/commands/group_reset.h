// `highwater group reset`, on the plans of kafka-consumer-groups --reset-offsets.
#pragma once

#include <array>

#include "toolkit/command/target.h"
#include "toolkit/framework/question.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {

inline constexpr std::array group_reset_rules = {
    ArgumentRule{"group", "", Takes::text, Need::required,
                 "The group ID. With --topic, the group does not need to exist yet."},
    ArgumentRule{"--to", "", Takes::text, Need::one_of, "The new position: earliest, latest or an offset."},
    ArgumentRule{
        "--since", "", Takes::text, Need::one_of,
        "Reset to a time, such as 2026-01-31T09:00 (UTC unless a zone is given), or to a duration ago, such as 15m."},
    ArgumentRule{"--shift-by", "", Takes::long_integer, Need::one_of,
                 "Shift the offsets by this number; a negative number moves them back."},
    ArgumentRule{"--topic", "-t", Takes::text, Need::none,
                 "TOPIC or TOPIC:0,1. May be repeated (default: all partitions of the group's topics)."},
    ArgumentRule{"--dry-run", "", Takes::nothing, Need::none, "Show the new offsets without committing them."},
    no_question_rule,
    server_rule,
    config_rule,
    output_rule,
};

bool has_members(const ListedGroup& group);
// The refusal to change a group that has members.
std::unexpected<Refusal> active_group(const std::string& group);

// A group that does not exist yet has no state.
Outcome<void> reset_group(const Target& target, const Arguments& arguments, const ListedGroup& group);

}  // namespace highwater::tools
