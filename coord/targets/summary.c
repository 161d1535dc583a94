/*
 * Updating summaries (coord/targets/summary.h). The writer reads the table as a cold reader would and counts the objects.
 *
 * New shards are uploaded under a lease, which the transaction that installs the summary redeems. Tiers that are kept
 * are retained by the ROOT being replaced, because that transaction requires the summary that they came from.
 */
#include "coord/targets/summary.h"
#include "coord/files/lease.h"
#include "platform/event.h"
#include "platform/failpoint.h"
#include "store/fragment/fragment_columns.h"
#include "store/read/key_tiers.h"

/* Of list files and key sources together. With ROOT, two images of metadata, the summary and the fragment: ten. */
#define REQUESTS_MAX 5u
#define TRIES_MAX    3u

typedef enum update_kind {
    UPDATE_ALL,
    UPDATE_SMALL, /* the write only updated or deleted a few rows, so new shards are another writer's work */
    UPDATE_LIST,  /* the tiers stay as they are */
    UPDATE_REST   /* after that */
} update_kind;

typedef struct update {
    st_graph *graph;
    uint64_t incarnation, table;
    uint64_t version; /* of the summary that was read */
    pf_id lease;      /* or nil */
    pf_buffer bytes;
    update_kind kind;
    bool purges;    /* no tier may keep keys of a fragment that has left the list */
    bool overtaken; /* another writer has replaced the summary */
} update;

static sluice_status install(void *context, sluice_error *err)
{
    update *own = context;

    if (!pf_id_is_nil(&own->lease))
        PF_TRY(co_lease_redeem(own->graph, &own->lease, err));
    own->overtaken = st_summary_version(own->graph, own->incarnation, own->table) != own->version;
    return own->overtaken ? SLUICE_OK : st_summary_replace(own->graph, own->incarnation, own->table, &own->bytes, err);
}

static sluice_status publish(update *own, sluice_error *err)
{
    PF_TRY(PF_FAILPOINT(SUMMARY_BEFORE_PUBLISH, err));
    return st_graph_transact(own->graph, install, own, pf_deadline_in_ms(CO_WAIT_MS), err);
}

static sluice_status rewrite(update *own, const st_table_entry *entry, const st_table_list *list, st_key_tiers *tiers,
                             sluice_error *err)
{
    static const st_tiers none;
    const st_tiers *merged = &none;
    char stem[PF_ID_TEXT] = "";

    if (tiers && st_key_tiers_need_shards(tiers)) {
        own->lease = pf_id_new();
        pf_id_text(&own->lease, stem);
        PF_TRY(co_lease_take(own->graph, &own->lease, st_bucket_lock_count(st_graph_volume(own->graph)), false, err));
    }
    if (tiers)
        PF_TRY(st_key_tiers_merge(tiers, stem, &merged, err));
    PF_TRY(st_summary_encode(entry, list, merged, &own->bytes, err));
    return publish(own, err);
}

static sluice_status rewrite_list(update *own, const st_table_entry *entry, const st_table_list *list,
                                  sluice_error *err)
{
    st_tiers kept = {0};
    PF_TRY(st_summary_read_tiers(own->graph, own->incarnation, own->table, &kept, err));
    const sluice_status status = st_summary_encode(entry, list, &kept, &own->bytes, err);
    st_tiers_free(&kept);
    return status == SLUICE_OK ? publish(own, err) : status;
}

/* An edit does not state the range of a compacted fragment's row ids, so each reader would download it for that. */
static bool has_large_compacted_fragment(const st_edit_add *adds, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (adds[i].fragment.explicit_ids && adds[i].fragment.bytes >= ST_PARTIAL_FROM_BYTES)
            return true;
    return false;
}

/* A summary that is not current is replaced even if reads are cheap: it may hold rows that were deleted for good. */
static sluice_status update_live(update *own, const st_view *view, const st_table_entry *entry, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(own->graph);
    const uint64_t opens_before = st_bucket_object_opens(volume);
    st_table_list list = {0};
    st_key_tiers *tiers = NULL;
    bool current = false;
    sluice_status status;

    PF_TRY(st_table_materialise_checked(own->graph, view, own->table, &list, &current, err));
    if (own->kind == UPDATE_LIST) {
        status = rewrite_list(own, entry, &list, err);
        goto done;
    }
    const uint64_t opens = st_bucket_object_opens(volume) - opens_before;
    uint64_t requests = opens;
    if (!entry->edge) {
        PF_GOTO(status, done, st_key_tiers_open(own->graph, own->incarnation, own->table, &list, &tiers, err));
        requests += st_key_tiers_sources(tiers);
    }
    if (own->purges && tiers && st_key_tiers_drop_stale(tiers))
        current = false;
    bool is_due = own->version ? !current : opens > 0 && has_large_compacted_fragment(list.fragments, list.count);
    const bool needs_shards = tiers && st_key_tiers_need_shards(tiers);
    is_due |= own->kind == UPDATE_REST && needs_shards;
    /* The writer that made shards necessary is merging them now. If it has died, the next incremental compaction does. */
    bool is_left = own->kind == UPDATE_SMALL && needs_shards;
    status = (requests > REQUESTS_MAX || is_due) && !is_left ? rewrite(own, entry, &list, tiers, err) : SLUICE_OK;
done:
    st_key_tiers_close(tiers);
    st_table_list_free(&list);
    return status;
}

