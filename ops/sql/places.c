/* See places.h. */
#include "ops/sql/places.h"
#include "platform/array.h"
#include "store/read/place.h"

typedef struct sql_pin {
    struct sql_pin *next;
    st_snapshot *snapshot;
    char branch[ST_PLACE_BYTES]; /* of which it is the head; empty: it was opened by `commit` */
    st_reach commit;
} sql_pin;

/* Takes the snapshot over. */
static sluice_status add_pin(sql_session *session, sql_pin pin, st_snapshot **ret_snapshot, sluice_error *err)
{
    sql_pin *added = malloc(sizeof *added);
    if (!added) {
        st_snapshot_close(pin.snapshot);
        return pf_fail_memory(err);
    }
    *added = pin;
    added->next = session->pins;
    session->pins = added;
    *ret_snapshot = pin.snapshot;
    return SLUICE_OK;
}

void sql_close_places(sql_session *session)
{
    for (sql_pin *pin; (pin = session->pins); free(pin)) {
        session->pins = pin->next;
        st_snapshot_close(pin->snapshot);
    }
}

static sluice_status open_head(sql_session *session, const char *branch, st_snapshot **ret_snapshot, sluice_error *err)
{
    sql_pin pin = {0};
    PF_TRY(st_place_check_name(branch, err));
    for (const sql_pin *each = session->pins; each; each = each->next)
        if (each->branch[0] && strcmp(each->branch, branch) == 0) {
            *ret_snapshot = each->snapshot;
            return SLUICE_OK;
        }
    PF_TRY(st_snapshot_open(session->call->graph, branch, NULL, &pin.snapshot, err));
    memcpy(pin.branch, branch, strnlen(branch, sizeof pin.branch - 1));
    return add_pin(session, pin, ret_snapshot, err);
}

static sluice_status open_commit(sql_session *session, st_reach commit, st_snapshot **ret_snapshot, sluice_error *err)
{
    sql_pin pin = {.commit = commit};
    for (const sql_pin *each = session->pins; each; each = each->next)
        if (each->commit.incarnation == commit.incarnation && each->commit.generation == commit.generation &&
            each->commit.index == commit.index) {
            *ret_snapshot = each->snapshot;
            return SLUICE_OK;
        }
    PF_TRY(st_snapshot_open_commit(session->call->graph, &commit, &pin.snapshot, err));
    return add_pin(session, pin, ret_snapshot, err);
}

/* The snapshot that `head` means. */
static sluice_status open_base(sql_session *session, sql_place place, st_snapshot **ret_snapshot, sluice_error *err)
{
    const op_call *call = session->call;
    if (place.branch)
        return open_head(session, place.branch, ret_snapshot, err);
    *ret_snapshot = call->snapshot;
    return place.with_history ? st_place_check_history(call->graph, op_text(call, "at"), err) : SLUICE_OK;
}

static sluice_status count_back(sql_session *session, sql_place place, uint64_t steps, st_snapshot **ret_snapshot,
                                sluice_error *err)
{
    st_graph *graph = session->call->graph;
    st_log *log = NULL;
    place.with_history |= steps > 0;
    PF_TRY(open_base(session, place, ret_snapshot, err));
    if (steps == 0)
        return SLUICE_OK;
    const st_view *base = st_snapshot_view(*ret_snapshot);
    st_reach commit = {base->incarnation, base->generation, base->index};
    PF_TRY(st_graph_log(graph, commit.incarnation, &log, err));
    PF_TRY(st_place_step_back(graph, log, steps, &commit.generation, &commit.index, err));
    return open_commit(session, commit, ret_snapshot, err);
}

/* A place that does not depend on a head. */
static sluice_status open_fixed(sql_session *session, sql_place place, st_snapshot **ret_snapshot, sluice_error *err)
{
    st_graph *graph = session->call->graph;
    st_snapshot *base = NULL;
    st_log *log = NULL;
    st_reach commit = {0};
    if (place.with_history)
        PF_TRY(st_place_check_history(graph, place.at, err));
    PF_TRY(open_base(session, (sql_place){.branch = place.branch}, &base, err));
    PF_TRY(st_graph_log(graph, st_snapshot_branch(base), &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_place_find(graph, &log, place.at, &commit.generation, &commit.index, err));
    commit.incarnation = st_log_incarnation(log);
    return open_commit(session, commit, ret_snapshot, err);
}

sluice_status sql_refuse_null(const char *function, const char *parameter, sluice_error *err)
{
    return pf_fail(err, SLUICE_USAGE, "the parameter %s of %s is NULL", parameter, function);
}

sluice_status sql_open_place(sql_session *session, sql_place place, st_snapshot **ret_snapshot, sluice_error *err)
{
    st_origin origin;
    sluice_error as_branch = {0};
    if (!place.at)
        return open_base(session, place, ret_snapshot, err);
    const sluice_status status = st_place_find_origin(session->call->graph, place.at, &origin, err);
    if (status == SLUICE_USAGE)
        return op_end_place_or_branch(session->call->graph, place.at,
                                      open_head(session, place.at, ret_snapshot, &as_branch), &as_branch, err);
    PF_TRY(status);
    if (origin.kind == ST_ORIGIN_BRANCH)
        return count_back(session, (sql_place){.branch = origin.text}, origin.steps, ret_snapshot, err);
    if (origin.kind == ST_ORIGIN_LITERAL && strcmp(origin.text, "head") == 0)
        return count_back(session, place, origin.steps, ret_snapshot, err);
    return open_fixed(session, place, ret_snapshot, err);
}
