/*
 * A worker of a cluster (coord/pool/cluster.h), which runs the tasks of any kind of job.
 */
#ifndef ADAPTERS_CLUSTER_WORKER_H
#define ADAPTERS_CLUSTER_WORKER_H

#include "coord/pool/cluster.h"

/* As co_cluster_serve. */
sluice_status ad_cluster_serve(const co_cluster_worker *worker, const char *batch, pf_buffer *result,
                               sluice_error *err);

#endif
