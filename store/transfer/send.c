/*
 * Chooses the commits that a receiver lacks, and sends them (transfer.h).
 *
 * The *oldest* commit is the first from which the branch retains every state, and which the receiver may read.
 *
 * | the receiver's head                                | the response begins with                           |
 * |----------------------------------------------------|----------------------------------------------------|
 * | none                                               | the oldest commit, or the first of `depth`, whole  |
 * | the oldest commit, or a later one                  | the commit after it                                |
 * | an earlier commit                                  | the oldest commit, whole                           |
 * | unknown, and older than metadata that gc dropped   | the same, if the receiver has it from this graph   |
 * | otherwise unknown, as after a restore              | nothing: a replica never gives up a commit         |
 */
#include "platform/check.h"
#include "platform/reason.h"
#include "store/bucket/bucket.h"
#include "store/fragment/table_files.h"
#include "store/log/horizon.h"
#include "store/state/assignments.h"
#include "store/state/change.h"
#include "store/state/lineage.h"
#include "store/state/notes.h"
#include "store/state/replacements.h"
#include "store/transfer/sender.h"
#include <stdlib.h>
#include <string.h>

/* A response ends with the commit that reaches either bound, since the receiver holds all of it. */
#define COMMITS_MAX 1024u
#define BYTES_MAX   (UINT64_C(8) << 20)

typedef struct place { /* of a commit in the branch's lineage */
    uint64_t generation;
    uint32_t index;
} place;

typedef struct history {
    st_graph *graph;
    const st_send_request *request;
    uint64_t incarnation;
    st_log *log;
    place oldest, head;
    /* The generation that was read last, and how many of its commits belong to the lineage. */
    st_record record;
    st_generation generation;
    uint32_t commit_count;
} history;

static bool is_before(place a, place b)
{
    return a.generation < b.generation || (a.generation == b.generation && a.index < b.index);
}

static void forget_generation(history *branch)
{
    st_generation_free(&branch->generation);
    st_record_free(&branch->record);
    branch->generation = (st_generation){0};
    branch->record = (st_record){0};
}

static sluice_status read_generation(history *branch, uint64_t number, sluice_error *err)
{
    st_log *log = NULL;
    uint32_t last = ST_INDEX_LAST;
    if (branch->generation.number == number)
        return SLUICE_OK;
    forget_generation(branch);
    PF_TRY(st_lineage_log(branch->graph, branch->log, number, &log, &last, err));
    PF_TRY(st_generation_read(log, number, &branch->record, &branch->generation, err));
    branch->commit_count = last < branch->generation.commit_count ? last + 1 : branch->generation.commit_count;
    return branch->commit_count > 0 ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a generation has no commit");
}

/* Finds the last commit of a generation. */
static sluice_status describe(history *branch, uint64_t number, place *ret_place, pf_id *ret_id, int64_t *ret_us,
                              sluice_error *err)
{
    PF_TRY(read_generation(branch, number, err));
    *ret_place = (place){number, branch->commit_count - 1};
    *ret_id = branch->generation.commits[ret_place->index].id;
    *ret_us = branch->generation.commits[ret_place->index].time_us;
    return SLUICE_OK;
}

/* ---- where the response begins ---- */

/* The first generation from which a log retains all up to `last`; last + 1 if that one has expired. */
static uint64_t find_retained(const st_boundary *boundary, uint64_t last)
{
    if (!boundary)
        return 0;
    uint64_t first = boundary->below <= last ? boundary->below : last + 1;
    for (uint32_t i = boundary->kept_count; i-- > 0;)
        if (boundary->kept[i].first < first && boundary->kept[i].last >= first - 1)
            first = boundary->kept[i].first;
    return first;
}

