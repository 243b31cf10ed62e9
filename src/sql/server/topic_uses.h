// The SQL server's part in the map of use (docs/dev/formats/topic-use.md).
#pragma once

#include <string>

#include "sql/server/session.h"

namespace highwater::sql {

// GET /highwater/uses: the topics of all queries, streams and tables, and of the server itself.
void add_use_route(Backend& backend, http::Router& router);
// Before DROP ... DELETE TOPIC: fails if a group, a connector or a mirror is known to use the topic.
SqlResult<void> check_topic_unused(const Session& session, const std::string& topic);
// Why each of these topics is in use by something else than this server, if it is.
SqlResult<Properties> find_topic_uses(const Session& session, const std::set<std::string>& topics);

}  // namespace highwater::sql
