# Every message in every version against the bytes of Apache's own classes (golden/, docs/formats/golden.md).
get_property(fill_sources GLOBAL PROPERTY SCHEMA_GOLDEN_SOURCES)
add_library(golden_fill STATIC ${fill_sources} check_message.cc golden_lines.cc value_rule.cc)
add_dependencies(golden_fill generated)
target_include_directories(golden_fill PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(golden_fill PUBLIC protocol_messages)
# Straight code that runs once: optimizing it would double the time of a cold build for nothing. Fuzzers run it often.
if(NOT HIGHWATER_FUZZ)
  target_compile_options(golden_fill PRIVATE -O0)
endif()

add_executable(protocol_golden_test golden_test.cc)
target_link_libraries(protocol_golden_test PRIVATE golden_fill doctest_main)
target_compile_definitions(protocol_golden_test PRIVATE HIGHWATER_GOLDEN_FOLDER="${CMAKE_SOURCE_DIR}/golden")
add_test(NAME protocol_golden COMMAND protocol_golden_test)
set_tests_properties(protocol_golden PROPERTIES LABELS unit TIMEOUT 900)
