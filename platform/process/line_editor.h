/*
 * Reading lines from standard input: on a terminal with editing, history and completion, through libedit.
 *
 * libedit is loaded only here, so that other commands do not pay for it. Without it, lines are read plainly.
 * A tab that more input follows at once was pasted, and is inserted as it is.
 * A process has at most one editor, in its only thread.
 */
#ifndef PLATFORM_PROCESS_LINE_EDITOR_H
#define PLATFORM_PROCESS_LINE_EDITOR_H

#include "platform/buffer.h"

typedef struct pf_editor pf_editor;

/* `line` is all text before the cursor, with the lines that pf_editor_read is appending to. Appends the words that could replace
 * its last *ret_length bytes, each with a terminating zero. Returns false where a tab is data, as in a string. */
typedef bool pf_complete_fn(void *context, const char *line, size_t *ret_length, pf_buffer *words);

/* `history` (NULL: none) is a file that is read now and rewritten at each entry; it must outlive the editor. While an
 * editor of a terminal is open, SIGINT does not end the process. `complete` may be NULL. */
sluice_status pf_editor_open(const char *history, pf_complete_fn *complete, void *context, pf_editor **ret_editor,
                             sluice_error *err);
bool pf_editor_can_edit(const pf_editor *editor);
/* Appends one line with its newline; nothing at the end of the input. The prompt is shown only on a terminal.
 * CANCELLED at Ctrl-C; RESOURCE_LIMIT once `text` would exceed `limit` bytes. */
sluice_status pf_editor_read(pf_editor *editor, const char *prompt, size_t limit, pf_buffer *text, sluice_error *err);
void pf_editor_remember(pf_editor *editor, const char *entry);
void pf_editor_close(pf_editor *editor); /* NULL allowed */

#endif
