/*
 * import, and a load with --evolve, --plan or a linked column: the steps in order, and the rule for starting again.
 *
 *   detect   imp_open finds the syntax of each file, once
 *   decide   inference, which alone may guess. Its result is the plan
 *   execute  extraction and the load follow that plan
 *
 * An *attempt* runs the steps from `decide` on. A failed one has stored nothing, so the next starts afresh. Conflicts within the
 * load are the write protocol's business (coord/write.c).
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/infer/infer.h"
#include "ops/input/rdf/rdf.h"
#include "ops/table.h"
#include "ops/write/import_steps.h"
#include "ops/write/inputs.h"
#include "ops/write/schema.h"
#include "platform/process/watch.h"
#include "platform/reason.h"
#include "store/bucket/bucket.h"

#define CONFLICTS_MAX 32u /* after which an import gives up, unless each has left fewer nodes to create */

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
    {"open", 0, OP_FLAG, NULL, "let statements add labels and properties to the new graph", 0},
    {"shared-types", 0, OP_FLAG, NULL, "like --open, but labels share tables: for many sets of labels", 0},
    {0},
};

typedef enum import_kind {
    TABLES,  /* an import of tables, or a load with --evolve and --plan */
    TRIPLES, /* an import of RDF */
    COLUMNS, /* a load with --evolve alone, or adds_columns: the inputs stay as they are, and the schema grows */
    PLANNED, /* a load with --plan alone */
    LINKED,  /* a load with neither, whose inputs have the column of a link */
    KINDS
} import_kind;

typedef struct import_run {
    imp_job *job;
    co_load_result *result;
    import_kind kind;
    bool samples;    /* inference may read only the first rows */
    bool is_refused; /* for a doubt that preceded all decisions */
    bool is_done;    /* a step has produced the result, so the others are skipped */

    /* Of earlier attempts */
    sluice_error failure; /* the last */
    size_t warnings;      /* the mark before the first */
    uint64_t reported;    /* the hash of the plan that was last reported, or 0 */
    unsigned conflicts;
    uint64_t missing_nodes;
} import_run;

typedef sluice_status step_fn(import_run *run, sluice_error *err);

/* ---- conditions ---- */

bool imp_blames_input(sluice_status status, const sluice_error *err)
{
    if (pf_error_is(err, PF_REASON_STRICT))
        return false;
    return status == SLUICE_USAGE || sluice_status_exit(status) == sluice_status_exit(SLUICE_INPUT_SYNTAX);
}

bool imp_detects_misfits(const imp_job *job)
{
    return !job->options.skip_bad_rows && !job->options.ignore_unknown && !imp_may_round(job) && !job->retypes;
}

bool imp_loads_once(const imp_job *job)
{
    return job->base && st_graph_mode(job->graph) != ST_MODE_OPTIMISTIC;
}

void imp_forget_failure(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (job->call->owns_process)
        pf_release_interrupts();
    pf_error_clear(err);
    co_load_result_free(result);
}

void imp_choose_record(imp_job *job, co_load_annotate_fn *remember)
{
    job->options.annotate = job->call->op == &op_import_def ? remember : NULL;
    job->options.annotate_context = job;
}

/* Skipped rows that are printed would scroll the report away, so it follows them. */
static bool reports_after_rejects(const imp_job *job)
{
    return job->options.skip_bad_rows && !job->options.rejects_path;
}

/* ---- the steps ---- */

static sluice_status fail_as_before(const import_run *run, sluice_error *err)
{
    if (err)
        *err = run->failure;
    return run->failure.code;
}

static sluice_status find_receipt(import_run *run, sluice_error *err)
{
    return imp_identify(run->job, err);
}

static sluice_status decide_and_compare(imp_job *job, bool samples, sluice_error *err)
{
    PF_TRY(imp_decide(job, samples, err));
    return job->inference ? imp_compare_with_record(job->inference, err) : SLUICE_OK;
}

static sluice_status decide_tables(import_run *run, sluice_error *err)
{
    return run->job->entries ? SLUICE_OK : decide_and_compare(run->job, run->samples, err);
}

