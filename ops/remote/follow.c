/*
 * See follow.h. The first request does not follow: its last note gives a cursor even if there is no change, so that
 * "head" means one commit throughout. The Arrow streams of all requests become one, with one schema and one end.
 */
#include "ops/remote/follow.h"
#include "ops/document.h"
#include "ops/operation.h"
#include "ops/remote/protocol.h"
#include "ops/table.h"
#include "platform/reason.h"
#include "store/arrow/ipc.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SILENCE_NS  INT64_C(60000000000) /* four missed heartbeats */
#define PATIENCE_MS 120000               /* for the host to come back */
#define PAUSE_MS    500
#define NOTE        "{\"event\":\"note\",\"text\":\"cursor "

typedef struct first_request {
    op_call *call;
    char cursor[ST_CURSOR_TEXT]; /* of its note, which may overtake its output */
} first_request;

bool op_can_resume(const op_call *call)
{
    return call->op == &op_changes_def && op_given(call, "follow") && call->owns_process && !call->each;
}

static sluice_status set_cursor(op_follower *follower, const void *cursor, size_t length, sluice_error *err)
{
    if (length == 0 || length >= sizeof follower->cursor)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the host sent a change without a cursor");
    memcpy(follower->cursor, cursor, length);
    follower->cursor[length] = '\0';
    return SLUICE_OK;
}

static sluice_status take_cursor(void *context, const st_node *change, sluice_error *err)
{
    const char *cursor = op_member_text(change, "cursor");
    return set_cursor(context, cursor, cursor ? strlen(cursor) : 0, err);
}

/* The first unit of a request's unwritten output. */
typedef struct unit {
    const uint8_t *bytes;
    size_t available;
    size_t length; /* 0: it is incomplete */
    bool skipped;
} unit;

/* The first `searched` bytes have no newline. */
static sluice_status take_line(op_follower *follower, size_t searched, unit *line, sluice_error *err)
{
    const uint8_t *end = memchr(line->bytes + searched, '\n', line->available - searched);
    line->length = end ? (size_t)(end - line->bytes) + 1 : 0;
    return end ? op_with_document(line->bytes, line->length, take_cursor, follower, err) : SLUICE_OK;
}

static sluice_status take_batch(op_follower *follower, const st_ipc_body *body, sluice_error *err)
{
    uint32_t node = 0, buffer = 0;
    PF_TRY(st_ipc_check_batch(body->batch, body->length, follower->specs, follower->spec_count, err));
    for (const st_column_spec *spec = follower->specs; spec < follower->specs + follower->spec_count; spec++) {
        if (spec->type == ST_STRING && strcmp(spec->name, "cursor") == 0) {
            st_ipc_owned owned = {0};
            st_column cursors;
            sluice_status status = st_ipc_column(body, spec, node, buffer, &owned, &cursors, err);
            if (status == SLUICE_OK) {
                const st_datum last = st_column_datum(&cursors, cursors.length - 1);
                status = set_cursor(follower, last.bytes, last.length, err);
            }
            st_ipc_owned_free(&owned);
            return status;
        }
        uint32_t nodes, buffers;
        st_ipc_count(spec, &nodes, &buffers);
        node += nodes;
        buffer += buffers;
    }
    return set_cursor(follower, NULL, 0, err);
}

static sluice_status take_message(op_follower *follower, unit *next, sluice_error *err)
{
    st_arrow_message message = {0};
    sluice_status status = SLUICE_OK;
    uint32_t metadata = 0;
    if (next->available < ST_IPC_PREFIX)
        return SLUICE_OK;
    PF_TRY(st_ipc_parse_prefix(next->bytes, &metadata, err));
    const size_t head = ST_IPC_PREFIX + (size_t)metadata;
    if (next->available < head)
        return SLUICE_OK;
    if (metadata > 0) /* else it is the end of the stream */
        PF_TRY(st_arrow_decode_message(next->bytes + ST_IPC_PREFIX, metadata, &message, err));
    if (message.body_length <= next->available - head) {
        next->length = head + (size_t)message.body_length;
        next->skipped = metadata == 0 || (message.header == ST_ARROW_SCHEMA && follower->specs);
        const st_ipc_body body = {.bytes = next->bytes + head, .length = message.body_length, .batch = &message.batch};
        if (next->length % 8 != 0 || head % 8 != 0)
            status = pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the host sent a misaligned Arrow message");
        else if (message.header == ST_ARROW_SCHEMA && !next->skipped)
            status = st_arrow_specs_from_schema(&message.schema, &follower->specs, &follower->spec_count, err);
        else if (message.header == ST_ARROW_RECORD_BATCH && message.batch.length > 0)
            status = take_batch(follower, &body, err);
    }
    st_arrow_message_free(&message);
    return status;
}

bool op_follow_is_over(op_follower *follower)
{
    (void)op_outlet_wait(&follower->outlet, PF_AT_ONCE, NULL); /* the next write reports a failure */
    return op_outlet_ends(&follower->outlet);
}

