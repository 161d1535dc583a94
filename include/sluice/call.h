/*
 * Every operation of the `sluice` command, by name, with a JSON request. Included by sluice/sluice.h, whose rules for
 * errors, ownership, threads and forks apply.
 *
 *   char *result;
 *   sluice_call(graph, "optimize", "{\"types\": [\"Person\"], \"compress\": true}", NULL, &result, NULL, &err);
 *   sluice_free(result);
 *
 * Operations are named like commands ("verify", "branch_create") and request fields like flags ("dry_run"). The
 * operation "operations" lists them all with their fields. A result is what the command prints with --json.
 */
#ifndef SLUICE_CALL_H
#define SLUICE_CALL_H

#include <sluice/sluice.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sluice_call_options {
    size_t size;                /* sizeof(sluice_call_options) */
    const char *path;           /* the graph's directory, or its URL (with SLUICE_TOKEN), instead of a handle */
    sluice_snapshot *snapshot;  /* of the handle: read it instead of the request's "branch" and "at" */
    const char *actor;          /* recorded by "load" and "mutate"; NULL: "library" */
    const sluice_input *inputs; /* follow the request's "inputs"; streams are taken over, also on failure */
    size_t input_count;
    /* Callbacks are optional, run on the calling thread and must not use the graph's handle. */
    void *context;
    /* Receives the result in pieces, instead of *ret_result. Return false to stop with CANCELLED. */
    bool (*output)(void *context, const void *bytes, size_t length);
    /* A JSON object whose "event" is "progress", "reject", "note", "info" or, after a write that can commit,
     * "receipt" (the members of sluice_receipt); valid during the call. The note of a write's warning has its "code". */
    void (*event)(void *context, const char *json);
    /* Polled during long work. Return true to stop with CANCELLED; a write that is already armed completes. */
    bool (*cancelled)(void *context);
} sluice_call_options;

/* Runs an operation on the calling thread. `request` is a JSON object, or NULL for an empty one; a null member counts
 * as absent. `graph` may be NULL if the operation needs none ("infer", "operations") or options->path is set.
 *
 * *ret_result (NULL allowed) is one JSON document, JSON Lines for a list, or rows in the requested format; NULL if
 * there is no output. Free it with sluice_free ALSO AFTER A FAILURE: "verify", "merge" and "salvage" describe there
 * what they found. USAGE: unknown operation, or an unknown, missing or invalid field. */
sluice_status sluice_call(sluice_graph *graph, const char *operation, const char *request,
                          const sluice_call_options *options, char **ret_result, size_t *ret_length, sluice_error *err);

/* The directory for temporary files: TMPDIR, or else the system's. If that is read-only, it is on the disk of the first graph
 * that was opened. The text is valid until the environment changes. Any thread. */
const char *sluice_temporary_directory(void);

/* Errors refer to a request field as `--on-error skip`. */
typedef enum sluice_spelling {
    SLUICE_SPELL_JSON,  /* "on_error": "skip" */
    SLUICE_SPELL_PYTHON /* on_error='skip' */
} sluice_spelling;
/* Rewrites those references in an error's text and hint. Quoted text and shell commands are kept. Any thread. */
void sluice_error_spell(sluice_error *err, sluice_spelling spelling);
/* The name of the error's reason, such as "no_branch", or NULL if it has none. Static storage. Any thread. */
const char *sluice_error_reason(const sluice_error *err);

#ifdef __cplusplus
}
#endif
#endif
