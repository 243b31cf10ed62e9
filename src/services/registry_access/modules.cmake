highwater_room(services/registry_access DEPS services/frame serde/registry)
