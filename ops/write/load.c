/*
 * load: files or Arrow streams as one commit, by a pool of workers if the call owns its process.
 */
#include "adapters/load/load_spec.h"
#include "ops/input/import/import.h"
#include "ops/input/import/links.h"
#include "ops/write/inputs.h"
#include "ops/write/review.h"
#include "platform/process/watch.h"
#include "store/schema/placement.h"

static const op_field fields[] = {
    OP_LOAD_FIELDS_WITH(CO_LOAD_CHOICES, "insert (default) fails on existing keys, upsert updates them, delete removes "
                                         "them, overwrite replaces all rows, sync writes the differences"),
    {"if-same", 0, OP_LIST, "PROPERTY",
     "with --mode upsert: only update stored rows that have the input's value in it (repeatable)", 0},
    {0},
};

/* By name, since each operation lists the modes that it has. */
co_load_mode op_load_mode(const op_call *call)
{
    const char *chosen = call->op->fields[op_field_index(call->op, "mode")].value, *known = CO_LOAD_CHOICES;
    unsigned mode = 0;

    for (uint64_t i = op_number(call, "mode"); i > 0; i--)
        chosen = strchr(chosen, '|') + 1;
    for (; strncmp(known, chosen, strcspn(known, "|")) != 0; mode++)
        known = strchr(known, '|') + 1;
    return (co_load_mode)mode;
}

/* N, or a percentage with up to four decimals. */
static sluice_status parse_limit(const char *text, co_load_limit *ret_limit, sluice_error *err)
{
    const size_t digits = strspn(text, "0123456789");
    const size_t decimals = text[digits] == '.' ? strspn(text + digits + 1, "0123456789") : 0;
    const char *rest = text + digits + (decimals ? decimals + 1 : 0);
    const bool is_share = strcmp(rest, "%") == 0;
    bool valid = digits > 0 && (is_share ? digits <= 3 && decimals <= 4 : digits <= 18 && text[digits] == '\0');
    uint64_t value = 0;

    for (const char *at = text; valid && at < rest; at++)
        value = *at == '.' ? value : value * 10 + (uint64_t)(*at - '0');
    for (size_t i = decimals; is_share && i < 4; i++)
        value *= 10;
    *ret_limit = (co_load_limit){text, .is_share = is_share, .value = value};
    if (valid && (!is_share || value <= CO_LOAD_ALL))
        return SLUICE_OK;
    return pf_fail(err, SLUICE_USAGE, "--max-deleted must be a number of rows, or a percentage from 0%% to 100%%");
}

sluice_status op_load_sync_options(const op_call *call, co_load_options *options, sluice_error *err)
{
    options->where = op_text(call, "where");
    options->keep = op_arg(call, "keep")->items;
    options->keep_count = (uint32_t)op_number(call, "keep");
    if (options->mode != CO_LOAD_SYNC && (options->keep_count > 0 || options->where))
        return pf_fail(err, SLUICE_USAGE, "%s requires --mode sync", options->keep_count > 0 ? "--keep" : "--where");
    if (!op_given(call, "max-deleted"))
        return SLUICE_OK;
    if (options->mode != CO_LOAD_SYNC && options->mode != CO_LOAD_OVERWRITE)
        return pf_fail(err, SLUICE_USAGE, "--max-deleted requires --mode sync or --mode overwrite");
    return parse_limit(op_text(call, "max-deleted"), &options->max_deleted, err);
}

static sluice_status read_mode_options(const op_call *call, co_load_options *options, sluice_error *err)
{
    options->detach = op_given(call, "detach");
    PF_TRY(op_load_sync_options(call, options, err));
    if (options->mode == CO_LOAD_SYNC)
        return SLUICE_OK;
    if (options->mode != CO_LOAD_DELETE)
        return options->detach ? pf_fail(err, SLUICE_USAGE, "--detach requires --mode delete or --mode sync")
                               : SLUICE_OK;
    if (op_given(call, "plan") || options->index || options->compression == ST_COMPRESSION_ON)
        return pf_fail(err, SLUICE_USAGE, "--mode delete stores no rows, so it takes no --plan, --index or --compress");
    return SLUICE_OK;
}

