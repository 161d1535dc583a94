/*
 * import: infers or reads a plan, creates the graph or the types that it needs, and loads with adjacency.
 *
 * A schema becomes visible only together with its rows, so a wrong guess is never stored. In an existing graph, an import and
 * a `load --evolve` are one load whose commit also changes the schema (adapters/load/load_evolve.c).
 *
 * A new graph is built as a draft and renamed into place. An existing empty directory may be a mount point and cannot be
 * replaced: there, and on an object store, all rows are checked before the graph is created. If another process creates the graph
 * first, the import goes into that graph.
 */
#include "coord/recovery/recovery.h"
#include "ops/input/bind/bind.h"
#include "ops/input/import/again.h"
#include "ops/input/import/links.h"
#include "ops/input/import/record.h"
#include "ops/input/import/stale_links.h"
#include "ops/input/infer/infer.h"
#include "ops/input/rdf/rdf.h"
#include "ops/outcome.h"
#include "ops/table.h"
#include "ops/write/inputs.h"
#include "ops/write/schema.h"
#include "platform/clock.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
#include "platform/process/watch.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/schema/open_hint.h"
#include "store/schema/placement.h"
#include "store/state/init.h"

#define NAMES_SHOWN   64 /* bytes of type names after which a message lists no more */
#define DRAFT_POLL_NS 20000000
#define NAMING_TRIES  8u
#define MOVE_TRIES    32u

static const op_field fields[] = {
    {"plan-out", 0, OP_TEXT, "FILE", "write the decisions as an editable plan, and load nothing", OP_OUTPUT},
    OP_INFER_FIELDS,
    {"edge-key", 0, OP_LIST, "TYPE=COLUMNS",
     "identify edges by their endpoints and these columns, or none (repeatable)", 0},
    {"label", 0, OP_TEXT, "COLUMN", "this column holds each row's type", 0},
    {"link", 0, OP_LIST, "TYPE.COLUMN=TYPE", "make edges from foreign keys; =TYPE:NAME names them (repeatable)", 0},
    {"positions", 0, OP_LIST, "TYPE=FIRST", "edges give the row numbers of these nodes, from 0 or 1 (repeatable)", 0},
    {"create-nodes", 0, OP_FLAG, NULL, "create the nodes that edges refer to and no input lists", 0},
    {"omit-dangling", 0, OP_FLAG, NULL, "keep a row whose link refers to no node, and omit only that edge", 0},
    {"drop-duplicates", 0, OP_FLAG, NULL, "load identical node rows once", 0},
    OP_LOAD_FIELDS,
    {"as-before", 0, OP_FLAG, NULL, "apply the links, formats and other decisions of the graph's earlier imports", 0},
    {"open", 0, OP_FLAG, NULL, "let statements add labels and properties to the new graph", 0},
    {"shared-types", 0, OP_FLAG, NULL, "like --open, but labels share tables: for many sets of labels", 0},
    {0},
};

/* At `path`, where there is no graph yet. */
static sluice_status create_and_load(imp_job *job, const char *path, co_load_result *result, sluice_error *err)
{
    co_load_options options = job->options;
    op_call call = {.path = path, .owns_process = job->call->owns_process};
    pf_id id;

    options.graph_path = path;
    PF_TRY(st_graph_init(path, job->schema, ST_MODE_OPTIMISTIC, &id, err));
    if (job->table_count > 0 && job->schema->type_count == 0) /* the export of a graph without types */
        return SLUICE_OK;
    sluice_status status = op_load_run(&call, &options, result, err);
    st_graph_close(call.graph);
    if (status == SLUICE_OK)
        imp_summarize(job, path, options.branch, result);
    return status;
}

/* DIR/.NAME.draft/graph becomes DIR/NAME, which the user knows and can act on. */
static void name_target(char *message)
{
    static const char suffix[] = ".draft/graph";

    for (char *end; (end = strstr(message, suffix));) {
        char *dot = message + (pf_path_name_before(message, end) - message);
        const char *rest = end + strlen(suffix) + strspn(end + strlen(suffix), "0123456789"); /* see ntfs_tree.h */
        memmove(end, rest, strlen(rest) + 1);
        if (*dot == '.')
            memmove(dot, dot + 1, strlen(dot));
    }
}

