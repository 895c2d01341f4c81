/* Almost any text is a legal label, also one with the quotes, brackets or comment that a person or
 * a tool has left around it. No member has such a label, so its shard would never run. Where labels
 * have no quoting, as in a list or an option, rosterctl therefore accepts fewer than the nodes. */
#ifndef SERVER_CTL_COMMANDS_TYPED_LABEL_H
#define SERVER_CTL_COMMANDS_TYPED_LABEL_H

#include "rpc/base/span.h"

/* Returns nullptr, or a clause that says why [label] is probably not what was meant. */
const char *typed_label_check(struct span label);

/* Whether [label] has a character that is easily overlooked: a space or a punctuation mark outside
 * ASCII, such as a word processor inserts, or one that cannot be printed. */
bool typed_label_has_stray_character(struct span label);

#endif