static sluice_status find_oldest(history *branch, const st_control *control, uint64_t *ret_generation,
                                 sluice_error *err)
{
    st_log *log = branch->log;
    uint64_t last = branch->head.generation;
    for (unsigned forks = 0; forks < ST_FORKS_MAX; forks++) {
        const uint64_t first = find_retained(st_control_find_boundary(control, st_log_incarnation(log)), last);
        PF_TRY(st_lineage_parent(branch->graph, log, &log, &last, &(uint32_t){0}, err));
        if (!log || first > last + 1) {
            *ret_generation = first > 1 ? first : 1;
            return SLUICE_OK;
        }
        if (!branch->request->sends_files) { /* invariant 2 */
            *ret_generation = last;
            return SLUICE_OK;
        }
    }
    return pf_fail(err, SLUICE_CORRUPT, "branch forks form a cycle");
}

static sluice_status read_head(history *branch, st_sent_head *head, sluice_error *err)
{
    st_control control = {0};
    uint64_t oldest = 0;
    const st_log_position end = st_log_end(branch->log);
    const uint64_t acknowledged = end.acknowledged < end.number ? end.acknowledged : end.number;
    PF_TRY(describe(branch, acknowledged, &branch->head, &head->commit, &head->time_us, err));
    PF_TRY(st_control_read(branch->graph, &control, err));
    head->graph = *st_graph_id(branch->graph);
    head->next_table = control.next_table;
    head->next_property = control.next_property;
    head->next_row_block = control.next_row_block;
    const sluice_status status = find_oldest(branch, &control, &oldest, err);
    st_control_free(&control);
    PF_TRY(status);
    if (oldest > acknowledged)
        return st_fail_collected(branch->incarnation, acknowledged, err);
    return describe(branch, oldest, &branch->oldest, &head->oldest, &head->oldest_us, err);
}

typedef struct walk { /* back from the head, over at most `limit` commits after `floor` */
    place head, floor, reached;
    uint64_t limit, count;
} walk;

static sluice_status step_back(void *context, const st_generation *generation, uint32_t index, bool *stop,
                               sluice_error *err)
{
    walk *back = context;
    const place at = {generation->number, index};
    (void)err;
    if (is_before(back->head, at))
        return SLUICE_OK;
    back->reached = at;
    *stop = !is_before(back->floor, at) || ++back->count == back->limit;
    return SLUICE_OK;
}

/* Has gc dropped the metadata of commits that may have followed the receiver's head? */
static sluice_status may_have_dropped(history *branch, const st_sent_head *head, bool *ret_may, sluice_error *err)
{
    *ret_may = false;
    if (!pf_id_equal(&branch->request->graph, &head->graph) || branch->request->since_us > head->oldest_us)
        return SLUICE_OK;
    st_log *log = branch->log;
    for (unsigned forks = 0; log && forks < ST_FORKS_MAX; forks++) {
        *ret_may |= st_log_dropped_count(log) > 0;
        PF_TRY(st_lineage_parent(branch->graph, log, &log, &(uint64_t){0}, &(uint32_t){0}, err));
    }
    return SLUICE_OK;
}

/* The place of the receiver's head; zero if it has none, or gc has dropped it. */
static sluice_status find_since(history *branch, const st_sent_head *head, place *ret_since, sluice_error *err)
{
    const pf_id *since = &branch->request->since;
    bool is_dropped = false;
    *ret_since = pf_id_equal(since, &head->commit) ? branch->head : (place){0};
    if (ret_since->generation > 0 || pf_id_is_nil(since))
        return SLUICE_OK;
    const sluice_status status =
        st_commit_find(branch->graph, branch->log, since, &ret_since->generation, &ret_since->index, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    PF_TRY(may_have_dropped(branch, head, &is_dropped, err));
    if (is_dropped)
        return SLUICE_OK;
    pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT,
                "the origin's branch does not have the clone's last commit: it is another graph or branch, or was "
                "restored to an earlier state");
    pf_hint(err,
            "clone it again into a new directory; the command `remote --detach` makes this one a graph of its own");
    return SLUICE_NOT_FOUND;
}

/* ---- commits ---- */

static const char *notes_of(const st_snapshot *snapshot)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(snapshot), ST_NOTES_TABLE);
    return entry ? entry->name : ST_NOTES_FORMAT "\n";
}

