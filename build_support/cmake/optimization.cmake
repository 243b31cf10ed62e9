# The optimization level of each target in a Release tree. Only code that runs per record, batch or partition gets the preset's
# -O2. The rest is optimized for size, which takes a third less time. It is not left at -O0, because the linker keeps one copy
# of each template instance, and that copy may serve the produce path.
set(HIGHWATER_COLD_LEVEL "-Oz" CACHE STRING "optimization of the code that runs per administrative request or at the start")
set(HIGHWATER_UNOPTIMIZED "" CACHE STRING "regular expression of the targets to compile file by file at -O0, for quick edits")

# highwater_optimize(TARGET [COLD | TEST] [NO_EXCEPTIONS])
#   TEST           tests run against the optimized product code; optimizing them costs far more than it saves
#   NO_EXCEPTIONS  without the cleanup paths, code compiles an eighth faster
function(highwater_optimize target)
  cmake_parse_arguments(ARG "COLD;TEST;NO_EXCEPTIONS" "" "" ${ARGN})
  if(HIGHWATER_UNOPTIMIZED AND target MATCHES "${HIGHWATER_UNOPTIMIZED}")
    target_compile_options(${target} PRIVATE -O0)
  elseif(NOT CMAKE_BUILD_TYPE STREQUAL Release)
  elseif(ARG_TEST)
    target_compile_options(${target} PRIVATE -O0)
  elseif(ARG_COLD)
    target_compile_options(${target} PRIVATE ${HIGHWATER_COLD_LEVEL})
  endif()
  if(ARG_NO_EXCEPTIONS)
    target_compile_options(${target} PRIVATE -fno-exceptions)
  endif()
endfunction()
