highwater_blackboxes(SERVICES registry cli LONG registry registry_failures)
highwater_test_program(registry_client TOOL SOURCES interop/registry_client.cc DEPS serde/registry)
