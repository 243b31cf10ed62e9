highwater_test_program(topic_log_api SOURCES blackbox/topic_log_api.cc DEPS service/topic_log doctest_main)

# A small service that exercises the host.
add_library(sample_service STATIC blackbox/sample_service.cc)
target_link_libraries(sample_service PUBLIC service_host toolkit_service_client)
highwater_optimize(sample_service TEST)
block()
  set(highwater_component sample)
  highwater_subcommand(service sample sample_service)
  highwater_subcommand(command call sample_service)
endblock()
highwater_services_program(highwater-sample sample)

highwater_blackboxes(NEEDS http_server:highwater-sample service_host:highwater-sample topic_log:topic_log_api)
