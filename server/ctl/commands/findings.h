/* The codes of findings.def, as the strings CODE_NODE_PARTITIONED and so on. */
#ifndef SERVER_CTL_COMMANDS_FINDINGS_H
#define SERVER_CTL_COMMANDS_FINDINGS_H

#define EXPERIMENTAL
#define CTL_FINDING(id, code) static const char CODE_##id[] = code;
#include "server/ctl/commands/findings.def"
#undef CTL_FINDING
#undef EXPERIMENTAL

#endif
