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

# highwater_compile_together(NAME MODULE...): the modules share libraries, and so unity files. It precedes their declarations.
# A * matches any text, and the first group that matches a module gets it. Whatever links one of them needs the dependencies of all.
function(highwater_compile_together name)
  list(JOIN ARGN "|" pattern)
  string(REPLACE "*" ".*" pattern ${pattern})
  set(highwater_groups ${highwater_groups} ${name} PARENT_SCOPE)
  set(highwater_group_${name} "^(${pattern})$" PARENT_SCOPE)
endfunction()

# highwater_module(PATH ...): the folder src/PATH is a library. Its target is PATH with _ for /.
#   FOLDERS         its subfolders, on one line; any other subfolder is a module of its own
#   DEPS            modules whose headers it includes, or which implement the public headers that it uses.
#                   common/foundation/base is implied
#   LIBRARIES       libraries from libraries.cmake
#   GENERATED       sources that are made at build time
#   TEST_DEPS       further modules for its *_test.cc and *_fuzz.cc; TEST_LIBRARIES, further targets
#   CONNECTORS x    it defines highwater::connect::add_x_connectors(std::vector<ConnectorClass>&)
#   DEFINITIONS     macros for its sources
#   COLD, ADMIN     its optimization level, instead of HOT (optimization.cmake)
#   HOT_FILES, COLD_FILES, ADMIN_FILES   sources with another level: regular expressions for their names without .cc
#   NO_EXCEPTIONS   it neither throws nor catches, and runs where an exception ends the process
#   PARSER          it parses outside input, so the gate runs its tests under sanitizers
#   FOR_TESTS       only tests use it
function(highwater_module path)
  cmake_parse_arguments(ARG "COLD;ADMIN;NO_EXCEPTIONS;PARSER;FOR_TESTS" "CONNECTORS"
    "FOLDERS;DEPS;LIBRARIES;GENERATED;DEFINITIONS;HOT_FILES;COLD_FILES;ADMIN_FILES;TEST_DEPS;TEST_LIBRARIES" ${ARGN})
  if(ARG_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "${path}: unknown arguments ${ARG_UNPARSED_ARGUMENTS}")
  endif()
  if(NOT path STREQUAL common/foundation/base)
    list(APPEND ARG_DEPS common/foundation/base)
  endif()
  highwater_record(module ${path} DEPS TEST_DEPS TEST_LIBRARIES)
  highwater_targets_of(name ${path})
  highwater_targets_of(deps ${ARG_DEPS})
  list(APPEND deps ${ARG_LIBRARIES})
  list(TRANSFORM ARG_FOLDERS PREPEND ${path}/)
  set(folders ${path} ${ARG_FOLDERS})
  highwater_files_in(sources "${folders}" *.cc)
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
  list(APPEND sources ${ARG_GENERATED})

  highwater_module_libraries(${path} "${sources}" "${deps}")
  if(ARG_CONNECTORS)
    highwater_connectors(${ARG_CONNECTORS} ${name})
  endif()
  highwater_targets_of(test_deps ${ARG_TEST_DEPS})
  highwater_module_tests(${path} "${folders}" ${ARG_PARSER} ${name} ${test_deps} ${ARG_TEST_LIBRARIES})
endfunction()

function(highwater_files_in result folders pattern)
  list(TRANSFORM folders PREPEND ${CMAKE_SOURCE_DIR}/src/)
  list(TRANSFORM folders APPEND /${pattern})
  file(GLOB files CONFIGURE_DEPENDS ${folders})
  set(${result} ${files} PARENT_SCOPE)
endfunction()

