/*
 * Leases (coord/files/lease.h). Each is the metadata file locks/<attempt id>: the time at which it was taken, then an
 * incarnation and a generation for each pin, all as 64-bit numbers. The lease of an attempt that substitutes no fragments
 * ends with a pin of main at NO_GENERATION, which keeps nothing.
 */
#include "coord/files/lease.h"
#include "coord/base/request.h"
#include "platform/bytes.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "store/format/document.h"
#include "store/format/json.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOLDER     "locks"
#define PATH_BYTES (sizeof FOLDER "/" + PF_ID_TEXT)
#define LEASE_MAX  (1u << 20)
#define PIN_BYTES  (2 * sizeof(uint64_t))

#define NO_GENERATION UINT64_MAX
#define LEASE_SECONDS (UINT64_C(6) * 3600)

typedef struct lease {
    st_graph *graph;
    const pf_id *attempt;
    uint64_t since;
    pf_buffer bytes;
    bool substitutes, expired;
} lease;

static void path_of(const pf_id *attempt, char ret_path[PATH_BYTES])
{
    char text[PF_ID_TEXT];
    pf_id_text(attempt, text);
    (void)snprintf(ret_path, PATH_BYTES, FOLDER "/%s", text);
}

/* ---- the handle's pins ---- */

static sluice_status note_pin(void *context, const char *path, uint64_t generation, sluice_error *err)
{
    lease *own = context;
    uint64_t pin[2] = {strtoull(strchr(path, '/') + 1, NULL, 10), generation}; /* branches/N/pins */
    st_log *log = NULL;
    bool there = false, collected = false;

    PF_TRY(pf_is_there(st_graph_volume(own->graph), path, &there, err));
    if (there)
        PF_TRY(st_graph_log(own->graph, pin[0], &log, err));
    if (there && generation >= st_log_first(log)) /* else it is the fork point, which stays with the branch */
        PF_TRY(st_graph_is_collected(own->graph, pin[0], generation, &collected, err));
    own->expired |= !there || collected;
    if (collected) { /* the lease keeps the base of the owner's next plan instead */
        PF_TRY(st_log_refresh(log, err));
        pin[1] = st_log_end(log).number;
    }
    return there ? pf_buffer_append(&own->bytes, pin, sizeof pin, err) : SLUICE_OK;
}

sluice_status co_pins_expired(st_graph *graph, uint64_t since, bool *ret_expired, sluice_error *err)
{
    lease pins = {.graph = graph};
    sluice_status status = st_bucket_pins(st_graph_volume(graph), since, note_pin, &pins, err);
    *ret_expired = pins.expired;
    pf_buffer_free(&pins.bytes);
    return status;
}

/* ---- one lease ---- */

static sluice_status add(void *context, sluice_error *err)
{
    lease *own = context;
    pf_volume *volume = st_graph_volume(own->graph);
    int64_t now = pf_wall_us();
    char name[PF_ID_TEXT], path[PATH_BYTES];

    own->bytes.length = 0;
    PF_TRY(pf_buffer_append(&own->bytes, &now, sizeof now, err));
    PF_TRY(st_bucket_pins(volume, own->since, note_pin, own, err));
    const uint64_t mark[2] = {ST_MAIN_INCARNATION, NO_GENERATION};
    if (!own->substitutes)
        PF_TRY(pf_buffer_append(&own->bytes, mark, sizeof mark, err));
    pf_id_text(own->attempt, name);
    path_of(own->attempt, path);
    PF_TRY(pf_remove_if_there(volume, path, err)); /* of a leader that died before it could note it */
    return st_document_create(volume, FOLDER, name, own->bytes.data, own->bytes.length, err);
}

sluice_status co_lease_take(st_graph *graph, const pf_id *attempt, uint64_t since, bool substitutes, sluice_error *err)
{
    lease own = {.graph = graph, .attempt = attempt, .since = since, .substitutes = substitutes};
    sluice_status status = st_graph_transact(graph, add, &own, pf_deadline_in_ms(CO_WAIT_MS), err);
    pf_buffer_free(&own.bytes);
    return status == SLUICE_OK ? PF_FAILPOINT(LEASE_AFTER_TAKE, err) : status;
}

static sluice_status drop(void *context, sluice_error *err)
{
    const lease *own = context;
    char path[PATH_BYTES];
    path_of(own->attempt, path);
    return pf_remove_if_there(st_graph_volume(own->graph), path, err);
}

