/*
 * Arrow C streams that a program may hold: each keeps its snapshot open and reads inside the graph's guard.
 */
#include "lib/handle.h"
#include "platform/process/process.h"
#include "store/arrow/c_stream.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

typedef struct guarded_stream {
    struct ArrowArrayStream inner;
    sluice_snapshot *snapshot;
    _Atomic(const char *) refusal; /* the last error; NULL: `inner` has it */
    char failure[sizeof(sluice_error)];
    bool ended;
    lib_closer closer;
} guarded_stream;

sluice_status sluice_share_streams(sluice_graph *graph, void (*reread)(void), sluice_error *err)
{
    LIB_ENTER(graph, err);
    if (entered->sharer || entered->holds > 1 || entered->depth > 1)
        return pf_fail(err, SLUICE_USAGE, "streams are shared once, before the handle is used");
    graph->reread = reread;
    entered->sharer = pf_pid();
    lib_guard_lock(entered); /* leaving unlocks it */
    return SLUICE_OK;
}

static int refuse(guarded_stream *stream, const char *reason)
{
    stream->refusal = reason;
    return EIO;
}

static int inner_result(guarded_stream *stream, int error_number)
{
    if (error_number == 0)
        return 0;
    const sluice_error *error = st_c_stream_error(&stream->inner);
    if (error)
        (void)snprintf(stream->failure, sizeof stream->failure, "%s (%s)%s%s", error->text,
                       sluice_status_name(error->code), error->hint[0] ? "; " : "", error->hint);
    stream->refusal = error ? stream->failure : NULL;
    return error_number;
}

/* The schema is a copy that never changes, so it needs no guard. */
static int get_schema(struct ArrowArrayStream *outer, struct ArrowSchema *out)
{
    guarded_stream *stream = outer->private_data;
    return inner_result(stream, stream->inner.get_schema(&stream->inner, out));
}

/* An engine that runs a second query on a shared stream would take its end for an empty result. */
static int read_next(guarded_stream *stream, bool is_shared, struct ArrowArray *out)
{
    if (stream->ended && is_shared)
        return refuse(stream, "this scan was already read to its end (USAGE); scan again, or in Python use table() or "
                              "to_arrow(), which can be read repeatedly");
    const int error_number = inner_result(stream, stream->inner.get_next(&stream->inner, out));
    stream->ended = error_number == 0 && !out->release;
    return error_number;
}

static int get_next(struct ArrowArrayStream *outer, struct ArrowArray *out)
{
    guarded_stream *stream = outer->private_data;
    sluice_graph *graph = stream->snapshot->graph;
    lib_guard *guard = &graph->guard;
    out->release = NULL;
    if (lib_check(graph, NULL) != SLUICE_OK)
        return refuse(stream, LIB_INHERITED " (USAGE)");
    LIB_SCOPED(entered) = guard->sharer ? NULL : lib_guard_enter(guard, false, NULL);
    if (!entered && !guard->sharer)
        return refuse(stream, "the graph's handle is in use by another call (USAGE)");
    lib_guard_lock(guard);
    bool reread = stream->ended;
    int error_number = guard->exclusive ? refuse(stream, "a write's callback read a stream of the same handle (USAGE)")
                                        : read_next(stream, guard->sharer != 0, out);
    lib_guard_unlock(guard);
    if (reread && graph->reread)
        graph->reread();
    return error_number;
}

static const char *get_last_error(struct ArrowArrayStream *outer)
{
    guarded_stream *stream = outer->private_data;
    const char *refusal = stream->refusal;
    return refusal ? refusal : stream->inner.get_last_error(&stream->inner);
}

static void destroy(void *handle)
{
    guarded_stream *stream = handle;
    stream->inner.release(&stream->inner);
    lib_snapshot_release(stream->snapshot);
    free(stream);
}

static void release(struct ArrowArrayStream *outer)
{
    guarded_stream *stream = outer->private_data;
    outer->release = NULL;
    lib_guard_defer(&stream->snapshot->graph->guard, &stream->closer, destroy, stream);
}

sluice_status lib_stream_wrap(sluice_snapshot *snapshot, struct ArrowArrayStream *outer, sluice_error *err)
{
    guarded_stream *stream = calloc(1, sizeof *stream);
    if (!stream) {
        outer->release(outer);
        return pf_fail_memory(err);
    }
    stream->inner = *outer;
    stream->snapshot = snapshot;
    lib_snapshot_hold(snapshot);
    *outer = (struct ArrowArrayStream){get_schema, get_next, get_last_error, release, NULL};
    outer->private_data = stream;
    return SLUICE_OK;
}
