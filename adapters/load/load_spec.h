/*
 * The request of a load, with its inputs open. It is complete before the workers are forked, and they only read it.
 */
#ifndef ADAPTERS_LOAD_LOAD_SPEC_H
#define ADAPTERS_LOAD_LOAD_SPEC_H

#include "adapters/load/load.h"
#include "coord/branch/branch_impl.h"
#include "coord/pool/job.h"

#define LOAD_PHASES_MAX 40u

typedef struct load_input {
    const char *type, *path;
    wk_dialect dialect; /* resolved */
    wk_format format;
    uint64_t table; /* of the type, when the command was given */
    bool scratch;   /* its staged rows are only compared (worker/sink/sink.h) */
    bool has_header;
    bool was_sparse;    /* in the commit of a load in parts: see load_is_sparse */
    uint32_t header_of; /* the input whose header names its columns: itself, or with --header first the type's first */
    wk_packing packing;
    bool spooled;               /* its plain bytes are copied into the attempt first */
    uint32_t spool_task;        /* which copies them; ascending */
    bool held;                  /* its bytes were read into memory when it was opened */
    pf_input *file;             /* NULL: the caller gave a source */
    bool is_copy;               /* `file` is a temporary file */
    bool is_borrowed;           /* `file` is the caller's to close */
    pf_input_identity identity; /* when it was opened */
} load_input;
wk_source load_file_source(const load_input *input); /* of a regular file, as it is */

typedef struct load_spec {
    const co_load_options *options;
    const struct load_mode *mode;
    const struct load_mode *sync_mode; /* for a layout in which a sync stands for an overwrite */
    const char *mode_name;             /* in the request's digest */
    load_input *inputs;
    uint32_t input_count, spool_tasks;
    uint64_t held_bytes;
    int *descriptors;
    co_job job;
    const co_task_phase *phases[LOAD_PHASES_MAX + 1];
    co_source source; /* of a load that makes its branch; else its name is `branch` and its place the head */
    size_t piece;     /* bytes per read: SLUICE_SPLIT */

    /* Of a load in parts (load_parts.h): */
    const struct load_parts *parts; /* NULL: an ordinary load */
    co_step_fn *payload;            /* takes the place of staging */
    const struct cJSON **bad_rows;  /* of the commit, per chunk: the first that its part skipped (load_carried.h) */
    uint64_t first_number;          /* of the files that it stages */
} load_spec;

/* May one file have several inputs, one for each type? They then share the address of its path. */
static inline bool load_splits_files(const load_spec *spec)
{
    return spec->options->scopes || (spec->input_count > 0 && spec->options->inputs[0].route);
}

void load_spools_divide(load_spec *spec); /* sets spool_task and spool_tasks */

/* A spec without inputs. It must not be moved afterwards. */
void load_spec_init(const co_load_options *options, load_spec *ret_spec);
/* load_spec_init, and opens the inputs. Call load_spec_close also if this fails. */
sluice_status load_spec_open(const co_load_options *options, load_spec *spec, sluice_error *err);
void load_spec_close(load_spec *spec);
/* The schema that the load expects to write under, and one of its types; USAGE if there is none. */
static inline const st_schema *load_schema(const load_spec *spec, const st_snapshot *base)
{
    return spec->options->evolved ? spec->options->evolved : st_snapshot_view(base)->schema;
}
sluice_status load_type(const load_spec *spec, const st_snapshot *base, const char *name, const st_type_def **ret_type,
                        sluice_error *err);
/* Finds the source branch and the tables of the inputs. USAGE for a type that is unknown or does not suit the mode. */
sluice_status load_find_types(st_graph *graph, load_spec *spec, sluice_error *err);
sluice_status load_run(st_graph *graph, load_spec *spec, co_load_result *ret_result, sluice_error *err);
/* The digest in the receipt of options->operation. It takes no lock, so only the write can tell that there is none. */
sluice_status load_find_request(st_graph *graph, const co_load_options *options, bool *ret_found,
                                pf_sha256 *ret_request, sluice_error *err);
/* The receipt of options->request, which load_find_request has found. It reads no input and commits nothing. */
sluice_status load_repeat(st_graph *graph, const co_load_options *options, co_load_result *ret_result,
                          sluice_error *err);

/* Bytes per read of text on this machine. So few stay in the cache until they are parsed, and few are read beyond a chunk. */
static inline size_t load_local_piece(const load_spec *spec)
{
    const size_t most = (size_t)64 << 10;
    return spec->piece < most ? spec->piece : most;
}

#endif