/* The frames of a commit, up to its notes. */
static sluice_status put_commit(st_sender *sender, const st_sent_commit *sent, sluice_error *err)
{
    const st_view *to = st_snapshot_view(sender->to);
    const char *notes = notes_of(sender->to);
    const bool has_schema =
        !sender->from || !pf_sha256_equal(&st_snapshot_view(sender->from)->schema_identity, &to->schema_identity);
    PF_TRY(st_sender_put_document(sender, "commit", st_sent_commit_fields, sent, err));
    if (has_schema) {
        sender->scratch.length = 0;
        PF_TRY(st_schema_encode(to->schema, &sender->scratch, err));
        PF_TRY(st_frame_put(sender->out, "schema", sender->scratch.data, sender->scratch.length, err));
    }
    if (has_schema || strcmp(notes, notes_of(sender->from)) != 0)
        PF_TRY(st_frame_put(sender->out, "notes", notes, strlen(notes), err));
    return SLUICE_OK;
}

static bool is_of_kind(const st_commit *commit, const char *kind)
{
    return strcmp(commit->kind, kind) == 0;
}

/* A merge asks which properties a commit has updated, and which tables it has replaced, but not for its keys. */
static sluice_status put_changes(st_sender *sender, sluice_error *err)
{
    st_changes changes = {0};
    bool is_readable = true;
    PF_TRY(st_generation_changes(sender->graph, sender->record, sender->index, &changes, err));
    for (uint32_t i = 0; i < changes.count; i++) {
        st_change *set = &changes.items[i];
        free(set->hashes);
        free(set->runs);
        *set = (st_change){set->table, set->space, set->unique, set->property,
                           .whole = set->space != ST_SPACE_WHOLE_TABLE};
        is_readable &= set->table != 0;
    }
    sluice_status status = SLUICE_OK;
    sender->scratch.length = 0;
    if (is_readable) /* otherwise the receiver names entire tables */
        status = st_changes_encode(&changes, &(st_edit_source){0}, &sender->scratch, err);
    st_changes_free(&changes);
    if (status != SLUICE_OK || !is_readable)
        return status;
    return st_frame_put(sender->out, "changes", sender->scratch.data, sender->scratch.length, err);
}

/* What the receiver's merges need to know of a commit that is not whole. */
static sluice_status put_evidence(st_sender *sender, sluice_error *err)
{
    const st_commit *commit = sender->commit;
    const char *mark = NULL;
    size_t length = 0;
    st_replacements replaced;
    PF_TRY(st_commit_find_mark(sender->graph, sender->record, commit, &mark, &length, err));
    if (length > 0)
        PF_TRY(st_frame_put(sender->out, "mark", mark, length, err));
    PF_TRY(st_replacements_read(sender->graph, sender->record, commit, &replaced, err));
    if (replaced.text)
        PF_TRY(st_frame_put(sender->out, "replaced", replaced.text, replaced.length, err));
    if (is_of_kind(commit, "query") || is_of_kind(commit, "mutate") || is_of_kind(commit, "load") ||
        is_of_kind(commit, "sync"))
        return put_changes(sender, err);
    return SLUICE_OK;
}

static void note_push(const st_send_request *request, const st_commit *commit, st_sent_commit *sent)
{
    if (!st_is_same_pusher(&request->push, &commit->operation))
        return;
    if (pf_id_equal(&request->push, &commit->operation))
        sent->has_push = true;
    else
        sent->has_other_push = true;
}

/* Searches the commits after the receiver's head, up to `at`. A receipt outlives the metadata that gc has dropped. */
static sluice_status note_skipped_pushes(const history *branch, place at, st_sent_commit *sent, sluice_error *err)
{
    const st_send_request *request = branch->request;
    st_lineage_walk back = {0};
    st_receipt receipt = {0};
    bool found = false;
    sluice_status status = st_lineage_begin(branch->graph, branch->log, at.generation, at.index, &back, err);
    for (const st_commit *commit = NULL; status == SLUICE_OK;) {
        status = st_lineage_next(&back, &commit, err);
        if (!commit || pf_id_equal(&commit->id, &request->since) || commit->time_us < request->since_us)
            break;
        note_push(request, commit, sent);
    }
    st_lineage_end(&back);
    PF_TRY(status);
    PF_TRY(st_receipt_find(branch->graph, branch->log, &request->push, &found, &receipt, err));
    if (found || (receipt.expired && receipt.generation > 0))
        sent->has_push |= !is_before(at, (place){receipt.generation, receipt.index});
    return SLUICE_OK;
}

