// Copies the groups' offsets for a scrape, within its budget of bytes.
#pragma once

#include <cstddef>

#include "broker/node/monitoring/snapshot.h"

namespace highwater::group {
class Group;
class Offsets;
}  // namespace highwater::group

namespace highwater::node::monitoring {

// False if the budget does not have them.
bool take_group_bytes(std::size_t bytes, Snapshot& out);
// On the group's core. Returns its cost in items.
std::size_t add_group(const group::Group& source, const group::Offsets& offsets, Snapshot& out);
// Needs the snapshot's image.
void add_uncommitted_partitions(Snapshot& out);

}  // namespace highwater::node::monitoring
