foreach(api admin consumer login runtime share topic_events)
  highwater_test_program(${api}_api SOURCES blackbox/${api}_api.cc DEPS client/library doctest_main)
endforeach()
highwater_test_program(transfer_example SOURCES ${CMAKE_SOURCE_DIR}/examples/transfer.cc DEPS client/library)
highwater_test_program(library_round_trip SOURCES interop/library_round_trip/main.cc DEPS client/library)
highwater_test_program(own_client TOOL SOURCES interop/own_client/main.cc DEPS client common/io/linux)
highwater_blackboxes(NEEDS client_library:highwater_client consuming:consumer_api runtime:runtime_api share_clients:share_api
    topic_events:topic_events_api transfer:transfer_example)

# The public client against brokers that are killed. The long run has --seconds 600.
highwater_test_program(endurance SOURCES endurance/main.cc DEPS client/library)
highwater_test(endurance LABELS blackbox NEEDS highwater endurance COMMAND python3 -B -m tests.client.endurance.endurance
  --seconds 10 --rate 500 --binary $<TARGET_FILE:highwater> --program $<TARGET_FILE:endurance>)