/* Can a new graph be built under another name, and renamed to `path`? */
static bool can_draft(const char *path)
{
    return !pf_is_s3_url(path) && !pf_path_exists(path);
}

/* Waits while another process builds this graph. ALREADY_EXISTS once it has. */
static sluice_status open_draft(imp_job *job, const char *path, pf_draft **ret_draft, sluice_error *err)
{
    sluice_status status;

    for (bool first = true; (status = pf_draft_open(path, ret_draft, err)) == SLUICE_ALREADY_EXISTS; first = false) {
        pf_error_clear(err);
        if (first)
            op_on_info(job->call, "waiting for another process, which is creating the graph");
        PF_TRY(op_check_cancelled(job->call, err));
        pf_sleep_until(pf_monotonic_ns() + DRAFT_POLL_NS);
    }
    if (status != SLUICE_OK || job->options.dry_run || can_draft(path))
        return status;
    pf_draft_close(*ret_draft);
    return pf_fail(err, SLUICE_ALREADY_EXISTS, "another process has created the graph's directory");
}

static sluice_status load_new_graph(imp_job *job, co_load_result *result, sluice_error *err)
{
    const char *path = job->call->path;
    pf_draft *draft = NULL;

    char scratch[PF_SPILL_PATH];
    if (pf_is_s3_url(path) && job->options.dry_run) {
        pf_spill_directory(scratch);
        if (!scratch[0])
            return pf_fail(err, SLUICE_USAGE, "--dry-run needs a writable TMPDIR");
        path = scratch;
    }
    if (!can_draft(path) && !job->options.dry_run) {
        PF_TRY(imp_need_all_rows(job, err));
        if (!job->options.skip_bad_rows)
            PF_TRY(imp_check_rows(job, err));
        return create_and_load(job, path, result, err);
    }
    PF_TRY(open_draft(job, path, &draft, err));
    sluice_status status = create_and_load(job, pf_draft_path(draft), result, err);
    if (status != SLUICE_OK && err) {
        err->committed = err->acknowledged = SLUICE_FALSE;
        name_target(err->text);
        name_target(err->hint);
    }
    if (status == SLUICE_OK && !job->options.dry_run)
        status = pf_draft_publish(draft, err);
    pf_draft_close(draft);
    return status;
}

/* The report then follows them, so that it does not scroll away. */
static bool prints_rejects(const imp_job *job)
{
    return job->options.skip_bad_rows && !job->options.rejects_path;
}

/* Lists the keyless types among the inputs that have rows: an insert cannot tell those from the new ones. */
static sluice_status find_keyless(imp_job *job, const char **ret_filled, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(imp_snapshot(job, &snapshot, err));
    for (uint32_t t = 0; t < job->schema->type_count && status == SLUICE_OK; t++) {
        const st_type_def *type = &job->schema->types[t];
        const st_type_def *known = st_schema_find(st_snapshot_view(snapshot)->schema, type->name);
        uint64_t rows = 0;
        bool loaded = false, keyed = type->edge ? type->identity == ST_EDGE_KEYED : type->key_count > 0;
        for (uint32_t i = 0; !keyed && i < job->options.input_count; i++)
            loaded |= strcmp(job->options.inputs[i].type, type->name) == 0;
        for (uint32_t i = 0; i < job->options.moved_count; i++)
            loaded &= strcmp(job->options.moved[i].type, type->name) != 0;
        if (loaded && known)
            status = st_snapshot_count(snapshot, known, &rows, err);
        if (rows && strlen(*ret_filled) < NAMES_SHOWN)
            *ret_filled = imp_format(job, "%s%s%s", *ret_filled, **ret_filled ? ", " : "", type->name);
    }
    st_snapshot_close(snapshot);
    return status;
}

/* The loader's hint does not know the flags of an import. */
static void offer_to_create_nodes(imp_job *job, sluice_error *err)
{
    if (err && job->call->op == &op_import_def && job->inference && !op_given(job->call, "create-nodes") &&
        pf_error_is(err, PF_REASON_NO_ENDPOINT))
        pf_hint(err, "%s",
                imp_format(job, "--create-nodes makes the missing nodes; otherwise %s",
                           err->hint[0] ? err->hint : "add them to the input"));
}

