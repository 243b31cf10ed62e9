// Calls of Connect's REST API. Connect gets the user's own credentials and decides what they may do.
#pragma once

#include <string>

#include "sql/server/session.h"

namespace highwater::sql {

// Every status is a response.
SqlResult<http::Response> send_to_connect(const Session& session, const char* method, const std::string& path,
                                          const Json& body = {});
SqlResult<Json> connect_result(const http::Response& response);
SqlResult<Json> call_connect(const Session& session, const char* method, const std::string& path,
                             const Json& body = {});
std::string connector_path(const std::string& name);
// Of the response to GET /connectors/NAME/status.
std::string connector_state_text(const Json& status);

}  // namespace highwater::sql
