highwater_component(streams USES common client PUBLIC_HEADERS streams)

highwater_module(streams/state LIBRARIES PkgConfig::ABSL PkgConfig::XXHASH)
highwater_module(streams/cuts DEPS streams/state)
highwater_module(streams/operators DEPS streams/state)
highwater_module(streams/runtime
  DEPS client/internal common/auth/providers common/machines/supervisor common/protocol/api common/protocol/records streams/cuts
    streams/operators streams/state
  LIBRARIES PkgConfig::ROCKSDB
  TEST_DEPS common/io/linux)
highwater_module(streams/driver DEPS streams/operators TEST_DEPS streams/state)

# A library of its own, so that programs that use only the client need no RocksDB.
highwater_shared_library(streams exports.map)
# The client's shared library precedes its archives: a program's kafka::Runtime must meet only one copy of that code.
target_link_libraries(highwater_streams PRIVATE streams_runtime streams_driver PUBLIC highwater_client)
set_target_properties(highwater_streams PROPERTIES INSTALL_RPATH "$ORIGIN")
set_property(TARGET highwater_streams PROPERTY LINK_LIBRARY_OVERRIDE "WHOLE_ARCHIVE,streams_runtime,streams_driver,streams_operators")
install(TARGETS highwater_streams EXPORT HighwaterStreams LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT streams)
install(EXPORT HighwaterStreams NAMESPACE Highwater:: DESTINATION ${highwater_package_folder} COMPONENT streams)
