highwater_blackboxes(SERVICES all
  NEEDS dev_services:highwater-sample make_run:highwater_run service_identity:highwater-sample service_password_file:highwater-sample)

highwater_test(readme LABELS blackbox SERIAL NEEDS highwater highwater-services highwater_run
  COMMAND python3 -B -m tests.platform.docs.readme_test ${CMAKE_SOURCE_DIR})
highwater_test(documentation_links LABELS guard COMMAND python3 -B -m tests.platform.docs.links_test)
highwater_test(documentation_site LABELS guard COMMAND python3 -B -m tests.platform.docs.site_test)
highwater_test(soak_rules LABELS guard COMMAND python3 -B -m tests.platform.soak.rules_test)
