#include <criterion/criterion.h>

#include "tests/unit/server/net/tls/fixture.h"

static struct fixture fixture;
static struct side *const client = &fixture.client;
static struct side *const server = &fixture.server;
static struct buf cipher;

static void set_up(void)
{
    fixture_init(&fixture);
}

static void tear_down(void)
{
    buf_close(&cipher);
    fixture_close(&fixture);
}

TestSuite(session, .init = set_up, .fini = tear_down);

static void open_both(int version)
{
    fixture_connect(&fixture, version);
    fixture_settle(&fixture);
    cr_assert_eq(tls_session_state(client->session), TLS_OPEN);
    cr_assert_eq(tls_session_state(server->session), TLS_OPEN);
    cipher.len = 0;
}

Test(session, records_cut_at_every_byte)
{
    for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
        open_both(version);
        cr_assert(span_equal(tls_session_user(server->session), SPAN_LITERAL("CN=node")));
        for (size_t cut = 0; cut == 0 || cut <= cipher.len; cut++) {
            cipher.len = server->plain.len = 0;
            tls_session_write(client->session, SPAN_LITERAL("ab"), &cipher);
            tls_session_write(client->session, SPAN_LITERAL("cde"), &cipher);
            fixture_give(&fixture, server, span_of(cipher.data, cut));
            fixture_give(&fixture, server, span_of(cipher.data + cut, cipher.len - cut));
            cr_assert(span_equal(buf_span(&server->plain), SPAN_LITERAL("abcde")), "%zu", cut);
            cr_assert_eq(tls_session_buffered(server->session), 0);
        }
    }
}

Test(session, a_side_that_is_shut_still_gets_responses)
{
    for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
        open_both(version);
        tls_session_shut(client->session);
        fixture_settle(&fixture);
        cr_assert_eq(tls_session_state(server->session), TLS_SHUT);
        fixture_carry(&fixture, server, client, SPAN_LITERAL("late"));
        cr_assert_eq(client->plain.len, 4);
    }
}

Test(session, new_keys_are_taken_but_no_flood_of_them)
{
    for (int count = TLS_IDLE_RECORDS_MAX; count <= TLS_IDLE_RECORDS_MAX + 1; count++) {
        open_both(TLS1_3_VERSION);
        for (int i = 0; i < count; i++) {
            cr_assert(SSL_key_update(tls_session_ssl(client->session), SSL_KEY_UPDATE_REQUESTED));
            tls_session_write(client->session, SPAN_LITERAL("x"), &cipher);
        }
        fixture_give(&fixture, server, buf_span(&cipher));
        fixture_carry(&fixture, server, client, SPAN_LITERAL("y"));
        bool is_flood = count > TLS_IDLE_RECORDS_MAX;
        cr_assert_eq(tls_session_state(server->session), is_flood ? TLS_FAILED : TLS_OPEN);
        cr_assert_eq(client->plain.len, is_flood ? 0 : 1);
    }
}

Test(session, a_handshake_has_only_so_many_steps)
{
    fixture_connect(&fixture, TLS1_2_VERSION);
    fixture_carry(&fixture, client, server, SPAN_EMPTY);
    fixture_give(&fixture, server, SPAN_LITERAL("\x16\3\3\0\4\x0b\0\1\0")); /* a long certificate */
    for (int step = 3; step <= TLS_STEPS_MAX + 1; step++) {
        cr_assert_eq(tls_session_state(server->session), TLS_HANDSHAKING);
        fixture_give(&fixture, server, SPAN_LITERAL("\x16\3\3\0\1\0"));
    }
    cr_assert_str_eq(tls_session_failure(server->session), "the handshake has too many steps");
}

Test(session, a_chain_and_a_record_have_their_sizes)
{
    const struct {
        struct span bytes;
        enum tls_state state;
    } cases[] = {{SPAN_LITERAL("\x16\3\3\0\4\x0b\0\x80\0"), TLS_HANDSHAKING},
                 {SPAN_LITERAL("\x16\3\3\0\4\x0b\0\x80\1"), TLS_FAILED},
                 {SPAN_LITERAL("\x16\3\3\x48\0"), TLS_HANDSHAKING},
                 {SPAN_LITERAL("\x16\3\3\x48\1"), TLS_FAILED}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        fixture_connect(&fixture, TLS1_2_VERSION);
        fixture_carry(&fixture, client, server, SPAN_EMPTY);
        fixture_give(&fixture, server, cases[i].bytes);
        cr_assert_eq(tls_session_state(server->session), cases[i].state, "%zu", i);
    }
}

/* OpenSSL keeps errors for each thread, and other code on the loop may leave some. */
Test(session, errors_of_others_do_no_harm)
{
    open_both(TLS1_3_VERSION);
    cr_assert_null(BIO_new_file("/none", "r"));
    cr_assert(SSL_key_update(tls_session_ssl(client->session), SSL_KEY_UPDATE_NOT_REQUESTED));
    tls_session_write(client->session, SPAN_LITERAL("x"), &cipher);
    cr_assert_null(BIO_new_file("/none", "r"));
    fixture_give(&fixture, server, buf_span(&cipher));
    cr_assert_eq(server->plain.len, 1);
}

Test(session, a_client_learns_that_the_server_has_no_tls)
{
    fixture_connect(&fixture, TLS1_3_VERSION);
    fixture_give(&fixture, client, SPAN_LITERAL("HTTP/1.1 400"));
    cr_assert_eq(tls_session_state(client->session), TLS_NOT_TLS);
}
