highwater_blackboxes(SERVICES apply connect registry cli)
