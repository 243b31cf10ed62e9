// What the rooms below say, as the user of the public client hears it.
#pragma once

#include <highwater/client.h>

#include <optional>
#include <string>
#include <string_view>

#include "client/cluster/errors.h"

namespace highwater::kafka {

std::unexpected<Error> error_of(Error::Kind kind, std::string text);
// `what` was tried, as in "Creating topic 'orders'".
Error refused(api::ErrorCode code, std::string_view what);
// With the broker's own words, where there are any.
template <class Text>
Error refused(std::int16_t code, const std::optional<Text>& words, std::string_view what) {
  Error error = refused(api::error_from_wire(code), what);
  if (words && !words->empty()) error.text = std::string(what) + ": " + words->str();
  return error;
}
Error failed(link::LinkError error, std::string_view what);
Error failed(const client::ClientError& error, std::string_view what);

}  // namespace highwater::kafka
