// librdkafka's keys, for a service that judges a client's settings before it opens the client.
#pragma once

#include "client/cluster/librdkafka_keys.h"  // IWYU pragma: export
