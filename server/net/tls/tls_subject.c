#include "server/net/tls/tls_subject.h"

#include <openssl/x509.h>
#include <string.h>

/* Java writes all other attributes by number. */
static const char *keyword_of(const ASN1_OBJECT *attribute)
{
    static const struct {
        int nid;
        const char *keyword;
    } keywords[] = {
        {NID_commonName, "CN"},        {NID_countryName, "C"},
        {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},
        {NID_organizationName, "O"},   {NID_organizationalUnitName, "OU"},
        {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},
        {NID_userId, "UID"},
    };
    int nid = OBJ_obj2nid(attribute);
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        if (keywords[i].nid == nid) {
            return keywords[i].keyword;
        }
    }
    return NULL;
}

static bool is_text(const ASN1_STRING *value)
{
    switch (ASN1_STRING_type(value)) {
        case V_ASN1_UTF8STRING:
        case V_ASN1_PRINTABLESTRING:
        case V_ASN1_IA5STRING:
        case V_ASN1_T61STRING:
        case V_ASN1_BMPSTRING:
            return true;
        default:
            return false;
    }
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\r';
}

static void escape(struct span text, struct buf *out)
{
    size_t first = 0;
    size_t end = text.len;
    while (first < end && is_blank(text.data[first])) {
        first++;
    }
    while (end > first && is_blank(text.data[end - 1])) {
        end--;
    }

    for (size_t i = 0; i < text.len; i++) {
        uint8_t byte = text.data[i];
        if (byte == '\0') {
            buf_append(out, "\\00", 3);
            continue;
        }
        bool is_outer_blank = i < first || i >= end;
        if (is_outer_blank || strchr(",=+<>#;\"\\", byte) != NULL) {
            buf_put_u8(out, '\\');
        }
        buf_put_u8(out, byte);
    }
}

static bool print_text(const ASN1_STRING *value, struct buf *out)
{
    int type = ASN1_STRING_type(value);
    uint8_t *text = NULL;
    int len = ASN1_STRING_to_UTF8(&text, value);

    /* These two types allow only ASCII. Any other byte has grown in the conversion to UTF-8. */
    bool must_be_ascii = type == V_ASN1_PRINTABLESTRING || type == V_ASN1_IA5STRING;
    bool has_illegal_byte = must_be_ascii && len != ASN1_STRING_length(value);
    bool is_good = len >= 0 && !has_illegal_byte;
    if (is_good) {
        escape(span_of(text, (size_t)len), out);
    }
    OPENSSL_free(text);
    return is_good;
}

static bool print_encoded(const ASN1_STRING *value, struct buf *out)
{
    static const char digits[] = "0123456789abcdef";
    uint8_t *der = NULL;
    int len = i2d_ASN1_PRINTABLE(value, &der);
    buf_put_u8(out, '#');
    for (int i = 0; i < len; i++) {
        buf_append(out, &digits[der[i] >> 4], 1);
        buf_append(out, &digits[der[i] & 15], 1);
    }
    OPENSSL_free(der);
    return len > 0;
}

static bool print_entry(const X509_NAME_ENTRY *entry, struct buf *out)
{
    const ASN1_OBJECT *attribute = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = keyword_of(attribute);
    char number[256];
    int len = OBJ_obj2txt(number, sizeof number, attribute, 1);
    if (len <= 0 || len >= (int)sizeof number) {
        return false;
    }

    const char *name = keyword != NULL ? keyword : number;
    buf_append(out, name, strlen(name));
    buf_put_u8(out, '=');
    if (keyword != NULL && is_text(value)) {
        return print_text(value, out);
    }
    return print_encoded(value, out);
}

static int part_of(const X509_NAME *name, int entry)
{
    return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, entry));
}

/* Prints the entries from [first] to before [end], which form one part. */
static bool print_part(const X509_NAME *name, int first, int end, struct buf *out)
{
    for (int i = first; i < end; i++) {
        if (i > first) {
            buf_put_u8(out, '+');
        }
        if (!print_entry(X509_NAME_get_entry(name, i), out)) {
            return false;
        }
    }
    return true;
}

/* A part is a relative distinguished name. The last one comes first, but the values within a part
 * keep their order. */
bool tls_subject_print(const X509_NAME *name, struct buf *out)
{
    int end = X509_NAME_entry_count(name);
    while (end > 0) {
        int first = end - 1;
        while (first > 0 && part_of(name, first - 1) == part_of(name, first)) {
            first--;
        }
        if (!print_part(name, first, end, out)) {
            return false;
        }
        if (first > 0) {
            buf_put_u8(out, ',');
        }
        end = first;
    }
    return true;
}
