#include "broker/machines/controller/register_controller.h"

#include <fmt/core.h>

#include <string>
#include <utility>

#include "broker/machines/controller/refusals.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/snapshot.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"
#include "common/protocol/messages/unregister_controller_request.h"
#include "common/protocol/messages/unregister_controller_response.h"

namespace highwater::controller {

Decision<messages::ControllerRegistrationResponse> register_controller(
    const Controller& controller, const messages::ControllerRegistrationRequest& request) {
  Decision<messages::ControllerRegistrationResponse> decision;
  if (!metadata::has_controller_registration(controller.image().metadata_version())) {
    refuse(request,
           {api::ErrorCode::unsupported_version,
            "The current MetadataVersion is too old to support controller registrations."},
           decision.answer);
    return decision;
  }
  // The active controller is registered already, and whoever answers to its id would be sent what it is to decide.
  if (request.controller_id == controller.settings().node) {
    refuse(request,
           {api::ErrorCode::invalid_registration,
            "Node id " + std::to_string(request.controller_id) + " belongs to the active controller."},
           decision.answer);
    return decision;
  }
  metadata::ControllerImage image;
  image.id = request.controller_id;
  image.incarnation = request.incarnation_id;
  for (const auto& listener : request.listeners) {
    image.listeners.push_back({std::string(listener.name.view()), std::string(listener.host.view()), listener.port,
                               listener.security_protocol});
  }
  for (const auto& feature : request.features) {
    image.features[std::string(feature.name.view())] = {feature.min_supported_version, feature.max_supported_version};
  }
  decision.records.push_back(metadata::register_controller_record(image));
  return decision;
}

Decision<messages::UnregisterControllerResponse> unregister_controller(
    const Controller& controller, const messages::UnregisterControllerRequest& request) {
  using Response = messages::UnregisterControllerResponse;
  const auto rejected = [&request](api::ErrorCode error, std::string message) {
    return Decision<Response>{{}, refused<Response>(request, {error, std::move(message)})};
  };
  const NodeId id = request.controller_id;
  if (id == controller.settings().node)
    return rejected(api::ErrorCode::invalid_request, "Controller cannot unregister itself while it is active.");
  if (!metadata::has_controller_unregistration(controller.image().metadata_version()))
    return rejected(api::ErrorCode::unsupported_version,
                    "The current MetadataVersion is too old to support controller unregistration.");
  if (!controller.image().controllers().contains(id))
    return rejected(api::ErrorCode::controller_id_not_registered,
                    fmt::format("Controller ID {} is not currently registered.", id));
  messages::UnregisterControllerRecord record;
  record.controller_id = id;
  return {{{std::move(record), 0}}, {}};
}

}  // namespace highwater::controller
