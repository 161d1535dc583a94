/*
 * The stored state of a held load (load_held.h).
 */
#include "adapters/load/parts/load_held.h"
#include "adapters/load/parts/load_parts_impl.h"
#include "coord/files/hold.h"
#include "coord/files/lease.h"
#include "coord/files/objects.h"
#include "coord/gc/gc_bucket.h"
#include "platform/reason.h"
#include "store/format/document.h"
#include <stdio.h>

#define TICKET       "ticket"
#define UNREFERENCED "unreferenced"
#define COMMITTED    "committed"
#define SETTLED      "settled"
#define NAME_BYTES   (PF_ID_TEXT + sizeof ".result")
#define PATH_BYTES   128
#define TEXT_MAX     ((size_t)1 << 30) /* a result has the error of each row that its part skipped */
#define COMMIT_BYTE  1u
#define WAIT_MS      200 /* between checks for cancellation */

/* ---- files of the attempt ---- */

static const char *make_path(const co_held_load *load, const char *name, char ret_path[PATH_BYTES])
{
    PF_ASSERT(load->attempt.lock);
    (void)snprintf(ret_path, PATH_BYTES, "%s/%s", load->attempt.folder, name);
    return ret_path;
}

static sluice_status store_text(const co_held_load *load, const char *name, const void *text, size_t length,
                                sluice_error *err)
{
    return st_document_create(st_graph_volume(load->graph), load->attempt.folder, name, text, length, err);
}

static sluice_status read_text(const co_held_load *load, const char *name, pf_buffer *text, sluice_error *err)
{
    char path[PATH_BYTES];

    PF_TRY(st_document_read(st_graph_volume(load->graph), make_path(load, name, path), TEXT_MAX, text, err));
    return pf_buffer_append(text, "", 1, err);
}

/* An open load outlives its host, also if that is replaced by a later release. */
static sluice_status read_ticket_text(const co_held_load *load, pf_buffer *text, sluice_error *err)
{
    PF_TRY(read_text(load, TICKET, text, err));
    load_ticket_upgrade((char *)text->data);
    return SLUICE_OK;
}

static sluice_status find_marker(const co_held_load *load, const char *name, bool *ret_found, sluice_error *err)
{
    char path[PATH_BYTES];

    return pf_is_there(st_graph_volume(load->graph), make_path(load, name, path), ret_found, err);
}

/* ---- steps ---- */

static sluice_status read_ticket(co_held_load *load, const char *branch, sluice_error *err)
{
    load_parts parts = {0};
    sluice_status status;

    PF_TRY(read_ticket_text(load, &load->ticket, err));
    PF_GOTO(status, done, load_ticket_read(load->graph, (const char *)load->ticket.data, &parts, err));
    if (strcmp(parts.branch, branch) != 0)
        PF_GOTO(status, done, pf_fail(err, SLUICE_USAGE, "the load began on another branch"));
    load->branch = branch;
    load->operation = parts.operation;
done:
    st_json_free(parts.document);
    return status;
}

static sluice_status count_open_load(void *context, const pf_id *attempt, int64_t expires_us, sluice_error *err)
{
    uint32_t *count = context;

    (void)attempt;
    *count += expires_us > pf_wall_us();
    if (*count < CO_HELD_LOADS_MAX)
        return SLUICE_OK;
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "the graph has %u open distributed loads", CO_HELD_LOADS_MAX);
    pf_hint(err, "close one, or wait until an abandoned one has expired");
    return SLUICE_RESOURCE_LIMIT;
}

static sluice_status store_state(co_held_load *load, const char *branch, uint32_t idle_seconds, sluice_error *err)
{
    PF_TRY(co_hold_create(st_graph_volume(load->graph), &load->attempt.id, idle_seconds, err));
    PF_TRY(store_text(load, UNREFERENCED, "", 0, err));
    PF_TRY(store_text(load, TICKET, load->ticket.data, load->ticket.length, err));
    return read_ticket(load, branch, err);
}

