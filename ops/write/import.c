/*
 * import: infers or reads a plan, creates the graph or the types that it needs, and loads with adjacency.
 *
 * A schema becomes visible only together with its rows, so a wrong guess is never stored. A new graph is built as a
 * draft and renamed into place. New types of an existing graph are loaded on a temporary branch, which is then merged.
 * That merge carries the operation id, with a digest of the import's request and inputs.
 * The exception is an existing empty directory, which may be a mount point and cannot be replaced: there, all rows are
 * checked before the graph is created.
 *
 * With --evolve the load's own commit changes the schema, also for `load`. Only a wider type that rewrites stored rows
 * takes the temporary branch.
 */
#include "adapters/merge/merge.h"
#include "adapters/schema/schema_change.h"
#include "coord/stages/fate.h"
#include "ops/import/again.h"
#include "ops/pool.h"
#include "ops/table.h"
#include "ops/write/inputs.h"
#include "ops/write/schema.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
#include "platform/process/watch.h"
#include "platform/s3/s3.h"
#include "store/state/init.h"
#include "worker/ingest/widen.h"
#include <stdlib.h>

#define EVOLVE_TRIES  8u /* while other writers keep changing the schema */
#define NAMES_SHOWN   64 /* bytes of type names after which a message lists no more */
#define DIGEST_STEP   ((size_t)256 << 10)
#define BRANCH_BYTES  (7 + PF_ID_TEXT) /* "import-" and an id */
#define BRANCH_PREFIX (7 + 18)         /* up to the id's first 8 bytes */

static const op_field fields[] = {
    {"plan-out", 0, OP_TEXT, "FILE", "write the decisions as an editable plan, and load nothing", OP_OUTPUT},
    OP_INFER_FIELDS,
    {"edge-key", 0, OP_LIST, "TYPE=COLUMNS",
     "identify edges by their endpoints and these columns, or none (repeatable)", 0},
    {"label", 0, OP_TEXT, "COLUMN", "this column holds each row's type", 0},
    {"link", 0, OP_LIST, "TYPE.COLUMN=TYPE", "make edges from a foreign key (repeatable)", 0},
    {"positions", 0, OP_LIST, "TYPE=FIRST", "edges give the row numbers of these nodes, from 0 or 1 (repeatable)", 0},
    {"create-nodes", 0, OP_FLAG, NULL, "create the nodes that edges refer to and no input lists", 0},
    {"drop-duplicates", 0, OP_FLAG, NULL, "load identical node rows once", 0},
    OP_LOAD_FIELDS,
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
        memmove(end, end + strlen(suffix), strlen(end + strlen(suffix)) + 1);
        if (*dot == '.')
            memmove(dot, dot + 1, strlen(dot));
    }
}

