# The optimization level of each target in a Release tree. Packages compile all three like HOT.
#   HOT    runs per record or batch: the preset's -O2
#   COLD   runs per control request, partition or segment, or recurses over outside input: optimized for size, in less time
#   ADMIN  runs once at a start, or for an administrator's command: not optimized
# The linker keeps the first copy of each template instance, so build_support/link.py orders the objects by level.
set(HIGHWATER_COLD_LEVEL "-Oz" CACHE STRING "optimization of COLD code; if empty, all code gets the preset's level")
set(HIGHWATER_UNOPTIMIZED "" CACHE STRING "regular expression of the targets to compile in small units at -O0")

if(CMAKE_BUILD_TYPE STREQUAL Release AND HIGHWATER_COLD_LEVEL)
  list(APPEND CMAKE_CXX_LINKER_LAUNCHER env PYTHONPATH=${CMAKE_SOURCE_DIR} ${Python3_EXECUTABLE} -B -m build_support.link)
endif()

# highwater_optimize(TARGET [HOT | COLD | ADMIN | TEST] [NO_EXCEPTIONS])
#   TEST           tests run against the optimized product code; optimizing them costs far more than it saves
#   NO_EXCEPTIONS  without the cleanup paths, code compiles an eighth faster
function(highwater_optimize target)
  cmake_parse_arguments(ARG "HOT;COLD;ADMIN;TEST;NO_EXCEPTIONS" "" "" ${ARGN})
  set(level "")
  if(HIGHWATER_UNOPTIMIZED AND target MATCHES "${HIGHWATER_UNOPTIMIZED}")
    set(level -O0)
  elseif(NOT CMAKE_BUILD_TYPE STREQUAL Release)
  elseif(ARG_TEST OR (ARG_ADMIN AND HIGHWATER_COLD_LEVEL))
    set(level -O0)
  elseif(ARG_COLD)
    set(level ${HIGHWATER_COLD_LEVEL})
  endif()
  target_compile_options(${target} PRIVATE ${level})
  set_property(TARGET ${target} PROPERTY HIGHWATER_LEVEL ${level})
  if(ARG_NO_EXCEPTIONS)
    target_compile_options(${target} PRIVATE -fno-exceptions)
  endif()
endfunction()