/* Makes the state at this place sender->to, and the previous one sender->from. Each pins the generations after it. */
static sluice_status advance(st_sender *sender, const history *branch, place at, sluice_error *err)
{
    st_snapshot_close(sender->from);
    sender->from = sender->to;
    sender->to = NULL;
    return st_snapshot_open_commit(branch->graph, &(st_reach){branch->incarnation, at.generation, at.index},
                                   &sender->to, err);
}

/* A commit that this graph has itself received whole may stand for a purge. */
static bool may_erase(const st_commit *commit)
{
    const pf_sha256 whole = st_received_request(true);
    return is_of_kind(commit, "purge") || pf_sha256_equal(&commit->request, &whole) || st_commit_follows_gap(commit);
}

static sluice_status send_commit(st_sender *sender, history *branch, place at, sluice_error *err)
{
    PF_ASSERT(!is_before(at, branch->oldest) && !is_before(branch->head, at)); /* invariants 1 and 2 */
    PF_TRY(advance(sender, branch, at, err));
    PF_TRY(read_generation(branch, at.generation, err));
    sender->record = &branch->record;
    sender->index = at.index;
    sender->commit = &branch->generation.commits[at.index];
    /* Other commits give a new property an unused id. */
    sender->may_restore = is_of_kind(sender->commit, "merge") || is_of_kind(sender->commit, "revert");
    st_sent_commit sent = {.commit = *sender->commit};
    note_push(branch->request, sender->commit, &sent);
    if (!sender->from && !pf_id_is_nil(&branch->request->push))
        PF_TRY(note_skipped_pushes(branch, at, &sent, err));
    if (may_erase(sender->commit)) { /* the receiver's own files hold erased values too */
        st_snapshot_close(sender->from);
        sender->from = NULL;
    }
    sent.is_whole = !sender->from;
    if (st_commit_follows_gap(sender->commit)) /* so the receiver records the gap too */
        sent.commit.parents[0] = (pf_id){0};
    PF_TRY(put_commit(sender, &sent, err));
    if (!sent.is_whole)
        PF_TRY(put_evidence(sender, err));
    return st_sender_put_tables(sender, err);
}

/* Sends the commits after `at`, and if `sends_first` that one too, whole. */
static sluice_status send_from(st_sender *sender, history *branch, place at, bool sends_first, sluice_error *err)
{
    if (sends_first)
        PF_TRY(send_commit(sender, branch, at, err));
    else if (is_before(at, branch->head))
        PF_TRY(advance(sender, branch, at, err));
    for (unsigned sent = 0; is_before(at, branch->head) && sent < COMMITS_MAX; sent++) {
        if (pf_output_bytes(sender->out) >= BYTES_MAX)
            break;
        PF_TRY(read_generation(branch, at.generation, err));
        if (++at.index >= branch->commit_count)
            at = (place){at.generation + 1, 0};
        PF_TRY(send_commit(sender, branch, at, err));
    }
    return SLUICE_OK;
}

/* Returns `status`, but NOT_FOUND becomes READ_SET_CHANGED: what this request has chosen is gone. */
static sluice_status blame_gc(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_READ_SET_CHANGED, "the origin no longer has a commit or file that it was about to send");
    pf_hint(err, "its gc has removed it, so retry; if this persists, verify the origin");
    return SLUICE_READ_SET_CHANGED;
}

