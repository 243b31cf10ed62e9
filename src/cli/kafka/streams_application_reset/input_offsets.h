// The new offsets of an application's input partitions, with the messages of kafka-streams-application-reset.
#pragma once

#include "toolkit/queries/offsets.h"

namespace highwater::tools {

// To the beginning, unless an option says otherwise. Changes nothing.
Outcome<Offsets> plan_input_offsets(Session& session, const Options& options, const std::string& application,
                                    const PartitionNames& partitions);

}  // namespace highwater::tools
