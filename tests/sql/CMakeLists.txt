highwater_blackboxes(SERVICES sql connect registry cli)
