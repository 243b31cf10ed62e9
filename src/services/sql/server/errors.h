// Errors in the layout of ksqlDB's REST API.
#pragma once

#include <string_view>

#include "foundation/json/json.h"
#include "http/message.h"
#include "services/sql/syntax/error.h"

namespace highwater::sql {

int status_of(const Error& error);
Json error_json(int status, std::string_view message);
http::Response generic_error(int status, std::string_view message);
http::Response generic_error(const Error& error);
// `entities` are the results of the statements that ran before it. The configuration of a connector is left out.
http::Response statement_error(const Error& error, std::string_view statement, Json entities = Json::array());

}  // namespace highwater::sql
