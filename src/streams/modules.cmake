highwater_room(streams/state DEPS foundation/base LIBRARIES PkgConfig::ABSL PkgConfig::XXHASH)
target_include_directories(streams_state PUBLIC ${CMAKE_SOURCE_DIR}/include)
highwater_room(streams/operators DEPS streams/state)
highwater_room(streams/driver DEPS streams/operators)
pkg_check_modules(ROCKSDB REQUIRED IMPORTED_TARGET rocksdb)
highwater_room(streams/runtime DEPS streams/operators client/library machines/supervisor LIBRARIES PkgConfig::ROCKSDB)

# A library of its own, so that programs that use only the client need no RocksDB. It is installed with
# `cmake --install BUILD --component streams`, beside the client, whose component has the headers.
set(streams_exports ${CMAKE_CURRENT_LIST_DIR}/exports.map)
add_library(highwater_streams SHARED ${streams_exports})
set_target_properties(highwater_streams PROPERTIES LINKER_LANGUAGE CXX LINK_DEPENDS ${streams_exports} EXPORT_NAME streams
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR} LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
if(HIGHWATER_SANITIZE)
  set_target_properties(highwater_streams PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()
# The client's shared library precedes its archives: a program's kafka::Runtime must meet only one copy of that code.
target_link_libraries(highwater_streams PRIVATE streams_runtime streams_driver PUBLIC highwater_client)
set_target_properties(highwater_streams PROPERTIES INSTALL_RPATH "$ORIGIN")
set_property(TARGET highwater_streams PROPERTY LINK_LIBRARY_OVERRIDE "WHOLE_ARCHIVE,streams_runtime,streams_driver,streams_operators")
target_link_options(highwater_streams PRIVATE -Wl,--version-script=${streams_exports} -Wl,-Bsymbolic -Wl,--no-undefined -Wl,--gc-sections)
install(TARGETS highwater_streams EXPORT HighwaterStreams LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT streams)
install(EXPORT HighwaterStreams NAMESPACE Highwater:: DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/Highwater COMPONENT streams)
