/* Reads a YAML document, and reports its first error as FILE:LINE. The caller decides the type of
 * each scalar, so a name such as no or 007 stays a string. */
#ifndef SERVER_CTL_MANIFEST_DOCUMENT_H
#define SERVER_CTL_MANIFEST_DOCUMENT_H

#include <yaml.h>

struct document {
    const char *path;
    yaml_document_t yaml;
    bool has_failed;
};

/* A limit on the sequences that are the value of [key], inside [depth] mappings or sequences. */
struct document_limit {
    const char *key;
    int depth;
    int items_max;
    const char *error;
};

/* Returns the root, or NULL after an error. Close it in either case. The path - is stdin. A loaded
 * item takes many times the memory of its text, so [limit] is checked first. */
yaml_node_t *document_open(struct document *doc, const char *path, struct document_limit limit);
void document_close(struct document *doc);

void document_fail(struct document *doc, const yaml_node_t *node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int document_line(const yaml_node_t *node);
bool document_is_null(const yaml_node_t *node);

/* These check the type, and return the size: 0 if [node] is NULL or the document has failed. [keys]
 * are the valid keys, each after a space; NULL allows any. */
int document_mapping(struct document *doc, const yaml_node_t *node, const char *keys);
int document_sequence(struct document *doc, const yaml_node_t *node);

/* These need a node that has been checked. document_get() returns NULL if the key is absent or the
 * document has failed. */
yaml_node_t *document_key(struct document *doc, const yaml_node_t *mapping, int at);
yaml_node_t *document_value(struct document *doc, const yaml_node_t *mapping, int at);
yaml_node_t *document_get(struct document *doc, const yaml_node_t *mapping, const char *key);
yaml_node_t *document_item(struct document *doc, const yaml_node_t *sequence, int at);

/* These return "" or 0 if the node is invalid. */
const char *document_text(struct document *doc, const yaml_node_t *node);
double document_number(struct document *doc, const yaml_node_t *node);
int document_integer(struct document *doc, const yaml_node_t *node, int min, int max);

#endif
