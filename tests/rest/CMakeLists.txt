highwater_blackboxes(SERVICES rest registry cli)
