/*
 * The sweeps of a primary's archive (coord/backup/sweeper.h). The key of a sweep is that of a graph, HOST_SWEEP_HEAD for
 * host.json, or nil for the entire archive.
 */
#ifndef HOST_COPIER_SWEEPS_H
#define HOST_COPIER_SWEEPS_H

#include "coord/backup/sweeper.h"
#include "host/backup/archive.h"

#define HOST_SWEEP_HEAD ((pf_id){{1}}) /* no graph has this id, which lacks a UUID's version */

/* The keys of the sweep's garbage are given separately, and copied. */
void host_sweeps_request(host_server *host, const co_sweep *sweep, const char *keys, size_t key_bytes, bool at_once);
void host_sweeps_tick(host_server *host);
bool host_sweeps_are_busy(const host_server *host); /* a sweep is running or due */
void host_sweeps_stop(host_server *host);           /* before the role or the destination changes */

/* In a child whose `config` is set: opens the archive for writing. FENCED unless it is this host's. */
sluice_status host_join_own_archive(host_transfer *transfer, sluice_error *err);

#endif
