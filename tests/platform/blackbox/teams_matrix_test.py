"""The checks of two teams on one secured cluster, with SCRAM users and ACLs for each user."""

import unittest

from tests.platform.support import teams_matrix


class TwoTeams(teams_matrix.TwoTeams):
    pass


if __name__ == "__main__":
    unittest.main()
