/*
 * See follow.h. The first request does not follow: its last note gives a cursor even if there is no change, so that
 * "head" means one commit throughout.
 */
#include "ops/remote/follow.h"
#include "ops/document.h"
#include "ops/operation.h"
#include "ops/remote/protocol.h"
#include "ops/table.h"
#include "platform/process/interruption.h"
#include <stdio.h>
#include <string.h>

#define SILENCE_NS  INT64_C(60000000000) /* four missed heartbeats */
#define PATIENCE_MS 120000               /* for the host to come back */
#define PAUSE_MS    500
#define NOTE        "{\"event\":\"note\",\"text\":\"cursor "

typedef struct first_request {
    op_follower *follower;
    op_call *call;
} first_request;

bool op_can_resume(const op_call *call)
{
    return call->op == &op_changes_def && op_given(call, "follow") && op_number(call, "format") == 0 &&
           call->owns_process && !call->each;
}

static sluice_status take_cursor(void *context, const st_node *change, sluice_error *err)
{
    op_follower *follower = context;
    const char *cursor = op_member_text(change, "cursor");
    if (!cursor || strlen(cursor) >= sizeof follower->cursor)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the host sent a change without a cursor");
    memcpy(follower->cursor, cursor, strlen(cursor) + 1);
    return SLUICE_OK;
}

sluice_status op_follow_line(op_call *call, op_follower *follower, const pf_buffer *line, sluice_error *err)
{
    PF_TRY(op_with_document(line->data, line->length, take_cursor, follower, err));
    PF_TRY(pf_output_write(call->out, line->data, line->length, err));
    return pf_output_write(call->out, "\n", 1, err);
}

bool op_follow_is_silent(const op_follower *follower)
{
    return pf_monotonic_ns() - follower->heard_ns > SILENCE_NS;
}

static void take_event(void *context, const char *json)
{
    const first_request *first = context;
    const char *cursor = json + strlen(NOTE);
    if (strncmp(json, NOTE, strlen(NOTE)) == 0)
        (void)snprintf(first->follower->cursor, ST_CURSOR_TEXT, "%.*s", (int)strcspn(cursor, "\""), cursor);
    else if (first->call->event)
        first->call->event(first->call->context, json);
}

static bool may_pass(const op_follower *follower, const sluice_error *error)
{
    return follower->lost || sluice_status_retryable(error->code) || strcmp(error->details, OP_HOST_STOPS) == 0;
}

sluice_status op_follow(op_call *call, op_follow_fn *request, sluice_error *err)
{
    op_follower follower = {0};
    first_request first = {.follower = &follower, .call = call};
    op_call own = {.op = call->op,
                   .path = call->path,
                   .out = call->out,
                   .owns_process = true,
                   .event = take_event,
                   .context = &first};
    char since[ST_CURSOR_TEXT];
    sluice_error error = {0};
    memcpy(own.values, call->values, sizeof own.values);
    op_set(&own, "follow")->given = false;
    PF_TRY(request(&own, &follower, err));
    memcpy(own.values, call->values, sizeof own.values);
    pf_deadline patience = PF_FOREVER;
    for (bool warned = false;; warned = true) {
        int64_t began_ns = pf_monotonic_ns();
        memcpy(since, follower.cursor, sizeof since);
        op_set_text(&own, "since", since);
        pf_error_clear(&error);
        sluice_status status = request(&own, &follower, &error);
        if (!warned || follower.heard_ns - began_ns > PAUSE_MS * INT64_C(1000000) ||
            strcmp(since, follower.cursor) != 0) {
            patience = pf_deadline_in_ms(PATIENCE_MS);
            warned = false;
        }
        if (status == SLUICE_OK || !may_pass(&follower, &error) || pf_deadline_passed(patience) || pf_is_interrupted())
            break;
        if (!warned)
            op_note(call, "the feed was cut off (%s); resuming", error.message);
        pf_sleep_until(pf_deadline_in_ms(PAUSE_MS).monotonic_ns);
    }
    op_note(call, "cursor %s", follower.cursor);
    if (err)
        *err = error;
    return error.code;
}