/* Can a new graph be built under another name, and renamed to `path`? */
static bool can_draft(const char *path)
{
    return !pf_is_s3_url(path) && !pf_path_exists(path);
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
    PF_TRY(pf_draft_open(path, &draft, err));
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

static sluice_status load_branch(imp_job *job, const char *branch, co_load_result *result, sluice_error *err)
{
    wk_executor executor = op_executor(job->call);
    co_schema_request schema = {.executor = &executor,
                                .branch = branch,
                                .text = (const char *)job->schema_text.data,
                                .length = job->schema_text.length,
                                .file = "the plan's schema",
                                .operation = pf_id_new(),
                                .derives_ids = imp_evolves(job),
                                .pool = op_caller(job->call)};
    co_load_options options = job->options;
    co_receipt receipt;

    options.branch = branch;
    options.create_branch = false;
    options.from = NULL;
    options.if_head = options.operation = (pf_id){0};
    PF_TRY(co_schema_apply(job->call->graph, &schema, &receipt, err));
    PF_TRY(op_load_run(job->call, &options, result, err));
    imp_summarize(job, job->call->path, branch, result);
    return SLUICE_OK;
}

static sluice_status digest_source(pf_sha256_stream *stream, const wk_source *source, sluice_error *err)
{
    char *block = malloc(DIGEST_STEP);
    sluice_status status = block ? SLUICE_OK : pf_fail_memory(err);

    pf_sha256_add(stream, &source->size, sizeof source->size);
    for (uint64_t at = 0; at < source->size && status == SLUICE_OK; at += DIGEST_STEP) {
        size_t length = source->size - at < DIGEST_STEP ? (size_t)(source->size - at) : DIGEST_STEP;
        status = wk_source_read(source, at, block, length, err);
        pf_xxh128 digest = pf_xxh128_of(block, status == SLUICE_OK ? length : 0);
        pf_sha256_add(stream, &digest, sizeof digest);
    }
    free(block);
    return status;
}

/* Without an inferred plan, which depends on the types that the first attempt has added. */
static sluice_status digest_request(const imp_job *job, pf_sha256 *ret_digest, sluice_error *err)
{
    static const char *const ignored[] = {"op-id", "workers", "memory", "message", "rejects"};
    op_call request = {.op = job->call->op};
    pf_sha256_stream *stream = NULL;
    pf_buffer text = {0};
    st_json json;

    memcpy(request.values, job->call->values, sizeof request.values);
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        op_set(&request, ignored[i])->given = false;
    PF_TRY(pf_sha256_begin(&stream, err));
    st_json_begin(&json, &text);
    op_request_encode(&request, &json);
    sluice_status status = st_json_end(&json, true, err);
    pf_sha256_add(stream, text.data, text.length);
    pf_buffer_free(&text);
    if (job->entries)
        pf_sha256_add(stream, job->plan.data, job->plan.length);
    for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++)
        status = digest_source(stream, &job->tables[i].input.source, err);
    *ret_digest = pf_sha256_end(stream);
    return status;
}

static sluice_status merge_branch(imp_job *job, const char *branch, co_merge_result *merged, sluice_error *err)
{
    const co_load_options *options = &job->options;
    wk_executor executor = op_executor(job->call);
    co_merge_options merge = {.source = branch,
                              .into = options->branch,
                              .operation = options->operation,
                              .request = pf_id_is_nil(&options->operation) ? NULL : &job->digest,
                              .if_head = options->if_head,
                              .message = options->message};

    return co_merge(job->call->graph, &merge, &executor, merged, err);
}

static bool is_repeatable(const imp_job *job)
{
    return job->base && !pf_id_is_nil(&job->options.operation) && !job->options.create_branch && !job->options.dry_run;
}

