highwater_blackboxes(SERVICES console registry cli NEEDS oidc:highwater)