static sluice_status check_request(const op_call *call, sluice_error *err)
{
    if (!op_given(call, "inputs") && call->input_count == 0 && !op_given(call, "plan")) {
        pf_fail(err, SLUICE_USAGE, "there is no input to load");
        pf_hint(err, "usage: name each input as TYPE=FILE, or give --plan");
        return SLUICE_USAGE;
    }
    if (op_given(call, "create-branch") && !op_given(call, "branch"))
        return pf_fail(err, SLUICE_USAGE, "--create-branch requires --branch");
    if (op_given(call, "from") && !op_given(call, "create-branch"))
        return pf_fail(err, SLUICE_USAGE, "--from requires --create-branch");
    if (op_number(call, "on-error") == 1 || (!op_given(call, "max-errors") && !op_given(call, "rejects")))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "%s requires --on-error skip", op_given(call, "rejects") ? "--rejects" : "--max-errors");
    pf_hint(err, "add: --on-error skip");
    return SLUICE_USAGE;
}

/* The member lets a client that reads "emptied" from the result skip the note. `line` is one of co_load_result.emptied. */
static void warn_of_emptied(op_call *call, const char *line, bool is_committed)
{
    char name[1024], text[sizeof name + 200];

    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(line, "\n"), line);
    (void)snprintf(text, sizeof text,
                   "warning: the input lacks %s, so the sync %s its stored values; --keep preserves a property, except "
                   "in changed rows that no key tells apart",
                   name, is_committed ? "removed" : "would remove");
    op_warn_with(call, OP_WARN_VALUES_REMOVED, "emptied", name, text);
}

static void warn_of_rows(op_call *call, const co_load_doubt *doubt)
{
    if (doubt->kind == CO_LOAD_REPEATED)
        op_warn(call, OP_WARN_ROWS_MAY_REPEAT,
                "warning: most rows of %s are stored already, and no key keeps them from being doubled; to follow a "
                "newer dump, add: --mode sync; a label's nodes need a unique constraint for that; to add the rows "
                "again, use --mode insert",
                doubt->text);
    else if (doubt->kind == CO_LOAD_UNITED_NODES)
        op_warn(call, OP_WARN_NODES_UNITED,
                "warning: %s, so the upsert makes one node of them; state the key with --key TYPE=COLUMNS: the same "
                "column, so that the last row wins, or the columns that tell them apart",
                doubt->text);
    else if (doubt->kind != CO_LOAD_NO_DOUBT)
        op_warn(call, OP_WARN_EDGES_UNITED, "warning: %s, so the upsert makes one edge of them; %s", doubt->text,
                doubt->kind == CO_LOAD_UNITED_BY_LABEL
                    ? "to keep both, give them a property with a unique constraint, or use --mode insert or sync"
                    : "to keep both, name the columns that tell them apart with --edge-key, or use --mode sync; only a "
                      "change of the schema gives an existing type another key");
}

/* Of a result, or of a plan. A warning with a risk may use only the members that co_load_describe sets. */
static void warn(op_call *call, const co_load_result *result)
{
    for (uint32_t i = 0; i < result->bare_count; i++) {
        const struct co_load_bare *bare = &result->bare[i];
        op_warn(call, OP_WARN_FILE_EMPTY,
                "warning: no row of %s was loaded: all %llu are bad; the first is %s:%llu: %s", bare->path,
                (unsigned long long)bare->rejected, bare->path, (unsigned long long)bare->line, bare->text);
    }
    for (const char *line = result->unknown; line && *line; line = strchr(line, '\n') + 1)
        if (*line == '"')
            op_warn(call, OP_WARN_COLUMN_IGNORED, "--ignore-unknown skipped column %.*s", (int)strcspn(line, "\n"),
                    line);
        else
            op_warn(call, OP_WARN_COLUMN_IGNORED, "--ignore-unknown skipped further columns");
    for (const char *line = result->emptied; line && *line; line = strchr(line, '\n') + 1)
        warn_of_emptied(call, line, result->receipt.committed);
    warn_of_rows(call, &result->doubt);
    for (const char *line = result->respelled; *line; line = strchr(line, '\n') + 1)
        op_warn(call, *line == CO_LOAD_PADDED ? OP_WARN_KEYS_PADDED : OP_WARN_KEYS_RESPELLED, "warning: %.*s",
                (int)strcspn(line + 1, "\n"), line + 1);
    if (result->older && result->newer && st_schema_is_multiplied(result->newer) &&
        !st_schema_is_multiplied(result->older))
        op_warn_with(call, OP_WARN_TYPES_MULTIPLY, "option", "shared_types", "warning: " ST_MULTIPLIED_WARNING);
    if (result->unlisted && result->rejected > 0)
        op_warn(call, OP_WARN_REPEATED,
                "this load was already committed, with %llu rows skipped; they are not listed again",
                (unsigned long long)result->rejected);
}

