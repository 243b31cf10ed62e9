highwater_blackboxes(SERVICES mirror connect registry console cli)