# Sets `levels` and each LEVEL_sources from the caller's ARG_ variables.
function(highwater_sources_by_level path sources)
  set(default HOT)
  if(ARG_FOR_TESTS)
    set(default TEST)
  elseif(ARG_ADMIN)
    set(default ADMIN)
  elseif(ARG_COLD)
    set(default COLD)
  endif()
  set(levels ${default})
  foreach(level HOT COLD ADMIN)
    foreach(pattern ${ARG_${level}_FILES})
      set(matching ${sources})
      list(FILTER matching INCLUDE REGEX "/(${pattern})\\.cc$")
      if(NOT matching)
        message(FATAL_ERROR "${path}: ${pattern} in ${level}_FILES matches no source")
      endif()
      list(REMOVE_ITEM sources ${matching})
      list(APPEND ${level}_sources ${matching})
      list(APPEND levels ${level})
    endforeach()
  endforeach()
  list(APPEND ${default}_sources ${sources})
  list(REMOVE_DUPLICATES levels)
  return(PROPAGATE levels HOT_sources COLD_sources ADMIN_sources TEST_sources)
endfunction()

# Creates the target of a module, from the caller's ARG_ variables. If the module has several levels or is in a group, its sources
# are in one library for each level and exception mode, and its target only links those.
function(highwater_module_libraries path sources deps)
  highwater_targets_of(name ${path})
  highwater_sources_by_level(${path} "${sources}")
  set(group "")
  list(LENGTH levels count)
  if(NOT HIGHWATER_UNITY OR (HIGHWATER_UNOPTIMIZED AND name MATCHES "${HIGHWATER_UNOPTIMIZED}"))
    list(GET levels 0 levels)
    set(${levels}_sources ${sources})
  else()
    if(count GREATER 1)
      set(group ${name})
    endif()
    foreach(candidate ${highwater_groups})
      if(path MATCHES "${highwater_group_${candidate}}")
        set(group ${candidate})
        break()
      endif()
    endforeach()
  endif()
  if(group OR NOT sources)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${deps})
  endif()
  if(NOT sources)
    return()
  endif()

  foreach(level ${levels})
    set(options ${level})
    if(ARG_NO_EXCEPTIONS)
      list(APPEND options NO_EXCEPTIONS)
    endif()
    set(library ${name})
    if(group)
      string(JOIN _ library ${group} ${options})
      string(TOLOWER ${library} library)
      target_link_libraries(${name} INTERFACE ${library})
    endif()
    if(NOT TARGET ${library})
      add_library(${library} STATIC)
      add_dependencies(${library} generated)
      highwater_optimize(${library} ${options})
    endif()
    target_sources(${library} PRIVATE ${${level}_sources})
    target_compile_definitions(${library} PRIVATE ${ARG_DEFINITIONS})
    if(group)
      target_link_libraries(${library} PRIVATE ${name})
    else()
      target_link_libraries(${library} PUBLIC ${deps})
      highwater_link_test(${name})
    endif()
  endforeach()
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

# Writes targets.txt for build_support/targets.py.
function(highwater_write_targets)
  set(pending ${ARGN})
  set(lines "")
  while(pending)
    list(POP_FRONT pending target)
    if(DEFINED seen_${target} OR NOT TARGET ${target})
      continue()
    endif()
    set(seen_${target} ON)
    foreach(property TYPE BINARY_DIR HIGHWATER_LEVEL SOURCES LINK_LIBRARIES INTERFACE_LINK_LIBRARIES)
      get_property(value_${property} TARGET ${target} PROPERTY ${property})
    endforeach()
    string(REPLACE ${CMAKE_BINARY_DIR}/ "" folder "${value_BINARY_DIR}")
    set(links ${value_LINK_LIBRARIES} ${value_INTERFACE_LINK_LIBRARIES})
    list(FILTER links EXCLUDE REGEX "^::@|^\\$<")  # CMake's own markers
    string(APPEND lines "${target}\t${value_TYPE}\t${folder}\t${value_HIGHWATER_LEVEL}\t${value_SOURCES}\t${links}\n")
    list(PREPEND pending ${links})
  endwhile()
  file(WRITE ${CMAKE_BINARY_DIR}/targets.txt "${lines}")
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
