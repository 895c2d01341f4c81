/* Applies a reloaded configuration to a running node. */
#ifndef SERVER_CONFIG_RELOAD_H
#define SERVER_CONFIG_RELOAD_H

#include "server/config/config.h"

/* Whether a new value of this key takes effect without a restart. */
bool config_reload_allows(const struct config_row *row);

/* Moves the values that take effect without a restart from [fresh] to [config], and logs each key
 * in which the two differ. config_check() must have accepted both. */
void config_reload_apply(struct config *config, struct config *fresh);

/* Replaces the peer secrets if they differ. Returns true if they changed. */
bool config_reload_apply_secrets(struct config *config, const struct config_secrets *fresh);

#endif
