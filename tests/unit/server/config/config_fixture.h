/* A configuration under test, and the messages about it. */
#ifndef TESTS_UNIT_SERVER_CONFIG_CONFIG_FIXTURE_H
#define TESTS_UNIT_SERVER_CONFIG_CONFIG_FIXTURE_H

#include <criterion/criterion.h>
#include <sys/types.h>

#include "server/config/config.h"

extern struct config config;
extern struct buf errors;

void config_stage_set_up(void);
void config_stage_tear_down(void);

/* Loads [text] as the file "file". */
void config_stage_load(const char *text);
/* Makes a file for the test, which must unlink() it. Returns its path. */
const char *config_stage_write_file(const char *text, mode_t mode);
/* All messages so far. */
const char *config_stage_messages(void);

#define assert_message(text)                                                                 \
    cr_assert_not_null(strstr(config_stage_messages(), (text)), "no \"%s\" in:\n%s", (text), \
                       config_stage_messages())
#define assert_silent() cr_assert_eq(errors.len, 0, "%s", config_stage_messages())

#endif
