// The inventory of a mirror's report, as the commands show it.
#pragma once

#include <initializer_list>
#include <string>
#include <vector>

#include "mirror/cli/mirror.h"
#include "mirror/inventory/inventory.h"

namespace highwater::mirror_cli {

namespace mirroring = connect::mirroring;

inline mirroring::Inventory inventory_of(const Json& report) { return mirroring::read_inventory(report["inventory"]); }

// The sentences about the items in these states. Topics that are in conflict or pending are omitted, because the
// commands show them with their partitions.
std::vector<std::string> inventory_lines(const Json& report, std::initializer_list<mirroring::ItemState> states,
                                         const mirroring::TopicNames& selection = {});
// Why a kind of object cannot be copied at present.
std::vector<std::string> copy_errors(const Json& report);

// After the task has started: waits briefly for its inventory, and tells on stderr what will not be copied.
void tell_left_out(const Mirror& mirror, const tools::Arguments& arguments);

}  // namespace highwater::mirror_cli
