// `highwater dev --nodes N`: one process that starts N others, each a node of one cluster on this machine. From three
// on the first three elect the active controller among them, so that any node may die. A node that ends by itself, or
// is killed to see what happens, is started again. The data of a single node grows with `highwater grow`.
#pragma once

#include "broker/node/exit_status.h"
#include "broker/node/process/dev_files.h"
#include "broker/node/process/dev_security.h"
#include "broker/node/process/run_node.h"

namespace highwater::node {

// To be called before this process has a thread.
// `security` is null without --secure.
ExitStatus run_dev_cluster(const DevOptions& options, const DevSecurity* security, const configs::ConfigMap& shared,
                           AddressFile& addresses);

}  // namespace highwater::node
