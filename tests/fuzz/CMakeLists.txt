# The fuzz targets lie beside their parsers. This is what they share.
add_library(fuzz_support STATIC peak_memory.cc replay.cc seed_files.cc)
target_include_directories(fuzz_support PUBLIC ${CMAKE_SOURCE_DIR})
target_compile_definitions(fuzz_support PUBLIC HIGHWATER_FIXTURES="${CMAKE_SOURCE_DIR}/tests/fixtures"
  HIGHWATER_GOLDEN_FOLDER="${CMAKE_SOURCE_DIR}/golden")
target_link_libraries(fuzz_support PUBLIC common_foundation_base)
add_library(fuzz_engine STATIC EXCLUDE_FROM_ALL engine_main.cc)
target_link_libraries(fuzz_engine PUBLIC fuzz_support)
add_library(fuzz_messages STATIC messages.cc)
target_link_libraries(fuzz_messages PUBLIC golden_fill fuzz_support)
foreach(target fuzz_support fuzz_engine fuzz_messages)
  highwater_optimize(${target} TEST)
endforeach()
