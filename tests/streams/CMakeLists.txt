highwater_test_program(streams_api SOURCES blackbox/streams_api.cc blackbox/streams_chain.cc blackbox/streams_job.cc
  DEPS streams/driver streams/runtime doctest_main)
highwater_blackboxes(NEEDS streams:streams_api streams:highwater_client streams:highwater_streams)
highwater_test_program(word_count_example TOOL SOURCES ${CMAKE_SOURCE_DIR}/examples/word_count.cc DEPS streams/runtime)
highwater_test_program(streams_scenarios TOOL SOURCES interop/scenarios.cc DEPS streams/driver)
