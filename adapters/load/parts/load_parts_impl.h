/*
 * What the files of a load in parts share (load_parts.h).
 *
 *   load_parts.c           tickets, results, and the workers that commit staged parts
 *   load_parts_commit.c    the driver
 *   load_parts_stage.c     a part, up to its result
 *   load_parts_digest.c    what identifies the load under its operation id
 *   load_parts_stored.c    the inputs of an unbound part in the graph's storage
 *   load_parts_unbound.c   the commit of a load that has such a part
 *   load_parts_unstage.c   the rows of that load's staged parts, as inputs again
 */
#ifndef ADAPTERS_LOAD_PARTS_LOAD_PARTS_IMPL_H
#define ADAPTERS_LOAD_PARTS_LOAD_PARTS_IMPL_H

#include "adapters/load/load_carried.h"
#include "adapters/load/parts/load_parts.h"

#define LOAD_STAGED_FORMAT  "sluice-load-part/1"
#define LOAD_CARRY_FORMAT   "sluice-load-part/2" /* with "mode" and "carried" */
#define LOAD_UNBOUND_FORMAT "sluice-load-part/3" /* with "mode" and "stored", and without chunks */
#define LOAD_INVALID_RESULT "this is not the result of staging a part"

typedef struct load_request {
    pf_sha256 digest;
    bool ignores_order; /* its first half does; see load_parts_digest.c */
} load_request;

typedef struct load_parts {
    /* The ticket */
    cJSON *document;
    const char *branch;
    pf_id attempt, operation;
    uint64_t incarnation, count;
    bool is_open;         /* `count` is only a bound, until the commit */
    bool operation_given; /* so another load may have the same id */
    pf_sha256 schema;
    /* Staging */
    uint64_t part;
    pf_buffer *result;
    /* Committing */
    cJSON **results;        /* by part */
    const cJSON **bad_rows; /* by chunk */
    uint32_t chunk_count;
    load_request request;
    co_result description; /* for the workers, if there are any */
    bool is_worker;
} load_parts;

/* What the driver and its workers make of the ticket and the results. It must not be moved. */
typedef struct load_commit {
    load_parts parts;
    co_load_options options;
    co_load_input *given;
    load_spec spec; /* has the inputs of all parts in order, known only by type and name */
} load_commit;

static inline void load_put_u64(st_json *json, const char *name, uint64_t value)
{
    st_json_name(json, name);
    st_json_u64(json, value);
}

static inline void load_put_id(st_json *json, const char *name, const pf_id *id)
{
    st_json_name(json, name);
    st_json_id(json, id);
}

static inline bool load_part_is_unbound(const cJSON *result)
{
    return st_json_field(result, "stored") != NULL;
}

/* ---- load_parts.c ---- */

/* Gives a ticket that a host up to 0.6.0 has stored the current format, whose members it has too. Any other stays as it is. */
void load_ticket_upgrade(char *text);
/* Free parts->document, also on failure. UNSUPPORTED_FORMAT: the driver is of another release. */
sluice_status load_ticket_read(st_graph *graph, const char *text, load_parts *parts, sluice_error *err);
/* READ_SET_CHANGED unless the branch is the ticket's; the second also requires the ticket's schema. */
sluice_status load_ticket_check_branch(st_graph *graph, const load_parts *parts, sluice_error *err);
sluice_status load_ticket_check_base(const load_parts *parts, const st_view *base, sluice_error *err);
/* An earlier load with the ticket's operation id may have committed, which a failure must not deny. */
void load_parts_report_outcome(st_graph *graph, const load_parts *parts, sluice_status status, sluice_error *err);
/* Turns CORRUPT into USAGE: a result that the caller passed is wrong input, not damage to the graph. */
sluice_status load_parts_blame_result(sluice_status status, sluice_error *err);
const char *load_parts_staged_for(const load_spec *spec); /* the mode that a result names */
bool load_parts_must_carry(const load_spec *spec);
sluice_status load_parts_check_mode(const load_spec *spec, uint64_t part, sluice_error *err);
void load_parts_list_absent(load_job *job);
/* `where`, `max_deleted` and the names in `keep`, as items (result.h). One that is not given is empty. */
sluice_status load_parts_put_sync_options(const co_load_options *options, pf_buffer *bytes, sluice_error *err);
/* For a job that is no write: finds the tables in the ticket's schema, and then gives a process the staged items. */
sluice_status load_parts_find_types(st_graph *graph, load_commit *commit, sluice_error *err);
sluice_status load_parts_adopt(void *job, uint32_t description, sluice_error *err);
/* Close the commit also if opening it fails. */
sluice_status load_commit_open(st_graph *graph, const char *ticket, uint64_t part_count, const char *const *results,
                               uint64_t count, pf_buffer *names, load_commit *commit, sluice_error *err);
void load_commit_close(load_commit *commit);
/* What the workers of a cluster need to know (coord/pool/cluster.h). */
sluice_status load_commit_describe(const co_load_options *options, const char *ticket, const char *const *results,
                                   uint64_t count, pf_buffer *description, sluice_error *err);
co_plan_name load_commit_name_plan(const void *job);

/* ---- load_parts_digest.c ---- */

/* Staging, after the boundaries: writes the members "digest" and, if asked, "rows" of the result. */
sluice_status load_digests_put(load_job *job, bool of_rows, st_json *json, sluice_error *err);
/* Appends the names of an input's columns as a CSV record; nothing if it has no names, or each record has its own. */
sluice_status load_list_headings(const load_job *job, uint32_t input, pf_buffer *text, sluice_error *err);
sluice_status load_request_make(const load_spec *spec, load_request *ret_request, sluice_error *err);
/* If the receipt's digest is of the same request, however it was ordered and divided, the request takes that digest. */
bool load_request_adopt(load_request *request, const pf_sha256 *of_receipt);

/* ---- load_parts_stored.c ---- */

/* Staging, after the boundaries: stores the inputs durably, and writes the members "stored" and "inputs". */
sluice_status load_stored_put(load_job *job, st_json *json, sluice_error *err);

typedef struct load_skipped_row { /* by a staged part */
    uint32_t input;
    const cJSON *carried; /* see load_fault_of_carried */
} load_skipped_row;

typedef struct load_gathered { /* the inputs of all parts, on the driver's machine */
    pf_scratch *bytes;
    struct load_gathered_input {
        co_load_input given;
        uint64_t offset, size, records;
        pf_scratch *range;
        bool is_omitted;
    } *inputs; /* in the order of the commit's spec */
    PF_ARRAY(load_skipped_row) skipped;
    pf_arena arena;
} load_gathered;
/* Appends the inputs of an unbound part, the first of which is gathered->inputs[first] and has its type and name. */
sluice_status load_stored_gather(st_graph *graph, const load_commit *commit, uint64_t part, uint32_t first,
                                 load_gathered *gathered, sluice_error *err);
void load_stored_remove(st_graph *graph, const load_parts *parts); /* what it cannot remove is left to gc */

/* ---- load_parts_unstage.c ---- */

/* The same for all staged parts. It leaves out the rows that they skipped, and lists those. */
sluice_status load_unstage(st_graph *graph, load_commit *commit, load_gathered *gathered, sluice_error *err);

/* ---- load_parts_unbound.c ---- */

sluice_status load_unbound_commit(st_graph *graph, load_commit *commit, const co_parts_loader *loader,
                                  co_load_result *ret_result, sluice_error *err);

#endif
