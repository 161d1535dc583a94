/*
 * Runs an operator's methods (host/manage/manage.h), so that the supervisor need not flush a tenant's change itself.
 *
 * An *edit* is a request that changes a tenant. It has up to three steps:
 *
 *   run     in the supervisor   checks the request against the host's state
 *   store   in an *editor*      takes locks, and makes the change durable. An editor is a child that does only this
 *   apply   in the supervisor   puts the change in force. The reply follows
 *
 * A reply that has no graph to hold it may then wait for the recorder (host/copier/recorder.h). That delays no other edit.
 *
 * If no editor can be forked, or the main loop has ended, the supervisor runs the store step too. Other clients then wait for
 * the disk, but a host that is short of processes can still revoke a token.
 *
 * Invariants:
 *
 *   1. The edits of one name run one at a time, in the order of their arrival. So an entry has one editor.
 *   2. An edit takes no worker and is in no graph's queue, so it waits behind no load.
 *   3. An edit that was admitted runs even if its client leaves.
 *   4. While a graph has an editor it is not freed, and if it is pending, no takeover of it starts.
 *   5. A revocation is in force from its arrival (host/manage/settings.c). It has editors and room in the queue that other
 *      edits cannot take, so its reply waits only for its own tenant's edits, or for dozens of other revocations.
 *
 * Crash rules: an editor dies with the supervisor, and host/disk/entry.h says what it leaves. If it dies alone, the graph gets
 * the entry that is on disk, and the reply says that the outcome is unknown.
 */
#ifndef HOST_MANAGE_EDITS_H
#define HOST_MANAGE_EDITS_H

#include "host/manage/manage.h"

typedef struct host_asker { /* the sender of a request, as of its arrival */
    host_client *client;    /* NULL: it has left */
    pf_buffer id;           /* of the request, as JSON */
    bool is_unwatched;      /* the client hung up with lines left, and is watched again when the edit ends */
    uint32_t user;
    bool has_token;
    host_token token; /* only its name and digest */
} host_asker;

/* `error` is NULL after a success, whose outcome is request->job or else request->result. */
typedef void host_answer_fn(const host_asker *asker, const host_managing *request, const sluice_error *error);

/* `line` is the request of a client that is the host's operator. Unless this fails, `answer` is called once, now or later.
 * Until then client->asker is set, and the client's next request must wait. */
sluice_status host_edit_submit(host_server *host, host_client *client, const host_management *method, const char *line,
                               size_t length, const pf_buffer *id, host_answer_fn *answer, sluice_error *err);
void host_edit_event(host_server *host, uint32_t number); /* of HOST_TAG_EDITOR */
void host_edits_tick(host_server *host, int64_t now);     /* gives those replies; starts host_finish_clearing */
void host_edits_close(host_server *host);                 /* kills the editors, and answers nobody */

#endif
