// Takes over Debezium's slot and offset, and hands them back.
//
// A slot of another output plugin is replaced by a copy for pgoutput with the same name. pgoutput looks up the
// publication as it was at the time of each change, so it cannot send older changes. The publication is therefore
// created while Debezium runs. The barrier is the end of the log once all older transactions have ended: Debezium must
// deliver the changes before it, and this source begins there or later.
#pragma once

#include "connect/api/handover.h"

namespace highwater::connect::postgres_source {

TaskResult<> hand_over(Config& config, const TaskContext& context, Handover& handover);

}  // namespace highwater::connect::postgres_source
