integration_tests(release)
