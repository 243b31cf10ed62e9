// The keys and parsers of client settings, for a service that validates or forwards a user's settings.
#pragma once

#include "client/cluster/security_settings.h"   // IWYU pragma: export
#include "client/cluster/setting_keys.h"        // IWYU pragma: export
#include "client/cluster/settings.h"            // IWYU pragma: export
#include "client/library/settings.h"            // IWYU pragma: export
#include "client/producer/producer_settings.h"  // IWYU pragma: export