/* After a key conflict, the plan is worth loading only if another writer has inserted some of its missing nodes. */
static sluice_status decide_triples(import_run *run, sluice_error *err)
{
    PF_TRY(rdf_plan(run->job, err));
    run->is_done = run->failure.code == SLUICE_KEY_CONFLICT && run->job->missing_nodes >= run->missing_nodes;
    return run->is_done ? fail_as_before(run, err) : SLUICE_OK;
}

static sluice_status decide_columns(import_run *run, sluice_error *err)
{
    return imp_decide_growth(run->job, run->samples, run->result, &run->is_done, err);
}

static sluice_status bind_plan(import_run *run, sluice_error *err)
{
    return imp_plan_bind(run->job, err);
}

/* The plan of a load is to read each file as it is. */
static sluice_status map_as_given(import_run *run, sluice_error *err)
{
    imp_job *job = run->job;

    if (run->kind == LINKED) {
        st_schema_free(job->schema);
        job->schema = st_schema_share(job->base);
    }
    PF_TRY(imp_digest_inputs(job, err));
    return imp_map_as_given(job, err);
}

static sluice_status extract_rows(import_run *run, sluice_error *err)
{
    PF_TRY(imp_add_link_mappings(run->job, err));
    return imp_split(run->job, err);
}

/* The types may still have to grow, so these steps follow the decision. */
static sluice_status extract_linked_rows(import_run *run, sluice_error *err)
{
    if (!run->job->meets_links)
        return SLUICE_OK;
    PF_TRY(map_as_given(run, err));
    return extract_rows(run, err);
}

static sluice_status guard_values(import_run *run, sluice_error *err)
{
    return imp_guard_values(run->job, run->job->schema, err);
}

static sluice_status raise_doubts(op_call *call, const void *run, sluice_error *err)
{
    (void)call, (void)err;
    imp_report(((const import_run *)run)->job);
    return SLUICE_OK;
}

/* Only all rows can justify the refusal of a decision. The load refuses it, by the warnings of the report. */
static sluice_status report_tables(import_run *run, sluice_error *err)
{
    imp_job *job = run->job;
    const uint64_t plan = pf_xxh64_of(job->plan.data, job->plan.length) | 1;

    if (job->entries || plan == run->reported)
        return SLUICE_OK;
    const bool is_doubtful = op_warnings_try(job->call, raise_doubts, run, NULL) != SLUICE_OK;
    if (is_doubtful && !run->is_refused)
        PF_TRY(imp_need_all_rows(job, err));
    if (is_doubtful || !reports_after_rejects(job))
        imp_report(job);
    run->reported = plan;
    return SLUICE_OK;
}

static sluice_status report_triples(import_run *run, sluice_error *err)
{
    (void)err;
    if (run->failure.code != SLUICE_KEY_CONFLICT)
        rdf_report(run->job);
    return SLUICE_OK;
}

static sluice_status report_columns(import_run *run, sluice_error *err)
{
    (void)err;
    if (run->job->schema->type_count > run->job->base->type_count) {
        imp_report(run->job);
        return SLUICE_OK;
    }
    imp_report_point_maps(run->job);
    imp_report_findings(run->job);
    return SLUICE_OK;
}

static sluice_status move_links(import_run *run, sluice_error *err)
{
    imp_choose_record(run->job, imp_remember_mapped);
    if (!run->job->base || (run->kind == COLUMNS && !run->job->meets_links))
        return SLUICE_OK;
    return imp_check_links(run->job, err);
}

static sluice_status load_or_create(import_run *run, sluice_error *err)
{
    imp_job *job = run->job;

    if (job->base)
        return imp_load_existing_graph(job, run->result, err);
    if (job->call->op == &op_import_def)
        return imp_load_new_graph(job, run->result, err);
    return op_load_run(job->call, &job->options, run->result, err); /* it reports that there is no graph */
}

static sluice_status load_and_evolve(import_run *run, sluice_error *err)
{
    return imp_load_with_schema(run->job, run->result, err);
}

static sluice_status load_as_planned(import_run *run, sluice_error *err)
{
    return imp_load_split(run->job, run->result, err);
}

