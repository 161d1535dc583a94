/*
 * See host/runner/companions.h. Each companion is an ordinary task, which stops where it would commit (co_carrier). From there
 * the next one runs, and last the carrier, whose write takes all their requests along. They then return in reverse order, and
 * print their results. One that meets anything unusual reports that when it runs alone.
 *
 * On an object store, one read of ROOT serves them all, since every request had arrived before it.
 */
#include "host/runner/companions.h"
#include "host/request/frame.h"
#include "host/runner/work.h"
#include "ops/operation.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/bucket/sharing.h"
#include <errno.h>

#define OUTPUT_MAX (HOST_REPLIES_MAX / 2) /* of all together */

typedef struct companion {
    co_carrier carrier; /* first */
    struct group *group;
    host_companion_order order;
    host_companion_outcome outcome;
    pf_id commit;
    pf_buffer output[2];
} companion;

typedef struct group {
    co_host_task *task; /* of the carrier; NULL once that has run */
    pf_volume *volume;  /* of its graph; NULL if that is unusable, which the carrier reports */
    int exit;
    const char *next, *end; /* of the orders */
    size_t printed;
    uint32_t count, brought_count;
    companion items[HOST_COMPANIONS_MAX];
    co_companion brought[HOST_COMPANIONS_MAX];
} group;

static void serve_rest(group *all);

static sluice_status carry(co_carrier *carrier, const co_request *request, co_receipt *ret_receipt, sluice_error *err)
{
    companion *own = (companion *)carrier;
    group *all = own->group;
    PF_ASSERT(all->task);
    if (!request->text || request->unqueued || request->dry_run || !pf_id_is_nil(&request->if_head) ||
        !request->operation_given || pf_id_is_nil(&request->operation))
        return pf_fail(err, SLUICE_CANCELLED, "the write cannot join a group");
    co_companion *brought = &all->brought[all->brought_count++];
    *brought = (co_companion){.request = *request};
    brought->request.actor = own->order.actor[0] ? own->order.actor : "cli";
    serve_rest(all);
    *ret_receipt = brought->receipt;
    own->commit = brought->receipt.commit;
    if (brought->receipt.committed || brought->in_doubt)
        own->outcome = HOST_IN_DOUBT; /* until its result is complete */
    else if (!brought->declined)
        own->outcome = brought->was_planned ? HOST_DEFERRED : HOST_UNPLANNED;
    return brought->receipt.committed ? SLUICE_OK
                                      : pf_fail(err, SLUICE_CANCELLED, "its group did not commit the write");
}

static int put_output(void *context, const void *bytes, size_t length)
{
    companion *own = context;
    if (own->group->printed + length > OUTPUT_MAX)
        return ENOMEM;
    own->group->printed += length;
    return pf_buffer_append(&own->output[0], bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

static void serve_companion(companion *own, const char *line)
{
    co_host_task task = *own->group->task;
    host_message message;
    if (host_message_parse(line, own->order.length, &message, &(const char *){NULL}, NULL) != SLUICE_OK)
        return;
    task.params = op_member(message.root, "params");
    task.operation = own->order.operation;
    task.limited_token = own->order.limited_token;
    task.events = &own->output[1];
    task.hosting.carrier = &own->carrier;
    if (pf_output_open_sink(put_output, own, &task.out, NULL) == SLUICE_OK && host_task_serve(&task) == 0 &&
        task.failure.code == SLUICE_OK && own->outcome == HOST_IN_DOUBT)
        own->outcome = HOST_COMMITTED;
    host_message_free(&message);
}

static int serve_carrier(group *all, co_host_task *task)
{
    task->hosting.carries = all->brought_count > 0;
    co_combine_bring(task->graph, all->brought, all->brought_count);
    st_bucket_hold_root(all->volume, false); /* its write may wait for other writers */
    st_bucket_set_fresh(all->volume, true);
    const int exit = host_task_serve(task);
    st_bucket_hold_root(all->volume, true);
    co_combine_bring(task->graph, NULL, 0);
    return exit;
}

static void serve_rest(group *all)
{
    while (all->next < all->end) {
        PF_ALWAYS(all->count < HOST_COMPANIONS_MAX);
        companion *own = &all->items[all->count++];
        *own = (companion){.carrier = {carry}, .group = all, .outcome = HOST_RETURNED};
        memcpy(&own->order, all->next, sizeof own->order);
        all->next += sizeof own->order + own->order.length;
        if (all->volume)
            serve_companion(own, all->next - own->order.length);
    }
    co_host_task *task = all->task;
    if (!task)
        return;
    all->task = NULL;
    all->exit = all->volume ? serve_carrier(all, task) : host_task_serve(task);
}

static sluice_status put_reply(const companion *own, pf_buffer *replies)
{
    host_companion_reply reply = {.outcome = own->outcome, .commit = own->commit};
    for (unsigned i = 0; i < 2 && own->outcome == HOST_COMMITTED; i++)
        reply.lengths[i] = (uint32_t)own->output[i].length;
    PF_TRY(pf_buffer_append(replies, &reply, sizeof reply, NULL));
    for (unsigned i = 0; i < 2; i++)
        PF_TRY(reply.lengths[i] ? pf_buffer_append(replies, own->output[i].data, reply.lengths[i], NULL) : SLUICE_OK);
    return SLUICE_OK;
}

int host_companions_serve(co_host_task *task, const char *orders, size_t length, pf_buffer *replies)
{
    group all = {.task = task, .next = orders, .end = orders + length};
    sluice_status status = SLUICE_OK;
    if (task->graph && st_bucket_refresh(st_graph_volume(task->graph), NULL) == SLUICE_OK) {
        all.volume = st_graph_volume(task->graph);
        st_bucket_hold_root(all.volume, true);
    }
    serve_rest(&all);
    if (all.volume)
        st_bucket_hold_root(all.volume, false);
    for (companion *own = all.items; own < all.items + all.count; own++) {
        status = status == SLUICE_OK ? put_reply(own, replies) : status; /* those without a complete one are in doubt */
        pf_buffer_free(&own->output[0]);
        pf_buffer_free(&own->output[1]);
    }
    return all.exit;
}