static sluice_status respond(st_sender *sender, history *branch, sluice_error *err)
{
    const st_send_request *request = branch->request;
    st_sent_head head = {0};
    place since;
    PF_TRY(st_ref_read(branch->graph, request->branch, &branch->incarnation, err));
    PF_TRY(st_graph_log(branch->graph, branch->incarnation, &branch->log, err));
    PF_TRY(st_log_refresh(branch->log, err));
    PF_TRY(blame_gc(read_head(branch, &head, err), err));
    PF_TRY(find_since(branch, &head, &since, err));
    const bool jumps = is_before(since, branch->oldest);
    walk back = {.head = branch->head, .floor = jumps ? branch->oldest : since};
    back.reached = back.floor;
    if (pf_id_is_nil(&request->since))
        back.limit = request->depth;
    if (back.limit > 0 || request->only_counts)
        PF_TRY(st_lineage_each(branch->graph, branch->log, step_back, &back, err));
    if (request->only_counts)
        head.behind = back.count + jumps;
    else if (!is_before(branch->head, back.reached))
        head.behind = branch->head.generation - back.reached.generation + jumps;
    PF_TRY(st_sender_put_document(sender, "head", st_sent_head_fields, &head, err));
    if (request->only_counts)
        return SLUICE_OK;
    return blame_gc(send_from(sender, branch, back.reached, jumps, err), err);
}

sluice_status st_send_commits(st_graph *graph, const st_send_request *request, pf_output *out, sluice_error *err)
{
    st_sender sender = {.graph = graph, .out = out, .sends_files = request->sends_files};
    history branch = {.graph = graph, .request = request};
    const sluice_status status = respond(&sender, &branch, err);
    st_snapshot_close(sender.from);
    st_snapshot_close(sender.to);
    pf_buffer_free(&sender.scratch);
    forget_generation(&branch);
    return status;
}

/* ---- a push ---- */

sluice_status st_send_push(st_graph *graph, const st_push_request *request, pf_output *out, sluice_error *err)
{
    const st_view *to = st_snapshot_view(request->to);
    st_sent_commit sent = {.commit = {.id = to->head,
                                      .kind = "merge",
                                      .time_us = to->head_time_us,
                                      .parents = {st_snapshot_view(request->from)->head}}};
    st_sender sender = {.graph = graph,
                        .out = out,
                        .may_restore = request->may_restore,
                        .commit = &sent.commit,
                        .from = request->from,
                        .to = request->to};
    if (request->may_replace)
        memcpy(sent.commit.kind, "sync", sizeof "sync");
    sluice_status status = put_commit(&sender, &sent, err);
    if (status == SLUICE_OK && request->mark[0])
        status = st_frame_put(out, "mark", request->mark, strlen(request->mark), err);
    if (status == SLUICE_OK && request->replaced)
        status = st_frame_put(out, "replaced", request->replaced->data, request->replaced->length, err);
    if (status == SLUICE_OK)
        status = st_sender_put_tables(&sender, err);
    pf_buffer_free(&sender.scratch);
    return status;
}

/* ---- files ---- */

/* Is it tables/ID/DIRECTORY/NAME, of a kind of file that a transfer names? */
static bool is_table_file(const char *path)
{
    static const char *const directories[] = {"/fragments/", "/keys/", "/indexes/"};
    if (strncmp(path, "tables/", strlen("tables/")) != 0 || strlen(path) >= ST_FRAME_NAME_BYTES)
        return false;
    const char *id = path + strlen("tables/"), *rest = id + strspn(id, "0123456789");
    for (size_t i = 0; rest > id && i < sizeof directories / sizeof *directories; i++) {
        const size_t length = strlen(directories[i]);
        if (strncmp(rest, directories[i], length) == 0)
            return rest[length] && st_is_object_name(rest + length, strlen(rest + length));
    }
    return false;
}

sluice_status st_send_files(st_graph *graph, const char *const *paths, size_t count, pf_output *out, sluice_error *err)
{
    for (size_t i = 0; i < count; i++)
        if (!is_table_file(paths[i]))
            return pf_fail(err, SLUICE_USAGE, "a requested file is not a fragment, run or adjacency file of a table");
    for (size_t i = 0; i < count; i++)
        PF_TRY(blame_gc(st_frame_put_file(out, st_graph_volume(graph), paths[i], err), err));
    return SLUICE_OK;
}
