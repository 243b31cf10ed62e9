highwater_component(common TEST_GROUPS common/protocol)

set(version_source ${CMAKE_BINARY_DIR}/generated/version.cc)
add_custom_target(version BYPRODUCTS ${version_source} COMMAND ${CMAKE_COMMAND} -DVERSION=${PROJECT_VERSION}
  -DOUTPUT=${version_source} -P ${CMAKE_SOURCE_DIR}/build_support/cmake/write_version.cmake)

highwater_compile_together(common_logins common/auth/bearer common/auth/client common/auth/settings)

highwater_module(common/foundation/base PARSER)
highwater_module(common/foundation/compress PARSER
  LIBRARIES PkgConfig::ISAL PkgConfig::ZLIB PkgConfig::SNAPPY PkgConfig::LZ4 PkgConfig::ZSTD)
highwater_module(common/foundation/crypto LIBRARIES PkgConfig::ISAL PkgConfig::CRYPTO)
highwater_module(common/foundation/json PARSER)
highwater_module(common/foundation/metrics)
highwater_module(common/foundation/regex PARSER LIBRARIES PkgConfig::PCRE2)
highwater_module(common/foundation/wire PARSER)
highwater_module(common/protocol/activity NO_EXCEPTIONS DEPS common/foundation/json ADMIN_FILES report_json)
highwater_module(common/protocol/api GENERATED ${SCHEMA_API_SOURCES})
highwater_module(common/protocol/messages COLD NO_EXCEPTIONS
  DEPS common/foundation/wire
  GENERATED ${SCHEMA_MESSAGE_SOURCES}
  HOT_FILES hot_messages_.*
  TEST_LIBRARIES fuzz_messages)
highwater_module(common/protocol/records PARSER
  DEPS common/foundation/compress common/foundation/crypto common/protocol/api
  LIBRARIES PkgConfig::ZLIB PkgConfig::XXHASH)
highwater_module(common/machines/metadata NO_EXCEPTIONS DEPS common/foundation/wire common/protocol/messages)
highwater_module(common/machines/access NO_EXCEPTIONS DEPS common/foundation/crypto common/machines/metadata common/protocol/api)
highwater_module(common/machines/balance NO_EXCEPTIONS DEPS common/protocol/messages)
highwater_module(common/machines/configs NO_EXCEPTIONS PARSER DEPS common/protocol/api)
highwater_module(common/machines/sasl COLD NO_EXCEPTIONS PARSER
  DEPS common/foundation/crypto common/foundation/regex
  LIBRARIES PkgConfig::CJOSE)
highwater_module(common/machines/supervisor NO_EXCEPTIONS)
highwater_module(common/io)
highwater_module(common/io/linux DEPS common/io LIBRARIES PkgConfig::URING Threads::Threads)
highwater_module(common/io/linux/identity DEPS common/io common/io/linux LIBRARIES Threads::Threads ${CMAKE_DL_LIBS})
highwater_module(common/io/tls PARSER
  DEPS common/foundation/regex common/io
  LIBRARIES PkgConfig::SSL PkgConfig::CRYPTO
  TEST_DEPS common/io/linux)
highwater_module(common/io/linux/ldap DEPS common/io common/io/linux common/io/linux/identity common/io/tls)
highwater_module(common/io/linux/store DEPS common/io common/io/linux LIBRARIES Threads::Threads)
highwater_module(common/io/sim DEPS common/io LIBRARIES PkgConfig::XXHASH)
highwater_module(common/io/contract FOR_TESTS DEPS common/io common/io/linux common/io/sim)
highwater_module(common/auth/settings COLD DEPS common/io/linux/identity common/io/tls common/machines/sasl)
highwater_module(common/link NO_EXCEPTIONS DEPS common/foundation/wire common/io common/io/tls common/protocol/api common/protocol/messages)
highwater_module(common/auth/client COLD
  DEPS common/auth/settings common/foundation/crypto common/foundation/json common/io common/io/linux/identity common/io/tls common/link
    common/machines/sasl common/object_store)
highwater_module(common/http PARSER DEPS common/foundation/crypto common/foundation/json)
highwater_module(common/http/client
  DEPS common/foundation/crypto common/http common/io/linux common/io/linux/identity common/io/tls
  LIBRARIES ${CMAKE_DL_LIBS}
  TEST_DEPS common/http/server)
highwater_module(common/auth/bearer COLD
  DEPS common/auth/client common/http/client common/io/linux common/machines/sasl
  TEST_DEPS common/http common/http/server)
highwater_module(common/auth/providers COLD PARSER DEPS common/foundation/regex common/io/linux/identity common/machines/sasl)
highwater_module(common/http/server PARSER
  DEPS common/foundation/crypto common/foundation/json common/http common/io common/io/linux common/io/tls
  LIBRARIES PkgConfig::NGHTTP2)
highwater_module(common/object_store COLD
  DEPS common/foundation/crypto common/foundation/json common/http common/http/client common/io common/io/linux common/io/linux/identity
    common/io/linux/store
  LIBRARIES PkgConfig::ABSL_TIME PkgConfig::PUGIXML
  TEST_DEPS common/http/server)
highwater_module(common/program COLD)
highwater_module(common/program/daemon COLD LIBRARIES Threads::Threads PkgConfig::ABSL_SYMBOLIZE GENERATED ${version_source}
  TEST_DEPS common/io/linux)
highwater_module(common/program/launcher COLD DEPS common/io/linux)

target_include_directories(common_foundation_base PUBLIC ${CMAKE_SOURCE_DIR}/src ${CMAKE_BINARY_DIR}/generated ${CMAKE_SOURCE_DIR}/include)
# Abseil's string functions and libunistring serve every module. Only those that call them depend on the libraries.
target_link_libraries(common_foundation_base PUBLIC PkgConfig::FMT ${ABSL_STRINGS_LINK_LIBRARIES} ${UNISTRING})
add_dependencies(common_program_daemon version)