/* clang-format off */
static step_fn *const steps[][KINDS] = {
    /* TABLES         TRIPLES         COLUMNS              PLANNED          LINKED */
    {find_receipt,   find_receipt,   find_receipt,        NULL,            NULL},            /* a retry may end here */
    {decide_tables,  decide_triples, decide_columns,      NULL,            NULL},            /* the plan */
    {bind_plan,      NULL,           bind_plan,           bind_plan,       map_as_given},    /* its schema and mappings */
    {extract_rows,   NULL,           extract_linked_rows, extract_rows,    extract_rows},    /* the loader's inputs */
    {guard_values,   NULL,           guard_values,        NULL,            NULL},            /* values that must be refused */
    {report_tables,  report_triples, report_columns,      NULL,            NULL},            /* the decisions and warnings */
    {move_links,     NULL,           move_links,          move_links,      move_links},      /* the edges that an upsert replaces */
    {load_or_create, load_or_create, load_and_evolve,     load_as_planned, load_as_planned}, /* one commit */
};
/* clang-format on */

static sluice_status run_attempt(import_run *run, sluice_error *err)
{
    imp_forget_steps(run->job);
    imp_forget_moves(run->job);
    imp_forget_reads(run->job);
    run->is_done = false;
    for (size_t i = 0; i < sizeof steps / sizeof *steps && !run->is_done; i++)
        if (steps[i][run->kind])
            PF_TRY(steps[i][run->kind](run, err));
    return SLUICE_OK;
}

/* ---- starting again ---- */

static bool contradicts_sample(const import_run *run)
{
    return run->samples && run->job->sampled && imp_blames_input(run->failure.code, &run->failure);
}

/* An import keeps its base, so that its values are checked against a type that is new to it. */
static sluice_status read_all_rows(import_run *run, sluice_error *err)
{
    run->samples = false;
    run->reported = 0;
    op_warnings_withdraw(run->job->call, run->warnings);
    if (run->kind == COLUMNS)
        return imp_read_base(run->job, err);
    op_on_info(run->job->call, "the first rows are not enough to infer the types; reading all rows");
    return SLUICE_OK;
}

static bool meets_new_graph(const import_run *run)
{
    return run->failure.code == SLUICE_ALREADY_EXISTS && !run->job->base;
}

static sluice_status enter_new_graph(import_run *run, sluice_error *err)
{
    run->samples = false;
    run->reported = 0;
    op_warnings_withdraw(run->job->call, run->warnings);
    PF_TRY(imp_read_base(run->job, err));
    return run->job->base ? imp_check_opening(run->job, err) : fail_as_before(run, err);
}

static bool has_stale_reads(const import_run *run)
{
    return pf_error_is(&run->failure, PF_REASON_STALE_INPUT) && pf_id_is_nil(&run->job->options.if_head);
}

/* Parallel imports may each create some of the same nodes. An attempt that has fewer to create than the last has made
 * progress, so it does not count as a conflict. */
static sluice_status read_graph_again(import_run *run, sluice_error *err)
{
    imp_job *job = run->job;

    run->conflicts += job->missing_nodes >= run->missing_nodes;
    run->missing_nodes = job->missing_nodes;
    if (run->conflicts == CONFLICTS_MAX)
        return fail_as_before(run, err);
    return job->graph ? st_bucket_refresh(st_graph_volume(job->graph), err) : SLUICE_OK;
}

/* The load has named the rows that it skips, from which the attempt may have made edges. */
static bool skips_other_rows(const import_run *run)
{
    return pf_error_is(&run->failure, PF_REASON_STALE_INPUT) && run->job->options.skipped;
}

/* A retry cannot tell which inputs the last attempt had, so the receipt gets the digest of the files. */
static sluice_status leave_out_skipped_rows(import_run *run, sluice_error *err)
{
    PF_TRY(imp_take_skipped_rows(run->job, err));
    if (!run->job->repeats)
        PF_TRY(imp_digest_inputs(run->job, err));
    return read_graph_again(run, err);
}

