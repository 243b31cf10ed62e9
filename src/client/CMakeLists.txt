# Services use the public headers or client/internal. The command-line tools are single-threaded and drive the modules directly.
highwater_component(client USES common PUBLIC_HEADERS admin client maintenance runtime share_consumer types
  EXPORTS client/internal FRIENDS cli toolkit)

highwater_compile_together(client_records client/cluster client/consumer client/producer client/share)
highwater_compile_together(client_administration client/admin client/balance client/health client/rights)

highwater_module(client/cluster NO_EXCEPTIONS
  DEPS common/auth/client common/io common/io/linux/identity common/io/tls common/link common/protocol/api common/protocol/messages
  TEST_DEPS common/foundation/wire common/io/sim)
highwater_module(client/consumer NO_EXCEPTIONS
  DEPS client/cluster common/foundation/compress common/foundation/regex common/foundation/wire common/io common/link common/protocol/api
    common/protocol/messages common/protocol/records
  TEST_DEPS common/io/sim)
highwater_module(client/admin COLD NO_EXCEPTIONS
  DEPS client/cluster client/consumer client/producer common/foundation/crypto common/link common/protocol/api common/protocol/messages
    common/foundation/json common/protocol/activity common/protocol/records
  TEST_DEPS common/io/sim
  HOT_FILES batch_rewriter)
highwater_module(client/producer NO_EXCEPTIONS
  DEPS client/cluster common/foundation/compress common/link common/protocol/api common/protocol/messages common/protocol/records
  LIBRARIES PkgConfig::ZLIB
  TEST_DEPS common/io/sim)
highwater_module(client/share NO_EXCEPTIONS
  DEPS client/cluster client/consumer common/link common/protocol/messages common/protocol/records
  TEST_DEPS common/io/sim)
highwater_module(client
  DEPS client/admin client/cluster client/consumer client/producer client/share
  TEST_DEPS common/foundation/wire common/io/sim common/protocol/api common/protocol/messages common/protocol/records)
highwater_module(client/balance COLD NO_EXCEPTIONS
  DEPS client/admin common/foundation/json common/machines/balance common/protocol/messages)
highwater_module(client/health COLD NO_EXCEPTIONS DEPS client/admin common/foundation/json common/io common/machines/configs
  common/machines/metadata common/protocol/api common/protocol/activity)
highwater_module(client/lag COLD NO_EXCEPTIONS
  DEPS client/admin client/consumer common/foundation/json common/link common/protocol/api common/protocol/messages common/protocol/records)
highwater_module(client/library
  DEPS client/admin client/balance client/cluster client/consumer client/health client/producer client/share common/auth/providers
    common/io common/io/linux common/machines/sasl common/protocol/api common/protocol/messages)
highwater_module(client/rights COLD NO_EXCEPTIONS DEPS client/admin common/machines/access common/machines/metadata common/protocol/api)
highwater_module(client/internal DEPS client/admin client/cluster client/consumer client/health client/lag client/library client/producer
  client/rights common/protocol/api)

highwater_shared_library(client library/exports.map)
target_link_libraries(highwater_client PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,client_library>)
target_compile_features(highwater_client INTERFACE cxx_std_23)
target_include_directories(highwater_client INTERFACE
  $<BUILD_INTERFACE:${CMAKE_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
write_basic_package_version_file(${CMAKE_BINARY_DIR}/HighwaterConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(TARGETS highwater_client EXPORT Highwater COMPONENT client
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client NAMELINK_COMPONENT client)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/include/highwater DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT client)
install(EXPORT Highwater NAMESPACE Highwater:: FILE HighwaterTargets.cmake DESTINATION ${highwater_package_folder} COMPONENT client)
install(FILES ${CMAKE_SOURCE_DIR}/build_support/cmake/HighwaterConfig.cmake ${CMAKE_BINARY_DIR}/HighwaterConfigVersion.cmake
  DESTINATION ${highwater_package_folder} COMPONENT client)

# The file finds the installation from its own place, because `cmake --install --prefix` may choose that later.
file(RELATIVE_PATH pc_to_include ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(highwater-client.pc.in ${CMAKE_BINARY_DIR}/highwater-client.pc @ONLY)
install(FILES ${CMAKE_BINARY_DIR}/highwater-client.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT client)
