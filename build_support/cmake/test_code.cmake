# Modules that parse outside input: `make test-parsers` runs their unit tests and all fuzz seeds under sanitizers.
add_custom_target(parser_tests)
function(highwater_parser_tests)
  foreach(module ${ARGN})
    string(REPLACE "/" "_" name ${module})
    add_dependencies(parser_tests ${name}_test)
    set_property(TEST ${name} APPEND PROPERTY LABELS parser)
  endforeach()
endfunction()
