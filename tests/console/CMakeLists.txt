highwater_blackboxes(SERVICES console registry cli LONG console NEEDS oidc:highwater)