static void forget_failure(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (job->call->owns_process)
        pf_release_interrupts();
    pf_error_clear(err);
    co_load_result_free(result);
}

static sluice_status read_base_again(imp_job *job, sluice_error *err)
{
    imp_forget_steps(job);
    if (job->graph)
        PF_TRY(st_bucket_refresh(st_graph_volume(job->graph), err));
    return imp_read_base(job, err);
}

static sluice_status plan_triples_again(imp_job *job, sluice_error *err)
{
    PF_TRY(read_base_again(job, err));
    PF_TRY(rdf_plan(job, err));
    return imp_find_steps(job, err);
}

/* Another writer may insert a node that imp_split found missing. Each further load makes fewer nodes, so the loop ends. */
static sluice_status load_missing_nodes(imp_job *job, co_load_result *result, sluice_error *err)
{
    for (;;) {
        const uint64_t missing = job->missing_nodes;
        const sluice_status status = imp_load_split(job, result, err);
        if (status != SLUICE_KEY_CONFLICT || missing == 0 || job->options.mode != CO_LOAD_INSERT)
            return status;
        sluice_error conflict = err ? *err : (sluice_error){0};
        forget_failure(job, result, err);
        PF_TRY(job->has_triples ? plan_triples_again(job, err) : imp_split(job, err));
        PF_TRY(imp_guard_values(job, job->schema, err));
        if (job->missing_nodes < missing)
            continue;
        if (err)
            *err = conflict;
        return status;
    }
}

static sluice_status has_head_moved(imp_job *job, const st_reach *seen, bool *ret_moved, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    PF_TRY(st_bucket_refresh(st_graph_volume(job->graph), err));
    PF_TRY(imp_snapshot(job, &snapshot, err));
    *ret_moved = st_snapshot_view(snapshot)->generation != seen->generation;
    st_snapshot_close(snapshot);
    return SLUICE_OK;
}

/* Another writer may change the edges that an upsert moves. They are then compared again. */
static sluice_status load_moved_edges(imp_job *job, co_load_result *result, sluice_error *err)
{
    for (unsigned tries = 1;; tries++) {
        const sluice_status status = load_missing_nodes(job, result, err);
        bool has_moved = false;
        if (status == SLUICE_READ_SET_CHANGED && job->options.moved_count > 0 && tries < MOVE_TRIES &&
            pf_id_is_nil(&job->options.if_head))
            PF_TRY(has_head_moved(job, &job->options.moved[0].seen, &has_moved, err));
        if (!has_moved)
            return status;
        forget_failure(job, result, err);
        PF_TRY(imp_split(job, err));
        PF_TRY(imp_guard_values(job, job->schema, err));
        PF_TRY(imp_check_links(job, err));
    }
}

/* Loads under job->schema, which may differ from the graph's. */
static sluice_status load_with_schema(imp_job *job, co_load_result *result, sluice_error *err)
{
    PF_TRY(imp_find_steps(job, err));
    PF_TRY(load_moved_edges(job, result, err));
    imp_summarize(job, job->schema->type_count > job->base->type_count ? job->call->path : NULL, job->options.branch,
                  result);
    return SLUICE_OK;
}

static sluice_status load_existing_graph(imp_job *job, co_load_result *result, sluice_error *err)
{
    static const char overwrite[] = "--mode overwrite replaces all rows of the imported types, whatever their source, "
                                    "and --mode sync writes only the differences";
    const char *filled = "", *spared = NULL;
    sluice_status status;

    PF_TRY(imp_check_links(job, err));
    if (job->options.mode != CO_LOAD_OVERWRITE && job->options.mode != CO_LOAD_SYNC)
        PF_TRY(find_keyless(job, &filled, err));
    PF_TRY(imp_check_labels(job, &spared, err));
    status = load_with_schema(job, result, err);
    if (status == SLUICE_CONSTRAINT_ENDPOINT)
        offer_to_create_nodes(job, err);
    if (status == SLUICE_OK && spared)
        op_note(job->call, "warning: %s", spared);
    if (status == SLUICE_OK && filled[0] && !result->receipt.repeated)
        op_note(job->call, "warning: rows are added to those of %s, where no key detects duplicates; %s", filled,
                overwrite);
    if (status == SLUICE_KEY_CONFLICT && filled[0] && err && err->hint[0])
        pf_hint(err, "%s; %s", err->hint, overwrite);
    return status;
}