static sluice_status write_units(op_call *call, op_follower *follower, size_t searched, sluice_error *err)
{
    pf_buffer *rest = &follower->unwritten;
    size_t done = 0, kept = 0;
    for (; done < rest->length; searched = 0) {
        unit next = {.bytes = rest->data + done, .available = rest->length - done};
        PF_TRY(op_number(call, "format") == 0 ? take_line(follower, searched, &next, err)
                                              : take_message(follower, &next, err));
        if (next.length == 0)
            break;
        if (!next.skipped) {
            memmove(rest->data + kept, next.bytes, next.length);
            kept += next.length;
        }
        done += next.length;
    }
    if (done == 0)
        return SLUICE_OK;
    PF_TRY(op_outlet_write(&follower->outlet, rest->data, kept, err));
    if (follower->outlet.cut)
        return pf_fail(err, SLUICE_CANCELLED, "interrupted");
    rest->length -= done;
    memmove(rest->data, rest->data + done, rest->length);
    return SLUICE_OK;
}

sluice_status op_follow_add(op_call *call, op_follower *follower, const void *bytes, size_t length, sluice_error *err)
{
    char before[ST_CURSOR_TEXT];
    size_t searched = follower->unwritten.length;
    memcpy(before, follower->cursor, sizeof before);
    PF_TRY(pf_buffer_append(&follower->unwritten, bytes, length, err));
    sluice_status status = write_units(call, follower, searched, err);
    if (status != SLUICE_OK) /* the cursor never passes a change that was not written */
        memcpy(follower->cursor, before, sizeof before);
    return status;
}

bool op_follow_is_silent(const op_follower *follower)
{
    return pf_monotonic_ns() - follower->heard_ns > SILENCE_NS;
}

static void take_event(void *context, const char *json)
{
    first_request *first = context;
    const char *cursor = json + strlen(NOTE);
    if (strncmp(json, NOTE, strlen(NOTE)) == 0)
        (void)snprintf(first->cursor, ST_CURSOR_TEXT, "%.*s", (int)strcspn(cursor, "\""), cursor);
    else if (first->call->event)
        first->call->event(first->call->context, json);
}

static bool may_pass(op_follower *follower, const sluice_error *error)
{
    if (op_follow_is_over(follower) || follower->connection || pf_has_detail(error, "removed", "true"))
        return false;
    return follower->lost || sluice_status_retryable(error->code) || pf_has_detail(error, "shutdown", "true");
}

static sluice_status resume(op_call *call, op_follow_fn *request, op_follower *follower, sluice_error *err)
{
    first_request first = {.call = call};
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
    if (request(&own, follower, &error) == SLUICE_OK) {
        memcpy(follower->cursor, first.cursor, sizeof first.cursor);
    } else if (!follower->cursor[0] || !may_pass(follower, &error)) {
        if (err)
            *err = error;
        return error.code;
    }
    memcpy(own.values, call->values, sizeof own.values);
    pf_deadline patience = PF_FOREVER;
    for (bool warned = false;; warned = true) {
        int64_t began_ns = pf_monotonic_ns();
        memcpy(since, follower->cursor, sizeof since);
        op_set_text(&own, "since", since);
        pf_error_clear(&error);
        follower->unwritten.length = 0;
        sluice_status status = request(&own, follower, &error);
        if (!warned || follower->heard_ns - began_ns > PAUSE_MS * INT64_C(1000000) ||
            strcmp(since, follower->cursor) != 0) {
            patience = pf_deadline_in_ms(PATIENCE_MS);
            warned = false;
        }
        if (status == SLUICE_OK || !may_pass(follower, &error) || pf_deadline_passed(patience))
            break;
        if (!warned)
            op_note(call, "the feed was interrupted (%s); resuming", error.message);
        pf_sleep_until(pf_deadline_in_ms(PAUSE_MS).monotonic_ns);
    }
    if (err)
        *err = error;
    return error.code;
}

/* The same command again would repeat changes, or with "--since head" skip them. */
static bool invites_retry(const sluice_error *error)
{
    if (!error->hint[0])
        return error->code == SLUICE_CANCELLED || sluice_status_retryable(error->code);
    return pf_error_is(error, PF_REASON_OUTPUT_INCOMPLETE) || pf_error_is(error, PF_REASON_RESPONSE_LOST);
}

sluice_status op_follow(op_call *call, op_follow_fn *request, void *connection, sluice_error *err)
{
    static const uint8_t end[ST_IPC_PREFIX] = {0xFF, 0xFF, 0xFF, 0xFF};
    op_follower follower = {.connection = connection};
    sluice_status status = op_outlet_open(call, &follower.outlet, err);
    if (status == SLUICE_OK)
        status = resume(call, request, &follower, err);
    if (status == SLUICE_OK || op_outlet_ends(&follower.outlet)) {
        pf_error_clear(err);
        status = op_outlet_write(&follower.outlet, end, follower.specs ? sizeof end : 0, err);
    }
    if (follower.cursor[0]) {
        op_note(call, "cursor %s", follower.cursor);
        if (status != SLUICE_OK && err && invites_retry(err))
            pf_hint(err, "resume the feed with --since %s", follower.cursor);
    }
    op_outlet_close(&follower.outlet);
    for (uint32_t i = 0; i < follower.spec_count; i++)
        st_column_spec_free(&follower.specs[i]);
    free(follower.specs);
    pf_buffer_free(&follower.unwritten);
    return status;
}
