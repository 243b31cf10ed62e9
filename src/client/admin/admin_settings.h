// The keys of AdminClientConfig that are not about connections.
#pragma once

#include "client/admin/client.h"
#include "client/cluster/settings.h"

namespace highwater::client::admin {

Options read_options(SettingReader& reader);

}  // namespace highwater::client::admin