/* Finds the result of another attempt that added types. One that added none was a load, which finds its own. */
static sluice_status find_earlier_merge(imp_job *job, co_load_result *result, sluice_error *err)
{
    co_merge_result merged = {0};
    co_fate fate = {0};

    PF_TRY(co_find_fate(job->call->graph, op_branch(job->call), &job->options.operation, &fate, err));
    sluice_status status = fate.committed ? merge_branch(job, "import-repeated", &merged, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        result->receipt = merged.receipt;
    co_merge_result_free(&merged);
    if (status != SLUICE_IDEMPOTENCY_CONFLICT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status publish_branch(imp_job *job, const char *branch, co_load_result *result, sluice_error *err)
{
    const co_load_options *options = &job->options;
    co_merge_result merged = {0};
    co_branch_receipt created;

    if (options->create_branch)
        return co_branch_create(job->call->graph,
                                &(co_branch_request){.name = options->branch, .from = branch, .operation = pf_id_new()},
                                &created, err);
    sluice_status status = merge_branch(job, branch, &merged, err);
    merged.receipt.inserted = result->receipt.inserted;
    merged.receipt.updated = result->receipt.updated;
    merged.receipt.deleted = result->receipt.deleted;
    result->receipt = merged.receipt;
    co_merge_result_free(&merged);
    return status;
}

/* The attempts of one operation share the first BRANCH_PREFIX characters. Each has its own name, so that none can
 * merge the unfinished branch of another. */
static void name_branch(const imp_job *job, char name[BRANCH_BYTES])
{
    pf_id id = pf_id_new();

    if (is_repeatable(job)) {
        const char *target = op_branch(job->call);
        const pf_sha256 parts[] = {pf_sha256_of(&job->options.operation, sizeof(pf_id)),
                                   pf_sha256_of(target, strlen(target))};
        memcpy(id.bytes, pf_sha256_of(parts, sizeof parts).bytes, 8);
    }
    memcpy(name, "import-", sizeof "import-");
    pf_id_text(&id, name + strlen(name));
}

static void delete_branch(op_call *call, const char *name)
{
    co_branch_request request = {.name = name, .operation = pf_id_new()};
    co_branch_receipt receipt;
    sluice_error error = {0};

    sluice_status status = co_branch_delete(call->graph, &request, &receipt, &error);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND)
        op_note(call, "the temporary branch %s remains: %s", name, error.text);
}

typedef struct sibling_branches {
    char like[BRANCH_BYTES];
    pf_buffer names; /* of BRANCH_BYTES each */
} sibling_branches;

static sluice_status add_sibling(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    sibling_branches *found = context;

    (void)incarnation;
    if (!name || strlen(name) + 1 != BRANCH_BYTES || strncmp(name, found->like, BRANCH_PREFIX) != 0)
        return SLUICE_OK;
    return pf_buffer_append(&found->names, name, BRANCH_BYTES, err);
}

/* Once the operation has committed, its other attempts are dead or have nothing left to do. */
static void delete_siblings(imp_job *job)
{
    sibling_branches found = {0};
    sluice_error error = {0};

    name_branch(job, found.like);
    if (st_ref_list(job->call->graph, add_sibling, &found, &error) != SLUICE_OK)
        op_note(job->call, "the temporary branch of an earlier attempt may remain: %s", error.text);
    for (size_t at = 0; at < found.names.length; at += BRANCH_BYTES)
        delete_branch(job->call, (const char *)found.names.data + at);
    pf_buffer_free(&found.names);
}

static sluice_status load_new_types(imp_job *job, co_load_result *result, sluice_error *err)
{
    op_call *call = job->call;
    char name[BRANCH_BYTES], head[PF_ID_TEXT];
    co_branch_request branch = {.name = name, .from = head, .operation = pf_id_new()};
    co_branch_receipt receipt;

    if (job->options.create_branch && (op_given(call, "op-id") || op_given(call, "if-head"))) {
        pf_fail(err, SLUICE_USAGE, "%s, which rules out --create-branch on a host or with --op-id or --if-head",
                imp_evolves(job) ? "--evolve must rewrite rows" : "this import adds types to the graph");
        pf_hint(err, "create the branch first");
        return SLUICE_USAGE;
    }
    name_branch(job, name);
    pf_id_text(&job->base_commit, head); /* the plan's schema would undo a later schema change */
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(co_branch_create(call->graph, &branch, &receipt, err));
    sluice_status status = load_branch(job, name, result, err);
    if (status != SLUICE_OK && err)
        err->committed = err->acknowledged = SLUICE_FALSE;
    if (status == SLUICE_OK && !job->options.dry_run)
        status = publish_branch(job, name, result, err);
    delete_branch(call, name);
    if (status == SLUICE_OK || !is_repeatable(job))
        return status;
    co_load_result earlier = {0}; /* a concurrent attempt may have committed, and deleted this one's branch */
    if (find_earlier_merge(job, &earlier, NULL) != SLUICE_OK || !earlier.receipt.repeated)
        return status;
    pf_error_clear(err);
    co_load_result_free(result);
    *result = earlier;
    return SLUICE_OK;
}

/* The report then follows them, so that it does not scroll away. */
static bool prints_rejects(const imp_job *job)
{
    return job->options.skip_bad_rows && !job->options.rejects_path;
}

/* Lists the keyless types among the inputs that have rows: an insert cannot tell those from the new ones. */
static sluice_status find_keyless(imp_job *job, bool *ret_any, const char **ret_filled, sluice_error *err)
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
        *ret_any |= loaded;
        if (loaded && known)
            status = st_snapshot_count(snapshot, known, &rows, err);
        if (rows && strlen(*ret_filled) < NAMES_SHOWN)
            *ret_filled = imp_format(job, "%s%s%s", *ret_filled, **ret_filled ? ", " : "", type->name);
    }
    st_snapshot_close(snapshot);
    return status;
}

