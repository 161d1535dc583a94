/*
 * Loads as the command line calls them: inputs are opened and everything that is wrong with the request itself is said
 * before a process is forked; then the job runs, in a pool or here; then the attempt is ended.
 */
#include "adapters/load/load_followed.h"
#include "adapters/load/load_keys.h"
#include "adapters/load/load_review.h"
#include "adapters/load/sync/load_sync.h"
#include "adapters/registry.h"
#include "coord/stages/commit_outcome.h"
#include "store/graph/schemas.h"
#include "worker/ingest/foreign.h"
#include "worker/ingest/tidy.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OPEN_INPUTS_MAX      32u                  /* further files hold no descriptor between reads */
#define HELD_INPUT_BYTES     (UINT64_C(64) << 10) /* further files up to this size are read once, */
#define HELD_BYTES           (UINT64_C(64) << 20) /* up to this total, */
#define HELD_SHARE           16u                  /* and this part of --memory */
#define PARQUET_WORKER_BYTES (UINT64_C(100) << 20)
#define PIECE_DEFAULT        ((size_t)1 << 20)

void co_load_result_free(co_load_result *result)
{
    free(result->types);
    free(result->bare);
    free(result->unknown);
    free(result->emptied);
    st_evolution_free(&result->steps);
    st_schema_free(result->older);
    st_schema_free(result->newer);
    result->older = result->newer = NULL;
    result->unknown = result->emptied = NULL;
    result->types = NULL;
    result->bare = NULL;
    result->type_count = result->bare_count = 0;
}

/* ---- the request ---- */

/* SLUICE_SPLIT: the pieces in which inputs are read. Results do not depend on it. */
static sluice_status find_piece(size_t *ret_piece, sluice_error *err)
{
    const char *text = getenv("SLUICE_SPLIT");
    char *end = NULL;
    unsigned long long value;

    *ret_piece = PIECE_DEFAULT;
    if (text == NULL || text[0] == '\0')
        return SLUICE_OK;
    value = text[0] >= '0' && text[0] <= '9' ? strtoull(text, &end, 10) : 0;
    if (end == NULL || *end != '\0' || value < 1 || value > WK_CHUNK)
        return pf_fail(err, SLUICE_USAGE, "SLUICE_SPLIT must be a number of bytes from 1 to %llu",
                       (unsigned long long)WK_CHUNK);
    *ret_piece = (size_t)value;
    return SLUICE_OK;
}

static void find_header(load_spec *spec, uint32_t number)
{
    load_input *input = &spec->inputs[number];

    bool has_header = wk_format_find(input->format)->has_header;
    input->has_header = has_header && !input->dialect.no_header;
    input->header_of = number;
    for (uint32_t i = 0; has_header && input->dialect.header_first_only && i < number; i++)
        if (spec->inputs[i].format == input->format && strcmp(spec->inputs[i].type, input->type) == 0) {
            input->has_header = false;
            input->header_of = i;
            return;
        }
}

/* Opening a small file again for each pass would cost more than parsing it. */
static void hold_if_small(load_spec *spec, load_input *input)
{
    const uint64_t memory = spec->options->memory, total = spec->held_bytes + input->identity.size;

    if (input->identity.size > HELD_INPUT_BYTES || total > HELD_BYTES || (memory && total > memory / HELD_SHARE) ||
        !pf_input_is_regular(input->file) || input->is_copy)
        return;
    pf_input_hold(input->file, (size_t)input->identity.size);
    input->held = true;
    spec->held_bytes = total;
}

