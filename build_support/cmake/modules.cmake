# Components and their modules. These declarations are the only statement of who may use whom: the build links by them, and
# build_support/dependencies/check.py compares every #include with them.

# highwater_component(NAME ...) begins src/NAME/CMakeLists.txt.
#   USES            components whose modules and public headers it may use
#   PUBLIC_HEADERS  its headers and folders in include/highwater, without .h
#   EXPORTS         the only modules whose headers other components may include; without it, all
#   FRIENDS         components that EXPORTS does not restrict
#   TEST_GROUPS     folders whose unit tests get a program of their own instead of NAME_test
function(highwater_component name)
  set(lists USES PUBLIC_HEADERS EXPORTS FRIENDS)
  cmake_parse_arguments(ARG "" "" "${lists};TEST_GROUPS" ${ARGN})
  highwater_record(component ${name} ${lists})
  set(highwater_component ${name} PARENT_SCOPE)
  set(highwater_test_groups ${name} ${ARG_TEST_GROUPS} PARENT_SCOPE)
endfunction()

# highwater_module(PATH ...): the folder src/PATH is a static library. Its target is PATH with _ for /.
#   DEPS            modules whose headers it includes, or which implement the public headers that it uses.
#                   common/foundation/base is implied
#   LIBRARIES       libraries from libraries.cmake
#   GENERATED       sources that are made at build time
#   TEST_DEPS       further modules for its *_test.cc and *_fuzz.cc; TEST_LIBRARIES, further targets
#   CONNECTORS x    it defines highwater::connect::add_x_connectors(std::vector<ConnectorClass>&)
#   COLD            none of its code runs per record, batch or partition (optimization.cmake)
#   HOT regex       only the sources with these names do
#   NO_EXCEPTIONS   it neither throws nor catches, and runs where an exception ends the process
#   PARSER          it parses outside input, so the gate runs its tests under sanitizers
#   FOR_TESTS       only tests use it
function(highwater_module path)
  cmake_parse_arguments(ARG "COLD;NO_EXCEPTIONS;PARSER;FOR_TESTS" "HOT;CONNECTORS" "DEPS;LIBRARIES;GENERATED;TEST_DEPS;TEST_LIBRARIES" ${ARGN})
  if(ARG_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "${path}: unknown arguments ${ARG_UNPARSED_ARGUMENTS}")
  endif()
  if(NOT path STREQUAL common/foundation/base)
    list(APPEND ARG_DEPS common/foundation/base)
  endif()
  highwater_record(module ${path} DEPS TEST_DEPS)
  highwater_targets_of(name ${path})
  highwater_targets_of(deps ${ARG_DEPS})
  list(APPEND deps ${ARG_LIBRARIES})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${path}/*.cc)
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
  list(APPEND sources ${ARG_GENERATED})

  set(level "")
  if(ARG_FOR_TESTS)
    set(level TEST)
  elseif(ARG_COLD)
    set(level COLD)
  endif()
  set(exceptions "")
  if(ARG_NO_EXCEPTIONS)
    set(exceptions NO_EXCEPTIONS)
  endif()

  if(ARG_HOT)
    set(cold ${sources})
    list(FILTER sources INCLUDE REGEX "/(${ARG_HOT})\\.cc$")
    list(REMOVE_ITEM cold ${sources})
    add_library(${name}_cold OBJECT ${cold})
    target_link_libraries(${name}_cold PRIVATE ${deps})
    add_dependencies(${name}_cold generated)
    highwater_optimize(${name}_cold COLD ${exceptions})
    list(APPEND sources $<TARGET_OBJECTS:${name}_cold>)
  endif()
  if(sources)
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PUBLIC ${deps})
    add_dependencies(${name} generated)
    highwater_optimize(${name} ${level} ${exceptions})
    highwater_link_test(${name})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${deps})
  endif()

  if(ARG_CONNECTORS)
    highwater_connectors(${ARG_CONNECTORS} ${name})
  endif()
  highwater_targets_of(test_deps ${ARG_TEST_DEPS})
  highwater_module_tests(${path} ${ARG_PARSER} ${name} ${test_deps} ${ARG_TEST_LIBRARIES})
endfunction()

function(highwater_targets_of result)
  list(TRANSFORM ARGN REPLACE "/" "_")
  set(${result} ${ARGN} PARENT_SCOPE)
endfunction()

# Adds the line `KIND NAME KEY=a,b ...` to declarations.txt, from the caller's ARG_KEY.
function(highwater_record kind name)
  set(line "${kind} ${name}")
  foreach(key ${ARGN})
    list(JOIN ARG_${key} "," values)
    string(APPEND line " ${key}=${values}")
  endforeach()
  set_property(GLOBAL APPEND_STRING PROPERTY highwater_declarations "${line}\n")
endfunction()

function(highwater_write_declarations)
  get_property(lines GLOBAL PROPERTY highwater_declarations)
  file(WRITE ${CMAKE_BINARY_DIR}/declarations.txt "${lines}")
endfunction()

# The libraries and programs that are compiled in a folder and below it.
function(highwater_list_targets result folder)
  set(found "")
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    if(type MATCHES "^(STATIC_LIBRARY|OBJECT_LIBRARY|EXECUTABLE)$")
      list(APPEND found ${target})
    endif()
  endforeach()
  get_property(below DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(one ${below})
    highwater_list_targets(more ${one})
    list(APPEND found ${more})
  endforeach()
  set(${result} ${found} PARENT_SCOPE)
endfunction()
