// Errors in the layout of ksqlDB's REST API.
#pragma once

#include <string_view>

#include "common/foundation/json/json.h"
#include "common/http/message.h"
#include "common/http/server/reservation.h"
#include "sql/syntax/error.h"

namespace highwater::sql {

int status_of(const Error& error);
// For the failures of http::Reservation and http::parse_json.
std::unexpected<Error> rejected(const http::Rejection& rejection);
Json error_json(int status, std::string_view message);
http::Response generic_error(int status, std::string_view message);
http::Response generic_error(const Error& error);
// `entities` are the results of the statements that ran before it, as JSON with commas between them. The configuration
// of a connector is left out.
http::Response statement_error(const Error& error, std::string_view statement, std::string_view entities = {});

}  // namespace highwater::sql