static sluice_status load_head(st_graph *graph, uint64_t incarnation, st_view **ret_view, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    return st_view_load(graph, log, true, ret_view, err);
}

static sluice_status update_once(update *own, sluice_error *err)
{
    st_view *view = NULL;
    sluice_status status = SLUICE_OK;

    own->version = st_summary_version(own->graph, own->incarnation, own->table);
    PF_TRY(load_head(own->graph, own->incarnation, &view, err));
    const st_table_entry *entry = st_view_table(view, own->table);
    if (entry && entry->live)
        status = update_live(own, view, entry, err);
    else if (own->version)
        status = publish(own, err);
    if (status != SLUICE_OK && !pf_id_is_nil(&own->lease))
        (void)co_lease_drop(own->graph, &own->lease, NULL); /* else gc evicts it */
    pf_buffer_free(&own->bytes);
    st_view_free(view);
    return status;
}

static void report(st_graph *graph, sluice_status status)
{
    pf_note event;

    if (status == SLUICE_OK || !pf_note_wanted(SLUICE_LEVEL_WARN))
        return;
    pf_note_begin(&event, SLUICE_LEVEL_WARN, "summary-failed", "a table's summary could not be updated");
    pf_note_id(&event, "graph", st_graph_id(graph));
    pf_note_word(&event, "code", sluice_status_name(status));
    pf_note_send(&event);
}

static void update_table(st_graph *graph, uint64_t incarnation, uint64_t table, update_kind kind)
{
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) {
        update own = {.graph = graph, .incarnation = incarnation, .table = table, .kind = kind};
        sluice_status status = update_once(&own, NULL);
        report(graph, status);
        if (status != SLUICE_OK || !own.overtaken)
            return;
    }
}

void co_summaries_update_branch(st_graph *graph, uint64_t incarnation)
{
    st_view *view = NULL;

    report(graph, load_head(graph, incarnation, &view, NULL));
    for (uint32_t i = 0; view && i < view->table_count; i++)
        update_table(graph, incarnation, view->tables[i].id, UPDATE_ALL);
    st_view_free(view);
}

static sluice_status purge_table(st_graph *graph, uint64_t incarnation, uint64_t table, sluice_error *err)
{
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) {
        update own = {.graph = graph, .incarnation = incarnation, .table = table, .purges = true};
        PF_TRY(update_once(&own, err));
        if (!own.overtaken)
            return SLUICE_OK;
    }
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "other writers kept renewing a summary, so the purge is incomplete");
    pf_hint(err, "run it again");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

sluice_status co_summaries_purge(st_graph *graph, uint64_t incarnation, sluice_error *err)
{
    st_view *view = NULL;
    sluice_status status = load_head(graph, incarnation, &view, err);

    for (uint32_t i = 0; status == SLUICE_OK && i < view->table_count; i++)
        status = purge_table(graph, incarnation, view->tables[i].id, err);
    st_view_free(view);
    return status;
}

static sluice_status update_named(void *graph, const char *name, uint64_t incarnation, sluice_error *err)
{
    (void)err;
    if (name)
        co_summaries_update_branch(graph, incarnation);
    return SLUICE_OK;
}

void co_summaries_update_all(st_graph *graph)
{
    report(graph, st_ref_list(graph, update_named, graph, NULL));
}

static bool names_no_file(const st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (!edit->adds[i].fragment.attached)
            return false;
    return !edit->deletes.present && edit->out_count == 0 && !edit->replace;
}

bool co_summaries_are_urgent(const st_delta *delta)
{
    for (uint32_t i = 0; i < delta->edit_count && !st_delta_changes_schema(delta); i++)
        if (has_large_compacted_fragment(delta->edits[i].edit.adds, delta->edits[i].edit.add_count))
            return true;
    return false;
}

void co_summaries_update_lists(const co_write *write, uint64_t incarnation)
{
    for (uint32_t i = 0; i < write->delta.edit_count; i++) {
        const st_edit *edit = &write->delta.edits[i].edit;
        if (has_large_compacted_fragment(edit->adds, edit->add_count))
            update_table(write->graph, incarnation, edit->table, UPDATE_LIST);
    }
}

static bool edits_table(const st_delta *delta, uint64_t table)
{
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (delta->edits[i].edit.table == table)
            return true;
    return false;
}

void co_summaries_follow(const co_write *write, uint64_t incarnation, bool has_lists)
{
    const st_delta *delta = &write->delta;

    if (incarnation == 0)
        return;
    if (st_delta_changes_schema(delta) || (write->attempt && delta->edit_count == 0)) {
        co_summaries_update_branch(write->graph, incarnation);
        return;
    }
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        const st_edit *edit = &delta->edits[i].edit;
        const bool is_small = delta->fold_count == 0 && names_no_file(edit);
        if (!is_small || edit->delete_count > 0) /* else it costs readers no object */
            update_table(write->graph, incarnation, edit->table,
                         is_small    ? UPDATE_SMALL
                         : has_lists ? UPDATE_REST
                                     : UPDATE_ALL);
    }
    for (uint32_t i = 0; i < delta->fold_count; i++)
        if (!edits_table(delta, delta->folds[i].table))
            update_table(write->graph, incarnation, delta->folds[i].table, UPDATE_ALL);
}