static bool blames_input(sluice_status status)
{
    return status == SLUICE_USAGE || sluice_status_exit(status) == sluice_status_exit(SLUICE_INPUT_SYNTAX);
}

/* Does a load fail if its rows contradict the schema? With these options it would skip or round them. */
static bool detects_misfits(const imp_job *job)
{
    return !job->options.skip_bad_rows && !job->options.ignore_unknown && !imp_may_round(job) && !job->retypes;
}

/* In the single and queued modes a load that fails on a sample would lose its admission. */
static bool loads_once(const imp_job *job)
{
    return job->base && st_graph_mode(job->graph) != ST_MODE_OPTIMISTIC;
}

static sluice_status load_unchanged(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (job->base)
        PF_TRY(imp_guard_values(job, job->base, err));
    return op_load_run(job->call, &job->options, result, err);
}

/* Of `load --evolve`. Most inputs fit the schema, so instead of a sample it tries them as they are. */
static sluice_status attempt_load(imp_job *job, bool sample, co_load_result *result, sluice_error *err)
{
    job->sampled = sample && job->base;
    if (sample || !job->base || job->repeats)
        return load_unchanged(job, result, err);
    sluice_status status = imp_infer(job, false, err);
    if (blames_input(status) && loads_once(job) && detects_misfits(job)) { /* a writer ahead may add the endpoints */
        sluice_error cause = {0};
        sluice_status unchanged = load_unchanged(job, result, &cause);
        if (blames_input(unchanged))
            return status;
        if (err)
            *err = cause;
        return unchanged;
    }
    PF_TRY(status);
    PF_TRY(imp_plan_bind(job, err));
    PF_TRY(imp_guard_values(job, job->schema, err));
    if (job->schema->type_count > job->base->type_count)
        imp_report(job);
    else
        imp_report_point_maps(job);
    return load_with_schema(job, result, err);
}

/* A load with a plan is no import, and records nothing. */
static void choose_record(imp_job *job, co_load_annotate_fn *remember)
{
    job->options.annotate = job->call->op == &op_import_def ? remember : NULL;
    job->options.annotate_context = job;
}

static sluice_status attempt_import(imp_job *job, bool sample, co_load_result *result, sluice_error *err)
{
    if (!job->entries)
        PF_TRY(imp_decide(job, sample, err));
    PF_TRY(imp_plan_bind(job, err));
    PF_TRY(imp_split(job, err));
    PF_TRY(imp_guard_values(job, job->schema, err));
    if (!job->entries && !prints_rejects(job))
        imp_report(job);
    choose_record(job, imp_remember_mapped);
    if (job->base)
        return load_existing_graph(job, result, err);
    return job->call->op == &op_import_def ? load_new_graph(job, result, err)
                                           : op_load_run(job->call, &job->options, result, err); /* it fails */
}

/* Another import may meanwhile choose other names or column types. This one then follows its choices. */
static sluice_status attempt_triples(imp_job *job, co_load_result *result, sluice_error *err)
{
    for (unsigned tries = 1;; tries++) {
        PF_TRY(rdf_plan(job, err));
        rdf_report(job);
        const sluice_status status = (job->base ? load_existing_graph : load_new_graph)(job, result, err);
        if (status != SLUICE_READ_SET_CHANGED || tries == NAMING_TRIES || !pf_id_is_nil(&job->options.if_head))
            return status;
        forget_failure(job, result, err);
        PF_TRY(read_base_again(job, err));
    }
}

static sluice_status attempt(imp_job *job, bool sample, co_load_result *result, sluice_error *err)
{
    imp_forget_steps(job);
    imp_forget_moves(job);
    PF_TRY(imp_identify(job, err));
    if (job->merged)
        return imp_repeat(job, result, err);
    if (job->has_triples)
        return attempt_triples(job, result, err);
    return (job->as_loaded ? attempt_load : attempt_import)(job, sample, result, err);
}