sluice_status co_held_begin(st_graph *graph, const char *branch, const pf_id *operation, uint64_t part_count,
                            uint32_t idle_seconds, co_held_load *load, sluice_error *err)
{
    load->graph = graph;
    PF_TRY(co_held_expire(graph, err));
    PF_TRY(co_holds_list(st_graph_volume(graph), count_open_load, &(uint32_t){0}, err));
    PF_TRY(co_parts_begin(graph, branch, operation, part_count, &load->attempt, &load->ticket, err));
    const sluice_status status = store_state(load, branch, idle_seconds, err);
    if (status != SLUICE_OK)
        co_parts_end(graph, &load->attempt, false);
    return status;
}

static sluice_status explain_absence(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    pf_fail_for(err, SLUICE_FENCED, PF_REASON_LEASE_LOST,
                "the load has ended or expired, or it began in another graph or on another host");
    pf_hint(err, "begin the load again, and stage all of its parts");
    pf_details(err, "{\"load_open\":false}");
    return SLUICE_FENCED;
}

/* A caller who names the wrong branch stays outside, and so does not even renew the hold. */
static sluice_status join_load(st_graph *graph, const pf_id *id, const char *branch, co_held_load *load,
                               sluice_error *err)
{
    load->graph = graph;
    PF_TRY(co_attempt_join(graph, id, &load->attempt, err));
    const sluice_status status = read_ticket(load, branch, err);
    if (status != SLUICE_OK)
        co_attempt_leave(&load->attempt);
    return status;
}

static sluice_status renew_hold(const co_held_load *load, sluice_error *err)
{
    return explain_absence(co_hold_renew(st_graph_volume(load->graph), &load->attempt.id, err), err);
}

static sluice_status find_receipt(co_held_load *load, sluice_error *err)
{
    const co_load_options request = {.branch = load->branch, .operation = load->operation};

    return load_find_request(load->graph, &request, &load->is_repeated, &(pf_sha256){0}, err);
}

sluice_status co_held_enter(st_graph *graph, const pf_id *id, const char *branch, co_held_load *load, sluice_error *err)
{
    PF_TRY(explain_absence(join_load(graph, id, branch, load, err), err));
    PF_TRY(renew_hold(load, err));
    return find_receipt(load, err);
}

void co_held_leave(co_held_load *load)
{
    if (load->attempt.lock)
        (void)renew_hold(load, NULL); /* the next step reports that the load has ended */
    co_attempt_leave(&load->attempt);
    for (size_t i = 0; i < load->results.count; i++)
        free(load->results.items[i]);
    PF_ARRAY_FREE(&load->results);
    pf_buffer_free(&load->ticket);
}

/* ---- results ---- */

static const char *name_result(const pf_id *id, char ret_name[NAME_BYTES])
{
    char text[PF_ID_TEXT];

    pf_id_text(id, text);
    (void)snprintf(ret_name, NAME_BYTES, "%s.result", text);
    return ret_name;
}

sluice_status co_held_store_result(const co_held_load *load, const pf_buffer *result, pf_id *ret_id, sluice_error *err)
{
    char name[NAME_BYTES];

    *ret_id = pf_id_new();
    PF_TRY(store_text(load, name_result(ret_id, name), result->data, result->length, err));
    return PF_FAILPOINT(PARTS_AFTER_RESULT, err);
}

sluice_status co_held_read_result(co_held_load *load, const char *id, sluice_error *err)
{
    char name[NAME_BYTES];
    pf_buffer text = {0};
    pf_id parsed;
    sluice_status status;

    if (!pf_id_parse(id, &parsed))
        return pf_fail(err, SLUICE_USAGE, LOAD_INVALID_RESULT);
    PF_GOTO(status, failed, read_text(load, name_result(&parsed, name), &text, err));
    PF_GOTO(status, failed, PF_ARRAY_PUSH(&load->results, err, (char *)text.data));
    return SLUICE_OK;
failed:
    pf_buffer_free(&text);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return pf_fail(err, SLUICE_USAGE, "a result is from another load");
}

/* ---- the commit ---- */

