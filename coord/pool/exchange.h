/*
 * The spool of a job on an object store, for processes on several machines (cluster.h). Each has a spool of its own and a
 * list of the shared files. A listed file that the spool lacks is fetched when it is opened.
 *
 * A small file is part of the list. Any other is an object, tables/0/lists/<attempt>-<random>.spool, which the attempt's
 * lease protects like a staged file. No table has the id 0 and no commit names these objects, so gc removes them afterwards.
 * Files whose names begin with "local-" are caches, and are not shared.
 *
 * Invariants:
 *   1. The first entry of a name stays.
 *   2. No object is written by two processes. Those above have random names. A worker takes the name of a table's file by
 *      creating a marker object, and then requires the lease: gc removes markers only after the lease has ended, so a late
 *      try cannot take the name of a committed file. Index files are exempt, since each try writes a complete and valid one.
 *   3. A worker requires the lease again just before each upload. Otherwise a task that outlasts its job could store rows
 *      that a purge and gc have erased since. An upload that is already under way may still arrive, and the next gc removes it.
 *
 * In a directory all processes have the same spool: the list is empty, and the co_exchange functions do nothing.
 */
#ifndef COORD_POOL_EXCHANGE_H
#define COORD_POOL_EXCHANGE_H

#include "coord/pool/result.h"
#include "store/bucket/peers.h"
#include "store/graph/graph.h"

typedef struct co_exchange {
    st_graph *graph; /* NULL: closed, or in a directory */
    wk_spool spool;  /* its `attempt` has the lease */
    pf_buffer list;  /* entries, in the order of their arrival */
    void *names;     /* a search tree over them */
    st_bucket_peers peers;
} co_exchange;

/* Serves the graph's volume until it is closed, and must not be moved meanwhile. */
void co_exchange_open(co_exchange *exchange, st_graph *graph, const wk_spool *spool, bool is_worker);
void co_exchange_close(co_exchange *exchange); /* safe on a zeroed one */

/* Adds entries from another process's list. */
sluice_status co_exchange_take(co_exchange *exchange, co_result entries, sluice_error *err);
/* Shares the spool's files that are not listed, and appends their entries to the list. */
sluice_status co_exchange_share(co_exchange *exchange, sluice_error *err);

/* Shares the list itself, and appends a short reference to it. */
sluice_status co_exchange_put_list(co_exchange *exchange, pf_buffer *reference, sluice_error *err);
sluice_status co_exchange_take_list(co_exchange *exchange, co_result reference, sluice_error *err);

/* A secret that only processes with access to the graph's storage can read. It lasts as long as spool->attempt, and
 * `number` tells that attempt's secrets apart. */
sluice_status co_secret_put(const wk_spool *spool, uint64_t number, const pf_sha256 *secret, sluice_error *err);
sluice_status co_secret_get(const wk_spool *spool, uint64_t number, pf_sha256 *ret_secret, bool *ret_found,
                            sluice_error *err);

#endif