static sluice_status open_input(load_spec *spec, uint32_t number, sluice_error *err)
{
    const co_load_input *given = &spec->options->inputs[number];
    load_input *input = &spec->inputs[number];
    wk_dialect dialect = co_load_dialect(spec->options, given);

    input->type = given->type;
    input->path = given->path;
    input->is_copy = given->scratch != NULL;
    if (given->format)
        dialect.format = given->format;
    dialect.may_repeat_header |= spec->options->dialect.may_repeat_header; /* no plan or record has these */
    dialect.accepted_oddities |= spec->options->dialect.accepted_oddities;
    PF_TRY(wk_dialect_resolve(&dialect, given->path, &input->dialect, &input->format, &input->packing, err));
    PF_TRY(wk_require_table(given->path, &input->dialect, err));
    find_header(spec, number);
    if (given->source) {
        spec->descriptors[number] = pf_scratch_descriptor(given->scratch);
        return SLUICE_OK;
    }
    if (given->opened && given->opened->held) { /* or each worker would open it again for its header */
        input->file = given->opened->file;
        input->identity = given->opened->identity;
        input->held = input->is_borrowed = true;
        input->spooled = input->packing != WK_PACKING_NONE || wk_needs_tidying(input->format, &input->dialect);
        spec->descriptors[number] = pf_input_descriptor(input->file);
        return SLUICE_OK;
    }
    PF_TRY(given->scratch ? pf_scratch_input(given->scratch, given->path, &input->file, err)
                          : pf_input_open(given->path, &input->file, err));
    for (uint32_t i = 0; !pf_input_is_regular(input->file) && i < number; i++)
        if (spec->inputs[i].file && pf_input_is_same_stream(spec->inputs[i].file, input->file))
            return pf_fail_private(err, SLUICE_USAGE, "a stream is given as two inputs",
                                   "%s: a stream can be one input only: it cannot be read twice",
                                   pf_input_name(input->file));
    PF_TRY(pf_input_identify(input->file, &input->identity, err));
    if (number >= OPEN_INPUTS_MAX && !given->opened) /* detection reads it anyway */
        hold_if_small(spec, input);
    wk_source source = load_file_source(input);
    if (pf_input_is_regular(input->file) && !given->opened)
        PF_TRY(wk_detect(&source, input->path, given->dialect, &input->packing, &input->format, &input->dialect, err));
    find_header(spec, number); /* again, for what was detected */
    input->spooled = input->packing != WK_PACKING_NONE || !pf_input_is_regular(input->file) ||
                     wk_needs_tidying(input->format, &input->dialect);
    if (number >= OPEN_INPUTS_MAX)
        pf_input_park(input->file);
    spec->descriptors[number] = pf_input_descriptor(input->file);
    return SLUICE_OK;
}

void load_spec_close(load_spec *spec)
{
    for (uint32_t i = 0; spec->inputs && i < spec->input_count; i++)
        if (!spec->inputs[i].is_borrowed)
            pf_input_close(spec->inputs[i].file);
    free(spec->inputs);
    free(spec->descriptors);
    co_source_close(&spec->source);
    *spec = (load_spec){0};
}

/* Flags of CSV that no input can heed are a mistake. */
static sluice_status check_flags(const load_spec *spec, sluice_error *err)
{
    const wk_dialect *given = &spec->options->dialect;
    bool flags = given->delimiter || given->quote || given->escape || given->null_token || given->no_header ||
                 given->header_first_only || given->columns;

    for (uint32_t i = 0; i < spec->input_count; i++)
        if (spec->inputs[i].format == WK_FORMAT_CSV)
            return SLUICE_OK;
    if (!flags)
        return SLUICE_OK;
    return pf_fail(err, SLUICE_USAGE,
                   "--delimiter, --quote, --escape, --null, --no-header, --columns and --header are for CSV, and no "
                   "input is CSV");
}

#define MODE_ROW(identifier, name, strict, skipping) {name, {&(strict), &(skipping)}},
static const struct {
    const char *name;
    const load_mode *modes[2];
} modes[] = {CO_LOAD_MODES(MODE_ROW)};

static void add_phases(load_spec *spec, size_t *count, const co_task_phase *const *phases)
{
    for (const co_task_phase *const *phase = phases; phase && *phase; phase++) {
        PF_ALWAYS(*count < LOAD_PHASES_MAX);
        spec->phases[(*count)++] = *phase;
    }
}

