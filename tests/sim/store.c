/* The simulated object store (store.h). ETags are digests of the content, as on S3. */
#include "store.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/s3/objects_impl.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_BYTES   192u
#define PAGE_KEYS   7u
#define LATE_ONE_IN 12u

typedef struct object { /* also a PUT or DELETE under way */
    char key[KEY_BYTES];
    char etag[PF_XXH128_TEXT];
    pf_buffer bytes;
    int64_t modified_us;
    bool deletes, if_absent;
    char if_match[PF_ETAG_BYTES];
} object;

typedef struct objects {
    object *items;
    size_t count;
} objects;

struct sim_store {
    objects stored; /* by key */
    objects late;
};

typedef struct client {
    pf_objects base;
    sim_store *store;
    sim_fate_fn *fate;
    void *context;
    bool dead;
} client;

static void insert(objects *list, size_t at, const object *item)
{
    object copy = *item;
    copy.bytes = (pf_buffer){0};
    object *grown = realloc(list->items, (list->count + 1) * sizeof *item);
    PF_ALWAYS(grown);
    list->items = grown;
    PF_ALWAYS(pf_buffer_append(&copy.bytes, item->bytes.data, item->bytes.length, NULL) == SLUICE_OK);
    memmove(list->items + at + 1, list->items + at, (list->count++ - at) * sizeof *item);
    list->items[at] = copy;
}

static void erase(objects *list, size_t at)
{
    pf_buffer_free(&list->items[at].bytes);
    memmove(list->items + at, list->items + at + 1, (--list->count - at) * sizeof *list->items);
}

static size_t seek(const sim_store *store, const char *key, bool *ret_found)
{
    size_t at = 0;
    while (at < store->stored.count && strcmp(store->stored.items[at].key, key) < 0)
        at++;
    *ret_found = at < store->stored.count && strcmp(store->stored.items[at].key, key) == 0;
    return at;
}

static pf_object_reply apply(sim_store *store, object *change)
{
    bool found;
    size_t at = seek(store, change->key, &found);

    if (found
            ? change->if_absent || (change->if_match[0] && strcmp(change->if_match, store->stored.items[at].etag) != 0)
            : change->if_match[0])
        return PF_REPLY_REFUSED;
    if (found)
        erase(&store->stored, at);
    change->modified_us = pf_wall_us();
    if (!change->deletes)
        insert(&store->stored, at, change);
    return PF_REPLY_DONE;
}

static void deliver_one(sim_store *store)
{
    size_t at = pf_random_u64() % store->late.count;
    (void)apply(store, &store->late.items[at]);
    erase(&store->late, at);
}

void sim_store_deliver_all(sim_store *store)
{
    while (store->late.count > 0)
        deliver_one(store);
}

static sluice_status meet_fate(client *self, const pf_object_request *request, sim_request_fate *ret_outcome,
                               sluice_error *err)
{
    if (self->dead)
        return pf_fail(err, SLUICE_IO, "this process is dead");
    *ret_outcome = self->fate ? self->fate(self->context, request) : SIM_DELIVERED;
    self->dead = *ret_outcome == SIM_DEATH;
    if (self->fate && self->store->late.count > 0 && pf_random_u64() % LATE_ONE_IN == 0)
        deliver_one(self->store);
    return SLUICE_OK;
}

static sluice_status read_object(client *self, pf_object_try *attempt, sluice_error *err)
{
    pf_object_request *request = attempt->request;
    bool found;
    size_t at = seek(self->store, request->key, &found);

    PF_ALWAYS(request->verb == PF_OBJECT_GET);
    attempt->reply = found ? PF_REPLY_DONE : PF_REPLY_MISSING;
    if (!found)
        return SLUICE_OK;
    const object *stored = &self->store->stored.items[at];
    const uint64_t offset = request->length > 0 ? request->offset : 0;
    PF_ALWAYS(offset + request->length <= stored->bytes.length);
    request->size = request->length > 0 ? request->length : stored->bytes.length;
    memcpy(request->etag, stored->etag, sizeof stored->etag);
    return pf_object_write(request, 0, offset > 0 ? stored->bytes.data + offset : stored->bytes.data, request->size,
                           err);
}

