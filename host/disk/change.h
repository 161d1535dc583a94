/*
 * The creation or removal of a graph in the host's directory, and the reserve that such graphs share.
 */
#ifndef HOST_DISK_CHANGE_H
#define HOST_DISK_CHANGE_H

#include "host/base/host.h"

struct host_change {
    st_schema *schema; /* NULL: a removal */
    pf_buffer entry;
    uint64_t keep_until; /* of a removal; 0: the files are deleted */
};

extern const op_def host_create_def, host_remove_def;
bool host_is_change(const op_def *op);      /* is it one of these? */
void host_change_free(host_change *change); /* NULL allowed */
sluice_status host_change_run(const char *directory, const host_graph *graph, sluice_error *err); /* in its runner */
void host_reserve_lend(const host_server *host, const host_graph *graph);
void host_reserve_return(const host_server *host, const host_graph *graph);

#endif
