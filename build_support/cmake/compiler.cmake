# One set of flags for all that we wrote. The sanitizers come from the preset.
set(highwater_timer ${CMAKE_SOURCE_DIR}/build_support/cmake/record_cpu.sh)
set(CMAKE_CXX_COMPILER_LAUNCHER ${highwater_timer})
set(CMAKE_CXX_LINKER_LAUNCHER ${highwater_timer})
# ccache serves every worktree of this repository: paths are taken relative to the tree, and a precompiled header is known
# by its checksum (precompiled.cmake).
find_program(CCACHE ccache)
if(CCACHE)
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
endif()
list(JOIN CMAKE_CXX_COMPILER_LAUNCHER " " launcher)
file(WRITE ${CMAKE_BINARY_DIR}/compiler_launcher.txt "${launcher}")  # for build_support/quick_edit.py
# Clang looks for the .pch beside the header that it is told to include; the path may then be a relative one.
# Its validation would refuse a header of another optimization level, for the macro __OPTIMIZE__ alone. Ninja and
# stale_outputs.py keep the header current.
set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -fno-validate-pch -include <PCH_HEADER>)

add_compile_options(
  -pthread -Wall -Wextra -Wconversion -Wshadow -Wswitch-enum -Wthread-safety -Wno-missing-field-initializers
  -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
# pkg-config names a dozen parts of Abseil that nothing calls. Loading them would add a fifth to the start of a command.
add_link_options(-fuse-ld=lld -Wl,--build-id=sha1 -Wl,--as-needed)

# All processes of a program count in one mapped file (%m, %c), so the counts of a process that a test kills are kept.
if(HIGHWATER_COVERAGE)
  set(profiles -fprofile-instr-generate=${CMAKE_BINARY_DIR}/profiles/%m%c.profraw)
  add_compile_options(${profiles} -fcoverage-mapping "SHELL:-mllvm -runtime-counter-relocation")
  add_link_options(${profiles})
endif()

# The same results as on x86-64: there, char is signed, and a multiplication is rounded before an addition.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()

# Warnings are errors on the toolchain of our gates. A newer compiler or library has warnings that we have not seen.
cmake_host_system_information(RESULT system QUERY DISTRIB_ID DISTRIB_VERSION_ID)
set(on_gate_toolchain OFF)
if("${system};${CMAKE_CXX_COMPILER_ID};${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^debian;12;Clang;19\\.")
  set(on_gate_toolchain ON)
endif()
option(HIGHWATER_WERROR "treat warnings as errors" ${on_gate_toolchain})
if(HIGHWATER_WERROR)
  add_compile_options(-Werror)
endif()

# Debian's default hardening (dpkg-buildflags) and immediate binding. The sanitizers have their own checks.
if(NOT HIGHWATER_SANITIZE)
  add_compile_options(-fstack-protector-strong -fstack-clash-protection -Wformat -Werror=format-security
    -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    add_compile_options(-fcf-protection)
  elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
    add_compile_options(-mbranch-protection=standard)
  endif()
  add_link_options(-Wl,-z,relro,-z,now)
endif()

option(HIGHWATER_PLANTS "bugs on purpose, for sim/planted.sh only" OFF)
if(HIGHWATER_PLANTS)
  add_compile_definitions(HIGHWATER_PLANTS)
endif()

if(HIGHWATER_SANITIZE)
  add_compile_options(-fsanitize=${HIGHWATER_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HIGHWATER_SANITIZE})
endif()