static sluice_status change_object(client *self, pf_object_try *attempt, sim_request_fate fate, sluice_error *err)
{
    pf_object_request *request = attempt->request;
    object change = {.deletes = request->verb == PF_OBJECT_DELETE, .if_absent = request->if_absent};

    (void)snprintf(change.key, sizeof change.key, "%s", request->key);
    (void)snprintf(change.if_match, sizeof change.if_match, "%s", request->if_match ? request->if_match : "");
    PF_TRY(pf_buffer_reserve(&change.bytes, request->length + 1, err));
    change.bytes.length = request->length;
    PF_ALWAYS(change.deletes || pf_object_read(request, 0, change.bytes.data, request->length, err) == SLUICE_OK);
    pf_xxh128_text(pf_xxh128_of(change.bytes.data, change.bytes.length), change.etag);
    memcpy(request->etag, change.etag, sizeof change.etag);
    if (fate == SIM_REPLY_LOST || fate == SIM_REPEATED)
        (void)apply(self->store, &change);
    if (fate == SIM_LATE || fate == SIM_REPEATED || fate == SIM_DEATH)
        insert(&self->store->late, self->store->late.count, &change);
    if (fate == SIM_DELIVERED || fate == SIM_REPEATED)
        attempt->reply = apply(self->store, &change);
    pf_buffer_free(&change.bytes);
    return SLUICE_OK;
}

static sluice_status exchange(pf_objects *base, pf_object_try *tries, size_t count, sluice_error *err)
{
    for (pf_object_try *attempt = tries; attempt < tries + count; attempt++) {
        sim_request_fate fate = SIM_DELIVERED;
        PF_TRY(meet_fate((client *)base, attempt->request, &fate, err));
        attempt->reply = PF_REPLY_LOST;
        if (attempt->request->verb == PF_OBJECT_PUT || attempt->request->verb == PF_OBJECT_DELETE)
            PF_TRY(change_object((client *)base, attempt, fate, err));
        else if (fate == SIM_DELIVERED || fate == SIM_REPEATED)
            PF_TRY(read_object((client *)base, attempt, err));
    }
    return SLUICE_OK;
}

static sluice_status list_page(pf_objects *base, const char *prefix, pf_object_page *page, sluice_error *err)
{
    const objects *stored = &((client *)base)->store->stored;
    sim_request_fate fate = SIM_DELIVERED;
    object keys[PAGE_KEYS];
    size_t count = 0;
    bool found;

    PF_TRY(meet_fate((client *)base, NULL, &fate, err));
    page->reply = fate == SIM_DELIVERED ? PF_REPLY_DONE : PF_REPLY_LOST;
    if (page->reply != PF_REPLY_DONE)
        return SLUICE_OK;
    size_t at = seek(((client *)base)->store, page->token.length ? (char *)page->token.data : prefix, &found);
    for (at += found && page->token.length;
         at < stored->count && count < PAGE_KEYS && strncmp(stored->items[at].key, prefix, strlen(prefix)) == 0; at++)
        keys[count++] = stored->items[at];
    page->token.length = 0;
    if (count == PAGE_KEYS)
        PF_TRY(pf_buffer_append(&page->token, keys[count - 1].key, KEY_BYTES, err));
    for (size_t i = 0; i < count; i++) {
        const pf_object_entry entry = {keys[i].key, keys[i].bytes.length, keys[i].modified_us, keys[i].etag};
        PF_TRY(page->each(page->context, &entry, err));
    }
    return SLUICE_OK;
}

static void close_client(pf_objects *base)
{
    free(base);
}

pf_objects *sim_store_client(sim_store *store, sim_fate_fn *fate, void *context)
{
    static const pf_objects_methods methods = {.exchange = exchange, .list = list_page, .close = close_client};
    client *self = malloc(sizeof *self);
    PF_ALWAYS(self);
    *self = (client){.base.methods = &methods, .store = store, .fate = fate, .context = context};
    return &self->base;
}

bool sim_store_client_is_dead(const pf_objects *base)
{
    return ((const client *)base)->dead;
}

sim_store *sim_store_new(void)
{
    sim_store *store = calloc(1, sizeof *store);
    PF_ALWAYS(store);
    return store;
}

void sim_store_free(sim_store *store)
{
    sim_store_deliver_all(store);
    while (store->stored.count > 0)
        erase(&store->stored, store->stored.count - 1);
    free(store->stored.items);
    free(store->late.items);
    free(store);
}
