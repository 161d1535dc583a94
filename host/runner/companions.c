/* See host/runner/companions.h. A companion that meets anything unusual is left out: it reports that when it runs alone. */
#include "host/runner/companions.h"
#include "host/scheduler/scheduler.h"
#include "ops/operation.h"
#include "ops/table.h"
#include "ops/write/mutate.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

typedef struct companion {
    host_companion_order order;
    st_tree *tree;
    op_call call;
    const co_companion *brought; /* NULL: left out */
} companion;

struct host_companions {
    st_graph *graph;
    uint32_t count;
    co_companion *brought;
    companion items[];
};

static bool prepare(const co_host_task *task, companion *own, const char *line, co_companion *ret_brought)
{
    op_call *call = &own->call;
    const char *problem = NULL;
    uint64_t number = 0;
    if (st_tree_parse(line, own->order.length, HOST_NODES_MAX, &own->tree, &problem, &number, NULL) != SLUICE_OK)
        return false;
    const st_node *params = op_member(st_tree_root(own->tree), "params");
    call->path = task->graph_path;
    call->actor = own->order.actor[0] ? own->order.actor : "cli";
    call->detail = op_member_bool(params, "detail");
    call->progress = op_member_bool(params, "progress");
    if (op_request_decode(call, op_member(params, "request"), NULL) != SLUICE_OK || !op_given(call, "text") ||
        op_given(call, "memory") || op_given(call, "dry-run") || op_given(call, "if-head"))
        return false;
    if (!op_given(call, "op-id"))
        op_set(call, "op-id")->id = own->order.operation;
    if (pf_id_is_nil(&op_arg(call, "op-id")->id))
        return false;
    /* With "text" given, no records are read into storage. The carrier's admission replaces this one's allowance. */
    return host_quota_admit(task->account, task->quota, call, NULL, NULL) == SLUICE_OK &&
           op_mutate_prepare(call, ret_brought, NULL) == SLUICE_OK;
}

static uint32_t count_orders(const char *orders, size_t length)
{
    host_companion_order order;
    uint32_t count = 0;
    for (size_t at = 0; at < length; at += sizeof order + order.length, count++)
        memcpy(&order, orders + at, sizeof order);
    return count;
}

host_companions *host_companions_begin(const co_host_task *task, const void *orders, size_t length)
{
    const char *at = orders;
    uint32_t count = count_orders(at, length), brought = 0;
    host_companions *all = calloc(1, sizeof *all + count * sizeof(companion));
    if (!all || !(all->brought = calloc((size_t)count + 1, sizeof *all->brought))) {
        free(all);
        return NULL;
    }
    all->graph = task->graph;
    all->count = count;
    for (companion *own = all->items; own < all->items + count; own++) {
        memcpy(&own->order, at, sizeof own->order);
        own->call.op = &op_mutate_def;
        if (all->graph && prepare(task, own, at + sizeof own->order, &all->brought[brought]))
            own->brought = &all->brought[brought++];
        at += sizeof own->order + own->order.length;
    }
    if (all->graph)
        co_combine_bring(all->graph, all->brought, brought);
    return all;
}

static int put_output(void *context, const void *bytes, size_t length)
{
    return pf_buffer_append(context, bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

static void put_event(void *context, const char *json)
{
    (void)pf_buffer_append_format(context, NULL, "%s\n", json); /* put_reply notices that it is missing */
}

static sluice_status put_reply(companion *own, pf_output *out, pf_buffer *replies)
{
    op_call *call = &own->call;
    host_companion_reply reply = {.outcome = own->brought && own->brought->in_doubt ? HOST_IN_DOUBT : HOST_RETURNED};
    size_t start = replies->length;
    PF_TRY(pf_buffer_append(replies, &reply, sizeof reply, NULL));
    if (!own->brought || !own->brought->receipt.committed)
        return SLUICE_OK;
    call->receipt = own->brought->receipt;
    call->out = out;
    call->event = put_event;
    call->context = replies;
    PF_TRY(op_mutate_report(call, NULL));
    PF_TRY(pf_output_flush(out, NULL));
    size_t events = replies->length;
    if (call->progress)
        op_send_receipt(call);
    if (call->progress && replies->length == events)
        return SLUICE_RESOURCE_LIMIT;
    reply = (host_companion_reply){HOST_COMMITTED,
                                   {(uint32_t)(events - start - sizeof reply), (uint32_t)(replies->length - events)}};
    memcpy(replies->data + start, &reply, sizeof reply);
    return SLUICE_OK;
}

void host_companions_end(host_companions *companions, pf_buffer *replies)
{
    pf_output *out = NULL;
    if (!companions)
        return;
    if (companions->graph)
        co_combine_bring(companions->graph, NULL, 0);
    sluice_status status = pf_output_open_sink(put_output, replies, &out, NULL);
    for (companion *own = companions->items; own < companions->items + companions->count; own++) {
        size_t before = replies->length;
        status = status == SLUICE_OK ? put_reply(own, out, replies) : status;
        if (status != SLUICE_OK) /* those without a reply are in doubt */
            replies->length = before;
        pf_buffer_free(&own->call.document);
        op_request_free(&own->call);
        st_tree_free(own->tree);
    }
    pf_output_discard(out);
    free(companions->brought);
    free(companions);
}
