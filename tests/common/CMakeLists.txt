# Every message in every version against the bytes of Apache's own classes (docs/dev/formats/golden.md).
add_library(golden_fill STATIC ${SCHEMA_GOLDEN_SOURCES} golden/check_message.cc golden/golden_lines.cc golden/value_rule.cc)
add_dependencies(golden_fill generated)
target_include_directories(golden_fill PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(golden_fill PUBLIC common_protocol_messages)
# This code runs once, so optimizing it costs more than it saves, also under sanitizers. Fuzzers run it often.
if(NOT HIGHWATER_FUZZ)
  target_compile_options(golden_fill PRIVATE -O0)
endif()
highwater_unit_test_sources(common_protocol_test ${CMAKE_CURRENT_SOURCE_DIR}/golden/golden_test.cc)
target_link_libraries(common_protocol_test PRIVATE golden_fill)
highwater_test(common_protocol_golden LABELS unit NEEDS common_protocol_test COMMAND common_protocol_test --folder=tests/common/golden)

# The coroutine forms that the compiler must translate correctly. Unlike the other tests, it is optimized.
add_executable(toolchain_test toolchain/coroutine_shapes_test.cc)
target_link_libraries(toolchain_test PRIVATE common_io doctest_main)
highwater_test(toolchain LABELS unit NEEDS toolchain_test COMMAND toolchain_test)
