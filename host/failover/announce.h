/*
 * What a promotion (host/failover/promote.c) does about heartbeats.
 *
 * It owns a term long before its host is the primary, and that host may not even run. So a child of the promoting process
 * sends the term's heartbeats meanwhile. They stop if that process dies or is stopped, and another standby then tries.
 */
#ifndef HOST_FAILOVER_ANNOUNCE_H
#define HOST_FAILOVER_ANNOUNCE_H

#include "host/backup/archive.h"

/* host_term_begin for a standby, followed by heartbeats. An automatic promotion is CANCELLED instead, unless the owner
 * that it would replace is the silent one, and is still silent or crashing. */
sluice_status host_announce_term(host_transfer *transfer, sluice_error *err);
/* Ends those heartbeats, if any. A host that is `promoted` but does not run gets the grace period of a restart. */
void host_announce_end(host_transfer *transfer, bool promoted);

#endif
