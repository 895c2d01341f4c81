# SASL, passwords and tokens. Simulated nodes have none.
pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET GLOBAL cjose>=0.6.2)

# Parsers of client input. The fuzzers build their own copy.
add_library(auth_parsers STATIC
    base64.c
    jwt.c
    jwks.c
    scram.c
    scram_keys.c
    sasl_parse.c)
target_link_libraries(auth_parsers PUBLIC server PkgConfig::CJOSE PkgConfig::JANSSON PkgConfig::CRYPTO)

add_library(auth STATIC
    alter_users.c
    download.c
    bootstrap_file.c
    bootstrap_users.c
    jwks_fetcher.c
    login.c
    authenticator.c
    auth_cache.c
    sasl_session.c
    sasl_response.c
    sasl_mechanism.c
    read_wait.c)
target_link_libraries(auth PUBLIC auth_parsers blocking_io)
