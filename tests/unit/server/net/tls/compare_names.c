/* Compares our names with those in a table that Java has written (java/Names.java).
 *
 *   compare_names FILE
 *
 * Each line has fields between tabs, in which %XX stands for a byte:
 *
 *   subject  DER    (empty)  result
 *   rules    RULES  SUBJECT  result
 *
 * A result is '=' and a text, or '!' for a rejection. */
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/net/tls/tls_mapping.h"
#include "server/net/tls/tls_subject.h"

/* Decodes the field in its place. */
static struct span next_field(char **line)
{
    char *field = strsep(line, "\t\n");
    ensure(field != NULL);
    size_t len = 0;
    for (const char *at = field; *at != '\0'; len++) {
        char byte = *at++;
        if (byte == '%') {
            byte = (char)strtol((char[]){at[0], at[1], '\0'}, NULL, 16);
            at += 2;
        }
        field[len] = byte;
    }
    return span_of(field, len);
}

static bool print_subject(struct span der, struct buf *out)
{
    X509_NAME *name = d2i_X509_NAME(NULL, &der.data, (long)der.len);
    bool has = name != NULL && tls_subject_print(name, out);
    X509_NAME_free(name);
    return has;
}

static bool map(struct span text, struct span subject, struct buf *out)
{
    char message[400];
    struct tls_mapping *rules = tls_mapping_new(text, message, sizeof message);
    bool has = rules != NULL && tls_mapping_apply(rules, subject, out);
    tls_mapping_free(rules);
    return has;
}

int main(int argc, char **argv)
{
    FILE *table = argc == 2 ? fopen(argv[1], "r") : NULL;
    ensure(table != NULL);
    static char line[65536];
    struct buf ours = BUF_EMPTY;
    long lines = 0;
    long named = 0;
    long different = 0;
    for (char *rest; (rest = fgets(line, sizeof line, table)) != NULL;) {
        bool is_subject = span_equal(next_field(&rest), SPAN_LITERAL("subject"));
        struct span first = next_field(&rest);
        struct span second = next_field(&rest);
        struct span javas = next_field(&rest);
        ours.len = 0;
        buf_put_u8(&ours, '=');
        if (is_subject ? print_subject(first, &ours) : map(first, second, &ours)) {
            named++;
        } else {
            ours.data[0] = '!';
            ours.len = 1;
        }
        lines++;
        if (!span_equal(javas, buf_span(&ours)) && different++ < 30) {
            printf("line %ld: Java %.*s\n%*s we %.*s\n", lines, (int)javas.len, javas.data, 10, "",
                   (int)ours.len, ours.data);
        }
    }
    printf("%ld lines, %ld names, %ld differences\n", lines, named, different);
    buf_close(&ours);
    fclose(table);
    return named == 0 || different > 0;
}
