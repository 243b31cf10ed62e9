# Unit tests lie beside their code. Each folder here has the other tests of the component with its name.
add_subdirectory(fuzz)
add_library(doctest_main STATIC unit/doctest_main.cc)
target_link_libraries(doctest_main PUBLIC fuzz_support)
highwater_optimize(doctest_main TEST)

# What modules expect their program to define.
add_library(program_defaults STATIC)
highwater_connector_table(program_defaults)
target_link_libraries(program_defaults PRIVATE common_foundation_base)
add_library(empty_main STATIC EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/build_support/cmake/empty_main.cc ../src/cli/dispatch/none/tools.cc)
target_link_libraries(empty_main PRIVATE cli_dispatch)
set_target_properties(program_defaults empty_main PROPERTIES DISABLE_PRECOMPILE_HEADERS ON EXPORT_COMPILE_COMMANDS OFF)

foreach(highwater_component common client broker serde cli streams service registry rest connect mirror sql console apply platform deployment)
  add_subdirectory(${highwater_component})
endforeach()
