/*
 * The recorder is a child of a primary that writes withdrawals into the configured destination (host/backup/withdrawals.h),
 * so that no reply to a revocation or removal has to wait for a backup.
 *
 * Requests are numbered (host_recorder in host/base/host.h), and a pass covers those that were made when it began. It looks
 * at the records of the graphs that these name, and at those of all graphs that are not hosted. A failed pass is repeated.
 *
 * Nothing here is durable. A request that was not answered is repeated by its client, and then waits for a new pass.
 */
#ifndef HOST_COPIER_RECORDER_H
#define HOST_COPIER_RECORDER_H

#include "host/base/host.h"

void host_recorder_tick(host_server *host, int64_t now);
void host_recorder_stop(host_server *host);

#endif
