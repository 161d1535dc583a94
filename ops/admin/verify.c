/*
 * verify: checks everything that the graph reaches. With CORRUPT the result lists the problems.
 */
#include "store/verify/verify.h"
#include "coord/files/objects.h"
#include "ops/admin/verify_pool.h"
#include "ops/indexes.h"
#include "platform/files/spill.h"
#include "store/state/ledger.h"
#include <stdio.h>
#include <string.h>

static const op_field fields[] = {
    {"quick", 0, OP_FLAG, NULL, "check the structure and header checksums only, not every byte", 0},
    OP_POOL_WORKERS_FIELD,
    OP_OPTIONAL_MEMORY_FIELD,
    {0},
};

typedef struct verifying {
    op_call *call;
    uint64_t problems;
    uint64_t violations; /* those that are no damage */
    char salvage[256];   /* a type whose rows are damaged; "": none */
    bool derived;        /* is anything that `index` makes anew? */
    bool incomplete;     /* a run that `index` replaces without its removal */
    op_index_repairs repairs;
    op_work count;
    bool ledger; /* a run of chosen operation ids is damaged or lost */
    bool ref;    /* a branch ref is damaged or lost */
} verifying;

/* What leads on from a damaged file: keys and indexes are made anew from the rows, rows are salvaged. */
static void note_damaged(verifying *state, const char *object, const char *type)
{
    if (strstr(object, ST_INDEX_FOLDER "/")) /* `repairs` covers it */
        return;
    bool derived = strstr(object, "/keys/") || strstr(object, "/indexes/");
    state->derived |= derived;
    if (!derived && !state->salvage[0])
        (void)snprintf(state->salvage, sizeof state->salvage, "%s", type);
}

static void hint_at_repair(const verifying *state, sluice_error *err)
{
    char word[PF_WORD_BYTES];
    if (state->violations == state->problems)
        pf_hint(err, "no file is damaged: change or delete the listed nodes and relationships with a statement");
    else if (state->salvage[0])
        pf_hint(err,
                "`sluice salvage GRAPH %s --into salvaged` copies the intact rows of a damaged table into a new graph; "
                "or restore a backup",
                pf_word(word, state->salvage));
    else if (state->ledger)
        pf_hint(err, ST_LEDGER_REPAIR_HINT);
    else if (state->incomplete && !state->derived)
        pf_hint(err, "`sluice index GRAPH` replaces the run; repeat that for each branch that lists it");
    else if (state->derived)
        pf_hint(err, "remove the damaged file: `sluice index GRAPH` rebuilds it; older generations lack it until "
                     "`sluice gc GRAPH --keep 1` expires them");
    else if (state->ref)
        pf_hint(err, "restore the file in refs/ from a backup, or write this line to it, for the branch in branches/N: "
                     "{\"format\":\"sluice-ref/1\",\"name\":\"NAME\",\"incarnation\":\"N\"}");
    else if (state->repairs.commands[0])
        pf_hint(err, "run %s%s, or delete the damaged index files: that loses no data", state->repairs.commands,
                state->repairs.incomplete ? " and verify again" : "");
    else
        pf_hint(err, "the damage is listed on standard output: restore a backup, or salvage the intact rows");
}

static sluice_status list_problem(verifying *state, const char *object, const char *type, const char *problem,
                                  sluice_error *err)
{
    state->problems++;
    st_json *json = op_item_begin(state->call);
    op_put_text(json, "object", object);
    st_json_named_text(json, "type", type);
    op_put_text(json, "problem", problem);
    return op_item_end(state->call, err);
}

static sluice_status note_problem(void *context, const char *object, const char *type, const char *problem,
                                  sluice_error *err)
{
    verifying *state = context;
    state->ref |= strcmp(object, "refs") == 0;
    state->ledger |= strstr(object, ST_LEDGER_FOLDER) != NULL;
    if (strcmp(object, ST_VERIFY_RULES) == 0)
        state->violations++;
    else if (type)
        note_damaged(state, object, type);
    return list_problem(state, object, type, problem, err);
}

static sluice_status note_mismatch(void *context, const char *object, const char *type, const char *problem,
                                   sluice_error *err)
{
    verifying *state = context;
    state->incomplete = true;
    return list_problem(state, object, type, problem, err);
}

static sluice_status show_objects(void *context, uint64_t objects, sluice_error *err)
{
    verifying *state = context;
    state->count.done = objects;
    return op_progress(state->call, &state->count, err);
}

/* How many objects there are, about: what nothing names is not checked. */
static sluice_status count_objects(verifying *state, st_graph *graph, sluice_error *err)
{
    co_objects objects = {0};
    if (!state->call->progress)
        return SLUICE_OK;
    sluice_status status = co_objects_list(graph, NULL, &objects, err);
    state->count = (op_work){.unit = "objects", .total = objects.count};
    co_objects_free(&objects);
    return status;
}

static sluice_status run_verify(op_call *call, sluice_error *err)
{
    verifying state = {.call = call};
    st_graph *graph = NULL;
    uint64_t checked = 0;
    bool intact = false;
    PF_TRY(op_limit_memory_if_given(call, err));
    /* A handle of its own: the caches of a long-lived one would hide damage on disk. */
    PF_TRY(op_graph_open(call->path, PF_READ, &graph, err));
    op_list_begin(call, "problems");
    pf_volume_leave_to_parent(st_graph_volume(graph));
    sluice_status status = call->graph && !pf_id_equal(st_graph_id(graph), st_graph_id(call->graph))
                               ? pf_fail(err, SLUICE_NOT_FOUND, "the graph has moved since it was opened")
                               : count_objects(&state, graph, err);
    if (status == SLUICE_OK && !op_given(call, "quick"))
        status = op_verify_in_pool(call, state.count, &intact, &checked, err);
    pf_spill_allow(call->owns_process && op_given(call, "memory")); /* for decompressed columns */
    if (status == SLUICE_OK && !intact)
        status = st_graph_verify_watched(graph, op_given(call, "quick"), note_problem, note_mismatch, show_objects,
                                         &state, &checked, err);
    pf_spill_allow(false);
    if (status == SLUICE_OK)
        status = op_verify_indexes(call, graph, op_given(call, "quick"), note_problem, &state, &checked, &state.repairs,
                                   err);
    st_graph_close(graph);
    PF_TRY(op_hint_at_memory(status, PF_SPILL_HINT, err));
    st_json *json = op_list_end(call);
    op_put_bool(json, "ok", state.problems == 0);
    op_put_number(json, "checked", checked);
    PF_TRY(op_end(call, err));
    if (state.problems == 0)
        return SLUICE_OK;
    call->explained = true;
    pf_fail(err, SLUICE_CORRUPT, "%llu problem%s found", (unsigned long long)state.problems,
            state.problems == 1 ? " was" : "s were");
    if (state.violations == state.problems)
        pf_details(err, "{\"only\":\"rules\"}");
    hint_at_repair(&state, err);
    return SLUICE_CORRUPT;
}

const op_def op_verify_def = {.name = "verify", .fields = fields, .run = run_verify};
