/* See host/manage/edits.h. */
#include "host/manage/edits.h"
#include "host/copier/child.h"
#include "host/copier/follow.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/flush_ban.h"
#include <stdlib.h>
#include <string.h>

#define EDITORS_MAX        16u
#define URGENT_EDITORS_MAX 64u   /* with the others */
#define EDITS_MAX          1024u /* a client has one at most, but those of clients that have left may pile up */
#define RECORDING_MS       30000
#define READ_STEP          16384u

typedef struct host_edit {
    struct host_edit *next;
    host_managing request;
    st_tree *tree; /* holds request.params */
    host_asker asker;
    host_answer_fn *answer; /* NULL: the supervisor's own edit */
    bool revokes;
    bool is_urgent;  /* it revokes, or a revocation waits for it */
    pf_child editor; /* pid 0: none */
    uint32_t number; /* of the editor */
    int channel;
    pf_buffer received;
    pf_deadline recording_end; /* once it waits for the recorder, */
    sluice_error outcome;      /* with this reply */
} host_edit;

typedef struct editor_report { /* the members `entry` and `tokens` of host_stored follow it */
    sluice_error error;
    pf_sha256 subject;
    size_t entry_bytes, token_bytes;
    bool attempted, has_removed_relatives;
} editor_report;

/* ---- in the editor ---- */

static bool send_bytes(int channel, const void *bytes, size_t length)
{
    size_t done = 0;
    return pf_socket_send(channel, bytes, length, NULL, 0, &done, NULL) == SLUICE_OK;
}

[[noreturn]] static void become_editor(host_managing *request, int channel)
{
    host_server *host = request->host;
    const host_stored *stored = &request->stored;
    editor_report report = {0};
    pf_hold_interrupts(); /* a service manager may send SIGTERM to each process, and the supervisor waits for this one */
    sluice_status status = pf_volume_open(host->config.directory, PF_WRITE, &host->catalog, &report.error);
    if (status == SLUICE_OK)
        status = request->store(request, &report.error);
    report.error.code = status;
    report.subject = request->subject;
    report.entry_bytes = stored->entry.length;
    report.token_bytes = stored->tokens.length;
    report.attempted = stored->attempted;
    report.has_removed_relatives = stored->has_removed_relatives;
    const bool sent = send_bytes(channel, &report, sizeof report) &&
                      send_bytes(channel, stored->entry.data, stored->entry.length) &&
                      send_bytes(channel, stored->tokens.data, stored->tokens.length);
    pf_leave(sent ? 0 : 1);
}

/* ---- editors ---- */

static host_edit *find_editor(const host_server *host, uint32_t number) /* or NULL */
{
    host_edit *edit = host->edits;
    while (edit && (edit->editor.pid == 0 || edit->number != number))
        edit = edit->next;
    return edit;
}

static void stop_editor(host_server *host, host_edit *edit)
{
    if (edit->editor.pid == 0)
        return;
    pf_watch_descriptor_forget(host->watch, edit->channel);
    pf_descriptor_close(&edit->channel);
    host_child_stop(&edit->editor, PF_AT_ONCE);
    host->editors--;
    if (edit->request.graph)
        edit->request.graph->edit_began_ns = 0;
}

static sluice_status store_without_editor(host_managing *request, sluice_error *err)
{
    const bool was_banned = pf_ban_flushes(false);
    const sluice_status status = request->store(request, err);
    (void)pf_ban_flushes(was_banned);
    return status;
}

/* Starts an editor, or else runs the whole step. */
static sluice_status start_store_step(host_server *host, host_edit *edit, sluice_error *err)
{
    host_graph *graph = edit->request.graph;
    bool in_child = false;
    PF_ALWAYS(!graph || !host_graph_has_editor(graph));
    if (graph && host_graph_is_pending(graph)) /* its takeover has the lock that the step needs */
        host_follow_interrupt(host, graph);
    while (find_editor(host, edit->number))
        edit->number++;
    if (host->over || host_child_fork(host, &edit->editor, &edit->channel, &in_child, NULL) != SLUICE_OK)
        return store_without_editor(&edit->request, err);
    if (in_child)
        become_editor(&edit->request, edit->channel);
    host->editors++;
    if (graph)
        graph->edit_began_ns = pf_monotonic_ns();
    const sluice_status status =
        pf_watch_descriptor(host->watch, edit->channel, HOST_TAG(HOST_TAG_EDITOR, edit->number), true, false, err);
    if (status != SLUICE_OK) {
        stop_editor(host, edit);
        edit->request.stored.attempted = true;
    }
    return status;
}

