integration_tests(deploy ROSTER_BUILD=${PROJECT_BINARY_DIR})
