roster_fuzz(sasl ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_sasl.c login_texts)
roster_fuzz(jwt ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_jwt.c login_texts)
