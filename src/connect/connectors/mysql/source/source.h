// The task of the MySQL and MariaDB source: a snapshot if one is due, then the stream.
#pragma once

#include <memory>
#include <string_view>

#include "connect/api/connector.h"

namespace highwater::connect::mysql_source {

// `connector` is "mysql" or "mariadb".
TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context,
                                                     std::string_view connector);

}  // namespace highwater::connect::mysql_source
