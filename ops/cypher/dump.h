/*
 * What the shell knows of the dumps of Sluice, APOC and Memgraph, however it reads them: whether one is incomplete, and how
 * to run the few statements that are not valid as they stand.
 *
 * A dump has *brackets*: a line or statement that opens one is always followed by another that closes it. For example, APOC
 * drops the constraint by which it finds its nodes. So input that ends within a bracket is truncated.
 */
#ifndef OPS_CYPHER_DUMP_H
#define OPS_CYPHER_DUMP_H

#include "platform/buffer.h"

typedef struct op_dump { /* starts zeroed */
    unsigned open;       /* a bit for each bracket */
    bool is_restored;    /* by --restore */
    bool may_drop_rules; /* --allow rule-dropped */
} op_dump;

/* Call them in the order of the input, also for statements that are skipped. The first takes the spaces and comments between
 * statements, and fails if an export begins within another. */
sluice_status op_dump_note_blanks(op_dump *dump, const char *text, size_t length, sluice_error *err);
sluice_status op_dump_note_statement(op_dump *dump, const char *text, sluice_error *err);
/* At the end of the input. Fails if a bracket is open, and forgets it. */
sluice_status op_dump_check_end(op_dump *dump, sluice_error *err);

/* If the text begins with a line in which APOC has not quoted the name of an index, the length of that statement; else 0.
 * The name may have quotes and semicolons, so the usual rules cannot find its end. */
size_t op_dump_index_length(const char *text);
/* If the statement cannot run as it stands, appends its replacement and a zero byte. That is ";" for one to omit.
 * The warning is static text that says how the replacement is weaker, or NULL. */
sluice_status op_dump_adapt(const op_dump *dump, const char *text, pf_buffer *replacement, const char **ret_warning,
                            sluice_error *err);

/* qy_translate_literal (query/syntax/literal.h) and qy_is_batch (query/syntax/batch.h). */
sluice_status op_dump_translate_literal(const char *text, pf_buffer *json, const char **ret_rest, sluice_error *err);
bool op_dump_is_batch(const char *text);

#endif
