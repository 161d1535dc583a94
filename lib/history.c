/*
 * Differences and change feeds, over store/diff/diff.h and feed.h.
 */
#include "lib/handle.h"
#include "ops/history/diff.h"
#include "store/feed/feed.h"
#include "store/feed/row_json.h"
#include "store/labels/element_text.h"
#include <stdlib.h>

static_assert(SLUICE_CURSOR_TEXT == ST_CURSOR_TEXT, "a cursor as text");

typedef struct change_walk {
    lib_guard *guard, *other_guard;
    sluice_change_fn *each; /* one of these two is NULL */
    sluice_captioned_change_fn *each_captioned;
    void *context;
    bool stopped;
    pf_buffer name; /* of the row, as an object */
    pf_buffer caption;
    st_snapshot *from, *to;
    st_change_text text;
} change_walk;

static const char *text_or_null(const pf_buffer *text)
{
    return text->length > 0 ? (const char *)text->data : NULL;
}

static sluice_status need_function(const change_walk *walk, sluice_error *err)
{
    return walk->each_captioned ? SLUICE_OK : lib_need((const void *)(uintptr_t)walk->each, "the function", err);
}

static sluice_status tell(change_walk *walk, const char *members, const char *caption, sluice_change *change,
                          sluice_error *err)
{
    walk->name.length = 0;
    if (members) {
        PF_TRY(pf_buffer_append_format(&walk->name, err, "{%s}%c", members, '\0'));
        change->name = (const char *)walk->name.data;
    }
    lib_guard_unlock(walk->other_guard);
    lib_guard_unlock(walk->guard);
    if (walk->each_captioned)
        walk->stopped = !walk->each_captioned(walk->context, change, caption);
    else
        walk->stopped = !walk->each(walk->context, change);
    lib_guard_lock(walk->guard);
    lib_guard_lock(walk->other_guard);
    return walk->stopped ? pf_fail(err, SLUICE_CANCELLED, "stopped by the caller") : SLUICE_OK;
}

/* A walk that its caller stopped has not failed. */
static sluice_status finish(change_walk *walk, sluice_status status, const sluice_error *failure, sluice_error *err)
{
    pf_buffer_free(&walk->name);
    pf_buffer_free(&walk->caption);
    st_change_text_free(&walk->text);
    if (status == SLUICE_OK || walk->stopped)
        return SLUICE_OK;
    if (err)
        *err = *failure;
    return status;
}

/* ---- differences ---- */

static sluice_status tell_difference(void *context, const st_row_change *change, sluice_error *err)
{
    static const sluice_change_kind kinds[] = {
        [ST_INSERTED] = SLUICE_CHANGE_INSERT, [ST_UPDATED] = SLUICE_CHANGE_UPDATE, [ST_DELETED] = SLUICE_CHANGE_DELETE};
    change_walk *walk = context;
    PF_TRY(st_change_text_put(&walk->text, walk->from, walk->to, change, err));
    sluice_change told = {.kind = kinds[change->kind],
                          .type = walk->text.type_name,
                          .before = text_or_null(&walk->text.before),
                          .after = text_or_null(&walk->text.after)};
    walk->caption.length = 0;
    if (walk->each_captioned)
        PF_TRY(st_change_pattern(walk->from, walk->to, walk->text.type->table, change, &walk->caption, err));
    if (walk->caption.length > 0)
        PF_TRY(pf_buffer_append(&walk->caption, "", 1, err));
    return tell(walk, (const char *)walk->text.name.data, text_or_null(&walk->caption), &told, err);
}

static sluice_status walk_difference(sluice_snapshot *from, sluice_snapshot *to, change_walk walk, sluice_error *err)
{
    sluice_error failure = {0};
    LIB_ENTER_SNAPSHOT(from, err);
    PF_TRY(lib_check_snapshot(to, err));
    LIB_GUARD(in_other, &to->graph->guard, false, err);
    PF_TRY(need_function(&walk, err));
    pf_id one = *st_graph_id(from->graph->graph), two = *st_graph_id(to->graph->graph);
    if (!pf_id_equal(&one, &two))
        return pf_fail(err, SLUICE_USAGE, "the snapshots belong to different graphs");
    walk.guard = entered;
    walk.other_guard = in_other;
    walk.from = from->snapshot;
    walk.to = to->snapshot;
    sluice_status status =
        op_diff_rows(&(op_diff){.from = walk.from, .to = walk.to}, &walk.text, tell_difference, &walk, &failure);
    return finish(&walk, status, &failure, err);
}

sluice_status sluice_diff(sluice_snapshot *from, sluice_snapshot *to, sluice_change_fn *each, void *context,
                          sluice_error *err)
{
    return walk_difference(from, to, (change_walk){.each = each, .context = context}, err);
}

sluice_status sluice_diff_captioned(sluice_snapshot *from, sluice_snapshot *to, sluice_captioned_change_fn *each,
                                    void *context, sluice_error *err)
{
    return walk_difference(from, to, (change_walk){.each_captioned = each, .context = context}, err);
}

