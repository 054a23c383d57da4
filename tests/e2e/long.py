"""The end-to-end tests that mostly wait for timeouts, or repeat others in a larger size.
The release check runs them instead of CI, and without sanitizers.

The entries have the same form as those of quick.py. After `make test-rest`, build/release/times-rest.tsv has the time of each test.
"""

TESTS = """
    cut_links poor_links emergencies rollback split networks lock_run.rounds freeing.other_clients large_dir tools.thousands
    sites.a_takeover_the_return sites.doctor_leads sites.rejoin sites.of_two_takeovers
""".split()
