highwater_blackboxes(SERVICES registry cli)
highwater_test_program(registry_client TOOL SOURCES interop/registry_client.cc DEPS serde/registry)
