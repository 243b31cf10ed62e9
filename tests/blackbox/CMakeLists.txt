# Real processes seen from outside: every *_test.py here. Each has its own directory and ports, so they run in parallel.
file(GLOB scripts CONFIGURE_DEPENDS *_test.py)

# The label product_only lets `make test` start a script while the other tests still compile. A script does not get it if it names
# a test program, the sample service or the build directory, or imports a module that does.
get_target_property(programs blackbox_programs MANUALLY_ADDED_DEPENDENCIES)
list(REMOVE_ITEM programs highwater highwater-services)
list(JOIN programs "|" needs_test_build)
string(APPEND needs_test_build "|BUILD")
file(GLOB modules *.py ../support/*.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts})
set(importers "")
foreach(module ${modules})
  file(STRINGS ${module} uses REGEX "${needs_test_build}")
  if(uses)
    get_filename_component(name ${module} NAME_WE)
    string(APPEND importers "|^from ${name} |^import ${name}")
  endif()
endforeach()

foreach(script ${scripts})
  string(REGEX REPLACE ".*/(.*)_test\\.py$" "blackbox_\\1" name ${script})
  add_test(NAME ${name} COMMAND python3 ${script} -v)
  set_tests_properties(${name} PROPERTIES
    LABELS blackbox TIMEOUT 1200 ENVIRONMENT "HIGHWATER=$<TARGET_FILE:highwater>;HIGHWATER_BUILD=${CMAKE_BINARY_DIR}")
  file(STRINGS ${script} uses REGEX "${needs_test_build}${importers}|\"sample\"")
  if(NOT uses)
    set_property(TEST ${name} APPEND PROPERTY LABELS product_only)
  endif()
endforeach()
# kafka-server-stop looks at every server that runs.
set_tests_properties(blackbox_scripts PROPERTIES RUN_SERIAL TRUE)
# ctest starts tests in the order of their COST, so that no long one runs alone at the end.
foreach(name balance repair connect connect_cluster connectors_http connectors_jdbc connectors_postgres postgres_copy
             console oauth registry
             registry_failures rest sasl silent_nodes sql_server streams transfer)
  set_tests_properties(blackbox_${name} PROPERTIES COST 100)
endforeach()