static void list_phases(load_spec *spec)
{
    static const co_task_phase *const common[] = {
        &load_spool_phase,   &load_boundaries_phase, &load_named_phase,     &load_rows_phase,    &load_strict_phase,
        &load_rejects_phase, &load_index_phase,      &load_rewrite_phase,   &load_piece_phase,   &load_scatter_phase,
        &load_release_phase, &load_nodes_phase,      &load_key_piece_phase, &load_key_file_phase};
    size_t count = sizeof common / sizeof(co_task_phase *);

    memcpy(spec->phases, common, sizeof common);
    for (wk_rule rule = WK_RULE_KEY; rule <= WK_RULE_STRANDED; rule++)
        spec->phases[count++] = &load_rule_phases[rule];
    add_phases(spec, &count, spec->mode->phases);
    if (spec->options->binder)
        add_phases(spec, &count, spec->options->binder->phases);
    if (spec->options->binder && spec->options->mode == CO_LOAD_OVERWRITE) /* co_load_limit_overwrite */
        add_phases(spec, &count, load_sync.phases);
}

void load_spec_init(const co_load_options *options, load_spec *ret_spec)
{
    const load_mode *mode = modes[options->mode].modes[options->skip_bad_rows];
    co_request request = co_job_request(options->branch, &options->operation);

    request.creates = options->create_branch;
    request.from = options->from;
    request.actor = options->actor;
    request.message = options->message;
    request.if_head = options->if_head;
    request.dry_run = options->dry_run;
    request.once = mode->once || options->overwrites;
    request.incremental = mode->redo != NULL;
    *ret_spec = (load_spec){.options = options,
                            .mode = mode,
                            .sync_mode = &load_sync,
                            .mode_name = options->detach && options->mode == CO_LOAD_DELETE ? "detach"
                                                                                            : modes[options->mode].name,
                            .job = {.type = &load_job_type,
                                    .spec = ret_spec,
                                    .phases = ret_spec->phases,
                                    .request = request,
                                    .memory = options->memory,
                                    .pool = {.workers = options->workers,
                                             .stopped_seconds = options->stopped_seconds,
                                             .progress_context = options->progress_context,
                                             .progress = options->progress},
                                    .cancelled = options->cancelled}};
    list_phases(ret_spec);
}

/* Unless the user chose their number, starts only as many workers as the memory limit lets decode Parquet. */
static sluice_status fit_workers(load_spec *spec, sluice_error *err)
{
    uint64_t fitting = spec->options->memory / PARQUET_WORKER_BYTES;
    bool parquet = false, asked;
    unsigned workers;

    for (uint32_t i = 0; i < spec->input_count; i++)
        parquet |= strcmp(spec->inputs[i].dialect.format, "parquet") == 0;
    if (!parquet || !spec->options->memory)
        return SLUICE_OK;
    PF_TRY(co_pool_workers(spec->options->workers, &workers, &asked, err));
    if (!asked && fitting < workers)
        spec->job.pool.workers = fitting ? (unsigned)fitting : 1;
    return SLUICE_OK;
}

sluice_status load_spec_open(const co_load_options *options, load_spec *spec, sluice_error *err)
{
    load_spec_init(options, spec);
    if (options->input_count == 0)
        return pf_fail(err, SLUICE_USAGE, "there is no input to load");
    if (spec->mode->strict && options->skip_bad_rows) {
        (void)pf_fail(err, SLUICE_USAGE, "--mode %s takes no --on-error skip: it would delete the skipped rows",
                      spec->mode_name);
        pf_hint(err, "to list the bad rows, use --mode overwrite --dry-run --on-error skip");
        return SLUICE_USAGE;
    }
    PF_TRY(find_piece(&spec->piece, err));
    PF_TRY(PF_NEW(spec->inputs, options->input_count, err));
    PF_TRY(PF_NEW(spec->descriptors, (size_t)options->input_count + 1, err));
    spec->job.descriptors = spec->descriptors;
    spec->job.descriptor_count = spec->input_count = options->input_count;
    if (options->reads && options->reads->scratch)
        spec->descriptors[spec->job.descriptor_count++] = pf_scratch_descriptor(options->reads->scratch);
    for (uint32_t i = 0; i < options->input_count; i++)
        PF_TRY(open_input(spec, i, err));
    load_spools_divide(spec);
    PF_TRY(fit_workers(spec, err));
    return check_flags(spec, err);
}