static sluice_status warn_of_plan(op_call *call, const void *plan, sluice_error *err)
{
    co_load_result planned;
    const sluice_status status = co_load_describe(plan, &planned, err);

    if (status == SLUICE_OK)
        warn(call, &planned);
    co_load_result_free(&planned);
    return status;
}

static sluice_status approve_plan(void *call, const co_load_plan *plan, sluice_error *err)
{
    return op_warnings_try(call, warn_of_plan, plan, err);
}

static sluice_status report_refused(void *call, const co_load_plan *plan, sluice_error *err)
{
    return warn_of_plan(call, plan, err);
}

co_load_review op_load_review(op_call *call)
{
    return op_is_strict(call) ? (co_load_review){approve_plan, report_refused, call} : (co_load_review){0};
}

static void put_synced(st_json *json, const co_load_result *result)
{
    op_put_bool(json, "synced", true); /* "rows" then counts only those that differ */
    op_put_array(json, "emptied");
    for (const char *line = result->emptied; line && *line; line = strchr(line, '\n') + 1)
        st_json_bytes_text(json, line, strcspn(line, "\n"));
    st_json_array_end(json);
}

st_json *op_load_begin_report(op_call *call, const co_load_result *result)
{
    warn(call, result);
    st_json *json = op_begin(call);
    call->receipt = result->receipt;
    call->skipped = result->rejected;
    op_put_commit(call);
    op_put_object(json, "rows");
    for (uint32_t i = 0; i < result->type_count; i++)
        op_put_number(json, result->types[i].name, result->types[i].rows);
    st_json_object_end(json);
    op_put_changes(call);
    if (op_load_mode(call) == CO_LOAD_SYNC)
        put_synced(json, result);
    op_put_number(json, "rejected", result->rejected);
    if (result->superseded > 0)
        op_put_number(json, "superseded", result->superseded);
    op_put_operation(call);
    op_put_double(json, "seconds", result->seconds);
    op_put_number(json, "memory_peak", result->memory_peak);
    op_put_warnings(call);
    /* The receipt of a dry run counts the checked rows as inserted; the document has them in "rows". */
    const bool is_dry_run = op_field_index(call->op, "dry-run") >= 0 && op_given(call, "dry-run");
    const bool inserts =
        is_dry_run && !result->receipt.committed && !result->compared && op_load_mode(call) != CO_LOAD_DELETE;
    for (uint32_t i = 0; inserts && i < result->type_count; i++)
        call->receipt.inserted += result->types[i].rows;
    return json;
}

sluice_status op_load_report(op_call *call, const co_load_result *result, sluice_error *err)
{
    (void)op_load_begin_report(call, result);
    return op_end(call, err);
}

