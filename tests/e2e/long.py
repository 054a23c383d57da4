"""The end-to-end tests that mostly wait for timeouts. The release check runs them instead of CI, and without sanitizers.

The entries have the same form as those of quick.py. After `make test-rest`, build/release/times-rest.tsv has the time of each test.
"""

TESTS = """
""".split()
