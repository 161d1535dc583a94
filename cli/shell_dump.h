/*
 * What the shell knows of the dumps of Sluice, APOC and Memgraph, however it reads them: whether one is incomplete, and how
 * to run the few statements that are not valid as they stand.
 *
 * A dump has *brackets*: a line or statement that opens one is always followed by another that closes it. For example, APOC
 * drops the constraint by which it finds its nodes. So input that ends within a bracket is truncated.
 */
#ifndef CLI_SHELL_DUMP_H
#define CLI_SHELL_DUMP_H

#include "platform/buffer.h"

typedef struct cli_dump { /* starts zeroed */
    unsigned open;        /* a bit for each bracket */
    bool is_restored;     /* by --restore */
    bool may_drop_rules;  /* --allow rule-dropped */
} cli_dump;

/* Call them in the order of the input, also for statements that are skipped. The first takes the spaces and comments between
 * statements, and fails if an export begins within another. */
sluice_status cli_dump_note_blanks(cli_dump *dump, const char *text, size_t length, sluice_error *err);
sluice_status cli_dump_note_statement(cli_dump *dump, const char *text, sluice_error *err);
/* At the end of the input. Fails if a bracket is open, and forgets it. */
sluice_status cli_dump_check_end(cli_dump *dump, sluice_error *err);

/* If the text begins with a line in which APOC has not quoted the name of an index, the length of that statement; else 0.
 * The name may have quotes and semicolons, so the usual rules cannot find its end. */
size_t cli_dump_index_length(const char *text);
/* If the statement cannot run as it stands, appends its replacement and a zero byte. That is ";" for one to omit. */
sluice_status cli_dump_adapt(const cli_dump *dump, const char *text, pf_buffer *replacement, sluice_error *err);

#endif