/* ---- feeds ---- */

struct sluice_feed {
    sluice_graph *graph;
    st_feed *feed;
    pf_notify *notify; /* from the first wait on */
    lib_guard guard;   /* lets a feed wait while other threads use the graph */
    lib_closer closer;
};

static void destroy_feed(void *handle)
{
    sluice_feed *feed = handle;
    pf_notify_close(feed->notify);
    st_feed_close(feed->feed);
    lib_graph_release(feed->graph);
    free(feed);
}

static void close_feed(void *handle)
{
    sluice_feed *feed = handle;
    lib_guard_defer(&feed->graph->guard, &feed->closer, destroy_feed, feed);
}

sluice_status sluice_feed_open(sluice_graph *graph, const char *branch, const char *since, sluice_feed **ret_feed,
                               sluice_error *err)
{
    PF_TRY(lib_need(ret_feed, "ret_feed", err));
    *ret_feed = NULL;
    LIB_ENTER(graph, err);
    sluice_feed *feed = calloc(1, sizeof *feed);
    if (!feed)
        return pf_fail_memory(err);
    sluice_status status = st_feed_open(graph->graph, branch, since, &feed->feed, err);
    if (status != SLUICE_OK) {
        free(feed);
        return status;
    }
    feed->graph = graph;
    lib_guard_init(&feed->guard, close_feed, feed);
    lib_graph_hold(graph);
    *ret_feed = feed;
    return SLUICE_OK;
}

void sluice_feed_close(sluice_feed *feed)
{
    if (feed)
        lib_guard_close(&feed->guard);
}

static sluice_status check_feed(const sluice_feed *feed, sluice_error *err)
{
    PF_TRY(lib_need(feed, "the feed", err));
    return lib_check(feed->graph, err);
}

static sluice_status tell_event(void *context, const st_feed_event *event, sluice_error *err)
{
    static const sluice_change_kind kinds[] = {[ST_FEED_INSERT] = SLUICE_CHANGE_INSERT,
                                               [ST_FEED_UPDATE] = SLUICE_CHANGE_UPDATE,
                                               [ST_FEED_DELETE] = SLUICE_CHANGE_DELETE,
                                               [ST_FEED_SCHEMA] = SLUICE_CHANGE_SCHEMA,
                                               [ST_FEED_COMMIT] = SLUICE_CHANGE_COMMIT};
    sluice_change change = {.kind = kinds[event->kind],
                            .type = event->type,
                            .before = event->before,
                            .after = event->after,
                            .commit_kind = event->commit->kind,
                            .generation = event->generation,
                            .index = event->index,
                            .time_us = event->commit->time_us,
                            .changes = event->kind == ST_FEED_COMMIT ? event->changes : 0,
                            .cursor = event->cursor};
    lib_id_text(&event->commit->id, change.commit);
    lib_id_text(&event->commit->operation, change.operation);
    return tell(context, event->name, event->caption, &change, err);
}

static sluice_status walk_feed(sluice_feed *feed, change_walk walk, sluice_error *err)
{
    sluice_error failure = {0};
    PF_TRY(check_feed(feed, err));
    LIB_GUARD(in_feed, &feed->guard, false, err);
    LIB_ENTER(feed->graph, err);
    PF_TRY(need_function(&walk, err));
    walk.guard = entered;
    st_feed_add_captions(feed->feed, walk.each_captioned != NULL);
    sluice_status status = st_feed_read(feed->feed, tell_event, &walk, &failure);
    return finish(&walk, status, &failure, err);
}

sluice_status sluice_feed_read(sluice_feed *feed, sluice_change_fn *each, void *context, sluice_error *err)
{
    return walk_feed(feed, (change_walk){.each = each, .context = context}, err);
}

sluice_status sluice_feed_read_captioned(sluice_feed *feed, sluice_captioned_change_fn *each, void *context,
                                         sluice_error *err)
{
    return walk_feed(feed, (change_walk){.each_captioned = each, .context = context}, err);
}

sluice_status sluice_feed_wait(sluice_feed *feed, int64_t milliseconds, bool *ret_changed, sluice_error *err)
{
    PF_TRY(check_feed(feed, err));
    LIB_GUARD(in_feed, &feed->guard, false, err);
    PF_TRY(lib_need(ret_changed, "ret_changed", err));
    *ret_changed = true;
    if (!feed->notify) { /* what came between the last read and now has been told to nobody */
        LIB_ENTER(feed->graph, err);
        return st_feed_watch(feed->feed, &feed->notify, err);
    }
    return pf_notify_wait(feed->notify, pf_deadline_in_ms(milliseconds > 0 ? milliseconds : 0), ret_changed, err);
}

void sluice_feed_cursor(const sluice_feed *feed, char ret_cursor[SLUICE_CURSOR_TEXT])
{
    LIB_SCOPED(entered) = lib_guard_enter((lib_guard *)(uintptr_t)&feed->guard, false, NULL);
    ret_cursor[0] = '\0';
    if (entered)
        st_feed_cursor(feed->feed, ret_cursor);
}
