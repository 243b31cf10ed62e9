# kafka-server-stop stops every server that runs.
highwater_blackboxes(SERIAL scripts NEEDS admin_tools:admin_api consume_range:highwater-services producer_settings:library_round_trip)
highwater_test(tool_comparison LABELS guard COMMAND python3 -B -m tests.cli.interop.tool_normalization_test)
