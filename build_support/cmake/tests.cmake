# Every test belongs to a component and names the targets that it needs, so that `make test` can build those alone
# (build_support/testing). The component is the caller's variable highwater_component.

# highwater_test(NAME LABELS label... [NEEDS target...] [TIMEOUT seconds] [SERIAL] COMMAND word...)
#   SERIAL  no other test and no build runs beside it
function(highwater_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "SERIAL" "TIMEOUT" "LABELS;NEEDS;COMMAND")
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 1200)
  endif()
  # Python finds the packages `tests` and `build_support` in the root. Other programs may write to their directory.
  set(folder ${CMAKE_CURRENT_BINARY_DIR})
  if("-m" IN_LIST ARG_COMMAND)
    set(folder ${CMAKE_SOURCE_DIR})
  endif()
  list(TRANSFORM ARG_COMMAND REPLACE "^python3$" ${Python3_EXECUTABLE})
  add_test(NAME ${name} COMMAND ${ARG_COMMAND} WORKING_DIRECTORY ${folder})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT} RUN_SERIAL ${ARG_SERIAL})
  list(POP_FRONT ARG_COMMAND program)
  if(TARGET ${program})
    set(program $<TARGET_FILE:${program}>)
  endif()
  string(JOIN "\t" line ${name} ${ARG_TIMEOUT} ${ARG_SERIAL} ${folder} ${program} ${ARG_COMMAND})
  set_property(GLOBAL APPEND_STRING PROPERTY highwater_test_commands "${line}\n")
  list(JOIN ARG_NEEDS "," needs)
  list(JOIN ARG_LABELS "," labels)
  set_property(GLOBAL APPEND_STRING PROPERTY highwater_test_needs "${name} ${highwater_component} ${labels} ${needs}\n")
endfunction()

# highwater_blackboxes(...): each NAME_test.py below the caller's folder `blackbox` is the test blackbox_NAME.
#   SERVICES  the components whose subcommands and connectors these tests run, or `all`. When a component is tested alone, it gets
#             a highwater-services with only those, in components/COMPONENT
#   NEEDS     NAME:TARGET for each further program or library that a test uses. Only such a test gets HIGHWATER_BUILD
#   SERIAL    names of tests, as for highwater_test
function(highwater_blackboxes)
  cmake_parse_arguments(ARG "" "" "SERVICES;NEEDS;SERIAL" ${ARGN})
  set(product highwater)
  if(ARG_SERVICES)
    list(APPEND product highwater-services)
  endif()
  if(ARG_SERVICES AND NOT ARG_SERVICES STREQUAL all)
    set(program services_for_${highwater_component})
    highwater_services_program(${program} ${ARG_SERVICES})
    set_target_properties(${program} PROPERTIES EXCLUDE_FROM_ALL ON EXPORT_COMPILE_COMMANDS OFF OUTPUT_NAME highwater-services
      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/components/${highwater_component})
    list(APPEND product ${program})
  endif()

  set(unknown ${ARG_NEEDS} ${ARG_SERIAL})
  file(GLOB_RECURSE scripts CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} blackbox/*_test.py)
  foreach(script ${scripts})
    string(REGEX REPLACE ".*/(.*)_test\\.py$" "\\1" name ${script})
    string(REGEX REPLACE "\\.py$" "" module ${script})
    string(REPLACE "/" "." module ${module})
    list(FILTER unknown EXCLUDE REGEX "^${name}(:|$)")
    set(needs ${ARG_NEEDS})
    list(FILTER needs INCLUDE REGEX "^${name}:")
    list(TRANSFORM needs REPLACE ".*:" "")
    set(options "")
    if(name IN_LIST ARG_SERIAL)
      set(options SERIAL)
    endif()
    # A test that uses a program without declaring it must fail always, not only in a new tree.
    set(build ${CMAKE_BINARY_DIR})
    if(NOT needs)
      set(build /add-${name}-to-NEEDS-in-CMakeLists.txt)
    endif()
    highwater_test(blackbox_${name} LABELS blackbox ${options} NEEDS ${product} ${needs} COMMAND env HIGHWATER_BUILD=${build}
      ${CMAKE_SOURCE_DIR}/build_support/testing/with_product.sh ${CMAKE_BINARY_DIR}/bin python3 -m ${module} -v)
  endforeach()
  if(unknown)
    message(FATAL_ERROR "There is no black box for: ${unknown}")
  endif()
endfunction()

# highwater_test_program(NAME [TOOL] SOURCES file... DEPS module-or-target...): a program that tests start.
#   TOOL  only interop tests or benchmarks use it, so the target `all` leaves it out, and it is optimized
function(highwater_test_program name)
  cmake_parse_arguments(ARG "TOOL" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  highwater_targets_of(deps ${ARG_DEPS})
  target_link_libraries(${name} PRIVATE ${deps})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  if(ARG_TOOL)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  else()
    highwater_optimize(${name} TEST)
  endif()
endfunction()

function(highwater_write_test_needs)
  get_property(lines GLOBAL PROPERTY highwater_test_needs)
  file(WRITE ${CMAKE_BINARY_DIR}/tests.txt "${lines}")
  get_property(lines GLOBAL PROPERTY highwater_test_commands)
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/test_commands.txt CONTENT "${lines}")
endfunction()

# The target all_programs also has those that `all` leaves out: link tests, benchmarks and the drivers of interop tests.
function(highwater_add_all_programs)
  add_custom_target(all_programs)
  foreach(target ${ARGN})
    get_target_property(type ${target} TYPE)
    if(type STREQUAL EXECUTABLE AND NOT target STREQUAL undeclared_call)
      add_dependencies(all_programs ${target})
    endif()
  endforeach()
endfunction()