static sluice_status take_report(host_edit *edit, sluice_error *err)
{
    host_stored *stored = &edit->request.stored;
    const pf_buffer *received = &edit->received;
    editor_report report = {0};
    stored->attempted = true;
    if (received->length >= sizeof report)
        memcpy(&report, received->data, sizeof report);
    if (received->length != sizeof report + report.entry_bytes + report.token_bytes)
        return pf_fail(err, SLUICE_INTERNAL, "the process that was storing the change died");
    const uint8_t *entry = received->data + sizeof report;
    PF_TRY(pf_buffer_append(&stored->entry, entry, report.entry_bytes, err));
    PF_TRY(pf_buffer_append(&stored->tokens, entry + report.entry_bytes, report.token_bytes, err));
    stored->attempted = report.attempted;
    stored->has_removed_relatives = report.has_removed_relatives;
    edit->request.subject = report.subject;
    if (report.error.code != SLUICE_OK)
        *err = report.error;
    return report.error.code;
}

/* ---- the queue ---- */

static void free_edit(host_server *host, host_edit *edit)
{
    host_edit **at = &host->edits;
    while (*at && *at != edit)
        at = &(*at)->next;
    if (*at)
        *at = edit->next;
    host_managing_free(&edit->request);
    st_tree_free(edit->tree);
    pf_buffer_free(&edit->asker.id);
    pf_buffer_free(&edit->received);
    free(edit);
}

static void release_client(host_server *host, const host_edit *edit)
{
    host_client *client = edit->asker.client;
    if (!client)
        return;
    client->asker = NULL;
    if (edit->asker.is_unwatched)
        client->broken |= pf_watch_descriptor(host->watch, client->fd, HOST_TAG(HOST_TAG_CLIENT, client->slot),
                                              client->reads, client->writes, NULL) != SLUICE_OK;
    host_client_touch(host, client);
}

static const char *name_of(const host_edit *edit)
{
    const char *name = op_member_text(edit->request.params, "graph");
    return name ? name : "";
}

/* The edit may have granted or restored tokens that a waiting revocation names. */
static void suspend_again(host_server *host, const host_edit *edit)
{
    for (const host_edit *later = edit->next; later && !edit->revokes; later = later->next)
        if (later->revokes && strcmp(name_of(later), name_of(edit)) == 0)
            (void)host_manage_suspend(host, later->request.method, later->request.params);
}

static bool is_recording(const host_edit *edit)
{
    return edit->request.recording != 0;
}

static void answer_edit(host_server *host, host_edit *edit)
{
    if (edit->answer)
        edit->answer(&edit->asker, &edit->request, edit->outcome.code == SLUICE_OK ? NULL : &edit->outcome);
    release_client(host, edit);
    free_edit(host, edit);
}

static void finish_edit(host_server *host, host_edit *edit, sluice_status status, sluice_error *error)
{
    status = host_manage_end(&edit->request, status, error);
    suspend_again(host, edit);
    edit->outcome = *error;
    edit->outcome.code = status;
    edit->recording_end = pf_deadline_in_ms(RECORDING_MS);
    if (!is_recording(edit))
        answer_edit(host, edit);
}

static void answer_recorded_edits(host_server *host)
{
    const host_recorder *recorder = &host->recorder;
    for (host_edit *edit = host->edits, *next; edit; edit = next) {
        const bool is_recorded = recorder->done >= edit->request.recording;
        const bool may_succeed = recorder->failed < edit->request.recording && host->role == HOST_PRIMARY &&
                                 !pf_deadline_passed(edit->recording_end);
        next = edit->next;
        PF_ASSERT(is_recording(edit) || host->editors > 0); /* an edit waits for nothing else */
        if (!is_recording(edit) || (!is_recorded && may_succeed))
            continue;
        if (!is_recorded) {
            const sluice_truth committed = edit->outcome.code == SLUICE_OK ? SLUICE_TRUE : SLUICE_FALSE;
            pf_error_clear(&edit->outcome);
            if (host_require_primary(host, &edit->outcome) == SLUICE_OK)
                (void)host_fail_unrecorded(host, &edit->outcome);
            edit->outcome.committed = committed;
        }
        answer_edit(host, edit);
    }
}

/* Frees the edit unless it has got an editor, or waits for the recorder. */
static void begin_edit(host_server *host, host_edit *edit)
{
    sluice_error error = {0};
    sluice_status status = host_manage_begin(&edit->request, &error);
    if (status == SLUICE_OK && edit->request.store)
        status = start_store_step(host, edit, &error);
    if (edit->editor.pid == 0)
        finish_edit(host, edit, status, &error);
}

