/* The contents of a text file, as editors and spreadsheets save it: UTF-8, perhaps after a byte
 * order mark, with lines that end in LF, CRLF or CR. All results borrow from the argument. */
#ifndef RPC_BASE_TEXT_FILE_H
#define RPC_BASE_TEXT_FILE_H

#include "rpc/base/span.h"

/* Returns NULL, or a message if [text] begins like UTF-16. Any other fault is left to the format's
 * parser, which can name the line. */
const char *text_file_check(struct span text);

struct span text_file_skip_mark(struct span text);

/* Cuts the next line off [rest], and returns it without its ending. It also skips a byte order
 * mark, which any line may have after files were concatenated. */
struct span text_file_next_line(struct span *rest);

/* Whether [value], the trimmed end of a line, seems to include a comment: it begins with #, or has
 * one beside a blank. */
bool text_file_has_comment(struct span value);

#endif
