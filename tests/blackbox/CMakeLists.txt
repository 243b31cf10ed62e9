# Real processes seen from outside: every *_test.py here. Each has its own directory and ports, so they run in parallel.
file(GLOB scripts CONFIGURE_DEPENDS *_test.py)
foreach(script ${scripts})
  string(REGEX REPLACE ".*/(.*)_test\\.py$" "blackbox_\\1" name ${script})
  add_test(NAME ${name} COMMAND python3 ${script})
  set_tests_properties(${name} PROPERTIES
    LABELS blackbox TIMEOUT 1200 ENVIRONMENT "HIGHWATER=$<TARGET_FILE:highwater>;HIGHWATER_BUILD=${CMAKE_BINARY_DIR}")
endforeach()
# kafka-server-stop looks at every server that runs.
set_tests_properties(blackbox_scripts PROPERTIES RUN_SERIAL TRUE)
# ctest starts tests in the order of their COST, so that no long one runs alone at the end.
foreach(name balance repair connect connect_cluster connectors_http connectors_jdbc connectors_postgres postgres_copy
             console oauth registry
             registry_failures rest sasl silent_nodes sql_server streams transfer)
  set_tests_properties(blackbox_${name} PROPERTIES COST 100)
endforeach()