sluice_status op_load_options(op_call *call, co_load_options *ret_options, sluice_error *err)
{
    *ret_options =
        (co_load_options){.graph_path = call->path,
                          .actor = call->actor,
                          .stopped_seconds = call->stopped_seconds,
                          .branch = op_text(call, "branch"),
                          .create_branch = op_given(call, "create-branch"),
                          .from = op_text(call, "from"),
                          .mode = op_load_mode(call),
                          .workers = (unsigned)op_number(call, "workers"),
                          .memory = op_number(call, "memory"),
                          .index = op_given(call, "index"),
                          .checks_spelling = true,
                          .points = op_given(call, "points"),
                          .dry_run = op_given(call, "dry-run"),
                          .skip_bad_rows = op_number(call, "on-error") == 1,
                          .max_errors = op_given(call, "max-errors") ? op_number(call, "max-errors") : UINT64_MAX,
                          .rejects_path = op_text(call, "rejects"),
                          .operation = op_arg(call, "op-id")->id,
                          .if_head = op_arg(call, "if-head")->id,
                          .review = op_load_review(call),
                          .message = op_text(call, "message")};
    PF_TRY(op_read_compression(call, &ret_options->compression, err));
    PF_TRY(check_request(call, err));
    return read_mode_options(call, ret_options, err);
}

/* If the lookup fails, the load reports why. */
static bool may_be_committed(const op_call *call, const co_load_options *options)
{
    st_graph *graph = options->graph ? options->graph : call->graph, *opened = NULL;
    bool found = false;

    if (pf_id_is_nil(&options->operation))
        return false;
    sluice_status status = graph ? SLUICE_OK : op_graph_open(options->graph_path, PF_READ, &opened, NULL);
    if (status == SLUICE_OK)
        status = load_find_request(graph ? graph : opened, options, &found, &(pf_sha256){0}, NULL);
    st_graph_close(opened);
    return found || status != SLUICE_OK;
}

/* Spares the work of a load whose plan would be refused. A retry makes no plan, and returns its first commit. The warnings are
 * those of the call that made the options, since the draft of a new graph is loaded through another. */
static sluice_status check_earlier_warnings(const op_call *call, const co_load_options *options, sluice_error *err)
{
    const op_call *reviewer = options->review.approve ? options->review.context : call;

    if (op_warnings_check(reviewer, NULL) == SLUICE_OK || may_be_committed(call, options))
        return SLUICE_OK;
    return op_warnings_check(reviewer, err);
}

sluice_status op_load_run(op_call *call, const co_load_options *options, co_load_result *ret_result, sluice_error *err)
{
    PF_TRY(check_earlier_warnings(call, options, err));
    if (call->owns_process) {
        pf_hold_interrupts();
        return co_load(options, ret_result, err);
    }
    PF_TRY(op_open(call, PF_WRITE, err));
    return co_load_inline(call->graph, options, ret_result, err);
}

static sluice_status read_and_load(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (op_given(job->call, "plan")) {
        PF_TRY(imp_open(job, true, err));
        return op_load_planned(job, result, err);
    }
    PF_TRY(imp_list_inputs(job, !job->call->hosted, false, err));
    PF_TRY(imp_assign_encodings(job, true, err));
    return op_load_listed(job, result, err);
}

static sluice_status read_condition(const op_call *call, co_load_options *options, sluice_error *err)
{
    options->if_same = op_arg(call, "if-same")->items;
    options->if_same_count = (uint32_t)op_number(call, "if-same");
    if (options->if_same_count == 0)
        return SLUICE_OK;
    if (options->mode != CO_LOAD_UPSERT)
        return pf_fail(err, SLUICE_USAGE, "--if-same requires --mode upsert");
    if (options->skip_bad_rows || op_given(call, "evolve") || op_given(call, "plan"))
        return pf_fail(err, SLUICE_USAGE, "--if-same cannot be combined with --on-error skip, --evolve or --plan");
    return SLUICE_OK;
}

static sluice_status run_load(op_call *call, sluice_error *err)
{
    imp_job job = {.call = call};
    co_load_result result = {0};
    sluice_status status;
    PF_TRY(op_load_options(call, &job.options, err));
    PF_TRY(read_condition(call, &job.options, err));
    if (op_given(call, "evolve"))
        return op_load_evolving(call, &job.options, err);
    status = read_and_load(&job, &result, err);
    imp_hint_at_links(&job, status, err);
    if (status != SLUICE_OK)
        goto done;
    call->receipt = result.receipt;
    status = op_load_report(call, &result, err);
done:
    co_load_result_free(&result);
    imp_close(&job);
    return status;
}

const op_def op_load_def = {.name = "load", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_load};
