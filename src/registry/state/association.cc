#include "registry/state/association.h"

#include "registry/state/subject_name.h"

namespace highwater::registry {

AssociationKey AssociationKey::read(const Json& object) {
  return {object["resourceName"].text(), object["resourceNamespace"].text(), object["resourceType"].text(),
          object["associationType"].text(), qualify(object["subject"].text())};
}

void AssociationKey::write(Json& object) const {
  object.add("resourceName", resource_name);
  object.add("resourceNamespace", resource_namespace);
  object.add("resourceType", resource_type);
  object.add("associationType", type);
  object.add("subject", subject);
}

Association Association::read(const Json& object) {
  return {AssociationKey::read(object), object["resourceId"].text(), object["guid"].text(),
          object["lifecycle"] == "STRONG", object["frozen"] == true};
}

Json Association::describe() const {
  Json object = Json::object({{"guid", guid}, {"resourceId", resource_id}});
  key.write(object);
  object.add("lifecycle", lifecycle());
  object.add("frozen", is_frozen);
  return object;
}

std::size_t Association::bytes() const {
  const std::size_t names = key.resource_name.size() + key.resource_namespace.size() + key.resource_type.size() +
                            key.type.size() + key.subject.size();
  return 2 * (sizeof(Association) + names) + resource_id.size() + guid.size();  // an index repeats the key
}

}  // namespace highwater::registry
