// The settings that the new cluster's workers need for the connectors of the old one.
#pragma once

#include <string>
#include <vector>

#include "connect/migration/plan/evidence.h"

namespace highwater::connect::migration {

// Whether the key is a setting of the tasks' clients that carries over, and so holds no login, secret or Java class.
bool is_portable_client_key(std::string_view key);
// Adds the settings of the old worker's file that the new worker lacks.
void add_settings_of_file(const Cluster& old_cluster, const Cluster& new_cluster, Properties& needed);
// The keys among `needed` without which the connector would use another cluster, or deliver other records.
std::vector<std::string> essential_settings(const Instance& connector, const Properties& needed);
// Adds those that allow a connector's setting which the new worker has refused.
void add_settings_to_allow(std::string_view key, std::string_view value, const Cluster& old_cluster,
                           Properties& needed);

}  // namespace highwater::connect::migration
