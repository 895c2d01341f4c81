# SASL, passwords and tokens. Simulated nodes have none. libcurl is loaded when it is needed.
pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET cjose>=0.6.2)
add_library(login STATIC
    alter_users.c
    base64.c
    download.c
    fair_queue.c
    first_file.c
    first_users.c
    jwt.c
    key_set.c
    key_source.c
    login.c
    logins.c
    recall.c
    scram.c
    scram_keys.c
    session.c
    session_end.c
    session_steps.c
    syntax.c
    vigil.c)
target_include_directories(login PRIVATE ${CURL_INCLUDE_DIRS})
target_link_libraries(login PUBLIC shell PkgConfig::CJOSE PkgConfig::JANSSON PkgConfig::CRYPTO ${CMAKE_DL_LIBS})
