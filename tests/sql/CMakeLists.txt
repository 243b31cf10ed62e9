highwater_blackboxes(SERVICES sql connect registry cli LONG sql_server)
