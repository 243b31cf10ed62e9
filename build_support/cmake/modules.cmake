# A room is a folder under src/: one static library of its .cc files, one test binary of its *_test.cc files.
# highwater_room(foundation/wire DEPS foundation/base LIBRARIES PkgConfig::FMT GENERATED file.cc ...)
#   DEPS       rooms that it may see (the floors are checked apart, by build_support/tidy)
#   LIBRARIES  libraries from Debian
#   GENERATED  sources made at build time
#   HOT        regular expression of the sources that run per record or batch; the others become the target NAME_cold

function(highwater_room path)
  cmake_parse_arguments(ROOM "" "HOT" "DEPS;LIBRARIES;GENERATED;TEST_DEPS" ${ARGN})
  string(REPLACE "/" "_" name ${path})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${path}/*.cc)
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
  set(deps ${ROOM_DEPS})
  list(TRANSFORM deps REPLACE "/" "_")

  if(sources OR ROOM_GENERATED)
    add_library(${name} STATIC ${sources} ${ROOM_GENERATED})
    set(scope PUBLIC)
  else()
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(${name} ${scope} ${CMAKE_SOURCE_DIR}/src ${CMAKE_BINARY_DIR}/generated)
  target_link_libraries(${name} ${scope} ${deps} ${ROOM_LIBRARIES} PkgConfig::FMT)

  if(ROOM_HOT)
    set(hot ${sources} ${ROOM_GENERATED})
    set(cold ${hot})
    list(FILTER hot INCLUDE REGEX "/(${ROOM_HOT})\\.cc$")
    list(REMOVE_ITEM cold ${hot})
    add_library(${name}_cold OBJECT ${cold})
    target_link_libraries(${name}_cold PRIVATE ${deps} ${ROOM_LIBRARIES} PkgConfig::FMT)
    set_property(TARGET ${name} PROPERTY SOURCES ${hot} $<TARGET_OBJECTS:${name}_cold>)
  endif()

  # The link test: all of the room, the rooms it names and an empty main. A hidden call upwards does not link.
  if(sources OR ROOM_GENERATED)
    add_executable(${name}_link EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/build_support/cmake/empty_main.cc)
    target_link_libraries(${name}_link PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,${name}>)
    set_target_properties(${name}_link PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/link)
  endif()

  if(tests)
    set(test_deps ${ROOM_TEST_DEPS})
    list(TRANSFORM test_deps REPLACE "/" "_")
    add_executable(${name}_test ${tests})
    target_link_libraries(${name}_test PRIVATE ${name} ${test_deps} doctest_main)
    target_compile_definitions(${name}_test PRIVATE HIGHWATER_FIXTURES="${CMAKE_SOURCE_DIR}/tests/fixtures")
    add_test(NAME ${name} COMMAND ${name}_test)
    set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 900)
  endif()
endfunction()