/* Another import may have chosen other names or column types, or inserted a resource that is only an endpoint here. */
static bool meets_other_triples(const import_run *run)
{
    const imp_job *job = run->job;

    if (run->kind != TRIPLES || run->is_done)
        return false;
    if (run->failure.code == SLUICE_KEY_CONFLICT)
        return job->base && job->options.mode == CO_LOAD_INSERT && job->missing_nodes > 0;
    return run->failure.code == SLUICE_READ_SET_CHANGED && pf_id_is_nil(&job->options.if_head);
}

static sluice_status read_schema_again(import_run *run, sluice_error *err)
{
    PF_TRY(read_graph_again(run, err));
    imp_forget_steps(run->job);
    return imp_read_base(run->job, err);
}

/* A parallel import may have given an empty column another type than this attempt has planned for. */
static bool meets_evolved_schema(const import_run *run)
{
    imp_job *job = run->job;
    st_snapshot *present = NULL;
    pf_sha256 planned;

    const bool misfits = run->failure.code == SLUICE_INPUT_SYNTAX || run->failure.code == SLUICE_CONSTRAINT_TYPE;
    if (run->kind != TABLES || !imp_evolves(job) || job->repeats || !pf_id_is_nil(&job->options.if_head) || !misfits)
        return false;
    if (st_schema_identity(job->base, &planned, NULL) != SLUICE_OK || imp_snapshot(job, &present, NULL) != SLUICE_OK)
        return false; /* the attempt's own failure is reported */
    const bool has_changed = !pf_sha256_equal(&planned, &st_snapshot_view(present)->schema_identity);
    st_snapshot_close(present);
    return has_changed;
}

static sluice_status infer_again(import_run *run, sluice_error *err)
{
    run->reported = 0;
    op_warnings_withdraw(run->job->call, run->warnings);
    PF_TRY(read_schema_again(run, err));
    return imp_find_provisional(run->job, err);
}

/* The first row that applies to a failure prepares the next attempt, or fails. */
static const struct restart {
    bool (*applies)(const import_run *run);
    step_fn *prepare;
} restarts[] = {
    {contradicts_sample, read_all_rows},      {meets_new_graph, enter_new_graph},
    {meets_other_triples, read_schema_again}, {skips_other_rows, leave_out_skipped_rows},
    {has_stale_reads, read_graph_again},      {meets_evolved_schema, infer_again},
};

static const struct restart *find_restart(const import_run *run)
{
    for (const struct restart *restart = restarts; restart < restarts + sizeof restarts / sizeof *restarts; restart++)
        if (restart->applies(run))
            return restart;
    return NULL;
}

static sluice_status run_attempts(import_run *run, sluice_error *err)
{
    run->warnings = op_warnings_mark(run->job->call);
    run->is_refused = op_warnings_check(run->job->call, NULL) != SLUICE_OK;
    run->missing_nodes = UINT64_MAX;
    for (;;) {
        sluice_error failure = {0};
        const sluice_status status = run_attempt(run, &failure);
        imp_forget_reads(run->job);
        if (status == SLUICE_OK)
            return SLUICE_OK;
        run->failure = failure;
        run->failure.code = status;
        const struct restart *restart = find_restart(run);
        if (!restart)
            return fail_as_before(run, err);
        imp_forget_failure(run->job, run->result, err);
        PF_TRY(restart->prepare(run, err));
    }
}

static sluice_status plan_and_load(imp_job *job, co_load_result *result, sluice_error *err)
{
    import_run run = {job, result, .kind = job->as_loaded ? COLUMNS : TABLES};

    if (job->has_triples)
        run.kind = TRIPLES;
    run.samples = imp_detects_misfits(job) && !imp_loads_once(job) && (job->base || imp_can_draft(job->call->path));
    if (job->meets_links) /* its first attempt would load the inputs without the edges */
        run.samples = false;
    const sluice_status status = run_attempts(&run, err);
    if (!imp_blames_input(status, err) || !job->repeats || !job->options.request)
        return status;
    pf_error_clear(err); /* the inputs fitted the graph when they were committed */
    job->inference = NULL;
    return imp_repeat(job, result, err);
}

sluice_status op_load_planned(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (job->options.skip_bad_rows) /* see leave_out_skipped_rows */
        PF_TRY(imp_identify(job, err));
    return run_attempts(&(import_run){job, result, .kind = PLANNED}, err);
}