/* Inference makes 007 a string. A number that the graph already has cannot become one, so the loader refuses the value. */
static sluice_status refuse_codes(imp_job *job, sluice_error *err)
{
    const size_t count = ST_SCHEMA_PROPERTIES_MAX + 3; /* with endpoints and row id */
    co_load_input *inputs = (void *)job->inputs.data;
    uint8_t *columns;

    if (!imp_evolves(job))
        return SLUICE_OK;
    IMP_NEW(job, columns, count);
    memset(columns, WK_NO_CODES, count);
    for (uint32_t i = 0; i < job->options.input_count; i++)
        if (st_schema_find(job->base, inputs[i].type))
            inputs[i].remap.inferred = columns;
    return SLUICE_OK;
}

/* The loader's hint does not know the flags of an import. */
static void offer_to_create_nodes(imp_job *job, sluice_error *err)
{
    if (err && job->call->op == &op_import_def && job->inference && !op_given(job->call, "create-nodes") &&
        strstr(err->text, "there is no "))
        pf_hint(err, "%s",
                imp_format(job, "--create-nodes makes the missing nodes; otherwise %s",
                           err->hint[0] ? err->hint : "add them to the input"));
}

/* Loads under job->schema, which may differ from the graph's. */
static sluice_status load_with_schema(imp_job *job, co_load_result *result, sluice_error *err)
{
    bool needs_branch = job->schema->type_count > job->base->type_count;

    PF_TRY(refuse_codes(job, err));
    if (imp_evolves(job))
        PF_TRY(imp_find_steps(job, &needs_branch, err));
    if (needs_branch)
        return load_new_types(job, result, err);
    PF_TRY(op_load_run(job->call, &job->options, result, err));
    imp_summarize(job, job->schema->type_count > job->base->type_count ? job->call->path : NULL, job->options.branch,
                  result);
    return SLUICE_OK;
}

static sluice_status load_existing_graph(imp_job *job, co_load_result *result, sluice_error *err)
{
    static const char overwrite[] = "--mode overwrite replaces all rows of the imported types, whatever their source, "
                                    "and --mode sync writes only the differences";
    const char *filled = "", *spared = NULL;
    bool keyless = false;
    sluice_status status;

    if (job->options.mode != CO_LOAD_OVERWRITE && job->options.mode != CO_LOAD_SYNC)
        PF_TRY(find_keyless(job, &keyless, &filled, err));
    PF_TRY(imp_check_links(job, err));
    PF_TRY(imp_check_labels(job, &spared, err));
    status = load_with_schema(job, result, err);
    if (status == SLUICE_CONSTRAINT_ENDPOINT)
        offer_to_create_nodes(job, err);
    if (status == SLUICE_OK && spared)
        op_note(job->call, "warning: %s", spared);
    if (status == SLUICE_OK && filled[0] && !result->receipt.repeated)
        op_note(job->call, "warning: rows are added to those of %s, where no key detects duplicates; %s", filled,
                overwrite);
    if (status != SLUICE_KEY_CONFLICT || !keyless || !err || !err->hint[0])
        return status;
    bool offers_modes = strstr(err->hint, "--mode upsert"); /* it is refused, and skipping adds keyless rows again */
    if (filled[0])
        pf_hint(err, "%s; %s", offers_modes ? imp_format(job, "no key detects duplicates in %s", filled) : err->hint,
                overwrite);
    else if (offers_modes)
        pf_hint(err, "--on-error skip keeps the existing rows and loads the others");
    return status;
}

/* Of `load --evolve`. Most inputs fit the schema, so instead of a sample it tries them as they are. */
static sluice_status attempt_load(imp_job *job, bool sample, co_load_result *result, sluice_error *err)
{
    job->sampled = sample && job->base;
    if (sample || !job->base) {
        PF_TRY(refuse_codes(job, err));
        return op_load_run(job->call, &job->options, result, err);
    }
    PF_TRY(imp_infer(job, false, err));
    PF_TRY(imp_plan_bind(job, err));
    if (job->schema->type_count > job->base->type_count)
        imp_report(job);
    return load_with_schema(job, result, err);
}

