highwater_room(services/rest/splitter DEPS foundation/base)
highwater_parser_tests(services/rest/splitter)
highwater_room(services/rest DEPS services/rest/splitter services/frame services/registry_access serde/registry LIBRARIES PkgConfig::ABSL_TIME)
highwater_verb(service rest services/rest)