sluice_status op_load_linked(imp_job *job, co_load_result *result, sluice_error *err)
{
    job->adds_columns = job->base->open && imp_names_only_types(job);
    if (job->adds_columns)
        PF_TRY(imp_find_provisional(job, err));
    job->adds_columns &= job->retypes || (!job->options.ignore_unknown && imp_has_new_columns(job));
    if (!job->adds_columns)
        return run_attempts(&(import_run){job, result, .kind = LINKED}, err);
    PF_TRY(imp_digest_inputs(job, err));
    return plan_and_load(job, result, err);
}

/* ---- the operations ---- */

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

static void extend_hint(imp_job *job, const char *more, sluice_error *err)
{
    pf_hint(err, "%s", imp_format(job, "%s%s%s", err->hint, err->hint[0] ? "; " : "", more));
}

static void add_hints(imp_job *job, sluice_status status, sluice_error *err)
{
    const bool is_unfit = status == SLUICE_CONSTRAINT_TYPE && err && !pf_error_is(err, PF_REASON_UNFIT_PROPERTY);
    const char *remembered = is_unfit ? imp_describe_remembered_spelling(job) : NULL;

    if (remembered)
        extend_hint(job, remembered, err);
    if (is_unfit && imp_evolves(job))
        extend_hint(job, "if the value is right, change the property's type with `schema apply`", err);
    const imp_named_choice *link = imp_seek_choice(job->choices.named, "link");
    const bool names_label = status == SLUICE_INVALID_NAME && imp_names_label(job);
    if (names_label && job->base && link)
        pf_hint(err, "the link %s needs a type for every input; import the label in a command of its own", link->item);
    else if (names_label)
        pf_hint(err, "%srun `sluice load GRAPH :LABEL=FILE`; or remove the colon to declare a type",
                job->base ? "to load under a label, "
                          : "a label needs an existing graph: create it with `sluice init GRAPH --open`, then ");
    imp_hint_at_links(job, status, err);
    imp_hint_at_guessed_key(job, status, err);
    if (job->rdf && imp_exceeds_max_deleted(job, status, err))
        rdf_hint_at_blank_nodes(job, err);
}

static sluice_status import(imp_job *job, co_load_result *result, sluice_error *err)
{
    op_call *call = job->call;

    PF_TRY(imp_check_opening(job, err));
    PF_TRY(imp_find_provisional(job, err));
    imp_forget_reads(job);
    const sluice_status status = imp_load_by_name(job, plan_and_load, result, err);
    add_hints(job, status, err);
    PF_TRY(status);
    if (reports_after_rejects(job) && !job->as_loaded)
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
        imp_use_copies(&job);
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

    PF_TRY(decide_and_compare(job, false, err));
    imp_report(job);
    PF_TRY(op_warnings_check(call, err));
    PF_TRY(imp_plan_indent(job, &call->document, err));
    if (strcmp(path, "-") == 0 && call->out)
        return pf_output_write(call->out, call->document.data, call->document.length, err);
    PF_TRY(imp_write_file(job, "plan-out", &call->document, err));
    op_put_text(op_begin(call), "plan_file", path);
    op_put_warnings(call);
    return op_end(call, err);
}

static sluice_status run_import(op_call *call, sluice_error *err)
{
    imp_job job = {.call = call};
    co_load_result result = {0};

    for (int i = 0; op_given(call, "plan") && i < op_field_index(call->op, "plan"); i++)
        if (call->values[i].given)
            return pf_fail(err, SLUICE_USAGE, "--%s and --plan cannot be combined", fields[i].name);
    if (op_given(call, "plan-out")) /* it commits nothing, and editing the plan is a way to settle a doubt */
        op_set_number(call, "no-strict", true);
    PF_TRY(op_load_options(call, &job.options, err));
    job.options.index = true;
    job.options.checks_repeats = !op_given(call, "mode");
    sluice_status status = imp_open(&job, true, err);
    /* ex:Person and ex:person are commonly two terms, and the keys of an export were accepted before. */
    job.options.checks_spelling = !job.has_triples && !job.exported && !(job.tables && job.tables[0].schema);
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