static bool may_begin(const host_server *host, const host_edit *edit)
{
    if (edit->editor.pid != 0 || is_recording(edit))
        return false;
    if (host->editors >= (edit->is_urgent ? URGENT_EDITORS_MAX : EDITORS_MAX))
        return false;
    for (const host_edit *earlier = host->edits; earlier != edit; earlier = earlier->next)
        if (!is_recording(earlier) && strcmp(name_of(earlier), name_of(edit)) == 0)
            return false;
    return true;
}

static void begin_edits(host_server *host)
{
    for (host_edit *edit = host->edits, *next; edit; edit = next) {
        next = edit->next;
        if (may_begin(host, edit))
            begin_edit(host, edit);
    }
}

/* Revocations have a limit of their own. */
static sluice_status enqueue(host_server *host, host_edit *edit, sluice_error *err)
{
    host_edit **at = &host->edits;
    uint32_t count = 0;
    for (; *at; at = &(*at)->next)
        count += (*at)->revokes == edit->revokes;
    if (count >= EDITS_MAX)
        return pf_fail(err, SLUICE_QUEUE_FULL, "%u changes of graphs are waiting", count);
    *at = edit;
    for (host_edit *each = host->edits; edit->revokes && each; each = each->next)
        each->is_urgent |= strcmp(name_of(each), name_of(edit)) == 0;
    return SLUICE_OK;
}

static void note_asker(host_asker *asker, host_client *client)
{
    const host_token *token = client->grant.token;
    asker->client = client;
    asker->user = client->peer.user;
    asker->has_token = token != NULL;
    if (token) {
        memcpy(asker->token.name, token->name, sizeof token->name);
        asker->token.digest = token->digest;
    }
}

sluice_status host_edit_submit(host_server *host, host_client *client, const host_management *method, const char *line,
                               size_t length, const pf_buffer *id, host_answer_fn *answer, sluice_error *err)
{
    const bool changes_tenant = method->op.traits & OP_WRITES && method->path[0] != '/';
    const char *problem = NULL;
    uint64_t line_number = 0;
    host_edit *edit = NULL;
    sluice_status status;
    PF_ALWAYS(!client->asker);
    PF_TRY(PF_NEW(edit, 1, err));
    PF_GOTO(status, failed, st_tree_parse(line, length, HOST_NODES_MAX, &edit->tree, &problem, &line_number, err));
    PF_GOTO(status, failed, pf_buffer_append(&edit->asker.id, id->data, id->length, err));
    const st_node *params = op_member(st_tree_root(edit->tree), "params");
    edit->request.host = host;
    edit->request.method = method;
    edit->request.caller = host_client_caller(client);
    edit->request.params = params && params->kind == ST_NODE_OBJECT ? params : NULL;
    edit->revokes = host_manage_suspend(host, method, edit->request.params);
    if (changes_tenant || method == &host_confirm_reload)
        PF_GOTO(status, failed, enqueue(host, edit, err));
    edit->answer = answer;
    note_asker(&edit->asker, client);
    client->asker = &edit->asker;
    if (edit->revokes) /* the edits before it may begin too */
        begin_edits(host);
    else if (!changes_tenant || may_begin(host, edit))
        begin_edit(host, edit);
    return SLUICE_OK;
failed:
    free_edit(host, edit);
    return status;
}

void host_edits_tick(host_server *host, int64_t now)
{
    host_edit *edit = NULL;
    answer_recorded_edits(host);
    if (host->clear_ns == 0 || now < host->clear_ns || host->draining)
        return;
    for (const host_edit *other = host->edits; other; other = other->next)
        if (other->request.method == &host_finish_clearing)
            return;
    if (PF_NEW(edit, 1, NULL) != SLUICE_OK) /* the next tick tries again */
        return;
    edit->request.host = host;
    edit->request.method = &host_finish_clearing;
    if (enqueue(host, edit, NULL) != SLUICE_OK) {
        free_edit(host, edit);
        return;
    }
    host->clear_ns = 0;
    begin_edits(host);
}

/* The channel ends when the editor exits, so reaping it takes no time. */
void host_edit_event(host_server *host, uint32_t number)
{
    host_edit *edit = find_editor(host, number);
    sluice_error error = {0};
    uint8_t bytes[READ_STEP];
    size_t got = 0;
    bool again = false;
    if (!edit)
        return;
    if (pf_pipe_read(edit->channel, bytes, sizeof bytes, &got, &again, NULL) == SLUICE_OK && (got > 0 || again) &&
        pf_buffer_append(&edit->received, bytes, got, NULL) == SLUICE_OK)
        return;
    stop_editor(host, edit);
    host->changes++;
    finish_edit(host, edit, take_report(edit, &error), &error);
    begin_edits(host);
}

void host_edits_close(host_server *host)
{
    while (host->edits) {
        stop_editor(host, host->edits);
        release_client(host, host->edits);
        free_edit(host, host->edits);
    }
}
