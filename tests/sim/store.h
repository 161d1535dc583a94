/*
 * The simulated object store: objects in memory, and clients whose requests may be lost, unanswered, late or repeated.
 * A late request is carried out during some later request of any client, also after its own has been closed.
 */
#ifndef TESTS_SIM_STORE_H
#define TESTS_SIM_STORE_H

#include "platform/s3/objects.h"

typedef struct sim_store sim_store;

typedef enum sim_request_fate {
    SIM_DELIVERED,
    SIM_REQUEST_LOST,
    SIM_REPLY_LOST,
    SIM_LATE,     /* the client gives up first */
    SIM_REPEATED, /* by a proxy: the client gets the second reply, and a third copy is late */
    SIM_DEATH     /* the client dies with it under way, and all its further requests fail */
} sim_request_fate;

/* Called before each request, and may let other clients run. `request` is NULL for a listing. */
typedef sim_request_fate sim_fate_fn(void *context, const pf_object_request *request);

sim_store *sim_store_new(void);
void sim_store_free(sim_store *store);
/* `fate` NULL: a client without faults, whose requests deliver no late ones. Close it with pf_objects_close. */
pf_objects *sim_store_client(sim_store *store, sim_fate_fn *fate, void *context);
bool sim_store_client_is_dead(const pf_objects *client);
void sim_store_deliver_all(sim_store *store);

#endif
