#include "mirror/connector/task.h"

namespace highwater::connect {

void add_offset_mirror_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.highwater.connect.MirrorConnector",
                     .task_class = "io.highwater.connect.MirrorTask",
                     .keys = offset_mirror::mirror_keys(),
                     .validate = offset_mirror::validate_mirror,
                     .max_tasks = 1,
                     .start_source = offset_mirror::MirrorTask::start,
                     .supports_exactly_once = true});
}

}  // namespace highwater::connect
