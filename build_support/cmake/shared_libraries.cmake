# The libraries for programs outside this tree. `cmake --install BUILD --component NAME` installs one; the client's component
# also has all public headers and the CMake package.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(highwater_package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/Highwater)

# highwater_shared_library(NAME EXPORTS): the target highwater_NAME, with only the symbols of the version script EXPORTS.
function(highwater_shared_library name exports)
  set(target highwater_${name})
  cmake_path(ABSOLUTE_PATH exports)
  add_library(${target} SHARED ${exports})
  # A minor release may change the layout of the public types, so a program must not load another one's library.
  set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX LINK_DEPENDS ${exports} EXPORT_NAME ${name}
    VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
    LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
  if(HIGHWATER_SANITIZE)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL TRUE)  # the sanitizer's runtime is linked into the program
  endif()
  # The objects are those of the programs, and so compiled without -fPIC: they need their own symbols bound locally.
  target_link_options(${target} PRIVATE -Wl,-Bsymbolic -Wl,--version-script=${exports} -Wl,--no-undefined -Wl,--gc-sections)
  # A name lookup cannot be cancelled, so its thread may outlive the last client and a dlclose().
  target_link_options(${target} PRIVATE -Wl,-z,nodelete)
endfunction()
