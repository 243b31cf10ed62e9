// Carries out the steps of one connector through the REST APIs of the two clusters. It keeps no state of its own.
#pragma once

#include "connect/migration/command/survey.h"

namespace highwater::connect::migration {

// The timeout limits each wait. Shows on the standard error what it waits for.
Result<void> carry_out(const ConnectorPlan& plan, const Workers& workers, const Cluster& old_cluster,
                       int timeout_seconds);

}  // namespace highwater::connect::migration