sluice_status co_lease_drop(st_graph *graph, const pf_id *attempt, sluice_error *err)
{
    lease own = {.graph = graph, .attempt = attempt};
    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    return st_graph_transact(graph, drop, &own, pf_deadline_in_ms(CO_WAIT_MS), err);
}

sluice_status co_lease_check(st_graph *graph, const pf_id *attempt, sluice_error *err)
{
    char path[PATH_BYTES];
    bool there = false;

    path_of(attempt, path);
    PF_TRY(pf_is_there(st_graph_volume(graph), path, &there, err));
    if (there)
        return SLUICE_OK;
    pf_fail_for(err, SLUICE_FENCED, PF_REASON_LEASE_LOST,
                "this write was idle for so long that gc evicted its lease; nothing was committed");
    pf_hint(err, "run it again; SLUICE_LEASE_SECONDS sets how long gc waits");
    return SLUICE_FENCED;
}

sluice_status co_lease_redeem(st_graph *graph, const pf_id *attempt, sluice_error *err)
{
    char path[PATH_BYTES];

    PF_TRY(co_lease_check(graph, attempt, err));
    path_of(attempt, path);
    return pf_remove(st_graph_volume(graph), path, err);
}

/* ---- all leases ---- */

typedef struct lease_walk {
    pf_volume *volume;
    co_lease_fn *each;
    co_lease_pin_fn *each_pin;
    void *context;
    bool may_substitute; /* one of the attempts so far */
} lease_walk;

static sluice_status visit(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    lease_walk *walk = context;
    char path[PATH_BYTES];
    pf_buffer bytes = {0};
    pf_id attempt;
    sluice_status status;

    if (kind != PF_KIND_FILE || !pf_id_parse(name, &attempt))
        return SLUICE_OK;
    path_of(&attempt, path);
    PF_GOTO(status, done, st_document_read(walk->volume, path, LEASE_MAX, &bytes, err));
    if (bytes.length % PIN_BYTES != sizeof(uint64_t))
        PF_GOTO(status, done, pf_fail(err, SLUICE_CORRUPT, "the lease %s is damaged", name));
    walk->may_substitute |= pf_get_u64(bytes.data + bytes.length - sizeof(uint64_t)) != NO_GENERATION;
    if (walk->each)
        status = walk->each(walk->context, &attempt, (int64_t)pf_get_u64(bytes.data), err);
    for (size_t at = sizeof(uint64_t); walk->each_pin && status == SLUICE_OK && at < bytes.length; at += PIN_BYTES)
        status = walk->each_pin(walk->context, pf_get_u64(bytes.data + at),
                                pf_get_u64(bytes.data + at + sizeof(uint64_t)), err);
done:
    pf_buffer_free(&bytes);
    return status;
}

sluice_status co_leases_list(st_graph *graph, co_lease_fn *each, void *context, sluice_error *err)
{
    lease_walk walk = {.volume = st_graph_volume(graph), .each = each, .context = context};
    return st_graph_in_bucket(graph) ? pf_list(walk.volume, FOLDER, visit, &walk, err) : SLUICE_OK;
}

sluice_status co_leases_list_pins(st_graph *graph, co_lease_pin_fn *each, void *context, sluice_error *err)
{
    lease_walk walk = {.volume = st_graph_volume(graph), .each_pin = each, .context = context};
    return st_graph_in_bucket(graph) ? pf_list(walk.volume, FOLDER, visit, &walk, err) : SLUICE_OK;
}

sluice_status co_lease_list_pins(st_graph *graph, const pf_id *attempt, co_lease_pin_fn *each, void *context,
                                 sluice_error *err)
{
    lease_walk walk = {.volume = st_graph_volume(graph), .each_pin = each, .context = context};
    char name[PF_ID_TEXT];
    pf_id_text(attempt, name);
    return visit(&walk, name, PF_KIND_FILE, err);
}

bool co_lease_get_duration(int64_t *ret_us)
{
    const char *setting = getenv("SLUICE_LEASE_SECONDS");
    uint64_t seconds = LEASE_SECONDS;
    const bool valid = !setting || !setting[0] || (st_json_text_is_u64(setting, &seconds) && seconds <= INT32_MAX);
    *ret_us = (int64_t)(valid ? seconds : LEASE_SECONDS) * 1000000;
    return valid;
}

bool co_leases_allow_merging(st_graph *graph)
{
    lease_walk walk = {.volume = st_graph_volume(graph)};
    return pf_list(walk.volume, FOLDER, visit, &walk, NULL) == SLUICE_OK && !walk.may_substitute;
}
