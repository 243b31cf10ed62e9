# The optimization level of each target in a Release tree. Optimizing is most of the compile time, so only code that runs per
# record, batch or request gets the preset's -O2. docs/performance.md has the effect on the build and on the benchmarks.
set(HIGHWATER_COLD_FLAGS "-O1" CACHE STRING "flags of the modules that run per administrative request or at the start")
set(HIGHWATER_COMMAND_FLAGS "-O0" CACHE STRING "flags of the commands that send a few requests and print the result")
set(HIGHWATER_UNOPTIMIZED "" CACHE STRING "regular expression of the targets to compile file by file at -O0, for quick edits")

# Regular expressions of target names.
set(highwater_cold_targets
  "^machines_(configs|controller|raft|balance|auto_balance|liveness|sasl)$"
  "^sim_(checked|world)$")
set(highwater_command_targets "^NONE$")
# Tests run against the optimized product code. Optimizing them would cost far more than it saves when they run.
set(highwater_test_targets "_test$" "(^|_)test_" "_fuzz$" "^fuzz_" "^doctest_main$" "^golden_fill$")
# The first tests the optimizer; the others are product code.
set(highwater_optimized_targets "^toolchain_test$" "^tools_(consumer|producer)_perf_test$")

function(highwater_optimization_flags result target)
  foreach(class optimized test command cold)
    list(JOIN highwater_${class}_targets "|" ${class})
  endforeach()
  set(flags "")
  if(HIGHWATER_UNOPTIMIZED AND target MATCHES "${HIGHWATER_UNOPTIMIZED}")
    set(flags -O0)
  elseif(NOT CMAKE_BUILD_TYPE STREQUAL Release OR target MATCHES "${optimized}")
  elseif(target MATCHES "${test}")
    set(flags -O0)
  elseif(target MATCHES "${command}")
    separate_arguments(flags UNIX_COMMAND "${HIGHWATER_COMMAND_FLAGS}")
  elseif(target MATCHES "${cold}")
    separate_arguments(flags UNIX_COMMAND "${HIGHWATER_COLD_FLAGS}")
  endif()
  set(${result} ${flags} PARENT_SCOPE)
endfunction()

function(highwater_set_optimization folder)
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    if(type MATCHES "^(STATIC_LIBRARY|EXECUTABLE)$")
      highwater_optimization_flags(flags ${target})
      target_compile_options(${target} PRIVATE ${flags})
    endif()
  endforeach()
  get_property(below DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(one ${below})
    highwater_set_optimization(${one})
  endforeach()
endfunction()
