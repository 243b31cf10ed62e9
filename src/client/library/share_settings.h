// The settings of the public share consumer. Read in settings.cc, like those of the other clients.
#pragma once

#include <highwater/client.h>

#include "client/share/share_options.h"

namespace highwater::kafka {

struct ShareSettings {
  client::ClusterOptions cluster;
  client::ShareOptions consumer;
};

Result<ShareSettings> read_share_settings(const Config& config);

}  // namespace highwater::kafka
