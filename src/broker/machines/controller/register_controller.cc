#include "broker/machines/controller/register_controller.h"

#include <string>

#include "broker/machines/controller/refusals.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/snapshot.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"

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
            "Node id " + std::to_string(request.controller_id) + " is that of the active controller."},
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

}  // namespace highwater::controller