static sluice_status lock_commit(const co_held_load *load, bool *ret_locked, sluice_error *err)
{
    const sluice_status status =
        pf_lock(load->attempt.lock, COMMIT_BYTE, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(WAIT_MS), err);

    *ret_locked = status == SLUICE_OK;
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* A load can stay open for longer than its receipt is kept. Without that, a repeated commit would add the same files again. */
static sluice_status refuse_second_commit(co_held_load *load, sluice_error *err)
{
    PF_TRY(find_marker(load, COMMITTED, &load->has_committed, err));
    PF_TRY(find_receipt(load, err));
    if (!load->has_committed || load->is_repeated)
        return SLUICE_OK;
    pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT, "the load has committed already, and its receipt is gone");
    pf_hint(err, "end the load, and do not repeat it");
    if (err)
        err->committed = err->acknowledged = SLUICE_TRUE;
    return SLUICE_IDEMPOTENCY_CONFLICT;
}

sluice_status co_held_prepare_commit(co_held_load *load, sluice_status (*waiting)(void *context, sluice_error *err),
                                     void *context, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(load->graph);
    char path[PATH_BYTES];

    for (bool is_locked = false; !is_locked;) {
        PF_TRY(waiting(context, err));
        PF_TRY(lock_commit(load, &is_locked, err));
    }
    PF_TRY(renew_hold(load, err));      /* the load may have ended during the wait, */
    st_bucket_set_fresh(volume, false); /* and another process may have committed */
    PF_TRY(st_bucket_refresh(volume, err));
    PF_TRY(refuse_second_commit(load, err));
    PF_TRY(find_marker(load, UNREFERENCED, &load->was_unreferenced, err));
    PF_TRY(pf_remove_if_there(volume, make_path(load, UNREFERENCED, path), err));
    return pf_sync_dir(volume, load->attempt.folder, err);
}

/* After a commit that died or stayed in doubt, only gc can tell which files are needed. It also does if this fails. */
void co_held_record_outcome(const co_held_load *load, const co_receipt *receipt, sluice_truth referenced)
{
    char commit[PF_ID_TEXT];

    pf_id_text(&receipt->commit, commit);
    if (receipt->committed && !load->has_committed)
        (void)store_text(load, COMMITTED, "", 0, NULL);
    if (load->was_unreferenced && referenced == SLUICE_TRUE)
        (void)store_text(load, SETTLED, commit, strlen(commit), NULL);
    if (load->was_unreferenced && referenced == SLUICE_FALSE)
        (void)store_text(load, UNREFERENCED, "", 0, NULL);
}

/* ---- the end ---- */

static sluice_status redeem_lease(void *context, sluice_error *err)
{
    const co_held_load *load = context;
    return co_lease_redeem(load->graph, &load->attempt.id, err);
}

typedef struct object_list {
    const pf_id *attempt;
    pf_buffer keys; /* each terminated */
} object_list;

static sluice_status add_own_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    object_list *list = context;
    pf_id attempt;

    if (!co_attempt_of_path(entry->key, &attempt) || !pf_id_equal(&attempt, list->attempt))
        return SLUICE_OK;
    return pf_buffer_append(&list->keys, entry->key, strlen(entry->key) + 1, err);
}

/* A commit that names the objects redeems the lease. So if this process redeems it, no such commit has landed or ever will. */
static sluice_status discard_objects(co_held_load *load, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(load->graph);
    object_list list = {.attempt = &load->attempt.id};
    sluice_error failure = {0};
    sluice_status status;

    PF_GOTO(status, done, pf_objects_list(st_bucket_objects(volume), "tables/", add_own_object, &list, &failure));
    PF_GOTO(status, done, st_bucket_refresh(volume, &failure));
    PF_GOTO(status, done, st_graph_transact(load->graph, redeem_lease, load, pf_deadline_in_ms(CO_WAIT_MS), &failure));
    status = gc_bucket_delete(volume, &list.keys, &failure);
done:
    pf_buffer_free(&list.keys);
    if (status == SLUICE_OK || pf_error_is(&failure, PF_REASON_LEASE_LOST))
        return SLUICE_OK;
    if (err)
        *err = failure;
    return status;
}

