"""Settings of services that log users in through a directory."""

from tests.platform.support.ldap_scenarios import (
    PATIENT_BROKER,
    PATIENT_SERVICE,
)

QUICK = {"ldap.refresh.interval.ms": 200, "highwater.ldap.cache.ms": 0, "connection.failed.authentication.delay.ms": 0} | PATIENT_BROKER
LOGIN = {"highwater.login.cache.ms": 200} | PATIENT_SERVICE