static sluice_status attempt_again(imp_job *job, co_load_result *result, sluice_error *err)
{
    forget_failure(job, result, err);
    return attempt(job, false, result, err);
}

static void put_steps(const co_load_result *result, st_json *json)
{
    op_put_array(json, "schema_changes");
    for (uint32_t i = 0; i < result->steps.count; i++) {
        st_json_object(json);
        op_put_step(json, &result->steps.steps[i]);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

/* Opening a schema extends its constraints from types to labels, and a load does not check the stored rows for that. */
static sluice_status check_opening(const imp_job *job, sluice_error *err)
{
    if (imp_option(job, "shared-types")->given && job->base && job->base->type_count > 0 &&
        !(job->base->open && st_schema_has_shared_nodes(job->base))) {
        pf_fail(err, SLUICE_USAGE, "--shared-types cannot change a graph that already has types");
        pf_hint(err, "import into a new graph, or add \"shared_types\": true to this one's schema with `schema apply`");
        return SLUICE_USAGE;
    }
    if (!imp_option(job, "open")->given || !job->base || job->base->open || job->base->type_count == 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "--open cannot open a graph that already has types");
    pf_hint(err, "open it first with " ST_OPEN_COMMAND "`, which checks the stored rows as `schema apply` does");
    return SLUICE_USAGE;
}

/* Plans and loads. Conflicts with other writers are the load's business. */
static sluice_status plan_and_load(imp_job *job, co_load_result *result, sluice_error *err)
{
    const bool sample = detects_misfits(job) && !loads_once(job) && (job->base || can_draft(job->call->path));
    sluice_status status = attempt(job, sample, result, err);

    if (job->sampled && blames_input(status)) {
        if (!job->as_loaded)
            op_on_info(job->call, "the first rows are not enough to infer the types; reading all rows");
        if (job->as_loaded) /* an import keeps its base, so that its values are checked against a type that is new to it */
            PF_TRY(imp_read_base(job, err));
        status = attempt_again(job, result, err);
    }
    if (status == SLUICE_ALREADY_EXISTS && !job->base) {
        PF_TRY(imp_read_base(job, err));
        PF_TRY(check_opening(job, err));
        status = job->base ? attempt_again(job, result, err) : status;
    }
    if (!blames_input(status) || !job->repeats || !job->options.request)
        return status;
    pf_error_clear(err); /* the inputs fitted the graph when they were committed */
    job->inference = NULL;
    return imp_repeat(job, result, err);
}

/* A stream has been read, and a compressed file unpacked: the loader gets those copies. */
static void use_copies(imp_job *job)
{
    co_load_input *inputs = (void *)job->inputs.data;

    for (uint32_t i = 0; i < job->table_count; i++) {
        if (!job->spec.inputs[i].spooled)
            continue;
        inputs[i] = job->tables[i].given;
        inputs[i].dialect = job->tables[i].input.dialect;
        inputs[i].format = NULL;
    }
}

/* ---- loading by label ---- */

typedef sluice_status load_fn(imp_job *job, co_load_result *result, sluice_error *err);

static sluice_status load_as_given(imp_job *job, co_load_result *result, sluice_error *err)
{
    return op_load_run(job->call, &job->options, result, err);
}

static sluice_status open_tables(imp_job *job, sluice_error *err)
{
    if (job->tables)
        return SLUICE_OK;
    PF_TRY(imp_open_tables(job, err));
    use_copies(job);
    return SLUICE_OK;
}

static bool names_label(const imp_job *job)
{
    for (uint32_t i = 0; i < job->table_count; i++)
        if (imp_is_label_name(job->tables[i].given.type))
            return true;
    return false;
}

/* The receipt's digest tells how the first attempt was loaded (ops/input/import/retry.c). */
static sluice_status repeat_load(imp_job *job, const pf_sha256 *first, load_fn *by_type, co_load_result *result,
                                 sluice_error *err)
{
    const bool by_label = names_label(job);

    if (!job->as_loaded && !by_label)
        return by_type(job, result, err);
    PF_TRY(open_tables(job, err));
    PF_TRY(imp_digest_inputs(job, err));
    if (by_label || pf_sha256_equal(first, &job->digest))
        return imp_repeat(job, result, err);
    job->options.request = NULL;
    return by_type(job, result, err);
}

/* The one choice that follows a refusal, because released programs rely on both of its outcomes (BIND_IF_REFUSED). */
static sluice_status load_as_type_or_label(imp_job *job, load_fn *by_type, co_load_result *result, sluice_error *err)
{
    job->has_fallback = true;
    const sluice_status status = by_type(job, result, err);

    if (!blames_input(status))
        return status;
    const char *refusal = imp_format(job, "%s", err ? err->text : sluice_status_name(status));
    forget_failure(job, result, err);
    choose_record(job, imp_remember_bound);
    PF_TRY(bind_load(job, BIND_IF_REFUSED, result, err));
    op_note(job->call,
            "warning: the name means the label, since no new type could take the rows (%s); write a colon before the "
            "label, as in :NAME=FILE, to get the same meaning in every run and to skip that attempt",
            refusal);
    return SLUICE_OK;
}

static sluice_status bind_and_load(imp_job *job, bind_need need, load_fn *by_type, co_load_result *result,
                                   sluice_error *err)
{
    PF_TRY(open_tables(job, err));
    if (need == BIND_IF_REFUSED)
        return load_as_type_or_label(job, by_type, result, err);
    choose_record(job, imp_remember_bound);
    PF_TRY(bind_load(job, need, result, err));
    if (!result->declined)
        return SLUICE_OK;
    forget_failure(job, result, err);
    return by_type(job, result, err);
}

static sluice_status load_by_name(imp_job *job, load_fn *by_type, co_load_result *result, sluice_error *err)
{
    pf_sha256 first;
    bind_need need;

    PF_TRY(bind_find_need(job, &need, err));
    if (need == BIND_NEVER)
        return by_type(job, result, err);
    PF_TRY(load_find_request(job->graph, &job->options, &job->repeats, &first, err));
    if (job->repeats)
        return repeat_load(job, &first, by_type, result, err);
    const sluice_status status = bind_and_load(job, need, by_type, result, err);
    /* The first attempt may have committed meanwhile, also through the recovery that this one has run. Its digest depends on
     * whether it was bound. */
    if (need == BIND_ALWAYS || pf_id_is_nil(&job->options.operation) ||
        (status != SLUICE_IDEMPOTENCY_CONFLICT && status != SLUICE_NOT_FOUND && !blames_input(status)))
        return status;
    PF_TRY(st_bucket_refresh(st_graph_volume(job->graph), err));
    PF_TRY(load_find_request(job->graph, &job->options, &job->repeats, &first, err));
    if (!job->repeats)
        return status;
    forget_failure(job, result, err);
    return repeat_load(job, &first, by_type, result, err);
}

/* Opens the graph, and reads the schema that decides whether the names of the inputs mean types or labels. */
static sluice_status open_base(imp_job *job, sluice_error *err)
{
    op_call *call = job->call;

    PF_TRY(call->owns_process ? op_graph_open(call->path, PF_WRITE, &job->graph, err) : op_open(call, PF_WRITE, err));
    job->options.graph = job->graph = job->graph ? job->graph : call->graph;
    const sluice_status status = imp_read_base(job, err);
    if (status != SLUICE_NOT_FOUND || job->options.create_branch)
        return status;
    /* A load that was creating the branch may have died after its commit. Recovery then gives the branch its name. */
    PF_TRY(co_branch_settle(job->graph, 0, pf_deadline_in_ms(CO_WAIT_MS), err));
    return imp_read_base(job, err);
}

sluice_status op_load_listed(imp_job *job, co_load_result *result, sluice_error *err)
{
    sluice_error opening = {0};

    job->as_loaded = job->schema_only = true;
    const sluice_status opened = open_base(job, &opening);
    if (op_may_be_transient(opened)) { /* the loader might get further, and would take every name for a type */
        if (err)
            *err = opening;
        return opened;
    }
    if (opened != SLUICE_OK)
        return load_as_given(job, result, err);             /* it reports the cause, after any fault of the request */
    st_bucket_set_fresh(st_graph_volume(job->graph), true); /* the next snapshot only prepares the write */
    const sluice_status status = load_by_name(job, load_as_given, result, err);
    st_bucket_set_fresh(st_graph_volume(job->graph), false);
    return status;
}

/* ---- the operations ---- */

static sluice_status import(imp_job *job, co_load_result *result, sluice_error *err)
{
    op_call *call = job->call;

    PF_TRY(check_opening(job, err));
    PF_TRY(imp_find_provisional(job, err));
    const sluice_status status = load_by_name(job, plan_and_load, result, err);
    if (status == SLUICE_CONSTRAINT_TYPE && imp_evolves(job) && err && !pf_error_is(err, PF_REASON_UNFIT_PROPERTY))
        pf_hint(err, "%s",
                imp_format(job, "%s%sif the value is right, change the property's type with `schema apply`", err->hint,
                           err->hint[0] ? "; " : ""));
    if (status == SLUICE_INVALID_NAME && names_label(job))
        pf_hint(err, "%srun `sluice load GRAPH :LABEL=FILE`; or remove the colon to declare a type",
                job->base ? "to load under a label, "
                          : "a label needs an existing graph: create it with `sluice init GRAPH --open`, then ");
    imp_hint_at_links(job, status, err);
    if (job->rdf && imp_exceeds_max_deleted(job, status, err))
        rdf_hint_at_blank_nodes(job, err);
    PF_TRY(status);
    if (job->rdf)
        rdf_filter_emptied(job, result->emptied);
    if (prints_rejects(job) && !job->as_loaded)
        imp_report(job);
    if (job->summary)
        op_on_info(call, job->summary);
    call->receipt = result->receipt;
    imp_warn_of_stale_links(call, job->graph, result);
    if (!job->base && !job->options.dry_run)
        PF_TRY(op_note_filesystem(call, err));
    st_json *json = op_load_begin_report(call, result);
    if (call->op == &op_import_def)
        imp_put_summary(job, json);
    if (op_given(call, "evolve"))
        put_steps(result, json);
    return op_end(call, err);
}

sluice_status op_load_evolving(op_call *call, const co_load_options *options, sluice_error *err)
{
    const bool plain = !op_given(call, "plan");
    imp_job job = {.call = call, .options = *options, .as_loaded = plain, .schema_only = plain};
    co_load_result result = {0};

    if (options->mode == CO_LOAD_DELETE)
        return pf_fail(err, SLUICE_USAGE, "--mode delete stores no rows, so it takes no --evolve");
    sluice_status status = imp_open(&job, true, err);
    if (status == SLUICE_OK && plain)
        use_copies(&job);
    if (status == SLUICE_OK)
        status = import(&job, &result, err);
    co_load_result_free(&result);
    imp_close(&job);
    return status;
}

static sluice_status write_plan(imp_job *job, sluice_error *err)
{
    op_call *call = job->call;
    const char *path = op_text(call, "plan-out");

    PF_TRY(imp_decide(job, false, err));
    imp_report(job);
    PF_TRY(imp_plan_indent(job, &call->document, err));
    if (strcmp(path, "-") == 0 && call->out)
        return pf_output_write(call->out, call->document.data, call->document.length, err);
    PF_TRY(imp_write_file(job, "plan-out", &call->document, err));
    op_put_text(op_begin(call), "plan_file", path);
    return op_end(call, err);
}

static sluice_status run_import(op_call *call, sluice_error *err)
{
    imp_job job = {.call = call};
    co_load_result result = {0};

    for (int i = 0; op_given(call, "plan") && i < op_field_index(call->op, "plan"); i++)
        if (call->values[i].given)
            return pf_fail(err, SLUICE_USAGE, "--%s and --plan cannot be combined", fields[i].name);
    PF_TRY(op_load_options(call, &job.options, err));
    job.options.index = true;
    sluice_status status = imp_open(&job, true, err);
    if (status == SLUICE_OK && job.has_triples)
        status = rdf_check_request(&job, err);
    if (status == SLUICE_OK)
        status = op_given(call, "plan-out") ? write_plan(&job, err) : import(&job, &result, err);
    co_load_result_free(&result);
    rdf_free(&job);
    imp_close(&job);
    return status;
}

const op_def op_import_def = {.name = "import", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_import};
