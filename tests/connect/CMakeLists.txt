highwater_test_program(mysql_catalog SOURCES blackbox/mysql_catalog.cc DEPS connect/connectors/mysql/schema)
highwater_blackboxes(SERVICES connect registry cli NEEDS mysql_connection:connect_test mysql_ddl:mysql_catalog)
highwater_test_program(iceberg_scan_print TOOL SOURCES interop/iceberg_scan_print.cc DEPS connect/connectors/iceberg/scan)
highwater_test_program(transform_driver TOOL SOURCES interop/transform_driver.cc DEPS connect/runtime/converters connect/runtime/transforms)
highwater_connector_table(transform_driver) # an empty one, for the modules that share its unity file