/* What is read before the load writes: its branch, or the place where a new one begins. */
static sluice_status find_source(st_graph *graph, load_spec *spec, sluice_error *err)
{
    const co_load_options *options = spec->options;
    uint64_t incarnation = 0;

    if (options->create_branch)
        return co_source_find(graph, options->from, NULL, &spec->source, err);
    /* A load that was to make it may have died before its name stood: recovery makes it then. */
    if (st_ref_read(graph, spec->job.request.branch, &incarnation, NULL) == SLUICE_NOT_FOUND)
        PF_TRY(co_branch_settle(graph, 0, pf_deadline_in_ms(CO_WAIT_MS), err));
    spec->source.name = strdup(spec->job.request.branch);
    return spec->source.name ? SLUICE_OK : pf_fail_memory(err);
}

static bool takes_blank_rows(const st_type_def *type)
{
    bool takes = !type->edge;
    for (uint32_t i = 0; i < type->property_count; i++)
        takes &= type->properties[i].nullable || type->properties[i].default_value.present;
    return takes;
}

/* A sync commits its staged rows as they are only into an empty type, and needs their runs only to read the keys within a
 * filter. This is a guess about the base, on which only the speed depends. */
static sluice_status choose_scratch(st_snapshot *snapshot, const st_type_def *type, const co_load_options *options,
                                    load_input *input, sluice_error *err)
{
    uint64_t rows = 0;

    PF_TRY(st_snapshot_count(snapshot, type, &rows, err));
    input->scratch = rows > 0 && !(options->where && wk_type_has_key(type));
    if (!type->edge && !wk_type_has_key(type) && load_has_links(options)) /* it may replace them (load_sync_links.c) */
        input->scratch = false;
    return SLUICE_OK;
}

sluice_status load_find_request(st_graph *graph, const co_load_options *options, bool *ret_found,
                                pf_sha256 *ret_request, sluice_error *err)
{
    st_receipt receipt = {0};
    st_log *log = NULL;
    const char *branch = options->branch ? options->branch : ST_MAIN_BRANCH;

    PF_TRY(co_peek_receipt_by_name(graph, branch, &options->operation, &log, ret_found, &receipt, err));
    *ret_request = receipt.request;
    return SLUICE_OK;
}

static bool may_stage_as_given(const load_spec *spec)
{
    const load_binder *binder = spec->options->binder;
    return !binder || (binder->is_optional && !binder->declines);
}

/* Unknown types, before any work. Those of a retry may have changed since its commit. */
sluice_status load_find_types(st_graph *graph, load_spec *spec, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    const st_type_def *type = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(find_source(graph, spec, err));
    PF_TRY(st_snapshot_open(graph, spec->source.name, spec->source.at, &snapshot, err));
    for (uint32_t i = 0; i < spec->input_count && status == SLUICE_OK && may_stage_as_given(spec); i++) {
        status = load_type(spec, snapshot, spec->inputs[i].type, &type, err);
        spec->inputs[i].table = status == SLUICE_OK ? type->table : 0;
        if (status == SLUICE_OK && takes_blank_rows(type))
            spec->inputs[i].dialect.skip_blank_rows = false;
        if (status == SLUICE_OK && spec->mode->refuse_keyless && !wk_type_has_key(type) &&
            !load_moves(spec->options, type))
            status = spec->mode->refuse_keyless(type, err);
        if (status == SLUICE_OK && spec->mode->match)
            status = choose_scratch(snapshot, type, spec->options, &spec->inputs[i], err);
    }
    st_snapshot_close(snapshot);
    bool repeats = false;
    if (status == SLUICE_USAGE && !spec->parts)
        PF_TRY(load_find_request(graph, spec->options, &repeats, &(pf_sha256){0}, err));
    if (repeats)
        pf_error_clear(err);
    return repeats ? SLUICE_OK : status;
}

/* ---- the end ---- */

static void add_rows(co_load_result *result, uint64_t table, uint64_t rows)
{
    for (uint32_t i = 0; i < result->type_count; i++)
        if (result->types[i].table == table)
            result->types[i].rows += rows;
}