/* Of a settled load. Fails if gc has expired the commit, or its branch is gone. Close the snapshot even then. */
static sluice_status pin_commit(const co_held_load *load, st_snapshot **ret_snapshot, sluice_error *err)
{
    pf_buffer ticket = {0}, commit = {0};
    load_parts parts = {0};
    sluice_status status;

    PF_GOTO(status, done, read_ticket_text(load, &ticket, err));
    PF_GOTO(status, done, load_ticket_read(load->graph, (const char *)ticket.data, &parts, err));
    PF_GOTO(status, done, read_text(load, SETTLED, &commit, err));
    if (!pf_id_parse((const char *)commit.data, &(pf_id){0}))
        PF_GOTO(status, done, pf_fail(err, SLUICE_CORRUPT, "the load's marker names no commit"));
    PF_GOTO(status, done, st_snapshot_open(load->graph, parts.branch, (const char *)commit.data, ret_snapshot, err));
    status = load_ticket_check_branch(load->graph, &parts, err);
done:
    st_json_free(parts.document);
    pf_buffer_free(&commit);
    pf_buffer_free(&ticket);
    return status;
}

/* Also removes the files that the commit does not name: those of unused tries, and the rows that it rewrote or only compared.
 * The pin keeps gc from the records that tell which these are. Without it, the files are left to gc. */
static void free_settled(co_held_load *load)
{
    st_snapshot *snapshot = NULL;
    sluice_error ignored = {0};

    if (!st_graph_in_bucket(load->graph) && pin_commit(load, &snapshot, &ignored) == SLUICE_OK) {
        load->attempt.incarnation = st_snapshot_view(snapshot)->incarnation;
        load->attempt.since = st_snapshot_view(snapshot)->generation - 1;
        load->attempt.litter = true;
    }
    (void)co_attempt_finish(load->graph, &load->attempt, NULL);
    st_snapshot_close(snapshot);
}

/* The caller has the attempt's lock alone. After the revocation no step can begin, so the markers are final. */
static sluice_status free_unless_held(co_held_load *load, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(load->graph);
    bool is_held = true, is_unreferenced = false, is_settled = false;
    char path[PATH_BYTES];

    PF_TRY(co_hold_evict(volume, &load->attempt.id, false, &is_held, err));
    if (is_held)
        return SLUICE_OK;
    PF_TRY(find_marker(load, UNREFERENCED, &is_unreferenced, err));
    PF_TRY(find_marker(load, SETTLED, &is_settled, err));
    if (is_settled) {
        free_settled(load);
        return SLUICE_OK;
    }
    if (st_is_bucket(volume))
        PF_TRY(discard_objects(load, err));
    else if (!is_unreferenced)
        return pf_remove_if_there(volume, make_path(load, CO_HOLD_FILE, path), err);
    co_parts_end(load->graph, &load->attempt, false);
    return SLUICE_OK;
}

static sluice_status free_if_expired(void *graph, const pf_id *id, int64_t expires_us, sluice_error *err)
{
    co_held_load load = {.graph = graph};

    if (expires_us > pf_wall_us())
        return SLUICE_OK;
    PF_TRY(co_attempt_take(graph, id, &load.attempt, err));
    const sluice_status status = load.attempt.lock ? free_unless_held(&load, err) : SLUICE_OK;
    co_attempt_leave(&load.attempt);
    return status;
}

sluice_status co_held_expire(st_graph *graph, sluice_error *err)
{
    return co_holds_list(st_graph_volume(graph), free_if_expired, graph, err);
}

sluice_status co_held_end(st_graph *graph, const pf_id *id, const char *branch, sluice_error *err)
{
    co_held_load load = {0};
    sluice_status status = join_load(graph, id, branch, &load, err);

    if (status == SLUICE_OK)
        status = co_hold_revoke(st_graph_volume(graph), id, err);
    co_held_leave(&load);
    if (status != SLUICE_NOT_FOUND)
        return status == SLUICE_OK ? free_if_expired(graph, id, 0, err) : status;
    pf_error_clear(err);
    return SLUICE_OK;
}
