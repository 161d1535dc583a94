/*
 * The measured disk use of hosted graphs.
 */
#ifndef HOST_DISK_USAGE_H
#define HOST_DISK_USAGE_H

#include "host/base/host.h"

void host_usage_tick(host_server *host, int64_t now);
void host_usage_changed(host_graph *graph);
void host_usage_forget(host_server *host, const host_graph *graph); /* before it is freed */
/* Has the graph grown notably while no retention applies to it? */
bool host_grows_without_retention(const host_graph *graph);

#endif