/* Every type of the command, once, with no rows yet. */
static sluice_status list_types(const load_spec *spec, co_load_result *result, sluice_error *err)
{
    PF_TRY(PF_NEW(result->types, spec->input_count, err));
    for (uint32_t i = 0; i < spec->input_count; i++) {
        uint32_t known = 0;
        if (i > 0 && spec->inputs[i].type == spec->inputs[i - 1].type)
            continue;
        while (known < result->type_count && strcmp(result->types[known].name, spec->inputs[i].type) != 0)
            known++;
        if (known == result->type_count)
            result->types[result->type_count++] =
                (struct co_load_rows){.name = spec->inputs[i].type, .table = spec->inputs[i].table};
    }
    return SLUICE_OK;
}

/* The types may have had other tables in the commit than when the load began. */
static sluice_status find_committed_tables(st_graph *graph, const pf_sha256 *identity, co_load_result *result,
                                           sluice_error *err)
{
    st_schema *schema = NULL;

    PF_TRY(st_graph_fetch_past_schema(graph, result->receipt.incarnation, result->receipt.generation, identity, &schema,
                                      err));
    for (uint32_t i = 0; schema && i < result->type_count; i++) {
        const st_type_def *type = st_schema_find(schema, result->types[i].name);
        result->types[i].table = type ? type->table : 0;
    }
    st_schema_free(schema);
    return SLUICE_OK;
}

/* An edit that rewrites stored rows (load_rewrite.c) loads none. */
static sluice_status add_edited(st_graph *graph, const load_spec *spec, const st_record *record,
                                const st_commit *commit, uint32_t number, co_load_result *result, sluice_error *err)
{
    const st_commit_edit *named = &commit->edits[number];
    const bool may_rewrite = strcmp(commit->kind, ad_load.kind) != 0;
    st_edit edit = {0};

    for (uint32_t i = number + 1; may_rewrite && i < commit->edit_count; i++)
        if (commit->edits[i].table == named->table)
            return SLUICE_OK;
    if ((may_rewrite || spec->mode->counts_deleted) && !record->collected)
        PF_TRY(st_commit_edit_read(graph, record, named, &edit, err));
    add_rows(result, named->table, edit.replace ? 0 : named->rows);
    if (spec->mode->counts_deleted)
        add_rows(result, named->table, edit.deletes.present ? edit.deletes.rows : edit.delete_count);
    st_edit_free(&edit);
    return SLUICE_OK;
}

