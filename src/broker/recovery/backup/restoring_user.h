// Whether this process may restore into a directory. The node must be able to write the files, so they need its user.
#pragma once

#include <cstdint>
#include <string>

#include "common/io/host.h"

namespace highwater::node::backup {

// `backup_owner` is the user id that owned the node's files when the backup was taken.
Result<void> check_restoring_user(io::Host& host, const std::string& directory, std::uint32_t backup_owner);

}  // namespace highwater::node::backup
