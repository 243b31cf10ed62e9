// What a task shows beyond its status: the body of GET /connectors/NAME/report, and its own metrics. Any thread may
// call it, also after the task has ended; it must not wait for another system.
#pragma once

#include "common/foundation/json/json.h"
#include "common/foundation/metrics/text_writer.h"

namespace highwater::connect {

class TaskReport {
 public:
  virtual ~TaskReport() = default;
  virtual Json describe() const = 0;
  virtual void write_metrics(metrics::TextWriter& out) const = 0;
};

}  // namespace highwater::connect
