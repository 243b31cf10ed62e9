highwater_blackboxes(SERVICES console registry cli mirror NEEDS oidc:highwater)