/* What the commit added, or deleted: also that of a repeated request, whose own first receipt this is. */
static sluice_status rows_of_commit(st_graph *graph, const load_spec *spec, co_load_result *result, sluice_error *err)
{
    const co_receipt *receipt = &result->receipt;
    st_log *log = NULL;
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status;

    PF_TRY(st_graph_log(graph, receipt->incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_GOTO(status, done, st_log_read_lineage(log, receipt->generation, &record, err));
    PF_GOTO(status, done, st_generation_decode(&record, &generation, err));
    if (receipt->index >= generation.commit_count) {
        status = pf_fail(err, SLUICE_CORRUPT, "a receipt names a commit that its generation does not have");
        goto done;
    }
    const st_commit *commit = &generation.commits[receipt->index];
    result->rejected = commit->rejected;
    if ((spec->options->evolved || receipt->repeated) && !record.collected)
        PF_GOTO(status, done, find_committed_tables(graph, &generation.schema_identity, result, err));
    for (uint32_t i = 0; i < commit->edit_count; i++)
        PF_GOTO(status, done, add_edited(graph, spec, &record, commit, i, result, err));
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

static sluice_status rows_of_dry_run(const load_spec *spec, const wk_spool *spool, co_load_result *result,
                                     sluice_error *err)
{
    uint64_t *rows = NULL;
    bool found = false;

    const uint32_t count = spec->input_count;
    PF_TRY(PF_NEW(rows, count, err));
    sluice_status status = co_note_get(spool, LOAD_DRY_ROWS, 0, rows, count * sizeof *rows, &found, err);
    for (uint32_t i = 0; i < count; i++)
        if (rows[i] > 0)
            add_rows(result, spec->inputs[i].table, rows[i]);
    free(rows);
    return status;
}

/* From the base of the commit. A dry run reports the planned steps, and so does a leader that found its predecessor's commit. */
static sluice_status find_steps(st_graph *graph, const co_load_options *options, const load_answer *answer,
                                co_load_result *result, sluice_error *err)
{
    if (!options->evolved || result->receipt.repeated || !(result->receipt.committed || options->dry_run))
        return SLUICE_OK;
    if (!options->dry_run && !answer->job.found)
        PF_TRY(st_graph_fetch_past_schema(graph, result->receipt.incarnation, result->receipt.generation - 1,
                                          &answer->older, &result->older, err));
    if (!result->older) /* also if gc has removed the base's schema */
        PF_TRY(st_schema_copy(options->evolved_from, &result->older, err));
    return load_evolve(options, result->older, &result->newer, &result->steps, err);
}

/* Fills the result. */
static sluice_status tell(st_graph *graph, const load_spec *spec, const load_answer *answer, pf_output *rejects,
                          co_load_result *ret_result, sluice_error *err)
{
    ret_result->compared = spec->options->mode == CO_LOAD_SYNC;
    sluice_status status = list_types(spec, ret_result, err);
    if (status == SLUICE_OK && answer->job.receipt.committed)
        status = rows_of_commit(graph, spec, ret_result, err);
    /* A branch that it made may be deleted since, and collected: its receipt stays, the numbers of rows are gone. */
    if (status != SLUICE_OK && spec->options->create_branch && answer->job.receipt.repeated) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    if (status == SLUICE_OK && !answer->job.receipt.committed && spec->options->dry_run)
        status = rows_of_dry_run(spec, &spec->job.spool, ret_result, err);
    if (status == SLUICE_OK)
        status = find_steps(graph, spec->options, answer, ret_result, err);
    if (status == SLUICE_OK)
        status = load_read_doubts(spec, &spec->job.spool, answer, ret_result, err);
    if (status != SLUICE_OK)
        pf_output_discard(rejects);
    else if (spec->options->skip_bad_rows)
        status = load_rejects_tell(spec, &spec->job.spool, &answer->outcome, rejects, ret_result, err);
    if (status != SLUICE_OK && answer->job.receipt.committed && spec->options->skip_bad_rows &&
        !load_splits_files(spec)) { /* whose retry reads no rows */
        char operation[PF_ID_TEXT];
        pf_id_text(&answer->job.receipt.operation, operation);
        pf_hint(err, "the load is committed; the same command with --op-id %s reports the skipped rows again",
                operation);
    }
    return status;
}

static sluice_status tell_layout(st_graph *graph, const load_spec *given, uint32_t number, const load_answer *answer,
                                 pf_output *rejects, co_load_result *ret_result, sluice_error *err)
{
    const load_binder *binder = given->options->binder;
    load_layout *layout = NULL;

    sluice_status status = load_layout_open(given, NULL, graph, number, &layout, err);
    if (status == SLUICE_OK && layout->spec.input_count > 0)
        status = tell(graph, &layout->spec, answer, rejects, ret_result, err);
    else
        pf_output_discard(rejects);
    if (status == SLUICE_OK)
        status = binder->report(binder, layout, ret_result, err);
    load_layout_close(binder, layout);
    return status;
}

/* Of a load with a binder. Only the job that made a commit knows which rows it had under which name. */
static sluice_status tell_bound(st_graph *graph, const load_spec *spec, const load_answer *answer, pf_output *rejects,
                                co_load_result *ret_result, sluice_error *err)
{
    const co_receipt *receipt = &answer->job.receipt;
    uint32_t number = answer->layout;
    bool is_own = true;

    const sluice_status status =
        receipt->committed ? load_layout_find(&spec->job.spool, &receipt->commit, &number, &is_own, err) : SLUICE_OK;
    if (status == SLUICE_OK && number != LOAD_NO_LAYOUT)
        return tell_layout(graph, spec, number, answer, rejects, ret_result, err);
    if (status == SLUICE_OK && may_stage_as_given(spec))
        return tell(graph, spec, answer, rejects, ret_result, err);
    pf_output_discard(rejects);
    ret_result->declined = !receipt->committed && !receipt->repeated;
    ret_result->unlisted = true;
    return status == SLUICE_OK && receipt->committed ? rows_of_commit(graph, spec, ret_result, err) : status;
}

/* Files without rows: the branch is made all the same, without a commit of its own. The operation's receipt is that of
 * the branch. */
static sluice_status make_empty_branch(st_graph *graph, const load_spec *spec, const load_answer *answer,
                                       sluice_error *err)
{
    co_branch_request request = {.name = spec->job.request.branch,
                                 .from = spec->options->from,
                                 .operation = spec->job.request.operation,
                                 .operation_given = !pf_id_is_nil(&spec->options->operation),
                                 .request = answer->request};
    co_branch_receipt receipt;

    if (!spec->options->create_branch || spec->options->dry_run)
        return SLUICE_OK;
    return co_branch_create(graph, &request, &receipt, err);
}

sluice_status load_run(st_graph *graph, load_spec *spec, co_load_result *ret_result, sluice_error *err)
{
    load_answer answer = {0};
    sluice_error error = {0};
    pf_output *rejects = NULL;
    sluice_status status;

    *ret_result = (co_load_result){0};
    spec->job.graph = graph;
    wk_read_ahead_drop(); /* of an import's inference */
    PF_GOTO(status, done, load_find_types(graph, spec, &error));
    PF_GOTO(status, done, load_rejects_open(spec, &rejects, &error));
    status = co_job_run(&spec->job, &answer.job, &error);
    *ret_result = (co_load_result){answer.job.receipt, .superseded = answer.superseded, .seconds = spec->job.seconds,
                                   .memory_peak = spec->job.memory_peak};
    if (status == SLUICE_OK) {
        status = (spec->options->binder ? tell_bound : tell)(graph, spec, &answer, rejects, ret_result, &error);
    } else {
        pf_output_discard(rejects);
        (void)load_report_refused(graph, spec, &(sluice_error){0}); /* the job's error names the first warning */
        const sluice_status unread = load_followed_read(spec, &error);
        status = unread == SLUICE_OK ? status : unread;
    }
    if (status == SLUICE_OK && !answer.job.receipt.committed && !ret_result->declined)
        status = make_empty_branch(graph, spec, &answer, &error);
done:
    co_job_end(&spec->job, &answer.job, status, &error);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    if (err)
        *err = error;
    co_load_result_free(ret_result);
    return status;
}

static sluice_status require_receipt(void *context, co_write *write, sluice_error *err)
{
    const load_job *job = context;
    bool done = false;

    PF_TRY(co_write_set_request(write, job->spec->options->request, &done, err));
    return done ? SLUICE_OK : co_fail_other_request(err);
}

sluice_status load_repeat(st_graph *graph, const co_load_options *options, co_load_result *ret_result,
                          sluice_error *err)
{
    const co_load_options bare = {.branch = options->branch,
                                  .create_branch = options->create_branch,
                                  .from = options->from,
                                  .operation = options->operation,
                                  .request = options->request};
    load_spec spec;

    load_spec_init(&bare, &spec);
    spec.payload = require_receipt;
    sluice_status status = load_run(graph, &spec, ret_result, err);
    ret_result->unlisted = true;
    load_spec_close(&spec);
    return status;
}

/* `graph` NULL: in a pool, on the graph of the options. */
static sluice_status run_spec(st_graph *graph, load_spec *spec, co_load_result *ret_result, sluice_error *err)
{
    const co_load_options *options = spec->options;

    if (graph)
        return load_run(graph, spec, ret_result, err);
    if (!options->graph)
        PF_TRY(co_graph_open(options->graph_path, PF_WRITE, &ad_registry, &graph, err));
    spec->job.graph_path = options->graph_path;
    const sluice_status status = load_run(graph ? graph : options->graph, spec, ret_result, err);
    st_graph_close(graph);
    return status;
}

static sluice_status open_and_run(st_graph *graph, const co_load_options *options, co_load_result *ret_result,
                                  sluice_error *err)
{
    load_spec spec;

    sluice_status status = load_spec_open(options, &spec, err);
    if (status == SLUICE_OK)
        status = run_spec(graph, &spec, ret_result, err);
    load_spec_close(&spec);
    return status;
}

sluice_status co_load_inline(st_graph *graph, const co_load_options *options, co_load_result *ret_result,
                             sluice_error *err)
{
    return open_and_run(graph, options, ret_result, err);
}

sluice_status co_load(const co_load_options *options, co_load_result *ret_result, sluice_error *err)
{
    return open_and_run(NULL, options, ret_result, err);
}