static sluice_status attempt(imp_job *job, bool sample, co_load_result *result, sluice_error *err)
{
    imp_forget_steps(job);
    if (job->as_loaded)
        return attempt_load(job, sample, result, err);
    if (!job->entries)
        PF_TRY(imp_decide(job, sample, err));
    PF_TRY(imp_plan_bind(job, err));
    PF_TRY(imp_split(job, err));
    if (!job->entries && !prints_rejects(job))
        imp_report(job);
    if (job->base)
        return load_existing_graph(job, result, err);
    return job->call->op == &op_import_def ? load_new_graph(job, result, err)
                                           : op_load_run(job->call, &job->options, result, err); /* it fails */
}

static sluice_status attempt_again(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (job->call->owns_process)
        pf_release_interrupts();
    pf_error_clear(err);
    co_load_result_free(result);
    return attempt(job, false, result, err);
}

static void put_steps(const imp_job *job, const co_load_result *result, st_json *json)
{
    op_put_array(json, "schema_changes");
    for (uint32_t i = 0; i < job->steps.count && !result->receipt.repeated; i++) {
        st_json_object(json);
        op_put_step(json, &job->steps.steps[i]);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static sluice_status import(imp_job *job, co_load_result *result, sluice_error *err)
{
    op_call *call = job->call;
    /* With these options the load would skip what contradicts a sample, not fail. */
    bool sample = !job->options.skip_bad_rows && !job->options.ignore_unknown && !imp_may_round(job) &&
                  (job->base || can_draft(call->path));
    if (is_repeatable(job)) {
        PF_TRY(digest_request(job, &job->digest, err));
        PF_TRY(op_open(call, PF_WRITE, err));
        PF_TRY(find_earlier_merge(job, result, err));
    }
    if (result->receipt.repeated) {
        delete_siblings(job);
        return op_load_report(call, result, err);
    }
    sluice_status status = attempt(job, sample, result, err);

    if (job->sampled &&
        (status == SLUICE_USAGE || sluice_status_exit(status) == sluice_status_exit(SLUICE_INPUT_SYNTAX))) {
        if (!job->as_loaded)
            op_on_info(call, "the first rows do not settle the plan; reading all rows");
        status = attempt_again(job, result, err);
    }
    for (unsigned tries = 1; status == SLUICE_READ_SET_CHANGED && job->options.evolved && !op_given(call, "if-head") &&
                             tries < EVOLVE_TRIES;
         tries++) {
        imp_forget_steps(job);
        PF_TRY(imp_read_base(job, err));
        status = attempt_again(job, result, err);
    }
    if (status == SLUICE_CONSTRAINT_TYPE && imp_evolves(job) && err && !strstr(err->hint, "schema apply"))
        pf_hint(err, "%s",
                imp_format(job, "%s%sif the value is right, change the property's type with `schema apply`", err->hint,
                           err->hint[0] ? "; " : ""));
    PF_TRY(status);
    if (is_repeatable(job))
        delete_siblings(job);
    if (prints_rejects(job) && !job->as_loaded)
        imp_report(job);
    if (job->summary)
        op_on_info(call, job->summary);
    call->receipt = result->receipt;
    if (!job->base && !job->options.dry_run)
        PF_TRY(op_note_filesystem(call, err));
    st_json *json = op_load_begin_report(call, result);
    if (call->op == &op_import_def)
        imp_put_summary(job, json);
    if (op_given(call, "evolve"))
        put_steps(job, result, json);
    return op_end(call, err);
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
    if (status == SLUICE_OK)
        status = op_given(call, "plan-out") ? write_plan(&job, err) : import(&job, &result, err);
    co_load_result_free(&result);
    imp_close(&job);
    return status;
}

const op_def op_import_def = {.name = "import", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_import};
