/* Input files that the command line names. The name "-" is standard input. */
#ifndef SERVER_CTL_CLI_INPUT_H
#define SERVER_CTL_CLI_INPUT_H

#include <stdio.h>

/* Returns NULL after printing an error. */
FILE *input_open(const char *name);
/* Leaves standard input open. */
void input_close(FILE *file);

/* Prints that the file cannot be read, with the reason in errno. */
void input_report_error(const char *name);

#endif
